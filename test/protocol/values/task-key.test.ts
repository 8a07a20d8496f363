import { describe, expect, it } from 'vitest';
import {
  addTimestampToKey,
  extractPullKeyPrefix,
  formatTaskKey,
  issueKey,
  parseIssueKey,
  parsePullKey,
  parseTaskKey,
  promptKey,
  pullKey,
  pullKeyPrefix,
} from '../../../src/protocol/values/task-key.ts';

const widgets = { owner: 'Acme', name: 'Widgets' };
const checks = pullKey(widgets, 12, { kind: 'checks', id: 'ab'.repeat(20) });

describe('the key of a task', () => {
  it('is the same for every spelling of a repository, because stored tasks have it', () => {
    expect(issueKey(widgets, 7)).toBe('github:acme/widgets#7');
    expect(checks).toBe(`github:acme/widgets!12:checks:${'ab'.repeat(20)}`);
    expect(addTimestampToKey(checks, 1_767_225_600_000)).toBe(
      `github:acme/widgets!12:1767225600000:checks:${'ab'.repeat(20)}`,
    );
  });

  it('tells what it is about', () => {
    expect(parseTaskKey(promptKey('one'))).toEqual({ type: 'prompt' });
    expect(parseIssueKey(issueKey(widgets, 7))).toEqual({ type: 'issue', repository: 'acme/widgets', number: 7 });
    const pull = {
      type: 'pull',
      repository: 'acme/widgets',
      number: 12,
      event: { kind: 'checks', id: 'ab'.repeat(20) },
    };
    expect([checks, addTimestampToKey(checks, 1)].map(parsePullKey)).toEqual([pull, pull]);
    expect([parseIssueKey(checks), parsePullKey(issueKey(widgets, 7))]).toEqual([null, null]);
    expect(parseTaskKey('github:acme/widgets!12:something-new:1')).toBeNull();
  });

  it('begins alike for everything on one pull request', () => {
    expect(extractPullKeyPrefix(checks)).toBe(pullKeyPrefix(widgets, 12));
    expect(extractPullKeyPrefix(addTimestampToKey(checks, 1))).toBe(pullKeyPrefix(widgets, 12));
    expect(checks.startsWith(pullKeyPrefix(widgets, 1))).toBe(false);
  });

  it('reads as on GitHub', () => {
    expect([issueKey(widgets, 7), checks, promptKey('one')].map(formatTaskKey)).toEqual([
      'acme/widgets#7',
      'acme/widgets#12',
      null,
    ]);
  });
});

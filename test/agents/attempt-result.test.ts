import { expect, test } from 'vitest';
import { errorToAttemptResult } from '../../src/agents/attempt-result.ts';
import { ForgeError, type ForgeErrorCode } from '../../src/forge/errors.ts';
import { WorkspaceError, type WorkspaceErrorCode } from '../../src/git/errors.ts';
import { GitError, type GitErrorCode } from '../../src/git/git.ts';
import { HostFaultError } from '../../src/sandbox/host-fault-error.ts';

test.each([
  ['EACCES', 'system-error'],
  ['EMFILE', 'system-error'],
  ['ENOSPC', 'disk-full'],
])('%s makes this PC decline the task, unless a repeat would run the agent again', (code, why) => {
  const error = Object.assign(new Error('why'), { code });
  expect(errorToAttemptResult(error, 1)).toEqual({ type: 'refused', why: { code: why, said: 'why' } });
  expect(errorToAttemptResult(error, 1, false)).toEqual({
    type: 'failed',
    final: false,
    reason: expect.stringMatching(/^why/),
    costUsd: 1,
  });
});

test('trouble of this PC is never a failure of the task', () => {
  const why = { code: 'memory-full' } as const;
  expect(errorToAttemptResult(new HostFaultError(why, 'why'), 1, false)).toEqual({ type: 'refused', why });
});

test.each<[WorkspaceErrorCode, object]>([
  ['no-space', { type: 'refused', why: { code: 'disk-full' } }],
  ['mirror-in-use', { type: 'refused', why: { code: 'mirror-in-use' } }],
  ['no-such-branch', { type: 'failed', final: true, reason: 'why' }],
  ['bad-result', { type: 'failed', final: false, reason: 'why' }],
])('the workspace error `%s` ends the task only if no other PC can succeed', (code, ending) => {
  expect(errorToAttemptResult(new WorkspaceError(code, 'why'), 1)).toMatchObject(ending);
});

test.each<[GitErrorCode, object]>([
  ['auth', { type: 'refused', why: { code: 'git-login-rejected' } }],
  ['forbidden', { type: 'refused', why: { code: 'git-read-only' } }],
  ['not-found', { type: 'refused', why: { code: 'no-repository' } }],
  ['certificate', { type: 'refused', why: { code: 'certificate' } }],
  ['network', { type: 'refused', why: { code: 'unreachable' } }],
  ['timeout', { type: 'refused', why: { code: 'unreachable' } }],
  ['no-git', { type: 'refused', why: { code: 'no-git' } }],
  ['failed', { type: 'failed', final: false }],
  ['rejected', { type: 'failed', final: true }],
])('the git error `%s` makes this PC decline the task only if the attempt is not at fault', (code, ending) => {
  const error = new GitError(code, 'why', '', 1);
  expect(errorToAttemptResult(error, 1)).toMatchObject(ending);
  expect(errorToAttemptResult(error, 1, false)).toMatchObject({
    type: 'failed',
    final: code === 'rejected',
    reason: expect.stringMatching(/^why/),
  });
});

test.each<[ForgeErrorCode, object]>([
  ['unauthorized', { type: 'refused', why: { code: 'token-rejected' } }],
  ['forbidden', { type: 'refused', why: { code: 'token-rights' } }],
  ['not-found', { type: 'refused', why: { code: 'no-repository' } }],
  ['rate-limited', { type: 'refused', why: { code: 'rate-limit' } }],
  ['network', { type: 'refused', why: { code: 'unreachable' } }],
  ['invalid', { type: 'failed', final: true }],
])('the GitHub error `%s` makes this PC decline the task only if the attempt is not at fault', (code, ending) => {
  expect(errorToAttemptResult(new ForgeError(code, 'what', 'fix', null), 1)).toMatchObject(ending);
});

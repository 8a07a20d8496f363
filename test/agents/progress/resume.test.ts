/** The cases in which a later attempt rightly differs from an uninterrupted one. */
import { expect, test } from 'vitest';
import { readProgress, signProgress, toProgressJson } from '../../../src/agents/checkpoint/saved-progress.ts';
import { noProgress } from '../../../src/agents/progress/progress.ts';
import { secrets } from '../../../src/base/secrets/secrets.ts';
import type { CommitId } from '../../../src/protocol/values/ids.ts';
import { AttemptWorld, circumstances, type Interruption, type ScriptedTurn } from './world.ts';

const good = { files: 'good', says: 'Adds b.' } as const;
const buggy = { files: 'buggy', says: 'Adds b.' } as const;
const inChecks = 'in the checks of good 1';

test.each<[string, ScriptedTurn[], Omit<Interruption, 'how'>, string, object]>([
  [
    'checks need no budget',
    [good],
    { at: inChecks, next: 'spent-budget' },
    'task check',
    { verdict: 'passed', summary: 'Adds b.' },
  ],
  [
    'a repair without budget leaves the earlier work',
    [buggy, good],
    { at: 'in turn 2', next: 'spent-budget' },
    'task check',
    { tree: 'buggy 1' },
  ],
  [
    'a question about a file needs no answer without budget',
    [{ ...good, leaves: 'scratch' }],
    { at: 'in turn 2', next: 'spent-budget' },
    'task check',
    { tree: 'good 1' },
  ],
  [
    'a retry runs no agent if only the checks are left',
    [good],
    { at: inChecks, next: 'retry' },
    'task check',
    { tree: 'good 1' },
  ],
  [
    'a retry renews the repairs',
    [buggy, buggy, good],
    { at: 'in the checks of buggy 2', next: 'retry' },
    'task check repair check repair check',
    { tree: 'good 3' },
  ],
  [
    'a retry after a question runs the agent',
    [{ ...good, says: 'QUESTION: Which?' }, good],
    { at: 'ending', next: 'retry' },
    'task task check',
    { tree: 'good 2' },
  ],
  [
    "a person's message reaches the agent of finished work",
    [good, { ...good, says: 'Adds c.' }],
    { at: 'publishing', next: 'reply' },
    'task check task check',
    { summary: 'Adds b.\n\nAdds c.' },
  ],
  [
    'a stash that is lost with its clone is named',
    [{ ...good, leaves: 'stash' }],
    { at: 'in turn 2' },
    'task clarify check',
    { strandedWork: [{ paths: ['c.txt'] }] },
  ],
  [
    'an ignored file that is lost with its clone is named',
    [{ ...good, leaves: 'ignored' }],
    { at: 'in turn 2' },
    'task clarify check',
    { ignoredPaths: ['logs/page.js'] },
  ],
  [
    'an ignored file from before a question is asked about after the answer',
    [{ ...good, leaves: 'ignored', says: 'QUESTION: Which?' }, good],
    { at: 'ending', next: 'reply' },
    'task task clarify check',
    { ignoredPaths: ['logs/page.js'] },
  ],
  [
    'a stash that is lost during a commit hook is named',
    [{ ...good, leaves: 'stash' }],
    { at: 'in the hook' },
    'task check',
    { strandedWork: [{ paths: ['c.txt'] }] },
  ],
  [
    'a retry runs no agent if only the commit is left',
    [good],
    { at: 'in the hook', next: 'retry' },
    'task check',
    { summary: 'Adds b.' },
  ],
  [
    'a person settles a question about a stash',
    [{ ...good, leaves: 'stash' }, { says: 'QUESTION: Is c wanted?' }, good],
    { at: 'ending', next: 'reply' },
    'task clarify task check',
    { strandedWork: [] },
  ],
])('%s', async (_, turns, interruption, steps, result) => {
  const world = await AttemptWorld.run({ turns, maxRepairs: 1, hasHook: true }, { ...interruption, how: 'kill' });
  expect(world).toMatchObject({ steps: steps.split(' '), result, violations: [] });
});

test('saved progress has no secret, and counts only for its mesh and its commit', () => {
  const key = 'pr0gress'.repeat(5);
  secrets.register('a key', key);
  const [commit, other] = ['a'.repeat(40) as CommitId, 'b'.repeat(40) as CommitId];
  const text = signProgress(toProgressJson({ ...noProgress, summary: `Uses ${key}` }, circumstances), commit, 'ours');
  expect(text).not.toContain(key);
  expect(readProgress(text, commit, 'ours')?.progress.summary).toMatch(/^Uses /);
  expect(readProgress(text, commit, 'theirs')).toBeNull();
  expect(readProgress(text, other, 'ours')).toBeNull();
  expect(readProgress(text.replace('Uses', 'Has'), commit, 'ours')).toBeNull();
  expect(readProgress(signProgress('{"progress":{"stage":"newer"}}', commit, 'ours'), commit, 'ours')).toBeNull();
});

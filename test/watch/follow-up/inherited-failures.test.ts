// @module-tag slow
// @module-tag ci

import { expect, test } from 'vitest';
import { wallMs } from '../../../src/protocol/values/ids.ts';
import { Followed, minute } from './followed.ts';

const job = (name: string, conclusion: 'failure' | 'success' | null) => ({
  name,
  step: 'Run',
  log: 'no',
  conclusion,
  attempt: 2,
});

/** The pull request has started from a commit on which `test` fails. Then `main` gets a commit with this result. */
async function startAfterRepair(onTip: 'success' | null = 'success') {
  const followed = await Followed.start({ requiredChecks: [] });
  const report = (commit: string, ...jobs: ReturnType<typeof job>[]) =>
    followed.github.discussion().check(commit, jobs);
  for (const commit of [followed.head('main'), followed.head()]) report(commit, job('test', 'failure'));
  await followed.look();
  followed.moveBase();
  report(followed.head('main'), job('test', onTip));
  return Object.assign(followed, { report, firstHead: followed.head() });
}

test('a failure that the merge base has too gets one update of the branch, and an agent only if it remains', async () => {
  await using followed = await startAfterRepair();
  await followed.look(minute);
  const updated = followed.head();
  await followed.look(minute);
  expect([updated === followed.firstHead, followed.tasks]).toEqual([false, []]);
  followed.report(updated, job('test', 'failure'));
  await followed.look(minute);
  expect([followed.head(), followed.tasks]).toMatchObject([updated, [{ source: { why: 'checks' } }]]);
});

test('`peer run` starts the agent without an update', async () => {
  await using followed = await startAfterRepair();
  expect(await followed.listWaiting()).toMatchObject([{ source: { why: 'checks' } }]);
});

test('the update waits for the result on the base branch', async () => {
  await using followed = await startAfterRepair(null);
  await followed.look(minute);
  expect([followed.head(), followed.tasks]).toEqual([followed.firstHead, []]);
  followed.report(followed.head('main'), job('test', 'success'));
  await followed.look(minute);
  expect(followed.head()).not.toBe(followed.firstHead);
});

test('a failure of its own beside the inherited one gets an agent at once', async () => {
  await using followed = await startAfterRepair();
  followed.report(followed.head(), job('test', 'failure'), job('lint', 'failure'));
  await followed.look(minute);
  expect([followed.head(), followed.tasks.length]).toEqual([followed.firstHead, 1]);
});

test.each([
  ['refuses', { type: 'answer', status: 422 }],
  ['accepts, but does not make', { type: 'answer', status: 202 }],
] as const)('an update that the server %s is reported once, and `/peer` starts the agent', async (_, answer) => {
  await using followed = await startAfterRepair();
  followed.github.plan('pulls/update-branch', answer);
  for (const minutes of [1, 3, 20]) await followed.look(minutes * minute);
  expect([followed.head(), followed.tasks]).toEqual([followed.firstHead, []]);
  expect(followed.said().filter((text) => text.includes('tried to update the branch'))).toHaveLength(1);
  followed.desired = { lastPeerComment: { at: wallMs(followed.now()), comment: 999 } };
  await followed.look(minute);
  expect(followed.tasks).toMatchObject([{ source: { why: 'checks' } }]);
});

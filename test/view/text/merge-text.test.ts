import { expect, test } from 'vitest';
import { describeTask } from '../../../src/cli/output/describe-task.ts';
import { newsOf } from '../../../src/daemon/notify/notice.ts';
import { MergeWaits } from '../../../src/protocol/watching/merging.ts';
import { warnAboutRepeating } from '../../../src/view/task/follow-ups.ts';
import type { PullJson, TaskJson } from '../../../src/view/task-json.ts';
import { mergeReasonTypes, rowOf } from '../../../src/view/text/merge/merge-table.ts';
import { describeMergeReason } from '../../../src/view/text/merge/merge-text.ts';
import { stateTexts } from '../../../src/view/text/status-label.ts';
import { pullStateText } from '../../../src/view/text/task-text.ts';
import { findMergeReason, isMerging, piecesOfWork } from '../../../src/view/work.ts';
import { at, commit, failed, followUp, pushed, step } from '../steps.ts';

function checked(findings: Partial<NonNullable<TaskJson['result']>>, pull: Partial<PullJson> = {}) {
  const { state, result } = pushed(1, true, pull);
  return { state, result: { ...result, base: 'a', ...findings } };
}
const recheck = (hour: number, more: Partial<TaskJson>) => followUp(`recheck:${commit(1)}-${hour}`, hour, more);
const workOf = (...steps: TaskJson[]) => piecesOfWork(steps)[0] ?? expect.unreachable();
const headingOf = (task: TaskJson, ...others: TaskJson[]) =>
  describeTask(task, () => 'pc', null, [task, ...others])
    .split('\n')[0]
    ?.slice(18);
const first = step('Fix it', 1, checked({}));

test.each<[Partial<PullJson>, string, string]>([
  [
    { stopped: true },
    'stopped',
    'waits for you: comment `/peer` to resume the stopped work, or `/peer merge` to merge without an agent',
  ],
  [{ merge: 'draft' }, 'draft', 'the pull request is a draft'],
  [{ review: 'changes-requested' }, 'changes requested', 'changes requested'],
  [
    { merge: 'update', review: 'approved', checks: 'passed' },
    'behind base',
    'waits for the mesh: the branch is being updated',
  ],
  [{ merge: 'rules' }, 'blocked by branch protection', 'a branch protection rule'],
])('a pull request with %o is not ready, and says why', (pull, heading, row) => {
  const task = step('Fix it', 1, checked({}, pull));
  expect(headingOf(task)).toBe(heading);
  expect(stateTexts(workOf(task), () => 'pc', 0).join()).toContain(row);
});

test.each<[Partial<PullJson>, string]>([
  [
    { merge: 'expectations', review: 'approved', checks: 'passed' },
    'waits for you: read the changed tests, then merge the pull request or comment `/peer merge` (or run `peer merge`)',
  ],
  [{ merge: 'person', checks: 'running' }, 'waits for CI: not all checks have finished'],
  [{ merge: 'ci', checks: 'failed' }, 'waits for you: CI failed, so fix the failure or rerun the job'],
  [
    { merge: 'rules', waitsFor: 'a review by @acme/web' },
    'waits for you: the pull request needs a review by @acme/web',
  ],
  [
    { merge: 'step', waitsFor: 'a review by @acme/web' },
    'waits for the mesh: a follow-up on the pull request has not finished yet',
  ],
  [{ review: 'approved', checks: 'passed' }, 'approved, CI passed'],
])('%o reads: %s', (pull, text) => {
  expect(pullStateText(pushed(1, true, pull).result.pullRequest)).toBe(text);
});

test.each(MergeWaits)('the wait %s is one sentence that says who must act', (merge) => {
  expect(pullStateText(pushed(1, true, { merge }).result.pullRequest)).toMatch(/^waits for (you|CI|the mesh): [^.:]+$/);
});

test.each(mergeReasonTypes)('status and notification agree on who must act for the reason %s', (mergeReason) => {
  const { actor, wire, isReady } = rowOf(mergeReason);
  const work = workOf(step('Fix it', 1, checked({}, { merge: wire, mergeReason })));
  expect(stateTexts(work, () => 'pc', 0).join()).toContain(`waits for ${actor}: `);
  if (isMerging(work)) expect(newsOf(work)).toBeNull();
  else expect(newsOf(work)?.title).toMatch(actor === 'you' && !isReady ? /waits for you: / : /is ready$/);
});

test('each text that advises the comment names the command too', () => {
  const texts = mergeReasonTypes.flatMap((type) => [rowOf(type).text, rowOf(type).brief ?? '']);
  expect(texts.filter((text) => text.includes('comment `/peer merge`') && !text.includes('`peer merge`'))).toEqual([]);
});

test('the news of a follow-up waits for the poll that says whether the approval still stands', () => {
  const newsWith = (pull: Partial<PullJson>) => newsOf(workOf(first, followUp('review:1', 2, checked({}, pull))));
  expect(newsWith({})).toMatchObject({ mayPass: true });
  const polled = newsWith({ merge: 'consent', mergeReason: 'newer-request' });
  expect([polled?.title, polled?.mayPass]).toEqual(['A pull request waits for you: on hold', undefined]);
});

test('a reason that only a newer PC knows is read by its released value', () => {
  expect(pullStateText(pushed(1, true, { merge: 'draft', mergeReason: 'new' }).result.pullRequest)).toContain('draft');
});

test.each<Partial<PullJson>>([{}, { merge: 'person' }])('a base branch that has moved leaves it ready: %o', (pull) => {
  const task = step('Fix it', 1, checked({}, { ...pull, base: 'b' }));
  expect(headingOf(task)).toBe('done');
  expect(stateTexts(workOf(task), () => 'pc', 0)).toContain('verified: its checks pass (checked with an older base)');
});

test('a pull request that the mesh no longer follows says so', () => {
  const work = workOf(step('Fix it', 1, checked({}, { unknownSince: at(2) })));
  const rowAfter = (days: number) => stateTexts(work, () => 'pc', Date.parse(at(2)) + days * 24 * 3_600_000).join();
  expect([rowAfter(13), rowAfter(15)]).toEqual([
    expect.stringContaining('not known'),
    'no longer tracked (older than two weeks)',
  ]);
});

test('a recheck renews the verdict, and never speaks for the work', () => {
  const task = step('Fix it', 1, checked({}, { base: 'b', merge: 'person' }));
  const work = workOf(task, recheck(2, checked({ base: 'b' })), recheck(3, failed), recheck(4, {}));
  expect([work.current, work.failures, findMergeReason(work)]).toEqual([task, [], null]);
});

test('`peer task` is headed with the state of the work, whichever step it shows', () => {
  expect(headingOf(first, recheck(2, checked({ verified: false })))).toBe('not ready: its checks fail');
  const removal = checked({ checks: [{ command: 'npm test', result: 'removed', reason: null }] });
  expect(headingOf(step('Fix it', 1, removal))).toBe('removes tests: fewer tests pass than before');
  expect(
    headingOf(followUp('review:1', 2, { state: 'cancelled' }), step('Fix it', 1, checked({}, { state: 'merged' }))),
  ).toBe('merged');
});

test('a recheck is news only if the verdict turns', () => {
  const red = recheck(2, checked({ verified: false, testProblem: { code: 'fails-on-base', subject: 'npm test' } }));
  expect(newsOf(workOf(first, recheck(2, checked({}))))?.topic).toBe(first.id);
  expect(newsOf(workOf(first, recheck(2, checked({ verified: false }))))?.topic).not.toBe(first.id);
  expect(newsOf(workOf(first, red))?.sharedCause).toBe('acme/widgets');
  expect(newsOf(workOf(first, red, recheck(3, checked({}))))?.topic).toBe(first.id);
});

test('`peer retry` says what it does, and names the recheck', () => {
  expect(warnAboutRepeating(first)).toMatch(/opens another one, without its follow-ups.*recheck.*`\/peer retry`/);
});

test('a new start after a stop says that it leaves the saved work aside', () => {
  const stopped = step('Stopped', 1, { state: 'cancelled', result: null });
  const saved = { ...stopped, stoppedWorkUntil: at(2) };
  expect([warnAboutRepeating(stopped, true), warnAboutRepeating(saved)]).toEqual([null, null]);
  expect(warnAboutRepeating(saved, true)).toMatch(/from scratch.*`peer retry`.*`peer checkout /);
});

test.each([
  ['unapproved-old-result', 'the base branch has moved'],
  ['unapproved-untested', 'the newest commit has no test result'],
] as const)('%s says why the tests must run again, and keeps its released `waitsFor`', (type, cause) => {
  const needs = rowOf(type).needs?.({ type });
  expect(needs).toBe('a `/peer merge`, which checks it again first');
  expect(describeMergeReason(type, needs)).toContain(
    `waits for you: ${cause}, so comment \`/peer merge\` (or run \`peer merge\`) to have`,
  );
});

test.each(['awaits-author', 'approved-awaits-author'] as const)(
  'a retry opens no second pull request if it is %s',
  (mergeReason) => {
    const task = { ...first, ...checked({}, { mergeReason }) };
    expect([warnAboutRepeating(task), warnAboutRepeating(task, true)]).toEqual([
      null,
      expect.stringContaining('opens another one'),
    ]);
  },
);

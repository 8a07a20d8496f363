import { expect, test } from 'vitest';
import { describeTask } from '../../../src/cli/output/describe-task.ts';
import { newsOf } from '../../../src/daemon/notify/notice.ts';
import { warnAboutRepeating } from '../../../src/view/follow-ups.ts';
import type { PullJson, TaskJson } from '../../../src/view/task-json.ts';
import { stateTexts } from '../../../src/view/text/status-label.ts';
import { findMergeWait, piecesOfWork } from '../../../src/view/work.ts';
import { commit, failed, followUp, pushed, step } from '../steps.ts';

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
  [{ stopped: true }, 'stopped', 'waits for you: the work was stopped'],
  [{ merge: 'draft' }, 'draft', 'a draft'],
  [{ review: 'changes-requested' }, 'changes requested', 'changes requested'],
  [{ merge: 'update', review: 'approved', checks: 'passed' }, 'not ready', 'waits for the mesh: it updates the branch'],
  [{ base: 'b' }, 'not ready', 'checked with an older base'],
])('a pull request with %o is not ready, and says why', (pull, heading, row) => {
  const task = step('Fix it', 1, checked({}, pull));
  expect(headingOf(task)).toBe(heading);
  expect(stateTexts(workOf(task), () => 'pc', 0).join()).toContain(row);
});

test('a recheck renews the verdict, and never speaks for the work', () => {
  const task = step('Fix it', 1, checked({}, { base: 'b', merge: 'person' }));
  const work = workOf(task, recheck(2, checked({ base: 'b' })), recheck(3, failed), recheck(4, {}));
  expect([work.current, work.failures, findMergeWait(work)]).toEqual([task, [], null]);
});

test('`peer task` is headed with the state of the work, whichever step it shows', () => {
  expect(headingOf(first, recheck(2, checked({ verified: false })))).toBe('not ready: its checks fail');
  const removal = checked({ checks: [{ command: 'npm test', result: 'removed', reason: null }] });
  expect(headingOf(step('Fix it', 1, removal))).toBe('not ready: it removes tests');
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

import { describe, expect, it } from 'vitest';
import { reasonFor } from '../../src/protocol/stored/ends.ts';
import type { TaskJson } from '../../src/view/task-json.ts';
import { piecesOfWork, type Work } from '../../src/view/work.ts';
import { commit, failed, followUp, pushed, step } from './steps.ts';

/** Also checks that the order of the tasks does not matter. */
function workOf(...tasks: readonly TaskJson[]): Work {
  const pieces = piecesOfWork(tasks);
  expect(pieces).toHaveLength(1);
  expect(piecesOfWork(tasks.toReversed())).toEqual(pieces);
  return pieces[0] as Work;
}
const stateOf = (...tasks: readonly TaskJson[]): string => {
  const { status, waitsFor, current } = workOf(...tasks);
  return `${status}, ${waitsFor}, ${current.title}`;
};
const more = { round: 2, continues: { branch: 'peer/issue-1', pullRequest: 2 } };

describe('one piece of work', () => {
  it('has its questions, rounds and follow-ups as steps, and their cost, with that of a duplicate', () => {
    const issue = step('issue', 2, { round: 2, costUsd: 1, ...pushed(1, true) });
    const work = workOf(
      step('question', 1, { ...failed, answered: 'Which?', retriedAs: issue.id, costUsd: 0.1 }),
      issue,
      step('duplicate', 2, { round: 2, state: 'cancelled', duplicateOf: issue.id, costUsd: 0.2 }),
      followUp('review:9', 3, { costUsd: 0.4, ...pushed(2, true) }),
      step('more', 4, { ...more, round: 3, state: 'assigned' }),
    );
    expect(work.steps.map(({ title }) => title)).toEqual(['question', 'issue', 'review 3', 'more']);
    expect(work).toMatchObject({ origin: issue, status: 'working', waitsFor: 'agent', costUsd: 1.7 });
  });

  it('is named by its issue, also if the clock of the poller is behind', () => {
    expect(workOf(step('issue', 2, pushed(1, true)), followUp('review:9', 1)).origin.title).toBe('issue');
  });

  it('has the result of a round whose twin from a network split has failed', () => {
    expect(stateOf(step('issue', 1, pushed(1, true)), step('twin', 2, failed))).toBe('in-review, review, issue');
  });

  it('starts afresh after its pull request was closed', () => {
    const work = workOf(step('first', 1, pushed(1, true, { state: 'closed' })), step('again', 2, { round: 2 }));
    expect(work).toMatchObject({ status: 'waiting', waitsFor: 'pc', pull: null, head: null, steps: { length: 2 } });
  });

  it.each(['open', 'merged'] as const)('does not hide a pull request that is %s behind a second one', (state) => {
    const second = step('second', 2, { round: 2, ...pushed(2, true, { number: 3 }) });
    const pieces = piecesOfWork([second, step('first', 1, { retriedAs: second.id, ...pushed(1, true, { state }) })]);
    expect(pieces.map(({ pull }) => pull?.number)).toEqual([2, 3]);
  });

  it('keeps its branch when more work on it is cancelled', () => {
    const next = step('more', 2, { round: 2, state: 'cancelled', continues: { branch: 'b', pullRequest: null } });
    const result = { branch: 'b', commit: commit(1), pullRequest: null, verified: true };
    expect(stateOf(step('first', 1, { state: 'done', result, retriedAs: next.id }), next)).toBe(
      'in-review, review, first',
    );
  });

  it('ends with its pull request, whatever its follow-ups do', () => {
    const issue = step('issue', 1, pushed(1, true, { state: 'merged' }));
    expect(stateOf(issue, followUp('review:8', 2, failed), followUp('review:9', 3))).toBe('merged, null, issue');
    expect(workOf(issue).head).toBeNull();
  });

  it('has no failure if the end of its pull request has stopped a follow-up, also after a reopening', () => {
    const stopped = followUp('review:8', 2, { ...failed, reason: reasonFor('pull-ended') });
    expect(stateOf(step('issue', 1, pushed(1, true)), stopped)).toBe('in-review, review, issue');
  });

  it("needs nobody if the end of somebody else's pull request has stopped its only follow-up", () => {
    const stopped = followUp('review:8', 2, { ...failed, reason: reasonFor('pull-ended') });
    expect(workOf(stopped)).toMatchObject({ status: 'cancelled', waitsFor: null });
  });

  it('shows a request that no task works on yet', () => {
    const issue = step('issue', 1, pushed(1, true, { requestWaiting: true, checks: 'passed' }));
    expect(stateOf(issue)).toBe('waiting, request, issue');
    expect(stateOf(issue, followUp('review:9', 2, { state: 'assigned' }))).toBe('working, agent, review 2');
  });
});

describe('the verdict belongs to the head', () => {
  const verdictOf = (...tasks: readonly TaskJson[]) =>
    `${workOf(...tasks).head?.verdict}, ${workOf(...tasks).waitsFor}`;

  it('follows the newest commit', () => {
    const fix = (verified: boolean) => followUp(`conflict:${commit(1)}`, 2, pushed(2, verified));
    expect(verdictOf(step('issue', 1, pushed(1, true)), fix(false))).toBe('failed, fix');
    expect(verdictOf(step('issue', 1, pushed(1, false)), fix(true))).toBe('passed, review');
    expect(verdictOf(step('issue', 1, pushed(1, null)))).toBe('unverified, review');
    expect(verdictOf(step('issue', 1, pushed(1, true, { checks: 'failed' })))).toBe('passed, fix');
  });

  it.each([true, false])('is history after a person has pushed (verified: %s)', (verified) => {
    const head = commit(7);
    const issue = step('issue', 1, pushed(1, verified, { head }));
    expect(verdictOf(issue)).toBe('unchecked, review');
    expect(verdictOf(issue, followUp('review:9', 2, pushed(7, null, { head })))).toBe('unchecked, review');
  });

  it('stays after a follow-up that only replies', () => {
    expect(verdictOf(step('issue', 1, pushed(1, false)), followUp('review:9', 2, pushed(1, null)))).toBe('failed, fix');
  });
});

describe('a failed follow-up', () => {
  const issue = (pull = {}) => step('issue', 1, pushed(1, true, { head: commit(1), ...pull }));
  const checks = followUp(`checks:${commit(1)}`, 2, failed);
  const review = followUp('review:8', 2, failed);

  it('for checks needs a person until the head moves or CI passes', () => {
    expect(stateOf(issue(), checks)).toBe('failed, retry, checks 2');
    expect(stateOf(issue(), checks, followUp('review:9', 3, pushed(1, null)))).toBe('failed, retry, checks 2');
    expect(workOf(issue({ head: commit(7) }), checks).failures).toEqual([]);
    expect(workOf(issue({ checks: 'passed' }), checks).failures).toEqual([]);
    expect(workOf(issue(), checks, followUp('review:9', 3, pushed(2, true))).failures).toEqual([]);
  });

  it('for a review needs a person until they ask again, or stop the work', () => {
    expect(stateOf(issue(), review, followUp(`checks:${commit(1)}`, 3, pushed(2, true)))).toBe(
      'failed, retry, review 2',
    );
    expect(workOf(issue(), review, followUp('review:9', 3, { state: 'cancelled' })).failures).toEqual([review]);
    expect(workOf(issue(), review, step('more', 3, { ...more, ...pushed(2, true) })).failures).toEqual([]);
    expect(stateOf(issue({ stopped: true }), review)).toBe('in-review, review, issue');
  });
});

it('a cancelled follow-up ends the wait for it before the next poll', () => {
  const opened = step('issue', 1, pushed(1, true, { merge: 'step', mergeReason: 'agent-working' }));
  const reasonAfter = (state: 'assigned' | 'cancelled') =>
    workOf(opened, followUp('review:9', 2, { state })).pull?.mergeReason;
  expect([reasonAfter('assigned'), reasonAfter('cancelled')]).toEqual(['agent-working', undefined]);
});

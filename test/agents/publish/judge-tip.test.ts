import { describe, expect, test } from 'vitest';
import { judgePullTip, judgeTip } from '../../../src/agents/publish/judge-tip.ts';
import type { CommitId, TaskId } from '../../../src/protocol/values/ids.ts';

const commit = (digit: string) => digit.repeat(40) as CommitId;
const task = 'a'.repeat(64) as TaskId;
const other = 'b'.repeat(64) as TaskId;
const event = 'its key and round';
const own = { task, attempt: 2, event, commit: commit('1') };
const judge = (tip: (Omit<NonNullable<Parameters<typeof judgeTip>[0]>, 'event'> & { event?: string }) | null) =>
  judgeTip(tip && { event: null, ...tip }, own, 'peer/issue-7');

const byPerson = { task: null, attempt: null };

test('a missing branch is created', () => {
  expect(judge(null)).toEqual({ type: 'push', expectedTip: null });
});

test('the commit of an earlier attempt is replaced', () => {
  expect(judge({ commit: commit('2'), task, attempt: 1 })).toEqual({ type: 'push', expectedTip: commit('2') });
});

test('our own commit is recognized, whatever its trailers say', () => {
  expect(judge({ commit: own.commit, task: null, attempt: null })).toEqual({ type: 'there', commit: own.commit });
});

test.each([2, 3])('the result of attempt %i is adopted by attempt 2', (attempt) => {
  expect(judge({ commit: commit('3'), task, attempt })).toEqual({ type: 'there', commit: commit('3') });
});

test.each([
  ['a person', { task: null, attempt: null }, 'others', /holds somebody else’s commit/],
  ['a person who copied one of our trailers', { task, attempt: null }, 'others', /work of task/],
  ['a task of another mesh', { task: other, attempt: 1, event: 'else' }, 'others', /work of task bbbbbbbb/],
  ['a duplicate of the task', { task: other, attempt: 1, event }, 'duplicate', /work of task bbbbbbbb/],
  [
    'a person on top of a duplicate',
    { ...byPerson, meshAncestor: { task: other, event } },
    'duplicate',
    /of task bbbbbbbb/,
  ],
  [
    'a person on top of this task',
    { ...byPerson, meshAncestor: { task, event } },
    'others',
    /holds somebody else’s commit/,
  ],
])('a commit by %s is never overwritten', (_, trailers, by, reason) => {
  const taken = { type: 'taken', by, reason: expect.stringMatching(reason) };
  expect(judge({ commit: commit('4'), ...trailers })).toEqual(taken);
});

describe('the branch of a pull request', () => {
  const start = commit('5');
  const judgeMore = (tip: Parameters<typeof judgePullTip>[0]) =>
    judgePullTip(tip, { event: 'checks', commit: commit('1'), start });

  test('gets a commit only on top of the one that the work started from', () => {
    expect(judgeMore({ commit: start, event: null })).toEqual({ type: 'push', expectedTip: start });
    expect(judgeMore({ commit: commit('6'), event: null })).toEqual({ type: 'moved' });
    expect(judgeMore(null)).toEqual({ type: 'gone' });
  });

  test('gets one commit for each event, whichever task made it', () => {
    expect(judgeMore({ commit: commit('6'), event: 'checks' })).toEqual({ type: 'there', commit: commit('6') });
    expect(judgeMore({ commit: commit('6'), event: 'a review' })).toEqual({ type: 'moved' });
  });
});

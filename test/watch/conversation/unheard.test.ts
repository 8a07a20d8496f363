import { expect, test } from 'vitest';
import { initialState, type TaskState } from '../../../src/protocol/state.ts';
import { type TaskKey, wallMs } from '../../../src/protocol/values/ids.ts';
import type { Post } from '../../../src/watch/conversation/posts.ts';
import { findUnheard } from '../../../src/watch/conversation/unheard.ts';
import { listReceivedPosts } from '../../../src/watch/tasks/agent-task.ts';
import { makeView } from '../../peer/control/fake-service.ts';

const comment = (id: number, body: string, at = 10, editedAt = at): Post => ({
  id,
  body,
  by: 'anna',
  at: wallMs(at),
  editedAt: wallMs(editedAt),
  place: 'conversation',
});

/** A follow-up on comment 1, as versions up to 0.6.0 have stored it: without an outline. */
function olderFollowUp(round = 1, state: TaskState = initialState) {
  const pull = { type: 'pull', number: 12, url: 'u', branch: 'b', why: 'reviews' } as const;
  const source = { ...pull, threads: [], comments: [1], readUntil: wallMs(20) };
  const known = makeView('Answer', { state }, { key: 'github:acme/widgets!12:review:1' as TaskKey, source, round });
  return { heard: listReceivedPosts(known) };
}

test('without an outline, the stored ids and the time tell an edit and a deletion', () => {
  const task = olderFollowUp();
  expect(findUnheard(task, [comment(1, 'Up.', 10, 20)])).toEqual({ added: [], edited: [], deleted: [] });
  expect(findUnheard(task, [comment(1, 'Down.', 10, 30)]).edited).toMatchObject([{ id: 1, role: 'request' }]);
  expect(findUnheard(task, []).deleted).toMatchObject([{ id: 'comment-1' }]);
});

test('the retry of an older follow-up goes on without its request', () => {
  expect(findUnheard(olderFollowUp(2), []).deleted).toEqual([]);
});

test('a partial read deletes nothing', () => {
  expect(findUnheard(olderFollowUp(), [], () => false).deleted).toEqual([]);
});

test.each([
  ['a short comment is edited if its text differs', 'Up.', 'Down.', 1],
  ['the start of a long comment proves no edit', 'a'.repeat(2_000), 'a'.repeat(3_000), 0],
])("in an older version's note, %s", (_, text, body, count) => {
  const notes = [{ key: 'comment-2', by: 'anna', at: wallMs(30), text }];
  const task = olderFollowUp(1, { ...initialState, notes });
  expect(findUnheard(task, [comment(2, body, 30, 40)]).edited).toHaveLength(count);
});

test("a remark is added only between the prompt's writing and the agent's start", () => {
  const posts = [20, 21, 30, 31].map((at) => comment(at, 'A remark.', at));
  const { added } = findUnheard({ readUntil: wallMs(20), startedAt: wallMs(30) }, posts);
  expect(added.map(({ id }) => id)).toEqual([21, 30]);
});

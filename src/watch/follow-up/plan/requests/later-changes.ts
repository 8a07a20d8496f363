/** Acts on what the agent of a pull request's open task has not heard. `conversation/unheard.ts` lists the effects. */

import { isMeshPullComment } from '../../../../forge/text/replies.ts';
import { reasonFor } from '../../../../protocol/stored/ends.ts';
import type { Note } from '../../../../protocol/values/attempt/notes.ts';
import { wallMs } from '../../../../protocol/values/ids.ts';
import { parsePullKey } from '../../../../protocol/values/task-key.ts';
import { asksOnlyForTests } from '../../../../view/concerns/unsettled-steps.ts';
import { isEnded } from '../../../../view/text/task-text.ts';
import { idOfPost, type Post } from '../../../conversation/posts.ts';
import { findUnheard, toUnheardNote } from '../../../conversation/unheard.ts';
import { decideDeletion, toDeletionNote } from '../../../replies/deletion.ts';
import type { FollowUpTask } from '../../tracked-pull.ts';
import { isAdmitted } from '../admission.ts';
import type { PlanInput } from '../input.ts';
import { hasEditedRequest, hasReceived, listRemarks } from '../posts.ts';
import { type PullAction, unlessPerformed } from '../steps.ts';

export function planLaterChanges(input: PlanInput): PullAction | null {
  const { tasks, pull } = input;
  const task = tasks.find(({ hasEnded }) => !hasEnded);
  if (task === undefined) return null;
  const { key, createdAt = wallMs(0), outlivesItsComments = false } = task;
  // A retry may have the prompt of its first round. A task from a terminal may lack older comments too.
  const isFollowUp = parsePullKey(key) !== null;
  const writtenAt = Math.min(...tasks.flatMap((one) => (one.key === key ? (one.createdAt ?? 0) : [])));
  const readUntil = wallMs(isFollowUp ? writtenAt : 0);
  const unheard = findUnheard({ ...task, readUntil }, listStandingPosts(input, task));

  // A review bot may delete its review in order to post a new one.
  const deleted = unheard.deleted.filter(({ role }) => role === 'note' || !task.isFromBot);
  const decision = decideDeletion(task, deleted, outlivesItsComments || hasNewRequest(input, task));
  // Without work to lose, a new follow-up takes over, so that no agent reads a deleted or outdated request.
  const isFresh = isFollowUp && task.startedAt === undefined && !task.hasEarlierWork;
  const withdraw = (reason: string): PullAction => ({ type: 'withdraw', id: 'withdraw', key, reason });
  if (decision === 'end' || (isFresh && !outlivesItsComments && deleted.some(({ role }) => role === 'request')))
    return withdraw(reasonFor('withdrawal'));
  if (isFresh && hasEditedRequest(task, input)) return withdraw(reasonFor('request-edited'));

  const tell = (note: Note, isEdit = false): PullAction | null =>
    note.text === ''
      ? null
      : unlessPerformed(input, { type: 'tell', id: `tell ${createdAt} ${note.key}`, key, note, isEdit });
  // The note about a thread covers its line comment.
  const hasThread = decision.some(({ id }) => id.startsWith('thread-'));
  const withdrawn = decision.filter(({ id }) => !hasThread || !id.startsWith('line-'));
  // A note would start an agent for a retry that only runs the tests.
  const isOnlyTesting = input.work?.steps.some((step) => step.key === key && !isEnded(step) && asksOnlyForTests(step));
  // A note can change the task, so a post that waits for a listed user is not sent.
  const remarkIds = (isOnlyTesting ? [] : listRemarks(input)).flatMap((post) =>
    isAdmitted(input, post) ? idOfPost(post) : [],
  );
  const remarks = [...unheard.added, ...unheard.edited].filter((post) => remarkIds.includes(idOfPost(post)));
  const tells = [
    ...withdrawn.map((post) => tell(toDeletionNote(post, pull.number, createdAt))),
    ...remarks.map((post) => tell(toUnheardNote(post, post.issue ?? pull.number), post.editedAt > post.at)),
  ];
  return tells.find((action) => action !== null) ?? null;
}

/**
 * Only a user with write access keeps a thread's request alive. If the newest request, which the key names, is gone, the
 * comments that the mesh has answered before do not count either.
 */
function listStandingPosts({ pull, writers }: PlanInput, { key }: FollowUpTask): readonly Post[] {
  const newest = pull.posts.find(({ id }) => `${id}` === parsePullKey(key)?.event.id);
  const replies = newest ? [] : pull.comments.filter(({ body }) => isMeshPullComment(body));
  const isAnswered = ({ thread, at }: Post): boolean => replies.some((one) => one.thread === thread && one.at >= at);
  return pull.posts.filter(
    (post) => post.place !== 'line' || post === newest || (writers.has(post.by) && !isAnswered(post)),
  );
}

/** The comment that replaces a deleted one may not have become a note yet. */
const hasNewRequest = ({ pull, writers }: PlanInput, task: FollowUpTask): boolean =>
  pull.reviews.some(
    ({ id, by, at, isComment }) => isComment && writers.has(by) && at > (task.createdAt ?? 0) && !hasReceived(task, id),
  );

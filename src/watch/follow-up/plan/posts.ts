/** Sorts the posts of a pull request into remarks and requests, and says which requests have changed. */

import { parsePullKey } from '../../../protocol/values/task-key.ts';
import { asksOnlyForTests } from '../../../view/concerns/unsettled-steps.ts';
import { isNonActionable } from '../../commands/syntax/courtesy.ts';
import { hasPeerCommand, isOnlyCommand } from '../../commands/syntax/grammar.ts';
import { findUnheard } from '../../conversation/unheard.ts';
import { roleOf } from '../../tasks/agent-task.ts';
import type { OpenPull, Post } from '../open-pull.ts';
import type { FollowUpTask } from '../tracked-pull.ts';
import { isAdmitted } from './admission.ts';
import type { PullSnapshot } from './input.ts';

/** Lists the posts by users with write access, except for bare commands and approvals that only say thanks. */
export const listWriterPosts = ({ pull, writers }: PullSnapshot): readonly Post[] =>
  pull.posts.filter(
    (post) =>
      writers.has(post.by) && post.body.trim() !== '' && !isOnlyCommand(post.body) && !isPlainApproval(post, pull),
  );

const isPlainApproval = ({ id, place, body }: Post, { decisions }: OpenPull): boolean =>
  place === 'review' &&
  isNonActionable(body) &&
  decisions.some((review) => review.id === id && review.verdict === 'approved');

/** Lists the comments since the last finished task that request no work. The next agent gets them as context. */
export function listRemarks(snapshot: PullSnapshot): readonly Post[] {
  const lastStep = snapshot.work?.steps.findLast((step) => !asksOnlyForTests(step) && step.state === 'done');
  const readAt = lastStep === undefined ? 0 : Date.parse(lastStep.createdAt) - timeResolutionMs;
  const isRequest = (post: Post): boolean =>
    (hasPeerCommand(post.body) || snapshot.pull.reviews.some(({ id }) => id === post.id)) && isAdmitted(snapshot, post);
  return listWriterPosts(snapshot).filter(
    (post) => post.place !== 'line' && post.editedAt > readAt && !isRequest(post),
  );
}

/** The timestamps of a forge have whole seconds. */
const timeResolutionMs = 1_000;

export const hasReceived = (task: FollowUpTask, id: number): boolean => (roleOf(task, id) ?? 'context') !== 'context';

/** Lists the requests that were edited after the task had received them. An edit after the task's reply does not count. */
export const listEditedRequests = (task: FollowUpTask, { posts }: OpenPull): readonly Post[] =>
  findUnheard(task, posts).edited.filter(
    // Edits of line comments are handled by `moveReplyBeforeUnread` in `context.ts`.
    ({ role, place, editedAt }) =>
      role !== 'context' && !(task.isDone && place !== 'line' && editedAt > (task.endedAt ?? 0)),
  );

export const hasEditedRequest = (task: FollowUpTask, snapshot: PullSnapshot): boolean =>
  listEditedRequests(task, snapshot.pull).some((post) => snapshot.writers.has(post.by) && isAdmitted(snapshot, post));

export const hasDeletedRequest = (task: FollowUpTask, { posts }: OpenPull): boolean =>
  findUnheard(task, posts).deleted.length > 0;

/** Whether a follow-up was cancelled, and one of its requests has been deleted or edited. */
export const wasWithdrawn = (task: FollowUpTask, snapshot: PullSnapshot): boolean =>
  task.cancelledAt !== null &&
  parsePullKey(task.key) !== null &&
  (hasDeletedRequest(task, snapshot.pull) || hasEditedRequest(task, snapshot));

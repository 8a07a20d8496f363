/** Compares the current comments with those that a task has received, to find new, edited and deleted requests. */
import { isRecheck, parsePullKey } from '../../../protocol/values/task-key.ts';
import { isNonActionable } from '../../commands/syntax/courtesy.ts';
import { hasPeerCommand, isOnlyCommand } from '../../commands/syntax/grammar.ts';
import { isNoteOutdated } from '../../conversation/notes.ts';
import { isComment, type OpenPull, type Post } from '../open-pull.ts';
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
  const lastStep = snapshot.work?.steps.findLast((step) => !isRecheck(step) && step.state === 'done');
  const readAt = lastStep === undefined ? 0 : Date.parse(lastStep.createdAt) - timeResolutionMs;
  const isRequest = (post: Post): boolean =>
    (hasPeerCommand(post.body) || snapshot.pull.reviews.some(({ id }) => id === post.id)) && isAdmitted(snapshot, post);
  return listWriterPosts(snapshot).filter(
    (post) => post.place !== 'line' && post.editedAt > readAt && !isRequest(post),
  );
}

/** The timestamps of a forge have whole seconds. */
const timeResolutionMs = 1_000;

export const hasReceived = ({ commentIds = [], notes = [] }: FollowUpTask, id: number): boolean =>
  commentIds.includes(id) || notes.some((note) => note.id === id);

/** Whether the comment was edited after the task had received it. An edit after the task's reply does not count. */
export function hasOldText(task: FollowUpTask, post: Post): boolean {
  const { id, body, at, editedAt, thread = 0 } = post;
  // Edits of line comments are handled by `moveReplyBeforeUnread` in `context.ts`.
  const isAfterReply = task.isDone && post.place !== 'line' && editedAt > (task.endedAt ?? 0);
  if (editedAt === at || isAfterReply) return false;
  const note = isComment(post) && task.notes?.find((one) => one.id === id);
  if (note) return isNoteOutdated(note, body);
  const isInPrompt = isComment(post) ? task.commentIds?.includes(id) : task.threadIds?.includes(thread);
  return isInPrompt === true && editedAt > (task.readUntil ?? editedAt);
}

export const hasEditedRequest = (task: FollowUpTask, snapshot: PullSnapshot): boolean =>
  snapshot.pull.posts.some(
    (post) => snapshot.writers.has(post.by) && isAdmitted(snapshot, post) && hasOldText(task, post),
  );

export function hasDeletedRequest(task: FollowUpTask, { posts }: OpenPull): boolean {
  const { key, commentIds = [], notes = [], threadIds = [] } = task;
  const event = parsePullKey(key)?.event;
  const ids = [...commentIds, ...notes.map(({ id }) => id), ...(event?.kind === 'review' ? [Number(event.id)] : [])];
  return (
    ids.some((id) => !posts.some((post) => post.id === id)) ||
    threadIds.some((id) => !posts.some(({ thread }) => thread === id))
  );
}

/** Whether a follow-up was cancelled, and one of its requests has been deleted or edited. */
export const wasWithdrawn = (task: FollowUpTask, snapshot: PullSnapshot): boolean =>
  task.cancelledAt !== null &&
  parsePullKey(task.key) !== null &&
  (hasDeletedRequest(task, snapshot.pull) || hasEditedRequest(task, snapshot));

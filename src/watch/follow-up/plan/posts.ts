/** An agent hears what writers have said, as it stands now. These functions compare that with what tasks have got. */
import { isRecheck, parsePullKey } from '../../../protocol/values/task-key.ts';
import { hasPeerCommand, isOnlyCommand, toNoteText } from '../../commands/grammar.ts';
import { isComment, type OpenPull, type Post } from '../open-pull.ts';
import type { FollowUpTask } from '../pull-mesh.ts';
import { isNonActionable } from '../pull-to-task.ts';
import { isAdmitted } from './admission.ts';
import type { PullSnapshot } from './state.ts';

/** Lists what people with write access have said, beyond bare commands and the thanks in an approval. */
export const listWords = ({ pull, writers }: PullSnapshot): readonly Post[] =>
  pull.posts.filter(
    (post) =>
      writers.has(post.by) && post.body.trim() !== '' && !isOnlyCommand(post.body) && !isPlainApproval(post, pull),
  );

const isPlainApproval = ({ id, place, body }: Post, { decisions }: OpenPull): boolean =>
  place === 'review' &&
  isNonActionable(body) &&
  decisions.some((review) => review.id === id && review.verdict === 'approved');

/** Lists the words that ask for no work, and that no agent has finished a step with. */
export function listRemarks(snapshot: PullSnapshot): readonly Post[] {
  const lastStep = snapshot.work?.steps.findLast((step) => !isRecheck(step) && step.state === 'done');
  const readAt = lastStep === undefined ? 0 : Date.parse(lastStep.createdAt) - timeResolutionMs;
  const isRequest = (post: Post): boolean =>
    (hasPeerCommand(post.body) || snapshot.pull.reviews.some(({ id }) => id === post.id)) && isAdmitted(snapshot, post);
  return listWords(snapshot).filter((post) => post.place !== 'line' && post.editedAt > readAt && !isRequest(post));
}

/** A forge tells the time in whole seconds. */
const timeResolutionMs = 1_000;

export const hasReceived = ({ commentIds = [], notes = [] }: FollowUpTask, id: number): boolean =>
  commentIds.includes(id) || notes.some((note) => note.id === id);

/** Whether the task has an earlier text of the post. An edit after the task's reply does not count. */
export function hasOldText(task: FollowUpTask, post: Post): boolean {
  const { id, body, at, editedAt, thread = 0 } = post;
  // A thread has the reply itself, whose time is on the same clock as the edit: see `moveReplyBeforeUnread`.
  const isAfterReply = task.isDone && post.place !== 'line' && editedAt > (task.endedAt ?? 0);
  if (editedAt === at || isAfterReply) return false;
  const note = isComment(post) && task.notes?.find((one) => one.id === id);
  if (note) return note.text !== toNoteText(body);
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

/** Whether a follow-up was cancelled, and a request in it is gone or has changed. */
export const wasWithdrawn = (task: FollowUpTask, snapshot: PullSnapshot): boolean =>
  task.cancelledAt !== null &&
  parsePullKey(task.key) !== null &&
  (hasDeletedRequest(task, snapshot.pull) || hasEditedRequest(task, snapshot));

/** Returns the plain comments that answer an agent's question: each is the first by a person whose request it was about. */
export const listAnswers = ({ posts }: OpenPull, tasks: readonly FollowUpTask[]): readonly Post[] =>
  tasks.flatMap((task) => {
    const requestId = parsePullKey(task.key)?.event.id;
    const asked = posts.find(({ id }) => `${id}` === requestId)?.by;
    const askedAt = task.hasAsked ? task.endedAt : null;
    if (asked === undefined || askedAt == null) return [];
    const first = posts.find(({ by, at, body }) => by === asked && at > askedAt && body.trim() !== '');
    // The answer may have come from the page or a terminal.
    const isOver = tasks.some(
      ({ key, createdAt = 0 }) => key === task.key && createdAt > askedAt && createdAt < (first?.at ?? 0),
    );
    return first?.place === 'conversation' && !isOver && !hasPeerCommand(first.body) && !isOnlyCommand(first.body)
      ? first
      : [];
  });

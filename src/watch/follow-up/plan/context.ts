import type { LineComment } from '../../../forge/reviews.ts';
import { isMeshPullComment } from '../../../forge/text/replies.ts';
import { type CommitId, type TaskKey, wallMs } from '../../../protocol/values/ids.ts';
import { addTimestampToKey, parsePullKey } from '../../../protocol/values/task-key.ts';
import { isRequested } from '../../../view/work.ts';
import { hasPeerCommand } from '../../commands/syntax/grammar.ts';
import { roleOf } from '../../tasks/agent-task.ts';
import type { OpenPull } from '../open-pull.ts';
import { type FollowUpContext, type FollowUpNeed, findNeed } from '../pull-to-task.ts';
import type { FollowUpTask } from '../tracked-pull.ts';
import { isAdmitted } from './admission.ts';
import { findRetryTime } from './empty-repairs.ts';
import { findNotice, type PlanInput } from './input.ts';
import { hasEditedRequest, listEditedRequests, wasWithdrawn } from './posts.ts';

export function buildFollowUpContext(input: PlanInput): FollowUpContext {
  const { pull, trackedPull, tasks, writers, resumedAt, performedActions, now } = input;
  const resumeTime = resumedAt ?? wallMs(0);
  const wasStopped = (key: TaskKey): boolean =>
    tasks.some((task) => task.key === key && task.cancelledAt !== null && task.cancelledAt < resumeTime);
  const isOutdated = (task: FollowUpTask): boolean =>
    wasWithdrawn(task, input) || (isRequested(task) && hasEditedRequest(task, input));
  const effectiveKey = (firstKey: TaskKey): TaskKey => {
    let key = wasStopped(firstKey) ? addTimestampToKey(firstKey, resumeTime) : firstKey;
    for (const task of tasks.toSorted((a, b) => (a.endedAt ?? 0) - (b.endedAt ?? 0)))
      if (task.key === key && task.endedAt && isOutdated(task)) key = addTimestampToKey(firstKey, task.endedAt);
    const retriedAt = findRetryTime(input, key);
    return retriedAt === null ? key : addTimestampToKey(firstKey, retriedAt);
  };
  const retriesOf = ({ key, createdAt = wallMs(0) }: FollowUpTask): readonly FollowUpTask[] =>
    tasks.filter((other) => other.key === key && (other.createdAt ?? 0) > createdAt);
  // A request that was sent to an agent as a note shares the fate of that task, and of its retries.
  const hasFailedWith = (task: FollowUpTask, id: number): boolean =>
    task.hasEnded &&
    !task.isDone &&
    task.cancelledAt === null &&
    (isRequested(task) || task.hasAsked === true) &&
    roleOf(task, id) === 'note';
  const hasOldText = (task: FollowUpTask, id: number): boolean =>
    listEditedRequests(task, pull).some((post) => post.id === id);
  const hasAnswered = (task: FollowUpTask, id: number): boolean =>
    (task.answeredCommentIds.includes(id) ||
      (hasFailedWith(task, id) && retriesOf(task).some(({ isDone }) => isDone))) &&
    !hasOldText(task, id);
  const isFailedNote = (key: TaskKey): boolean => {
    const event = parsePullKey(key)?.event;
    const post = event?.kind === 'review' ? pull.posts.find(({ id }) => `${id}` === event.id) : undefined;
    return (
      post !== undefined &&
      tasks.some(
        (task) => hasFailedWith(task, post.id) && !hasOldText(task, post.id) && resumeTime <= (task.createdAt ?? 0),
      )
    );
  };
  return {
    now,
    effectiveKey,
    // Some follow-ups never get a task, for example if the budget is spent. So also check past actions and comments.
    isHandled: (key) =>
      tasks.some((task) => task.key === key) ||
      isFailedNote(key) ||
      performedActions.some(({ id }) => id === key) ||
      findNotice(input, { type: 'no-agent', taskKey: key }) !== undefined,
    hasReply: (reviewId) =>
      trackedPull.acknowledgedCommentIds?.includes(reviewId) || tasks.some((task) => hasAnswered(task, reviewId)),
    canRequestWork: (login) => writers.has(login),
    isAdmitted: (post) => isAdmitted(input, post),
    checkFixCount: countCommitsThatFixChecks(tasks, pull.head),
  };
}

/**
 * Counts the consecutive commits, ending at `head`, that the mesh made to fix checks. Any other commit ends the run.
 */
function countCommitsThatFixChecks(tasks: readonly FollowUpTask[], head: CommitId): number {
  const fixTask = tasks.find(({ key, commit }) => commit === head && parsePullKey(key)?.event.kind === 'checks');
  if (fixTask === undefined) return 0;
  const previousHead = parsePullKey(fixTask.key)?.event.id as CommitId;
  const otherTasks = tasks.filter((task) => task !== fixTask);
  return 1 + countCommitsThatFixChecks(otherTasks, previousHead);
}

/** Returns the pull request without the comments that need no agent, such as those in resolved threads. */
export function withoutHandledComments(input: PlanInput): OpenPull {
  const { pull, trackedPull, writers, threads: status } = input;
  if (input.isMergeOnly) return { ...pull, comments: [], reviews: [] };
  // On someone else's pull request, the author's comments are replies to reviewers, unless they contain `/peer`.
  const externalAuthor = trackedPull.task === null ? pull.author : null;
  const isAuthorsAnswer = ({ by, body }: Pick<LineComment, 'by' | 'body'>): boolean =>
    by === externalAuthor && !hasPeerCommand(body);
  const asksMesh = (comment: LineComment): boolean => writers.has(comment.by) && !isAuthorsAnswer(comment);
  const threads = [...Map.groupBy(pull.comments, ({ thread }) => thread)]
    .map(([id, comments]) => ({ id, comments: moveReplyBeforeUnread(input, id, comments) }))
    .filter(({ id, comments }) => !status?.resolvedThreadIds.has(id) && comments.some(asksMesh));
  return {
    ...pull,
    comments: threads.flatMap(({ comments }) => comments),
    reviews: pull.reviews.filter((review) => review.isComment === true || !isAuthorsAnswer(review)),
  };
}

/**
 * Sorts a thread so that the agent's reply comes before any comment that the agent had not read. This way, a comment
 * that was added or edited while the agent worked still counts as unanswered.
 *
 * Each task key contains the id of the newest comment that the agent read.
 */
function moveReplyBeforeUnread({ pull, tasks }: PlanInput, thread: number, comments: readonly LineComment[]) {
  const readers = tasks.filter(({ threadIds, cancelledAt }) => cancelledAt === null && threadIds?.includes(thread));
  const lastReadTimes = readers
    .map(({ key }) => Number(parsePullKey(key)?.event.id))
    .map(
      (id) => [...pull.comments, ...pull.reviews].find((comment) => comment.id === id)?.at ?? Number.POSITIVE_INFINITY,
    );
  const reply = comments.findLast(({ body }) => isMeshPullComment(body));
  const isUnread = ({ at, editedAt }: LineComment): boolean =>
    at > Math.max(...lastReadTimes) ||
    (editedAt > at &&
      editedAt <= (reply?.at ?? 0) &&
      readers.every(({ readUntil = editedAt }) => readUntil < editedAt));
  const firstUnread = comments.findIndex((comment) => isUnread(comment) && !isMeshPullComment(comment.body));
  if (lastReadTimes.length === 0 || reply === undefined || firstUnread < 0 || comments.indexOf(reply) < firstUnread)
    return comments;
  return comments.filter((comment) => comment !== reply).toSpliced(firstUnread, 0, reply);
}

/** Returns the comments that request work and have no task yet, including those that were posted only seconds ago. */
export function findWaitingRequest(input: PlanInput): FollowUpNeed | null {
  const context = { ...buildFollowUpContext(input), now: wallMs(Number.MAX_SAFE_INTEGER) };
  const need = findNeed(withoutHandledComments(input), context);
  return need?.kind === 'reviews' ? need : null;
}

/**
 * Whether the mesh may run the head commit's code. In a fork, someone without write access can push after the work was
 * requested, and an agent would then run unreviewed code.
 */
export const isHeadTrusted = ({
  pull: { fork, head, author },
  trackedPull,
  askedAt,
  tasks,
  writers,
}: PlanInput): boolean =>
  fork === null ||
  fork.pushedAt <= (askedAt ?? trackedPull.askedAt ?? 0) ||
  tasks.some(({ commit }) => commit === head) ||
  writers.has(author);

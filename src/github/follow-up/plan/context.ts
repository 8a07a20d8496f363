import { type CommitId, type TaskKey, wallMs } from '../../../protocol/values/ids.ts';
import { parsePullKey, renewKey } from '../../../protocol/values/task-key.ts';
import { isOwnComment } from '../../text/replies.ts';
import type { LineComment, OpenPull } from '../open-pull.ts';
import type { FollowUpTask } from '../pull-mesh.ts';
import type { FollowUpContext } from '../pull-to-task.ts';
import type { PlanInput } from './state.ts';

/** Derives what the planner knows about earlier follow-ups and about who may request work. */
export function buildFollowUpContext({
  pull,
  own,
  tasks,
  writers,
  continuedAt,
  memory,
  now,
}: PlanInput): FollowUpContext {
  const resumedAt = continuedAt ?? wallMs(0);
  const wasStopped = (key: TaskKey): boolean =>
    tasks.some((task) => task.key === key && task.cancelledAt !== null && task.cancelledAt < resumedAt);
  return {
    now,
    effectiveKey: (key) => (wasStopped(key) ? renewKey(key, resumedAt) : key),
    // Also check the performed actions: some needs never get a task, for example because the budget is spent.
    isHandled: (key) => tasks.some((task) => task.key === key) || memory.done.some(({ id }) => id === key),
    hasReply: (review) => own.heard?.includes(review) || tasks.some(({ answered }) => answered.includes(review)),
    canRequestWork: (login) => writers.has(login),
    checkFixCount: countCheckFixCommits(tasks, pull.head),
  };
}

/**
 * Counts the consecutive commits, ending at `head`, that the mesh made to fix checks. A user's commit resets the count.
 */
function countCheckFixCommits(tasks: readonly FollowUpTask[], head: CommitId): number {
  const fixTask = tasks.find(({ key, commit }) => commit === head && parsePullKey(key)?.event.need === 'checks');
  if (fixTask === undefined) return 0;
  const previousHead = parsePullKey(fixTask.key)?.event.id as CommitId;
  const otherTasks = tasks.filter((task) => task !== fixTask);
  return 1 + countCheckFixCommits(otherTasks, previousHead);
}

/** Returns the pull request without the threads and reviews that users have already handled. */
export function withoutHandledComments(input: PlanInput): OpenPull {
  const { pull, own, memory } = input;
  const resolved = memory.answers.conversations?.value?.resolved;
  // On an adopted pull request, the author also replies to reviewers.
  const author = own.task === null ? pull.author : null;
  const threads = [...Map.groupBy(pull.comments, ({ thread }) => thread)]
    .map(([id, comments]) => ({ id, comments: inReadingOrder(input, id, comments) }))
    .filter(({ id, comments }) => !resolved?.has(id) && comments.at(-1)?.by !== author);
  return {
    ...pull,
    comments: threads.flatMap(({ comments }) => comments),
    reviews: pull.reviews.filter(({ by, isComment }) => isComment === true || by !== author),
  };
}

/**
 * Sorts a thread so that the agent's reply precedes any comment that the agent had not read. A comment that a reviewer
 * added while the agent worked then still counts as unanswered. A task's key identifies the newest comment that its
 * agent read.
 */
function inReadingOrder({ pull, tasks }: PlanInput, thread: number, comments: readonly LineComment[]) {
  const sorted = comments.toSorted((a, b) => a.id - b.id);
  const lastReadTimes = tasks
    .filter(({ threads, cancelledAt }) => cancelledAt === null && threads?.includes(thread))
    .map(({ key }) => Number(parsePullKey(key)?.event.id))
    .map(
      (id) => [...pull.comments, ...pull.reviews].find((comment) => comment.id === id)?.at ?? Number.POSITIVE_INFINITY,
    );
  const reply = sorted.findLast(({ body }) => isOwnComment(body));
  const firstUnread = sorted.find(({ at, body }) => at > Math.max(...lastReadTimes) && !isOwnComment(body));
  if (lastReadTimes.length === 0 || reply === undefined || firstUnread === undefined || reply.id < firstUnread.id)
    return sorted;
  return sorted
    .map((comment) => (comment === reply ? { ...comment, id: firstUnread.id - 0.25 } : comment))
    .sort((a, b) => a.id - b.id);
}

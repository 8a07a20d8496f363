import { type CommitId, type TaskKey, wallMs } from '../../../protocol/values/ids.ts';
import { keyAgain, pullIn } from '../../../protocol/values/task-key.ts';
import { isOwnComment } from '../../text/replies.ts';
import type { LineComment, OpenPull } from '../open-pull.ts';
import type { FollowUpTask } from '../pull-mesh.ts';
import type { Known } from '../pull-to-task.ts';
import type { PlanInput } from './state.ts';

export function knownOf({ pull, own, tasks, writers, continuedAt, memory, now }: PlanInput): Known {
  const since = continuedAt ?? wallMs(0);
  const wasStopped = (key: TaskKey): boolean =>
    tasks.some((one) => one.key === key && one.cancelledAt !== null && one.cancelledAt < since);
  return {
    now,
    renewed: (key) => (wasStopped(key) ? keyAgain(key, since) : key),
    // Some needs never get a task, for example because the budget is spent.
    isAnswered: (key) => tasks.some((one) => one.key === key) || memory.done.some(({ id }) => id === key),
    hasReply: (review) => own.heard?.includes(review) || tasks.some(({ answered }) => answered.includes(review)),
    mayAsk: (login) => writers.has(login),
    redCommits: redCommitsIn(tasks, pull.head),
  };
}

/** How many commits in a row the mesh has made for failed checks, up to `head`. A person's commit resets the count. */
function redCommitsIn(tasks: readonly FollowUpTask[], head: CommitId): number {
  const last = tasks.find(({ key, commit }) => commit === head && pullIn(key)?.event.need === 'checks');
  if (last === undefined) return 0;
  const before = pullIn(last.key)?.event.id as CommitId;
  const others = tasks.filter((task) => task !== last);
  return 1 + redCommitsIn(others, before);
}

/** The pull request without the comments that people have dealt with themselves. */
export function unsettled(view: PlanInput): OpenPull {
  const { pull, own, memory } = view;
  const resolved = memory.answers.conversations?.value?.resolved;
  // The author of an adopted pull request answers reviewers, too.
  const author = own.task === null ? pull.author : null;
  const threads = [...Map.groupBy(pull.comments, ({ thread }) => thread)]
    .map(([id, comments]) => ({ id, comments: inReadingOrder(view, id, comments) }))
    .filter(({ id, comments }) => !resolved?.has(id) && comments.at(-1)?.by !== author);
  return {
    ...pull,
    comments: threads.flatMap(({ comments }) => comments),
    reviews: pull.reviews.filter(({ by, isComment }) => isComment === true || by !== author),
  };
}

/**
 * A reply answers only what its agent has read. If a reviewer wrote more while the agent worked, the reply moves before
 * that comment, which then still needs an answer. The key of a task names the newest comment that it has read.
 */
function inReadingOrder({ pull, tasks }: PlanInput, thread: number, comments: readonly LineComment[]) {
  const sorted = comments.toSorted((a, b) => a.id - b.id);
  const newest = tasks
    .filter(({ threads, cancelledAt }) => cancelledAt === null && threads?.includes(thread))
    .map(({ key }) => Number(pullIn(key)?.event.id))
    .map((id) => [...pull.comments, ...pull.reviews].find((one) => one.id === id)?.at ?? Number.POSITIVE_INFINITY);
  const reply = sorted.findLast(({ body }) => isOwnComment(body));
  const unread = sorted.find(({ at, body }) => at > Math.max(...newest) && !isOwnComment(body));
  if (newest.length === 0 || reply === undefined || unread === undefined || reply.id < unread.id) return sorted;
  return sorted.map((one) => (one === reply ? { ...one, id: unread.id - 0.25 } : one)).sort((a, b) => a.id - b.id);
}

/**
 * What bots write in reviews is an opinion, and never a command. An agent gets it with a person's request. The threads of
 * a bot that `--review-bot` names also start a follow-up. A person must then approve the merge, even with
 * `--auto-merge`: see `merge/approval.ts`.
 */
import { isMeshPullComment } from '../../../../forge/text/replies.ts';
import { Limits } from '../../../../protocol/values/limits.ts';
import { pullKey } from '../../../../protocol/values/task-key.ts';
import { isRequested } from '../../../../view/work.ts';
import { isAllowedBot, isReviewBot } from '../../../commands/access/bots.ts';
import type { Post } from '../../open-pull.ts';
import { type FollowUpFacts, isQuotedIn } from '../../prompt.ts';
import type { ReviewNeed } from '../../pull-to-task.ts';
import type { PlanInput } from '../input.ts';
import { listDecisions, listMergeCommands } from '../merge/approval.ts';

/** For all bots together. Most of them review each new commit, so the follow-ups would never end. */
export const maxBotFollowUps = 2;
const maxOpinions = 50;

/** Copilot's line comments have another login than their review. */
const isByReviewBot = ({ restriction, pull }: PlanInput, { by, reviewId }: Pick<Post, 'by' | 'reviewId'>): boolean =>
  isReviewBot(restriction, by) ||
  (by.endsWith('[bot]') &&
    pull.posts.some((post) => post.place === 'review' && post.id === reviewId && isReviewBot(restriction, post.by)));

const isResolved = ({ threads }: PlanInput, thread = 0): boolean => threads?.resolvedThreadIds.has(thread) === true;

/** Sorts what users without write access have written on the pull request, apart from the threads that `need` quotes. */
export function sortOthersPosts(
  input: PlanInput,
  need: ReviewNeed,
): Pick<FollowUpFacts, 'opinions' | 'unadmittedCount'> {
  const { pull, writers, restriction } = input;
  const requestedAt = Math.max(...pull.posts.filter((post) => isQuotedIn(need, post)).map(({ at }) => at));
  const isBot = (login: string): boolean => login.endsWith('[bot]') || isAllowedBot(restriction, login);
  const isOpinion = (post: Post): boolean => {
    if (need.isFromBot) return post.place === 'review' && isByReviewBot(input, post);
    const isHeard = isByReviewBot(input, post)
      ? post.place !== 'conversation'
      : post.place === 'line' && isBot(post.by);
    // Timestamps have whole seconds, so an edit in the second of the request counts as later.
    return isHeard && (post.editedAt === post.at ? post.at <= requestedAt : post.editedAt < requestedAt);
  };
  const others = pull.posts.filter(
    (post) =>
      post.place !== 'issue' &&
      !writers.has(post.by) &&
      post.body.trim() !== '' &&
      !isQuotedIn(need, post) &&
      !isResolved(input, post.thread),
  );
  const opinions = others.filter(isOpinion).slice(-maxOpinions);
  return { opinions, unadmittedCount: need.isFromBot ? 0 : others.length - opinions.length };
}

/** Returns the follow-up for the review bots' new threads, or null. */
export function findBotReviewNeed(input: PlanInput): ReviewNeed | null {
  const { pull, trackedPull, tasks, lastStop, writers, restriction } = input;
  if (restriction.reviewBots === undefined || trackedPull.task === null || lastStop !== null) return null;
  const isApproved = listDecisions(input, 'approved').length + listMergeCommands(input).length > 0;
  const botTasks = new Set(tasks.flatMap(({ key, isFromBot }) => (isFromBot ? key : [])));
  if (isApproved || botTasks.size >= maxBotFollowUps) return null;
  // The agent of a person's request has read the earlier threads as opinions.
  const readUntil = Math.max(
    0,
    ...tasks.flatMap((task) => (isRequested(task) && !task.isFromBot ? (task.readUntil ?? 0) : [])),
  );
  const threads = [...Map.groupBy(pull.comments, ({ thread }) => thread)]
    .flatMap(([id, comments]) => {
      const [first] = comments;
      if (first === undefined || !isByReviewBot(input, first) || first.at <= readUntil) return [];
      const isTaken =
        comments.some(({ by, body }) => writers.has(by) || isMeshPullComment(body)) ||
        tasks.some(({ threadIds }) => threadIds?.includes(id));
      return isTaken || isResolved(input, id)
        ? []
        : { id, comments: comments.filter((one) => isByReviewBot(input, one)) };
    })
    .slice(0, Limits.reviewThreads);
  if (threads.length === 0) return null;
  const event = { kind: 'review', id: `${Math.max(...threads.map(({ id }) => id))}` } as const;
  return { kind: 'reviews', key: pullKey(pull.repository, pull.number, event), threads, reviews: [], isFromBot: true };
}

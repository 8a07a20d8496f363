/**
 * What bots write in reviews is an opinion, and never a command. An agent gets it with a person's request. The threads of
 * a bot that `--review-bot` names also start a follow-up. A person must then approve the merge, even with
 * `--auto-merge`: see `merge/approval.ts`.
 */
import { isMeshPullComment } from '../../../../forge/text/replies.ts';
import type { Passage } from '../../../../protocol/conversation/passages.ts';
import { Limits } from '../../../../protocol/values/limits.ts';
import { pullKey } from '../../../../protocol/values/task-key.ts';
import { isRequested } from '../../../../view/work.ts';
import { isPostOfReviewBot, listOpinions } from '../../../conversation/opinions.ts';
import type { Post } from '../../open-pull.ts';
import { isQuotedIn } from '../../prompt.ts';
import type { ReviewNeed, ReviewThread } from '../../pull-to-task.ts';
import type { PlanInput } from '../input.ts';
import { listDecisions, listMergeCommands } from '../merge/approval.ts';

/** For all bots together. Most of them review each new commit, so the follow-ups would never end. */
export const maxBotFollowUps = 2;

const isByReviewBot = ({ restriction, pull }: PlanInput, post: Pick<Post, 'by' | 'reviewId'>): boolean =>
  isPostOfReviewBot(restriction, pull.posts, post);

const isResolved = ({ threads }: PlanInput, thread = 0): boolean => threads?.resolvedThreadIds.has(thread) === true;

/** Returns what bots have written, apart from the threads that `need` quotes. */
export function listOpinionsFor(
  { pull, writers, restriction, threads }: PlanInput,
  need: ReviewNeed,
): readonly Passage[] {
  const { quoted = [], others = [] } = Object.groupBy(pull.posts, (post) =>
    isQuotedIn(need, post) ? 'quoted' : 'others',
  );
  return listOpinions({
    posts: others.filter(({ by, place }) => place !== 'issue' && !writers.has(by)),
    lineComments: pull.comments,
    bots: restriction,
    threads,
    requestedAt: need.isFromBot ? null : Math.max(...quoted.map(({ at }) => at)),
  });
}

const hasReachedBotLimit = ({ tasks }: PlanInput): boolean =>
  new Set(tasks.flatMap(({ key, isFromBot }) => (isFromBot ? key : []))).size >= maxBotFollowUps;

/** Whether a review bot has new findings for which it may start no more agents. */
export const hasOpenBotFindings = (input: PlanInput): boolean =>
  hasReachedBotLimit(input) && listNewBotThreads(input).length > 0;

/** Returns the follow-up for the review bots' new threads, or null. */
export function findBotReviewNeed(input: PlanInput): ReviewNeed | null {
  const { pull, trackedPull, lastStop, restriction } = input;
  if (restriction.reviewBots === undefined || trackedPull.task === null || lastStop !== null) return null;
  const isApproved = listDecisions(input, 'approved').length + listMergeCommands(input).length > 0;
  const threads = isApproved || hasReachedBotLimit(input) ? [] : listNewBotThreads(input);
  if (threads.length === 0) return null;
  const event = { kind: 'review', id: `${Math.max(...threads.map(({ id }) => id))}` } as const;
  return { kind: 'reviews', key: pullKey(pull.repository, pull.number, event), threads, reviews: [], isFromBot: true };
}

function listNewBotThreads(input: PlanInput): readonly ReviewThread[] {
  const { pull, tasks, writers } = input;
  // The agent of a person's request has read the earlier threads as opinions.
  const readUntil = Math.max(
    0,
    ...tasks.flatMap((task) => (isRequested(task) && !task.isFromBot ? (task.readUntil ?? 0) : [])),
  );
  return [...Map.groupBy(pull.comments, ({ thread }) => thread)]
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
}

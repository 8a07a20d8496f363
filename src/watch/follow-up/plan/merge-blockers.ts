import { clip, truncateUtf8 } from '../../../base/lines.ts';
import type { PullCheck } from '../../../forge/reviews.ts';
import { sanitizeSummary } from '../../../forge/text/summary.ts';
import { missingCheckTimeoutMs } from './check-wait.ts';
import { formatCodeSpans, type PlanInput, type PullQuery, queryIfStale } from './state.ts';

/** A merge requirement that only a user can satisfy. */
interface MergeBlocker {
  /** What the merge waits for, such as `license/cla` or `a review by @acme/web`. */
  readonly waitsFor: string;
  /** The comment to post on the pull request. Null if the forge already notifies the users. */
  readonly commentText: string | null;
}

/** For this long after a push, the pull request is read at every poll, because more checks may appear. */
const newHeadMs = 10 * 60_000;
/**
 * Poll intervals for review threads. The `open` interval applies while an open thread blocks the merge, and the `none`
 * interval while no thread does. The forge sends no event when a thread is resolved, and each query counts against the
 * rate limit.
 */
const threadPollIntervalMs = { open: 60_000, none: 5 * 60_000 };

/** Returns the next query that `findMergeBlockers` needs, or null. */
export function planMergeBlockerQuery(input: PlanInput): PullQuery | null {
  const { pendingReviewerCount, reviewDecision, head } = input.pull;
  const ownersQuery = queryIfStale(
    input,
    'owners',
    `${pendingReviewerCount} ${reviewDecision} ${head}`,
    Number.POSITIVE_INFINITY,
  );
  if (mayNeedCodeOwnerReview(input) && ownersQuery !== null) return ownersQuery;
  return planThreadQuery(input, threadPollIntervalMs[countBlockingThreads(input) > 0 ? 'open' : 'none']);
}

/**
 * Returns a query for the state of the review threads, or null if there are no threads or the cached result is fresh.
 */
export const planThreadQuery = (input: PlanInput, maxAgeMs: number): PullQuery | null =>
  input.pull.comments.length === 0
    ? null
    : queryIfStale(input, 'conversations', `${input.pull.comments.length}`, maxAgeMs);

/** Whether a review by a code owner may be missing. The forge requests these by itself, except on a draft. */
const mayNeedCodeOwnerReview = ({ pull }: PlanInput): boolean => pull.pendingReviewerCount > 0 && !pull.isDraft;

/** Counts the unresolved threads that block the merge. Returns 0 if the base does not require resolved threads. */
export function countBlockingThreads({ pull, mergeRules, cache }: PlanInput): number {
  const threadStatus = pull.comments.length === 0 ? null : cache.queryResults.conversations?.value;
  return mergeRules.requiresResolvedThreads || threadStatus?.isResolutionRequired ? (threadStatus?.openCount ?? 0) : 0;
}

/** Lists the actions that users must take before the pull request can be merged. */
export function findMergeBlockers(input: PlanInput): readonly MergeBlocker[] {
  const { pull, mergeRules, cache } = input;
  if (pull.isEmpty) return [{ waitsFor: 'somebody to close it', commentText: emptyPullText(pull.base) }];
  const missingCodeOwners = (mayNeedCodeOwnerReview(input) && cache.queryResults.owners?.value) || [];
  const openCount = countBlockingThreads(input);
  const threadCountText = openCount === 1 ? 'a conversation' : `${openCount} conversations`;
  const waitingChecks = pull.checks.filter(
    (check) => mergeRules.requiredChecks.has(check.name) && check.obstacle === undefined && needsUserAction(check),
  );
  const mayStillReport =
    headAgeMs(input) < missingCheckTimeoutMs || pull.checks.some(({ state }) => state === 'running');
  const missingChecks = mayStillReport || !pull.areChecksComplete ? [] : findMissingChecks(pull.checks, input);
  return [
    ...waitingChecks.map((check) => ({ waitsFor: check.name, commentText: waitingCheckText(check) })),
    ...missingChecks.map((name) => ({ waitsFor: name, commentText: missingCheckText(name) })),
    ...(missingCodeOwners.length === 0
      ? []
      : [{ waitsFor: `a review by ${missingCodeOwners.join(' or ')}`, commentText: null }]),
    ...(openCount === 0 ? [] : [{ waitsFor: `${threadCountText} to be resolved`, commentText: null }]),
  ];
}

/** Older releases drop a status whose new fields exceed `Limits.unknownFields`. The other fields need the rest. */
const maxWaitTextBytes = 96;

export const toWaitText = (text: string): string =>
  Buffer.byteLength(text) <= maxWaitTextBytes ? text : `${truncateUtf8(text, maxWaitTextBytes - 3)}…`;

export const describeMergeBlockers = (input: PlanInput): string =>
  findMergeBlockers(input)
    .map(({ waitsFor }) => waitsFor)
    .join(', ');

const headAgeMs = ({ cache, now }: PlanInput): number => now - (cache.head?.since ?? now);

/** Whether the head commit is so new that more checks may still appear. */
export const isHeadNew = (input: PlanInput): boolean => headAgeMs(input) < newHeadMs;

/**
 * Returns the required checks that have not reported, for example because their workflow's path filter skips the
 * changed files.
 */
export const findMissingChecks = (checks: readonly PullCheck[], { mergeRules }: PlanInput): readonly string[] =>
  [...mergeRules.requiredChecks].filter((name) => !checks.some((check) => check.name === name));

/** A pending status may still be at work, however old it is. */
const needsUserAction = ({ state, pendingSince }: PullCheck): boolean =>
  state === 'stopped' || (state === 'waiting' && pendingSince === undefined);

const waitingCheckText = ({ name, outputText }: PullCheck): string =>
  `The required check ${formatCodeSpans([name])} is waiting for someone to act.${outputText === '' ? '' : ` The check says:\n\n${sanitizeSummary(clip(outputText, 500))}`}`;

const missingCheckText = (name: string): string =>
  `The required check ${formatCodeSpans([name])} has not reported a result. Its workflow may be waiting for approval, may not run for the changed files, or may contain an error.`;

const emptyPullText = (base: string): string =>
  `This pull request no longer contains any changes. If ${formatCodeSpans([base])} already has the change, close the pull request and its issue.`;

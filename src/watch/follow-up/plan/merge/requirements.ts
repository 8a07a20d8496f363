/** What the forge's rules demand of people. Nothing that the mesh does can meet these requirements. */
import { clip } from '../../../../base/lines.ts';
import type { PullCheck } from '../../../../forge/reviews.ts';
import { sanitizeSummary } from '../../../../forge/text/summary.ts';
import type { Requirement } from '../../../../view/merge-reason.ts';
import { type PlanInput, type PullQuery, queryIfStale } from '../state.ts';

/** How long after a push an expected check may take to appear. */
export const missingCheckTimeoutMs = 5 * 60_000;
/** For this long after a push, the pull request is read at every poll, because more checks may appear. */
const newHeadMs = 10 * 60_000;
/**
 * Poll intervals for review threads. The `open` interval applies while an open thread blocks the merge, and the `none`
 * interval while no thread does. The forge sends no event when a thread is resolved, and each query counts against the
 * rate limit.
 */
const threadPollIntervalMs = { open: 60_000, none: 5 * 60_000 };

/** Returns the next query that `listRequirements` needs, or null. */
export function planRequirementQuery(input: PlanInput): PullQuery | null {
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

/** Lists what the forge demands of people before the pull request can be merged. */
export function listRequirements(input: PlanInput): readonly Requirement[] {
  const { pull, mergeRules, cache } = input;
  if (pull.isEmpty) return [{ type: 'no-changes', base: pull.base }];
  const owners = (mayNeedCodeOwnerReview(input) && cache.queryResults.owners?.value) || [];
  const count = countBlockingThreads(input);
  const waitingChecks = pull.checks.filter(
    (check) => mergeRules.requiredChecks.has(check.name) && check.obstacle === undefined && needsUserAction(check),
  );
  const mayStillReport =
    headAgeMs(input) < missingCheckTimeoutMs || pull.checks.some(({ state }) => state === 'running');
  const missingChecks = mayStillReport || !pull.areChecksComplete ? [] : findMissingChecks(pull.checks, input);
  return [
    ...waitingChecks.map(toWaitingCheck),
    ...missingChecks.map((name): Requirement => ({ type: 'required-check-absent', name })),
    ...(owners.length === 0 ? [] : [{ type: 'code-owner-review', owners } as const]),
    ...(count === 0 ? [] : [{ type: 'open-conversations', count } as const]),
  ];
}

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

const toWaitingCheck = ({ name, outputText }: PullCheck): Requirement => ({
  type: 'required-check-waits',
  name,
  output: sanitizeSummary(clip(outputText, 500)),
});

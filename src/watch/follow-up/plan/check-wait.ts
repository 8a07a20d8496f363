/** Decides whether a failing, unfinished or missing check blocks the merge. Every check counts, required or not. */
import { failsAlike, hasFailed, isSameCheck, type PullCheck } from '../../../forge/reviews.ts';
import { findMergeComment } from './consent.ts';
import { findHeadAt, listHeads, planPushesQuery } from './heads.ts';
import { type PlanInput, type PullQuery, queryIfStale } from './state.ts';

export type CheckWait =
  /** `causes`: the checks that need an explanation, because the pull request's page does not show why they block. */
  | { readonly type: 'red' | 'running'; readonly causes: readonly BlockingCheck[] }
  /** The checks are overdue. `isOnlyMissing`: none has started. `isNamed`: a comment of the mesh has listed them all. */
  | {
      readonly type: 'silent';
      readonly names: readonly string[];
      readonly isOnlyMissing: boolean;
      readonly isNamed: boolean;
    };

export interface BlockingCheck extends Pick<PullCheck, 'name' | 'url'> {
  /** `not-excused`: the check fails on the tip of the base branch too, but the change may still be at fault. */
  readonly cause: NonNullable<PullCheck['obstacle']> | 'not-excused';
}

/** How long after a push an expected check may take to appear. */
export const missingCheckTimeoutMs = 5 * 60_000;
const runningCheckTimeoutMs = 3_600_000;
/** A head may have been replaced before any check saw it. */
const maxEarlierHeads = 3;
/** A check on an earlier head may still be running, or may be run again. */
const earlierFailuresTtlMs = 5 * 60_000;

const isRed = ({ state }: PullCheck): boolean => state === 'failed' || state === 'stopped';
const isUnfinished = ({ state }: PullCheck): boolean => state === 'running' || state === 'waiting';

export const findCheckWait = (input: PlanInput): CheckWait | PullQuery | null =>
  planPushesQuery(input) ?? findRedWait(input) ?? findUnfinishedWait(input);

const pushTimeOf = (input: PlanInput): number => listHeads(input).at(-1)?.at ?? input.now;

export const isHeadSilent = (input: PlanInput): boolean => input.now - pushTimeOf(input) >= runningCheckTimeoutMs;

const listObstacles = (checks: readonly PullCheck[]): readonly BlockingCheck[] =>
  checks.flatMap(({ name, url, obstacle }) => (obstacle === undefined ? [] : { name, url, cause: obstacle }));

/** Says what a person must do for a workflow run that cannot continue. Returns undefined if there is no such run. */
export function describeWorkflowNeed(causes: readonly BlockingCheck[]): string | undefined {
  const run = causes.find(({ cause }) => cause !== 'not-excused');
  const need =
    run?.cause === 'approval' ? 'your approval to run' : run?.cause === 'cancelled' ? 'a new run of' : 'a fix for';
  return run && `${need} the workflow ${run.name}`;
}

const planBaseQuery = (input: PlanInput) => queryIfStale(input, 'baseChecks', input.pull.base, 0);
const planMergeBaseQuery = (input: PlanInput) => queryIfStale(input, 'mergeBaseChecks', input.pull.head, 0);

/**
 * A failing check is excused only if the change is not at fault: the check fails on both the tip of the base branch and
 * the merge base, and no earlier head failed it while its own merge base did not. Without the last condition, updating
 * the branch from a base that has since started to fail would excuse the pull request's own failure.
 */
function findRedWait(input: PlanInput): CheckWait | PullQuery | null {
  const red = input.pull.checks.filter(isRed);
  if (red.length === 0) return null;
  const { baseChecks, mergeBaseChecks, earlierFailures } = input.cache.queryResults;
  const hasState = (results: typeof baseChecks, check: PullCheck, state: PullCheck['state']): boolean =>
    results?.value.some((one) => isSameCheck(one, check) && one.state === state) === true;
  const failsOnTip = (check: PullCheck): boolean => failsAlike(baseChecks?.value ?? [], check);
  const failsOnMergeBase = (check: PullCheck): boolean => failsAlike(mergeBaseChecks?.value ?? [], check);
  const mayFailOnTip = (check: PullCheck): boolean =>
    failsOnTip(check) || (hasFailed(check) && hasState(baseChecks, check, 'running'));
  const commits = listHeads(input)
    .slice(0, -1)
    .map(({ commit }) => commit);
  const query =
    planBaseQuery(input) ??
    (red.some(mayFailOnTip)
      ? (planMergeBaseQuery(input) ??
        queryIfStale(input, 'earlierFailures', commits.join(), earlierFailuresTtlMs, { commits }))
      : null);
  if (query !== null) return query;
  const hasFailedEarlier = (check: PullCheck): boolean =>
    earlierFailures?.value.some((one) => isSameCheck(one, check)) === true;
  const own = red.filter((check) => !failsOnTip(check) || !failsOnMergeBase(check) || hasFailedEarlier(check));
  if (own.length === 0) return null;
  const mayBeExcusedSoon = (check: PullCheck): boolean =>
    check.obstacle === undefined &&
    hasState(baseChecks, check, 'running') &&
    mayFailOnTip(check) &&
    (failsOnMergeBase(check) || hasState(mergeBaseChecks, check, 'running')) &&
    !hasFailedEarlier(check);
  if (own.every(mayBeExcusedSoon) && !isHeadSilent(input)) return { type: 'running', causes: [] };
  const notExcused = own.filter((check) => check.obstacle === undefined && failsOnTip(check));
  return {
    type: 'red',
    causes: [
      ...listObstacles(own),
      ...notExcused.map(({ name, url }) => ({ name, url, cause: 'not-excused' as const })),
    ],
  };
}

/** Returns when the mesh wrote the last of these notices that a `/peer merge` has answered, or 0. */
function overrideTimeOf(input: PlanInput, notices: PlanInput['silenceNotices']): number {
  const yesId = findMergeComment(input)?.id ?? 0;
  return notices.findLast(({ id }) => id < yesId)?.at ?? 0;
}

function findUnfinishedWait(input: PlanInput): CheckWait | PullQuery | null {
  const { pull, mergeRules, silenceNotices, now } = input;
  const missing = listMissingChecks(input);
  if ('type' in missing) return missing;
  const pushedAt = pushTimeOf(input);
  // A notice about missing checks does not let a person override a check that is running.
  const runningNotices = silenceNotices.filter(({ isOnlyMissing }) => !isOnlyMissing);
  const overriddenAt = overrideTimeOf(input, runningNotices);
  const running = pull.checks
    .filter(isUnfinished)
    .filter(({ name, heardAt = pushedAt }) => heardAt >= overriddenAt || mergeRules.requiredChecks.has(name));
  const namesOf = (checks: readonly PullCheck[]) => [...new Set(checks.map(({ name }) => name))];
  const lastHeardAt = Math.max(...running.map(({ heardAt = pushedAt }) => heardAt));
  if (running.length > 0 && now - lastHeardAt >= runningCheckTimeoutMs) {
    const isNamed = runningNotices.some(({ at }) => at > lastHeardAt);
    return { type: 'silent', names: namesOf([...running, ...missing]), isOnlyMissing: false, isNamed };
  }
  // Some CI services build only pull requests, and a branch may be pushed long before its pull request is opened.
  const isPushNew = now - Math.max(pushedAt, pull.openedAt) < missingCheckTimeoutMs;
  if (missing.length > 0 && !isPushNew) {
    const isNamed = silenceNotices.some(({ at }) => at > pushedAt);
    return { type: 'silent', names: namesOf(missing), isOnlyMissing: true, isNamed };
  }
  if (running.length + missing.length > 0) return { type: 'running', causes: listObstacles(running) };
  return isPushNew ? findBaseCheckWait(input) : null;
}

/**
 * A skipped check is not expected again: a skipped matrix job is named `test`, and `test (20)` once it runs. Nor is a
 * job expected whose workflow has a run on the head, because that run counts as running until all its jobs are done.
 */
const isExpected = ({ isSkipped, workflowId }: PullCheck, { pull }: PlanInput): boolean =>
  !isSkipped && (workflowId === undefined || !pull.checks.some((check) => check.workflowId === workflowId));

/** Lists the checks of the previous head that have not appeared on this one, unless a person has overridden them. */
function listMissingChecks(input: PlanInput): readonly PullCheck[] | PullQuery {
  const heads = listHeads(input);
  const overriddenAt = overrideTimeOf(input, input.silenceNotices);
  const firstIndex = overriddenAt && heads.findLastIndex(({ commit }) => commit === findHeadAt(input, overriddenAt));
  const commits = heads
    .slice(Math.max(firstIndex, 0), -1)
    .map(({ commit }) => commit)
    .slice(-maxEarlierHeads)
    .reverse();
  if (commits.length === 0) return [];
  const isMissing = (earlier: PullCheck): boolean =>
    isExpected(earlier, input) && !input.pull.checks.some(({ name }) => name === earlier.name);
  return (
    queryIfStale(input, 'earlierChecks', commits.join(), Infinity, { commits }) ??
    (input.cache.queryResults.earlierChecks?.value ?? []).filter(isMissing)
  );
}

/** CI may not have noticed a new head yet. The checks of the base branch show whether there is any CI to wait for. */
function findBaseCheckWait(input: PlanInput): CheckWait | PullQuery | null {
  const { baseChecks, recentBaseChecks } = input.cache.queryResults;
  // The tip itself may be too new to have checks, or may have skipped them.
  const isTipUnchecked = baseChecks?.value.every(({ isSkipped }) => isSkipped) === true;
  const query =
    planBaseQuery(input) ??
    (isTipUnchecked ? queryIfStale(input, 'recentBaseChecks', input.pull.head, Infinity) : null);
  if (query !== null) return query;
  const isAwaited = (expected: PullCheck): boolean =>
    isExpected(expected, input) && !input.pull.checks.some((check) => isSameCheck(check, expected));
  return (isTipUnchecked ? recentBaseChecks : baseChecks)?.value.some(isAwaited)
    ? { type: 'running', causes: [] }
    : null;
}

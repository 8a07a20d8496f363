/** Decides whether a failing, unfinished or missing check blocks the merge. Every check counts, required or not. */
import { failsAlike, hasFailed, isSameCheck, type PullCheck } from '../../../../forge/reviews.ts';
import type { MergeReason } from '../../../../view/merge-reason.ts';
import { type PlanInput, type PullQuery, queryIfStale } from '../state.ts';
import { findMergeCommand } from './approval.ts';
import { findHeadAt, listHeads, planPushesQuery } from './heads.ts';

/** How long after a push an expected check may take to appear. */
export const missingCheckTimeoutMs = 5 * 60_000;
const runningCheckTimeoutMs = 3_600_000;
/** A head may have been replaced before any check saw it. */
const maxEarlierHeads = 3;
/** A check on an earlier head may still be running, or may be run again. */
const earlierFailuresTtlMs = 5 * 60_000;

const isRed = ({ state }: PullCheck): boolean => state === 'failed' || state === 'stopped';
const isUnfinished = ({ state }: PullCheck): boolean => state === 'running' || state === 'waiting';

export const findCiReason = (input: PlanInput): MergeReason | PullQuery | null =>
  planPushesQuery(input) ?? findFailure(input) ?? findUnfinished(input);

const pushTimeOf = (input: PlanInput): number => listHeads(input).at(-1)?.at ?? input.now;

export const isHeadSilent = (input: PlanInput): boolean => input.now - pushTimeOf(input) >= runningCheckTimeoutMs;

const runReasons = { approval: 'run-needs-approval', startup: 'run-failed', cancelled: 'run-cancelled' } as const;

/** A workflow run that cannot continue needs an explanation, because the pull request's page does not show it. */
function findStuckRun(checks: readonly PullCheck[]): MergeReason | null {
  const check = checks.find(({ obstacle }) => obstacle !== undefined);
  return check?.obstacle === undefined ? null : { type: runReasons[check.obstacle], check };
}

const planBaseQuery = (input: PlanInput) => queryIfStale(input, 'baseChecks', input.pull.base, 0);
const planMergeBaseQuery = (input: PlanInput) => queryIfStale(input, 'mergeBaseChecks', input.pull.head, 0);

/**
 * A failing check is excused only if the change is not at fault: the check fails on both the tip of the base branch and
 * the merge base, and no earlier head failed it while its own merge base did not. Without the last condition, updating
 * the branch from a base that has since started to fail would excuse the pull request's own failure.
 */
function findFailure(input: PlanInput): MergeReason | PullQuery | null {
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
  if (own.every(mayBeExcusedSoon) && !isHeadSilent(input)) return { type: 'checks-running' };
  const check = own.find(failsOnTip);
  return (
    findStuckRun(own) ??
    (check ? { type: 'check-not-inherited', check, base: input.pull.base } : { type: 'check-failed' })
  );
}

/** Returns when the mesh wrote the last of these notices that a `/peer merge` has answered, or 0. */
function overrideTimeOf(input: PlanInput, notices: PlanInput['silenceNotices']): number {
  const commandId = findMergeCommand(input)?.id ?? 0;
  return notices.findLast(({ id }) => id < commandId)?.at ?? 0;
}

function findUnfinished(input: PlanInput): MergeReason | PullQuery | null {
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
  const isRequired = ({ name }: PullCheck): boolean => mergeRules.requiredChecks.has(name);
  const late = (type: 'check-stalled' | 'check-missing', checks: readonly PullCheck[]): MergeReason =>
    checks.some(isRequired) ? { type: 'required-check-late', checks: checks.filter(isRequired) } : { type, checks };
  const lastHeardAt = Math.max(...running.map(({ heardAt = pushedAt }) => heardAt));
  if (running.length > 0 && now - lastHeardAt >= runningCheckTimeoutMs)
    return late('check-stalled', [...running, ...missing]);
  // Some CI services build only pull requests, and a branch may be pushed long before its pull request is opened.
  const isPushNew = now - Math.max(pushedAt, pull.openedAt) < missingCheckTimeoutMs;
  if (missing.length > 0 && !isPushNew) return late('check-missing', missing);
  if (running.length + missing.length > 0) return findStuckRun(running) ?? { type: 'checks-running' };
  return isPushNew ? findBaseCheckWait(input) : null;
}

/** Whether a comment of the mesh has listed the overdue checks. */
export function isNamedInNotice(input: PlanInput, { type }: MergeReason): boolean {
  const pushedAt = pushTimeOf(input);
  const heardTimes = input.pull.checks.filter(isUnfinished).map(({ heardAt = pushedAt }) => heardAt);
  return input.silenceNotices.some(({ at, isOnlyMissing }) =>
    type === 'check-missing' ? at > pushedAt : !isOnlyMissing && at > Math.max(...heardTimes),
  );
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
function findBaseCheckWait(input: PlanInput): MergeReason | PullQuery | null {
  const { baseChecks, recentBaseChecks } = input.cache.queryResults;
  // The tip itself may be too new to have checks, or may have skipped them.
  const isTipUnchecked = baseChecks?.value.every(({ isSkipped }) => isSkipped) === true;
  const query =
    planBaseQuery(input) ??
    (isTipUnchecked ? queryIfStale(input, 'recentBaseChecks', input.pull.head, Infinity) : null);
  if (query !== null) return query;
  const isAwaited = (expected: PullCheck): boolean =>
    isExpected(expected, input) && !input.pull.checks.some((check) => isSameCheck(check, expected));
  return (isTipUnchecked ? recentBaseChecks : baseChecks)?.value.some(isAwaited) ? { type: 'checks-running' } : null;
}

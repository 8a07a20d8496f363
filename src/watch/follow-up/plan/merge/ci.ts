/** Decides what a failing, unfinished or missing check means for the merge. Every check counts, required or not. */
import { failsAlike, hasFailed, isSameCheck, type PullCheck } from '../../../../forge/reviews.ts';
import type { MergeReason } from '../../../../view/merge-reason.ts';
import { type PlanInput, type PullQuery, queryIfStale } from '../state.ts';
import { isAccepted, type KeyedWarning, listAnsweredNotices, withKey } from './acceptance.ts';
import { type ApprovalState, approvalOf } from './approval.ts';
import { listHeads, planPushesQuery } from './heads.ts';
import { findMissingChecks, missingCheckTimeoutMs } from './requirements.ts';

export interface CiState {
  readonly blocker: MergeReason | null;
  /** The checks that give no result, unless a person has accepted that. */
  readonly warnings: readonly KeyedWarning[];
  /** Whether a check is running, or is expected to start. */
  readonly isPending: boolean;
}

/** A check that has no result. Once it is overdue, the mesh stops waiting and warns. */
interface OpenCheck extends KeyedWarning {
  readonly check: PullCheck;
  readonly isOverdue: boolean;
}

export const runningCheckTimeoutMs = 3_600_000;
/** A head may have been replaced before any check saw it. */
const maxEarlierHeads = 3;
/** A check on an earlier head may still be running, or may be run again. */
const earlierFailuresTtlMs = 5 * 60_000;

const isRed = ({ state }: PullCheck): boolean => state === 'failed' || state === 'stopped';
const isUnfinished = ({ state }: PullCheck): boolean => state === 'running' || state === 'waiting';

export function judgeCi(input: PlanInput, state: ApprovalState): CiState | PullQuery {
  const { pull, mergeRules } = input;
  const failures = planPushesQuery(input) ?? listOwnFailures(input);
  if ('type' in failures) return failures;
  const stuck = [...failures, ...pull.checks.filter(isUnfinished)].filter(({ hasNoResult }) => hasNoResult);
  const failure = explainFailures(
    input,
    failures.filter(({ hasNoResult }) => !hasNoResult),
  );
  if (failure?.type === 'checks-running') return { blocker: null, warnings: [], isPending: true };
  if (failure !== null) return { blocker: failure, warnings: [], isPending: false };
  const missing = listMissingChecks(input, state);
  if ('type' in missing) return missing;
  const open = [
    ...stuck.map((check) => toStuckRun(input, check)),
    ...listRunningChecks(input, state),
    ...missing,
  ].filter((one) => mergeRules.requiredChecks.has(one.check.name) || !isAccepted(input, state, one));
  const overdue = open.filter(({ isOverdue }) => isOverdue);
  const isPending = open.length > overdue.length || expectsBaseCheck(input);
  if (typeof isPending !== 'boolean') return isPending;
  // A run without jobs does not show which checks it would have reported.
  const [run] = pull.areChecksComplete && findMissingChecks(pull.checks, input).length > 0 ? stuck : [];
  if (run !== undefined)
    return { blocker: isPending ? null : { type: 'required-run-stuck', check: run }, warnings: [], isPending };
  const checks = overdue.map(({ check }) => check).filter(({ name }) => mergeRules.requiredChecks.has(name));
  if (checks.length > 0) return { blocker: { type: 'required-check-late', checks }, warnings: [], isPending };
  const expired = pull.haveChecksExpired ? [withKey({ type: 'checks-expired' }, pull.head)] : [];
  return {
    blocker: null,
    warnings: [...overdue, ...expired.filter((one) => !isAccepted(input, state, one))],
    isPending,
  };
}

const pushTimeOf = (input: PlanInput): number => listHeads(input).at(-1)?.at ?? input.now;

export const isHeadSilent = (input: PlanInput): boolean => input.now - pushTimeOf(input) >= runningCheckTimeoutMs;

/** Some CI services build only pull requests, and a branch may be pushed long before its pull request is opened. */
const isPushNew = (input: PlanInput): boolean =>
  input.now - Math.max(pushTimeOf(input), input.pull.openedAt) < missingCheckTimeoutMs;

const planBaseQuery = (input: PlanInput) => queryIfStale(input, 'baseChecks', input.pull.base, 0);
const planMergeBaseQuery = (input: PlanInput) => queryIfStale(input, 'mergeBaseChecks', input.pull.head, 0);

const hasState = (checks: readonly PullCheck[] = [], check: PullCheck, state: PullCheck['state']): boolean =>
  checks.some((one) => isSameCheck(one, check) && one.state === state);

/** Compares a failing check with the same check on the base branch and on earlier heads. */
function compareFailure({ cache }: PlanInput, check: PullCheck) {
  const { baseChecks, mergeBaseChecks, earlierFailures } = cache.queryResults;
  const failsOnTip = failsAlike(baseChecks?.value ?? [], check);
  const failsOnMergeBase = failsAlike(mergeBaseChecks?.value ?? [], check);
  const runsOnTip = hasFailed(check) && hasState(baseChecks?.value, check, 'running');
  const mayFailOnMergeBase = failsOnMergeBase || hasState(mergeBaseChecks?.value, check, 'running');
  const hasFailedEarlier = earlierFailures?.value.some((one) => isSameCheck(one, check)) === true;
  return {
    failsOnTip,
    runsOnTip,
    isInherited: failsOnTip && failsOnMergeBase && !hasFailedEarlier,
    mayBeInherited: check.obstacle === undefined && runsOnTip && mayFailOnMergeBase && !hasFailedEarlier,
  };
}

/**
 * Leaves out the failures for which the change is not at fault: the check fails on both the tip of the base branch and
 * the merge base, and no earlier head failed it while its own merge base did not. Without the last condition, updating
 * the branch from a base that has since started to fail would excuse the pull request's own failure.
 */
function listOwnFailures(input: PlanInput): readonly PullCheck[] | PullQuery {
  const red = input.pull.checks.filter(isRed);
  if (red.length === 0) return [];
  const commits = listHeads(input)
    .slice(0, -1)
    .map(({ commit }) => commit);
  const mayFailOnTip = red.map((check) => compareFailure(input, check)).some((one) => one.failsOnTip || one.runsOnTip);
  const query =
    planBaseQuery(input) ??
    (mayFailOnTip
      ? (planMergeBaseQuery(input) ??
        queryIfStale(input, 'earlierFailures', commits.join(), earlierFailuresTtlMs, { commits }))
      : null);
  return query ?? red.filter((check) => !compareFailure(input, check).isInherited);
}

function explainFailures(input: PlanInput, failures: readonly PullCheck[]): MergeReason | null {
  if (failures.length === 0) return null;
  if (failures.every((check) => compareFailure(input, check).mayBeInherited) && !isHeadSilent(input))
    return { type: 'checks-running' };
  // The pull request's page does not show a run that has ended outside its jobs.
  const run = failures.find(({ obstacle }) => obstacle !== undefined);
  if (run !== undefined) return { type: run.obstacle === 'cancelled' ? 'run-cancelled' : 'run-failed', check: run };
  const check = failures.find((one) => compareFailure(input, one).failsOnTip);
  return check ? { type: 'check-not-inherited', check, base: input.pull.base } : { type: 'check-failed' };
}

function toStuckRun({ pull }: PlanInput, check: PullCheck): OpenCheck {
  const type = check.obstacle === 'approval' ? 'run-needs-approval' : 'run-without-jobs';
  return { ...withKey({ type, checks: [check] }, pull.head, check.name), check, isOverdue: true };
}

/**
 * Versions up to 0.2 listed overdue checks in comments without keys. Returns the time of the last such comment that a
 * `/peer merge` has answered, or 0.
 */
const legacyAcceptanceTimeOf = (input: PlanInput, state: ApprovalState, topic: RegExp): number =>
  listAnsweredNotices(input, state).findLast((notice) => topic.test(notice.topic))?.at ?? 0;

/** A job that waits for the approval of its environment is listed beside its run, which has the warning. */
const waitsWithItsRun = ({ pull, mergeRules }: PlanInput, { name, state, workflowId }: PullCheck): boolean =>
  state === 'waiting' &&
  !mergeRules.requiredChecks.has(name) &&
  pull.checks.some((run) => run.obstacle === 'approval' && run.workflowId === workflowId);

/** The checks are overdue together, once none of them has reported for an hour. */
function listRunningChecks(input: PlanInput, state: ApprovalState): readonly OpenCheck[] {
  const { pull, mergeRules, now } = input;
  const [pushedAt, acceptedAt] = [pushTimeOf(input), legacyAcceptanceTimeOf(input, state, /^silence /)];
  const running = pull.checks
    .filter((check) => isUnfinished(check) && !check.hasNoResult && !waitsWithItsRun(input, check))
    .filter(({ name, heardAt = pushedAt }) => heardAt >= acceptedAt || mergeRules.requiredChecks.has(name));
  const isOverdue = running.every(({ heardAt = pushedAt }) => now - heardAt >= runningCheckTimeoutMs);
  return running.map((check) => ({
    ...withKey({ type: 'check-stalled', checks: [check] }, pull.head, check.name, check.heardAt),
    check,
    isOverdue,
  }));
}

/**
 * A skipped check is not expected again: a skipped matrix job is named `test`, and `test (20)` once it runs. Nor is a
 * job expected whose workflow has a run on the head, because that run counts as running until all its jobs are done.
 */
const isExpected = ({ isSkipped, workflowId }: PullCheck, { pull }: PlanInput): boolean =>
  !isSkipped && (workflowId === undefined || !pull.checks.some((check) => check.workflowId === workflowId));

/**
 * A bot sets its statuses only on its own commits, and some only to report a failure, such as `renovate/artifacts`.
 * GitHub does not say who has set a status, so the name decides there.
 */
function isPastBotStatus({ name, setBy, state }: PullCheck, input: PlanInput, approval: ApprovalState): boolean {
  const isSetByBot = input.bot !== null && (setBy === undefined ? name.startsWith('renovate/') : setBy === input.bot);
  if (!isSetByBot) return false;
  if (listHeads(input).at(-1)?.by === input.bot) return state === 'failed';
  // "Update branch" must not take the merge label past a release that is too new, or a lock file that is not updated.
  return state === 'passed' || approvalOf(approval)?.type !== 'label';
}

/** Lists the checks of the previous head that have not appeared on this one. */
function listMissingChecks(input: PlanInput, state: ApprovalState): readonly OpenCheck[] | PullQuery {
  const heads = listHeads(input);
  const acceptedAt = legacyAcceptanceTimeOf(input, state, /^(?:silence|missing-checks) /);
  const firstIndex = heads.findLastIndex(({ at }) => at < acceptedAt);
  const commits = heads
    .slice(Math.max(firstIndex, 0), -1)
    .map(({ commit }) => commit)
    .slice(-maxEarlierHeads)
    .reverse();
  if (commits.length === 0) return [];
  const query = queryIfStale(input, 'earlierChecks', commits.join(), Infinity, { commits });
  if (query !== null) return query;
  const { commit, checks = [] } = input.cache.queryResults.earlierChecks?.value ?? {};
  return checks
    .filter((earlier) => !isPastBotStatus(earlier, input, state))
    .filter((earlier) => isExpected(earlier, input) && !input.pull.checks.some(({ name }) => name === earlier.name))
    .map((check) => ({
      ...withKey({ type: 'check-missing', checks: [check] }, commit, check.name),
      check,
      isOverdue: !isPushNew(input),
    }));
}

/** CI may not have noticed a new head yet. The checks of the base branch show whether there is any CI to wait for. */
function expectsBaseCheck(input: PlanInput): boolean | PullQuery {
  if (!isPushNew(input)) return false;
  const { baseChecks, recentBaseChecks } = input.cache.queryResults;
  // The tip itself may be too new to have checks, or may have skipped them.
  const isTipUnchecked = baseChecks?.value.every(({ isSkipped }) => isSkipped) === true;
  const query =
    planBaseQuery(input) ??
    (isTipUnchecked ? queryIfStale(input, 'recentBaseChecks', input.pull.head, Infinity) : null);
  const isAwaited = (expected: PullCheck): boolean =>
    isExpected(expected, input) && !input.pull.checks.some((check) => isSameCheck(check, expected));
  return query ?? (isTipUnchecked ? recentBaseChecks : baseChecks)?.value.some(isAwaited) === true;
}

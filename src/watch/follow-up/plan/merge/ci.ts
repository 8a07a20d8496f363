/** Decides what a failing, unfinished or missing check means for the merge. Every check counts, required or not. */

import { failsAlike, hasFailed, isSameCheck, type PullCheck } from '../../../../forge/reviews.ts';
import type { MergeReason } from '../../../../view/merge-reason.ts';
import type { Rule } from '../../facts/fact.ts';
import { facts } from '../../facts/table.ts';
import type { OpenPull } from '../../open-pull.ts';
import type { PlanInput } from '../input.ts';
import { awaitsRerun } from '../outages.ts';
import { type ApprovalState, approvalOf } from './approval.ts';
import { findLastPushTime, listHeads } from './heads.ts';
import { isExpected, listAbsentChecks, listEarlierCommits, mayCiStillStart, type OpenCheck } from './missing-checks.ts';
import { findMissingChecks } from './requirements.ts';
import { isAccepted, type KeyedWarning, withKey } from './warnings/acceptance.ts';

export interface CiState {
  readonly blocker: MergeReason | null;
  /** Warnings about the checks without a result, except for the warnings that a person has accepted. */
  readonly warnings: readonly KeyedWarning[];
  /** Whether a check is running, or is expected to start. */
  readonly isPending: boolean;
}

export const runningCheckTimeoutMs = 3_600_000;

export const isFailing = ({ state }: PullCheck): boolean => state === 'failed' || state === 'stopped';
const isUnfinished = ({ state }: PullCheck): boolean => state === 'running' || state === 'waiting';

export function* judgeCi(input: PlanInput, state: ApprovalState): Rule<CiState> {
  const { pull, mergeRules } = input;
  const pushedAt = yield* findLastPushTime(input);
  const failures = yield* listOwnFailures(input);
  const withResult = failures.filter(({ check }) => !check.hasNoResult);
  if (withResult.length > 0) {
    const isPending = withResult.every(({ mayBeInherited }) => mayBeInherited) && !(yield* isCiOverdue(input));
    return { blocker: isPending ? null : explainFailures(input, withResult), warnings: [], isPending };
  }
  const unfinished = pull.checks.filter(isUnfinished);
  const stuck = [...failures.map(({ check }) => check), ...unfinished.filter(({ hasNoResult }) => hasNoResult)];
  const open = [
    ...stuck.map((check) => ({ ...toStuckRun(input, check), isOverdue: !isRequiredRerunAwaited(input, check) })),
    ...listRunningChecks(input, pushedAt),
    ...(yield* listMissingChecks(input, state)),
  ].filter((one) => mergeRules.requiredChecks.has(one.check.name) || !isAccepted(input, state, one));
  const overdue = open.filter(({ isOverdue }) => isOverdue);
  const isPending = open.length > overdue.length || (yield* expectsBaseCheck(input));
  // A workflow run that never started its jobs reports none of their checks. So if a required check is missing, report
  // the first such run as the likely cause.
  const [run] =
    pull.areChecksComplete && findMissingChecks(pull.checks, input).length > 0
      ? stuck.filter(({ outage }) => !outage)
      : [];
  if (run !== undefined)
    return { blocker: isPending ? null : { type: 'required-run-stuck', check: run }, warnings: [], isPending };
  const checks = overdue.map(({ check }) => check).filter(({ name }) => mergeRules.requiredChecks.has(name));
  if (checks.length > 0) return { blocker: { type: 'required-check-late', checks }, warnings: [], isPending };
  return {
    blocker: null,
    warnings: [...overdue, ...listExpiry(pull).filter((one) => !isAccepted(input, state, one))],
    isPending,
  };
}

/** No approval can replace a required check, so the mesh waits for its rerun without a warning. */
const isRequiredRerunAwaited = (input: PlanInput, check: PullCheck): boolean =>
  input.mergeRules.requiredChecks.has(check.name) && awaitsRerun(input, check);

const listExpiry = ({ head, haveChecksExpired }: OpenPull): readonly KeyedWarning[] =>
  haveChecksExpired ? [withKey({ type: 'checks-expired' }, head)] : [];

export function* isCiOverdue(input: PlanInput): Rule<boolean> {
  return input.now - (yield* findLastPushTime(input)) >= runningCheckTimeoutMs;
}

export const isRunningIn = (checks: readonly PullCheck[], check: PullCheck): boolean =>
  checks.some((one) => isSameCheck(one, check) && one.state === 'running');

interface OwnFailure {
  readonly check: PullCheck;
  readonly failsOnBaseTip: boolean;
  /** The same check is still running on the base branch. If it fails there too, the base branch may be the cause. */
  readonly mayBeInherited: boolean;
}

/** The checks with which a failure is compared. `brokenEarlier` are the own failures of the pull request's earlier heads. */
interface ComparedChecks {
  readonly onTip: readonly PullCheck[];
  readonly onMergeBase: readonly PullCheck[];
  readonly brokenEarlier: readonly PullCheck[];
}

const wasBrokenEarlier = (check: PullCheck, { brokenEarlier }: ComparedChecks): boolean =>
  brokenEarlier.some((one) => isSameCheck(one, check));

/**
 * Whether a failing check is the base branch's fault, because it also fails on both the merge base and the branch's tip.
 * Exception: a check that an earlier head of this pull request broke still counts.
 */
const isInherited = (check: PullCheck, compared: ComparedChecks): boolean =>
  failsAlike(compared.onTip, check) && failsAlike(compared.onMergeBase, check) && !wasBrokenEarlier(check, compared);

/** Lists the failing checks that count against the pull request. */
export function* listOwnFailures(input: PlanInput): Rule<readonly OwnFailure[]> {
  const failing = input.pull.checks.filter(isFailing);
  if (failing.length === 0) return [];
  const onTip = yield* facts.baseTipChecks();
  const runsOnTip = (check: PullCheck): boolean => hasFailed(check) && isRunningIn(onTip, check);
  const mustCompare = failing.some((check) => failsAlike(onTip, check) || runsOnTip(check));
  const earlierHeads = (yield* listHeads(input)).slice(0, -1).map(({ commit }) => commit);
  const onMergeBase = mustCompare ? yield* facts.mergeBaseChecks() : [];
  const brokenEarlier = mustCompare ? yield* facts.ownFailuresOf(earlierHeads) : [];
  const compared = { onTip, onMergeBase, brokenEarlier };
  return failing.flatMap((check) => {
    if (isInherited(check, compared)) return [];
    const mayFailOnBoth = runsOnTip(check) && (failsAlike(onMergeBase, check) || isRunningIn(onMergeBase, check));
    const mayBeInherited = check.obstacle === undefined && mayFailOnBoth && !wasBrokenEarlier(check, compared);
    return { check, failsOnBaseTip: failsAlike(onTip, check), mayBeInherited };
  });
}

function explainFailures({ pull }: PlanInput, failures: readonly OwnFailure[]): MergeReason {
  // A workflow run can fail or be cancelled outside its jobs, for example at startup. The pull request's page does not
  // show such a run, so name it in the reason.
  const run = failures.find(({ check }) => check.obstacle !== undefined)?.check;
  if (run !== undefined) return { type: run.obstacle === 'cancelled' ? 'run-cancelled' : 'run-failed', check: run };
  const check = failures.find(({ failsOnBaseTip }) => failsOnBaseTip)?.check;
  return check ? { type: 'check-not-inherited', check, base: pull.base } : { type: 'check-failed' };
}

const toStall = ({ head }: OpenPull, check: PullCheck): KeyedWarning =>
  withKey({ type: 'check-stalled', checks: [check] }, head, check.name, check.heardAt);

function toStuckRun({ pull }: PlanInput, check: PullCheck): OpenCheck {
  const ofRun = check.obstacle === 'approval' ? 'run-needs-approval' : 'run-without-jobs';
  const type = check.obstacle === 'outage' ? 'ci-outage' : ofRun;
  return { ...withKey({ type, checks: [check] }, pull.head, check.name), check, isOverdue: true };
}

/** If a job waits for approval, its workflow run is listed as waiting too. Only the run gets a warning. */
const waitsWithItsRun = ({ pull, mergeRules }: PlanInput, { name, state, workflowId }: PullCheck): boolean =>
  state === 'waiting' &&
  !mergeRules.requiredChecks.has(name) &&
  pull.checks.some((run) => run.obstacle === 'approval' && run.workflowId === workflowId);

/** Running checks become overdue together, once none of them has reported anything for an hour. */
function listRunningChecks(input: PlanInput, pushedAt: number): readonly OpenCheck[] {
  const { pull, now } = input;
  const running = pull.checks.filter(
    (check) => isUnfinished(check) && !check.hasNoResult && !waitsWithItsRun(input, check),
  );
  const isOverdue = running.every(({ heardAt = pushedAt }) => now - heardAt >= runningCheckTimeoutMs);
  return running.map((check) => ({ ...toStall(pull, check), check, isOverdue }));
}

/** Lists the expected checks that the head commit does not have yet. */
export function* listMissingChecks(input: PlanInput, state: ApprovalState): Rule<readonly OpenCheck[]> {
  const heads = yield* listHeads(input);
  const commits = listEarlierCommits(heads);
  const earlier = commits.length === 0 ? null : yield* facts.firstCheckedOf(commits);
  // GitHub starts no workflow for a pull request with a conflict.
  const workflows = input.pull.isMergeable === false ? null : yield* facts.unstartedWorkflows();
  const isApprovedByLabel = approvalOf(state)?.type === 'label';
  return listAbsentChecks(earlier, workflows, { ...input, lastPush: heads.at(-1), isApprovedByLabel });
}

/** Right after a push, CI might still be starting. The checks of the base branch show which checks to wait for. */
function* expectsBaseCheck(input: PlanInput): Rule<boolean> {
  if (!mayCiStillStart(input, yield* findLastPushTime(input))) return false;
  const onTip = yield* facts.baseTipChecks();
  // The newest commit of the base branch may have no checks yet, or may have skipped CI.
  const onBase = onTip.every(({ isSkipped }) => isSkipped) ? yield* facts.checksNearMergeBase() : onTip;
  return onBase.some((one) => isExpected(one, input) && !input.pull.checks.some((check) => isSameCheck(check, one)));
}

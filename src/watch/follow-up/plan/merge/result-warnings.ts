/**
 * The warnings about the mesh's own test results. The pull request shows each result at once, so an approval that comes
 * after the result also accepts the warning.
 */

import { needsApproval } from '../../../../protocol/checks.ts';
import { addsNoFailure, hasOldFailures } from '../../../../protocol/merging.ts';
import type { TaskJson } from '../../../../view/task-json.ts';
import { findOpeningStep, hasRunChecks } from '../../../../view/work.ts';
import type { Rule } from '../../facts/fact.ts';
import type { PlanInput, PollInput } from '../input.ts';
import { endOf, isVerdictCurrent } from '../recheck.ts';
import { isAccepted, type KeyedWarning, withKey } from './acceptance.ts';
import { type ApprovalState, isAutomatic, judgeMergeCommand, listDecisions } from './approval.ts';
import { mayHideFailure, removedTestsOf } from './holds.ts';

/** Lists the warnings that nobody has seen or accepted. */
export function* listResultWarnings(input: PlanInput, state: ApprovalState): Rule<readonly KeyedWarning[]> {
  const { pull, work, baseTip } = input;
  // An outdated result causes no warning, because the tests may pass in the recheck.
  const failsOnBase = isVerdictCurrent(work, baseTip) && hasOldFailures(work?.head?.checkedBy?.result ?? {});
  const isFailureAccepted = !failsOnBase || (yield* areOldFailuresAccepted(input));
  const types = [
    hasUnseenOmission(input, state) && 'work-left-out',
    hasUnseenTestEdits(input, state) && 'edited-tests',
    !isFailureAccepted && 'old-failures',
    hasUnseenEntryInRelease(input, state) && 'entry-in-release',
    isUntestedUnseen(input, state) && 'tests-not-run',
  ] as const;
  const warnings = types
    .flatMap((type) => (type ? withKey({ type }, pull.head) : []))
    .filter((warning) => !isAccepted(input, state, warning));
  const hasOpenRemoval = mayAcceptRemoval(input) && !(yield* isRemovalAccepted(input));
  return hasOpenRemoval ? [toRemovalWarning(input), ...warnings] : warnings;
}

/** Whether `/peer merge` may accept the result that holds the pull request back. */
export const mayAcceptHold = (input: PollInput): boolean => mayAcceptRemoval(input) || mayAcceptOldFailures(input);

export function* isHoldAccepted(input: PlanInput): Rule<boolean> {
  return mayAcceptRemoval(input) ? yield* isRemovalAccepted(input) : yield* areOldFailuresAccepted(input);
}

const mayAcceptRemoval = ({ work, mayMerge }: PollInput): boolean =>
  mayMerge && work !== null && removedTestsOf(work.head?.checkedBy) > 0 && !mayHideFailure(work);

const toRemovalWarning = ({ pull, work }: PlanInput): KeyedWarning =>
  withKey({ type: 'removed-tests' }, pull.head, removedTestsOf(work?.head?.checkedBy));

/** `/peer merge` accepts as many removed tests as the pull request showed at that time. No review or label does. */
function* isRemovalAccepted(input: PlanInput): Rule<boolean> {
  const { work } = input;
  const state = yield* judgeMergeCommand(input);
  if (state.type !== 'given') return false;
  const shown = work?.steps
    .filter(hasRunChecks)
    .findLast((step) => step === findOpeningStep(work) || endOf(step) <= state.approval.at);
  return (
    removedTestsOf(shown) >= removedTestsOf(work?.head?.checkedBy) || isAccepted(input, state, toRemovalWarning(input))
  );
}

/**
 * Whether `/peer merge` may accept the head's failing tests, because they all fail on the base commit too. Never true
 * if the user gave a test command with `--verify`, because that command must pass.
 */
const mayAcceptOldFailures = ({ work, mayMerge }: PollInput): boolean =>
  mayMerge &&
  addsNoFailure(work?.head?.checkedBy?.result ?? {}) &&
  !work?.steps.some(({ hasVerifyCommand }) => hasVerifyCommand);

/**
 * Whether `/peer merge` has accepted the tests that also fail on the base commit, such as tests that need the internet.
 * An approving review cannot accept them.
 */
function* areOldFailuresAccepted(input: PlanInput): Rule<boolean> {
  const state = yield* judgeMergeCommand(input);
  if (state.type !== 'given') return false;
  return (
    state.approval.at >= findReportTime(input) ||
    isAccepted(input, state, withKey({ type: 'old-failures' }, input.pull.head))
  );
}

/** Returns when the pull request first reported the failing tests, after its last verified result. */
function findReportTime({ work }: PlanInput): number {
  const steps = work?.steps.filter(hasRunChecks) ?? [];
  const first = steps
    .slice(steps.findLastIndex(({ result }) => result?.verified) + 1)
    .find(({ result }) => hasOldFailures(result ?? {}));
  // If the task that opened the pull request reported the failures, they were in the pull request's description from
  // the start. Return 0, so that any `/peer merge` counts as given after the report.
  return first === findOpeningStep(work) ? 0 : endOf(first);
}

/** Whether an agent has reported its work as incomplete, and no person has approved the merge since. */
function hasUnseenOmission({ work }: PlanInput, state: ApprovalState): boolean {
  if (state.type !== 'given') return false;
  const unseenSteps = isAutomatic(state.approval) ? (work?.steps ?? []) : state.repairs;
  return unseenSteps.some(({ result }) => result?.incomplete);
}

/** An approval covers only those edits to existing tests that were pushed before it. */
function hasUnseenTestEdits(input: PlanInput, state: ApprovalState): boolean {
  if (listDecisions(input, 'approved').some(({ commit }) => commit === input.pull.head)) return false;
  const given = state.type === 'given' ? state : null;
  const repairs = given?.repairs.map(({ result }) => result) ?? [];
  if (repairs.some((result) => needsApproval(result?.oldTests) && !result?.hasSameTests)) return true;
  // If an agent edits tests, their original versions are run too (`oldTests`). Not every task repeats that run, so use
  // the last result that has it.
  if (!needsApproval(input.work?.steps.findLast(({ result }) => result?.oldTests)?.result?.oldTests)) return false;
  return given === null || isAutomatic(given.approval) || repairs.some((result) => !result?.verified);
}

/** A release moves the base branch, so the recheck before the merge finds this, often after the approval. */
function hasUnseenEntryInRelease({ work, baseTip }: PlanInput, state: ApprovalState): boolean {
  if (!isVerdictCurrent(work, baseTip) || !work?.head?.checkedBy?.result?.hasEntryInRelease) return false;
  if (state.type !== 'given' || isAutomatic(state.approval)) return true;
  const steps = work.steps.filter(hasRunChecks);
  const first = steps[steps.findLastIndex(({ result }) => !result?.hasEntryInRelease) + 1];
  return first !== findOpeningStep(work) && state.approval.at < endOf(first);
}

const couldNotRun = ({ result }: TaskJson): boolean =>
  result?.verified === null &&
  result.testProblem !== undefined &&
  !['no-tests', 'removed'].includes(result.testProblem.code);

/** Whether the pull request has no CI, and was approved before the mesh reported that it cannot run the tests. */
function isUntestedUnseen({ work, pull }: PlanInput, state: ApprovalState): boolean {
  const checkedBy = work?.head?.checkedBy;
  // A workflow run without a result, such as one that waits for approval, does not count as CI.
  const hasCi = pull.checks.some(({ hasNoResult }) => !hasNoResult);
  if (state.type !== 'given' || findOpeningStep(work) !== null || hasCi) return false;
  return !!checkedBy && couldNotRun(checkedBy) && state.approval.at < endOf(work.steps.find(couldNotRun));
}

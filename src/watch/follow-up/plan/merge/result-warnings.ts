/**
 * The warnings about the mesh's own results. The pull request shows each result as soon as it exists. So a person who
 * approves afterwards has seen the warning, and the mesh need not list it first.
 */
import { needsApproval } from '../../../../protocol/checks.ts';
import { addsNoFailure, hasOldFailures } from '../../../../protocol/merging.ts';
import type { TaskJson } from '../../../../view/task-json.ts';
import { findOpeningStep, hasRunChecks } from '../../../../view/work.ts';
import { endOf, isVerdictCurrent } from '../recheck.ts';
import type { PlanInput, PullQuery } from '../state.ts';
import { isAccepted, type KeyedWarning, withKey } from './acceptance.ts';
import { type ApprovalState, isStanding, judgeApprovals, listDecisions } from './approval.ts';

/** Lists the warnings that nobody has seen or accepted. */
export function listResultWarnings(input: PlanInput, state: ApprovalState): readonly KeyedWarning[] | PullQuery {
  const { pull, work, baseTip } = input;
  // If the base branch has moved since the result, the recheck comes first: the tests may pass by now.
  const failsOnBase = isVerdictCurrent(work, baseTip) && hasOldFailures(work?.head?.checkedBy?.result ?? {});
  const isFailureAccepted = !failsOnBase || areOldFailuresAccepted(input);
  if (typeof isFailureAccepted !== 'boolean') return isFailureAccepted;
  const types = [
    hasUnseenOmission(input, state) && 'work-left-out',
    hasUnseenTestEdits(input, state) && 'edited-tests',
    !isFailureAccepted && 'old-failures',
    isUntestedUnseen(input, state) && 'tests-not-run',
  ] as const;
  return types
    .flatMap((type) => (type ? withKey({ type }, pull.head) : []))
    .filter((warning) => !isAccepted(input, state, warning));
}

/** Whether `/peer merge` can accept the head's failing tests. A command given with `--verify` must always pass. */
export const mayAcceptOldFailures = ({ work, mayMerge }: PlanInput): boolean =>
  mayMerge &&
  addsNoFailure(work?.head?.checkedBy?.result ?? {}) &&
  !work?.steps.some(({ hasVerifyCommand }) => hasVerifyCommand);

/**
 * Many suites have a few tests that fail on every commit, for example because they need the internet. Only `/peer merge`
 * accepts them. An approving review does not.
 */
export function areOldFailuresAccepted(input: PlanInput): boolean | PullQuery {
  const state = judgeApprovals(input, null);
  if (state.type !== 'given') return state.type === 'ask' && state;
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
  // The first result is in the description from the start, a moment before its task ends.
  return first === findOpeningStep(work) ? 0 : endOf(first);
}

/** Whether a step has left work out, and no person has approved the merge since. */
function hasUnseenOmission({ work }: PlanInput, state: ApprovalState): boolean {
  if (state.type !== 'given') return false;
  const unseenSteps = isStanding(state.approval) ? (work?.steps ?? []) : state.repairs;
  return unseenSteps.some(({ result }) => result?.incomplete);
}

/** An approval covers only those edits to existing tests that were pushed before it. */
function hasUnseenTestEdits(input: PlanInput, state: ApprovalState): boolean {
  if (listDecisions(input, 'approved').some(({ commit }) => commit === input.pull.head)) return false;
  const given = state.type === 'given' ? state : null;
  const repairs = given?.repairs.map(({ result }) => result) ?? [];
  if (repairs.some((result) => needsApproval(result?.oldTests) && !result?.hasSameTests)) return true;
  // A later step may not run the old tests at all. That does not undo what they have said.
  if (!needsApproval(input.work?.steps.findLast(({ result }) => result?.oldTests)?.result?.oldTests)) return false;
  return given === null || isStanding(given.approval) || repairs.some((result) => !result?.verified);
}

const couldNotRun = ({ result }: TaskJson): boolean =>
  result?.verified === null && result.testProblem !== undefined && result.testProblem.code !== 'no-tests';

/** On somebody else's pull request, an approval may come before the first result. */
function isUntestedUnseen({ work, pull }: PlanInput, state: ApprovalState): boolean {
  const checkedBy = work?.head?.checkedBy;
  // A run that gives no result is no substitute for the tests.
  const hasCi = pull.checks.some(({ hasNoResult }) => !hasNoResult);
  if (state.type !== 'given' || findOpeningStep(work) !== null || hasCi) return false;
  return !!checkedBy && couldNotRun(checkedBy) && state.approval.at < endOf(work.steps.find(couldNotRun));
}

/**
 * When the warnings about the mesh's own results count as accepted. The pull request shows each result at once, so an
 * approval that comes after the result also accepts its warning.
 */

import { needsApproval } from '../../../../../protocol/checks.ts';
import { removesMore } from '../../../../../protocol/tally.ts';
import { classifyResult, hasOldFailures, skipsOwnTests } from '../../../../../protocol/watching/merging.ts';
import type { ResultFindings } from '../../../../../view/concerns/concern-text.ts';
import { findAcceptableHold, hasConcern } from '../../../../../view/concerns/concerns.ts';
import { hasRunChecks, holdCauseOf, isBad } from '../../../../../view/concerns/head.ts';
import { removedTestsOf } from '../../../../../view/concerns/holds.ts';
import type { ResultWarningType } from '../../../../../view/merge-reason.ts';
import type { TaskJson } from '../../../../../view/task-json.ts';
import { findOpeningStep } from '../../../../../view/work.ts';
import type { Rule } from '../../../facts/fact.ts';
import { nextAnswerOf, type PlanInput, type PollInput } from '../../input.ts';
import { endOf, isVerdictCurrent } from '../../recheck.ts';
import { type ApprovalState, isAutomatic, judgeMergeCommand, listDecisions } from '../approval.ts';
import { isAccepted, type KeyedWarning, withKey } from './acceptance.ts';
import { areObjectionsAccepted, toObjectionWarning } from './accepted-objections.ts';

/** Lists the warnings that nobody has seen or accepted. */
export function* listResultWarnings(input: PlanInput, state: ApprovalState): Rule<readonly KeyedWarning[]> {
  const open: KeyedWarning[] = [];
  for (const { level, key, text } of input.work?.concerns ?? [])
    if (level === 'warning' && (yield* isOpen(key, text, input, state))) open.push(...listKeyed(key, input, text));
  return open;
}

function* isOpen(type: ResultWarningType, text: string, input: PlanInput, state: ApprovalState): Rule<boolean> {
  if (type === 'removed-tests') return input.mayMerge && !(yield* isRemovalAccepted(input));
  // While that PC can be asked, the merge waits for its answer.
  if (type === 'open-objection')
    return nextAnswerOf(input)?.type === 'person' && !(yield* areObjectionsAccepted(input, state));
  if (isAccepted(input, state, toWarning(type, input, text))) return false;
  switch (type) {
    case 'old-failures':
      // An outdated result causes no warning, because the tests may pass in the recheck.
      return isVerdictCurrent(input.work, input.baseTip) && !(yield* areOldFailuresAccepted(input));
    case 'request-ignored':
      // The pull request does not show it, because it becomes known only when the PCs meet.
      return true;
    case 'work-left-out':
      return isOmissionUnseen(input, state);
    case 'edited-tests':
      return haveTestEditsFailedSince(input, state) || areTestEditsUnseen(input, state);
    case 'entry-in-release':
      // A release moves the base branch, so the recheck before the merge finds this, often after the approval.
      return isUnseen(input, state, (result) => result.hasEntryInRelease === true);
    case 'own-tests-skipped':
      // A reviewer reads a test, and takes for granted that it has run. So only `/peer merge` accepts this.
      return isUnseen(input, yield* judgeMergeCommand(input), skipsOwnTests);
    case 'tests-not-run':
      return isUntestedUnseen(input, state);
  }
}

const toWarning = (type: ResultWarningType, { pull, work }: PlanInput, text = ''): KeyedWarning =>
  type === 'request-ignored'
    ? toIgnoredRequestWarning(text)
    : withKey({ type, text }, pull.head, ...(type === 'removed-tests' ? [removedTestsOf(work?.head?.checkedBy)] : []));

const listKeyed = (type: ResultWarningType, input: PlanInput, text: string): readonly KeyedWarning[] =>
  type === 'open-objection'
    ? (input.work?.head?.objections ?? []).map((one) => toObjectionWarning(one, input.pull.head, text))
    : [toWarning(type, input, text)];

/** Its key changes with each further request, and not with a later commit. */
const toIgnoredRequestWarning = (text: string): KeyedWarning => withKey({ type: 'request-ignored', text }, text);

/** Whether `/peer merge` may accept the result that holds the pull request back. */
export const mayAcceptHold = ({ work, mayMerge }: PollInput): boolean =>
  mayMerge && work !== null && isBad(work.head) && findAcceptableHold(work.concerns) !== undefined;

export function* isHoldAccepted(input: PlanInput): Rule<boolean> {
  const removesTests = hasConcern(input.work?.concerns ?? [], 'removed-tests');
  return removesTests ? yield* isRemovalAccepted(input) : yield* areOldFailuresAccepted(input);
}

/** `/peer merge` accepts as many removed tests as the pull request showed at that time. No review or label does. */
function* isRemovalAccepted(input: PlanInput): Rule<boolean> {
  const { work } = input;
  const state = yield* judgeMergeCommand(input);
  if (state.type !== 'given') return false;
  const shown = work?.steps
    .filter(hasRunChecks)
    .findLast((step) => step === findOpeningStep(work) || endOf(step) <= state.approval.at);
  return (
    !removesMore(removedTestsOf(shown), removedTestsOf(work?.head?.checkedBy)) ||
    isAccepted(input, state, toWarning('removed-tests', input))
  );
}

/**
 * Whether `/peer merge` has accepted the tests that also fail on the base commit, such as tests that need the internet.
 * An approving review cannot accept them.
 */
function* areOldFailuresAccepted(input: PlanInput): Rule<boolean> {
  const state = yield* judgeMergeCommand(input);
  if (state.type !== 'given') return false;
  return state.approval.at >= findReportTime(input) || isAccepted(input, state, toWarning('old-failures', input));
}

/** Returns when the pull request first reported the failing tests, after its last verified result. */
function findReportTime({ work }: PlanInput): number {
  const all = work?.steps.filter(hasRunChecks) ?? [];
  // The later pass of a second author says nothing about the failures of the first one.
  const checkedBy = work?.head?.checkedBy;
  const steps = checkedBy ? all.slice(0, all.indexOf(checkedBy) + 1) : [];
  const first = steps
    .slice(steps.findLastIndex(({ result }) => result?.verified) + 1)
    .find(({ result }) => hasOldFailures(result ?? {}));
  // If the task that opened the pull request reported the failures, they were in the pull request's description from
  // the start. Return 0, so that any `/peer merge` counts as given after the report.
  return first === findOpeningStep(work) ? 0 : endOf(first);
}

/** Whether no person has approved the merge since the last incomplete result. */
function isOmissionUnseen({ work }: PlanInput, state: ApprovalState): boolean {
  if (state.type !== 'given') return false;
  const unseenSteps = isAutomatic(state.approval) ? (work?.steps ?? []) : state.repairs;
  return unseenSteps.some(({ result }) => result?.incomplete);
}

/** Whether an author's run has shown more about the edited tests than the waiting result that a person has approved. */
function haveTestEditsFailedSince({ work }: PlanInput, state: ApprovalState): boolean {
  if (work === null || state.type !== 'given') return false;
  const steps = work.steps.filter(hasRunChecks);
  const shown = steps.findLast((step) => step === findOpeningStep(work) || endOf(step) <= state.approval.at);
  const [before, now] = [shown?.result?.oldTests, work.head?.checkedBy?.result?.oldTests];
  return holdCauseOf(shown) === 'author' && needsApproval(now) && now !== before && before !== 'fail';
}

/** An approval covers only those edits to existing tests that were pushed before it. */
function areTestEditsUnseen(input: PlanInput, state: ApprovalState): boolean {
  if (listDecisions(input, 'approved').some(({ commit }) => commit === input.pull.head)) return false;
  const given = state.type === 'given' ? state : null;
  const repairs = given?.repairs.map(({ result }) => result) ?? [];
  if (repairs.some((result) => needsApproval(result?.oldTests) && !result?.hasSameTests)) return true;
  if (given === null || isAutomatic(given.approval)) return true;
  const approved =
    input.work?.steps.filter((step) => step.result?.commit === given.approval.commit && hasRunChecks(step)) ?? [];
  return given.repairs.some(
    (repair) => !repair.result?.verified && !approved.some((step) => isUnverifiedAlike(repair, step)),
  );
}

/**
 * Whether a repair has touched no edited test, and is unverified for the same reason as the approved commit. Removed tests
 * and old failures have warnings of their own, which block the merge until they are accepted.
 */
const isUnverifiedAlike = (repair: TaskJson, approved: TaskJson): boolean =>
  repair.result?.hasSameTests === true &&
  holdCauseOf(repair) !== 'change' &&
  repair.result.verified === approved.result?.verified &&
  repair.result.testProblem?.code === approved.result.testProblem?.code;

/** Whether no person has approved the merge since the results began to have this finding. A pending recheck may end it. */
function isUnseen(
  { work, baseTip }: PlanInput,
  state: ApprovalState,
  hasFinding: (result: ResultFindings) => boolean,
): boolean {
  if (work === null || !isVerdictCurrent(work, baseTip)) return false;
  if (state.type !== 'given' || isAutomatic(state.approval)) return true;
  const steps = work.steps.filter(hasRunChecks);
  const first = steps[steps.findLastIndex(({ result }) => !(result && hasFinding(result))) + 1];
  return first !== findOpeningStep(work) && state.approval.at < endOf(first);
}

/** Whether the pull request has no CI, and was approved before the mesh reported that it cannot run the tests. */
function isUntestedUnseen({ work, pull }: PlanInput, state: ApprovalState): boolean {
  // A workflow run without a result, such as one that waits for approval, does not count as CI.
  if (state.type !== 'given' || pull.checks.some(({ hasNoResult }) => !hasNoResult)) return false;
  return state.approval.at < endOf(work?.steps.find(({ result }) => classifyResult(result) === 'no-result'));
}

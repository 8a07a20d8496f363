/**
 * Many suites have a few tests that fail on every commit, for example because they need the internet. Such a pull request
 * is merged only after a `/peer merge` that was written after the result. An approval or `--auto-merge` is not enough.
 */
import { addsNoFailure, hasOldFailures } from '../../../../protocol/merging.ts';
import { findOpeningStep, hasRunChecks } from '../../../../view/work.ts';
import { endOf } from '../recheck.ts';
import type { PlanInput, PullQuery } from '../state.ts';
import { judgeApprovals } from './approval.ts';

/** Whether `/peer merge` can accept the head's failing tests. A command given with `--verify` must always pass. */
export const mayAcceptOldFailures = ({ work, mayMerge }: PlanInput): boolean =>
  mayMerge &&
  addsNoFailure(work?.head?.checkedBy?.result ?? {}) &&
  !work?.steps.some(({ hasVerifyCommand }) => hasVerifyCommand);

/** Returns when the pull request first reported the failing tests, after its last verified result. */
function findReportTime({ work }: PlanInput): number {
  const steps = work?.steps.filter(hasRunChecks) ?? [];
  const first = steps
    .slice(steps.findLastIndex(({ result }) => result?.verified) + 1)
    .find(({ result }) => hasOldFailures(result ?? {}));
  // The first result is in the description from the start, a moment before its task ends.
  return first === findOpeningStep(work) ? 0 : endOf(first);
}

/** Whether a `/peer merge` is in force that was written after the failing tests were reported. */
export function areOldFailuresAccepted(input: PlanInput): boolean | PullQuery {
  const state = judgeApprovals(input, null);
  return state.type === 'ask' ? state : state.type === 'given' && state.approval.at >= findReportTime(input);
}

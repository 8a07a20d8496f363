/** Which pull requests the poller must keep reading. */
import { countBlockingThreads } from '../../../../forge/reviews.ts';
import type { MergeReasonType } from '../../../../view/merge-reason.ts';
import type { Rule } from '../../facts/fact.ts';
import { hasOpenTask, type PlanInput } from '../input.ts';
import { canRecheck } from '../recheck.ts';
import { approvalOf } from './approval.ts';
import { isCiOverdue } from './ci.ts';
import type { MergeDecision } from './decide.ts';
import { findMissingChecks, isHeadNew } from './requirements.ts';

/** Whether the pull request uses its turn now: for a branch update, a recheck or the merge. */
export function takesTurn(input: PlanInput, { reason, approval }: MergeDecision): boolean {
  if (approval?.type !== 'given') return false;
  if (reason === null || reason.type === 'updating') return true;
  return (reason.type === 'rechecking' || reason.type === 'base-too-busy') && canRecheck(input);
}

/** Whether to read the pull request at every poll, because the poller's quick test for changes could miss a change. */
export function* mustKeepReading(input: PlanInput, decision: MergeDecision): Rule<boolean> {
  const { checks, isMergeable } = input.pull;
  // The line says when the wait has ended.
  if (decision.reason?.type === 'other-pull-first' || decision.reason?.type === 'repair-waits') return false;
  if (isMergeable === null || input.queueState.type === 'queued') return true;
  if (countBlockingThreads(input.threads, input.mergeRules) > 0) return true;
  // Keep reading while a task is open: if someone deletes the comment that started it, the task must be cancelled, and
  // the poller's quick test for changes might not show the deletion.
  if (hasOpenTask(input)) return true;
  if (checks.some(({ state }) => state === 'running')) return true;
  if (isHeadNew(input) && findMissingChecks(checks, input).length > 0) return true;
  if (!input.areChecksInFingerprint && (isHeadNew(input) || checks.some(({ state }) => state !== 'passed')))
    return true;
  return yield* mustPollReason(input, decision);
}

/**
 * While one of these reasons blocks the merge, the poller keeps reading the pull request. Its quick test for changes
 * can miss a change in branch protection or in a single check.
 */
const polledReasons: Partial<Record<MergeReasonType, 'always' | 'if-approved' | 'for-an-hour-if-approved'>> = {
  'checks-running': 'always',
  'forge-pending': 'always',
  'claims-unread': 'always',
  'check-failed': 'if-approved',
  'check-not-inherited': 'if-approved',
  'check-hidden': 'if-approved',
  'run-failed': 'if-approved',
  'run-cancelled': 'if-approved',
  'run-needs-approval': 'if-approved',
  'run-without-jobs': 'if-approved',
  'ci-outage': 'if-approved',
  'required-run-stuck': 'if-approved',
  'required-check-waits': 'if-approved',
  'required-check-absent': 'if-approved',
  'rule-not-met': 'if-approved',
  'review-requested': 'if-approved',
  'code-owner-review': 'if-approved',
  'open-conversations': 'if-approved',
  'no-changes': 'if-approved',
  'merge-refused': 'if-approved',
  'update-failed': 'if-approved',
  'check-missing': 'for-an-hour-if-approved',
  'check-stalled': 'for-an-hour-if-approved',
  'checks-expired': 'for-an-hour-if-approved',
  'required-check-late': 'for-an-hour-if-approved',
  'long-lived-head': 'for-an-hour-if-approved',
};

function* mustPollReason(input: PlanInput, { reason, approval }: MergeDecision): Rule<boolean> {
  const polling = reason && polledReasons[reason.type];
  if (!polling || polling === 'always') return polling === 'always';
  if (approval?.type !== 'given' && input.autoMerge === 'off') return false;
  // Stop polling failed checks if the approval is `implied`: no person waits for the merge, and CI may fail for weeks.
  if (reason.type === 'check-failed' && approvalOf(approval)?.type === 'implied') return false;
  return polling === 'if-approved' || !(yield* isCiOverdue(input));
}

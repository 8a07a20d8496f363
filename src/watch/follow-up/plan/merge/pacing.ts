/** Which pull request is merged next, and which ones the poller must keep reading. */
import { rowOf } from '../../../../view/text/merge-table.ts';
import { canRecheck } from '../recheck.ts';
import type { PlanInput } from '../state.ts';
import { approvalOf } from './approval.ts';
import { isHeadSilent } from './ci.ts';
import { type MergeDecision, retryDelayMs } from './decide.ts';
import { countBlockingThreads, findMissingChecks, isHeadNew } from './requirements.ts';

/** Whether only the mesh's own steps stand between the pull request and its merge. The others then wait. */
export function isInLine(input: PlanInput, { reason, approval }: MergeDecision): boolean {
  if (approval?.type !== 'given') return false;
  if (reason === null) return true;
  const { turn, needsPush } = rowOf(reason.type);
  // The step is an update of the branch, or else a recheck.
  return turn === 'takes' && (needsPush === true || canRecheck(input));
}

/** Whether a pull request that had its turn keeps it. Otherwise every branch would be updated after every merge. */
export function keepsTurn(input: PlanInput, { reason }: MergeDecision, inLineAt: number): boolean {
  const turn = reason && rowOf(reason.type).turn;
  if (turn === 'briefly') return input.now - inLineAt < retryDelayMs.max;
  const states = input.pull.checks.map(({ state }) => state);
  const mayStart = isHeadNew(input) && !states.includes('failed');
  return turn === 'while-ci-runs' && (states.includes('running') || mayStart);
}

/**
 * Whether the next step can change although the pull request's fingerprint stays the same. If so, the
 * pull request must be read at every poll.
 */
export function mustKeepReading(input: PlanInput, decision: MergeDecision): boolean {
  const { checks, isMergeable } = input.pull;
  if (isMergeable === null || input.queueState.type === 'queued' || countBlockingThreads(input) > 0) return true;
  // No fingerprint is sure to show that a request was deleted.
  if (input.tasks.some(({ hasEnded }) => !hasEnded)) return true;
  if (checks.some(({ state }) => state === 'running')) return true;
  if (isHeadNew(input) && findMissingChecks(checks, input).length > 0) return true;
  if (!input.areChecksInFingerprint && (isHeadNew(input) || checks.some(({ state }) => state !== 'passed')))
    return true;
  return isInLine(input, decision) || canReasonEndUnseen(input, decision);
}

/** A fingerprint shows no rules, only the worst result of all checks, and none of the checks on the base branch. */
function canReasonEndUnseen(input: PlanInput, { reason, approval }: MergeDecision): boolean {
  if (reason === null || !rowOf(reason.type).isPolled) return false;
  // Nobody waits for these, and they may stay for weeks.
  if (reason.type === 'check-failed' && approvalOf(approval)?.type === 'implied') return false;
  if (rowOf(reason.type).isPolled === 'first-hour' && isHeadSilent(input)) return false;
  return rowOf(reason.type).kind === 'wait' || approval?.type === 'given' || input.autoMerge !== 'off';
}

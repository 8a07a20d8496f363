import { truncateUtf8 } from '../../../../base/lines.ts';
import { baseDigits } from '../../../../protocol/checks.ts';
import type { MergeReason } from '../../../../view/merge-reason.ts';
import { rowOf } from '../../../../view/text/merge/merge-table.ts';
import { findWaitingRequest } from '../context.ts';
import type { PlanInput } from '../input.ts';
import { type ApprovalState, isAutomatic } from './approval.ts';
import type { MergeDecision } from './decide.ts';

/**
 * The size limit for `reason` and `waitsFor` together.
 */
const maxReasonBytes = 100;

const truncate = (text: string, maxBytes: number): string =>
  Buffer.byteLength(text) <= maxBytes ? text : `${truncateUtf8(text, maxBytes - 3)}…`;

/** Says what the merge needs from a person, such as "a review by @acme/web". */
export function describeNeeds(reason: MergeReason, requirements: readonly MergeReason[]): string | undefined {
  const row = rowOf(reason.type);
  const reasons = row.needs === undefined || reason.type === requirements[0]?.type ? requirements : [reason];
  return reasons.flatMap((one) => rowOf(one.type).needs?.(one) ?? []).join(', ') || undefined;
}

/** An approval that a repair has ended counts too, because the person has left and expects a merge. */
function isApprovedByPerson(state: ApprovalState | undefined): boolean {
  const counts = state?.type === 'given' || (state?.type === 'cancelled' && state.reason.type === 'change-undone');
  return counts && !isAutomatic(state.approval);
}

/** Returns the fields of a status that say why the pull request is not merged. */
export function toReasonFields(reason: MergeReason, requirements: readonly MergeReason[] = []) {
  const needs = describeNeeds(reason, requirements);
  return {
    merge: rowOf(reason.type).wire,
    reason: reason.type,
    ...(needs && { waitsFor: truncate(needs, maxReasonBytes - reason.type.length) }),
  };
}

/** Returns the merge status that the poller sends to all PCs, for `peer status` and the web page. */
export function toStatus(input: PlanInput, decision: MergeDecision) {
  const { pull, isStopped, baseTip } = input;
  const hasRequest = !isStopped && !pull.pushObstacle && findWaitingRequest(input) !== null;
  return {
    isStopped,
    ...toReasonFields(decision.reason ?? { type: 'forge-pending' }, decision.requirements),
    ...(baseTip && { base: baseTip.slice(0, baseDigits) }),
    ...(hasRequest && { hasRequest }),
    ...(isApprovedByPerson(decision.approval) && { isApproved: true }),
  };
}

import { truncateUtf8 } from '../../../../base/lines.ts';
import { baseDigits } from '../../../../protocol/checks.ts';
import type { MergeReason } from '../../../../view/merge-reason.ts';
import { rowOf } from '../../../../view/text/merge-table.ts';
import { findWaitingRequest } from '../context.ts';
import type { PlanInput } from '../state.ts';
import type { MergeDecision } from './decide.ts';
import { listRequirements } from './requirements.ts';

/**
 * For `reason` and `waitsFor` together. Older releases drop a status whose new fields exceed `Limits.unknownFields`,
 * and the other fields need the rest.
 */
const maxReasonBytes = 100;

const truncate = (text: string, maxBytes: number): string =>
  Buffer.byteLength(text) <= maxBytes ? text : `${truncateUtf8(text, maxBytes - 3)}…`;

/** Names what a person must give. That is all the forge's requirements, unless the reason has a need of its own. */
export function describeNeeds(input: PlanInput, reason: MergeReason): string | undefined {
  const requirements: readonly MergeReason[] = listRequirements(input);
  const row = rowOf(reason.type);
  const reasons = row.needs === undefined || reason.type === requirements[0]?.type ? requirements : [reason];
  return reasons.flatMap((one) => rowOf(one.type).needs?.(one) ?? []).join(', ') || undefined;
}

/** Returns what every PC shows about an open pull request, beside its checks and reviews. */
export function toStatus(input: PlanInput, decision: MergeDecision) {
  const { pull, isStopped, baseTip } = input;
  const reason = decision.reason ?? { type: 'forge-pending' };
  const needs = describeNeeds(input, reason);
  const hasRequest = !isStopped && !pull.pushObstacle && findWaitingRequest(input) !== null;
  return {
    isStopped,
    merge: rowOf(reason.type).wire,
    reason: reason.type,
    ...(baseTip && { base: baseTip.slice(0, baseDigits) }),
    ...(hasRequest && { hasRequest }),
    ...(needs && { waitsFor: truncate(needs, maxReasonBytes - reason.type.length) }),
  };
}

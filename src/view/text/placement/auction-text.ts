/** Puts a task's specialty, and the bids for it, into words. */
import { formatLocalTime, pluralize } from '../../../base/console-text.ts';
import { coresOf, freeSlotsOf, generalistMatch, maxFreeSlots } from '../../../election/placement/score.ts';
import type { BidJson, TaskJson } from '../../task-json.ts';
import { causeText, joinWords } from '../cause-text.ts';

type Specialty = Pick<TaskJson, 'requires' | 'requiresExplicit' | 'requiresReason'>;

/** Returns the specialty and why the task has it, such as `backend (label api)`. */
export const specialtyText = ({ requires, requiresReason }: Specialty): string =>
  requires.length === 0 ? 'any' : `${requires.join(', ')} (${requiresReason})`;

/** Any PC may take a task whose specialty was only inferred from its issue. */
export const specialtyLabel = ({ requires, requiresExplicit }: Specialty): string =>
  requires.length === 0 ? 'specialty' : requiresExplicit ? 'requires' : 'prefers';

/** Scores that differ only in a late criterion look equal when rounded, so people get the rank. Null for a decline. */
export const rankOf = ({ score, decline }: BidJson, bids: readonly BidJson[]): number | null =>
  decline === null ? 1 + bids.filter((other) => other.score > score).length : null;

/** Says what a PC has offered, in the order in which it counts, or why the PC has declined. */
export function bidText({ parts, decline }: BidJson, requires: readonly string[]): string {
  if (decline !== null) return `declined: ${causeText(decline.why, decline, formatLocalTime)}`;
  const { fit, specialty = 0, freeSlots = 0, idleCores, warm } = parts;
  const [slotCount, coreCount] = [freeSlotsOf(freeSlots), coresOf(idleCores ?? 0)];
  // A stored bid of an earlier version has no `idleCores`, and the share of its slots in place of their number.
  const room = [
    `${pluralize(slotCount, 'free slot')}${slotCount === maxFreeSlots ? ' or more' : ''}`,
    coreCount === 0 ? 'no idle core' : `about ${pluralize(coreCount, 'idle core')}`,
  ];
  return [
    fit === 0 && 'cannot run one of the checks',
    offerText(specialty, requires),
    ...(idleCores === undefined ? [] : room),
    warm === 1 && 'has a clone',
  ]
    .filter(Boolean)
    .join(', ');
}

/** `match` is a result of `specialtyMatch`. */
export function offerText(match: number, requires: readonly string[]): string {
  if (requires.length === 0) return match === 1 ? 'is a generalist' : 'specializes in other work';
  if (match === 1) return `offers ${joinWords(requires, 'and')}`;
  if (match === generalistMatch) return 'is a generalist';
  return match === 0 ? `does not offer ${joinWords(requires, 'or')}` : `offers some of ${joinWords(requires, 'and')}`;
}

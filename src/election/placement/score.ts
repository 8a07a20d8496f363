/**
 * The order of bids, as one number. Each criterion decides only if all earlier ones are equal:
 *
 * 1. a PC that is not unfit for the repository
 * 2. the better match of specialties
 * 3. more free slots
 * 4. more idle cores
 * 5. a warm clone
 */
import type { Bid, ScoreParts } from '../../protocol/coordination/bids.ts';

export interface ScoreInput {
  readonly isUnfit: boolean;
  readonly specialties: readonly string[];
  readonly freeSlots: number;
  /** 0 on battery. */
  readonly idleCores: number;
  /** Whether the PC has already cloned the repository. */
  readonly warm: boolean;
}

export const maxFreeSlots = 8;
/** Level 8 stands for 128 cores or more. */
const maxCoreLevel = 8;

/** The criteria, most important first. Each part is one of the values 0/steps, 1/steps … 1. */
export const ScoreCriteria = [
  { part: 'fit', steps: 1 },
  { part: 'specialty', steps: 100 },
  { part: 'freeSlots', steps: maxFreeSlots },
  { part: 'idleCores', steps: maxCoreLevel },
  { part: 'warm', steps: 1 },
] as const satisfies readonly { part: keyof ScoreParts; steps: number }[];

export function createBid(required: readonly string[], pc: ScoreInput): Bid {
  const parts = {
    fit: pc.isUnfit ? 0 : 1,
    specialty: specialtyMatch(required, pc.specialties),
    freeSlots: Math.min(pc.freeSlots, maxFreeSlots) / maxFreeSlots,
    idleCores: coreLevelOf(pc.idleCores) / maxCoreLevel,
    warm: pc.warm ? 1 : 0,
  };
  // The parts are the digits of a mixed-radix number. The scores 0 and 1 stay free for `adjustBidForEarlierWork`.
  const rank = ScoreCriteria.reduce((sum, { part, steps }) => sum * (steps + 1) + Math.round(parts[part] * steps), 0);
  const rankCount = ScoreCriteria.reduce((product, { steps }) => product * (steps + 1), 1);
  return { type: 'bid', score: (rank + 1) / (rankCount + 1), parts };
}

/**
 * 0 without an idle core, then 1, 2, 3 … for the nearest of 1, 2, 4 … cores. Rounding to the nearest keeps a PC with 8
 * cores at one level while its load is between 0 and 2.
 */
const coreLevelOf = (idleCores: number): number =>
  idleCores < 0.5 ? 0 : Math.min(maxCoreLevel, 1 + Math.max(0, Math.round(Math.log2(idleCores))));

/** The counts behind the parts of a bid. */
export const freeSlotsOf = (part: number): number => Math.round(part * maxFreeSlots);
export const coresOf = (part: number): number => Math.floor(2 ** (Math.round(part * maxCoreLevel) - 1));

export const generalistMatch = 0.3;

/**
 * Scores the specialty match from 0 to 1. A peer that offers `general` scores 1 if the task requires nothing, and 0.3
 * if it has none of the required specialties.
 */
export function specialtyMatch(required: readonly string[], offered: readonly string[]): number {
  if (required.length === 0) return offered.includes('general') ? 1 : 0.5;
  const matchedFraction = required.filter((specialty) => offered.includes(specialty)).length / required.length;
  return matchedFraction > 0 ? matchedFraction : offered.includes('general') ? generalistMatch : 0;
}

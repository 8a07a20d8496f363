import { type WallMs, wallMs } from './ids.ts';

/**
 * Returns the number of whole days since the epoch. `dayMs` is the length of a day. If that is 24 hours, days end at
 * midnight UTC, regardless of the time zone.
 */
export const dayOf = (at: WallMs, dayMs: number): number => Math.floor(at / dayMs);

export const endOfDay = (day: number, dayMs: number): WallMs => wallMs((day + 1) * dayMs);

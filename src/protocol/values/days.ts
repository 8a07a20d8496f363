import { type WallMs, wallMs } from './ids.ts';

/** Returns the day number, counted from the epoch. A 24-hour day ends at midnight UTC, regardless of the time zone. */
export const dayOf = (at: WallMs, dayMs: number): number => Math.floor(at / dayMs);

export const endOfDay = (day: number, dayMs: number): WallMs => wallMs((day + 1) * dayMs);

const timeUnits = [
  ['day', 24 * 3_600_000],
  ['hour', 3_600_000],
  ['minute', 60_000],
  ['second', 1_000],
] as const;

/** Formats a duration in the largest unit that gives a value of about 2 or more, such as `36 hours`. */
export function formatTimeSpan(ms: number): string {
  const [unit, unitMs] = timeUnits.find(([, size]) => Math.abs(ms) >= 1.95 * size) ?? timeUnits[3];
  return `${Math.round(Math.abs(ms) / unitMs)} ${unit}s`;
}

/** Returns `2 hours ahead of GitHub's`. */
export const formatSkew = (aheadMs: number, forge: string): string =>
  `${formatTimeSpan(aheadMs)} ${aheadMs > 0 ? 'ahead of' : 'behind'} ${forge}'s`;

const toUtc = (at: number): string => `${new Date(at).toISOString().slice(0, 16).replace('T', ' ')} UTC`;

/** Gives both times, because either clock may be wrong. `now` is the PC's time. */
export const formatBothTimes = (now: number, aheadMs: number, forge: string): string =>
  `${toUtc(now)} on the PC, ${toUtc(now - aheadMs)} on ${forge}`;

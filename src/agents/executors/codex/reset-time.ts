import { type WallMs, wallMs } from '../../../protocol/values/ids.ts';

const months = ['jan', 'feb', 'mar', 'apr', 'may', 'jun', 'jul', 'aug', 'sep', 'oct', 'nov', 'dec'];

/** As in `try again at Jan 6th, 2027 1:03 PM`. A reset of today has no date. */
const resetPattern = /try again at (?:([a-z]{3}) (\d\d?)[a-z]{2}, (\d{4}) )?(\d\d?):(\d\d) ([ap])m/i;

/**
 * Reads the end of a usage limit from the CLI's message, which is the only place that has it if the CLI logs no windows.
 * The CLI shares this process's time zone, and drops the seconds. Returns null unless the time lies ahead.
 */
export function parseResetTime(message: string, now: WallMs): WallMs | null {
  const [, month, day, year, hour, minute, half] = resetPattern.exec(message.toLowerCase()) ?? [];
  if (hour === undefined || (month !== undefined && !months.includes(month))) return null;
  const reset = month === undefined ? new Date(now) : new Date(Number(year), months.indexOf(month), Number(day));
  reset.setHours((Number(hour) % 12) + (half === 'p' ? 12 : 0), Number(minute), 0, 0);
  const untilMs = reset.getTime() + 60_000;
  return untilMs > now ? wallMs(untilMs) : null;
}

/** A daily range of local time, in minutes after midnight. It passes midnight if the end is not after the start. */
export interface DailyHours {
  readonly startMinute: number;
  readonly endMinute: number;
}

const dayMinutes = 24 * 60;
const timePattern = /^(\d{1,2})(?:[:.]([0-5]\d))?\s*(?:([ap])\.?m\.?)?$/i;

/** Parses `22:00-07:00`, `22-7` or `10pm to 7am`, with any dash. Returns null for other text, and for an empty or ambiguous range. */
export function parseWorkingHours(text: string): DailyHours | null {
  const times = text.split(/[\p{Pd}\u2212]|\bto\b/iu).map((part) => parseTime(part.trim()));
  const [start, end] = times;
  // `9-5pm` and `1-5pm` would need different guesses.
  if (times.length !== 2 || !start || !end || start.hasSuffix !== end.hasSuffix) return null;
  // `9-5` probably means office hours, and not 20 hours.
  if (start.mayBePm && end.mayBePm && end.minute < start.minute) return null;
  if (start.minute % dayMinutes === end.minute || start.minute === end.minute) return null;
  return { startMinute: start.minute % dayMinutes, endMinute: end.minute };
}

interface TimeOfDay {
  readonly minute: number;
  readonly hasSuffix: boolean;
  readonly mayBePm: boolean;
}

function parseTime(text: string): TimeOfDay | null {
  const [, hourText, minuteText = '0', suffix] = timePattern.exec(text) ?? [];
  const hour = Number(hourText);
  if (hourText === undefined || (suffix !== undefined && (hour < 1 || hour > 12))) return null;
  const hourOfDay = suffix === undefined ? hour : (hour % 12) + (suffix.toLowerCase() === 'p' ? 12 : 0);
  const minute = hourOfDay * 60 + Number(minuteText);
  const hasSuffix = suffix !== undefined;
  const mayBePm = !hasSuffix && hour <= 12 && !hourText.startsWith('0');
  return minute > dayMinutes ? null : { minute, hasSuffix, mayBePm };
}

/**
 * Returns the present stretch of the hours, or else the next one. `Date` resolves each boundary in the local time zone,
 * so the night on which the clocks change is an hour shorter or longer.
 */
export function findPeriod(
  { startMinute, endMinute }: DailyHours,
  nowMs: number,
): { readonly startMs: number; readonly endMs: number } {
  const today = new Date(nowMs);
  const at = (dayOffset: number, minute: number): number =>
    new Date(today.getFullYear(), today.getMonth(), today.getDate() + dayOffset, 0, minute).getTime();
  for (let day = -1; ; day += 1) {
    const [startMs, endMs] = [at(day, startMinute), at(endMinute > startMinute ? day : day + 1, endMinute)];
    if (endMs > Math.max(nowMs, startMs)) return { startMs, endMs };
  }
}

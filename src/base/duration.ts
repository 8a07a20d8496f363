const unitMs = { s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000 } as const;
const componentPattern = /(\d+(?:[.,]\d+)?)\s*(s|m|h|d)(?:ec(?:ond)?s?|in(?:ute)?s?|(?:ou)?rs?|ays?)?\s*/gi;

/**
 * Parses a duration such as `90s`, `30 min` or `1h30m`. Returns null if the text is invalid or outside the range of 1 s
 * to 7 days.
 */
export function parseDurationMs(text: string): number | null {
  if (text.trim().replaceAll(componentPattern, '') !== '') return null;
  const componentsMs = [...text.matchAll(componentPattern)].map(
    ([, count = '', unit = '']) => Number(count.replace(',', '.')) * unitMs[unit.toLowerCase() as keyof typeof unitMs],
  );
  const ms = Math.round(componentsMs.reduce((sum, componentMs) => sum + componentMs, 0));
  return ms < 1_000 || ms > 7 * unitMs.d ? null : ms;
}

export const invalidDurationMessage = 'expected a duration from 1s to 7 days, such as 90s, 30m or 2h';

import { z } from 'zod';
import { stripControlCharacters } from '../../base/lines.ts';

const maxLogLength = 8_000;

const timeSchema = z.iso.datetime({ offset: true }).nullish();
export const stepSchema = z.object({
  name: z.string(),
  conclusion: z.string().nullish(),
  started_at: timeSchema,
  completed_at: timeSchema,
});
export type JobStep = z.infer<typeof stepSchema>;

/** Each line of a job's log starts with a timestamp: `2026-01-02T03:04:05.1234567Z npm test`. */
const timestampPattern = /^\uFEFF?(\d{4}-\d\d-\d\dT[\d:]+)(?:\.\d+)?Z /;
const errorMarker = '##[error]';

/**
 * Extracts the tail of a step's output from the job's log. GitHub keeps one log for all steps, and the failed step is
 * followed by service container logs and cleanup.
 */
export function extractStepLog(log: string, step: JobStep | null): string {
  // An unknown time is NaN. Comparisons with NaN are false, so the line is kept.
  const startMs = Date.parse(step?.started_at ?? '');
  const endMs = Date.parse(step?.completed_at ?? '');
  let lineTimeMs = Number.NaN;
  const lines: string[] = [];
  for (const line of log.split('\n')) {
    const timestampMatch = timestampPattern.exec(line);
    if (timestampMatch !== null) lineTimeMs = Date.parse(`${timestampMatch[1]}Z`);
    // Step times have one-second precision.
    if (lineTimeMs < startMs || lineTimeMs > endMs) continue;
    lines.push(stripControlCharacters(line.replace(timestampPattern, '')));
  }
  // The last second of the step may include lines of the next step, so cut the log after the step's last error line.
  const lastErrorIndex = step === null ? -1 : lines.findLastIndex((line) => line.startsWith(errorMarker));
  return lines
    .slice(0, lastErrorIndex === -1 ? lines.length : lastErrorIndex + 1)
    .join('\n')
    .trimEnd()
    .slice(-maxLogLength);
}

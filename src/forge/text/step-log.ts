import { z } from 'zod';
import { pluralize } from '../../base/console-text.ts';
import { stripControlCharacters } from '../../base/lines.ts';
import { cutMiddle } from '../../protocol/conversation/excerpt.ts';

/** Of a step's log, a prompt has this many characters, and the agent's file has `maxWholeLogLength`. */
export const maxLogLength = 8_000;
export const maxWholeLogLength = 5_000_000;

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
 * Extracts a step's output from the job's log. GitHub keeps one log for all steps, and the failed step is
 * followed by service container logs and cleanup.
 */
export function extractStepLog(log: string, step: JobStep | null, maxLength = maxLogLength): string {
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
  const text = lines
    .slice(0, lastErrorIndex === -1 ? lines.length : lastErrorIndex + 1)
    .join('\n')
    .trimEnd();
  return text.length <= maxLength ? text : keepFailures(text.split('\n'), maxLength);
}

/** The marks of test runners and compilers come first. Passing tests may have the word "error" in their names too. */
const failurePatterns = [
  /^\s*(?:not ok\b|[✖✗✘✕×●❌]|\d+\) |E {2,}|##\[error\]|panic:|Traceback \(|Failed )|\bFAIL(?:ED|URE|URES)?\b|\berror(?:\[\w+\]| [A-Z]+\d+):|: error\b|panicked at/,
  /^(?!\s*(?:ok\b|[✓✔√]|PASS|# Subtest)).*(?:error|exception|fail)/i,
];
const [linesBefore, linesAfter] = [2, 25];
const maxLineBytes = 2_000;
const gapLength = 40;

/** Keeps the end of the log, then the lines that report a failure, and then their surroundings. */
function keepFailures(wholeLines: readonly string[], maxLength: number): string {
  const lines = wholeLines.map((line) => (line.length > maxLineBytes ? cutMiddle(line, maxLineBytes) : line));
  const kept = new Set<number>();
  let usedLength = gapLength;
  const keep = (indexes: readonly number[], limit: number): void => {
    for (const index of indexes) {
      const line = lines[index];
      if (line === undefined || kept.has(index)) continue;
      const length = line.length + 1 + (kept.has(index - 1) || kept.has(index + 1) ? 0 : gapLength);
      if (usedLength + length > limit) return;
      usedLength += length;
      kept.add(index);
    }
  };
  const fromEnd = [...lines.keys()].reverse();
  keep(fromEnd, maxLength / 4);
  for (const pattern of failurePatterns) {
    const failures = [...lines.keys()].filter((index) => pattern.test(lines[index] ?? ''));
    keep(failures, (usedLength + maxLength) / 2);
    const around = (index: number) =>
      Array.from({ length: linesBefore + linesAfter }, (_, offset) => index - linesBefore + offset);
    for (const index of failures) if (kept.has(index)) keep(around(index), maxLength);
  }
  keep(fromEnd, maxLength);
  const indexes = [...kept].sort((a, b) => a - b);
  return [...indexes, lines.length]
    .flatMap((index, position) => {
      const gap = index - (indexes[position - 1] ?? -1) - 1;
      return [gap === 0 ? [] : `[${pluralize(gap, 'line')} left out.]`, lines[index] ?? []].flat();
    })
    .join('\n');
}

import { z } from 'zod';
import { printable } from '../../base/lines.ts';

/** In characters. */
const mostText = 8_000;

const timeSchema = z.iso.datetime({ offset: true }).nullish();
/** A step of a job in GitHub Actions. */
export const stepSchema = z.object({
  name: z.string(),
  conclusion: z.string().nullish(),
  started_at: timeSchema,
  completed_at: timeSchema,
});
export type JobStep = z.infer<typeof stepSchema>;

/** Each line of a job's log begins with its time: `2026-01-02T03:04:05.1234567Z npm test`. */
const timed = /^\uFEFF?(\d{4}-\d\d-\d\dT[\d:]+)(?:\.\d+)?Z /;
const error = '##[error]';

/**
 * The end of what a step has printed. GitHub has one log for all steps, and after the failed one come the logs of service
 * containers and the clean-up.
 */
export function logOfStep(log: string, step: JobStep | null): string {
  // Comparisons with an unknown time are false, so the line is kept.
  const from = Date.parse(step?.started_at ?? '');
  const to = Date.parse(step?.completed_at ?? '');
  let at = Number.NaN;
  const lines: string[] = [];
  for (const line of log.split('\n')) {
    const time = timed.exec(line);
    if (time !== null) at = Date.parse(`${time[1]}Z`);
    // Steps begin and end at full seconds, so the next step may begin in the last one.
    if (at < from || at > to) continue;
    lines.push(printable(line.replace(timed, '')));
  }
  // The runner marks a step's errors. What follows the last one belongs to the next step.
  const last = step === null ? -1 : lines.findLastIndex((line) => line.startsWith(error));
  return lines
    .slice(0, last === -1 ? lines.length : last + 1)
    .join('\n')
    .trimEnd()
    .slice(-mostText);
}

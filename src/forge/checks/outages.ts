/** When to repeat a job that the forge's CI has failed to run. Outages of GitHub Actions have lasted nine hours. */
import type { PullCheck } from '../reviews.ts';

const minuteMs = 60_000;
/** The pause after each attempt. The forge numbers the attempts, so a restart or another poller loses no count. */
export const outageRerunDelaysMs: readonly number[] = [5 * minuteMs, 30 * minuteMs, 120 * minuteMs, 480 * minuteMs];

/** Returns null if the check has no outage, or no rerun left. */
export function findRerunTime({ outage }: PullCheck): number | null {
  const delayMs = outage && outageRerunDelaysMs[outage.attempt - 1];
  return outage === undefined || delayMs === undefined ? null : outage.endedAt + delayMs;
}

/** Limits the work for new labels, so that hundreds of them leave time and quota for stops, replies and merges. */
import type { ForgeServer } from '../../../forge/server.ts';

/** Starting or queueing an issue takes about ten requests. */
export const maxTurnsPerPoll = 20;
/** Polling pauses a little below this fraction of the quota, and then no stop is read. */
const minQuotaForTurns = 0.5;

export function hasQuotaForTurns({ quota }: ForgeServer, now: number): boolean {
  const { remaining = 1, limit = 1, resetAt = now } = quota?.latestRateLimit ?? {};
  return remaining >= limit * minQuotaForTurns || resetAt <= now;
}

import { type WallMs, wallMs } from '../../protocol/values/ids.ts';
import type { Watch } from '../../protocol/watching/watch.ts';

/** Long enough for a mesh to catch up after a few days offline. */
export const maxCommandAgeMs = 14 * 24 * 3_600_000;

/** A task's time comes from a PC, and its command's from the forge. */
const maxClockSkewMs = 3_600_000;

/** A command from before `at` starts and approves nothing new. A stop counts at any age. */
export interface Horizon {
  readonly at: WallMs;
  /**
   * The start of the `watch`, the maximum `age`, the time before which tasks may have been `pruned`, or the time at which
   * the mesh's own pull request has `expired`.
   */
  readonly limit: 'watch' | 'age' | 'pruned' | 'expired';
}

/** Returns the time from which the poller reads the repository's feeds. */
export const feedStartOf = ({ since }: Pick<Watch, 'since'>, now: WallMs): WallMs =>
  wallMs(Math.max(since, now - maxCommandAgeMs));

/** A busy mesh forgets its tasks sooner than the forge lists their commands. Those must not start the work again. */
export function findHorizon(watch: Pick<Watch, 'since'>, now: WallMs, forgottenUntil: number): Horizon {
  const at = feedStartOf(watch, now);
  const prunedAt = forgottenUntil + maxClockSkewMs + 1;
  if (prunedAt > at) return { at: wallMs(prunedAt), limit: 'pruned' };
  return { at, limit: at === watch.since ? 'watch' : 'age' };
}

/** An expired pull request no longer shares its issue's timeline, where a stop may have ended the earlier commands. */
export const afterExpiry = (horizon: Horizon, expiredAt = 0): Horizon =>
  expiredAt > horizon.at ? { at: wallMs(expiredAt), limit: 'expired' } : horizon;

import type { MonoMs } from '../../../protocol/values/ids.ts';

/**
 * The leader's liveness tracking for the worker of the running attempt. Not persisted: the next leader asks the worker
 * again.
 */
export interface Liveness {
  readonly attempt: number;
  readonly lastContactAt: MonoMs;
  /**
   * What the leader is waiting for, as shown to users. A new leader measures only its own wait, not the silence before
   * it.
   */
  readonly awaited: 'heartbeat' | 'answer to its assignment' | 'answer to its new leader';
  /** The attempt lapses if the worker is silent for this duration. */
  readonly timeoutMs: number;
  /** Set if the worker is known to be gone regardless of the timeout: its connection closed, or its peer restarted. */
  readonly goneReason: string | null;
}

/** Returns why the attempt has lapsed, or null if it has not. */
export function findLapseReason(
  { lastContactAt, awaited, timeoutMs, goneReason }: Liveness,
  now: MonoMs,
): string | null {
  const silentMs = now - lastContactAt;
  return goneReason ?? (silentMs >= timeoutMs ? `no ${awaited} for ${(silentMs / 1_000).toFixed(1)} s` : null);
}

export const msUntilLapse = ({ lastContactAt, timeoutMs }: Liveness, now: MonoMs): number =>
  Math.max(0, lastContactAt + timeoutMs - now);

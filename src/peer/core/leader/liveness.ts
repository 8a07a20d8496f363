import type { MonoMs } from '../../../protocol/values/ids.ts';

/**
 * The leader's liveness tracking for the worker of the running attempt. Not persisted: the next leader asks the worker
 * again.
 */
export interface Liveness {
  readonly attempt: number;
  readonly lastContactAt: MonoMs;
  /**
   * The message that the leader is waiting for, as users see it in the timeout reason: "no heartbeat for 5.0 s". A new
   * leader uses a separate wording, because it does not know when the worker's last heartbeat was.
   */
  readonly awaitedMessage: 'heartbeat' | 'answer to its assignment' | 'answer to its new leader';
  /** The attempt lapses (counts as abandoned) if the worker is silent for this duration. */
  readonly timeoutMs: number;
  /**
   * Why the worker is known to be gone before the timeout: its connection closed, or its process restarted. Null
   * otherwise.
   */
  readonly goneReason: string | null;
}

/** Returns why the attempt has lapsed, or null if it has not. */
export function findLapseReason(
  { lastContactAt, awaitedMessage, timeoutMs, goneReason }: Liveness,
  now: MonoMs,
): string | null {
  const silentMs = now - lastContactAt;
  return goneReason ?? (silentMs >= timeoutMs ? `no ${awaitedMessage} for ${(silentMs / 1_000).toFixed(1)} s` : null);
}

export const msUntilLapse = ({ lastContactAt, timeoutMs }: Liveness, now: MonoMs): number =>
  Math.max(0, lastContactAt + timeoutMs - now);

import type { Now } from '../protocol/values/ids.ts';

/** Smaller jumps of the wall clock do not count as sleep: users and NTP often make such adjustments. */
export const minSleepMs = 1_000;

/**
 * Detects system sleep: the wall clock advanced while the monotonic clock stood still. Setting the wall clock causes a
 * false positive, which at worst triggers an extra leader election.
 */
export class SleepDetector {
  #offsetMs: number | null = null;

  /** Returns how far the two clocks diverged since the last call, in ms, or 0 if that is below `minSleepMs`. */
  takeClockJumpMs({ monoMs, wallMs }: Now): number {
    const offsetMs = wallMs - monoMs;
    const jumpMs = this.#offsetMs === null ? 0 : Math.abs(offsetMs - this.#offsetMs);
    this.#offsetMs = offsetMs;
    return jumpMs < minSleepMs ? 0 : jumpMs;
  }
}

import type { Now } from '../protocol/values/ids.ts';

/** Smaller jumps of the wall clock are ignored: users and NTP often make such adjustments. */
const minJumpMs = 1_000;

/**
 * Detects jumps of the wall clock against the monotonic clock. On Linux, the wall clock advances during a sleep while
 * the monotonic clock stands still. A clock that is set looks the same, so the core decides by the size of the jump.
 * On macOS, both clocks run on, so nothing jumps, and leases and grants expire by themselves.
 */
export class SleepDetector {
  #offsetMs: number | null = null;

  /** Returns how far the wall clock has jumped since the last call: negative if backward, and 0 below `minJumpMs`. */
  takeClockJumpMs({ monoMs, wallMs }: Now): number {
    const offsetMs = wallMs - monoMs;
    const jumpMs = this.#offsetMs === null ? 0 : offsetMs - this.#offsetMs;
    this.#offsetMs = offsetMs;
    return Math.abs(jumpMs) < minJumpMs ? 0 : jumpMs;
  }
}

/** A gap this long between two ticks means that the PC slept or that Ctrl-Z suspended the peer. */
const sleepGapMs = 10_000;

/**
 * Measures elapsed time, excluding sleep and suspension. Call `tick` every second. The system's clocks cannot do this,
 * because on macOS they keep running during sleep.
 */
export class AwakeClock {
  #awakeMs = 0;
  #lastTickAt = performance.now();

  /** Returns the awake time since the clock was created, in milliseconds. */
  tick(): number {
    const now = performance.now();
    if (now - this.#lastTickAt < sleepGapMs) this.#awakeMs += now - this.#lastTickAt;
    this.#lastTickAt = now;
    return this.#awakeMs;
  }
}

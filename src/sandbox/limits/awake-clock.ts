/** If nobody has looked for this long, the PC has slept, or Ctrl-Z has stopped the peer. */
const asleepMs = 10_000;

/** The time in which this process could work, as long as `look` is called every second. On a Mac, other clocks go on. */
export class AwakeClock {
  #ms = 0;
  #lookedAt = performance.now();

  /** Returns the time since the clock was made, in milliseconds. */
  look(): number {
    const now = performance.now();
    if (now - this.#lookedAt < asleepMs) this.#ms += now - this.#lookedAt;
    this.#lookedAt = now;
    return this.#ms;
  }
}

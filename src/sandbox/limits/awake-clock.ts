/** A gap this long between two ticks means that the PC slept or that Ctrl-Z suspended the peer. */
const sleepGapMs = 10_000;

const tickMs = 1_000;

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
    const gapMs = now - this.#lastTickAt;
    if (gapMs > 0 && gapMs < sleepGapMs) this.#awakeMs += gapMs;
    this.#lastTickAt = now;
    return this.#awakeMs;
  }
}

const processClock = new AwakeClock();
setInterval(() => processClock.tick(), tickMs).unref();

/**
 * Takes the place of `performance.now` and `setTimeout` for the deadlines and durations of work. The protocol and the
 * network keep the system's clocks, because they notice a sleep by its gap.
 */
export const awakeTime = {
  now: (): number => processClock.tick(),

  /** Calls `action` after `delayMs` of awake time, unless the returned function is called first. Keeps no process alive. */
  after(delayMs: number, action: () => void): () => void {
    const endsAt = awakeTime.now() + delayMs;
    let timer: NodeJS.Timeout;
    const wait = (remainingMs: number): void => {
      timer = setTimeout(check, Math.min(remainingMs, tickMs)).unref();
    };
    const check = (): void => {
      const remainingMs = endsAt - awakeTime.now();
      if (remainingMs > 0) wait(remainingMs);
      else action();
    };
    wait(delayMs);
    return () => clearTimeout(timer);
  },
};

import { type WallMs, wallMs } from '../../../src/protocol/values/ids.ts';
import type { Clock } from '../../../src/watch/clock.ts';

interface Timer {
  readonly at: number;
  readonly run: () => Promise<void>;
}

/** Time passes only when a test says so. What a timer starts ends before the next timer fires. */
export class VirtualClock implements Clock {
  #now = Date.UTC(2026, 5, 1);
  #timers: readonly Timer[] = [];

  now = (): WallMs => wallMs(this.#now);

  after(ms: number, run: () => Promise<void>): () => void {
    const timer = { at: this.#now + ms, run };
    this.#timers = [...this.#timers, timer];
    return () => {
      this.#timers = this.#timers.filter((one) => one !== timer);
    };
  }

  /** Time passes while no timer fires, as in a PC that sleeps. */
  jump(ms: number): void {
    this.#now += ms;
  }

  async pass(ms: number): Promise<void> {
    const end = this.#now + ms;
    for (;;) {
      const [next] = this.#timers.filter(({ at }) => at <= end).sort((a, b) => a.at - b.at);
      if (next === undefined) break;
      this.#timers = this.#timers.filter((one) => one !== next);
      this.#now = Math.max(this.#now, next.at);
      await next.run();
    }
    this.#now = end;
  }
}

import { monoMs, type Now, wallMs } from '../../../src/protocol/values/ids.ts';

const epoch = 1_750_000_000_000;

/**
 * One PC's two clocks, based on the world's true time. Both run at the PC's own speed. While it sleeps, the monotonic
 * clock stands still.
 */
export class Clock {
  /** 1 = true time. */
  readonly rate: number;
  #wallOffsetMs: number;
  /** The true time at which the monotonic clock of this run would have shown 0. */
  #origin = 0;
  /** The true time that it has slept since then. */
  #sleptMs = 0;
  #asleepSince: number | null = null;

  constructor(rate: number, wallOffsetMs: number) {
    this.rate = rate;
    this.#wallOffsetMs = wallOffsetMs;
  }

  /** Starts a process. Its monotonic clock starts at its own value, which means nothing to other processes. */
  boot(nowMs: number, elapsedMs: number): void {
    this.#origin = nowMs - elapsedMs;
    this.#sleptMs = 0;
    this.#asleepSince = null;
  }

  sleep(nowMs: number): void {
    this.#asleepSince ??= nowMs;
  }

  wake(nowMs: number): void {
    this.#sleptMs = this.sleptMs(nowMs);
    this.#asleepSince = null;
  }

  /** The PC was asleep or off for this long, but no true time has passed. */
  leap(ms: number): void {
    this.#wallOffsetMs += ms;
  }

  /** A timer that was set before a sleep fires this much later. */
  sleptMs(nowMs: number): number {
    return this.#sleptMs + (this.#asleepSince === null ? 0 : nowMs - this.#asleepSince);
  }

  read(nowMs: number): Now {
    return {
      monoMs: monoMs((nowMs - this.#origin - this.sleptMs(nowMs)) * this.rate),
      wallMs: this.wall(nowMs),
    };
  }

  wall(nowMs: number): Now['wallMs'] {
    return wallMs(epoch + Math.round(this.#wallOffsetMs + nowMs * this.rate));
  }
}

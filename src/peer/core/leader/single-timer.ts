import { type MonoMs, monoMs } from '../../../protocol/values/ids.ts';
import type { Timer } from '../step/io.ts';
import type { Step } from '../step/step.ts';

/** A timer that tracks a single deadline. A new deadline is ignored unless it is earlier than the pending deadline. */
export class SingleTimer {
  readonly #timer: Timer;
  #deadline: MonoMs | null = null;

  constructor(timer: Timer) {
    this.#timer = timer;
  }

  /**
   * Sets the timer, with a minimum delay of 1 ms. If rounding makes a timer fire slightly early, a delay of 0 would
   * cause a busy loop.
   */
  setAfter(afterMs: number, step: Step): void {
    const deadline = monoMs(step.monoMs + Math.max(1, afterMs));
    if (this.#deadline !== null && this.#deadline <= deadline && this.#deadline >= step.monoMs) return;
    this.#deadline = deadline;
    step.setTimer(this.#timer, deadline - step.monoMs);
  }

  onFired(): void {
    this.#deadline = null;
  }
}

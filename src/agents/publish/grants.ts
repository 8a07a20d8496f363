import type { PublishStep } from '../../protocol/agent.ts';

/** A time-limited permission from the task's leader to start one publish step: pushing, or opening the pull request. */
export interface Grant {
  isValid(): boolean;
}

/** The current time on the monotonic clock and on the wall clock. */
export interface ClockReadings {
  readonly monoMs: number;
  readonly wallMs: number;
}
const readClocks = (): ClockReadings => ({ monoMs: performance.now(), wallMs: Date.now() });

/**
 * Passes a grant from the leader to the job that is waiting for it. A grant that nobody waits for is dropped. A grant's
 * age is measured on the wall clock as well as the monotonic clock, which stops while the PC is suspended (rule P4 in
 * docs/internals/protocol.md).
 */
export class Grants {
  readonly #readClocks: () => ClockReadings;
  #waiter: { readonly step: PublishStep; readonly resolve: (grant: Grant) => void } | null = null;

  constructor(clocks: () => ClockReadings = readClocks) {
    this.#readClocks = clocks;
  }

  deliver(step: PublishStep, ttlMs: number): void {
    if (this.#waiter?.step !== step) return;
    const grantedAt = this.#readClocks();
    this.#waiter.resolve({
      isValid: () => {
        const { monoMs, wallMs } = this.#readClocks();
        return monoMs - grantedAt.monoMs < ttlMs && Math.abs(wallMs - grantedAt.wallMs) < ttlMs;
      },
    });
    this.#waiter = null;
  }

  /** Waits for the next grant for `step`, without a timeout. Rejects when `signal` aborts. */
  waitFor(step: PublishStep, signal: AbortSignal): Promise<Grant> {
    const { promise, resolve, reject } = Promise.withResolvers<Grant>();
    const onAbort = (): void => reject(signal.reason);
    signal.addEventListener('abort', onAbort, { once: true });
    if (signal.aborted) onAbort();
    this.#waiter = { step, resolve };
    return promise.finally(() => signal.removeEventListener('abort', onAbort));
  }
}

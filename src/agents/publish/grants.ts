import type { PublishStep } from '../../protocol/agent.ts';

/** The leader's time-limited permission to start one publish step. */
export interface Grant {
  isValid(): boolean;
}

export interface Clocks {
  readonly monoMs: number;
  readonly wallMs: number;
}
const readClocks = (): Clocks => ({ monoMs: performance.now(), wallMs: Date.now() });

/**
 * Lets a job wait for the grant that it requested. A grant is dropped if no job is waiting for it. A grant expires by
 * the monotonic clock or the wall clock, because the monotonic clock stops while a laptop sleeps (P4).
 */
export class Grants {
  readonly #readClocks: () => Clocks;
  #waiter: { readonly step: PublishStep; readonly resolve: (grant: Grant) => void } | null = null;

  constructor(clocks: () => Clocks = readClocks) {
    this.#readClocks = clocks;
  }

  deliver(step: PublishStep, validMs: number): void {
    if (this.#waiter?.step !== step) return;
    const grantedAt = this.#readClocks();
    this.#waiter.resolve({
      isValid: () => {
        const { monoMs, wallMs } = this.#readClocks();
        return monoMs - grantedAt.monoMs < validMs && Math.abs(wallMs - grantedAt.wallMs) < validMs;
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

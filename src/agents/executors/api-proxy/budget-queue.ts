/** The budget reserved for one in-flight model call. */
export interface BudgetReservation {
  /** Sets the maximum that the call may still cost, beyond what is already metered. */
  update(maxUsd: number): void;
  end(): void;
}

interface QueuedCall {
  readonly maxUsd: number;
  readonly resolve: (reservation: BudgetReservation) => void;
}

/**
 * Lets calls run concurrently only if the budget covers their combined worst-case cost, and queues the others. A call
 * always starts if no other is in flight, so the budget is exceeded by at most one call.
 */
export class BudgetQueue {
  readonly #remainingUsd: () => number;
  readonly #inFlight = new Set<{ mostUsd: number }>();
  readonly #waiting: QueuedCall[] = [];

  /** `remainingUsd` returns the remaining budget, or Infinity if there is no limit. */
  constructor(remainingUsd: () => number) {
    this.#remainingUsd = remainingUsd;
  }

  /** Resolves when a call that may cost up to `maxUsd` can start. */
  reserve(maxUsd: number): Promise<BudgetReservation> {
    const { promise, resolve } = Promise.withResolvers<BudgetReservation>();
    this.#waiting.push({ maxUsd, resolve: resolve });
    this.#startQueued();
    return promise;
  }

  #startQueued(): void {
    for (let [head] = this.#waiting; head !== undefined && this.#canAfford(head.maxUsd); [head] = this.#waiting) {
      this.#waiting.shift();
      head.resolve(this.#createReservation(head.maxUsd));
    }
  }

  #canAfford(maxUsd: number): boolean {
    const reservedUsd = [...this.#inFlight].reduce((sum, call) => sum + call.mostUsd, 0);
    return this.#inFlight.size === 0 || reservedUsd + maxUsd <= this.#remainingUsd();
  }

  #createReservation(maxUsd: number): BudgetReservation {
    const call = { mostUsd: maxUsd };
    this.#inFlight.add(call);
    return {
      update: (remainingUsd) => {
        call.mostUsd = remainingUsd;
        this.#startQueued();
      },
      end: () => {
        this.#inFlight.delete(call);
        this.#startQueued();
      },
    };
  }
}

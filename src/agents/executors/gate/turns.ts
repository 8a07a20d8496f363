/** A call of the model that has begun. */
export interface ModelCall {
  /** The most that the call may still cost, besides what has been counted already, in USD. */
  leave(mostUsd: number): void;
  end(): void;
}

interface Waiting {
  readonly mostUsd: number;
  readonly begin: (turn: ModelCall) => void;
}

/**
 * Lets calls begin at the same time only if the budget covers the most that they may cost together. The others wait for
 * their turn. A call always begins if it is the only one, so a budget is exceeded by one call at most.
 */
export class Turns {
  readonly #leftUsd: () => number;
  readonly #underWay = new Set<{ mostUsd: number }>();
  readonly #waiting: Waiting[] = [];

  /** `leftUsd` returns what is left of the budget; infinity if there is none. */
  constructor(leftUsd: () => number) {
    this.#leftUsd = leftUsd;
  }

  /** Resolves once a call that may cost up to `mostUsd` may begin. */
  take(mostUsd: number): Promise<ModelCall> {
    const { promise, resolve } = Promise.withResolvers<ModelCall>();
    this.#waiting.push({ mostUsd, begin: resolve });
    this.#next();
    return promise;
  }

  #next(): void {
    for (let [first] = this.#waiting; first !== undefined && this.#covers(first.mostUsd); [first] = this.#waiting) {
      this.#waiting.shift();
      first.begin(this.#begin(first.mostUsd));
    }
  }

  #covers(mostUsd: number): boolean {
    const others = [...this.#underWay].reduce((sum, call) => sum + call.mostUsd, 0);
    return this.#underWay.size === 0 || others + mostUsd <= this.#leftUsd();
  }

  #begin(mostUsd: number): ModelCall {
    const call = { mostUsd };
    this.#underWay.add(call);
    return {
      leave: (leftUsd) => {
        call.mostUsd = leftUsd;
        this.#next();
      },
      end: () => {
        this.#underWay.delete(call);
        this.#next();
      },
    };
  }
}

import { usdText } from '../../../protocol/values/money.ts';
import type { ExecutorEvent, ExecutorOutcome } from '../executor.ts';
import { Turns } from './turns.ts';
import { larger, minus, noUsage, plus, type Usage } from './usage.ts';

type Failed = Extract<ExecutorOutcome, { type: 'failed' }>;

/** Claude Code's account can change a guessed cost by up to this factor, because an agent could forge it. */
const mostOff = 10;

export interface MeteredCall {
  /** Reports the call's total usage so far. May be called repeatedly. */
  tell(used: Usage): void;
  /** The call is over and costs no more than was reported. */
  end(): void;
}

/**
 * Counts what one run uses of the model, from the calls that pass through its gate. The agent's own figures are
 * ignored: an agent has a shell and knows the gate's pass, so its figures may be incomplete or invented. The one exception
 * is the price of a model that the peer does not know.
 */
export class Meter {
  readonly #limitUsd: number | null;
  readonly #onEvent: (event: ExecutorEvent) => void;
  readonly #turns = new Turns(() => (this.#limitUsd === null ? Infinity : this.#limitUsd - this.#used.costUsd));
  #used = noUsage;
  #refusal: string | null = null;
  /** By which factor guessed costs are wrong, as far as known. */
  #factor = 1;
  #isSettled: boolean;
  readonly #maxCalls: number;
  #calls = 0;

  /**
   * `limitUsd` is null if nobody is billed. There is then no budget, and no cost is reported. With `settlesLater`, guessed
   * costs may still turn out to be lower. Reported costs never fall, so only the least that they can be is reported
   * until `settle` is called. `maxCalls` is for agents that cannot limit their turns themselves.
   */
  constructor(
    limitUsd: number | null,
    onEvent: (event: ExecutorEvent) => void,
    settlesLater = false,
    maxCalls = Infinity,
  ) {
    this.#maxCalls = maxCalls;
    this.#limitUsd = limitUsd;
    this.#onEvent = onEvent;
    this.#isSettled = !settlesLater;
  }

  /** Guessed costs are wrong by this factor; null if nobody knows better. */
  correct(factor: number | null): void {
    this.#factor = Math.min(mostOff, Math.max(1 / mostOff, factor ?? 1));
  }

  /** The run is over, and all its calls are counted. */
  settle(): void {
    this.#isSettled = true;
    if (this.#used.guessedUsd > 0) this.#tell();
  }

  /** Starts a call that may cost up to `mostUsd`. While little is left of the budget, it first waits for the others. */
  async begin(mostUsd: number): Promise<MeteredCall> {
    let counted = noUsage;
    const turn = await this.#turns.take(mostUsd);
    const tell = (used: Usage): void => {
      const now = larger(counted, used);
      this.#used = plus(this.#used, minus(now, counted));
      counted = now;
      turn.leave(Math.max(0, mostUsd - now.costUsd));
      this.#tell();
    };
    return { tell, end: turn.end };
  }

  /** Why the next call is not let through; null if it is. */
  refuse(): string | null {
    const { costUsd } = this.#used;
    this.#calls += 1;
    if (this.#limitUsd !== null && costUsd >= this.#limitUsd)
      this.#refusal = `the budget of ${usdText(this.#limitUsd)} is spent (${usdText(costUsd)})`;
    else if (this.#calls > this.#maxCalls) this.#refusal = `the agent was not done after ${this.#maxCalls} turns`;
    return this.#refusal;
  }

  /** If a call was refused and the run failed, the refusal becomes the reason, whatever the agent reported. */
  check<Outcome extends { readonly type: string }>(outcome: Outcome): Outcome | Failed {
    if (outcome.type !== 'failed' || this.#refusal === null) return outcome;
    return { type: 'failed', reason: this.#refusal };
  }

  #tell(): void {
    const { costUsd, guessedUsd, ...tokens } = this.#used;
    const toldUsd = costUsd - guessedUsd + guessedUsd * (this.#isSettled ? this.#factor : 1 / mostOff);
    this.#onEvent({ type: 'usage', ...tokens, costUsd: this.#limitUsd === null ? null : toldUsd });
  }
}

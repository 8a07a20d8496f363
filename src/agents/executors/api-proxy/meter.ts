import { formatUsd } from '../../../protocol/values/money.ts';
import type { ExecutorEvent, ExecutorOutcome } from '../executor.ts';
import { BudgetQueue } from './budget-queue.ts';
import { addUsage, maxUsage, noUsage, subtractUsage, type Usage } from './usage.ts';

type Failed = Extract<ExecutorOutcome, { type: 'failed' }>;

/** An agent could forge Claude Code's cost report, so that report may change a guessed cost by at most this factor. */
const maxCorrectionFactor = 10;

export interface MeteredCall {
  /** Reports the call's total usage so far. May be called repeatedly. */
  report(usage: Usage): void;
  /** Marks the call as finished. Its cost is the last reported one. */
  end(): void;
}

/**
 * Meters the model usage of one run from the calls that pass through its API proxy. The agent's own numbers are
 * ignored: an agent has a shell and knows the session token, so they may be incomplete or forged. The only exception is
 * the price of a model that the peer does not know.
 */
export class Meter {
  readonly #limitUsd: number | null;
  readonly #onEvent: (event: ExecutorEvent) => void;
  readonly #queue = new BudgetQueue(() => (this.#limitUsd === null ? Infinity : this.#limitUsd - this.#usage.costUsd));
  #usage = noUsage;
  #rejectionReason: string | null = null;
  /** The correction factor for guessed costs. */
  #correctionFactor = 1;
  #isSettled: boolean;
  readonly #maxCalls: number;
  #calls = 0;

  /**
   * `limitUsd` is null if the calls are not billed: there is then no budget, and no cost is reported. With
   * `settlesLater`, guessed costs may still turn out lower. Reported costs must never decrease, so only their lower
   * bound is reported until `settle` is called. `maxCalls` limits agents that cannot limit their own turns.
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

  /** Sets the correction factor for guessed costs. Null means no correction. */
  setCorrection(factor: number | null): void {
    this.#correctionFactor = Math.min(maxCorrectionFactor, Math.max(1 / maxCorrectionFactor, factor ?? 1));
  }

  /** Reports the final cost. Call this when the run is over and all its calls are metered. */
  settle(): void {
    this.#isSettled = true;
    if (this.#usage.guessedUsd > 0) this.#emitUsage();
  }

  /**
   * Starts a call that may cost up to `maxUsd`. If the remaining budget is low, first waits for other calls to finish.
   */
  async startCall(maxUsd: number): Promise<MeteredCall> {
    let counted = noUsage;
    const reservation = await this.#queue.reserve(maxUsd);
    const report = (usage: Usage): void => {
      const merged = maxUsage(counted, usage);
      this.#usage = addUsage(this.#usage, subtractUsage(merged, counted));
      counted = merged;
      reservation.update(Math.max(0, maxUsd - merged.costUsd));
      this.#emitUsage();
    };
    return { report, end: reservation.end };
  }

  /** Counts a call. Returns the reason for rejecting it, or null if it is allowed. */
  checkLimits(): string | null {
    const { costUsd } = this.#usage;
    this.#calls += 1;
    if (this.#limitUsd !== null && costUsd >= this.#limitUsd)
      this.#rejectionReason = `the budget of ${formatUsd(this.#limitUsd)} is spent (${formatUsd(costUsd)})`;
    else if (this.#calls > this.#maxCalls)
      this.#rejectionReason = `the agent was not done after ${this.#maxCalls} turns`;
    return this.#rejectionReason;
  }

  /** If the meter rejected a call and the run failed, replaces the agent's failure reason with the meter's. */
  adjustOutcome<Outcome extends { readonly type: string }>(outcome: Outcome): Outcome | Failed {
    if (outcome.type !== 'failed' || this.#rejectionReason === null) return outcome;
    return { type: 'failed', reason: this.#rejectionReason };
  }

  #emitUsage(): void {
    const { costUsd, guessedUsd, ...tokens } = this.#usage;
    const reportedUsd =
      costUsd - guessedUsd + guessedUsd * (this.#isSettled ? this.#correctionFactor : 1 / maxCorrectionFactor);
    this.#onEvent({ type: 'usage', ...tokens, costUsd: this.#limitUsd === null ? null : reportedUsd });
  }
}

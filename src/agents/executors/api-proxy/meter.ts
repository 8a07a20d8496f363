import { formatUsd } from '../../../protocol/values/money.ts';
import { type ExecutorEvent, type ExecutorOutcome, turnLimitOutcome } from '../executor.ts';
import { BudgetQueue } from './budget-queue.ts';
import { addUsage, mergeUsageByMax, subtractUsage, type Usage, zeroUsage } from './usage.ts';

type FailedOutcome = Extract<ExecutorOutcome, { type: 'failed' }>;

/**
 * The cost of a model with an unknown price is guessed, and later corrected from Claude Code's cost report. An agent
 * could forge that report, so the correction is limited to this factor.
 */
const maxCorrectionFactor = 10;

export interface MeteredCall {
  /** Reports the call's total usage so far. May be called repeatedly. */
  report(usage: Usage): void;
  /** Marks the call as finished. The last reported usage becomes its final cost. */
  end(): void;
}

/**
 * Meters the model usage of one run from the calls that pass through the API proxy. The agent's own usage report may be
 * forged or incomplete, so the meter uses it only to correct the guessed price of an unknown model.
 */
export class Meter {
  readonly #limitUsd: number | null;
  readonly #onEvent: (event: ExecutorEvent) => void;
  readonly #queue = new BudgetQueue(() => (this.#limitUsd === null ? Infinity : this.#limitUsd - this.#usage.costUsd));
  #usage = zeroUsage;
  #rejection: FailedOutcome | null = null;
  /** Multiplier for the part of the cost that is based on guessed prices. */
  #correctionFactor = 1;
  #isCorrectionFinal: boolean;
  readonly #maxCalls: number;
  #callCount = 0;

  /**
   * @param limitUsd The budget. Null if the calls are not billed, in which case no cost is reported.
   * @param expectsPriceCorrection Whether guessed costs may be corrected downwards later. Reported costs must never
   * decrease, so only a lower bound is reported until `finalize` is called.
   * @param maxCalls The call limit for agents that cannot limit their own turns.
   */
  constructor(
    limitUsd: number | null,
    onEvent: (event: ExecutorEvent) => void,
    expectsPriceCorrection = false,
    maxCalls = Infinity,
  ) {
    this.#maxCalls = maxCalls;
    this.#limitUsd = limitUsd;
    this.#onEvent = onEvent;
    this.#isCorrectionFinal = !expectsPriceCorrection;
  }

  /** Sets the correction factor for guessed costs. Null means no correction. */
  setCorrection(factor: number | null): void {
    this.#correctionFactor = Math.min(maxCorrectionFactor, Math.max(1 / maxCorrectionFactor, factor ?? 1));
  }

  /** Reports the final cost. Call this when the run is over and all its calls are metered. */
  finalize(): void {
    this.#isCorrectionFinal = true;
    if (this.#usage.guessedUsd > 0) this.#emitUsage();
  }

  /**
   * Starts a call that may cost up to `maxUsd`. If the remaining budget is low, first waits for other calls to finish.
   */
  async startCall(maxUsd: number): Promise<MeteredCall> {
    let countedUsage = zeroUsage;
    const reservation = await this.#queue.reserve(maxUsd);
    const report = (usage: Usage): void => {
      const merged = mergeUsageByMax(countedUsage, usage);
      this.#usage = addUsage(this.#usage, subtractUsage(merged, countedUsage));
      countedUsage = merged;
      reservation.update(Math.max(0, maxUsd - merged.costUsd));
      this.#emitUsage();
    };
    return { report, end: reservation.release };
  }

  /** Returns the reason for rejecting the call, or null if it is allowed. */
  countCallAndCheckLimits(): string | null {
    const { costUsd } = this.#usage;
    this.#callCount += 1;
    if (this.#limitUsd !== null && costUsd >= this.#limitUsd)
      this.#rejection = {
        type: 'failed',
        reason: `the budget of ${formatUsd(this.#limitUsd)} is spent (${formatUsd(costUsd)})`,
      };
    else if (this.#callCount > this.#maxCalls) this.#rejection = turnLimitOutcome(this.#maxCalls);
    return this.#rejection?.reason ?? null;
  }

  /** If the meter rejected a call and the run failed, replaces the agent's failure reason with the meter's. */
  adjustOutcome<Outcome extends { readonly type: string }>(outcome: Outcome): Outcome | FailedOutcome {
    return outcome.type === 'failed' ? (this.#rejection ?? outcome) : outcome;
  }

  #emitUsage(): void {
    const { costUsd, guessedUsd, ...tokens } = this.#usage;
    const reportedUsd =
      costUsd - guessedUsd + guessedUsd * (this.#isCorrectionFinal ? this.#correctionFactor : 1 / maxCorrectionFactor);
    this.#onEvent({ type: 'usage', ...tokens, costUsd: this.#limitUsd === null ? null : reportedUsd });
  }
}

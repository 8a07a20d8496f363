import type { ExecutorEvent } from './executor.ts';

type Usage = Extract<ExecutorEvent, { type: 'usage' }>;

const zeroUsage: Usage = { type: 'usage', inputTokens: 0, outputTokens: 0, costUsd: null };

/** Adds up the usage of several runs of an agent. Each run reports its own totals. */
export class UsageTotals {
  #previousRunsUsage = zeroUsage;
  #currentRunUsage = zeroUsage;

  /** The cost of all runs so far, in USD; 0 if the executor does not report costs. */
  get spentUsd(): number {
    return sumUsage(this.#previousRunsUsage, this.#currentRunUsage).costUsd ?? 0;
  }

  /** Replaces the usage totals of the current run, and returns the totals of all runs. */
  update(usage: Usage): Usage {
    this.#currentRunUsage = usage;
    return { ...usage, ...sumUsage(this.#previousRunsUsage, usage) };
  }

  endRun(): void {
    this.#previousRunsUsage = sumUsage(this.#previousRunsUsage, this.#currentRunUsage);
    this.#currentRunUsage = zeroUsage;
  }
}

const sumUsage = (a: Usage, b: Usage): Usage => ({
  type: 'usage',
  inputTokens: a.inputTokens + b.inputTokens,
  outputTokens: a.outputTokens + b.outputTokens,
  costUsd: a.costUsd === null || b.costUsd === null ? (a.costUsd ?? b.costUsd) : a.costUsd + b.costUsd,
});

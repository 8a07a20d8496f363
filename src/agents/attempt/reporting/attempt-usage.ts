import type { AgentReport } from '../../../protocol/agent.ts';
import type { AttemptDetails } from '../../../protocol/values/attempt/attempt-details.ts';
import { modelPattern } from '../../../protocol/values/names.ts';
import type { ExecutorEvent } from '../../executors/executor.ts';

type Usage = Extract<ExecutorEvent, { type: 'usage' }>;

const zeroUsage: Usage = { type: 'usage', inputTokens: 0, outputTokens: 0, costUsd: null };

/** Adds up the usage of an attempt. An executor reports totals per agent run, and an attempt may have several runs. */
export class AttemptUsage {
  #previousRunsUsage = zeroUsage;
  #currentRunUsage = zeroUsage;

  /** The cost of the attempt so far, in USD; 0 if the executor does not report costs. */
  get spentUsd(): number {
    return sumUsage(this.#previousRunsUsage, this.#currentRunUsage).costUsd ?? 0;
  }

  /** Replaces the usage totals of the current run, and returns the totals of the whole attempt. */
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

/**
 * Reports an attempt's cost and models to the peer's core. Also reports when the agent's subscription quota falls below
 * the reserve (`planReservePercent`).
 */
export class UsageReporter {
  /** Null until an agent has reported a cost. */
  costUsd: number | null = null;
  /** The models used, in order of first use. */
  readonly models = new Set<string>();
  /** Whether the agent has reported how much of its subscription plan is used. */
  hasPlanUsage = false;
  #details: AttemptDetails = {};
  readonly #reservePercent: number;
  readonly #report: (report: AgentReport) => void;

  constructor(reservePercent: number, report: (report: AgentReport) => void) {
    this.#reservePercent = reservePercent;
    this.#report = report;
  }

  record(event: Extract<ExecutorEvent, { type: 'usage' | 'model' | 'plan' | 'extra-usage' }>): void {
    switch (event.type) {
      case 'usage':
        if (event.review !== undefined) this.reportDetails({ review: event.review });
        this.costUsd = event.costUsd;
        return;
      case 'model':
        // Validate the name: an agent can print anything, and the name is shown on GitHub.
        if (!modelPattern.test(event.name) || event.name === this.#details.model) return;
        this.models.add(event.name);
        return this.reportDetails({ model: event.name });
      case 'extra-usage':
        this.reportDetails({ extraUsage: true });
        // The core's limits are those of the attempt's main agent.
        if (event.isReview) return;
        this.#report({ type: 'extra-usage', until: event.resetsAt });
        return this.record({ type: 'plan', usedPercent: 100, resetsAt: event.resetsAt });
      case 'plan': {
        this.hasPlanUsage = true;
        const remainingPercent = Math.max(0, 100 - event.usedPercent);
        if (remainingPercent >= this.#reservePercent) return;
        const message = `${Math.floor(remainingPercent)}% of the plan is left, and planReservePercent keeps ${this.#reservePercent}% for you`;
        return this.#report({ type: 'reserve', until: event.resetsAt, why: { code: 'usage-limit', said: message } });
      }
    }
  }

  reportDetails(update: AttemptDetails): void {
    this.#details = { ...this.#details, ...update };
    this.#report({ type: 'details', details: this.#details });
  }
}

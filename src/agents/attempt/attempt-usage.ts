import type { AgentReport } from '../../protocol/agent.ts';
import type { AttemptDetails } from '../../protocol/values/attempt-details.ts';
import { modelPattern } from '../../protocol/values/names.ts';
import type { ExecutorEvent } from '../executors/executor.ts';

type Usage = Extract<ExecutorEvent, { type: 'usage' }>;

const nothing: Usage = { type: 'usage', inputTokens: 0, outputTokens: 0, costUsd: null };

/** Adds up the usage of an attempt. An executor reports the totals of one run, and an attempt may have several. */
export class AttemptUsage {
  #before = nothing;
  #now = nothing;

  /** The cost of the attempt so far, in USD; 0 if the executor does not report costs. */
  get spentUsd(): number {
    return sum(this.#before, this.#now).costUsd ?? 0;
  }

  /** Takes the totals of the current run, and returns those of the attempt. */
  add(usage: Usage): Usage {
    this.#now = usage;
    return { ...usage, ...sum(this.#before, usage) };
  }

  endRun(): void {
    this.#before = sum(this.#before, this.#now);
    this.#now = nothing;
  }
}

const sum = (a: Usage, b: Usage): Usage => ({
  type: 'usage',
  inputTokens: a.inputTokens + b.inputTokens,
  outputTokens: a.outputTokens + b.outputTokens,
  costUsd: a.costUsd === null || b.costUsd === null ? (a.costUsd ?? b.costUsd) : a.costUsd + b.costUsd,
});

/** Tells the core what an attempt uses: money, models, and its agent's plan. */
export class UsageReporter {
  /** Null until an agent has reported a cost. */
  costUsd: number | null = null;
  /** In the order in which they were used. */
  readonly models = new Set<string>();
  /** Whether the agent has said how much of its plan is left. */
  knowsPlan = false;
  #details: AttemptDetails = {};
  readonly #reservePercent: number;
  readonly #report: (report: AgentReport) => void;

  constructor(reservePercent: number, report: (report: AgentReport) => void) {
    this.#reservePercent = reservePercent;
    this.#report = report;
  }

  take(event: Extract<ExecutorEvent, { type: 'usage' | 'model' | 'plan' }>): void {
    switch (event.type) {
      case 'usage':
        if (event.review !== undefined) this.#tell({ review: event.review });
        this.costUsd = event.costUsd;
        return;
      case 'model':
        // An agent can print anything, and people read this on GitHub.
        if (!modelPattern.test(event.name) || event.name === this.#details.model) return;
        this.models.add(event.name);
        return this.#tell({ model: event.name });
      case 'plan': {
        this.knowsPlan = true;
        const leftPercent = Math.max(0, 100 - event.usedPercent);
        if (leftPercent >= this.#reservePercent) return;
        const said = `${Math.floor(leftPercent)}% of the plan is left, and planReservePercent keeps ${this.#reservePercent}% for you`;
        return this.#report({ type: 'reserve', until: event.resetsAt, why: { code: 'usage-limit', said } });
      }
    }
  }

  #tell(news: AttemptDetails): void {
    this.#details = { ...this.#details, ...news };
    this.#report({ type: 'details', details: this.#details });
  }
}

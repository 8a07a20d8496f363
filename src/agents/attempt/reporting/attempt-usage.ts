import type { AgentReport } from '../../../protocol/agent.ts';
import { usageLimitCause } from '../../../protocol/causes.ts';
import type { AttemptDetails } from '../../../protocol/values/attempt/attempt-details.ts';
import { familyOf } from '../../../protocol/values/attempt/model-family.ts';
import { modelPattern } from '../../../protocol/values/names.ts';
import type { ExecutorEvent } from '../../executors/executor.ts';
import type { Reserve } from '../../settings/attempt-settings.ts';

/**
 * Reports an attempt's cost and models to the peer's core. Also reports when the agent's subscription quota falls below
 * the reserve (`planReservePercent`).
 */
export class UsageReporter {
  /** Null until an agent has reported a cost. */
  costUsd: number | null = null;
  /** The models used, in order of first use. */
  readonly models = new Set<string>();
  /** Whether the agent has reported how much is used of a limit that applies to its model. */
  hasPlanUsage = false;
  #details: AttemptDetails = {};
  #runCount = 0;
  readonly #getReserve: () => Reserve;
  readonly #report: (report: AgentReport) => void;

  constructor(getReserve: () => Reserve, report: (report: AgentReport) => void) {
    this.#getReserve = getReserve;
    this.#report = report;
  }

  record(event: Extract<ExecutorEvent, { type: 'usage' | 'model' | 'plan' | 'extra-usage' | 'turn-finished' }>): void {
    switch (event.type) {
      case 'usage':
        if (event.review !== undefined) this.reportDetails({ review: event.review });
        this.costUsd = event.costUsd;
        if (event.inputTokens + event.outputTokens > 0)
          this.reportDetails({ tokens: Math.round(event.inputTokens + event.outputTokens) });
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
        this.#report({ type: 'extra-usage', until: event.resetsAt, ...(event.family && { family: event.family }) });
        return this.#keepReserve({ ...event, usedPercent: 100 });
      case 'plan': {
        const { resetsAt, family = null, minutes = null } = event;
        const usedPercent = Math.min(event.usedPercent, 100);
        if (resetsAt !== null)
          this.#report({ type: 'quota-window', window: { family, minutes, usedPercent, resetsAt } });
        return this.#keepReserve(event);
      }
      case 'turn-finished':
        return this.#report(event);
    }
  }

  #keepReserve({ usedPercent, resetsAt, family }: Omit<Extract<ExecutorEvent, { type: 'plan' }>, 'type'>): void {
    // Codex may log only the limit of a model that the attempt does not use.
    this.hasPlanUsage ||= !family || family === familyOf(this.#details.model)?.name;
    const remainingPercent = Math.max(0, 100 - usedPercent);
    const { percent, borrowedFrom } = this.#getReserve();
    if (remainingPercent >= percent) return;
    const setting = borrowedFrom === undefined ? 'planReservePercent' : `planReservePercent of ${borrowedFrom}`;
    const message = `${Math.floor(remainingPercent)}% of the plan is left, and ${setting} keeps ${percent}% for you`;
    const why = usageLimitCause(message, family ?? null);
    this.#report({ type: 'reserve', until: resetsAt, why, ...(borrowedFrom !== undefined && { isBorrowed: true }) });
  }

  countRun(): void {
    this.#runCount += 1;
    if (this.#runCount > 1) this.reportDetails({ runs: this.#runCount });
  }

  reportDetails(update: AttemptDetails): void {
    this.#details = { ...this.#details, ...update };
    this.#report({ type: 'details', details: this.#details });
  }
}

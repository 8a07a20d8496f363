import type { AgentReport } from '../../../protocol/agent.ts';
import type { Cause } from '../../../protocol/causes.ts';
import type { TaskKey } from '../../../protocol/values/ids.ts';
import { Limits } from '../../../protocol/values/limits.ts';

/**
 * The agent counts as broken once it has crashed on this many distinct tasks in a row. A single crash may be the task's
 * fault. A task and its retries count once.
 */
const failureThreshold = 2;

/**
 * Circuit breaker for this PC's agent. Without it, an agent that crashes within seconds would fail every task of the
 * mesh in a minute. A user has to fix the cause, so there is no timeout: `peer resume` or a restart resets the breaker.
 */
export class AgentHealth {
  readonly #crashedTasks = new Set<TaskKey>();
  /**
   * Tasks that crashed the agent before the last reset. Their further crashes are ignored, because the user has
   * confirmed that the agent works.
   */
  readonly #ignoredTasks = new Set<TaskKey>();
  #lastError = '';

  onReport(task: TaskKey, report: AgentReport): void {
    if (report.type !== 'failed' && report.type !== 'done') return;
    if (report.type === 'failed' && report.diedAtOnce === true) {
      if (this.#ignoredTasks.has(task)) return;
      this.#crashedTasks.add(task);
      this.#lastError = report.reason.slice(0, Limits.line);
    } else {
      this.#crashedTasks.clear();
    }
  }

  reset(): void {
    for (const task of this.#crashedTasks) this.#ignoredTasks.add(task);
    this.#crashedTasks.clear();
  }

  /** The reason why the agent counts as broken, or null while it seems to work. */
  get fault(): Cause | null {
    return this.#crashedTasks.size < failureThreshold ? null : { code: 'agent-fails', said: this.#lastError };
  }
}

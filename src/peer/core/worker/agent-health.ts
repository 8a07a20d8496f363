import type { AgentReport } from '../../../protocol/agent.ts';
import type { Cause } from '../../../protocol/causes.ts';
import type { TaskKey } from '../../../protocol/values/ids.ts';
import { Limits } from '../../../protocol/values/limits.ts';

/** A single failure may be the task's fault. Failures of two tasks in a row are not. A retry keeps its key. */
const tasksInARow = 2;

/**
 * Tracks whether this PC's agent works at all. An agent that fails within seconds would otherwise fail every task of
 * the mesh in a minute. Only `peer resume` and a restart clear this, because a person has to fix the cause.
 */
export class AgentHealth {
  readonly #died = new Set<TaskKey>();
  /** A person has said that the agent works, so these tasks are at fault. */
  readonly #excused = new Set<TaskKey>();
  #said = '';

  onReport(task: TaskKey, report: AgentReport): void {
    if (report.type !== 'failed' && report.type !== 'done') return;
    if (report.type === 'failed' && report.diedAtOnce === true) {
      if (this.#excused.has(task)) return;
      this.#died.add(task);
      this.#said = report.reason.slice(0, Limits.line);
    } else {
      this.#died.clear();
    }
  }

  excuse(): void {
    for (const task of this.#died) this.#excused.add(task);
    this.#died.clear();
  }

  /** Null while the agent seems to work. */
  get trouble(): Cause | null {
    return this.#died.size < tasksInARow ? null : { code: 'agent-fails', said: this.#said };
  }
}

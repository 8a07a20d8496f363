import type { LiveAgents } from '../../../src/peer/service.ts';
import type { AgentReport, Job } from '../../../src/protocol/agent.ts';
import type { CommitId, RunId } from '../../../src/protocol/values/ids.ts';

/** Agents that do nothing, so that only the mesh is measured. */
export class NoopAgents implements LiveAgents {
  readonly #workMs: number | null;
  readonly #onStart: (job: Job) => void;
  readonly #reports = new Map<RunId, (report: AgentReport) => void>();

  /** `workMs`: how long one works. Null = until it is stopped. */
  constructor(workMs: number | null, onStart: (job: Job) => void = () => {}) {
    this.#workMs = workMs;
    this.#onStart = onStart;
  }

  start(job: Job, report: (report: AgentReport) => void): void {
    this.#reports.set(job.run, report);
    this.#onStart(job);
    if (this.#workMs === null) return;
    const commit = job.task.id.slice(0, 40) as CommitId;
    setTimeout(() => report({ type: 'ready', step: 'push', commit, expectedTip: null }), this.#workMs);
  }

  publish(run: RunId): void {
    this.#end(run, { type: 'done', result: { branch: 'none', commit: null, pullRequest: null }, costUsd: null });
  }

  deliverNote(): void {}

  stop(run: RunId): void {
    this.#end(run, { type: 'stopped' });
  }

  onTaskEnded(): void {}

  fitness() {
    return { noAccess: null, warm: false };
  }

  readLog() {
    return Promise.resolve({ unavailable: 'no logs' });
  }

  close(): Promise<void> {
    return Promise.resolve();
  }

  #end(run: RunId, report: AgentReport): void {
    const tellCore = this.#reports.get(run);
    this.#reports.delete(run);
    if (tellCore !== undefined) setImmediate(() => tellCore(report));
  }
}

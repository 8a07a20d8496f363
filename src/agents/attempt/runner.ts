import { secrets } from '../../base/secrets/secrets.ts';
import { spawn } from '../../base/supervisor.ts';
import { markGit } from '../../git/git.ts';
import type {
  AgentReport,
  AgentRunner,
  Aptitude,
  Job,
  LogPiece,
  LogQuery,
  NoLog,
  PublishStep,
  StopReason,
} from '../../protocol/agent.ts';
import type { Repository } from '../../protocol/record.ts';
import type { RunId, TaskId } from '../../protocol/values/ids.ts';
import type { Note } from '../../protocol/values/notes.ts';
import type { ReviewNews } from '../../protocol/values/review.ts';
import { removeProjects } from '../../sandbox/processes/containers.ts';
import { ProcessTree } from '../../sandbox/processes/process-tree.ts';
import { endingOf, refused } from '../ending.ts';
import type { Executor } from '../executors/executor.ts';
import { reviewForOthers } from '../review/for-others.ts';
import type { GiveReview } from '../review/ports.ts';
import { type JobParts, partsOf } from './job-parts.ts';
import { JobRun } from './job-run.ts';
import type { AgentRunnerOptions } from './runner-options.ts';

/** How often to look for logs that are old, or too many. */
const pruneEveryMs = 3_600_000;

/**
 * Runs this PC's attempts. First it removes the folders and processes that an earlier process of this home left behind.
 */
export class Runner implements AgentRunner {
  readonly #parts: JobParts;
  readonly #jobs = new Map<RunId, { readonly job: JobRun; readonly ended: Promise<void> }>();
  #sweeping: Promise<void> | null = null;
  /** The reviews for other PCs that are under way. */
  readonly #reviews = new Map<Promise<ReviewNews>, AbortController>();
  #closing = false;
  #prunedAt = 0;

  constructor(options: AgentRunnerOptions) {
    this.#parts = partsOf(options);
    markGit(`${this.#parts.markPrefix}git`);
    spawn('cleaning up after the last run', () => this.#swept);
  }

  /** No job starts before the sweep has succeeded. If it fails, the next job tries it again. */
  get #swept(): Promise<void> {
    this.#sweeping ??= this.#sweep().catch((error: unknown) => {
      this.#sweeping = null;
      throw error;
    });
    return this.#sweeping;
  }

  start(job: Job, onReport: (report: AgentReport) => void): void {
    // All PCs of the mesh see the reports.
    const report = (told: AgentReport): void => onReport(secrets.hideIn(told));
    if (this.#closing || this.#jobs.has(job.run)) {
      const code = this.#closing ? 'draining' : 'other';
      setImmediate(() => report(refused({ code })));
      return;
    }
    const executor = this.#parts.next.find(({ name }) => name === job.agent) ?? this.#parts.executor;
    const run = new JobRun(job, { ...this.#parts, executor }, report);
    const ended = this.#run(run).then((ending) => {
      this.#jobs.delete(job.run);
      report(ending);
    });
    this.#jobs.set(job.run, { job: run, ended });
  }

  publish(run: RunId, step: PublishStep, validMs: number): void {
    this.#jobs.get(run)?.job.grant(step, validMs);
  }

  tell(run: RunId, note: Note): void {
    this.#jobs.get(run)?.job.notes.add(note);
  }

  stop(run: RunId, reason: StopReason): void {
    this.#jobs.get(run)?.job.stop(reason);
  }

  ended(): void {
    // The next start removes what cannot be removed now.
    spawn('removing clones', async () => {
      await this.#swept;
      await this.#parts.workspaces.clean();
      await this.#prune();
    });
  }

  aptitude(repository: Repository): Aptitude {
    return this.#parts.access.aptitude(repository);
  }

  /** Reads a piece of the log of an attempt on this PC. */
  readLog(query: LogQuery): Promise<LogPiece | NoLog> {
    return this.#parts.logs.read(query);
  }

  /** Reviews the work of another PC. */
  readonly review: GiveReview = (task, request, from, onNews, asked) => {
    const found = [this.#parts.executor, ...this.#parts.next].find(
      (one): one is Executor => !('reason' in one) && one.name === request.agent,
    );
    if (found === undefined || this.#closing || this.#reviews.size > 0) return null;
    const stop = new AbortController();
    const signal = AbortSignal.any([asked, stop.signal]);
    const review = this.#swept.then(() =>
      reviewForOthers(this.#parts, { task, request, from, executor: found, onNews, signal }),
    );
    this.#reviews.set(review, stop);
    return review.finally(() => this.#reviews.delete(review));
  };

  /** Stops every run. Resolves when nothing is left of them. */
  async close(): Promise<void> {
    this.#closing = true;
    for (const stop of this.#reviews.values()) stop.abort();
    for (const { job } of this.#jobs.values()) job.stop('superseded');
    await Promise.allSettled(this.#reviews.keys());
    await Promise.all([...this.#jobs.values()].map(({ ended }) => ended));
    await this.#sweeping?.catch(() => {});
    await this.#parts.warm.close();
  }

  async #run(run: JobRun) {
    try {
      await this.#swept;
      return await run.run();
    } catch (error) {
      return endingOf(error, null);
    }
  }

  async #sweep(): Promise<void> {
    // Supervisors kill what a dead peer left running. This kills the rest: git processes, and agents whose supervisor
    // was killed too.
    await new ProcessTree(this.#parts.markPrefix).kill();
    await removeProjects(this.#parts.markPrefix);
    await this.#parts.workspaces.sweep();
    await this.#prune();
    // No job has to wait for this.
    spawn('removing old setups', () => this.#parts.warm.prune());
    spawn('removing old mirrors', () => this.#parts.mirrors.prune());
  }

  /** Removes old logs, at most once an hour. A peer may run for months, so its start is not enough. */
  async #prune(): Promise<void> {
    if (this.#prunedAt > 0 && performance.now() - this.#prunedAt < pruneEveryMs) return;
    this.#prunedAt = performance.now();
    await this.#parts.logs.prune((task) => this.#parts.fateOf(task as TaskId) === 'open');
  }
}

import { secrets } from '../../base/secrets/secrets.ts';
import { every, spawnJob } from '../../base/supervisor.ts';
import { setGitProcessTag } from '../../git/git.ts';
import type {
  AgentReport,
  AgentRunner,
  Job,
  LogChunk,
  LogQuery,
  LogUnavailable,
  PublishStep,
  RepositoryFitness,
  StopReason,
} from '../../protocol/agent.ts';
import type { Repository } from '../../protocol/task/repository.ts';
import type { Note } from '../../protocol/values/attempt/notes.ts';
import type { ReviewUpdate } from '../../protocol/values/attempt/review.ts';
import type { RunId, TaskId } from '../../protocol/values/ids.ts';
import { removeComposeProjects } from '../../sandbox/processes/containers.ts';
import { ProcessTree } from '../../sandbox/processes/process-tree.ts';
import type { ReviewRequestHandler } from '../../view/review-ports.ts';
import { errorToAttemptResult, refusedResult } from '../attempt-result.ts';
import { createRunnerDeps, type RunnerDeps } from '../context/deps.ts';
import type { AgentRunnerOptions } from '../context/runner-options.ts';
import type { Executor } from '../executors/executor.ts';
import { reviewForPeer } from '../review/review-for-peer.ts';
import { allowsExtraSlot } from '../testing/extra-slot.ts';
import { Attempt } from './attempt.ts';

/** Minimum interval between log cleanups. */
const pruneIntervalMs = 3_600_000;
const cachePruneIntervalMs = 24 * 3_600_000;

/**
 * Runs this PC's attempts. At startup, it removes the folders and processes that a previous peer process left behind.
 */
export class Runner implements AgentRunner {
  readonly #deps: RunnerDeps;
  readonly #attempts = new Map<RunId, { readonly attempt: Attempt; readonly completion: Promise<void> }>();
  #cleanupPromise: Promise<void> | null = null;
  /** The reviews that this PC is currently running on behalf of other PCs. */
  readonly #reviews = new Map<Promise<ReviewUpdate>, AbortController>();
  #isClosing = false;
  #logsPrunedAt = 0;
  readonly #stopPruning = every('removing old caches', cachePruneIntervalMs, () => this.#pruneCaches());

  constructor(options: AgentRunnerOptions) {
    this.#deps = createRunnerDeps(options);
    setGitProcessTag(`${this.#deps.processTagPrefix}git`);
    spawnJob('cleaning up after the last run', () => this.#cleanupDone);
  }

  /**
   * Starts the startup cleanup unless it is running or has succeeded, and resolves on success. Every attempt awaits this
   * promise, so the next attempt retries a failed cleanup.
   */
  get #cleanupDone(): Promise<void> {
    this.#cleanupPromise ??= this.#cleanUpLeftovers().catch((error: unknown) => {
      this.#cleanupPromise = null;
      throw error;
    });
    return this.#cleanupPromise;
  }

  start(job: Job, onReport: (report: AgentReport) => void): void {
    // Redact secrets: every PC of the mesh sees the reports.
    const report = (unredacted: AgentReport): void => onReport(secrets.redactDeep(unredacted));
    if (this.#isClosing || this.#attempts.has(job.run)) {
      const code = this.#isClosing ? 'draining' : 'other';
      setImmediate(() => report(refusedResult({ code })));
      return;
    }
    const executor = this.#deps.extraExecutors.find(({ name }) => name === job.agent) ?? this.#deps.executor;
    const attempt = new Attempt(job, { ...this.#deps, executor }, report);
    const completion = this.#runAfterCleanup(attempt).then((result) => {
      this.#attempts.delete(job.run);
      report(result);
    });
    this.#attempts.set(job.run, { attempt, completion });
  }

  /** Lets the running attempt perform a publish step, by forwarding the leader's grant. */
  publish(runId: RunId, step: PublishStep, validMs: number): void {
    this.#attempts.get(runId)?.attempt.receiveGrant(step, validMs);
  }

  deliverNote(runId: RunId, note: Note): void {
    this.#attempts.get(runId)?.attempt.notes.add(note);
  }

  stop(runId: RunId, reason: StopReason): void {
    this.#attempts.get(runId)?.attempt.stop(reason);
  }

  onTaskEnded(): void {
    // If a clone cannot be removed now, the peer removes it at its next start.
    spawnJob('removing clones', async () => {
      await this.#cleanupDone;
      await this.#deps.workspaces.pruneRetained();
      await this.#pruneLogs();
    });
  }

  /**
   * Returns this PC's fitness for a repository: whether the PC can access the repository, and whether it already has a
   * mirror.
   */
  fitness(repository: Repository): RepositoryFitness {
    const { access, liveSettings } = this.#deps;
    const hasExtraSlot = allowsExtraSlot([repository], { ...this.#deps, ...liveSettings.current });
    return { ...access.fitness(repository), ...(!hasExtraSlot && { hasNoExtraSlot: true }) };
  }

  /** Reads a chunk of the log of an attempt on this PC. */
  readLog(query: LogQuery): Promise<LogChunk | LogUnavailable> {
    return this.#deps.logs.read(query);
  }

  /** Reviews the work of another PC. Returns null if this PC lacks the agent, is closing, or is already reviewing. */
  readonly review: ReviewRequestHandler = (task, request, requester, onUpdate, callerSignal) => {
    const executor = [this.#deps.executor, ...this.#deps.extraExecutors].find(
      (candidate): candidate is Executor => !('reason' in candidate) && candidate.name === request.agent,
    );
    if (executor === undefined || this.#isClosing || this.#reviews.size > 0) return null;
    const controller = new AbortController();
    const signal = AbortSignal.any([callerSignal, controller.signal]);
    const review = this.#cleanupDone.then(() =>
      reviewForPeer(this.#deps, { task, request, requester, executor, onUpdate, signal }),
    );
    this.#reviews.set(review, controller);
    return review.finally(() => this.#reviews.delete(review));
  };

  /** Stops all attempts and reviews. Resolves when they have ended and are cleaned up. */
  async close(): Promise<void> {
    this.#isClosing = true;
    this.#stopPruning();
    for (const controller of this.#reviews.values()) controller.abort();
    for (const { attempt } of this.#attempts.values()) attempt.stop('superseded');
    await Promise.allSettled(this.#reviews.keys());
    await Promise.all([...this.#attempts.values()].map(({ completion }) => completion));
    await this.#cleanupPromise?.catch(() => {});
    await this.#deps.workspaces.bases.close();
  }

  async #runAfterCleanup(attempt: Attempt) {
    try {
      await this.#cleanupDone;
      return await attempt.run();
    } catch (error) {
      return errorToAttemptResult(error, null);
    }
  }

  async #cleanUpLeftovers(): Promise<void> {
    // When a peer dies, the supervisor of each command kills that command's processes. Kill what remains: git
    // processes, and agents whose supervisor died too.
    await new ProcessTree(this.#deps.processTagPrefix).kill();
    await removeComposeProjects(this.#deps.processTagPrefix);
    await this.#deps.workspaces.cleanUpAfterCrash();
    await this.#pruneLogs();
    this.#pruneCaches();
  }

  /** Runs in the background: attempts need not wait for it. */
  #pruneCaches(): void {
    spawnJob('removing old warm checkouts', () => this.#deps.workspaces.bases.prune());
    spawnJob('removing unused tools', () => this.#deps.packages.prune());
    spawnJob('removing old mirrors', () => this.#deps.mirrors.prune());
  }

  /** Deletes old logs, at most once an hour. A peer may run for months, so pruning only at startup is not enough. */
  async #pruneLogs(): Promise<void> {
    if (this.#logsPrunedAt > 0 && performance.now() - this.#logsPrunedAt < pruneIntervalMs) return;
    this.#logsPrunedAt = performance.now();
    await this.#deps.logs.prune((task) => this.#deps.retentionStatusOf(task as TaskId) === 'open');
  }
}

import { messageOf } from '../../base/exit.ts';
import { spawn } from '../../base/supervisor.ts';
import type { Workspace } from '../../git/workspace/workspace.ts';
import type { PackedWork, SaveOptions } from '../../git/workspace/workspace-context.ts';
import type { AgentReport, Job } from '../../protocol/agent.ts';
import type { Checkpoint } from '../../protocol/checkpoint.ts';
import { type CommitId, wallMs } from '../../protocol/values/ids.ts';
import type { CheckpointFiles } from './files.ts';

export interface CheckpointerDeps extends Pick<SaveOptions, 'whileSuspended'> {
  readonly job: Job;
  readonly workspace: Workspace;
  /** The format of the session; null if the executor has no sessions. */
  readonly sessionKind: string | null;
  /** Returns the keys of the notes that the agent has acknowledged. */
  readonly acknowledgedKeys: () => readonly string[];
  readonly files: CheckpointFiles;
  readonly report: (report: AgentReport) => void;
  readonly log: (text: string) => void;
  readonly intervalMs: number;
}

/** Time limits for packing a checkpoint. Finished work may be large, and is worth a longer wait. */
const packTimeoutMs = 60_000;
const finalPackTimeoutMs = 10 * 60_000;

/** How often to check for a new commit of the agent. */
const headPollIntervalMs = 2_000;

/**
 * Saves an attempt's progress while its agent works: periodically, and after each commit of the agent. Creates one
 * checkpoint at a time, and none if nothing has changed. A failed checkpoint is logged, and the attempt continues.
 */
export class Checkpointer {
  readonly #deps: CheckpointerDeps;
  /** Identifies the content of the last checkpoint, so that unchanged work is not saved again. */
  #lastContent: string | null;
  #count = 0;
  /** Whether the finished work is saved, so that only publishing is left. */
  hasFinished = false;
  /** The checkpoint with all work up to the last call of `save`. Null if saving failed. */
  latest: Checkpoint | null;
  #inFlight: Promise<void> | null = null;
  #timers: readonly NodeJS.Timeout[] = [];
  #head: CommitId | null;

  constructor(deps: CheckpointerDeps) {
    const { job, workspace } = deps;
    this.#deps = deps;
    this.#lastContent = workspace.saved?.content ?? null;
    this.latest = workspace.saved && (job.saved?.checkpoint ?? null);
    this.#head = workspace.start;
  }

  start(): void {
    const { intervalMs } = this.#deps;
    this.#timers = [
      setInterval(() => this.#saveInBackground(), intervalMs),
      setInterval(
        () => spawn('looking for progress', () => this.#pollHead()),
        Math.min(headPollIntervalMs, intervalMs),
      ),
    ];
  }

  /** Stops automatic checkpoints. Resolves when the current one is complete. */
  async stop(): Promise<void> {
    for (const timer of this.#timers) clearInterval(timer);
    this.#timers = [];
    await this.#inFlight;
  }

  /**
   * Creates a checkpoint of `commit`, or of the current work. `finished` marks the final checkpoint, after which only
   * publishing is left.
   */
  async save(commit: CommitId | null = null, finished = false): Promise<void> {
    await this.#inFlight;
    if (!this.hasFinished) await this.#startSave(commit, finished);
  }

  #saveInBackground(): void {
    if (this.#inFlight === null && this.#timers.length > 0)
      spawn('saving progress', () => this.#startSave(null, false));
  }

  async #pollHead(): Promise<void> {
    if (this.#inFlight !== null) return;
    const head = await this.#deps.workspace.head().catch(() => null);
    if (head === null || head === this.#head || this.#inFlight !== null) return;
    this.#head = head;
    this.#saveInBackground();
  }

  #startSave(commit: CommitId | null, finished: boolean): Promise<void> {
    this.#inFlight = this.#packAndStore(commit, finished).finally(() => {
      this.#inFlight = null;
    });
    return this.#inFlight;
  }

  async #packAndStore(commit: CommitId | null, finished: boolean): Promise<void> {
    const { workspace, sessionKind, whileSuspended, log } = this.#deps;
    const saveOptions = { hasSession: sessionKind !== null, commit, finished, whileSuspended };
    try {
      // Do not use the job's signal: the last checkpoint is created after the job was stopped.
      const progress = await workspace.pack(
        saveOptions,
        AbortSignal.timeout(finished ? finalPackTimeoutMs : packTimeoutMs),
      );
      if (progress !== null) await this.#store(progress, finished).finally(progress.discard);
    } catch (error) {
      this.latest = null;
      this.#lastContent = null;
      log(`no checkpoint: ${messageOf(error)}`);
    }
  }

  /** Stores and reports the packed work. Skips unchanged content, unless the work is finished. */
  async #store(progress: PackedWork, finished: boolean): Promise<void> {
    const { file, content, commit, hasSession, sizeWithSessionBytes, secretInSession } = progress;
    const { job, workspace, sessionKind, acknowledgedKeys, files, report, log } = this.#deps;
    if (content === this.#lastContent && !finished) return;
    if (sizeWithSessionBytes !== null)
      log(`saved without the agent's session: with it, the checkpoint would have ${toMiB(sizeWithSessionBytes)} MiB`);
    if (secretInSession !== null) log(`saved without the agent's session, which contains ${secretInSession}`);
    const { blob, bytes } = await files.store(job.task.id, file);
    await workspace.recordCheckpoint(progress);
    this.#lastContent = content;
    this.#count += 1;
    this.hasFinished = finished;
    const session = hasSession ? sessionKind : null;
    const metadata = { number: this.#count, finished, session, at: wallMs(Date.now()) };
    const keys = acknowledgedKeys();
    const work = { blob, bytes, base: workspace.base.commit, commit, attempt: job.attempt };
    this.latest = { ...work, ...metadata, ...(keys.length > 0 && { heard: keys }) };
    report({ type: 'checkpoint', checkpoint: this.latest });
  }
}

const toMiB = (bytes: number): number => Math.ceil(bytes / 1024 / 1024);

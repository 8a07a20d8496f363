import { messageOf } from '../../base/exit.ts';
import { spawnJob } from '../../base/supervisor.ts';
import type { Workspace } from '../../git/workspace/workspace.ts';
import type { PackedWork, SaveOptions } from '../../git/workspace/workspace-context.ts';
import type { AgentReport, Job } from '../../protocol/agent.ts';
import type { Checkpoint } from '../../protocol/checkpoint.ts';
import { type CommitId, wallMs } from '../../protocol/values/ids.ts';
import type { CheckpointFiles } from './files.ts';

export interface CheckpointerDeps extends Pick<SaveOptions, 'whileSuspended'> {
  readonly job: Job;
  readonly workspace: Workspace;
  /** The name of the executor's session format. Null if the executor has no sessions. */
  readonly sessionFormat: string | null;
  /** Returns the keys of the user notes that the agent has acknowledged. */
  readonly acknowledgedNoteKeys: () => readonly string[];
  readonly hadSecrets: () => boolean;
  readonly files: CheckpointFiles;
  readonly report: (report: AgentReport) => void;
  readonly log: (text: string) => void;
  readonly intervalMs: number;
}

/** Timeout for packing an intermediate checkpoint. */
const packTimeoutMs = 60_000;
/** Timeout for packing finished work, which may be large and is worth a longer wait. */
const finalPackTimeoutMs = 10 * 60_000;

/** How often to check whether the agent has made a new commit. */
const headPollIntervalMs = 2_000;

/**
 * Saves an attempt's progress while its agent works: periodically, and after each commit of the agent. Creates one
 * checkpoint at a time, and none if nothing has changed. A failed checkpoint is logged, and the attempt continues.
 */
export class Checkpointer {
  readonly #deps: CheckpointerDeps;
  /** Identifies the content of the last checkpoint, so that unchanged work is not saved again. */
  #lastContentId: string | null;
  #checkpointCount = 0;
  /** Whether the finished work is saved, so that only publishing is left. */
  hasFinalCheckpoint = false;
  /** The checkpoint with all work up to the last call of `save`. Null if saving failed. */
  latestCheckpoint: Checkpoint | null;
  #saveInFlight: Promise<void> | null = null;
  #timers: readonly NodeJS.Timeout[] = [];
  #lastSeenHead: CommitId | null;

  constructor(deps: CheckpointerDeps) {
    const { job, workspace } = deps;
    this.#deps = deps;
    this.#lastContentId = workspace.restoredWork?.content ?? null;
    this.latestCheckpoint = workspace.restoredWork && (job.saved?.checkpoint ?? null);
    this.#lastSeenHead = workspace.startCommit;
  }

  start(): void {
    const { intervalMs } = this.#deps;
    this.#timers = [
      setInterval(() => this.#saveInBackground(), intervalMs),
      setInterval(
        () => spawnJob('looking for progress', () => this.#pollHead()),
        Math.min(headPollIntervalMs, intervalMs),
      ),
    ];
  }

  /** Stops automatic checkpoints. Resolves when the current one is complete. */
  async stop(): Promise<void> {
    for (const timer of this.#timers) clearInterval(timer);
    this.#timers = [];
    await this.#saveInFlight;
  }

  /**
   * Creates a checkpoint of `commit`, or of the current work. `isFinal` marks the last checkpoint, after which only
   * publishing is left. Only other finished work replaces that checkpoint, so a repair that fails loses nothing.
   */
  async save(commit: CommitId | null = null, isFinal = false): Promise<void> {
    await this.#saveInFlight;
    if (isFinal || !this.hasFinalCheckpoint) await this.#startSave(commit, isFinal);
  }

  #saveInBackground(): void {
    if (this.#saveInFlight === null && this.#timers.length > 0 && !this.hasFinalCheckpoint)
      spawnJob('saving progress', () => this.#startSave(null, false));
  }

  async #pollHead(): Promise<void> {
    if (this.#saveInFlight !== null) return;
    const head = await this.#deps.workspace.tree.readHeadCommit().catch(() => null);
    if (head === null || head === this.#lastSeenHead || this.#saveInFlight !== null) return;
    this.#lastSeenHead = head;
    this.#saveInBackground();
  }

  #startSave(commit: CommitId | null, isFinal: boolean): Promise<void> {
    this.#saveInFlight = this.#packAndStore(commit, isFinal).finally(() => {
      this.#saveInFlight = null;
    });
    return this.#saveInFlight;
  }

  async #packAndStore(commit: CommitId | null, isFinal: boolean): Promise<void> {
    const { workspace, sessionFormat, whileSuspended, log } = this.#deps;
    const saveOptions = { hasSession: sessionFormat !== null, commit, isFinished: isFinal, whileSuspended };
    try {
      // Do not use the job's abort signal: a job that has been stopped may still need to save its work.
      const packedWork = await workspace.packWork(
        saveOptions,
        AbortSignal.timeout(isFinal ? finalPackTimeoutMs : packTimeoutMs),
      );
      if (packedWork !== null) await this.#store(packedWork, isFinal).finally(packedWork.discard);
    } catch (error) {
      this.latestCheckpoint = null;
      this.#lastContentId = null;
      log(`no checkpoint: ${messageOf(error)}`);
    }
  }

  /** Stores and reports the packed work. Skips unchanged content, unless the work is finished. */
  async #store(packedWork: PackedWork, isFinal: boolean): Promise<void> {
    const { file, content, commit, hasSession, sizeWithSessionBytes, sessionSecretName } = packedWork;
    const { job, workspace, sessionFormat, acknowledgedNoteKeys, files, report, log } = this.#deps;
    if (content === this.#lastContentId && !isFinal) return;
    if (sizeWithSessionBytes !== null)
      log(`saved without the agent's session: with it, the checkpoint would have ${toMiB(sizeWithSessionBytes)} MiB`);
    if (sessionSecretName !== null) log(`saved without the agent's session, which contains ${sessionSecretName}`);
    const { blob, bytes } = await files.store(job.task.id, file);
    await workspace.recordCheckpoint(packedWork);
    this.#lastContentId = content;
    this.#checkpointCount += 1;
    this.hasFinalCheckpoint = isFinal;
    const session = hasSession ? sessionFormat : null;
    const metadata = { number: this.#checkpointCount, finished: isFinal, session, at: wallMs(Date.now()) };
    const keys = acknowledgedNoteKeys();
    const work = { blob, bytes, base: workspace.remoteBase, commit, attempt: job.attempt };
    this.latestCheckpoint = {
      ...work,
      ...metadata,
      ...(keys.length > 0 && { heard: keys }),
      ...(packedWork.hasOutput && { output: true }),
      ...(workspace.others.length > 0 && { with: workspace.others.map(({ id }) => id) }),
      ...(this.#deps.hadSecrets() && { hadSecrets: true }),
    };
    report({ type: 'checkpoint', checkpoint: this.latestCheckpoint });
  }
}

const toMiB = (bytes: number): number => Math.ceil(bytes / 1024 / 1024);

import { messageOf } from '../../base/exit.ts';
import { spawn } from '../../base/supervisor.ts';
import type { Workspace } from '../../git/workspace/workspace.ts';
import type { PackedWork, SaveOptions } from '../../git/workspace/workspace-parts.ts';
import type { AgentReport, Job } from '../../protocol/agent.ts';
import type { Checkpoint } from '../../protocol/checkpoint.ts';
import { type CommitId, wallMs } from '../../protocol/values/ids.ts';
import type { CheckpointFiles } from './files.ts';

export interface CheckpointerParts extends Pick<SaveOptions, 'whileSuspended'> {
  readonly job: Job;
  readonly workspace: Workspace;
  /** The format of the session; null if the executor has no sessions. */
  readonly sessionKind: string | null;
  /** The keys of the notes that the agent has heard. */
  readonly heard: () => readonly string[];
  readonly files: CheckpointFiles;
  readonly report: (report: AgentReport) => void;
  readonly note: (text: string) => void;
  readonly everyMs: number;
}

/** Time limits for packing a checkpoint. Finished work may be large, and is worth a longer wait. */
const packMs = 60_000;
const packFinishedMs = 10 * 60_000;

/** How often to check for a new commit of the agent. */
const lookEveryMs = 2_000;

/**
 * Saves an attempt's progress while its agent works: at an interval, and after each commit of the agent. It makes one
 * checkpoint at a time, and none if nothing has changed. If a checkpoint fails, the attempt continues, and the log says
 * why.
 */
export class Checkpointer {
  readonly #parts: CheckpointerParts;
  /** The content of the last checkpoint, which need not be saved again. */
  #last: string | null;
  #made = 0;
  /** Whether the finished work is saved, so that only publishing is left. */
  hasFinished = false;
  /** What contains all work up to the last call of `make`. Null if that could not be saved. */
  latest: Checkpoint | null;
  #making: Promise<void> | null = null;
  #timers: readonly NodeJS.Timeout[] = [];
  #head: CommitId | null;

  constructor(parts: CheckpointerParts) {
    const { job, workspace } = parts;
    this.#parts = parts;
    this.#last = workspace.saved?.content ?? null;
    this.latest = workspace.saved && (job.saved?.checkpoint ?? null);
    this.#head = workspace.start;
  }

  start(): void {
    const { everyMs } = this.#parts;
    this.#timers = [
      setInterval(() => this.#due(), everyMs),
      setInterval(() => spawn('looking for progress', () => this.#look()), Math.min(lookEveryMs, everyMs)),
    ];
  }

  /** Stops automatic checkpoints. Resolves when the current one is complete. */
  async stop(): Promise<void> {
    for (const timer of this.#timers) clearInterval(timer);
    this.#timers = [];
    await this.#making;
  }

  /**
   * Makes one more checkpoint, of the work as it is now, or of `commit`. If it is `finished`, only publishing is left,
   * and no other checkpoint follows.
   */
  async make(commit: CommitId | null = null, finished = false): Promise<void> {
    await this.#making;
    if (!this.hasFinished) await this.#begin(commit, finished);
  }

  #due(): void {
    if (this.#making === null && this.#timers.length > 0) spawn('saving progress', () => this.#begin(null, false));
  }

  async #look(): Promise<void> {
    if (this.#making !== null) return;
    const head = await this.#parts.workspace.head().catch(() => null);
    if (head === null || head === this.#head || this.#making !== null) return;
    this.#head = head;
    this.#due();
  }

  #begin(commit: CommitId | null, finished: boolean): Promise<void> {
    this.#making = this.#make(commit, finished).finally(() => {
      this.#making = null;
    });
    return this.#making;
  }

  async #make(commit: CommitId | null, finished: boolean): Promise<void> {
    const { workspace, sessionKind, whileSuspended, note } = this.#parts;
    const saving = { hasSession: sessionKind !== null, commit, finished, whileSuspended };
    try {
      // Not the job's own signal, because the last checkpoint is made after the job was stopped.
      const progress = await workspace.pack(saving, AbortSignal.timeout(finished ? packFinishedMs : packMs));
      if (progress !== null) await this.#keep(progress, finished).finally(progress.discard);
    } catch (error) {
      [this.latest, this.#last] = [null, null];
      note(`no checkpoint: ${messageOf(error)}`);
    }
  }

  /** Finished work is always saved, even if its content has not changed. */
  async #keep(progress: PackedWork, finished: boolean): Promise<void> {
    const { file, content, commit, hasSession, leftOutBytes, secretInSession } = progress;
    const { job, workspace, sessionKind, heard, files, report, note } = this.#parts;
    if (content === this.#last && !finished) return;
    if (leftOutBytes !== null)
      note(`saved without the agent's session: with it, the checkpoint would have ${inMiB(leftOutBytes)} MiB`);
    if (secretInSession !== null) note(`saved without the agent's session, which contains ${secretInSession}`);
    const { blob, bytes } = await files.keep(job.task.id, file);
    await workspace.noteSaved(progress);
    this.#last = content;
    this.#made += 1;
    this.hasFinished = finished;
    const session = hasSession ? sessionKind : null;
    const about = { number: this.#made, finished, session, at: wallMs(Date.now()) };
    const keys = heard();
    const work = { blob, bytes, base: workspace.base.commit, commit, attempt: job.attempt };
    this.latest = { ...work, ...about, ...(keys.length > 0 && { heard: keys }) };
    report({ type: 'checkpoint', checkpoint: this.latest });
  }
}

const inMiB = (bytes: number): number => Math.ceil(bytes / 1024 / 1024);

import { DiskSpaceMonitor, hasFilledDisk } from '../../../git/disk-space.ts';
import type { FetchResult } from '../../../git/workspace/workspace-context.ts';
import { createTestDeadline, type Deadline } from '../../../project/run/shell/shell.ts';
import { type AgentSetup, requireExecutables, setUpForAgent } from '../../testing/agent-setup/set-up.ts';
import { openProject, type Project } from '../../testing/project.ts';
import type { TestContext } from '../../testing/verifier.ts';

/** What the steps of one attempt share. Each part is made on first use, so that publishing alone installs nothing. */
export class Workbench {
  readonly context: TestContext;
  /** Aborted when the attempt is stopped, and when the disk is nearly full. */
  readonly signal: AbortSignal;
  readonly #mustTest: boolean;
  readonly #diskFull = new AbortController();
  #diskMonitor: DiskSpaceMonitor | null = null;
  #project: Project | null = null;
  #setup: AgentSetup | null = null;
  #fetch: Promise<FetchResult> | null = null;

  constructor(context: TestContext, mustTest: boolean) {
    this.context = context;
    this.signal = AbortSignal.any([context.signal, this.#diskFull.signal]);
    this.#mustTest = mustTest;
  }

  async getProject(): Promise<Project> {
    if (this.#project !== null) return this.#project;
    this.#project = await openProject(this.context);
    if (this.#mustTest) await requireExecutables(this.#project);
    return this.#project;
  }

  async getAgentSetup(): Promise<AgentSetup> {
    if (this.#setup !== null) return this.#setup;
    this.#setup = await setUpForAgent(await this.getProject());
    this.#diskMonitor = new DiskSpaceMonitor(this.context.workspace.executorDir, this.context.freeBytes);
    this.#diskMonitor.signal.addEventListener('abort', () => this.#diskFull.abort());
    return this.#setup;
  }

  /** The repository's commands have their own time, however little the agent has left. */
  createDeadline(): Deadline {
    return createTestDeadline(this.context.task.body.limits.idleMs, this.signal);
  }

  /** Starts to fetch the repository. Steps that follow each other at once share one fetch, which never rejects. */
  startFetch(): void {
    this.#fetch = this.fetch();
  }

  fetch(): Promise<FetchResult> {
    this.#fetch ??= this.context.workspace.refreshMirror(this.context.signal);
    return this.#fetch;
  }

  /** Somebody may push while an agent or the checks run. */
  async forgetFetch(): Promise<void> {
    await this.#fetch;
    this.#fetch = null;
  }

  /** Returns null while the disk has room. */
  async findFullDisk(): Promise<{ readonly reason: string; readonly isOwnFault: boolean } | null> {
    const reason = this.#diskMonitor?.abortReason ?? null;
    return reason === null
      ? null
      : { reason, isOwnFault: hasFilledDisk(await this.context.workspace.measureSizeBytes()) };
  }

  /** Ends what the agent has left running, before anything is published. */
  async closeAgentSandbox(): Promise<void> {
    this.#diskMonitor?.close();
    if (this.#setup !== null) await this.context.sandbox.close();
  }

  get isSetUp(): boolean {
    return this.#setup !== null;
  }

  async close(): Promise<void> {
    await this.closeAgentSandbox();
    await this.#fetch;
    await this.#project?.close();
  }
}

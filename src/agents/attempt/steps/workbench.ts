import type { FetchResult } from '../../../git/workspace/workspace-context.ts';
import { createTestDeadline, type Deadline } from '../../../project/run/shell/shell.ts';
import { type AgentSetup, requireExecutables, setUpForAgent } from '../../testing/agent-setup/set-up.ts';
import { openProject, type Project } from '../../testing/project.ts';
import type { TestContext } from '../../testing/verifier.ts';
import { DiskGuard, type FullDisk } from './disk-guard.ts';

/** What the steps of one attempt share. Each part is made on first use, so that publishing alone installs nothing. */
export class Workbench {
  readonly context: TestContext;
  /** Aborted when the attempt is stopped, and when the disk is nearly full. */
  readonly signal: AbortSignal;
  readonly #mustTest: boolean;
  readonly #diskFull = new AbortController();
  #diskGuard: DiskGuard | null = null;
  #fullDisk: Promise<FullDisk> | null = null;
  #project: Project | null = null;
  #setup: AgentSetup | null = null;
  #fetch: Promise<FetchResult> | null = null;
  #closing: Promise<void> | null = null;

  constructor(context: TestContext, mustTest: boolean) {
    this.context = context;
    this.signal = AbortSignal.any([context.signal, this.#diskFull.signal]);
    this.#mustTest = mustTest;
  }

  async getProject(): Promise<Project> {
    if (this.#project !== null) return this.#project;
    this.#diskGuard ??= new DiskGuard(this.context, () => this.#diskFull.abort());
    this.#project = await openProject(this.context);
    if (this.#mustTest) await requireExecutables(this.#project);
    return this.#project;
  }

  async getAgentSetup(): Promise<AgentSetup> {
    if (this.#setup !== null) return this.#setup;
    this.#setup = await setUpForAgent(await this.getProject());
    await this.#diskGuard?.markAgentStart();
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

  /** If the disk is nearly full, ends the attempt's processes and frees space, once. Otherwise returns null. */
  async relieveFullDisk(): Promise<FullDisk | null> {
    const guard = this.#diskGuard;
    const reason = guard?.reason ?? null;
    if (guard === null || reason === null) return null;
    this.#fullDisk ??= this.close().then(() => guard.relieve(reason));
    return this.#fullDisk;
  }

  /** Ends what the agent has left running, before anything is published. */
  async closeAgentSandbox(): Promise<void> {
    this.#diskGuard?.close();
    if (this.#setup !== null) await this.context.sandbox.close();
  }

  get isSetUp(): boolean {
    return this.#setup !== null;
  }

  close(): Promise<void> {
    this.#closing ??= this.#closeParts();
    return this.#closing;
  }

  async #closeParts(): Promise<void> {
    await this.closeAgentSandbox();
    await this.#fetch;
    await this.#project?.close();
  }
}

import { randomUUID } from 'node:crypto';
import { mkdtemp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { stripControlCharacters } from '../../base/lines.ts';
import { run } from '../../base/run.ts';
import { tryRemoveFolder } from '../../git/folders.ts';
import { maxSubjectBytes, type Obstacle } from '../../protocol/causes.ts';
import {
  formatElapsed,
  type LimitedExit,
  runWithTimeLimits,
  type TimeLimits,
} from '../../sandbox/limits/time-limits.ts';
import { agentEnvironment } from '../../sandbox/processes/environment.ts';
import { ProcessTree } from '../../sandbox/processes/process-tree.ts';
import { findExecutable } from '../../sandbox/processes/search-path.ts';
import type { OutputStream } from '../../sandbox/processes/supervised.ts';
import { suspend } from '../../sandbox/processes/suspend.ts';
import { type AttemptPaths, noSandbox, type Sandbox, sandboxHomeOf } from '../../sandbox/sandbox.ts';
import type { ProjectCommand } from '../ecosystems/ecosystem.ts';
import { FailureCollector, type FailureSummary } from './failures.ts';
import { ObstacleFinder } from './obstacles.ts';
import { Tail } from './tail.ts';

/** Characters of output to keep: enough to show the failure, and small enough for an agent's context. */
const maxTailLength = 8 * 1024;

/** Disables Python's bytecode cache, which goes stale if a file changes within the same second and keeps its size. */
const noBytecodeEnv = { PYTHONDONTWRITEBYTECODE: '1' };

export type CommandStage = 'install' | 'build' | 'test';

export interface CommandFailure {
  readonly stage: CommandStage;
  readonly command: string;
  /** Describes the exit, as a phrase that follows the command name: "ended with exit code 1". */
  readonly exitDescription: string;
  /** Exit code, or null if the command did not exit on its own. */
  readonly code: number | null;
  readonly tail: string;
  readonly failures: FailureSummary;
  /** What the sandbox denied, if the output mentions it. */
  readonly obstacle: Obstacle | null;
  /** A host that was blocked during an install. This may be unrelated to the failure, for example telemetry. */
  readonly suspectedObstacle: Obstacle | null;
}

export type ShellEvent = { readonly stage: CommandStage; readonly command: ProjectCommand } & (
  | { readonly type: 'started' }
  | { readonly type: 'output'; readonly line: string; readonly stream: OutputStream }
  | {
      readonly type: 'ended';
      readonly tookMs: number;
      readonly failure: CommandFailure | null;
      readonly hasLeftServers: boolean;
    }
);

export interface ShellOptions {
  readonly sandbox: Sandbox;
  readonly places: AttemptPaths;
  /** Prefix of the process tag of every process that this shell starts. */
  readonly tagPrefix: string;
  readonly onEvent: (event: ShellEvent) => void;
}

/** The remaining time limits for commands, and the signal that aborts them. */
export interface Deadline {
  readonly limits: () => TimeLimits;
  readonly signal: AbortSignal;
}

const setupTimeoutMs = 10 * 60_000;

/** Creates one deadline that all setup steps share. */
export function createSetupDeadline({ wallMs, idleMs }: TimeLimits, signal: AbortSignal): Deadline {
  const endsAt = performance.now() + Math.min(setupTimeoutMs, wallMs);
  // A limit of 0 would mean no limit.
  return { limits: () => ({ wallMs: Math.max(1, endsAt - performance.now()), idleMs }), signal };
}

/** The time limit of one test command. */
export const testTimeoutMs = 15 * 60_000;

/** Runs a repository's commands in one clone. The commands are untrusted, so they run in the sandbox. */
export class Shell {
  readonly #options: ShellOptions;
  /**
   * Background processes that the setup left running. They are suspended unless a command or an agent runs, because
   * they could change the clone while the peer reads it.
   */
  #servers: { readonly tree: ProcessTree; resume: () => void } | null = null;
  #tmp: string | null = null;

  constructor(options: ShellOptions) {
    this.#options = options;
  }

  get hasServers(): boolean {
    return this.#servers !== null;
  }

  get isConfined(): boolean {
    return this.#options.sandbox.name !== noSandbox.name;
  }

  /**
   * Runs a command. Returns null if it succeeds.
   * @throws the signal's reason if aborted.
   */
  async run(
    stage: CommandStage,
    command: ProjectCommand,
    deadline: Deadline,
    mayLeaveServers = false,
  ): Promise<CommandFailure | null> {
    // Only needed without a sandbox, which has its own /tmp. Keep the path short: a socket path is limited to 103
    // bytes.
    if (!this.isConfined) this.#tmp ??= await mkdtemp(join(tmpdir(), 'peer-'));
    return this.withServers(() => this.#run(stage, command, deadline, mayLeaveServers));
  }

  async #run(
    stage: CommandStage,
    command: ProjectCommand,
    { limits: currentLimits, signal }: Deadline,
    mayLeaveServers: boolean,
  ) {
    const { sandbox, places, tagPrefix, onEvent } = this.#options;
    const processTag = `${tagPrefix}${randomUUID()}`;
    const limits = currentLimits();
    const startedAt = performance.now();
    onEvent({ type: 'started', stage, command });
    const confined = await sandbox.confine(
      {
        file: '/bin/sh',
        args: ['-c', `PATH="$PWD/.venv/bin:$PATH"\n${command.line}`],
        cwd: join(places.clone, command.folder),
        // Without CI=true, some tools prompt for input or start in watch mode.
        env: { ...agentEnvironment(this.#tmp ?? '/tmp'), CI: 'true', ...noBytecodeEnv },
        mark: processTag,
        stdin: '/dev/null',
        mayLeaveServers,
      },
      { readable: [], writable: [], hosts: [] },
      places,
    );
    const tail = new Tail(maxTailLength);
    const failures = new FailureCollector();
    const obstacles = new ObstacleFinder(() => sandbox.blockedHosts());
    let hasEnded = false;
    const exit = await runWithTimeLimits(confined, limits, signal, (line, stream) => {
      if (hasEnded) return;
      // Strip the clone's path so outputs are comparable: without a sandbox, the base commit is tested at another path.
      for (const reader of [failures, obstacles])
        reader.push(stripControlCharacters(line).replaceAll(places.clone, ''));
      tail.push(line);
      onEvent({ type: 'output', stage, command, line, stream });
    });
    hasEnded = true;
    const hasLeftServers = exit.type === 'exited' && exit.hasLeftServers === true;
    if (hasLeftServers) this.#servers = { tree: new ProcessTree(processTag), resume: () => {} };
    if (exit.type === 'interrupted') throw signal.reason;
    const blockedHost =
      stage === 'install' ? sandbox.blockedHosts().find((host) => host.length <= maxSubjectBytes) : undefined;
    const exitDescription = describeFailedExit(exit, limits);
    const failure: CommandFailure | null =
      exitDescription === null
        ? null
        : {
            stage,
            command: command.name,
            exitDescription: exitDescription,
            code: exit.type === 'exited' ? exit.code : null,
            tail: tail.text,
            failures: failures.end(),
            obstacle: this.isConfined ? await obstacles.find(confined.visible ?? [], sandboxHomeOf(places)) : null,
            suspectedObstacle: blockedHost === undefined ? null : { code: 'blocked-host', subject: blockedHost },
          };
    onEvent({ type: 'ended', stage, command, tookMs: performance.now() - startedAt, failure, hasLeftServers });
    return failure;
  }

  /** Resumes the suspended servers while `action` runs. */
  async withServers<T>(action: () => Promise<T>): Promise<T> {
    this.#servers?.resume();
    try {
      return await action();
    } finally {
      if (this.#servers !== null) this.#servers.resume = await suspend(this.#servers.tree);
    }
  }

  /** Stops the servers and removes temporary files. The shell remains usable. */
  async cleanUp(): Promise<void> {
    await this.#servers?.tree.kill();
    this.#servers = null;
    if (this.#tmp !== null) await tryRemoveFolder(this.#tmp);
    this.#tmp = null;
  }
}

function describeFailedExit(exit: Exclude<LimitedExit, { type: 'interrupted' }>, limits: TimeLimits): string | null {
  switch (exit.type) {
    case 'exited':
      return exit.code === 0 ? null : `ended with ${exit.signal ?? `exit code ${exit.code}`}`;
    case 'not-started':
      return `could not run: ${exit.reason}`;
    case 'over-time':
      return `was stopped after ${formatElapsed(limits.wallMs)}`;
    case 'silent':
      return `was stopped after ${formatElapsed(limits.idleMs)} without output`;
  }
}

/** Whether the command's executable is available. Also asks the shell, to cover builtins. Runs no file of the clone. */
export async function canRun(
  { program, substituteCheck, folder }: ProjectCommand,
  clone: string,
  extraPath: readonly string[],
): Promise<boolean> {
  if (program === null) return true;
  const folders = [join(clone, folder, '.venv', 'bin'), ...extraPath, ...(process.env.PATH ?? '').split(delimiter)];
  if ((await findExecutable(folders, program)) !== null) return true;
  return !(await run('/bin/sh', ['-c', `command -v ${program} || ${substituteCheck ?? 'false'}`], { cwd: '/' })).failed;
}

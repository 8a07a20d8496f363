import { randomUUID } from 'node:crypto';
import { mkdtemp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { printable } from '../../base/lines.ts';
import { run } from '../../base/run.ts';
import { removeLeftover } from '../../git/folders.ts';
import { maxSubjectBytes, type Obstacle } from '../../protocol/causes.ts';
import { inWords, type LimitedExit, runLimited, type TimeLimits } from '../../sandbox/limits/limited.ts';
import { agentEnvironment } from '../../sandbox/processes/environment.ts';
import { ProcessTree } from '../../sandbox/processes/process-tree.ts';
import { programIn } from '../../sandbox/processes/search-path.ts';
import type { OutputStream } from '../../sandbox/processes/supervised.ts';
import { suspend } from '../../sandbox/processes/suspend.ts';
import { homeIn, noSandbox, type Places, type Sandbox } from '../../sandbox/sandbox.ts';
import type { ProjectCommand } from '../ecosystems/ecosystem.ts';
import { FailureCollector, type Failures } from './failures.ts';
import { ObstacleFinder } from './obstacles.ts';
import { Tail } from './tail.ts';

/** In characters: enough to see what fails, and short enough for an agent's context. */
const tailLength = 8 * 1024;

/** Python takes its cached bytecode for current if a file keeps its size and is changed within the same second. */
const noBytecode = { PYTHONDONTWRITEBYTECODE: '1' };

export type Stage = 'install' | 'build' | 'test';

export interface Failure {
  readonly stage: Stage;
  readonly command: string;
  /** Words that follow the command's name: "ended with exit code 1". */
  readonly how: string;
  /** Null if it did not end by itself. */
  readonly code: number | null;
  readonly tail: string;
  readonly failures: Failures;
  /** What the sandbox has denied, if the output names it. */
  readonly obstacle: Obstacle | null;
  /** A host that an install has asked for in vain. It may only have been for statistics. */
  readonly suspect: Obstacle | null;
}

export type ShellEvent = { readonly stage: Stage; readonly command: ProjectCommand } & (
  | { readonly type: 'started' }
  | { readonly type: 'output'; readonly line: string; readonly stream: OutputStream }
  | {
      readonly type: 'ended';
      readonly tookMs: number;
      readonly failure: Failure | null;
      readonly hasLeftServers: boolean;
    }
);

export interface ShellOptions {
  readonly sandbox: Sandbox;
  readonly places: Places;
  /** All its processes have a mark that starts with this. */
  readonly markPrefix: string;
  readonly onEvent: (event: ShellEvent) => void;
}

/** How long commands may still run. */
export interface Deadline {
  readonly limits: () => TimeLimits;
  readonly signal: AbortSignal;
}

const setupMs = 10 * 60_000;

/** All steps of a setup share their time. */
export function setupDeadline({ wallMs, idleMs }: TimeLimits, signal: AbortSignal): Deadline {
  const endsAt = performance.now() + Math.min(setupMs, wallMs);
  // A limit of 0 would mean no limit.
  return { limits: () => ({ wallMs: Math.max(1, endsAt - performance.now()), idleMs }), signal };
}

/** The time limit of one test command. */
export const testMs = 15 * 60_000;

/** Runs the commands of a repository in one clone. A stranger or an agent may have written them, so they are confined. */
export class Shell {
  readonly #options: ShellOptions;
  /**
   * What a setup has left running. It is suspended unless a command or an agent runs: it could change the clone while the
   * peer reads it.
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

  /** Returns null if the command succeeds. @throws the signal's reason. */
  async run(
    stage: Stage,
    command: ProjectCommand,
    deadline: Deadline,
    mayLeaveServers = false,
  ): Promise<Failure | null> {
    // A sandbox has a /tmp of its own. The path must be short, because that of a socket may have only 103 bytes.
    if (!this.isConfined) this.#tmp ??= await mkdtemp(join(tmpdir(), 'peer-'));
    return this.withServers(() => this.#run(stage, command, deadline, mayLeaveServers));
  }

  async #run(stage: Stage, command: ProjectCommand, { limits: limitsNow, signal }: Deadline, mayLeaveServers: boolean) {
    const { sandbox, places, markPrefix, onEvent } = this.#options;
    const [mark, limits, startedAt] = [`${markPrefix}${randomUUID()}`, limitsNow(), performance.now()];
    onEvent({ type: 'started', stage, command });
    const confined = await sandbox.confine(
      {
        file: '/bin/sh',
        args: ['-c', `PATH="$PWD/.venv/bin:$PATH"\n${command.line}`],
        cwd: join(places.clone, command.folder),
        // Without CI, some programs ask questions or wait for changes instead of ending.
        env: { ...agentEnvironment(this.#tmp ?? '/tmp'), CI: 'true', ...noBytecode },
        mark,
        stdin: '/dev/null',
        mayLeaveServers,
      },
      { readable: [], writable: [], hosts: [] },
      places,
    );
    const [tail, failures] = [new Tail(tailLength), new FailureCollector()];
    const obstacles = new ObstacleFinder(() => sandbox.blockedHosts());
    let hasEnded = false;
    const exit = await runLimited(confined, limits, signal, (line, stream) => {
      if (hasEnded) return;
      // Without a sandbox, the base is tested at another path.
      for (const reader of [failures, obstacles]) reader.push(printable(line).replaceAll(places.clone, ''));
      tail.push(line);
      onEvent({ type: 'output', stage, command, line, stream });
    });
    hasEnded = true;
    const hasLeftServers = exit.type === 'exited' && exit.hasLeftServers === true;
    if (hasLeftServers) this.#servers = { tree: new ProcessTree(mark), resume: () => {} };
    if (exit.type === 'interrupted') throw signal.reason;
    const blocked =
      stage === 'install' ? sandbox.blockedHosts().find((host) => host.length <= maxSubjectBytes) : undefined;
    const failed = howItFailed(exit, limits);
    const failure: Failure | null =
      failed === null
        ? null
        : {
            stage,
            command: command.name,
            how: failed,
            code: exit.type === 'exited' ? exit.code : null,
            tail: tail.text,
            failures: failures.end(),
            obstacle: this.isConfined ? await obstacles.find(confined.visible ?? [], homeIn(places)) : null,
            suspect: blocked === undefined ? null : { code: 'blocked-host', subject: blocked },
          };
    onEvent({ type: 'ended', stage, command, tookMs: performance.now() - startedAt, failure, hasLeftServers });
    return failure;
  }

  async withServers<T>(action: () => Promise<T>): Promise<T> {
    this.#servers?.resume();
    try {
      return await action();
    } finally {
      if (this.#servers !== null) this.#servers.resume = await suspend(this.#servers.tree);
    }
  }

  /** Ends the servers, and removes temporary files. The shell can still be used afterwards. */
  async clear(): Promise<void> {
    await this.#servers?.tree.kill();
    this.#servers = null;
    if (this.#tmp !== null) await removeLeftover(this.#tmp);
    this.#tmp = null;
  }
}

function howItFailed(exit: Exclude<LimitedExit, { type: 'interrupted' }>, limits: TimeLimits): string | null {
  switch (exit.type) {
    case 'exited':
      return exit.code === 0 ? null : `ended with ${exit.signal ?? `exit code ${exit.code}`}`;
    case 'not-started':
      return `could not run: ${exit.reason}`;
    case 'over-time':
      return `was stopped after ${inWords(limits.wallMs)}`;
    case 'silent':
      return `was stopped after ${inWords(limits.idleMs)} without output`;
  }
}

/** Whether this PC has the command's program. Asks the shell, which has commands of its own. Runs no file of the clone. */
export async function canRun(
  { program, substitute, folder }: ProjectCommand,
  clone: string,
  path: readonly string[],
): Promise<boolean> {
  if (program === null) return true;
  const folders = [join(clone, folder, '.venv', 'bin'), ...path, ...(process.env.PATH ?? '').split(delimiter)];
  if ((await programIn(folders, program)) !== null) return true;
  return !(await run('/bin/sh', ['-c', `command -v ${program} || ${substitute ?? 'false'}`], { cwd: '/' })).failed;
}

import { randomUUID } from 'node:crypto';
import { mkdtemp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { EvidenceLimits, LimitError } from '../../../base/evidence-limits.ts';
import { cleanUp } from '../../../base/files/remove.ts';
import { stripControlCharacters } from '../../../base/lines.ts';
import { run } from '../../../base/processes/run.ts';
import type { ProjectCommand } from '../../../ecosystems/ecosystem.ts';
import type { CheckCause } from '../../../protocol/check-causes.ts';
import { awakeTime } from '../../../sandbox/limits/awake-clock.ts';
import {
  formatElapsed,
  runWithTimeLimits,
  type TimedCommandExit,
  type TimeLimits,
} from '../../../sandbox/limits/time-limits.ts';
import { buildAgentEnvironment } from '../../../sandbox/processes/environment.ts';
import { findExecutable, listUsableFolders } from '../../../sandbox/processes/search-path.ts';
import { findProcessTree } from '../../../sandbox/processes/supervised.ts';
import { type AttemptPaths, noSandbox, type Sandbox, sandboxHomeOf } from '../../../sandbox/sandbox.ts';
import type { CommandFailure, CommandStage, TestCount } from '../../results.ts';
import { toLimitCause } from '../../results.ts';
import { OutputReader } from '../output/output-reader.ts';
import { ObstacleFinder } from './obstacles.ts';
import { Servers } from './servers.ts';

export interface CommandResult {
  readonly failure: CommandFailure | null;
  readonly tests: TestCount | null;
  /** What it has printed with `::set-output`, which older workflows use in place of `GITHUB_OUTPUT`. */
  readonly outputs: Readonly<Record<string, string>>;
}

export type ShellEvent = { readonly stage: CommandStage; readonly command: ProjectCommand } & (
  | { readonly type: 'started' }
  | { readonly type: 'output'; readonly line: string }
  | {
      readonly type: 'ended';
      readonly durationMs: number;
      readonly failure: CommandFailure | null;
      readonly tests: TestCount | null;
      /** Whether background processes of the command, such as servers, are still running. */
      readonly hasLeftServers: boolean;
    }
);

export interface ShellOptions {
  readonly sandbox: Sandbox;
  readonly paths: AttemptPaths;
  /**
   * Prefix of the process tags. A tag identifies all processes of one command, so that they can be found and killed.
   */
  readonly tagPrefix: string;
  readonly onEvent: (event: ShellEvent) => void;
  /** Set for commands that run beside an agent, and must not slow it down. */
  readonly hasLowPriority?: boolean | undefined;
}

/**
 * With autogroups, Linux shares the CPU equally among sessions, and each command has its own: see sched(7). The kernel
 * accepts one change of an autogroup in 100 ms.
 */
const lowerPriorityScript = `{
  renice -n 15 -p $$
  for try in 1 2 3; do [ ! -w /proc/self/autogroup ] || echo 15 > /proc/self/autogroup && break; sleep 0.1; done
} > /dev/null 2>&1
`;

/** Tests are known to pass only with what CI or a terminal sets, so add nothing else without need. */
const buildCheckEnvironment = (tmpDir: string): Record<string, string> => ({
  // A service may lack this, and `glob -c` needs a shell.
  SHELL: '/bin/sh',
  ...buildAgentEnvironment(tmpDir),
  // `tput` fails without a known terminal, and programs change their output for `dumb`.
  TERM: 'xterm',
  // Otherwise some tools prompt for input, or start in watch mode.
  CI: 'true',
  TZ: 'UTC',
  // Bytecode goes stale if a file changes within a second and keeps its size, so only installers write it.
  PYTHONDONTWRITEBYTECODE: '1',
  // Nx would hide the output of the tasks that pass, and so their counts.
  NX_DEFAULT_OUTPUT_STYLE: 'static',
});

/** A time budget for one or more commands: the remaining time limits, and the signal that aborts the commands. */
export interface Deadline {
  /** `timeoutMs` replaces the default time of one command. It does not extend an end that several commands share. */
  readonly remainingLimits: (timeoutMs?: number) => TimeLimits;
  readonly signal: AbortSignal;
  /** Keys of failure lines. Once a command has printed them all, its time is up. */
  readonly awaitedFailures?: readonly string[] | undefined;
}

export const setupTimeoutMs = 30 * 60_000;

/** Returns a deadline that ends `limitMs` from now at the latest. It leaves at least 1 ms, even after its end. */
export function limitDeadline(deadline: Deadline, limitMs: number): Deadline {
  const endsAt = awakeTime.now() + limitMs;
  const remainingLimits = (timeoutMs?: number): TimeLimits => {
    const { wallMs, idleMs } = deadline.remainingLimits(timeoutMs);
    return { wallMs: Math.max(1, Math.min(wallMs, endsAt - awakeTime.now())), idleMs };
  };
  return { ...deadline, remainingLimits };
}

/** Creates one deadline that all setup steps share. */
export const createSetupDeadline = (limits: TimeLimits, signal: AbortSignal): Deadline =>
  limitDeadline({ remainingLimits: () => limits, signal }, Math.min(setupTimeoutMs, limits.wallMs));

export const testTimeoutMs = 15 * 60_000;

/** Gives each command its own time. A command that was given more than the default may also be silent for that long. */
export const createTestDeadline = (idleMs: number, signal: AbortSignal): Deadline => ({
  remainingLimits: (wallMs = testTimeoutMs) => ({ wallMs, idleMs: wallMs > testTimeoutMs ? wallMs : idleMs }),
  signal,
});

/** Runs a repository's commands in one clone. The commands are untrusted, so they run in the sandbox. */
export class Shell {
  hasRunCommands = false;
  /** The hosts that the sandbox has blocked during commands that have passed. */
  readonly toleratedHosts = new Set<string>();
  /** The dependencies whose install scripts npm has skipped, in the order of its warnings. */
  readonly skippedScripts: string[] = [];
  readonly #options: ShellOptions;
  readonly #servers = new Servers();
  #tempDir: string | null = null;

  constructor(options: ShellOptions) {
    this.#options = options;
  }

  get hasServers(): boolean {
    return this.#servers.count > 0;
  }

  get isConfined(): boolean {
    return this.#options.sandbox.name !== noSandbox.name;
  }

  /**
   * Runs a command. Returns null if it succeeds. With `mayLeaveServers`, its background processes keep running
   * afterwards.
   * @throws the signal's reason if aborted.
   */
  async run(
    stage: CommandStage,
    command: ProjectCommand,
    deadline: Deadline,
    mayLeaveServers = false,
  ): Promise<CommandFailure | null> {
    return (await this.runCheck(stage, command, deadline, mayLeaveServers)).failure;
  }

  /** Like `run`, and also counts the tests. */
  async runCheck(
    stage: CommandStage,
    command: ProjectCommand,
    deadline: Deadline,
    mayLeaveServers = false,
  ): Promise<CommandResult> {
    // A sandbox has its own /tmp, so a temp folder is needed only for unconfined commands. Keep the path short: a Unix
    // socket path is limited to 103 bytes.
    if (!this.isConfined) this.#tempDir ??= await mkdtemp(join(tmpdir(), 'peer-'));
    this.hasRunCommands = true;
    return this.#servers.during(this.#options.sandbox, (sandbox) =>
      this.#run(sandbox, stage, command, deadline, mayLeaveServers),
    );
  }

  async #run(
    sandbox: Sandbox,
    stage: CommandStage,
    command: ProjectCommand,
    { remainingLimits: getRemainingLimits, signal, awaitedFailures }: Deadline,
    mayLeaveServers: boolean,
  ): Promise<CommandResult> {
    const { paths, tagPrefix, onEvent, hasLowPriority } = this.#options;
    const renice = hasLowPriority ? lowerPriorityScript : '';
    const processTag = `${tagPrefix}${randomUUID()}`;
    const limits = { ...getRemainingLimits() };
    const [startedAt, startedAtMs] = [awakeTime.now(), Date.now()];
    onEvent({ type: 'started', stage, command });
    const confinedCommand = await sandbox.confine(
      {
        file: '/bin/sh',
        args: ['-c', `${renice}PATH="$PWD/.venv/bin:$PATH"\n${command.line}`],
        cwd: join(paths.clone, command.folder),
        env: buildCheckEnvironment(this.#tempDir ?? '/tmp'),
        processTag,
        stdin: '/dev/null',
        mayLeaveServers,
      },
      { readablePaths: [], writablePaths: [], hosts: [] },
      paths,
    );
    const obstacleFinder = new ObstacleFinder(() => sandbox.blockedHosts());
    const reader = new OutputReader([paths.clone, sandbox.toSandboxPath(paths.clone, paths)], (line) => {
      obstacleFinder.push(stripControlCharacters(line).replaceAll(paths.clone, ''));
      onEvent({ type: 'output', stage, command, line });
    });
    const unroutableDials = await sandbox.countUnroutableDials?.();
    let hasEnded = false;
    const exit = await runWithTimeLimits(confinedCommand, limits, signal, (line) => {
      if (hasEnded) return;
      reader.push(line);
      if (awaitedFailures?.every((key) => reader.hasFailure(key)))
        limits.wallMs = Math.min(limits.wallMs, awakeTime.now() - startedAt);
    });
    hasEnded = true;
    const hasLeftServers = exit.type === 'exited' && exit.hasLeftServers === true;
    if (hasLeftServers) this.#servers.add(findProcessTree(processTag));
    if (exit.type === 'interrupted') throw signal.reason;
    reader.readReports(paths.clone, startedAtMs);
    const { tests, endsInFailure, failureLineCount, summary, excerpt, outputs, skippedScripts } = reader.end();
    this.skippedScripts.push(...skippedScripts);
    // A pipe or `|| true` loses the runner's exit code.
    const reportsFailures = (stage === 'test' || stage === 'check') && endsInFailure;
    const exitDescription =
      describeFailedExit(exit, limits) ??
      (reportsFailures ? 'reported failed tests, although its exit code was 0' : null);
    const failure: CommandFailure | null =
      exitDescription === null
        ? null
        : {
            stage,
            command: command.name,
            ...((stage === 'install' || stage === 'build') && { folder: command.folder }),
            exitDescription,
            exitCode: exit.type === 'exited' ? exit.code : null,
            ...(failureLineCount > EvidenceLimits.failureLines.max && {
              exceededLimit: toLimitCause(new LimitError('failureLines', command.name)),
            }),
            ...(exit.type === 'exited' && exit.exceededLimit && { exceededLimit: exit.exceededLimit }),
            tail: excerpt,
            summary,
            obstacle: this.isConfined
              ? await obstacleFinder.find(confinedCommand.visiblePaths ?? [], sandboxHomeOf(paths))
              : null,
            blockedHosts: sandbox.blockedHosts().filter((host) => /^[\w.:[\]-]{1,100}$/.test(host)),
            missingRoute:
              unroutableDials === (await sandbox.countUnroutableDials?.())
                ? null
                : { code: 'no-route', subject: command.name },
          };
    if (failure === null) for (const host of sandbox.blockedHosts()) this.toleratedHosts.add(host);
    onEvent({
      type: 'ended',
      stage,
      command,
      durationMs: awakeTime.now() - startedAt,
      failure,
      tests,
      hasLeftServers,
    });
    return { failure, tests, outputs };
  }

  /** See `Servers.during`. */
  withServersResumed<T>(sandbox: Sandbox, action: (sandbox: Sandbox) => Promise<T>): Promise<T> {
    return this.#servers.during(sandbox, action);
  }

  /** Returns a function that stops the servers that start from now on. */
  markServers(): () => Promise<void> {
    const earlierCount = this.#servers.count;
    return () => this.#servers.stop(earlierCount);
  }

  /** Stops the servers and removes temporary files. The shell remains usable. */
  async cleanUp(): Promise<void> {
    await this.#servers.stop();
    if (this.#tempDir !== null) await cleanUp(this.#tempDir);
    this.#tempDir = null;
  }
}

const describeLimit = ({ code, subject }: CheckCause): string =>
  code === 'memory-limit'
    ? `this PC's memory limit of ${subject}`
    : `this PC's limit of ${subject} processes and threads`;

function describeFailedExit(
  exit: Exclude<TimedCommandExit, { type: 'interrupted' }>,
  limits: TimeLimits,
): string | null {
  switch (exit.type) {
    case 'exited':
      if (exit.code === 0) return null;
      if (exit.exceededLimit) return `was stopped at ${describeLimit(exit.exceededLimit)}`;
      return `ended with ${exit.signal ?? `exit code ${exit.code}`}`;
    case 'not-started':
      return `could not run: ${exit.reason}`;
    case 'over-time':
      return `was stopped after ${formatElapsed(limits.wallMs)}`;
    case 'silent':
      return `was stopped after ${formatElapsed(limits.idleMs)} without output`;
  }
}

/**
 * Whether the command's executable is on PATH, is a shell builtin or has a substitute. Never executes a file from the
 * clone.
 */
export async function canRun(
  { program, substituteCheck, folder }: ProjectCommand,
  clone: string,
  extraPath: readonly string[],
  isConfined: boolean,
): Promise<boolean> {
  if (program === null) return true;
  const folders = [
    join(clone, folder, '.venv', 'bin'),
    ...extraPath,
    ...listUsableFolders(process.env.PATH, isConfined),
  ];
  if ((await findExecutable(folders, program)) !== null) return true;
  const env = { ...process.env, PATH: folders.slice(1).join(delimiter) };
  return !(await run('/bin/sh', ['-c', `command -v ${program} || ${substituteCheck ?? 'false'}`], { cwd: '/', env }))
    .failed;
}

import { type ChildProcess, fork } from 'node:child_process';
import { existsSync } from 'node:fs';
import { basename, isAbsolute, resolve as resolvePath } from 'node:path';
import { fileURLToPath } from 'node:url';
import { findNodeExecutable } from '../../base/processes/node-executable.ts';
import { type Spare, Spares } from '../../base/processes/spares.ts';
import { isLinux } from '../../base/systems/linux.ts';
import { HostFaultError } from '../host-fault-error.ts';
import type { ProcessLimits } from '../limits/limits.ts';
import { prepareSystemdScope } from '../limits/scope.ts';
import { ComposeProjectVariable, composeProjectName, noteEngineAccess } from './containers.ts';
import type { CommandExit } from './exit.ts';
import { resolveInstalledFile } from './install-snapshot.ts';
import { resolveNodePath } from './node-path.ts';
import { openOutputReader } from './output/reader.ts';
import type { OutputMessage, OutputStream, OutputTransport } from './output/transport.ts';
import { ProcessTree } from './process-tree.ts';
import { listProcesses, processKeyOf } from './processes.ts';
import type { SupervisorMessage, SupervisorRequest } from './supervisor.ts';

/**
 * A command to run under a supervisor: a helper process that enforces limits and kills everything that the command
 * started.
 */
export interface SupervisedCommand {
  readonly file: string;
  readonly args: readonly string[];
  readonly cwd: string;
  /** The complete environment of the command. The supervisor adds `processTag` to it. */
  readonly env: Readonly<Record<string, string>>;
  /**
   * An unguessable id that all processes of the command inherit in their environment. When the command ends, every
   * process that carries the id is killed.
   */
  readonly processTag: string;
  /**
   * Path of the file or named pipe to use as stdin. Must be writable, because the supervisor first opens it read-write.
   */
  readonly stdin: string;
  /** Path of a file that the command gets as file descriptor 3, opened for reading. */
  readonly thirdFile?: string;
  /** Called once the sandbox has made its mounts, or the command has ended without that. See `announceStart`. */
  readonly onMounted?: () => void;
  /** The host paths that the command's sandbox exposes. */
  readonly visiblePaths?: readonly string[];
  /** Resource limits. By default there are none. */
  readonly limits?: ProcessLimits;
  /**
   * Whether the command may leave servers (background processes) running after it succeeds. The caller must then kill
   * them with `findProcessTree`.
   */
  readonly mayLeaveServers?: boolean;
  /** Defaults to `pipes` on Linux, and to `sockets` elsewhere. */
  readonly outputTransport?: OutputTransport;
  /** A longer line on stdout is delivered in pieces. Defaults to the limit of `LineSplitter`. */
  readonly maxStdoutLineLength?: number;
}

export interface SupervisedProcess {
  /**
   * Resolves when all processes have exited and all output has been delivered. Does not wait for the background
   * processes that `mayLeaveServers` allows.
   */
  readonly done: Promise<CommandExit>;
  /** Kills the whole process tree and waits for `done`. */
  kill(): Promise<void>;
}

const mountedLine = '[mesh:mounted]';

/** Returns the shell code that a sandbox runs before the command, which makes `supervise` call `onMounted`. */
export const announceStart = ({ onMounted }: SupervisedCommand): string =>
  onMounted === undefined ? '' : `echo '${mountedLine}' >&2\n`;

const supervisorPath = fileURLToPath(
  new URL(import.meta.url.endsWith('.ts') ? './supervisor.ts' : './supervisor.js', import.meta.url),
);

/** A supervisor's limit of processes includes those that the user had when it started, so it must not get old. */
const maxSupervisorAgeMs = 60_000;

/** Starting Node for each command would cost more than a small command itself. */
const spareSupervisors = new Spares<Supervisor>();

/** The processes of each running command, as its supervisor has last reported them. */
const reportedRuns = new Map<Supervisor, { readonly processTag: string; readonly processKeys: readonly string[] }>();

/**
 * Returns the tree of all commands whose tags start with `tagPrefix`. It includes processes that show no tag, if a
 * supervisor has reported them.
 */
export const findProcessTree = (tagPrefix: string): ProcessTree =>
  new ProcessTree(tagPrefix, () => {
    const runs = [...reportedRuns.values()].filter(({ processTag }) => processTag.startsWith(tagPrefix));
    const reportedKeys = new Set(runs.flatMap(({ processKeys }) => processKeys));
    return listProcesses(tagPrefix).map((info) =>
      reportedKeys.has(processKeyOf(info)) ? { ...info, isTagged: true } : info,
    );
  });

/** The peer's side of a supervisor process. */
class Supervisor implements Spare {
  readonly #process: ChildProcess;
  readonly #startedAt = performance.now();
  /** Resolves with a reason once the process has exited or failed to start, and its last message has arrived. */
  readonly #exitReason: Promise<string>;

  constructor() {
    const supervisor = fork(resolveInstalledFile(supervisorPath), [], {
      stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
      // Pass an empty environment: any process that the agent starts can read its supervisor's environment.
      env: {},
      cwd: '/',
      execPath: findNodeExecutable(),
      execArgv: [],
      // Ctrl-C in the peer's terminal must reach only the peer.
      detached: true,
    });
    this.#process = supervisor;
    this.#exitReason = new Promise((resolve) => {
      supervisor.on('error', ({ message }) => resolve(message));
      // The exit event may precede the last messages. All messages have arrived once the IPC channel is closed.
      const disconnected = new Promise<void>((resolve) => supervisor.once('disconnect', resolve));
      supervisor.once('exit', (code, signal) => {
        resolve(disconnected.then(() => `its supervisor ended (${signal ?? `exit code ${code}`})`));
      });
    });
  }

  get isOpen(): boolean {
    return this.#process.connected && performance.now() - this.#startedAt < maxSupervisorAgeMs;
  }

  setIdle(isIdle: boolean): void {
    for (const handle of [this.#process, this.#process.channel]) isIdle ? handle?.unref() : handle?.ref();
  }

  end(): void {
    if (this.#process.connected) this.#process.disconnect();
  }

  /** Runs a command. Calls `onFree` if this supervisor can run another one afterwards. */
  run(
    request: Extract<SupervisorRequest, { type: 'start' }>,
    onOutput: (message: OutputMessage) => void,
    onFree: () => void,
  ) {
    const { promise: outcome, resolve } = Promise.withResolvers<CommandExit>();
    let exit: CommandExit | null = null;
    let isOver = false;
    const onMessage = (message: SupervisorMessage): void => {
      if (message.type === 'output') return onOutput(message);
      if (message.type === 'members') {
        reportedRuns.set(this, { processTag: request.mark, processKeys: message.processKeys });
        return;
      }
      if (message.type !== 'empty') {
        exit = message;
        if (message.type === 'exited' && message.hasLeftServers) resolve(message);
        return;
      }
      isOver = true;
      reportedRuns.delete(this);
      this.#process.off('message', onMessage);
      resolve(exit ?? { type: 'not-started', reason: 'it cannot be killed' });
      if (message.isReusable && this.isOpen) onFree();
      else this.end();
    };
    this.#process.on('message', onMessage);
    const afterDeath = this.#exitReason.then(async (reason): Promise<CommandExit> => {
      // After this command's end, the report belongs to the supervisor's next command.
      if (!isOver) {
        // The supervisor was killed before it could clean up, so kill the remaining processes here.
        await findProcessTree(request.mark).kill();
        reportedRuns.delete(this);
      }
      return exit ?? { type: 'not-started', reason };
    });
    this.#send(request);
    return { outcome: Promise.race([outcome, afterDeath]), kill: () => isOver || this.#send({ type: 'kill' }) };
  }

  #send(message: SupervisorRequest): void {
    // The callback swallows the error if the supervisor has just exited; the exit handler deals with that.
    if (this.#process.connected) this.#process.send(message, () => {});
  }
}

/** Starts a supervisor for a command that will follow soon, so that the command does not wait for Node to start. */
export function prepareSupervisor(limits: ProcessLimits): void {
  const key = JSON.stringify(limits);
  if (!spareSupervisors.has(key)) spareSupervisors.put(new Supervisor(), key);
}

/**
 * Starts a command under a supervisor. `onLine` receives each output line with known secrets redacted.
 * @throws HostFaultError if the executable or Node is missing.
 */
export async function supervise(
  command: SupervisedCommand,
  onLine: (line: string, stream: OutputStream) => void,
): Promise<SupervisedProcess> {
  const { limits = null } = command;
  assertExecutableExists(basename(command.file), command.file);
  // The supervisor needs Node too.
  resolveNodePath();
  noteEngineAccess(command);
  const scope = limits && (await prepareSystemdScope(limits, command.env));
  let { onMounted } = command;
  const reportMounted = (): void => {
    onMounted?.();
    onMounted = undefined;
  };
  const transport = command.outputTransport ?? (isLinux ? 'pipes' : 'sockets');
  const output = await openOutputReader(transport, command.maxStdoutLineLength, (line, stream) =>
    onMounted !== undefined && line === mountedLine ? reportMounted() : onLine(line, stream),
  );
  const key = JSON.stringify(limits);
  const supervisor = spareSupervisors.take(key) ?? new Supervisor();
  const { outcome, kill } = supervisor.run(
    {
      type: 'start',
      line: [...(scope?.commandPrefix ?? []), command.file, ...command.args],
      env: { [ComposeProjectVariable]: composeProjectName(command.processTag), ...command.env, ...scope?.env },
      cwd: resolvePath(command.cwd),
      mark: command.processTag,
      stdin: resolvePath(command.stdin),
      thirdFile: command.thirdFile ?? null,
      output: output.request,
      limits,
      slice: scope?.slice ?? null,
      mayLeaveServers: command.mayLeaveServers === true,
    },
    output.onRelayed,
    () => spareSupervisors.put(supervisor, key),
  );
  const done = outcome.then(async (exit) => {
    await output.finish(exit);
    reportMounted();
    return exit;
  });
  return {
    done,
    kill: async () => {
      kill();
      await done;
    },
  };
}

/**
 * Throws HostFaultError if the executable is missing. A user or an update may remove it while the peer runs, which is
 * not the task's fault.
 */
export function assertExecutableExists(name: string, file: string): void {
  if (!isAbsolute(file) || existsSync(file)) return;
  const fix = `install ${name} again, then restart the peer`;
  throw new HostFaultError({ code: 'no-executor', fixes: [fix] }, `${name} is gone from this PC: ${fix}`);
}

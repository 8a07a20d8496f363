import { type ChildProcess, fork } from 'node:child_process';
import { closeSync, constants, existsSync, openSync } from 'node:fs';
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { basename, isAbsolute, join } from 'node:path';
import { setImmediate as nextRead, setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { LineSplitter } from '../../base/lines.ts';
import { findNodeExecutable } from '../../base/node-executable.ts';
import { run } from '../../base/run.ts';
import { secrets } from '../../base/secrets/secrets.ts';
import { HostFaultError } from '../host-fault-error.ts';
import type { ProcessLimits } from '../limits/limits.ts';
import { prepareSystemdScope } from '../limits/scope.ts';
import { ComposeProjectVariable, composeProjectName } from './containers.ts';
import type { CommandExit } from './exit.ts';
import { resolveInstalledFile } from './install-snapshot.ts';
import { ProcessTree } from './process-tree.ts';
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
  /** The host paths that the command's sandbox exposes. */
  readonly visiblePaths?: readonly string[];
  /** Resource limits. By default there are none. */
  readonly limits?: ProcessLimits;
  /**
   * Whether the command may leave servers (background processes) running after it succeeds. The caller must then kill
   * them by process tag.
   */
  readonly mayLeaveServers?: boolean;
}

export type OutputStream = 'stdout' | 'stderr';

export interface SupervisedProcess {
  /**
   * Resolves when all processes have exited and all output has been delivered. Does not wait for the background
   * processes that `mayLeaveServers` allows.
   */
  readonly done: Promise<CommandExit>;
  /** Kills the whole process tree and waits for `done`. */
  kill(): Promise<void>;
}

const supervisorPath = fileURLToPath(
  new URL(import.meta.url.endsWith('.ts') ? './supervisor.ts' : './supervisor.js', import.meta.url),
);

let pipesFolder: string | null = null;

/**
 * Sets the folder for the named pipes that carry command output. The default, TMPDIR, is unsuitable for a long-running
 * peer, because the system may remove it.
 */
export function setPipesFolder(folder: string): void {
  pipesFolder = folder;
}

/** The command will inherit the supervisor's stdout and stderr. */
async function startSupervisor() {
  const execPath = findNodeExecutable();
  assertExecutableExists('Node', execPath);
  const parentDir = pipesFolder ?? tmpdir();
  await mkdir(parentDir, { recursive: true, mode: 0o700 });
  const folder = await mkdtemp(join(parentDir, 'output-'));
  try {
    const stdoutPath = join(folder, 'stdout');
    const stderrPath = join(folder, 'stderr');
    await makePipes(stdoutPath, stderrPath);
    const [stdout, stdoutWriteFd] = openPipe(stdoutPath);
    const [stderr, stderrWriteFd] = openPipe(stderrPath);
    const supervisor = fork(resolveInstalledFile(supervisorPath), [], {
      stdio: ['ignore', stdoutWriteFd, stderrWriteFd, 'ipc'],
      // Pass an empty environment: any process that the agent starts can read its supervisor's environment.
      env: {},
      execPath,
      execArgv: [],
      // Ctrl-C in the peer's terminal must reach only the peer.
      detached: true,
    });
    // Subscribe now, because the supervisor may exit before this function returns.
    const exitReason = awaitSupervisorExit(supervisor);
    for (const fd of [stdoutWriteFd, stderrWriteFd]) closeSync(fd);
    return { supervisor, exitReason, stdout, stderr };
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

/**
 * Starts a command under its own supervisor. `onLine` receives each output line with known secrets redacted.
 * @throws HostFaultError if the executable or Node is missing.
 */
export async function supervise(
  command: SupervisedCommand,
  onLine: (line: string, stream: OutputStream) => void,
): Promise<SupervisedProcess> {
  const { limits = null } = command;
  assertExecutableExists(basename(command.file), command.file);
  const scope = limits && (await prepareSystemdScope(limits, command.env));
  const { supervisor, exitReason, stdout, stderr } = await startSupervisor();
  const drainFunctions = [
    readLines(stdout, (line) => onLine(line, 'stdout')),
    readLines(stderr, (line) => onLine(line, 'stderr')),
  ];
  const outcome = awaitOutcome(supervisor, exitReason, command.processTag);
  send(supervisor, {
    type: 'start',
    line: [...(scope?.commandPrefix ?? []), command.file, ...command.args],
    env: { [ComposeProjectVariable]: composeProjectName(command.processTag), ...command.env, ...scope?.env },
    cwd: command.cwd,
    mark: command.processTag,
    stdin: command.stdin,
    limits,
    slice: scope?.slice ?? null,
    mayLeaveServers: command.mayLeaveServers === true,
  });
  const done = outcome.then(async (exit) => {
    await Promise.all(drainFunctions.map((drain) => drain(exit.type === 'exited' && exit.hasLeftServers === true)));
    return exit;
  });
  return {
    done,
    kill: async () => {
      send(supervisor, { type: 'kill' });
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

function awaitOutcome(supervisor: ChildProcess, exitReason: Promise<string>, processTag: string): Promise<CommandExit> {
  let exit: CommandExit | null = null;
  let isTreeEmpty = false;
  const { promise: exitLeavingServersRunning, resolve } = Promise.withResolvers<CommandExit>();
  supervisor.on('message', (message: SupervisorMessage) => {
    if (message.type === 'empty') isTreeEmpty = true;
    else exit = message;
    if (message.type === 'exited' && message.hasLeftServers) resolve(message);
  });
  const exitAfterCleanup = exitReason.then(async (reason): Promise<CommandExit> => {
    // The supervisor was killed before it could clean up, so kill the remaining processes here.
    if (!isTreeEmpty) await new ProcessTree(processTag).kill();
    return exit ?? { type: 'not-started', reason };
  });
  return Promise.race([exitLeavingServersRunning, exitAfterCleanup]);
}

/** Resolves with a reason once the supervisor has exited or failed to start, and its last message has arrived. */
function awaitSupervisorExit(supervisor: ChildProcess): Promise<string> {
  return new Promise((resolve) => {
    supervisor.once('error', ({ message }) => resolve(message));
    // The exit event may precede the last messages. All messages have arrived once the IPC channel is closed.
    const disconnected = new Promise<void>((resolve) => supervisor.once('disconnect', resolve));
    supervisor.once('exit', (code, signal) => {
      resolve(disconnected.then(() => `its supervisor ended (${signal ?? `exit code ${code}`})`));
    });
  });
}

function send(supervisor: ChildProcess, message: SupervisorRequest): void {
  // The callback swallows the error if the supervisor has just exited; the exit handler deals with that.
  if (supervisor.connected) supervisor.send(message, () => {});
}

const drainTimeoutMs = 500;

/**
 * Creates named pipes for a command's output. Node's own child streams are sockets, on which a shell's `> /dev/stderr`
 * fails.
 */
async function makePipes(...paths: readonly string[]): Promise<void> {
  const { failed, stderr, reason } = await run('mkfifo', ['-m', '600', ...paths]);
  if (failed) throw new Error(`no pipes for the agent's output: ${stderr || reason}`);
}

/** Returns the read end and the write descriptor. The write end is in blocking mode, because the agent inherits it. */
function openPipe(path: string): readonly [Socket, number] {
  const reader = new Socket({ fd: openSync(path, constants.O_RDONLY | constants.O_NONBLOCK), writable: false });
  reader.on('error', () => {});
  return [reader, openSync(path, constants.O_WRONLY)];
}

/**
 * Starts reading lines, and returns a function that waits for the remaining output. The wait ends at EOF, or after a
 * timeout if a surviving process holds the pipe open. With `keepOpen`, reading continues afterwards, so that a
 * background server does not die of SIGPIPE.
 */
function readLines(reader: Socket, onLine: (line: string) => void): (keepOpen: boolean) => Promise<void> {
  const splitter = new LineSplitter((line) => onLine(secrets.redactRegistered(line)));
  reader.on('data', (chunk) => splitter.write(chunk));
  const closed = new Promise<void>((resolve) => reader.once('close', () => resolve()));
  return async (keepOpen) => {
    await Promise.race([closed, sleep(drainTimeoutMs, undefined, { ref: false })]);
    // On a busy PC, the timeout may fire before the remaining output has been read.
    await nextRead();
    if (keepOpen) return;
    reader.destroy();
    splitter.end();
  };
}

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
import type { FromSupervisor, ToSupervisor } from './supervisor.ts';

export interface SupervisedCommand {
  readonly file: string;
  readonly args: readonly string[];
  readonly cwd: string;
  /** The complete environment. The process tag is added to it. */
  readonly env: Readonly<Record<string, string>>;
  /** The process tag: an unguessable id of the run. When the run ends, every process that carries it is killed. */
  readonly mark: string;
  /** Path of the file or named pipe to use as stdin. */
  readonly stdin: string;
  /** The host paths that the command's sandbox exposes. */
  readonly visible?: readonly string[];
  /** Default: none. */
  readonly limits?: ProcessLimits;
  /**
   * If true and the command succeeds, its background processes keep running. The caller must kill them by process tag.
   */
  readonly mayLeaveServers?: boolean;
}

export type OutputStream = 'stdout' | 'stderr';

export interface SupervisedProcess {
  /** Resolves when all processes except permitted servers have exited and all output has been delivered. */
  readonly done: Promise<CommandExit>;
  /** Kills the whole process tree and waits for `done`. */
  kill(): Promise<void>;
}

const supervisorPath = fileURLToPath(
  new URL(import.meta.url.endsWith('.ts') ? './supervisor.ts' : './supervisor.js', import.meta.url),
);

/** A supervisor that has no command yet. The command will inherit its stdout and stderr. */
interface IdleSupervisor {
  readonly supervisor: ChildProcess;
  /** Resolves with a reason once the supervisor has exited or failed to start, and its last message has arrived. */
  readonly ended: Promise<string>;
  readonly stdout: Socket;
  readonly stderr: Socket;
}

let preparedSupervisor: Promise<IdleSupervisor> | null = null;
let pipesFolder: string | null = null;

/**
 * Sets the folder for output pipes. TMPDIR is unsuitable, because the system may remove it while a peer runs. A peer
 * also empties its own temporary folder at each start.
 */
export function setPipesFolder(folder: string): void {
  pipesFolder = folder;
}

/** Starts a supervisor ahead of the next command, to hide Node's startup time. */
export function prepareSupervisor(): void {
  preparedSupervisor ??= startSupervisor();
  // Ignore errors: the next command retries and reports them.
  preparedSupervisor.catch(() => {});
}

/** Stops the supervisor from `prepareSupervisor` if no command has used it. */
export async function stopPreparedSupervisor(): Promise<void> {
  const unused = await takePrepared();
  if (unused !== null) stopIdleSupervisor(unused);
}

function stopIdleSupervisor({ supervisor, stdout, stderr }: IdleSupervisor): void {
  if (supervisor.connected) supervisor.disconnect();
  for (const output of [stdout, stderr]) output.destroy();
}

/** Takes the prepared supervisor. Returns null if there is none or if it has exited. */
async function takePrepared(): Promise<IdleSupervisor | null> {
  const prepared = preparedSupervisor;
  preparedSupervisor = null;
  const idle = (await prepared?.catch(() => null)) ?? null;
  if (idle === null) return null;
  const { connected, exitCode, signalCode } = idle.supervisor;
  if (connected && exitCode === null && signalCode === null) return idle;
  stopIdleSupervisor(idle);
  return null;
}

async function startSupervisor(): Promise<IdleSupervisor> {
  const execPath = findNodeExecutable();
  assertExecutableExists('Node', execPath);
  const parent = pipesFolder ?? tmpdir();
  await mkdir(parent, { recursive: true, mode: 0o700 });
  const folder = await mkdtemp(join(parent, 'output-'));
  try {
    const out = join(folder, 'stdout');
    const err = join(folder, 'stderr');
    await makePipes(out, err);
    const [stdout, toStdout] = openPipe(out);
    const [stderr, toStderr] = openPipe(err);
    const supervisor = fork(resolveInstalledFile(supervisorPath), [], {
      stdio: ['ignore', toStdout, toStderr, 'ipc'],
      // Pass an empty environment: any process that the agent starts can read its supervisor's environment.
      env: {},
      execPath,
      execArgv: [],
      // Ctrl-C in the peer's terminal must reach only the peer.
      detached: true,
    });
    // Subscribe now, because the supervisor may exit before this function returns.
    const ended = awaitSupervisorExit(supervisor);
    for (const fd of [toStdout, toStderr]) closeSync(fd);
    return { supervisor, ended, stdout, stderr };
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
  const { supervisor, ended, stdout, stderr } = (await takePrepared()) ?? (await startSupervisor());
  const drainFunctions = [
    readLines(stdout, (line) => onLine(line, 'stdout')),
    readLines(stderr, (line) => onLine(line, 'stderr')),
  ];
  const outcome = awaitOutcome(supervisor, ended, command.mark);
  send(supervisor, {
    type: 'start',
    line: [...(scope?.line ?? []), command.file, ...command.args],
    env: { [ComposeProjectVariable]: composeProjectName(command.mark), ...command.env, ...scope?.env },
    cwd: command.cwd,
    mark: command.mark,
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

function awaitOutcome(supervisor: ChildProcess, ended: Promise<string>, processTag: string): Promise<CommandExit> {
  let exit: CommandExit | null = null;
  let isTreeEmpty = false;
  const { promise: exitWithServers, resolve } = Promise.withResolvers<CommandExit>();
  supervisor.on('message', (message: FromSupervisor) => {
    if (message.type === 'empty') isTreeEmpty = true;
    else exit = message;
    if (message.type === 'exited' && message.hasLeftServers) resolve(message);
  });
  const exitAfterCleanup = ended.then(async (reason): Promise<CommandExit> => {
    // If the supervisor itself was killed, the peer kills the tree.
    if (!isTreeEmpty) await new ProcessTree(processTag).kill();
    return exit ?? { type: 'not-started', reason };
  });
  return Promise.race([exitWithServers, exitAfterCleanup]);
}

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

function send(supervisor: ChildProcess, message: ToSupervisor): void {
  // The callback swallows the error if the supervisor has just exited; the exit handler deals with that.
  if (supervisor.connected) supervisor.send(message, () => {});
}

const drainTimeoutMs = 500;

/** Uses named pipes, because Node's child streams are sockets, on which a shell's `> /dev/stderr` fails. */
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
 * Starts reading lines and returns a drain function. Draining resolves at EOF, or after a timeout if an escaped process
 * keeps the pipe open. With `keepOpen`, reading continues, because a server would otherwise die of SIGPIPE.
 */
function readLines(reader: Socket, onLine: (line: string) => void): (keepOpen: boolean) => Promise<void> {
  const lines = new LineSplitter((line) => onLine(secrets.redactRegistered(line)));
  reader.on('data', (chunk) => lines.write(chunk));
  const closed = new Promise<void>((resolve) => reader.once('close', () => resolve()));
  return async (keepOpen) => {
    await Promise.race([closed, sleep(drainTimeoutMs, undefined, { ref: false })]);
    // On a busy PC, the timeout may fire before the remaining output has been read.
    await nextRead();
    if (keepOpen) return;
    reader.destroy();
    lines.end();
  };
}

import { type ChildProcess, fork } from 'node:child_process';
import { closeSync, constants, existsSync, openSync } from 'node:fs';
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { basename, isAbsolute, join } from 'node:path';
import { setImmediate as nextRead, setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { LineSplitter } from '../../base/lines.ts';
import { nodeProgram } from '../../base/node-program.ts';
import { run } from '../../base/run.ts';
import { secrets } from '../../base/secrets/secrets.ts';
import type { ProcessLimits } from '../limits/limits.ts';
import { scopeFor } from '../limits/scope.ts';
import { PcTrouble } from '../pc-trouble.ts';
import { ProjectVariable, projectOf } from './containers.ts';
import type { Exit } from './exit.ts';
import { ownFile } from './own-files.ts';
import { ProcessTree } from './process-tree.ts';
import type { FromSupervisor, ToSupervisor } from './supervisor.ts';

export interface SupervisedCommand {
  readonly file: string;
  readonly args: readonly string[];
  readonly cwd: string;
  /** The whole environment, except for the mark, which is added. */
  readonly env: Readonly<Record<string, string>>;
  /** An unguessable name for the run. When the run ends, every process that carries it is killed. */
  readonly mark: string;
  /** A file that becomes standard input. The peer may write to it. */
  readonly stdin: string;
  /** What its sandbox shows of this PC's files. */
  readonly visible?: readonly string[];
  /** Default: none. */
  readonly limits?: ProcessLimits;
  /** If the command succeeds, what it has started in the background runs on. The caller kills it by the mark. */
  readonly mayLeaveServers?: boolean;
}

export type OutputStream = 'stdout' | 'stderr';

export interface Supervised {
  /** Resolves when no process is left, except for permitted servers, and all output has been passed on. */
  readonly done: Promise<Exit>;
  /** Kills the whole process tree. Resolves with `done`. */
  kill(): Promise<void>;
}

const supervisorPath = fileURLToPath(
  new URL(import.meta.url.endsWith('.ts') ? './supervisor.ts' : './supervisor.js', import.meta.url),
);

/** A supervisor without a command. Its standard output and error are what the command gets. */
interface Waiting {
  readonly supervisor: ChildProcess;
  /** Resolves with the reason, once it has ended or could not start, and its last message was received. */
  readonly ended: Promise<string>;
  readonly stdout: Socket;
  readonly stderr: Socket;
}

let ahead: Promise<Waiting> | null = null;
let pipesFolder: string | null = null;

/** While a peer runs, the system may remove its TMPDIR. A peer also empties its own temporary folder at each start. */
export function keepPipesIn(folder: string): void {
  pipesFolder = folder;
}

/** Starts a supervisor for the next command. Node takes a while to start, in which the peer can do something else. */
export function prepareSupervisor(): void {
  ahead ??= startSupervisor();
  // The next command tries again, and reports the error.
  ahead.catch(() => {});
}

/** Ends the supervisor that `prepareSupervisor` has started, if no command has needed it. */
export async function dismissSupervisor(): Promise<void> {
  const unused = await takePrepared();
  if (unused !== null) dismiss(unused);
}

function dismiss({ supervisor, stdout, stderr }: Waiting): void {
  if (supervisor.connected) supervisor.disconnect();
  for (const output of [stdout, stderr]) output.destroy();
}

/** Null if there is none, or if it has ended. */
async function takePrepared(): Promise<Waiting | null> {
  const prepared = ahead;
  ahead = null;
  const waiting = (await prepared?.catch(() => null)) ?? null;
  if (waiting === null) return null;
  const { connected, exitCode, signalCode } = waiting.supervisor;
  if (connected && exitCode === null && signalCode === null) return waiting;
  dismiss(waiting);
  return null;
}

async function startSupervisor(): Promise<Waiting> {
  const execPath = nodeProgram();
  checkProgram('Node', execPath);
  const parent = pipesFolder ?? tmpdir();
  await mkdir(parent, { recursive: true, mode: 0o700 });
  const folder = await mkdtemp(join(parent, 'output-'));
  try {
    const [out, err] = [join(folder, 'stdout'), join(folder, 'stderr')];
    await makePipes(out, err);
    const [[stdout, toStdout], [stderr, toStderr]] = [openPipe(out), openPipe(err)];
    const supervisor = fork(ownFile(supervisorPath), [], {
      stdio: ['ignore', toStdout, toStderr, 'ipc'],
      // Pass nothing from the peer: anything that the agent starts can read its supervisor's environment.
      env: {},
      execPath,
      execArgv: [],
      // Ctrl-C in the peer's terminal must reach only the peer.
      detached: true,
    });
    // It may end before this function does.
    const ended = endOf(supervisor);
    for (const fd of [toStdout, toStderr]) closeSync(fd);
    return { supervisor, ended, stdout, stderr };
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

/**
 * Starts a command under its own supervisor. `onLine` gets each line as it is written, without known secrets.
 * @throws PcTrouble if the program, or Node, is gone from this PC.
 */
export async function supervise(
  command: SupervisedCommand,
  onLine: (line: string, stream: OutputStream) => void,
): Promise<Supervised> {
  const { limits = null } = command;
  checkProgram(basename(command.file), command.file);
  const scope = limits && (await scopeFor(limits, command.env));
  const { supervisor, ended, stdout, stderr } = (await takePrepared()) ?? (await startSupervisor());
  const drained = [
    readLines(stdout, (line) => onLine(line, 'stdout')),
    readLines(stderr, (line) => onLine(line, 'stderr')),
  ];
  const told = outcomeOf(supervisor, ended, command.mark);
  send(supervisor, {
    type: 'start',
    line: [...(scope?.line ?? []), command.file, ...command.args],
    env: { [ProjectVariable]: projectOf(command.mark), ...command.env, ...scope?.env },
    cwd: command.cwd,
    mark: command.mark,
    stdin: command.stdin,
    limits,
    slice: scope?.slice ?? null,
    mayLeaveServers: command.mayLeaveServers === true,
  });
  const done = told.then(async (exit) => {
    await Promise.all(drained.map((end) => end(exit.type === 'exited' && exit.hasLeftServers === true)));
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

/** While a peer runs, people and updates may remove what it needs, such as the sandbox. The task is not at fault. */
export function checkProgram(name: string, file: string): void {
  if (!isAbsolute(file) || existsSync(file)) return;
  const fix = `install ${name} again, then restart the peer`;
  throw new PcTrouble({ code: 'no-executor', fixes: [fix] }, `${name} is gone from this PC: ${fix}`);
}

function outcomeOf(supervisor: ChildProcess, ended: Promise<string>, mark: string): Promise<Exit> {
  let exit: Exit | null = null;
  let empty = false;
  const { promise: leftServers, resolve } = Promise.withResolvers<Exit>();
  supervisor.on('message', (message: FromSupervisor) => {
    if (message.type === 'empty') empty = true;
    else exit = message;
    if (message.type === 'exited' && message.hasLeftServers) resolve(message);
  });
  const emptied = ended.then(async (reason): Promise<Exit> => {
    // If the supervisor itself was killed, the peer kills the tree.
    if (!empty) await new ProcessTree(mark).kill();
    return exit ?? { type: 'not-started', reason };
  });
  return Promise.race([leftServers, emptied]);
}

function endOf(supervisor: ChildProcess): Promise<string> {
  return new Promise((resolve) => {
    supervisor.once('error', ({ message }) => resolve(message));
    // The exit event may come before the last messages. They have all arrived once the channel is closed.
    const silent = new Promise<void>((resolve) => supervisor.once('disconnect', resolve));
    supervisor.once('exit', (code, signal) => {
      resolve(silent.then(() => `its supervisor ended (${signal ?? `exit code ${code}`})`));
    });
  });
}

function send(supervisor: ChildProcess, message: ToSupervisor): void {
  // The callback swallows the error if the supervisor has just exited; the exit handler deals with that.
  if (supervisor.connected) supervisor.send(message, () => {});
}

const DrainMs = 500;

/** Named pipes, because node's child streams are sockets, on which a shell's `> /dev/stderr` fails. */
async function makePipes(...paths: readonly string[]): Promise<void> {
  const { failed, stderr, reason } = await run('mkfifo', ['-m', '600', ...paths]);
  if (failed) throw new Error(`no pipes for the agent's output: ${stderr || reason}`);
}

/** The second is the end to write to. It is in blocking mode, because the agent inherits it. */
function openPipe(path: string): readonly [Socket, number] {
  const reader = new Socket({ fd: openSync(path, constants.O_RDONLY | constants.O_NONBLOCK), writable: false });
  reader.on('error', () => {});
  return [reader, openSync(path, constants.O_WRONLY)];
}

/**
 * Returns a function that resolves at the end of the output, or soon after if an escaped process keeps the pipe open.
 * With `keepsReading`, the pipe stays open: a server would die of SIGPIPE at its next line.
 */
function readLines(reader: Socket, onLine: (line: string) => void): (keepsReading: boolean) => Promise<void> {
  const lines = new LineSplitter((line) => onLine(secrets.hideKnown(line)));
  reader.on('data', (chunk) => lines.write(chunk));
  const closed = new Promise<void>((resolve) => reader.once('close', () => resolve()));
  return async (keepsReading) => {
    await Promise.race([closed, sleep(DrainMs, undefined, { ref: false })]);
    // On a busy PC, the time may be over before the rest of the output was read.
    await nextRead();
    if (keepsReading) return;
    reader.destroy();
    lines.end();
  };
}

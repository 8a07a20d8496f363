/**
 * The supervisor is a small process between the peer and an agent, and lives as long as the agent's process tree. It
 * kills the tree when the main process exits, when the peer asks, or when the IPC channel closes because the peer died.
 * It also enforces the resource limits. It shares its stdout and stderr with the agent. It imports no third-party
 * modules, to start fast.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { closeSync, constants, fstatSync, openSync } from 'node:fs';
import { LimitMonitor } from '../limits/limit-monitor.ts';
import type { ProcessLimits } from '../limits/limits.ts';
import { parseCgroup, readMemoryKills } from '../limits/usage.ts';
import type { CommandExit } from './exit.ts';
import { ProcessTree } from './process-tree.ts';
import { ProcessTagVariable, readOrNull } from './processes.ts';

export type ToSupervisor =
  | {
      readonly type: 'start';
      readonly line: readonly string[];
      readonly cwd: string;
      readonly env: Readonly<Record<string, string>>;
      readonly mark: string;
      readonly stdin: string;
      readonly limits: ProcessLimits | null;
      /** The cgroup in which systemd enforces the agents' limits, or null without systemd. */
      readonly slice: string | null;
      readonly mayLeaveServers: boolean;
    }
  | { readonly type: 'kill' };

export type FromSupervisor =
  | CommandExit
  /** The last message: no process of the run is left. */
  | { readonly type: 'empty' };

/** How often to scan for new processes, so that they are already tracked if they become orphans. */
const scanIntervalMs = 1_000;

let tree: ProcessTree | null = null;
/** Resolves once the command's exit has been reported. The tree may be empty a moment earlier. */
let exitReported: Promise<void> = Promise.resolve();
let isShuttingDown = false;

function start(message: Extract<ToSupervisor, { type: 'start' }>): void {
  const { cwd, env, mark, stdin, limits } = message;
  const [file = '', ...args] = message.line;
  const processTree = new ProcessTree(mark);
  tree = processTree;
  // Without systemd, use the supervisor's own cgroup, which may be a container with a memory limit.
  const cgroup = message.slice ?? parseCgroup(readOrNull('/proc/self/cgroup') ?? '');
  const monitor = limits && new LimitMonitor(processTree, limits, stop, () => readMemoryKills(cgroup));
  const startedAt = performance.now();
  const input = openInput(stdin);
  const isNamedPipe = fstatSync(input).isFIFO();
  const launch = (): ChildProcess =>
    spawn(file, args, {
      cwd,
      env: { ...env, [ProcessTagVariable]: mark },
      stdio: [isNamedPipe ? 'pipe' : input, 'inherit', 'inherit'],
      // Starts a new session, so that signals to the command's process group do not reach the supervisor.
      detached: true,
    });
  const child = monitor === null ? launch() : monitor.launch(launch);
  if (isNamedPipe && child.pid !== undefined) relayStdin(input, child, env.PATH);
  closeSync(input);
  setInterval(() => (monitor === null ? processTree.scan() : monitor.check()), scanIntervalMs);
  exitReported = reportExit(child, startedAt, monitor, () => message.mayLeaveServers && processTree.scan().length > 0);
}

/**
 * Opens the pipe read-write first. A read-only open would block forever if the peer was killed before it opened the
 * pipe.
 */
function openInput(path: string): number {
  const readWriteFd = openSync(path, constants.O_RDWR);
  const input = openSync(path, constants.O_RDONLY);
  closeSync(readWriteFd);
  return input;
}

/**
 * Relays a named pipe to the child's stdin through `cat`. On macOS, kqueue never reports EOF on a named pipe, but the
 * blocking `read` in `cat` does. A thread could do the same, but would keep this process from exiting.
 */
function relayStdin(input: number, { stdin }: ChildProcess, path = ''): void {
  if (!stdin) return;
  const env = { PATH: `/usr/bin:/bin:${path}` };
  const cat = spawn('cat', [], { cwd: '/', env, stdio: [input, stdin, 'ignore'] });
  cat.once('error', stop);
  process.once('exit', () => cat.kill('SIGKILL'));
  stdin.destroy();
}

function reportExit(
  child: ChildProcess,
  startedAt: number,
  monitor: LimitMonitor | null,
  hasServers: () => boolean,
): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>();
  child.once('error', (error) => {
    sendToPeer({ type: 'not-started', reason: error.message });
    resolve();
    stop();
  });
  child.once('exit', (code, signal) => {
    const isKilled = signal === 'SIGKILL' || code === killedExitCode;
    // Always call `isOomVictim`, because it also logs OOM kills of the command's other processes.
    const isCasualty = monitor?.isOomVictim() === true && isKilled && !isShuttingDown;
    const exit = { type: 'exited', code, signal, ranMs: performance.now() - startedAt, isCasualty } as const;
    const keepsServers = code === 0 && !isShuttingDown && hasServers();
    sendToPeer(keepsServers ? { ...exit, hasLeftServers: true } : exit);
    resolve();
    if (keepsServers) setInterval(() => hasServers() || stop(), scanIntervalMs);
    else stop();
  });
  return promise;
}

/** The exit code of a shell or sandbox whose child got SIGKILL. */
const killedExitCode = 137;

function stop(): void {
  shutDown().catch(() => process.exit(1));
}

async function shutDown(): Promise<void> {
  if (isShuttingDown) return;
  isShuttingDown = true;
  await tree?.kill();
  await exitReported;
  if (process.connected) process.send?.({ type: 'empty' } satisfies FromSupervisor, () => process.exit(0));
  else process.exit(0);
}

function sendToPeer(message: FromSupervisor): void {
  // Skip the message if the peer is gone.
  if (process.connected) process.send?.(message, () => {});
}

process.on('message', (message: ToSupervisor) => {
  switch (message.type) {
    case 'start':
      return start(message);
    case 'kill':
      return stop();
  }
});
process.once('disconnect', stop);
for (const signal of ['SIGTERM', 'SIGINT', 'SIGHUP'] as const) process.on(signal, stop);

/**
 * A small process between the peer and an agent. It lives exactly as long as the agent's process tree. It kills that
 * tree when the main process has exited, when the peer asks, or when the channel to the peer closes, which means that
 * the peer is dead. It also ends what goes beyond the limits. It shares its standard output and error with the agent and
 * talks to the peer over node's IPC channel. It imports only node's own modules, to start fast.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { closeSync, constants, fstatSync, openSync } from 'node:fs';
import { LimitWatch } from '../limits/limit-watch.ts';
import type { ProcessLimits } from '../limits/limits.ts';
import { groupIn, memoryKillsIn } from '../limits/usage.ts';
import type { Exit } from './exit.ts';
import { ProcessTree } from './process-tree.ts';
import { MarkVariable, readOrNull } from './processes.ts';

export type ToSupervisor =
  | {
      readonly type: 'start';
      readonly line: readonly string[];
      readonly cwd: string;
      readonly env: Readonly<Record<string, string>>;
      readonly mark: string;
      readonly stdin: string;
      readonly limits: ProcessLimits | null;
      /** The cgroup in which systemd enforces the limits of agents; null if it does not. */
      readonly slice: string | null;
      readonly mayLeaveServers: boolean;
    }
  | { readonly type: 'kill' };

export type FromSupervisor =
  | Exit
  /** The last message: no process of the run is left. */
  | { readonly type: 'empty' };

/** How often to scan for new processes. A process that later loses its parent is then already known. */
const ScanEveryMs = 1_000;

let tree: ProcessTree | null = null;
/** Resolves once the command's exit has been reported. The tree may be empty a moment earlier. */
let told: Promise<void> = Promise.resolve();
let ending = false;

function start(message: Extract<ToSupervisor, { type: 'start' }>): void {
  const { cwd, env, mark, stdin, limits } = message;
  const [file = '', ...args] = message.line;
  const known = new ProcessTree(mark);
  tree = known;
  // Without systemd, a container may have a limit, and the supervisor is in its cgroup too.
  const group = message.slice ?? groupIn(readOrNull('/proc/self/cgroup') ?? '');
  const watch = limits && new LimitWatch(known, limits, stop, () => memoryKillsIn(group));
  const startedAt = performance.now();
  const input = openInput(stdin);
  const isNamedPipe = fstatSync(input).isFIFO();
  const launch = (): ChildProcess =>
    spawn(file, args, {
      cwd,
      env: { ...env, [MarkVariable]: mark },
      stdio: [isNamedPipe ? 'pipe' : input, 'inherit', 'inherit'],
      // Starts a new session, so that signals to the command's process group do not reach the supervisor.
      detached: true,
    });
  const child = watch === null ? launch() : watch.launch(launch);
  if (isNamedPipe && child.pid !== undefined) relay(input, child, env.PATH);
  closeSync(input);
  setInterval(() => (watch === null ? known.scan() : watch.look()), ScanEveryMs);
  told = report(child, startedAt, watch, () => message.mayLeaveServers && known.scan().length > 0);
}

/** Opening a pipe only to read would wait for ever if the peer was killed before it could write to it. */
function openInput(path: string): number {
  const both = openSync(path, constants.O_RDWR);
  const input = openSync(path, constants.O_RDONLY);
  closeSync(both);
  return input;
}

/**
 * On macOS, kqueue never reports the end of a named pipe, so a program that waits there would not see its input end.
 * `cat` blocks in `read`, which does. A thread of this process could too, but would keep it from exiting.
 */
function relay(input: number, { stdin }: ChildProcess, path = ''): void {
  if (!stdin) return;
  const env = { PATH: `/usr/bin:/bin:${path}` };
  const cat = spawn('cat', [], { cwd: '/', env, stdio: [input, stdin, 'ignore'] });
  cat.once('error', stop);
  process.once('exit', () => cat.kill('SIGKILL'));
  stdin.destroy();
}

function report(
  child: ChildProcess,
  startedAt: number,
  watch: LimitWatch | null,
  hasServers: () => boolean,
): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>();
  child.once('error', (error) => {
    tell({ type: 'not-started', reason: error.message });
    resolve();
    stop();
  });
  child.once('exit', (code, signal) => {
    const isKilled = signal === 'SIGKILL' || code === killedCode;
    // Asked at each end, because the watch then also says if the system has ended another program of the command.
    const isCasualty = watch?.isCasualty() === true && isKilled && !ending;
    const exit = { type: 'exited', code, signal, ranMs: performance.now() - startedAt, isCasualty } as const;
    const staysOn = code === 0 && !ending && hasServers();
    tell(staysOn ? { ...exit, hasLeftServers: true } : exit);
    resolve();
    if (staysOn) setInterval(() => hasServers() || stop(), ScanEveryMs);
    else stop();
  });
  return promise;
}

/** The exit code of a shell or a sandbox whose program was killed. */
const killedCode = 137;

function stop(): void {
  end().catch(() => process.exit(1));
}

async function end(): Promise<void> {
  if (ending) return;
  ending = true;
  await tree?.kill();
  await told;
  if (process.connected) process.send?.({ type: 'empty' } satisfies FromSupervisor, () => process.exit(0));
  else process.exit(0);
}

function tell(message: FromSupervisor): void {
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

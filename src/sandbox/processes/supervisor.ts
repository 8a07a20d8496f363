/**
 * This file is the supervisor, a small process that runs one command at a time for the peer, and enforces its limits.
 * The supervisor kills the command's process tree when the main process exits, when the peer asks, or when the peer
 * dies. To start fast, this file imports no third-party modules.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { closeSync, constants, fstatSync, openSync } from 'node:fs';
import type { Writable } from 'node:stream';
import { LimitMonitor } from '../limits/limit-monitor.ts';
import { hardThreadLimit, limitNewThreads, type ProcessLimits } from '../limits/limits.ts';
import { parseCgroup, readOomCounters } from '../limits/usage.ts';
import type { CommandExit } from './exit.ts';
import { closeInheritedFiles } from './inherited-files.ts';
import type { OutputMessage, OutputRequest } from './output/transport.ts';
import { type CommandOutputWriter, openOutputWriter, openPipe } from './output/writer.ts';
import { ProcessTree } from './process-tree.ts';
import { listNewerProcesses, ProcessTagVariable, processKeyOf, readOrNull } from './processes.ts';

export type SupervisorRequest =
  | {
      readonly type: 'start';
      /** The command line: the executable and its arguments. */
      readonly line: readonly string[];
      readonly cwd: string;
      readonly env: Readonly<Record<string, string>>;
      /** The process tag: an id that all processes of the command inherit in their environment. */
      readonly mark: string;
      /** Path of the file or named pipe to use as stdin. */
      readonly stdin: string;
      readonly thirdFile: string | null;
      readonly output: OutputRequest;
      readonly limits: ProcessLimits | null;
      /** The cgroup in which systemd enforces the agents' limits, or null without systemd. */
      readonly slice: string | null;
      /** If true and the command succeeds, its background processes keep running. */
      readonly mayLeaveServers: boolean;
    }
  | { readonly type: 'kill' };

type StartRequest = Extract<SupervisorRequest, { type: 'start' }>;

export type SupervisorMessage =
  | OutputMessage
  | CommandExit
  /** The command's processes have changed. The peer cannot find those that show no tag by itself. */
  | { readonly type: 'members'; readonly processKeys: readonly string[] }
  /** A command's last message: the process tree is empty, except for processes that cannot be killed. */
  | { readonly type: 'empty'; readonly isReusable: boolean };

/** How often to scan for new processes, so that they are already tracked if they become orphans. */
const scanIntervalMs = 1_000;

/** Tells the peer about the command early, but spares the shortest commands a scan. */
const firstScanDelayMs = 50;

/** The exit code of a shell or sandbox whose child got SIGKILL. */
const killedExitCode = 137;

/** One command, from its start until none of its processes is left. */
class Run {
  readonly #tree: ProcessTree;
  readonly #monitor: LimitMonitor | null;
  readonly #output: CommandOutputWriter;
  readonly #timers: NodeJS.Timeout[] = [];
  readonly #relay: ChildProcess | null;
  /**
   * Resolves once the command's exit has been reported to the peer. The end waits for this, because the process tree can
   * be empty before the exit event fires.
   */
  readonly #exitReported: Promise<void>;
  #isEnding = false;
  #reportedKeys: readonly string[] = [];

  constructor(request: StartRequest) {
    const { cwd, env, mark: processTag, limits } = request;
    const [file = '', ...args] = request.line;
    const tree = new ProcessTree(processTag, listNewerProcesses);
    this.#tree = tree;
    const inputFd = openPipe(request.stdin, constants.O_RDONLY);
    const extraFds = request.thirdFile === null ? [] : [openSync(request.thirdFile, 'r')];
    const output = openOutputWriter(request.output, sendToPeer);
    this.#output = output;
    // Without systemd, use the supervisor's own cgroup, which may be a container with a memory limit.
    const cgroup = request.slice ?? parseCgroup(readOrNull('/proc/self/cgroup') ?? '');
    const log = (line: string): void => output.log(line);
    const monitor = limits && new LimitMonitor(tree, limits, this.end, () => readOomCounters(cgroup), log);
    this.#monitor = monitor;
    const startedAt = performance.now();
    const isNamedPipe = fstatSync(inputFd).isFIFO();
    const launch = (): ChildProcess =>
      spawn(file, args, {
        cwd,
        env: { ...env, [ProcessTagVariable]: processTag },
        stdio: [isNamedPipe ? 'pipe' : inputFd, ...output.stdio, ...extraFds],
        // Starts a new session, so that signals to the command's process group do not reach the supervisor.
        detached: true,
      });
    const child = monitor === null ? launch() : monitor.launch(launch);
    if (child.pid !== undefined) tree.addLeader(child.pid);
    const stdin = child.pid === undefined ? null : child.stdin;
    this.#relay = stdin && relayStdin(inputFd, stdin, env.PATH).once('error', this.end);
    for (const fd of [inputFd, ...extraFds]) closeSync(fd);
    output.onSpawned(child);
    this.#timers.push(setTimeout(this.#scan, firstScanDelayMs), setInterval(this.#scan, scanIntervalMs));
    this.#exitReported = this.#reportExit(child, startedAt, () => request.mayLeaveServers && tree.scan().length > 0);
  }

  readonly #scan = (): void => {
    if (this.#monitor === null) this.#tree.scan();
    else this.#monitor.enforceLimits();
    this.#reportMembers();
  };

  #reportMembers(): void {
    const processKeys = this.#tree.members.map(processKeyOf);
    if (processKeys.join() !== this.#reportedKeys.join()) sendToPeer({ type: 'members', processKeys });
    this.#reportedKeys = processKeys;
  }

  /** Kills all processes of the command, and then tells the peer. */
  readonly end = (): void => {
    if (!this.#isEnding) this.#cleanUp().catch(() => process.exit(1));
  };

  async #cleanUp(): Promise<void> {
    this.#isEnding = true;
    const survivors = await this.#tree.kill();
    if (survivors.length === 0) await this.#exitReported;
    else this.#output.log(`[mesh] these processes cannot be killed, and stay on this PC: ${survivors.join(', ')}`);
    for (const timer of this.#timers) clearInterval(timer);
    this.#monitor?.close();
    this.#relay?.kill('SIGKILL');
    await this.#output.flush();
    this.#output.close();
    current = null;
    isLastRun ||= survivors.length > 0;
    sendToPeer({ type: 'empty', isReusable: !isLastRun }, () => isLastRun && process.exit(0));
  }

  #reportExit(child: ChildProcess, startedAt: number, hasServersToKeep: () => boolean): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    child.once('error', (error) => {
      sendToPeer({ type: 'not-started', reason: error.message });
      resolve();
      this.end();
    });
    child.once('exit', async (code, signal) => {
      // A process that could not be killed has ended after all.
      if (current !== this) return;
      if (child.pid !== undefined) this.#tree.addExitedLeader(child.pid);
      const isKilled = signal === 'SIGKILL' || code === killedExitCode;
      // Always call `checkForHostOomKill`, because it also logs OOM kills of the command's other processes.
      const isCasualty = this.#monitor?.checkForHostOomKill() === true && isKilled && !this.#isEnding;
      const exceededLimit = this.#monitor?.exceededLimit;
      const ranMs = performance.now() - startedAt;
      const exit = {
        type: 'exited',
        code,
        signal,
        ranMs,
        isCasualty,
        ...(exceededLimit && { exceededLimit }),
      } as const;
      const keepsServers = code === 0 && !this.#isEnding && hasServersToKeep();
      if (keepsServers) {
        this.#reportMembers();
        this.#timers.push(setInterval(() => hasServersToKeep() || this.end(), scanIntervalMs));
        // The peer takes this exit for the command's end, so the output must arrive first.
        await this.#output.flush();
      }
      sendToPeer(keepsServers ? { ...exit, hasLeftServers: true } : exit);
      resolve();
      if (!keepsServers) this.end();
    });
    return promise;
  }
}

/**
 * Relays a named pipe to the child's stdin through `cat`. On macOS, kqueue never reports EOF on a named pipe, so only a
 * blocking `read` detects it. A blocking `read` in a thread would keep this process from exiting.
 */
function relayStdin(inputFd: number, stdin: Writable, searchPath = ''): ChildProcess {
  const env = { PATH: `/usr/bin:/bin:${searchPath}` };
  const cat = spawn('cat', [], { cwd: '/', env, stdio: [inputFd, stdin, 'ignore'] });
  stdin.destroy();
  return cat;
}

function sendToPeer(message: SupervisorMessage, onSent: () => void = () => {}): void {
  if (process.connected) process.send?.(message, onSent);
  else onSent();
}

let current: Run | null = null;
let isLastRun = false;
let hasLimit = false;

function start(request: StartRequest): void {
  // The limit is inherited, and can never rise again. So all commands of one supervisor have the same limits.
  if (request.limits !== null && !hasLimit) limitNewThreads(hardThreadLimit(request.limits));
  hasLimit = true;
  current = new Run(request);
}

function shutDown(): void {
  isLastRun = true;
  if (current === null) process.exit(0);
  current.end();
}

closeInheritedFiles();
process.on('message', (request: SupervisorRequest) => (request.type === 'start' ? start(request) : current?.end()));
process.once('disconnect', shutDown);
for (const signal of ['SIGTERM', 'SIGINT', 'SIGHUP'] as const) process.on(signal, shutDown);

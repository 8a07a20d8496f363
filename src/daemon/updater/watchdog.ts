import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, rmSync, writeSync } from 'node:fs';
import { createServer, get } from 'node:http';
import { constants } from 'node:os';
import { dirname } from 'node:path';
import { json } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';
import { ExitCodes } from '../../base/exit.ts';
import { freeDiskBytes } from '../../base/files/inspect.ts';
import { findNodeExecutable } from '../../base/processes/node-executable.ts';
import type { Home } from '../../peer/home/home.ts';
import { socketPath } from '../../peer/home/socket.ts';
import { ChildExitCodes } from './re-exec.ts';
import {
  buildIdOf,
  promoteTrial,
  readVersionChoice,
  rollBack,
  selectVersionToStart,
  stageOf,
  type VersionChoice,
  writeVersionChoice,
} from './version-choice.ts';

/** A peer that does not answer within this time is considered hung. */
const hangTimeoutMs = 60_000;
const probeTimingMs = { startupInterval: 200, runningInterval: 10_000, timeout: 5_000 };
const backoffMs = { initial: 1_000, max: 5 * 60_000 };
/** The restart backoff resets once the peer has run for this duration. */
const stableRunMs = 10 * 60_000;

/** Describes how a peer process exited. */
interface ChildExit {
  /** The exit code as a shell reports it: 128 + n for signal n. */
  readonly code: number;
  readonly wasReady: boolean;
  /** The cause as a phrase for messages, such as "ended by SIGKILL". */
  readonly description: string;
}

/**
 * Runs the peer as a child process until it stops deliberately, and returns its exit code. If an update fails within
 * its first day, rolls it back. After any other failure, restarts the peer with exponential backoff.
 *
 * The watchdog always runs from the npm-installed version, so a broken update cannot affect it. `failureCount` is the
 * number of crashes before this call.
 */
export async function runWatchdog(
  home: Home,
  cliPath: string,
  args: readonly string[],
  failureCount: number,
): Promise<number> {
  const socket = socketPath(home);
  const stopController = new AbortController();
  // Without a terminal, SIGHUP is ignored, as after `nohup`.
  process.on('SIGHUP', () => {});
  const signals = listStopSignals();
  for (const signal of signals) process.on(signal, () => stopController.abort());
  const versions = new Versions(home, cliPath);
  if (failureCount > 0) await backOff(socket, failureCount, stopController);
  while (!stopController.signal.aborted) {
    const packageHash = versions.select();
    const startedAt = performance.now();
    const child = spawnPeer(cliPath, args, packageHash);
    const forwardSignal = (signal: NodeJS.Signals): boolean => child.kill(signal);
    for (const signal of signals) process.on(signal, forwardSignal);
    const isNewVersion = versions.stageOf(packageHash) !== 'proven';
    const exit = await superviseChild(child, socket, isNewVersion, () => versions.noteReady(packageHash));
    for (const signal of signals) process.off(signal, forwardSignal);

    if (stopController.signal.aborted) return exit.code === ChildExitCodes.switchVersion ? ExitCodes.done : exit.code;
    if (exit.code === ChildExitCodes.switchVersion) continue;
    if (versions.undoRollback(exit)) continue;
    if (versions.stageOf(packageHash) !== 'trial' && isDeliberateExit(exit, socket)) return exit.code;
    if (versions.rollBackIfNew(packageHash, exit)) continue;
    // The user should see the error of the very first start immediately.
    const hasFailedFirstStart = failureCount === 0 && !exit.wasReady && exit.code !== ChildExitCodes.crashed;
    if (hasFailedFirstStart) return exit.code;
    failureCount = performance.now() - startedAt > stableRunMs ? 1 : failureCount + 1;
    printMessage(`the peer ${exit.description}`);
    await backOff(socket, failureCount, stopController);
  }
  return ExitCodes.done;
}

const listStopSignals = (): readonly NodeJS.Signals[] =>
  process.stderr.isTTY ? ['SIGTERM', 'SIGINT', 'SIGHUP'] : ['SIGTERM', 'SIGINT'];

const spawnPeer = (cliPath: string, args: readonly string[], packageHash: string | null): ReturnType<typeof spawn> =>
  spawn(findNodeExecutable(), [...process.execArgv, cliPath, ...args], {
    env: { ...process.env, PEER_WATCHDOG: `${process.pid}:${packageHash ?? ''}` },
    // The stdin pipe lets the child detect that the watchdog has died. Without `detached`, the child would get Ctrl-C
    // twice: from the terminal and from the watchdog.
    stdio: ['pipe', 'inherit', 'inherit'],
    detached: true,
  });

/** Chooses the version to start. Reads the stored choice anew each time, because the running peer writes it too. */
class Versions {
  readonly #home: Home;
  readonly #cliPath: string;
  /** The choice before the last rollback. Restored if the older version also fails to start. */
  #choiceBeforeRollback: VersionChoice | null = null;

  constructor(home: Home, cliPath: string) {
    this.#home = home;
    this.#cliPath = cliPath;
  }

  /** Returns the hash of the package to start, or null for the installed version. */
  select(): string | null {
    return selectVersionToStart(this.#home, this.#load());
  }

  stageOf(packageHash: string | null): ReturnType<typeof stageOf> {
    return stageOf(this.#load(), packageHash, Date.now());
  }

  noteReady(packageHash: string | null): void {
    if (this.stageOf(packageHash) === 'trial') writeVersionChoice(this.#home, promoteTrial(this.#load(), Date.now()));
    this.#choiceBeforeRollback = null;
  }

  /** Returns to the new version if the one before has not started after a rollback. Returns whether it has done so. */
  undoRollback(exit: ChildExit): boolean {
    if (this.#choiceBeforeRollback === null) return false;
    printMessage(`the version from before ${exit.description}: returning to the new one`);
    writeVersionChoice(this.#home, { ...this.#load(), current: this.#choiceBeforeRollback.current });
    this.#choiceBeforeRollback = null;
    return true;
  }

  /** Returns false if the failed version is proven, and therefore stays. */
  rollBackIfNew(packageHash: string | null, exit: ChildExit): boolean {
    const stage = this.stageOf(packageHash);
    if (stage === 'proven') return false;
    printMessage(`the new version ${exit.description}: going back to the one before`);
    this.#choiceBeforeRollback = stage === 'probation' ? this.#load() : null;
    writeVersionChoice(this.#home, rollBack(this.#load(), packageHash));
    return true;
  }

  #load(): VersionChoice {
    return readVersionChoice(this.#home, buildIdOf(this.#cliPath));
  }
}

/**
 * Whether the peer exited on purpose and must not be restarted. That is the case after a clean shutdown, which removes
 * the socket, and after a usage error at startup.
 */
const isDeliberateExit = ({ code, wasReady }: ChildExit, socket: string): boolean =>
  wasReady ? code <= ExitCodes.usage && !existsSync(socket) : code === ExitCodes.done || code === ExitCodes.usage;

/**
 * Probes the child until it exits, and kills it if it hangs. A child that has not yet become ready is killed only if
 * `isNewVersion` is set.
 */
async function superviseChild(
  child: ReturnType<typeof spawn>,
  socket: string,
  isNewVersion: boolean,
  onReady: () => void,
) {
  const exitController = new AbortController();
  child.on('exit', () => exitController.abort()).on('error', () => exitController.abort());
  let wasReady = false;
  let unresponsiveMs = 0;
  while (!exitController.signal.aborted) {
    const [probeStartedAt, waitMs]: [number, number] = [
      performance.now(),
      wasReady ? probeTimingMs.runningInterval : probeTimingMs.startupInterval,
    ];
    await delay(waitMs, null, { signal: exitController.signal }).catch(() => {});
    const pid = await probePeerPid(socket);
    const isResponding = pid === process.pid || pid === child.pid;
    if (isResponding && !wasReady) onReady();
    wasReady ||= isResponding;
    // Add up how long the peer has been unresponsive. The time added per probe is capped, so a system suspend does not
    // count as a hang.
    const isHangRuledOut = isResponding || (await isDiskFull(dirname(socket)));
    unresponsiveMs = isHangRuledOut
      ? 0
      : unresponsiveMs + Math.min(performance.now() - probeStartedAt, waitMs + probeTimingMs.timeout);
    if (unresponsiveMs >= hangTimeoutMs && (wasReady || isNewVersion)) child.kill('SIGKILL');
  }
  const { exitCode, signalCode } = child;
  const code = signalCode === null ? (exitCode ?? ExitCodes.failed) : 128 + constants.signals[signalCode];
  const hungText = `${wasReady ? 'has not answered for' : 'is not ready after'} ${hangTimeoutMs / 1_000} s`;
  const exitText = signalCode === null ? `ended with exit code ${code}` : `ended by ${signalCode}`;
  return { code, wasReady, description: unresponsiveMs >= hangTimeoutMs ? hungText : exitText } satisfies ChildExit;
}

/** Whether the disk is nearly full. The peer closes its socket while it waits for disk space, which is not a hang. */
const isDiskFull = (folder: string): Promise<boolean> =>
  freeDiskBytes(folder).then(
    (bytes) => bytes < 64 * 2 ** 20,
    () => false,
  );

export async function probePeerPid(socketPath: string): Promise<unknown> {
  try {
    const signal = AbortSignal.timeout(probeTimingMs.timeout);
    const request = get({ socketPath, path: '/api/node/info', agent: false, signal }).on('error', () => {});
    const [response] = await once(request, 'response');
    return Object(await json(response)).pid ?? null;
  } catch {
    return null;
  }
}

/**
 * Waits for the backoff delay before the next start. Meanwhile listens on the peer's socket, so that `peer stop` still
 * works. Drops all other requests.
 */
async function backOff(socket: string, failureCount: number, stopController: AbortController): Promise<void> {
  const delayMs = Math.min(backoffMs.initial * 2 ** (failureCount - 1), backoffMs.max);
  printMessage(`starting again in ${delayMs / 1_000} s`);
  const server = createServer((request, response) => {
    if (request.url !== '/api/stop') return request.socket.destroy();
    response.writeHead(202, { 'content-type': 'application/json' });
    return response.end(JSON.stringify({ type: 'stopping', pid: process.pid }), () => stopController.abort());
  });
  if ((await probePeerPid(socket)) === null) rmSync(socket, { force: true });
  server.on('error', () => {}).listen(socket);
  await delay(delayMs, null, { signal: stopController.signal }).catch(() => {});
  server.close().closeAllConnections();
}

function printMessage(text: string): void {
  try {
    writeSync(process.stderr.fd, `peer: ${text}\n`);
  } catch {
    // Ignore the error: the terminal is closed or the disk is full.
  }
}

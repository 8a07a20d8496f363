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
  const signals = ['SIGTERM', 'SIGINT', ...(process.stderr.isTTY ? (['SIGHUP'] as const) : [])] as const;
  // Without a terminal, SIGHUP is ignored, as after `nohup`.
  process.on('SIGHUP', () => {});
  for (const signal of signals) process.on(signal, () => stopController.abort());
  const loadVersionChoice = (): VersionChoice => readVersionChoice(home, buildIdOf(cliPath));
  const saveVersionChoice = (choice: VersionChoice): void => writeVersionChoice(home, choice);
  /** The version choice before the last rollback. Restored if the older version also fails to start. */
  let choiceBeforeRollback: VersionChoice | null = null;
  if (failureCount > 0) await backOff(socket, failureCount, stopController);
  while (!stopController.signal.aborted) {
    const packageHash = selectVersionToStart(home, loadVersionChoice());
    const startedAt = performance.now();
    const currentStage = (): ReturnType<typeof stageOf> => stageOf(loadVersionChoice(), packageHash, Date.now());
    const child = spawn(findNodeExecutable(), [...process.execArgv, cliPath, ...args], {
      env: { ...process.env, PEER_WATCHDOG: `${process.pid}:${packageHash ?? ''}` },
      // The stdin pipe lets the child detect that the watchdog has died. Without `detached`, the child would get Ctrl-C
      // twice: from the terminal and from the watchdog.
      stdio: ['pipe', 'inherit', 'inherit'],
      detached: true,
    });
    const forwardSignal = (signal: NodeJS.Signals): boolean => child.kill(signal);
    for (const signal of signals) process.on(signal, forwardSignal);
    const exit = await superviseChild(child, socket, currentStage() !== 'proven', () => {
      if (currentStage() === 'trial') saveVersionChoice(promoteTrial(loadVersionChoice(), Date.now()));
      choiceBeforeRollback = null;
    });
    for (const signal of signals) process.off(signal, forwardSignal);
    if (stopController.signal.aborted) return exit.code === ChildExitCodes.switchVersion ? ExitCodes.done : exit.code;
    if (exit.code === ChildExitCodes.switchVersion) continue;
    if (choiceBeforeRollback !== null) {
      printMessage(`the version from before ${exit.description}: returning to the new one`);
      saveVersionChoice({ ...loadVersionChoice(), current: choiceBeforeRollback.current });
      choiceBeforeRollback = null;
    } else if (currentStage() !== 'trial' && isDeliberateExit(exit, socket)) return exit.code;
    else if (currentStage() !== 'proven') {
      printMessage(`the new version ${exit.description}: going back to the one before`);
      choiceBeforeRollback = currentStage() === 'probation' ? loadVersionChoice() : null;
      saveVersionChoice(rollBack(loadVersionChoice(), packageHash));
    } else {
      // Do not retry if the very first start fails: the user should see that error immediately.
      if (failureCount === 0 && !exit.wasReady && exit.code !== ChildExitCodes.crashed) return exit.code;
      failureCount = performance.now() - startedAt > stableRunMs ? 1 : failureCount + 1;
      printMessage(`the peer ${exit.description}`);
      await backOff(socket, failureCount, stopController);
    }
  }
  return ExitCodes.done;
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

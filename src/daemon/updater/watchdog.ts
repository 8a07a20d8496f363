import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, rmSync, writeSync } from 'node:fs';
import { statfs } from 'node:fs/promises';
import { createServer, get } from 'node:http';
import { constants } from 'node:os';
import { dirname } from 'node:path';
import { json } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';
import { ExitCodes } from '../../base/exit.ts';
import { findNodeExecutable } from '../../base/node-executable.ts';
import type { Home } from '../../peer/home/home.ts';
import { socketPath } from '../../peer/home/socket.ts';
import {
  buildIdOf,
  type ProgramChoice,
  programToStart,
  promoteTrial,
  readChoice,
  rollBack,
  stageOf,
  writeChoice,
} from './choice.ts';
import { ChildExits } from './re-exec.ts';

/** A peer that does not answer for this long is considered hung. */
const hangTimeoutMs = 60_000;
const probeMs = { starting: 200, running: 10_000, timeout: 5_000 };
const backoffMs = { first: 1_000, longest: 5 * 60_000 };
/** After a run of this length, the backoff resets. */
const stableRunMs = 10 * 60_000;

/** Describes how a peer process exited. */
interface ChildExit {
  /** The exit code as a shell reports it: 128 + n for signal n. */
  readonly code: number;
  readonly wasReady: boolean;
  /** The cause as a phrase for messages, such as "ended by SIGKILL". */
  readonly how: string;
}

/**
 * Runs the peer as a child process until it stops deliberately, and returns its exit code. Rolls back a version that
 * fails on its first day. Restarts any other failed peer with exponential backoff. The watchdog always runs from the
 * installed version, so updates cannot change it. `failures` counts the failures before this call.
 */
export async function runWatchdog(home: Home, cli: string, args: readonly string[], failures: number): Promise<number> {
  const socket = socketPath(home);
  const stopController = new AbortController();
  const signals = ['SIGTERM', 'SIGINT', ...(process.stderr.isTTY ? (['SIGHUP'] as const) : [])] as const;
  // Without a terminal, SIGHUP is ignored, as after `nohup`.
  process.on('SIGHUP', () => {});
  for (const signal of signals) process.on(signal, () => stopController.abort());
  const loadChoice = (): ProgramChoice => readChoice(home, buildIdOf(cli));
  const saveChoice = (choice: ProgramChoice): void => writeChoice(home, choice);
  /** The choice before the last rollback. Kept until the older version has proved that it still starts. */
  let choiceBeforeRollback: ProgramChoice | null = null;
  if (failures > 0) await backOff(socket, failures, stopController);
  while (!stopController.signal.aborted) {
    const program = programToStart(home, loadChoice());
    const startedAt = performance.now();
    const currentStage = (): ReturnType<typeof stageOf> => stageOf(loadChoice(), program, Date.now());
    const child = spawn(findNodeExecutable(), [...process.execArgv, cli, ...args], {
      env: { ...process.env, PEER_WATCHDOG: `${process.pid}:${program ?? ''}` },
      // The stdin pipe closes when the watchdog dies. The child has its own session, so it gets Ctrl-C only once,
      // forwarded from here.
      stdio: ['pipe', 'inherit', 'inherit'],
      detached: true,
    });
    const forwardSignal = (signal: NodeJS.Signals): boolean => child.kill(signal);
    for (const signal of signals) process.on(signal, forwardSignal);
    const exit = await superviseChild(child, socket, currentStage() !== 'proven', () => {
      if (currentStage() === 'trial') saveChoice(promoteTrial(loadChoice(), Date.now()));
      choiceBeforeRollback = null;
    });
    for (const signal of signals) process.off(signal, forwardSignal);
    if (stopController.signal.aborted) return exit.code === ChildExits.otherProgram ? ExitCodes.done : exit.code;
    if (exit.code === ChildExits.otherProgram) continue;
    if (choiceBeforeRollback !== null) {
      printMessage(`the version from before ${exit.how}: returning to the new one`);
      saveChoice({ ...loadChoice(), current: choiceBeforeRollback.current });
      choiceBeforeRollback = null;
    } else if (currentStage() !== 'trial' && isDeliberateExit(exit, socket)) return exit.code;
    else if (currentStage() !== 'proven') {
      printMessage(`the new version ${exit.how}: going back to the one before`);
      choiceBeforeRollback = currentStage() === 'probation' ? loadChoice() : null;
      saveChoice(rollBack(loadChoice(), program));
    } else {
      // Do not retry a failed first start: the waiting command reports the error.
      if (failures === 0 && !exit.wasReady && exit.code !== ChildExits.crashed) return exit.code;
      failures = performance.now() - startedAt > stableRunMs ? 1 : failures + 1;
      printMessage(`the peer ${exit.how}`);
      await backOff(socket, failures, stopController);
    }
  }
  return ExitCodes.done;
}

/**
 * Whether the exit needs no restart. A peer that stops deliberately removes its socket. A usage error at startup needs
 * the user to fix the setup.
 */
const isDeliberateExit = ({ code, wasReady }: ChildExit, socket: string): boolean =>
  wasReady ? code <= ExitCodes.usage && !existsSync(socket) : code === ExitCodes.done || code === ExitCodes.usage;

/** Probes the child until it exits, and kills it if it hangs. Only a new version has a startup timeout. */
async function superviseChild(
  child: ReturnType<typeof spawn>,
  socket: string,
  isNewVersion: boolean,
  onReady: () => void,
) {
  const exited = new AbortController();
  child.on('exit', () => exited.abort()).on('error', () => exited.abort());
  let wasReady = false;
  let silentMs = 0;
  while (!exited.signal.aborted) {
    const [probeStartedAt, waitMs]: [number, number] = [
      performance.now(),
      wasReady ? probeMs.running : probeMs.starting,
    ];
    await delay(waitMs, null, { signal: exited.signal }).catch(() => {});
    const pid = await probePeerPid(socket);
    const isResponding = pid === process.pid || pid === child.pid;
    if (isResponding && !wasReady) onReady();
    wasReady ||= isResponding;
    // Cap each interval, so time in which the watchdog was also suspended does not count as silence.
    const isHealthy = isResponding || (await isDiskFull(dirname(socket)));
    silentMs = isHealthy ? 0 : silentMs + Math.min(performance.now() - probeStartedAt, waitMs + probeMs.timeout);
    if (silentMs >= hangTimeoutMs && (wasReady || isNewVersion)) child.kill('SIGKILL');
  }
  const { exitCode, signalCode } = child;
  const code = signalCode === null ? (exitCode ?? ExitCodes.failed) : 128 + constants.signals[signalCode];
  const hungText = `${wasReady ? 'has not answered for' : 'is not ready after'} ${hangTimeoutMs / 1_000} s`;
  const exitText = signalCode === null ? `ended with exit code ${code}` : `ended by ${signalCode}`;
  return { code, wasReady, how: silentMs >= hangTimeoutMs ? hungText : exitText } satisfies ChildExit;
}

/** Whether the disk is nearly full. The peer closes its socket while it waits for disk space, which is not a hang. */
const isDiskFull = (folder: string): Promise<boolean> =>
  statfs(folder).then(
    ({ bavail, bsize }) => bavail * bsize < 64 * 2 ** 20,
    () => false,
  );

/** Returns the pid of the peer that answers on this socket, or null. */
export async function probePeerPid(socketPath: string): Promise<unknown> {
  try {
    const signal = AbortSignal.timeout(probeMs.timeout);
    const request = get({ socketPath, path: '/api/node/info', agent: false, signal }).on('error', () => {});
    const [response] = await once(request, 'response');
    return Object(await json(response)).pid ?? null;
  } catch {
    return null;
  }
}

/** Waits out the backoff before the next start. Meanwhile serves only `peer stop`: all other commands find no peer. */
async function backOff(socket: string, failures: number, stopController: AbortController): Promise<void> {
  const delayMs = Math.min(backoffMs.first * 2 ** (failures - 1), backoffMs.longest);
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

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
import { nodeProgram } from '../../base/node-program.ts';
import type { Home } from '../../peer/home/home.ts';
import { socketPath } from '../../peer/home/socket.ts';
import {
  idOf,
  type ProgramChoice,
  programToStart,
  promoted,
  readChoice,
  rolledBack,
  stageOf,
  writeChoice,
} from './choice.ts';
import { ChildExits } from './start-again.ts';

/** A peer that does not answer for this long hangs. */
const silenceMs = 60_000;
const probeMs = { starting: 200, running: 10_000, timeout: 5_000 };
const pauseMs = { first: 1_000, longest: 5 * 60_000 };
/** After a run of this length, the next failure gets the first pause again. */
const stableMs = 10 * 60_000;

/** How one process of the peer has ended. */
interface Ending {
  /** As a shell reports it: 128 + n for signal n. */
  readonly code: number;
  readonly wasReady: boolean;
  readonly how: string;
}

/**
 * Runs the peer as a child process until it stops on purpose, and returns its exit code. This is code of the installed
 * program, so no update changes it. A version that fails on its first day is rolled back. Any other peer that fails
 * starts again after a growing pause. `failures`: how often it has failed before this call.
 */
export async function watchPeer(home: Home, cli: string, args: readonly string[], failures: number): Promise<number> {
  const socket = socketPath(home);
  const stop = new AbortController();
  const signals = ['SIGTERM', 'SIGINT', ...(process.stderr.isTTY ? (['SIGHUP'] as const) : [])] as const;
  // Without a terminal, SIGHUP is ignored, as after `nohup`.
  process.on('SIGHUP', () => {});
  for (const signal of signals) process.on(signal, () => stop.abort());
  const read = (): ProgramChoice => readChoice(home, idOf(cli));
  const write = (choice: ProgramChoice): void => writeChoice(home, choice);
  /** The choice before the last rollback, until the older version has shown that it still starts. */
  let undo: ProgramChoice | null = null;
  if (failures > 0) await pause(socket, failures, stop);
  while (!stop.signal.aborted) {
    const [program, startedAt] = [programToStart(home, read()), performance.now()];
    const stage = (): ReturnType<typeof stageOf> => stageOf(read(), program, Date.now());
    const child = spawn(nodeProgram(), [...process.execArgv, cli, ...args], {
      env: { ...process.env, PEER_WATCHDOG: `${process.pid}:${program ?? ''}` },
      // Its input closes when this process dies. In its own session, it gets Ctrl-C only once: from here.
      stdio: ['pipe', 'inherit', 'inherit'],
      detached: true,
    });
    const forward = (signal: NodeJS.Signals): boolean => child.kill(signal);
    for (const signal of signals) process.on(signal, forward);
    const ending = await endOf(child, socket, stage() !== 'proven', () => {
      if (stage() === 'trial') write(promoted(read(), Date.now()));
      undo = null;
    });
    for (const signal of signals) process.off(signal, forward);
    if (stop.signal.aborted) return ending.code === ChildExits.otherProgram ? ExitCodes.done : ending.code;
    if (ending.code === ChildExits.otherProgram) continue;
    if (undo !== null) {
      say(`the version from before ${ending.how}: returning to the new one`);
      write({ ...read(), current: undo.current });
      undo = null;
    } else if (stage() !== 'trial' && isDeliberate(ending, socket)) return ending.code;
    else if (stage() !== 'proven') {
      say(`the new version ${ending.how}: going back to the one before`);
      undo = stage() === 'probation' ? read() : null;
      write(rolledBack(read(), program));
    } else {
      // The command that waits for the first start reports why it failed.
      if (failures === 0 && !ending.wasReady && ending.code !== ChildExits.crashed) return ending.code;
      failures = performance.now() - startedAt > stableMs ? 1 : failures + 1;
      say(`the peer ${ending.how}`);
      await pause(socket, failures, stop);
    }
  }
  return ExitCodes.done;
}

/** A peer that stops on purpose removes its socket. One that cannot start asks a person to fix its setup. */
const isDeliberate = ({ code, wasReady }: Ending, socket: string): boolean =>
  wasReady ? code <= ExitCodes.usage && !existsSync(socket) : code === ExitCodes.done || code === ExitCodes.usage;

/** Waits until the child ends, and kills it if it hangs. Only a new version has a time limit for its start. */
async function endOf(child: ReturnType<typeof spawn>, socket: string, isNew: boolean, onReady: () => void) {
  const ended = new AbortController();
  child.on('exit', () => ended.abort()).on('error', () => ended.abort());
  let [wasReady, silentMs] = [false, 0];
  while (!ended.signal.aborted) {
    const [askedAt, waitMs]: [number, number] = [performance.now(), wasReady ? probeMs.running : probeMs.starting];
    await delay(waitMs, null, { signal: ended.signal }).catch(() => {});
    const pid = await pidAt(socket);
    const answers = pid === process.pid || pid === child.pid;
    if (answers && !wasReady) onReady();
    wasReady ||= answers;
    // The time in which this process was suspended too does not count.
    const isExcused = answers || (await isFull(dirname(socket)));
    silentMs = isExcused ? 0 : silentMs + Math.min(performance.now() - askedAt, waitMs + probeMs.timeout);
    if (silentMs >= silenceMs && (wasReady || isNew)) child.kill('SIGKILL');
  }
  const { exitCode, signalCode } = child;
  const code = signalCode === null ? (exitCode ?? ExitCodes.failed) : 128 + constants.signals[signalCode];
  const hung = `${wasReady ? 'has not answered for' : 'is not ready after'} ${silenceMs / 1_000} s`;
  const died = signalCode === null ? `ended with exit code ${code}` : `ended by ${signalCode}`;
  return { code, wasReady, how: silentMs >= silenceMs ? hung : died } satisfies Ending;
}

/** A peer closes its socket while it waits for room on the disk. */
const isFull = (folder: string): Promise<boolean> =>
  statfs(folder).then(
    ({ bavail, bsize }) => bavail * bsize < 64 * 2 ** 20,
    () => false,
  );

/** The process id of the peer that answers on this socket, or null. */
export async function pidAt(socketPath: string): Promise<unknown> {
  try {
    const signal = AbortSignal.timeout(probeMs.timeout);
    const request = get({ socketPath, path: '/api/node/info', agent: false, signal }).on('error', () => {});
    const [response] = await once(request, 'response');
    return Object(await json(response)).pid ?? null;
  } catch {
    return null;
  }
}

/** Waits before the next start. Meanwhile `peer stop` works, and all other commands find no peer. */
async function pause(socket: string, failures: number, stop: AbortController): Promise<void> {
  const ms = Math.min(pauseMs.first * 2 ** (failures - 1), pauseMs.longest);
  say(`starting again in ${ms / 1_000} s`);
  const server = createServer((request, response) => {
    if (request.url !== '/api/stop') return request.socket.destroy();
    response.writeHead(202, { 'content-type': 'application/json' });
    return response.end(JSON.stringify({ type: 'stopping', pid: process.pid }), () => stop.abort());
  });
  if ((await pidAt(socket)) === null) rmSync(socket, { force: true });
  server.on('error', () => {}).listen(socket);
  await delay(ms, null, { signal: stop.signal }).catch(() => {});
  server.close().closeAllConnections();
}

function say(text: string): void {
  try {
    writeSync(process.stderr.fd, `peer: ${text}\n`);
  } catch {
    // The terminal is closed, or the disk is full.
  }
}

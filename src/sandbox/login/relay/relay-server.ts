/**
 * This file is the relay's server. It runs in the agent's sandbox, and starts the programs that the relay's clients ask
 * for. Its argument is the launch's secret. To start fast, this file imports no third-party modules.
 */
import { spawn } from 'node:child_process';
import { closeSync, constants, openSync } from 'node:fs';
import { createServer, type Socket } from 'node:net';
import { constants as system } from 'node:os';
import { basename, isAbsolute } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { ProcessTree } from '../../processes/process-tree.ts';
import { sendSignal } from '../../processes/processes.ts';
import { agentPathVariable, relayAddress, relayedPrefix } from './protocol.ts';

const [secret = ''] = process.argv.slice(2);

/** After a program's exit, a process in the background may keep its pipes open for ever. */
const drainMs = 200;
/** The time between SIGTERM and SIGKILL, in which git removes its lock files. */
const graceMs = 1_000;

/** By the client's pid and the stream's number. */
const awaitedStreams = new Map<string, (socket: Socket) => void>();

function readHeader(socket: Socket): Promise<readonly string[]> {
  let bytes = Buffer.alloc(0);
  let start = 0;
  const fields: string[] = [];
  return new Promise((resolve) => {
    socket.on('data', function onData(chunk: Buffer) {
      bytes = Buffer.concat([bytes, chunk]);
      for (let end = bytes.indexOf(0, start); end >= 0; end = bytes.indexOf(0, start)) {
        fields.push(bytes.toString('utf8', start, end));
        start = end + 1;
        if (fields.length < 2 + Number(fields[1] ?? 0)) continue;
        socket.off('data', onData).pause().unshift(bytes.subarray(start));
        return resolve(fields);
      }
    });
  });
}

function toEnvironment(entries: readonly string[]): Record<string, string> {
  const isRelayed = (entry: string): boolean => entry.startsWith(relayedPrefix);
  const relayed = entries.filter(isRelayed).map((entry) => entry.slice(relayedPrefix.length));
  const all = [...entries.filter((entry) => !isRelayed(entry)), ...relayed];
  const env = Object.fromEntries(all.map((entry) => entry.split(/=(.*)/s)));
  return { ...env, [agentPathVariable]: env.PATH };
}

/** A file that the program gets itself also takes the output of a process that stays in the background. */
function openStream(path: string, fd: number): number | 'pipe' {
  try {
    return isAbsolute(path) ? openSync(path, fd === 0 ? 'r' : constants.O_WRONLY | constants.O_APPEND) : 'pipe';
  } catch {
    // Only the caller's sandbox has this file.
    return 'pipe';
  }
}

async function run(client: Socket, [pid, cwd, wordCount, ...fields]: readonly string[]): Promise<void> {
  const [file = '', ...args] = fields.slice(0, Number(wordCount));
  const env = toEnvironment(fields.slice(Number(wordCount), -3));
  const stdio = fields.slice(-3).map(openStream);
  const awaitStream = (fd: number) => new Promise<Socket>((resolve) => awaitedStreams.set(`${pid} ${fd}`, resolve));
  const connecting = stdio.map((stream, fd) => (stream === 'pipe' ? awaitStream(fd) : null));
  client.resume().write(`${[0, 1, 2].filter((fd) => stdio[fd] === 'pipe').join(' ')}\n`);
  const [input, ...outputs] = await Promise.all(connecting);

  const child = spawn(file, args, { argv0: basename(file), cwd, env, stdio, detached: true });
  for (const fd of stdio) if (fd !== 'pipe') closeSync(fd);
  if (child.stdin) input?.pipe(child.stdin.on('error', () => {}));
  let exitCode: number | null = null;
  for (const [index, pipe] of [child.stdout, child.stderr].entries()) {
    const socket = outputs[index];
    socket?.on('drain', () => pipe?.resume()).once('close', () => pipe?.resume());
    pipe?.on('data', (chunk: Buffer) => {
      if (socket?.writable && !socket.write(chunk) && exitCode === null) pipe.pause();
    });
    child.once('exit', () => pipe?.resume());
  }
  const finish = (): void => {
    input?.destroy();
    for (const socket of outputs) socket?.end();
    // As a shell does for a program that it cannot find.
    if (client.writable) client.end(`${exitCode ?? 127}\n`);
  };
  child.once('error', ({ message }) => outputs[1]?.write(`${message}\n`)).once('close', finish);
  child.once('exit', (code, signal) => {
    exitCode = code ?? 128 + (signal === null ? 0 : system.signals[signal]);
    setTimeout(() => setImmediate(finish), drainMs);
  });
  if (!client.closed) await new Promise((resolve) => client.once('close', resolve));
  if (exitCode === null && child.pid !== undefined) await terminate(child.pid);
}

/** A program ends with its caller, such as a command that the CLI kills at its timeout. */
async function terminate(pid: number): Promise<void> {
  // No process has this tag, so only the program's descendants count.
  const tree = new ProcessTree(secret);
  tree.addLeader(pid);
  const members = tree.scan();
  tree.addExitedLeader(pid);
  for (const member of members) sendSignal(member, 'SIGTERM');
  await sleep(graceMs);
  await tree.kill();
}

async function serve(socket: Socket): Promise<void> {
  const [given, , type, ...fields] = await readHeader(socket);
  // A database of the tests is on this network too.
  if (given !== secret) throw new Error('the client does not belong to this launch');
  if (type === 'start') return run(socket, fields);
  awaitedStreams.get(fields.join(' '))?.(socket);
  awaitedStreams.delete(fields.join(' '));
}

// Agents end their servers with `pkill node`.
process.title = 'issue-mesh-relay';
createServer({ noDelay: true }, (socket) => {
  serve(socket.on('error', () => {})).catch(() => socket.destroy());
}).listen(relayAddress);

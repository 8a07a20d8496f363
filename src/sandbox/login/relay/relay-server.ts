/**
 * This file is the relay's server. It runs in the agent's sandbox, and starts the programs that the relay's clients ask
 * for. Its argument is the name of its abstract socket. To start fast, this file imports no third-party modules.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { closeSync, constants, openSync } from 'node:fs';
import { createServer, type Socket } from 'node:net';
import { constants as system } from 'node:os';
import { basename } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { ProcessTree } from '../../processes/process-tree.ts';
import { sendSignal } from '../../processes/processes.ts';
import { readFrames, type StartRequest, sendFrame } from './frames.ts';

const [socketName = ''] = process.argv.slice(2);
const outputStreams = ['stdout', 'stderr'] as const;

/** After a program's exit, a process in the background may keep its pipes open for ever. */
const drainMs = 200;
/** The time between SIGTERM and SIGKILL, in which git removes its lock files. */
const graceMs = 1_000;

function openStream(path: string | null, fd: number): number | 'pipe' {
  try {
    return path === null ? 'pipe' : openSync(path, fd === 0 ? 'r' : constants.O_WRONLY | constants.O_APPEND);
  } catch {
    // Only the caller's sandbox has this file.
    return 'pipe';
  }
}

function start(socket: Socket, { file, args, cwd, env, streamFiles }: StartRequest): ChildProcess {
  const stdio = streamFiles.map(openStream);
  const child = spawn(file, args, { argv0: basename(file), cwd, env, stdio, detached: true });
  for (const fd of stdio) if (fd !== 'pipe') closeSync(fd);
  child.stdin?.on('error', () => {});
  const resumeOutput = (): void => {
    for (const name of outputStreams) child[name]?.resume();
  };
  let exitCode: number | null = null;
  for (const name of outputStreams)
    child[name]?.on('data', (chunk: Buffer) => {
      if (socket.writable && !sendFrame(socket, name, chunk) && exitCode === null) child[name]?.pause();
    });
  const finish = (): void => {
    if (socket.writable) sendFrame(socket, 'exit', Buffer.of(exitCode ?? 127));
    socket.end();
  };
  child.once('error', ({ message }) => sendFrame(socket, 'stderr', Buffer.from(`${message}\n`))).once('close', finish);
  child.once('exit', (code, signal) => {
    exitCode = code ?? 128 + (signal === null ? 0 : system.signals[signal]);
    resumeOutput();
    setTimeout(() => setImmediate(finish), drainMs);
  });
  socket.on('drain', resumeOutput).once('close', () => {
    if (exitCode === null && child.pid !== undefined) terminate(child.pid).finally(resumeOutput);
  });
  return child;
}

/** A program ends with its caller, such as a command that the CLI kills at its timeout. */
async function terminate(pid: number): Promise<void> {
  // No process has this tag, so only the program's descendants count.
  const tree = new ProcessTree(socketName);
  tree.addLeader(pid);
  const members = tree.scan();
  tree.addExitedLeader(pid);
  for (const member of members) sendSignal(member, 'SIGTERM');
  await sleep(graceMs);
  await tree.kill();
}

// Agents end their servers with `pkill node`.
process.title = 'issue-mesh-relay';
createServer((socket) => {
  let child: ChildProcess | null = null;
  socket.on('error', () => {});
  readFrames(socket, (type, payload) => {
    if (type === 'start') child = start(socket, JSON.parse(payload.toString()) as StartRequest);
    else if (payload.length > 0) child?.stdin?.write(payload);
    else child?.stdin?.end();
  });
}).listen(`\0${socketName}`);

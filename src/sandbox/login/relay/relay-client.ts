/**
 * This file is the relay's client. It stands in for each program that an agent's CLI starts beside its login, and has the
 * server start that program in the agent's sandbox. The agent controls the server, so the client takes only output and an
 * exit code from it. To start fast, this file imports only Node built-ins.
 *
 * Arguments: the socket's name, the variables to withhold, the program and its arguments. Descriptor 3 has the caller's
 * environment in base64, so that Node does not obey it.
 */
import { fstatSync, readFileSync, readlinkSync } from 'node:fs';
import { connect } from 'node:net';
import { readFrames, relayedPrefix, type StartRequest, sendFrame } from './frames.ts';

const [socketName = '', withheldNames = '', file = '', ...args] = process.argv.slice(2);

/** Both sandboxes start at the same time. If the server's one cannot start, it ends this one too. */
const reconnectDelayMs = 5;

function readEnvironment(): StartRequest['env'] {
  const entries = Buffer.from(readFileSync(3, 'ascii'), 'base64').toString().split('\0');
  const own: Record<string, string> = {};
  const relayed: Record<string, string> = {};
  for (const entry of entries.filter((text) => text.includes('='))) {
    const name = entry.slice(0, entry.indexOf('='));
    const value = entry.slice(name.length + 1);
    if (name.startsWith(relayedPrefix)) relayed[name.slice(relayedPrefix.length)] = value;
    else own[name] = value;
  }
  for (const name of withheldNames.split(',')) delete own[name];
  return { ...own, ...relayed };
}

/** A file that the server opens itself also takes the output of a process that stays in the background. */
function findStreamFile(fd: number): string | null {
  const stats = fstatSync(fd);
  return stats.isFile() || stats.isCharacterDevice() ? readlinkSync(`/proc/self/fd/${fd}`) : null;
}

const request: StartRequest = {
  file,
  args,
  cwd: process.cwd(),
  env: readEnvironment(),
  streamFiles: [0, 1, 2].map(findStreamFile),
};

function relay(): void {
  const socket = connect(`\0${socketName}`);
  const retry = () => setTimeout(relay, reconnectDelayMs);
  socket.once('error', retry).once('connect', () => {
    // As a shell does for a program that it cannot run, unless the server sends another code.
    process.exitCode = 126;
    socket.off('error', retry).on('error', () => {});
    sendFrame(socket, 'start', Buffer.from(JSON.stringify(request)));
    if (request.streamFiles[0] === null) {
      process.stdin.on('data', (chunk: Buffer) => sendFrame(socket, 'stdin', chunk));
      process.stdin.once('end', () => sendFrame(socket, 'stdin', Buffer.alloc(0)));
      socket.once('close', () => process.stdin.destroy());
    }
    readFrames(socket, (type, payload) => {
      if (type === 'exit') process.exitCode = payload[0];
      if (type !== 'stdout' && type !== 'stderr') return;
      if (!process[type].write(payload) && !socket.isPaused()) {
        socket.pause();
        process[type].once('drain', () => socket.resume());
      }
    });
  });
}

relay();

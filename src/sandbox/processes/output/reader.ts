/** The peer's side of a command's output. */
import { closeSync, constants, mkdirSync, mkdtempSync, openSync } from 'node:fs';
import { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join, resolve as resolvePath } from 'node:path';
import { cleanUp } from '../../../base/files/remove.ts';
import { LineSplitter } from '../../../base/lines.ts';
import { launch } from '../../../base/processes/launcher.ts';
import { secrets } from '../../../base/secrets/secrets.ts';
import type { CommandExit } from '../exit.ts';
import { drain, type OutputMessage, type OutputRequest, type OutputStream, type OutputTransport } from './transport.ts';

export interface CommandOutputReader {
  readonly request: OutputRequest;
  onRelayed(message: OutputMessage): void;
  /** Delivers the remaining output. If the command has left servers, reading continues, so that they can still write. */
  finish(exit: CommandExit): Promise<void>;
}

const streams = ['stdout', 'stderr'] as const;

let pipesFolder: string | null = null;

/**
 * Sets the folder for the named pipes that carry command output. The default, TMPDIR, is unsuitable for a long-running
 * peer, because the system may remove it.
 */
export function setPipesFolder(folder: string): void {
  pipesFolder = folder;
}

/** `onLine` receives each output line with known secrets redacted. */
export async function openOutputReader(
  transport: OutputTransport,
  maxStdoutLineLength: number | undefined,
  onLine: (line: string, stream: OutputStream) => void,
): Promise<CommandOutputReader> {
  const split = (stream: OutputStream, maxLength?: number) =>
    new LineSplitter((line) => onLine(secrets.redactRegistered(line), stream), maxLength);
  const splitters = { stdout: split('stdout', maxStdoutLineLength), stderr: split('stderr') };
  const folder = transport === 'pipes' ? await makePipes() : null;
  const pipes = folder === null ? [] : streams.map((stream) => readPipe(join(folder, stream), splitters[stream]));
  return {
    request: folder === null ? { transport: 'sockets' } : { transport: 'pipes', folder },
    onRelayed: ({ stream, base64 }) => splitters[stream].write(Buffer.from(base64, 'base64')),
    finish: async (exit) => {
      for (const pipe of pipes) pipe.finish();
      if (folder !== null && exit.type === 'not-started') await cleanUp(folder);
      await drain(Promise.all(pipes.map(({ closed }) => closed)));
      if (exit.type === 'exited' && exit.hasLeftServers === true) return;
      for (const { reader } of pipes) reader.destroy();
      for (const stream of streams) splitters[stream].end();
    },
  };
}

async function makePipes(): Promise<string> {
  const parentDir = pipesFolder ?? tmpdir();
  mkdirSync(parentDir, { recursive: true, mode: 0o700 });
  const folder = resolvePath(mkdtempSync(join(parentDir, 'output-')));
  const { failed, stderr, reason } = await launch('mkfifo', ['-m', '600', ...streams], { cwd: folder });
  if (!failed) return folder;
  await cleanUp(folder);
  throw new Error(`no pipes for the agent's output: ${stderr || reason}`);
}

/** Node would deliver up to 2 MiB in one turn of the event loop. In short lines, that takes seconds to read. */
const bytesPerTurn = 8 * 1024;

function readPipe(path: string, splitter: LineSplitter) {
  const reader = new Socket({ fd: openSync(path, constants.O_RDONLY | constants.O_NONBLOCK), writable: false });
  // Without this, the pipe would end before the supervisor has opened it.
  const writeFd = openSync(path, constants.O_WRONLY);
  let isFinishing = false;
  reader.on('error', () => {});
  reader.on('data', (chunk: Buffer) => {
    if (isFinishing || chunk.length < bytesPerTurn) return splitter.write(chunk);
    reader.pause().unshift(chunk.subarray(bytesPerTurn));
    splitter.write(chunk.subarray(0, bytesPerTurn));
    setImmediate(() => reader.resume());
  });
  const closed = new Promise<void>((resolve) => reader.once('close', () => resolve()));
  /** The rest is read without pauses, because `drain` waits only briefly. */
  const finish = (): void => {
    isFinishing = true;
    reader.resume();
    closeSync(writeFd);
  };
  return { reader, closed, finish };
}

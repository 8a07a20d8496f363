/** The supervisor's side of a command's output. */
import type { ChildProcess } from 'node:child_process';
import { closeSync, constants, openSync, rmSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import type { Readable } from 'node:stream';
import { drain, type OutputMessage, type OutputRequest, type OutputStream } from './transport.ts';

export interface CommandOutputWriter {
  /** The command's stdout and stderr, as `spawn` takes them. */
  readonly stdio: readonly [stdout: number | 'pipe', stderr: number | 'pipe'];
  onSpawned(child: ChildProcess): void;
  /** Adds a line of the supervisor to the command's stderr. */
  log(line: string): void;
  /** Resolves once the output so far is on its way to the peer, ahead of any later message. */
  flush(): Promise<void>;
  close(): void;
}

type Send = (message: OutputMessage, onSent?: () => void) => void;

export const openOutputWriter = (request: OutputRequest, send: Send): CommandOutputWriter =>
  request.transport === 'pipes' ? openPipes(request.folder) : new SocketRelay(send);

/**
 * Opens it read-write first: with one mode alone, a named pipe would block for ever if the peer had died. Refuses a link,
 * because a command can reopen its standard input for writing.
 */
export function openPipe(path: string, mode: number): number {
  const readWriteFd = openSync(path, constants.O_RDWR | constants.O_NOFOLLOW);
  const fd = openSync(path, mode | constants.O_NOFOLLOW);
  closeSync(readWriteFd);
  return fd;
}

function openPipes(folder: string): CommandOutputWriter {
  const stdoutFd = openPipe(join(folder, 'stdout'), constants.O_WRONLY);
  const stderrFd = openPipe(join(folder, 'stderr'), constants.O_WRONLY);
  rmSync(folder, { recursive: true, force: true });
  return {
    stdio: [stdoutFd, stderrFd],
    onSpawned: () => closeSync(stdoutFd),
    log: (line) => {
      try {
        writeSync(stderrFd, `${line}\n`);
      } catch {
        // The peer has ended.
      }
    },
    // The peer drains the pipes itself.
    flush: async () => {},
    close: () => closeSync(stderrFd),
  };
}

class SocketRelay implements CommandOutputWriter {
  readonly stdio = ['pipe', 'pipe'] as const;
  readonly #send: Send;
  readonly #sockets: { readonly socket: Readable; readonly closed: Promise<unknown> }[] = [];
  #isFlushing = false;

  constructor(send: Send) {
    this.#send = send;
  }

  onSpawned({ stdout, stderr }: ChildProcess): void {
    // A failed spawn may have no sockets.
    if (stdout) this.#relay(stdout, 'stdout');
    if (stderr) this.#relay(stderr, 'stderr');
  }

  log(line: string): void {
    this.#send({ type: 'output', stream: 'stderr', base64: Buffer.from(`${line}\n`).toString('base64') });
  }

  /** Lifts the backpressure meanwhile. Otherwise a slow peer would leave data in a socket until the drain times out. */
  async flush(): Promise<void> {
    this.#isFlushing = true;
    for (const { socket } of this.#sockets) socket.resume();
    await drain(Promise.all(this.#sockets.map(({ closed }) => closed)));
    this.#isFlushing = false;
  }

  close(): void {
    for (const { socket } of this.#sockets) socket.destroy();
  }

  #relay(socket: Readable, stream: OutputStream): void {
    this.#sockets.push({ socket, closed: new Promise((resolve) => socket.once('close', resolve)) });
    socket.on('error', () => {});
    socket.on('data', (chunk: Buffer) => {
      // Backpressure: a command that writes faster than the peer reads must wait, and not fill this process's memory.
      if (!this.#isFlushing) socket.pause();
      this.#send({ type: 'output', stream, base64: chunk.toString('base64') }, () => socket.resume());
    });
  }
}

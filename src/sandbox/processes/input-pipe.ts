import { constants, openSync } from 'node:fs';
import { Socket } from 'node:net';
import { removeFolder } from '../../base/files/remove.ts';
import { launch } from '../../base/processes/launcher.ts';

/** A named pipe that serves as the stdin of a supervised command, so that the peer can write to it while it runs. */
export interface InputPipe {
  /** Path of the pipe, to pass as the command's `stdin`. The pipe can be opened only once. */
  readonly path: string;
  /** Writes to the command's stdin. Does nothing after `end`. */
  write(text: string): void;
  /** Flushes the written text, then signals EOF. */
  end(): void;
  /** Discards unread input. Call this once the command has exited. */
  close(): void;
}

export async function openInputPipe(path: string): Promise<InputPipe> {
  await removeFolder(path);
  const { failed, stderr, reason } = await launch('mkfifo', ['-m', '600', path]);
  if (failed) throw new Error(`no pipe for the agent's input: ${stderr || reason}`);
  // Open read-write: a write-only open would not succeed until the command opens the pipe for reading.
  const fd = openSync(path, constants.O_RDWR | constants.O_NONBLOCK | constants.O_NOFOLLOW);
  const pipe = new Socket({ fd, readable: false });
  pipe.on('error', () => {});
  return {
    path,
    write: (text) => {
      if (pipe.writable) pipe.write(text);
    },
    end: () => void pipe.end(() => pipe.destroy()),
    close: () => void pipe.destroy(),
  };
}

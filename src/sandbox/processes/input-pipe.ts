import { constants, openSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { Socket } from 'node:net';
import { run } from '../../base/run.ts';

/** The standard input of a supervised command, for as long as somebody has something to say to it. */
export interface InputPipe {
  /** The command's `stdin`. It can be opened once. */
  readonly path: string;
  /** Ignored after `end`. */
  write(text: string): void;
  /** The command gets what was written, and then the end of its input. */
  end(): void;
  /** The command has ended, whether or not it has read everything. */
  close(): void;
}

export async function openInputPipe(path: string): Promise<InputPipe> {
  await rm(path, { force: true });
  const { failed, stderr, reason } = await run('mkfifo', ['-m', '600', path]);
  if (failed) throw new Error(`no pipe for the agent's input: ${stderr || reason}`);
  // Opened for reading too: otherwise it could only be opened once the command reads from it.
  const pipe = new Socket({ fd: openSync(path, constants.O_RDWR | constants.O_NONBLOCK), readable: false });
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

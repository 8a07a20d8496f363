import { setImmediate as nextRead, setTimeout as sleep } from 'node:timers/promises';

export type OutputStream = 'stdout' | 'stderr';

/**
 * How a command's output reaches the peer.
 *
 * - `sockets`: the command gets sockets, like any child of Node, and its supervisor relays the data over IPC.
 * - `pipes`: the command writes to named pipes, which the peer reads. Linux needs them, because it cannot open a socket
 *   as `/dev/stderr`. On macOS, a blocking write of over 8 KiB to a named pipe never wakes a reader that uses kqueue.
 */
export type OutputTransport = 'pipes' | 'sockets';

export type OutputRequest =
  /** `folder` has the named pipes `stdout` and `stderr`. The supervisor removes the folder. */
  { readonly transport: 'pipes'; readonly folder: string } | { readonly transport: 'sockets' };

export interface OutputMessage {
  readonly type: 'output';
  readonly stream: OutputStream;
  readonly base64: string;
}

const drainTimeoutMs = 500;

/** Waits for the remaining output: until `closed`, or for a short time if a surviving process holds the stream open. */
export async function drain(closed: Promise<unknown>): Promise<void> {
  await Promise.race([closed, sleep(drainTimeoutMs, undefined, { ref: false })]);
  // On a busy PC, the timeout may fire before the remaining output has been read.
  await nextRead();
}

import { randomBytes } from 'node:crypto';
import { connect } from 'node:net';

export interface Strangers {
  /** The total number of connections. */
  readonly count: number;
  readonly atOnce: number;
  /** They disconnect after a few random bytes, or send nothing and stay for as long as the peer allows. */
  readonly manner: 'brief' | 'silent';
  readonly signal?: AbortSignal;
}

/** Connects repeatedly from this machine, without the mesh key. */
export async function connectAsStranger(address: string, strangers: Strangers): Promise<void> {
  const port = Number(/\/tcp\/(\d+)/.exec(address)?.[1]);
  let left = strangers.count;
  const connectInTurn = async (): Promise<void> => {
    while (left > 0 && !strangers.signal?.aborted) {
      left -= 1;
      await connectOnce(port, strangers);
    }
  };
  await Promise.all(Array.from({ length: strangers.atOnce }, connectInTurn));
}

const connectOnce = (port: number, { manner, signal }: Strangers): Promise<void> =>
  new Promise((resolve) => {
    const socket = connect({ host: '127.0.0.1', port, ...(signal && { signal }) });
    if (manner === 'brief') socket.end(randomBytes(100));
    // It does not matter how the peer ends the connection.
    socket.on('error', () => {});
    socket.on('close', () => resolve());
    socket.resume();
  });

/**
 * This file is the binder, a helper process that keeps a sandbox's network namespace alive. On request, the binder
 * binds a socket in the namespace and passes it to the peer, which serves it.
 * The binder is the only privileged process in the namespace. It never reads agent traffic, and it exits with the peer.
 * It imports only Node built-ins, to start fast.
 */
import { execFileSync } from 'node:child_process';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { createServer } from 'node:net';

export interface BindRequest {
  /** `tcp` and `udp` bind a socket. `address` only adds the IP address to the loopback interface. */
  readonly type: 'tcp' | 'udp' | 'address';
  readonly address: string;
  readonly port: number;
}

export type BinderMessage =
  | { readonly type: 'ready'; readonly pid: number }
  /** Sent together with the socket handle. */
  | { readonly type: 'socket' }
  /** The last message of each request. The binder has closed its own copy of the socket by then. */
  | { readonly type: 'done'; readonly error: string | null };

async function bind({ type, address, port }: BindRequest): Promise<void> {
  if (type === 'address') {
    execFileSync('ip', ['address', 'add', address, 'dev', 'lo'], { stdio: 'ignore' });
    return;
  }
  const socket = type === 'tcp' ? createServer().listen(port, address) : createSocket('udp4').bind(port, address);
  await once(socket, 'listening');
  await new Promise((resolve) => process.send?.({ type: 'socket' } satisfies BinderMessage, socket, {}, resolve));
  socket.close();
}

const send = (message: BinderMessage): unknown => process.send?.(message);

process.on('message', (request: BindRequest) => {
  bind(request).then(
    () => send({ type: 'done', error: null }),
    (error: Error) => send({ type: 'done', error: error.message }),
  );
});
process.once('disconnect', () => process.exit(0));
send({ type: 'ready', pid: process.pid });

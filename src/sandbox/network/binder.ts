/**
 * The binder is the only privileged process in a sandbox's network namespace. It keeps the namespace alive, binds
 * sockets in it and passes them to the peer, which serves them. It never reads agent traffic and exits with the peer.
 * It imports only Node built-ins, to start fast.
 */
import { execFileSync } from 'node:child_process';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { createServer } from 'node:net';

export interface BindRequest {
  /** `address` adds the address to the loopback interface. */
  readonly type: 'tcp' | 'udp' | 'address';
  readonly address: string;
  readonly port: number;
}

export type FromBinder =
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
  await new Promise((resolve) => process.send?.({ type: 'socket' } satisfies FromBinder, socket, {}, resolve));
  socket.close();
}

const send = (message: FromBinder): unknown => process.send?.(message);

process.on('message', (request: BindRequest) => {
  bind(request).then(
    () => send({ type: 'done', error: null }),
    (error: Error) => send({ type: 'done', error: error.message }),
  );
});
process.once('disconnect', () => process.exit(0));
send({ type: 'ready', pid: process.pid });

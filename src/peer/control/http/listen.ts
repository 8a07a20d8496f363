import { once } from 'node:events';
import type { Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { createAdaptorServer } from '@hono/node-server';
import { type HttpAddress, httpUrl } from '../../home/address.ts';
import { ControlError } from '../errors.ts';
import { close, type RequestHandler } from '../server.ts';

export interface HttpListener {
  /** `http://127.0.0.1:8080` */
  readonly url: string;
  readonly close: () => Promise<void>;
}

/** What an error message calls the listener, and the flag that sets its address. */
export interface ListenerName {
  readonly what: string;
  readonly flag: string;
}

/** @throws ControlError `no-socket` if the address cannot be used. */
export async function listenOn(
  address: HttpAddress,
  fetch: RequestHandler,
  maxConnections: number,
  name: ListenerName,
): Promise<HttpListener> {
  const server = createAdaptorServer({ fetch }) as Server;
  // Idle connections stay open for longer than clients reuse them, so no request arrives on one that is being closed.
  Object.assign(server, { maxConnections, headersTimeout: 10_000, requestTimeout: 30_000, keepAliveTimeout: 60_000 });
  server.listen(address.port, address.host);
  try {
    await once(server, 'listening');
  } catch (error) {
    throw cannotListen(address, name, error);
  }
  const { port } = server.address() as AddressInfo;
  return { url: httpUrl({ ...address, port }), close: () => close(server) };
}

function cannotListen(address: HttpAddress, { what, flag }: ListenerName, cause: unknown): ControlError {
  const reasons: Readonly<Record<string, string>> = {
    EADDRINUSE: `another program uses that port: choose another one with ${flag}`,
    EACCES: `this user may not use that port: choose one above 1023 with ${flag}`,
    EADDRNOTAVAIL: `this PC has no such address: give ${flag} one that it has, or a port alone`,
    ENOTFOUND: `there is no such host: give ${flag} an address of this PC, or a port alone`,
  };
  const { code = '', message } = cause as NodeJS.ErrnoException;
  const where = httpUrl(address).replace('http://', '');
  return new ControlError('no-socket', `${what} cannot listen on ${where}: ${reasons[code] ?? message}`, { cause });
}

import { once } from 'node:events';
import type { Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { createAdaptorServer } from '@hono/node-server';
import { type HttpAddress, httpUrl } from '../../home/address.ts';
import { ControlError } from '../errors.ts';
import { closeServer, type RequestHandler } from '../server.ts';

export interface HttpListener {
  /** For example `http://127.0.0.1:8080`. */
  readonly url: string;
  readonly close: () => Promise<void>;
}

/** Text for error messages: `what` names the listener, and `flag` is the CLI flag that sets its address. */
export interface ListenerName {
  readonly what: string;
  readonly flag: string;
}

/** Starts an HTTP server. @throws ControlError `no-socket` if the address cannot be used. */
export async function listenOn(
  address: HttpAddress,
  fetch: RequestHandler,
  maxConnections: number,
  name: ListenerName,
): Promise<HttpListener> {
  const server = createAdaptorServer({ fetch }) as Server;
  // The keep-alive timeout exceeds that of clients, so a client never reuses a connection that the server is closing.
  Object.assign(server, { maxConnections, headersTimeout: 10_000, requestTimeout: 30_000, keepAliveTimeout: 60_000 });
  server.listen(address.port, address.host);
  try {
    await once(server, 'listening');
  } catch (error) {
    throw toListenError(address, name, error);
  }
  const { port } = server.address() as AddressInfo;
  return { url: httpUrl({ ...address, port }), close: () => closeServer(server) };
}

function toListenError(address: HttpAddress, { what, flag }: ListenerName, cause: unknown): ControlError {
  const reasons: Readonly<Record<string, string>> = {
    EADDRINUSE: `another program uses that port: choose another one with ${flag}`,
    EACCES: `this user may not use that port: choose one above 1023 with ${flag}`,
    EADDRNOTAVAIL: `this PC has no such address: give ${flag} one that it has, or a port alone`,
    ENOTFOUND: `there is no such host: give ${flag} an address of this PC, or a port alone`,
  };
  const { code = '', message } = cause as NodeJS.ErrnoException;
  const hostAndPort = httpUrl(address).replace('http://', '');
  return new ControlError('no-socket', `${what} cannot listen on ${hostAndPort}: ${reasons[code] ?? message}`, {
    cause,
  });
}

import { once } from 'node:events';
import { lstatSync, rmSync } from 'node:fs';
import type { Server } from 'node:http';
import { connect } from 'node:net';
import { createAdaptorServer } from '@hono/node-server';
import { messageOf } from '../../base/exit.ts';
import type { PeerService } from '../service.ts';
import { controlApp, type Extras, type OnStop } from './app.ts';
import { ControlError } from './errors.ts';

export interface ControlServer {
  /** Answers a request that did not come over the socket. */
  readonly fetch: RequestHandler;
  /** Closes every connection and removes the socket. */
  close(): Promise<void>;
}

export type RequestHandler = (request: Request) => Response | Promise<Response>;

/** How often to check that the socket is still there. Programs that clean up temporary folders remove sockets too. */
const checkEveryMs = 5_000;

/**
 * Serves the control API on a Unix socket that only this user can open. Replaces a socket that a killed peer left
 * behind, and creates the socket again if somebody removes it.
 * @throws ControlError `no-socket`.
 */
export async function serveControl(
  service: PeerService,
  socketPath: string,
  onStop: OnStop,
  extras?: Extras,
): Promise<ControlServer> {
  const app = controlApp(service, onStop, extras);
  const serve = async (): Promise<Server> => {
    const server = createAdaptorServer({ fetch: app.fetch }) as Server;
    // Requests are a few kilobytes from this machine. One that takes longer is stuck.
    server.requestTimeout = 30_000;
    await listen(server, socketPath);
    return server;
  };
  await removeStale(socketPath);
  const servers = [await serve()];
  let pending: Promise<unknown> = Promise.resolve();
  const timer = setInterval(() => {
    if (lstatSync(socketPath, { throwIfNoEntry: false }) !== undefined) return;
    // If its folder is gone too, the next interval tries again.
    pending = serve().then(
      (server) => servers.push(server),
      () => {},
    );
  }, checkEveryMs).unref();
  return {
    fetch: (request) => app.fetch(request),
    close: async () => {
      clearInterval(timer);
      await pending;
      await Promise.all(servers.map(close));
      rmSync(socketPath, { force: true });
    },
  };
}

async function listen(server: Server, path: string): Promise<void> {
  // The umask applies while the socket is created, so other users can never open it.
  const mask = process.umask(0o177);
  try {
    server.listen(path);
  } finally {
    process.umask(mask);
  }
  try {
    await once(server, 'listening');
  } catch (cause) {
    const fix = 'exFAT and some network drives have no sockets, so set PEER_HOME to a folder on another disk';
    throw noSocket(path, messageOf(cause), fix);
  }
}

async function removeStale(path: string): Promise<void> {
  const found = lstatSync(path, { throwIfNoEntry: false });
  if (found === undefined) return;
  if (!found.isSocket()) throw noSocket(path, 'another file has that name', 'move it away');
  if (await isServed(path)) throw noSocket(path, 'another peer is using it', 'stop that peer first');
  rmSync(path, { force: true });
}

async function isServed(path: string): Promise<boolean> {
  const socket = connect(path);
  try {
    await once(socket, 'connect');
    return true;
  } catch {
    return false;
  } finally {
    socket.destroy();
  }
}

export async function close(server: Server): Promise<void> {
  const closed = once(server, 'close');
  server.close();
  server.closeAllConnections();
  await closed;
}

const noSocket = (path: string, reason: string, fix: string): ControlError =>
  new ControlError('no-socket', `cannot serve the control socket ${path} (${reason}): ${fix}`);

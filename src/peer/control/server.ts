import { once } from 'node:events';
import { lstatSync, rmSync } from 'node:fs';
import type { Server } from 'node:http';
import { connect } from 'node:net';
import { createAdaptorServer } from '@hono/node-server';
import { messageOf } from '../../base/exit.ts';
import type { PeerService } from '../service.ts';
import { type ControlAppDeps, createControlApp, type OnStop } from './app.ts';
import { buildHeader } from './client.ts';
import { ControlError } from './errors.ts';

export interface ControlServer {
  /** Handles a request directly, bypassing the socket. */
  readonly fetch: RequestHandler;
  /** Closes every connection and removes the socket. */
  close(): Promise<void>;
}

export type RequestHandler = (request: Request) => Response | Promise<Response>;

/** How often to check that the socket file still exists. Temp folder cleaners also delete sockets. */
const socketCheckIntervalMs = 5_000;

/**
 * Serves the control API on a Unix socket that only this user can open. Replaces a stale socket from a killed peer, and
 * recreates the socket if it is deleted.
 * @throws ControlError `no-socket`.
 */
export async function serveControl(
  service: PeerService,
  socketPath: string,
  onStop: OnStop,
  deps?: ControlAppDeps,
): Promise<ControlServer> {
  const app = createControlApp(service, onStop, deps);
  const startServer = async (): Promise<Server> => {
    const server = createAdaptorServer({ fetch: app.fetch }) as Server;
    const { name, value } = buildHeader;
    if (value !== null) server.prependListener('request', (_, response) => response.setHeader(name, value));
    // Requests are local and only a few kilobytes, so a request that takes longer than this is stuck.
    server.requestTimeout = 30_000;
    await listen(server, socketPath);
    return server;
  };
  await removeStaleSocket(socketPath);
  const servers = [await startServer()];
  let pendingRestart: Promise<unknown> = Promise.resolve();
  const timer = setInterval(() => {
    if (lstatSync(socketPath, { throwIfNoEntry: false }) !== undefined) return;
    // Ignore a failure, such as a missing parent folder. The next tick retries.
    pendingRestart = startServer().then(
      (server) => servers.push(server),
      () => {},
    );
  }, socketCheckIntervalMs).unref();
  return {
    fetch: (request) => app.fetch(request),
    close: async () => {
      clearInterval(timer);
      await pendingRestart;
      await Promise.all(servers.map(closeServer));
      rmSync(socketPath, { force: true });
    },
  };
}

async function listen(server: Server, path: string): Promise<void> {
  // Set the umask while the socket is created, so that other users can never open it.
  const previousUmask = process.umask(0o177);
  try {
    server.listen(path);
  } finally {
    process.umask(previousUmask);
  }
  try {
    await once(server, 'listening');
  } catch (cause) {
    const fix = 'exFAT and some network drives have no sockets, so set PEER_HOME to a folder on another disk';
    throw noSocketError(path, messageOf(cause), fix);
  }
}

async function removeStaleSocket(path: string): Promise<void> {
  const stats = lstatSync(path, { throwIfNoEntry: false });
  if (stats === undefined) return;
  if (!stats.isSocket()) throw noSocketError(path, 'another file has that name', 'move it away');
  if (await isSocketInUse(path)) throw noSocketError(path, 'another peer is using it', 'stop that peer first');
  rmSync(path, { force: true });
}

async function isSocketInUse(path: string): Promise<boolean> {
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

export async function closeServer(server: Server): Promise<void> {
  const closed = once(server, 'close');
  server.close();
  server.closeAllConnections();
  await closed;
}

const noSocketError = (path: string, reason: string, fix: string): ControlError =>
  new ControlError('no-socket', `cannot serve the control socket ${path} (${reason}): ${fix}`);

import {
  type ClientRequest,
  createServer,
  type IncomingHttpHeaders,
  type IncomingMessage,
  type RequestOptions,
  request,
  type ServerResponse,
  STATUS_CODES,
} from 'node:http';
import type { Socket } from 'node:net';
import { type Duplex, pipeline } from 'node:stream';
import { messageOf } from '../../base/exit.ts';
import { type NetworkTarget, normalizeHost, parseTarget } from './allow-list.ts';
import { DeniedError, type Dial } from './dial.ts';
import { createNameCheck } from './name-check.ts';

export interface ProxyOptions {
  /**
   * Returns the dial function for a request. The `Proxy-Authorization` header selects which allow-list the function
   * enforces.
   */
  readonly selectDialer: (authorization: string | undefined) => Dial;
  readonly onDenied: (target: NetworkTarget, error: DeniedError) => void;
}

/** An HTTP proxy for tunnels (CONNECT) and plain requests. */
export class ForwardProxy {
  readonly #options: ProxyOptions;
  readonly #server = createServer();

  constructor(options: ProxyOptions) {
    this.#options = options;
    // No timeout for uploads: the attempt's time limits apply.
    this.#server.requestTimeout = 0;
    // Unexpected input from either side must close only that connection.
    this.#server.on('connect', (clientRequest, client, head) => {
      this.#tunnel(clientRequest, client, head).catch(() => client.destroy());
    });
    this.#server.on('request', (clientRequest, clientResponse) => {
      this.#forward(clientRequest, clientResponse).catch(() => clientResponse.destroy());
    });
    this.#server.on('clientError', (_error, client) => client.destroy());
  }

  /** Serves a client connection. Upstream connections are closed together with it. */
  serve(client: Socket): void {
    this.#server.emit('connection', client);
  }

  async #tunnel(clientRequest: IncomingMessage, client: Duplex, head: Buffer): Promise<void> {
    client.on('error', () => client.destroy());
    const target = parseTarget(clientRequest.url ?? '');
    if (target === null) return rejectTunnel(client, 400, 'host:port expected');
    try {
      const server = await this.#dial(clientRequest, target, client);
      client.write('HTTP/1.1 200 Connection established\r\n\r\n');
      client.unshift(head);
      pipeSockets(client, server, target, (error) => this.#options.onDenied(target, error));
    } catch (error) {
      rejectTunnel(client, ...this.#toErrorResponse(target, error));
    }
  }

  /** Forwards a plain HTTP request. Node parses and re-serializes it, so malformed parts never leave the sandbox. */
  async #forward(clientRequest: IncomingMessage, clientResponse: ServerResponse): Promise<void> {
    const url = URL.parse(clientRequest.url ?? '');
    const host = url?.protocol === 'http:' ? normalizeHost(url.host.replace(/:\d+$/, '')) : null;
    if (url === null || host === null)
      return sendError(clientResponse, 400, 'this is a proxy: an http:// address or CONNECT expected');
    const target = { host, port: Number(url.port || 80) };
    try {
      const socket = await this.#dial(clientRequest, target, clientResponse);
      const options = { path: `${url.pathname}${url.search}`, createConnection: () => socket };
      await forwardRequest(clientRequest, clientResponse, options, url.host);
    } catch (error) {
      sendError(clientResponse, ...this.#toErrorResponse(target, error));
    }
  }

  /** Opens a connection that closes when the client closes. */
  async #dial({ headers }: IncomingMessage, target: NetworkTarget, client: Duplex | ServerResponse): Promise<Duplex> {
    const socket = await this.#options.selectDialer(headers['proxy-authorization'])(target);
    socket.on('error', () => socket.destroy());
    client.once('close', () => socket.destroy());
    if (client.destroyed) socket.destroy();
    return socket;
  }

  #toErrorResponse(target: NetworkTarget, error: unknown): readonly [status: number, reason: string] {
    const reason = messageOf(error);
    if (!(error instanceof DeniedError)) return [502, `no connection to ${target.host}:${target.port}: ${reason}`];
    this.#options.onDenied(target, error);
    return [403, `the sandbox blocks connections to ${target.host}:${target.port}: ${reason}`];
  }
}

/** Passes a request on to `host`, and streams the response back. Without an `agent`, the connection then closes. */
export async function forwardRequest(
  clientRequest: IncomingMessage,
  clientResponse: ServerResponse,
  options: Pick<RequestOptions, 'path' | 'agent' | 'createConnection'>,
  host: string,
): Promise<void> {
  const headers = {
    ...endToEndHeaders(clientRequest.headers),
    ...framingHeaders(clientRequest.headers),
    host,
    connection: options.agent === undefined ? 'close' : 'keep-alive',
  };
  const upstreamRequest = request({ ...options, method: clientRequest.method, headers });
  pipeline(clientRequest, upstreamRequest, () => {});
  const upstreamResponse = await awaitResponse(upstreamRequest);
  clientResponse.writeHead(
    upstreamResponse.statusCode ?? 502,
    upstreamResponse.statusMessage,
    endToEndHeaders(upstreamResponse.headers),
  );
  pipeline(upstreamResponse, clientResponse, () => {});
}

/** Waits for the response. Rejects if the server switches protocols or closes the connection instead. */
function awaitResponse(upstreamRequest: ClientRequest): Promise<IncomingMessage> {
  const { promise, resolve, reject } = Promise.withResolvers<IncomingMessage>();
  upstreamRequest.once('response', resolve);
  upstreamRequest.on('error', reject);
  upstreamRequest.once('close', () => reject(new Error('it does not answer')));
  return promise;
}

/**
 * Relays data in both directions until either side closes. Data that the server already sent still reaches the client.
 */
export function pipeSockets(
  client: Duplex,
  server: Duplex,
  target: NetworkTarget,
  onDenied: (error: DeniedError) => void,
): void {
  const nameCheck = createNameCheck(target).on('error', (error) => {
    if (error instanceof DeniedError) onDenied(error);
    client.destroy();
  });
  client.pipe(nameCheck).pipe(server).pipe(client);
  server.on('error', () => client.destroy()).once('close', () => client.end(() => client.destroy()));
  client.once('close', () => server.destroy());
  if (client.destroyed) server.destroy();
}

/** Headers that apply only to a single connection. */
export const hopByHopHeaders = [
  'connection',
  'keep-alive',
  'proxy-authenticate',
  'te',
  'trailer',
  'transfer-encoding',
  'upgrade',
];
const droppedHeaders = [...hopByHopHeaders, 'proxy-connection', 'proxy-authorization', 'expect', 'host'];

/** Removes the hop-by-hop headers. */
function endToEndHeaders(headers: IncomingHttpHeaders): IncomingHttpHeaders {
  const connectionOptions = (headers.connection ?? '').split(',').map((name) => name.trim().toLowerCase());
  return Object.fromEntries(
    Object.entries(headers).filter(([name]) => !droppedHeaders.includes(name) && !connectionOptions.includes(name)),
  );
}

/**
 * Returns the header that keeps a chunked request body chunked. Without it, Node would send the body of a DELETE
 * request with no framing.
 */
const framingHeaders = (headers: IncomingHttpHeaders): IncomingHttpHeaders =>
  headers['transfer-encoding'] === undefined ? {} : { 'transfer-encoding': 'chunked' };

function sendError(clientResponse: ServerResponse, status: number, reason: string): void {
  clientResponse.writeHead(status, { 'content-type': 'text/plain; charset=utf-8', connection: 'close' });
  clientResponse.end(`${reason}\n`);
}

function rejectTunnel(client: Duplex, status: number, reason: string): void {
  const body = `${reason}\n`;
  client.end(
    `HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\nContent-Type: text/plain; charset=utf-8\r\n` +
      `Content-Length: ${Buffer.byteLength(body)}\r\nConnection: close\r\n\r\n${body}`,
  );
}

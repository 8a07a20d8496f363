import {
  type ClientRequest,
  createServer,
  type IncomingHttpHeaders,
  type IncomingMessage,
  request,
  type ServerResponse,
  STATUS_CODES,
} from 'node:http';
import type { Socket } from 'node:net';
import { type Duplex, pipeline } from 'node:stream';
import { messageOf } from '../../base/exit.ts';
import { hostOf, type Target, targetOf } from './allow-list.ts';
import { DeniedError, type Dial } from './dial.ts';

export interface ProxyOptions {
  /** Decides which connections are allowed, given the request's `Proxy-Authorization`. */
  readonly dialFor: (authorization: string | undefined) => Dial;
  readonly onDenied: (target: Target, denied: DeniedError) => void;
}

/** An HTTP proxy for tunnels (CONNECT) and plain requests. */
export class ForwardProxy {
  readonly #options: ProxyOptions;
  readonly #server = createServer();

  constructor(options: ProxyOptions) {
    this.#options = options;
    // Uploads have no time limit of their own; the attempt's limits end them.
    this.#server.requestTimeout = 0;
    // Unexpected input from either side must end only its own connection.
    this.#server.on('connect', (asked, client, head) => {
      this.#tunnel(asked, client, head).catch(() => client.destroy());
    });
    this.#server.on('request', (asked, answer) => {
      this.#forward(asked, answer).catch(() => answer.destroy());
    });
    this.#server.on('clientError', (_error, client) => client.destroy());
  }

  /** Everything that the proxy opens for a client ends with the client's connection. */
  serve(client: Socket): void {
    this.#server.emit('connection', client);
  }

  async #tunnel(asked: IncomingMessage, client: Duplex, head: Buffer): Promise<void> {
    client.on('error', () => client.destroy());
    const target = targetOf(asked.url ?? '');
    if (target === null) return refuse(client, 400, 'host:port expected');
    try {
      const server = await this.#dial(asked, target, client);
      client.write('HTTP/1.1 200 Connection established\r\n\r\n');
      server.write(head);
      join(client, server);
    } catch (error) {
      refuse(client, ...this.#explain(target, error));
    }
  }

  /** Node parses the request and writes a new one, so malformed parts never leave the sandbox. */
  async #forward(asked: IncomingMessage, answer: ServerResponse): Promise<void> {
    const url = URL.parse(asked.url ?? '');
    const host = url?.protocol === 'http:' ? hostOf(url.host.replace(/:\d+$/, '')) : null;
    if (url === null || host === null)
      return say(answer, 400, 'this is a proxy: an http:// address or CONNECT expected');
    const target = { host, port: Number(url.port || 80) };
    try {
      const socket = await this.#dial(asked, target, answer);
      const { method = 'GET' } = asked;
      const headers = { ...endToEnd(asked.headers), ...framing(asked.headers), host: url.host, connection: 'close' };
      const sent = request({ method, path: `${url.pathname}${url.search}`, headers, createConnection: () => socket });
      pipeline(asked, sent, () => {});
      const got = await answerTo(sent);
      answer.writeHead(got.statusCode ?? 502, got.statusMessage, endToEnd(got.headers));
      pipeline(got, answer, () => {});
    } catch (error) {
      say(answer, ...this.#explain(target, error));
    }
  }

  /** Opens a connection that closes when the client closes. */
  async #dial({ headers }: IncomingMessage, target: Target, client: Duplex | ServerResponse): Promise<Socket> {
    const socket = await this.#options.dialFor(headers['proxy-authorization'])(target);
    socket.on('error', () => socket.destroy());
    client.once('close', () => socket.destroy());
    if (client.destroyed) socket.destroy();
    return socket;
  }

  #explain(target: Target, error: unknown): readonly [status: number, reason: string] {
    const reason = messageOf(error);
    if (!(error instanceof DeniedError)) return [502, `no connection to ${target.host}:${target.port}: ${reason}`];
    this.#options.onDenied(target, error);
    return [403, `the sandbox blocks connections to ${target.host}:${target.port}: ${reason}`];
  }
}

/** Rejects if there is no response: a server may also switch protocols or close the connection. */
function answerTo(sent: ClientRequest): Promise<IncomingMessage> {
  const { promise, resolve, reject } = Promise.withResolvers<IncomingMessage>();
  sent.once('response', resolve);
  sent.on('error', reject);
  sent.once('close', () => reject(new Error('it does not answer')));
  return promise;
}

/** Relays in both directions until either side closes. What the server has sent until then still reaches the client. */
export function join(client: Duplex, server: Duplex): void {
  client.pipe(server).pipe(client);
  server.on('error', () => client.destroy()).once('close', () => client.end(() => client.destroy()));
  client.once('close', () => server.destroy());
  if (client.destroyed) server.destroy();
}

const perConnection: readonly string[] = [
  ...['connection', 'keep-alive', 'proxy-connection', 'proxy-authenticate', 'proxy-authorization'],
  ...['te', 'trailer', 'transfer-encoding', 'upgrade', 'expect', 'host'],
];

/** Removes the headers that apply only to a single connection. */
function endToEnd(headers: IncomingHttpHeaders): IncomingHttpHeaders {
  const named = (headers.connection ?? '').split(',').map((name) => name.trim().toLowerCase());
  return Object.fromEntries(
    Object.entries(headers).filter(([name]) => !perConnection.includes(name) && !named.includes(name)),
  );
}

/**
 * Keeps a body of unknown length chunked for every method. For a DELETE, node would otherwise send it without framing.
 */
const framing = (headers: IncomingHttpHeaders): IncomingHttpHeaders =>
  headers['transfer-encoding'] === undefined ? {} : { 'transfer-encoding': 'chunked' };

function say(answer: ServerResponse, status: number, reason: string): void {
  answer.writeHead(status, { 'content-type': 'text/plain; charset=utf-8', connection: 'close' });
  answer.end(`${reason}\n`);
}

function refuse(client: Duplex, status: number, reason: string): void {
  const body = `${reason}\n`;
  client.end(
    `HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\nContent-Type: text/plain; charset=utf-8\r\n` +
      `Content-Length: ${Buffer.byteLength(body)}\r\nConnection: close\r\n\r\n${body}`,
  );
}

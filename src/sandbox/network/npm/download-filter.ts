/**
 * npm's registry takes uploads at the host that serves its packages, and an agent can bring a token of its own. So the
 * peer ends TLS for that host, and passes on only the requests that download.
 */
import { once } from 'node:events';
import { Agent, createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { type Duplex, duplexPair } from 'node:stream';
import { connect, type SecureContext, TLSSocket } from 'node:tls';
import type { NetworkTarget } from '../allow-list.ts';
import { DeniedError, type Dial } from '../dial.ts';
import { forwardRequest } from '../proxy.ts';

export interface FilterOptions {
  /** Has the certificate that clients see. */
  readonly getOwnContext: () => Promise<SecureContext>;
  /** Has the authorities that may vouch for the real registry. */
  readonly getRegistryContext: () => Promise<SecureContext>;
  readonly onDenied: (target: NetworkTarget, error: DeniedError) => void;
}

const auditPathPattern = /^\/-\/npm\/v1\/security\/(?:advisories\/bulk|audits|audits\/quick)$/;

function isDownload({ method, url = '', headers }: IncomingMessage): boolean {
  if (Object.keys(headers).some((name) => /^x-(?:http-)?method/.test(name))) return false;
  if (method === 'POST') return auditPathPattern.test(url);
  const hasBody = headers['transfer-encoding'] !== undefined || Number(headers['content-length'] ?? 0) > 0;
  return (method === 'GET' || method === 'HEAD') && url.startsWith('/') && !hasBody;
}

export class DownloadFilter {
  readonly #options: FilterOptions;
  /** Whether the current command has sent a request. A program that works may also close spare connections unused. */
  #hasServed = false;

  constructor(options: FilterOptions) {
    this.#options = options;
  }

  onCommandStart(): void {
    this.#hasServed = false;
  }

  /** Connects to the target, and returns a stream that stands in for the connection. */
  async connect(target: NetworkTarget, dial: Dial): Promise<Duplex> {
    const context = target.port === 80 ? null : await this.#options.getOwnContext();
    const first = await dial(target);
    first.on('error', () => first.destroy());
    const agent = this.#createAgent(target, first, dial);
    const [outer, inner] = duplexPair();
    const client = context === null ? inner : this.#acceptTls(inner, context, target);
    const close = (): void => {
      for (const resource of [outer, inner, client, first, agent]) resource.destroy();
    };
    outer.once('end', close).once('close', close);
    // Do not destroy `outer` yet: the client may not have read its last bytes.
    client.on('error', () => {}).once('close', () => outer.push(null));
    const server = createServer({ keepAliveTimeout: 0 }, (request, response) => {
      this.#serve(request, response, target, agent).catch(close);
    });
    server.on('clientError', () => client.destroy()).emit('connection', client);
    return outer;
  }

  async #serve(request: IncomingMessage, response: ServerResponse, target: NetworkTarget, agent: Agent): Promise<void> {
    this.#hasServed = true;
    if (isDownload(request)) return forwardRequest(request, response, { agent, path: request.url }, target.host);
    const error = 'the sandbox lets only downloads through to this registry';
    this.#options.onDenied(target, new DeniedError(error, target.host));
    response.writeHead(403, { 'content-type': 'application/json' }).end(JSON.stringify({ error }));
    request.resume();
  }

  /** The registry may close an idle connection that the client keeps. */
  #createAgent(target: NetworkTarget, first: Duplex, dial: Dial): Agent {
    const unused = [first];
    const open = async (): Promise<Duplex> => {
      const spare = unused.pop();
      const socket = spare?.readable === true ? spare : await dial(target);
      return target.port === 80 ? socket : this.#connectTls(socket, target);
    };
    const createConnection = (_: unknown, done: (error: Error | null, socket?: Duplex) => void): void => {
      open()
        .then((socket) => done(null, socket))
        .catch(done);
    };
    return Object.assign(new Agent({ keepAlive: true, maxSockets: 1 }), { createConnection });
  }

  async #connectTls(socket: Duplex, target: NetworkTarget): Promise<Duplex> {
    const secureContext = await this.#options.getRegistryContext();
    const secure = connect({ socket, servername: target.host, secureContext, rejectUnauthorized: true });
    secure.once('error', ({ message }) => {
      if (!secure.authorizationError) return;
      const reason = `the peer cannot verify the registry's certificate (${message}): set NODE_EXTRA_CA_CERTS for the peer`;
      this.#options.onDenied(target, new DeniedError(reason, target.host));
    });
    // Node's HTTP client drops a socket that has unread bytes, such as the registry's half of the handshake.
    await once(secure, 'secureConnect');
    return secure;
  }

  #acceptTls(socket: Duplex, secureContext: SecureContext, target: NetworkTarget): Duplex {
    const client = new TLSSocket(socket, { isServer: true, secureContext, ALPNProtocols: ['http/1.1'] });
    // Most programs send an alert. Node only hangs up, even after the handshake.
    let hasAlert = false;
    let hasBegun = false;
    socket.once('data', () => {
      hasBegun = true;
    });
    client.once('error', ({ code = '' }: NodeJS.ErrnoException) => {
      hasAlert = /ALERT.*(?:CA|CERTIFICATE)/.test(code);
    });
    client.once('close', () => {
      if (!hasAlert && (this.#hasServed || !hasBegun)) return;
      const reason = 'a program rejects the certificate with which the peer blocks uploads to this registry';
      this.#options.onDenied(target, new DeniedError(reason, target.host));
    });
    return client;
  }
}

import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import { EnvHttpProxyAgent } from 'undici';
import { proxyAgentOptions } from '../../../base/proxy-agent-options.ts';

/** A running local proxy that adds the real API key to an agent's model calls. */
export interface ApiProxy {
  /** The URL that the agent uses in place of the API's. */
  readonly url: string;
  /** The token that the agent uses in place of the API key. The token is useless once the proxy is closed. */
  readonly sessionToken: string;
  /** Stops accepting calls. Resolves when all calls are metered, which takes up to a second if some are in flight. */
  close(): Promise<void>;
}

export interface ProxyHandler {
  readonly sessionToken: string;
  readonly calls: InFlightCalls;
  handle(request: IncomingMessage, response: ServerResponse): Promise<void>;
}

export const createSessionToken = (): string => randomBytes(32).toString('hex');

/** Starts the proxy server on 127.0.0.1, for the agent of one attempt. */
export async function serveProxy(handler: ProxyHandler): Promise<ApiProxy> {
  const server = createServer((request, response) => {
    handler.handle(request, response).catch(() => response.destroy());
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const close = async (): Promise<void> => {
    const closed = once(server, 'close');
    server.close();
    server.closeAllConnections();
    await Promise.all([closed, handler.calls.close()]);
  };
  return { url: `http://127.0.0.1:${port}`, sessionToken: handler.sessionToken, close };
}

/** Maximum number of concurrent calls. Far more than an agent and its subagents need. */
const maxConcurrentCalls = 20;
/** Maximum total size of all in-flight request bodies: twice the API's limit for a single request. */
const maxBufferedBytes = 64 * 1024 * 1024;

/** Tracks the calls that the proxy is forwarding to the API, and limits their number and size. */
export class InFlightCalls {
  // Uses the peer's outbound HTTP proxy, if any. No timeouts: a response may take as long as the run.
  readonly dispatcher = new EnvHttpProxyAgent({ bodyTimeout: 0, headersTimeout: 0, ...proxyAgentOptions });
  readonly #closeTimeoutMs: number;
  #bufferedBytes = 0;
  readonly #calls = new Set<Promise<void>>();
  readonly #abortController = new AbortController();

  /** `closeTimeoutMs` is how long `close` waits for in-flight calls. */
  constructor(closeTimeoutMs = 1_000) {
    this.#closeTimeoutMs = closeTimeoutMs;
  }

  get isFull(): boolean {
    return this.#calls.size >= maxConcurrentCalls;
  }

  /** Aborted when `close` stops waiting for the calls. */
  get signal(): AbortSignal {
    return this.#abortController.signal;
  }

  /**
   * Buffers the request body and passes it to `forward`. The whole body is needed to estimate the call's cost in
   * advance. Rejects if the in-flight bodies exceed `maxBufferedBytes` in total.
   */
  async track(request: IncomingMessage, forward: (body: Buffer) => Promise<void>): Promise<void> {
    const completion = this.#withBody(request, forward);
    this.#calls.add(completion);
    await completion.finally(() => this.#calls.delete(completion));
  }

  async #withBody(request: IncomingMessage, forward: (body: Buffer) => Promise<void>): Promise<void> {
    const chunks: Buffer[] = [];
    let bytes = 0;
    try {
      for await (const chunk of request as AsyncIterable<Buffer>) {
        bytes += chunk.length;
        this.#bufferedBytes += chunk.length;
        chunks.push(chunk);
        if (this.#bufferedBytes > maxBufferedBytes) throw new Error('the requests are too large together');
      }
      // Empty `chunks`, so that the body is held in memory only once.
      await forward(Buffer.concat(chunks.splice(0)));
    } finally {
      this.#bufferedBytes -= bytes;
    }
  }

  async close(): Promise<void> {
    const delayController = new AbortController();
    await Promise.race([
      Promise.allSettled(this.#calls),
      delay(this.#closeTimeoutMs, undefined, { signal: delayController.signal }).catch(() => {}),
    ]);
    delayController.abort();
    this.#abortController.abort();
    await Promise.allSettled(this.#calls);
    await this.dispatcher.destroy();
  }
}

import type { IncomingMessage, ServerResponse } from 'node:http';
import { type ApiCall, forwardCall, sendProxyError, type UpstreamWatcher } from './api-call.ts';
import { estimateCall } from './estimate.ts';
import { hasSessionToken, upstreamRequestHeaders } from './headers.ts';
import type { Meter } from './meter.ts';
import { PriceList } from './prices.ts';
import { createUsageObserver } from './response-usage.ts';
import { type ApiProxy, createSessionToken, InFlightCalls, type ProxyHandler, serveProxy } from './server.ts';

/** A login that is billed by usage. */
export interface BilledLogin {
  /**
   * Selects the header: `x-api-key` for `api-key`, Authorization for `auth-token` (as gateways expect), and both for
   * `helper`.
   */
  readonly type: 'api-key' | 'auth-token' | 'helper';
  /** The key, or a function that returns the current value of an expiring key. */
  readonly key: string | (() => Promise<string>);
  /** Extra headers that the user's server requires on each call. */
  readonly headers?: Readonly<Record<string, string>>;
}

/** The provider-specific details of a model API. */
export interface ApiDialect {
  /** The only paths that the proxy forwards. A call is free if the first capture group matches. */
  readonly allowedPaths: RegExp;
  /** The request headers that the proxy forwards. With other headers, an agent could put its peer out of service. */
  readonly allowedHeaders: RegExp;
  /** Creates the observer that reads the usage from a response. */
  readonly listen: ApiCall['createObserver'];
}

const messagesApi: ApiDialect = {
  allowedPaths: /^\/v1\/messages(\/count_tokens)?(?:\?beta=true)?$/,
  allowedHeaders:
    /^(?:accept|content-type|user-agent|x-app|x-client-request-id|anthropic-(?:version|beta|dangerous-direct-browser-access)|x-(?:stainless|anthropic|claude-code|cc)-.*)$/,
  listen: createUsageObserver,
};

export interface ApiProxyOptions {
  readonly login: BilledLogin;
  readonly baseUrl: string;
  readonly meter: Meter;
  /** Defaults to Anthropic's Messages API. */
  readonly dialect?: ApiDialect;
  /** Defaults to the published prices. */
  readonly prices?: PriceList;
  readonly watch?: UpstreamWatcher;
  /** Returns an error message if this API cannot handle the request, and null otherwise. */
  readonly objectionTo?: (body: Buffer) => string | null;
  /** After the client has disconnected, a call is aborted if the API sends nothing for this long. */
  readonly silenceMs?: number;
  /** How long to wait for in-flight calls when the run is over. */
  readonly closeMs?: number;
}

/**
 * Starts a proxy that keeps the API key inside the peer. An agent has a shell and can read the memory of its own
 * process. It therefore calls this proxy on 127.0.0.1 with a temporary session token. The proxy calls the API with the
 * real key and meters the cost. It closes when the attempt or the peer ends, so no leftover process can spend money.
 */
export const startApiProxy = (options: ApiProxyOptions): Promise<ApiProxy> => serveProxy(new MeteringHandler(options));

class MeteringHandler implements ProxyHandler {
  readonly pass = createSessionToken();
  readonly calls: InFlightCalls;
  readonly #options: ApiProxyOptions;
  readonly #prices: PriceList;
  readonly #dialect: ApiDialect;

  constructor(options: ApiProxyOptions) {
    this.#options = options;
    this.#dialect = options.dialect ?? messagesApi;
    this.calls = new InFlightCalls(options.closeMs);
    this.#prices = options.prices ?? new PriceList();
  }

  async handle(request: IncomingMessage, response: ServerResponse): Promise<void> {
    if (!hasSessionToken(request.headers, this.pass))
      return sendProxyError(response, 401, 'authentication_error', 'not the pass');
    const [path, freeSuffix] = (request.method === 'POST' && this.#dialect.allowedPaths.exec(request.url ?? '')) || [];
    if (path === undefined)
      return sendProxyError(response, 404, 'not_found_error', 'only calls of the model are available');
    if (this.calls.isFull) return sendProxyError(response, 429, 'rate_limit_error', 'too many calls at once');
    const isFree = freeSuffix !== undefined;
    await this.calls.track(request, (body) => this.#forward(request, response, { body, path, isFree }));
  }

  async #forward(
    request: IncomingMessage,
    response: ServerResponse,
    { body, path, isFree }: ApiRequest,
  ): Promise<void> {
    const { login, baseUrl, meter, watch, silenceMs, objectionTo } = this.#options;
    const problem = objectionTo?.(body) ?? null;
    if (problem !== null) return sendProxyError(response, 400, 'invalid_request_error', problem);
    const authHeaders = await buildAuthHeaders(login);
    const estimate = estimateCall(body, this.#prices);
    const metered = isFree ? null : await meter.startCall(estimate.worstCase.costUsd);
    // While the call waited for budget, the agent may have disconnected or the proxy may have closed.
    const isDisconnected = request.socket.destroyed;
    const limitReason = isFree || isDisconnected ? null : meter.checkLimits();
    if (isDisconnected || limitReason !== null) metered?.end();
    if (isDisconnected) return void response.destroy();
    if (limitReason !== null) return sendProxyError(response, 400, 'invalid_request_error', limitReason);
    await forwardCall(request, response, {
      url: `${baseUrl.replace(/\/+$/, '')}${path}`,
      headers: upstreamRequestHeaders(request.headers, this.#dialect.allowedHeaders, authHeaders),
      createObserver: this.#dialect.listen,
      body,
      dispatcher: this.calls.dispatcher,
      watch,
      cost: metered && { metered, estimate },
      silenceMs,
      signal: this.calls.signal,
    });
  }
}

async function buildAuthHeaders({ type, key, headers }: BilledLogin): Promise<Readonly<Record<string, string>>> {
  const secret = typeof key === 'string' ? key : await key();
  return {
    ...(type !== 'auth-token' && { 'x-api-key': secret }),
    ...(type !== 'api-key' && { authorization: `Bearer ${secret}` }),
    ...headers,
  };
}

interface ApiRequest {
  readonly body: Buffer;
  /** Includes the query string. */
  readonly path: string;
  readonly isFree: boolean;
}

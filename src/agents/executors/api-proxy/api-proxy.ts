import type { IncomingMessage, ServerResponse } from 'node:http';
import { type ApiCall, forwardCall, sendProxyError, type UpstreamResponseListener } from './api-call.ts';
import { estimateCall, webSearchEstimate } from './estimate.ts';
import { hasSessionToken, upstreamRequestHeaders } from './headers.ts';
import type { Meter } from './meter.ts';
import { PriceList } from './prices.ts';
import { findRefusedPart, isJsonObject, messagesRules, parseRequest, type RequestRules } from './request-filter.ts';
import { createUsageObserver } from './response-usage.ts';
import { type ApiProxy, createSessionToken, InFlightCalls, type ProxyHandler, serveProxy } from './server.ts';

export interface BilledLogin {
  /**
   * Selects how the key is sent:
   * - `api-key`: in the `x-api-key` header.
   * - `auth-token`: in the Authorization header, as gateways expect.
   * - `helper` (a key printed by a helper command): in both headers.
   */
  readonly type: 'api-key' | 'auth-token' | 'helper';
  /** The key, or a function that returns the current value of an expiring key. */
  readonly key: string | (() => Promise<string>);
  /** Extra headers that the user's server requires on each call. */
  readonly headers?: Readonly<Record<string, string>>;
}

/** The provider-specific details of a model API. */
export interface ApiDialect {
  /**
   * The only paths that the proxy forwards. A call is free if the first capture group matches, as for `/count_tokens`.
   */
  readonly allowedPaths: RegExp;
  /** The one among them that searches the web. Such a call reports no usage, and has a fixed price. */
  readonly webSearchPath?: string;
  /**
   * The request headers that the proxy forwards. With other headers, an agent could provoke a login error from the API.
   * The peer would then consider its login broken and stop taking work.
   */
  readonly allowedHeaders: RegExp;
  readonly requestRules: RequestRules;
  readonly createObserver: ApiCall['createObserver'];
}

const messagesApi: ApiDialect = {
  allowedPaths: /^\/v1\/messages(\/count_tokens)?(?:\?beta=true)?$/,
  allowedHeaders:
    /^(?:accept|content-type|user-agent|x-app|x-client-request-id|anthropic-(?:version|beta|dangerous-direct-browser-access)|x-(?:stainless|anthropic|claude-code|cc)-.*)$/,
  requestRules: messagesRules,
  createObserver: createUsageObserver,
};

export interface ApiProxyOptions {
  readonly login: BilledLogin;
  readonly baseUrl: string;
  readonly meter: Meter;
  /** Defaults to Anthropic's Messages API. */
  readonly dialect?: ApiDialect;
  /** Defaults to the published prices. */
  readonly prices?: PriceList;
  /** If true, a call may ask the vendor to open an address. */
  readonly allowsEveryHost?: boolean;
  readonly onResponse?: UpstreamResponseListener;
  /** Called when the proxy itself answers a call with the status 400. */
  readonly onOwnRefusal?: () => void;
  /** Returns an error message if this API cannot handle the request, and null otherwise. */
  readonly validateRequest?: (body: Buffer) => string | null;
  /** Once the agent has disconnected, a call is aborted if the API sends nothing for this duration. */
  readonly idleTimeoutMs?: number;
  /** How long to wait for in-flight calls when the run is over. */
  readonly closeTimeoutMs?: number;
}

/**
 * Starts a proxy that keeps the API key inside the peer process. An agent has a shell and could read any key that its
 * own process holds.
 *
 * The agent calls this proxy on 127.0.0.1 with a temporary session token. The proxy calls the API with the real key and
 * meters the cost. The proxy closes when the attempt or the peer ends, so no leftover process can spend money.
 */
export const startApiProxy = (options: ApiProxyOptions): Promise<ApiProxy> => serveProxy(new MeteringHandler(options));

class MeteringHandler implements ProxyHandler {
  readonly sessionToken = createSessionToken();
  readonly calls: InFlightCalls;
  readonly #options: ApiProxyOptions;
  readonly #prices: PriceList;
  readonly #dialect: ApiDialect;

  constructor(options: ApiProxyOptions) {
    this.#options = options;
    this.#dialect = options.dialect ?? messagesApi;
    this.calls = new InFlightCalls(options.closeTimeoutMs);
    this.#prices = options.prices ?? new PriceList();
  }

  async handle(request: IncomingMessage, response: ServerResponse): Promise<void> {
    if (!hasSessionToken(request.headers, this.sessionToken))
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
    const { login, baseUrl, meter, onResponse, idleTimeoutMs, validateRequest } = this.#options;
    const isSearch = path === this.#dialect.webSearchPath;
    const problem = this.#findFetchProblem(body, isSearch) ?? validateRequest?.(body) ?? null;
    if (problem !== null) return this.#refuse(response, problem);
    const authHeaders = await buildAuthHeaders(login);
    const estimate = isSearch ? webSearchEstimate : estimateCall(body, this.#prices);
    const meteredCall = isFree ? null : await meter.startCall(estimate.worstCase.costUsd);
    // While the call waited for budget, the agent may have disconnected or the proxy may have closed.
    const isDisconnected = request.socket.destroyed;
    const limitReason = isFree || isDisconnected ? null : meter.countCallAndCheckLimits();
    if (isDisconnected || limitReason !== null) meteredCall?.end();
    if (isDisconnected) return void response.destroy();
    if (limitReason !== null) return this.#refuse(response, limitReason);
    await forwardCall(request, response, {
      url: `${baseUrl.replace(/\/+$/, '')}${path}`,
      headers: upstreamRequestHeaders(request.headers, this.#dialect.allowedHeaders, authHeaders),
      createObserver: this.#dialect.createObserver,
      body,
      dispatcher: this.calls.dispatcher,
      // The agent goes on after a refused search, so that must not count as a rejected key.
      onResponse: isSearch ? undefined : onResponse,
      metering: meteredCall && { meterEntry: meteredCall, estimate },
      idleTimeoutMs,
      signal: this.calls.signal,
    });
  }

  #findFetchProblem(body: Buffer, isSearch: boolean): string | null {
    if (this.#options.allowsEveryHost === true) return null;
    const request = parseRequest(body);
    if (request === null) return 'the peer refuses a call whose body it cannot parse as JSON with unique keys';
    const isCached = isJsonObject(request.settings) && request.settings.external_web_access === false;
    const part = isSearch && !isCached ? 'a live search' : findRefusedPart(request, this.#dialect.requestRules);
    return part && `the peer refuses ${part}: the vendor may open addresses for an agent only if allowHosts has "*"`;
  }

  #refuse(response: ServerResponse, reason: string): void {
    this.#options.onOwnRefusal?.();
    sendProxyError(response, 400, 'invalid_request_error', reason);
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

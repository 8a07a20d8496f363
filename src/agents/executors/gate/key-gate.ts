import type { IncomingMessage, ServerResponse } from 'node:http';
import { usageListener } from './answer-usage.ts';
import { type ApiCall, type GateWatch, makeCall, refuse } from './api-call.ts';
import { estimateOf } from './estimate.ts';
import { hasPass, requestHeaders } from './gate-headers.ts';
import { CallsUnderWay, type GateRules, type KeyGate, newPass, serveGate } from './gate-server.ts';
import type { Meter } from './meter.ts';
import { PriceList } from './prices.ts';

/** A login that is billed by use. */
export interface Key {
  /** `auth-token`: it goes into the Authorization header, as for a gateway. `helper`: into that and `x-api-key`. */
  readonly type: 'api-key' | 'auth-token' | 'helper';
  /** A function gives a key that expires. */
  readonly key: string | (() => Promise<string>);
  /** What else the person's server wants with each call. */
  readonly headers?: Readonly<Record<string, string>>;
}

/** What differs between the APIs of models. */
export interface Dialect {
  /** The only paths that the gate lets through. A call is free if the first group matches. */
  readonly openPaths: RegExp;
  /** The request headers that the API gets. An agent could use others to put its peer out of service. */
  readonly passedOn: RegExp;
  readonly listen: ApiCall['listen'];
}

const messagesApi: Dialect = {
  openPaths: /^\/v1\/messages(\/count_tokens)?(?:\?beta=true)?$/,
  passedOn:
    /^(?:accept|content-type|user-agent|x-app|x-client-request-id|anthropic-(?:version|beta|dangerous-direct-browser-access)|x-(?:stainless|anthropic|claude-code|cc)-.*)$/,
  listen: usageListener,
};

export interface GateParts {
  readonly login: Key;
  readonly baseUrl: string;
  readonly meter: Meter;
  /** Default: Anthropic's Messages API. */
  readonly dialect?: Dialect;
  /** Default: the published ones. */
  readonly prices?: PriceList;
  readonly watch?: GateWatch;
  /** Why this API would not understand a request; null if it would. */
  readonly objectionTo?: (body: Buffer) => string | null;
  /** After the caller has gone, a call is aborted if the API sends nothing for this long, in milliseconds. */
  readonly silenceMs?: number;
  /** How long to wait for calls under way when the run is over, in milliseconds. */
  readonly closeMs?: number;
}

/**
 * Keeps the API key inside the peer. An agent has a shell and can read the memory of its own program. It therefore
 * calls this gate on 127.0.0.1 with a temporary pass. The gate calls the API with the real key and counts the cost. It
 * closes with the attempt, and also if the peer ends for any reason, so nobody can spend money afterwards.
 */
export const openKeyGate = (parts: GateParts): Promise<KeyGate> => serveGate(new Rules(parts));

class Rules implements GateRules {
  readonly pass = newPass();
  readonly calls: CallsUnderWay;
  readonly #parts: GateParts;
  readonly #prices: PriceList;
  readonly #dialect: Dialect;

  constructor(parts: GateParts) {
    this.#parts = parts;
    this.#dialect = parts.dialect ?? messagesApi;
    this.calls = new CallsUnderWay(parts.closeMs);
    this.#prices = parts.prices ?? new PriceList();
  }

  async answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    if (!hasPass(request.headers, this.pass)) return refuse(response, 401, 'authentication_error', 'not the pass');
    const [path, free] = (request.method === 'POST' && this.#dialect.openPaths.exec(request.url ?? '')) || [];
    if (path === undefined) return refuse(response, 404, 'not_found_error', 'only calls of the model are available');
    if (this.calls.isFull) return refuse(response, 429, 'rate_limit_error', 'too many calls at once');
    const isFree = free !== undefined;
    await this.calls.follow(request, (body) => this.#letThrough(request, response, { body, path, isFree }));
  }

  async #letThrough(
    request: IncomingMessage,
    response: ServerResponse,
    { body, path, isFree }: ApiRequest,
  ): Promise<void> {
    const { login, baseUrl, meter, watch, silenceMs, objectionTo } = this.#parts;
    const objection = objectionTo?.(body) ?? null;
    if (objection !== null) return refuse(response, 400, 'invalid_request_error', objection);
    const ofLogin = await headersOf(login);
    const estimate = estimateOf(body, this.#prices);
    const metered = isFree ? null : await meter.begin(estimate.most.costUsd);
    // The agent may have gone while the call waited for its turn, and the gate may have closed.
    const isOver = request.socket.destroyed;
    const spent = isFree || isOver ? null : meter.refuse();
    if (isOver || spent !== null) metered?.end();
    if (isOver) return void response.destroy();
    if (spent !== null) return refuse(response, 400, 'invalid_request_error', spent);
    await makeCall(request, response, {
      url: `${baseUrl.replace(/\/+$/, '')}${path}`,
      headers: requestHeaders(request.headers, this.#dialect.passedOn, ofLogin),
      listen: this.#dialect.listen,
      body,
      dispatcher: this.calls.dispatcher,
      watch,
      cost: metered && { metered, estimate },
      silenceMs,
      signal: this.calls.signal,
    });
  }
}

async function headersOf({ type, key, headers }: Key): Promise<Readonly<Record<string, string>>> {
  const secret = typeof key === 'string' ? key : await key();
  return {
    ...(type !== 'auth-token' && { 'x-api-key': secret }),
    ...(type !== 'api-key' && { authorization: `Bearer ${secret}` }),
    ...headers,
  };
}

interface ApiRequest {
  readonly body: Buffer;
  /** With its query. */
  readonly path: string;
  readonly isFree: boolean;
}

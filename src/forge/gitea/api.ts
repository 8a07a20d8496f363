import { setTimeout as sleep } from 'node:timers/promises';
import { z } from 'zod';
import { messageOf } from '../../base/exit.ts';
import { oneLine } from '../../base/lines.ts';
import { parseJson } from '../../base/parse-json.ts';
import type { Environment } from '../../base/process-context.ts';
import { secrets } from '../../base/secrets/secrets.ts';
import { type WallMs, wallMs } from '../../protocol/values/ids.ts';
import { ForgeError } from '../errors.ts';
import { createProxyAwareFetch, type Fetch } from '../http.ts';
import type { ForgeOptions } from '../server.ts';

const requestTimeoutMs = 30_000;
/** Gitea's largest page, unless its administrator has set another size. */
const pageSize = 50;

type Query = Readonly<Record<string, string | number>>;

/** The environments whose token Gitea rejected at the last request. */
const rejectedLogins = new WeakSet<Environment>();

/** Sends requests to the API of Gitea or Forgejo. A path is below `/api/v1`. All methods throw ForgeError. */
export class GiteaApi {
  readonly url: string;
  readonly fetch: Fetch;
  readonly now: () => number;
  /** The server's time at its last answer, in whole seconds. */
  answeredAt: WallMs = wallMs(0);
  readonly #env: Environment;
  readonly #options: ForgeOptions;

  constructor(url: string, env: Environment, options: ForgeOptions) {
    this.url = url;
    this.fetch = createProxyAwareFetch(env);
    this.now = options.now ?? Date.now;
    this.#env = env;
    this.#options = options;
  }

  get token(): string | null {
    return this.#env.GITEA_TOKEN || null;
  }

  get isTokenRejected(): boolean {
    return rejectedLogins.has(this.#env);
  }

  /** All changes before this time were stored at the last answer. Later ones may share their second with more. */
  get settledUntil(): WallMs {
    return wallMs(Math.max(0, this.answeredAt - 2_000));
  }

  async get<T>(schema: z.ZodType<T>, path: string, query: Query = {}): Promise<T> {
    return parse(schema, (await this.read(path, query)).text);
  }

  /** Reads a list page by page. */
  async list<T>(schema: z.ZodType<readonly T[]>, path: string, query: Query = {}, maxPages = 200): Promise<T[]> {
    const items: T[] = [];
    for (let page = 1; page <= maxPages; page += 1) {
      const { text, total } = await this.read(path, { ...query, page, limit: pageSize });
      const pageItems = parse(schema, text);
      items.push(...pageItems);
      if (pageItems.length === 0 || items.length >= total) break;
    }
    return items;
  }

  async read(path: string, query: Query = {}): Promise<{ readonly text: string; readonly total: number }> {
    const search = new URLSearchParams(
      Object.entries(query).map(([name, value]): [string, string] => [name, `${value}`]),
    );
    const send = () => this.#send('GET', path, search.size === 0 ? '' : `?${search}`);
    for (const delayMs of this.#options.retryDelaysMs ?? [300, 1_500]) {
      try {
        return await send();
      } catch (error) {
        if (!(error instanceof ForgeError && error.code === 'network') || this.#options.signal?.aborted) throw error;
        await sleep(delayMs);
      }
    }
    return send();
  }

  /** Never retries, because Gitea may have applied a write that seems to have failed. */
  async write(method: string, path: string, body: object = {}): Promise<string> {
    return (await this.#send(method, path, '', JSON.stringify(secrets.redactDeep(body)))).text;
  }

  async post<T>(schema: z.ZodType<T>, path: string, body: object): Promise<T> {
    return parse(schema, await this.write('POST', path, body));
  }

  async #send(method: string, path: string, search: string, body: string | null = null) {
    const { response, text } = await this.#exchange(`${this.url}/api/v1${path}${search}`, method, body);
    this.answeredAt = wallMs(Date.parse(response.headers.get('date') ?? '') || Date.now());
    if (response.status === 401) rejectedLogins.add(this.#env);
    if (!response.ok) throw toForgeError(response.status, text, path.replace(/^\/repos\//, ''));
    rejectedLogins.delete(this.#env);
    return { text, total: Number(response.headers.get('x-total-count') ?? Number.POSITIVE_INFINITY) };
  }

  /** Follows the redirect to a repository's new name by itself: `fetch` would turn a write into a read. */
  async #exchange(url: string, method: string, body: string | null, redirectsLeft = 3): Promise<Exchange> {
    const { token } = this;
    if (token !== null && !/^[\w.-]+$/.test(token))
      throw new ForgeError('unauthorized', 'GITEA_TOKEN contains characters that no token has', tokenFix, null);
    const headers = { 'content-type': 'application/json', ...(token && { authorization: `token ${token}` }) };
    const signal = AbortSignal.any([AbortSignal.timeout(requestTimeoutMs), this.#options.signal ?? []].flat());
    const exchange = await this.fetch(url, { method, headers, body, signal, redirect: 'manual' })
      .then(async (response) => ({ response, text: await response.text() }))
      .catch((cause: unknown) => {
        const problem = `Gitea cannot be reached at ${this.url} (${messageOf(cause)})`;
        throw new ForgeError('network', problem, addressFix, null, { cause });
      });
    const { status, headers: answerHeaders } = exchange.response;
    const location = answerHeaders.get('location');
    if (status < 300 || location === null) return exchange;
    const target = URL.parse(location, url);
    if (redirectsLeft > 0 && target?.href.startsWith(`${this.url}/api/v1/`))
      return this.#exchange(target.href, method, body, redirectsLeft - 1);
    throw new ForgeError('network', `${this.url} redirects to ${target?.origin}`, addressFix, null);
  }
}

interface Exchange {
  readonly response: Response;
  readonly text: string;
}

const addressFix = 'check the network and GITEA_SERVER_URL';
export const tokenFix = 'set GITEA_TOKEN to a token with the scopes write:repository, write:issue and read:user';

function parse<T>(schema: z.ZodType<T>, text: string): T {
  const json = parseJson(text);
  const { success, data, error: cause } = schema.safeParse(json);
  if (success && json !== undefined) return data;
  throw new ForgeError('network', 'something else answers in place of Gitea', addressFix, null, { cause });
}

function toForgeError(status: number, text: string, target: string): ForgeError {
  const said = oneLine(z.object({ message: z.string() }).safeParse(parseJson(text)).data?.message ?? `${status}`, 300);
  if (status === 401) return new ForgeError('unauthorized', 'Gitea refused the token (401)', tokenFix, status);
  if (status === 403) {
    const fix = 'check the rights of the login, and the scopes of GITEA_TOKEN';
    return new ForgeError('forbidden', `Gitea forbids ${target} (${said})`, fix, status);
  }
  if (status === 404) {
    const fix = 'check its name, and that GITEA_TOKEN may read it';
    return new ForgeError('not-found', `Gitea shows no ${target} (404)`, fix, status);
  }
  // Gitea has no rate limit, but a proxy in front of it may have one.
  if (status === 429 || status >= 500)
    return new ForgeError('network', `Gitea failed (${status})`, 'try again later', status);
  return new ForgeError('invalid', `Gitea refused the request about ${target} (${status})`, said, status);
}

/** Encodes each part of a file's path or a branch's name. */
export const encodePath = (path: string): string => path.split('/').map(encodeURIComponent).join('/');

import type { z } from 'zod';
import { enforceLimit } from '../../base/evidence-limits.ts';
import type { Environment } from '../../base/process-context.ts';
import { type WallMs, wallMs } from '../../protocol/values/ids.ts';
import { clockOf } from '../clock.ts';
import { ForgeError } from '../errors.ts';
import { type Answer, type ApiRequest, ForgeApi, type Query } from '../http/api.ts';
import { createProxyAwareFetch, type Fetch } from '../http/http.ts';
import { KnownComments } from '../known-comments.ts';
import type { ForgeOptions } from '../server.ts';
import type { Comment } from '../tracker.ts';

/** Gitea's largest page, unless its administrator has set another size. */
export const pageSize = 50;

const addressFix = 'check the network and GITEA_SERVER_URL';
export const tokenFix = 'set GITEA_TOKEN to a token with the scopes write:repository, write:issue and read:user';

/** The environments whose token Gitea rejected at the last request. */
const rejectedLogins = new WeakSet<Environment>();

/** Sends requests to the API of Gitea or Forgejo. A path is below `/api/v1`. */
export class GiteaApi extends ForgeApi {
  readonly knownComments = new KnownComments<Comment>();
  readonly url: string;
  readonly fetch: Fetch;
  /** The server's time at its last answer, in whole seconds. */
  answeredAt: WallMs = wallMs(0);
  readonly #env: Environment;

  constructor(url: string, env: Environment, options: ForgeOptions) {
    const fetch = createProxyAwareFetch(env);
    super(
      { name: 'Gitea', apiUrl: `${url}/api/v1`, fetch, clock: clockOf(env), timeoutMs: 30_000, addressFix },
      options,
    );
    this.url = url;
    this.fetch = fetch;
    this.#env = env;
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

  /** Gitea refuses a token that lacks a scope, even for what it shows to everybody. */
  withoutToken(): GiteaApi {
    return new GiteaApi(this.url, { ...this.#env, GITEA_TOKEN: '' }, this.options);
  }

  async get<T>(schema: z.ZodType<T>, path: string, query: Query = {}): Promise<T> {
    return this.parse(schema, await this.send({ method: 'GET', path, query }));
  }

  /** Reads a list page by page, to its end or until the items so far are enough. */
  async list<T>(
    schema: z.ZodType<readonly T[]>,
    path: string,
    query: Query = {},
    isEnough = (_items: readonly T[], _pageCount: number) => false,
  ): Promise<T[]> {
    const items: T[] = [];
    for (let page = 1; ; page += 1) {
      const answer = await this.send({ method: 'GET', path, query: { ...query, page, limit: pageSize } });
      const pageItems = this.parse(schema, answer);
      enforceLimit('forgeList', items.push(...pageItems), path);
      const total = Number(answer.headers.get('x-total-count') ?? Infinity);
      if (pageItems.length === 0 || items.length >= total || isEnough(items, page)) return items;
    }
  }

  async readFile(path: string): Promise<string> {
    return String((await this.send({ method: 'GET', path, isFile: true })).data);
  }

  write(method: ApiRequest['method'], path: string, body: object = {}): Promise<Answer> {
    return this.send({ method, path, body });
  }

  async post<T>(schema: z.ZodType<T>, path: string, body: object): Promise<T> {
    return this.parse(schema, await this.write('POST', path, body));
  }

  protected async attempt(request: ApiRequest): Promise<Answer> {
    const { token } = this;
    if (token !== null && !/^[\w.-]+$/.test(token))
      throw new ForgeError(
        'unauthorized',
        'GITEA_TOKEN contains characters that are not valid in a token',
        tokenFix,
        null,
      );
    const answer = await this.exchange(request, token === null ? {} : { authorization: `token ${token}` });
    this.answeredAt = wallMs(Date.parse(answer.headers.get('date') ?? '') || Date.now());
    return answer;
  }

  /** Gitea answers 404 for a deleted issue, so a repeated refusal counts at once. */
  protected acceptAnswer({ status }: Answer): boolean {
    if (status === 401) rejectedLogins.add(this.#env);
    if (status < 300) rejectedLogins.delete(this.#env);
    return true;
  }

  protected advise(code: 'unauthorized' | 'forbidden' | 'not-found', { data }: Answer): string {
    // The API explains its own 404 in JSON. Below a repository's URL, Gitea's website answers instead.
    const { origin } = new URL(this.url);
    if (code === 'not-found' && data === undefined && this.url !== origin)
      return `no API answers at ${this.url}; set GITEA_SERVER_URL to Gitea's home page, such as ${origin}, without a repository`;
    return {
      unauthorized: tokenFix,
      forbidden: 'check the account’s permissions, and the scopes of GITEA_TOKEN',
      'not-found': 'check the name, and that GITEA_TOKEN has read access',
    }[code];
  }
}

/** Encodes each part of a file's path or a branch's name. */
export const encodePath = (path: string): string => path.split('/').map(encodeURIComponent).join('/');

/** The HTTP layer of every forge: timeouts, redirects, retries, redaction, errors, and the parsing of answers. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Octokit } from '@octokit/rest';
import { z } from 'zod';
import { messageOf } from '../../base/exit.ts';
import { oneLine } from '../../base/lines.ts';
import { parseJson } from '../../base/parse-json.ts';
import { secrets } from '../../base/secrets/secrets.ts';
import type { ForgeClock } from '../clock.ts';
import { ForgeError } from '../errors.ts';
import { type RepositoryName, slugOf } from '../names.ts';
import type { ForgeOptions } from '../server.ts';
import type { Fetch } from './http.ts';

const defaultRetryDelaysMs = [300, 1_500];
/** If a rate limit lasts longer, the request fails. */
const maxRateLimitWaitMs = 10_000;
/** Enough for 5 MB at 1 Mbit/s. */
const uploadTimeoutMs = 60_000;
const maxRedirects = 3;
const refusalStatuses: readonly number[] = [401, 403, 404];

export type Query = Readonly<Record<string, string | number>>;
type HeaderValues = Readonly<Record<string, string>>;

export interface ApiRequest {
  readonly method: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE';
  /** Below the API's root, and already escaped. */
  readonly path: string;
  readonly query?: Query;
  readonly body?: object | undefined;
  /** The body of an upload. `headers` has its type. */
  readonly bytes?: Uint8Array;
  readonly headers?: HeaderValues;
  /** Set if the answer is a file, such as a log. It may come from another server, which does not get the token. */
  readonly isFile?: boolean;
  /** Set for a POST that is safe to repeat. */
  readonly isRepeatable?: boolean;
  /** Set for a read whose usual answer is 404, if a wrong 404 does little harm. That answer then counts at once. */
  readonly isOftenAbsent?: boolean;
  /** The repository. A GitHub App has a token for each installation, and without one it signs in as the App itself. */
  readonly about?: RepositoryName;
}

export interface Answer {
  readonly request: ApiRequest;
  readonly status: number;
  readonly headers: Headers;
  /** The parsed JSON, or the text of a file. Undefined if it is neither. */
  readonly data: unknown;
  /** Set if the forge has only confirmed that `data` is unchanged. The headers may then be stale. */
  readonly isCached?: boolean;
  /** Set if the request was redirected, as after a rename of the repository. */
  readonly isRedirected?: true;
}

interface ApiServer {
  readonly name: string;
  readonly apiUrl: string;
  readonly fetch: Fetch;
  readonly clock: ForgeClock;
  readonly timeoutMs: number;
  /** What to do if the server does not answer. */
  readonly addressFix: string;
}

export const isWrite = ({ method, isRepeatable }: ApiRequest): boolean => method !== 'GET' && !isRepeatable;

const noop = (): void => {};
const log = { debug: noop, info: noop, warn: noop, error: noop };

/** What Octokit throws for an answer that is no success. */
const failureSchema = z.object({
  response: z.object({ status: z.int(), headers: z.record(z.string(), z.string()), data: z.unknown() }),
});

/** A forge adds its login, its paging and its advice. All methods throw ForgeError. */
export abstract class ForgeApi {
  readonly #server: ApiServer;
  readonly #octokit = new Octokit({ userAgent: 'issue-mesh', log, request: { log } });
  readonly #requestCounts = new Map<string, number>();
  protected readonly options: ForgeOptions;
  readonly now: () => number;

  constructor(server: ApiServer, options: ForgeOptions) {
    this.#server = server;
    this.options = options;
    this.now = options.now ?? Date.now;
  }

  get clock(): ForgeClock {
    return this.#server.clock;
  }

  countRequests(name: RepositoryName): number {
    return this.#requestCounts.get(slugOf(name).toLowerCase()) ?? 0;
  }

  /** Sends the request once: adds the login, and calls `exchange`. Throws if the answer is a rate limit. */
  protected abstract attempt(request: ApiRequest): Promise<Answer>;

  /** Gets the answer that the caller will see. Returns false for a refusal that may be the forge's mistake. */
  protected abstract acceptAnswer(answer: Answer): boolean;

  /** Says what to do about an answer with the status 401, 403 or 404. */
  protected abstract advise(code: 'unauthorized' | 'forbidden' | 'not-found', answer: Answer): string;

  /** Repeats a write only after a refusal or a rate limit. After any other failure, the forge may have applied it. */
  async send(request: ApiRequest): Promise<Answer> {
    for (const delayMs of this.options.retryDelaysMs ?? defaultRetryDelaysMs) {
      try {
        return await this.#sendAndCheck(request);
      } catch (error) {
        if (!(error instanceof ForgeError) || this.options.signal?.aborted) throw error;
        const endsSoon = error.code === 'rate-limited' && error.waitMs <= maxRateLimitWaitMs;
        if (!endsSoon && (error.code !== 'network' || isWrite(request))) throw error;
        await sleep(Math.max(delayMs, error.waitMs));
      }
    }
    return this.#sendAndCheck(request);
  }

  /** Names the request and the field if the answer does not fit. A retry would not help then. */
  parse<T>(schema: z.ZodType<T>, { request, data }: Pick<Answer, 'request' | 'data'>): T {
    if (data === undefined) throw this.#notTheForgeError();
    const result = schema.safeParse(data);
    if (result.success) return result.data;
    if (data === null) throw this.#notTheForgeError();
    const [{ path = [], message = '' } = {}] = result.error.issues;
    const where = path.length === 0 ? '' : ` at \`${z.core.toDotPath(path)}\``;
    const problem = `${this.#server.name}'s response to ${request.method} ${request.path} has an unexpected format${where} (${message})`;
    throw new ForgeError('malformed', problem, 'update issue-mesh, or report this message', 200);
  }

  /** Follows the redirect to a repository's new name by itself: `fetch` would turn a write into a read. */
  protected async exchange(request: ApiRequest, login: HeaderValues, baseUrl = this.#server.apiUrl): Promise<Answer> {
    const { addressFix } = this.#server;
    let answer = await this.#fetch(request, login, baseUrl);
    let redirects = 0;
    for (; answer.status >= 300 && answer.status < 400 && answer.headers.has('location'); redirects += 1) {
      const target = URL.parse(answer.headers.get('location') ?? '', baseUrl);
      if (redirects === maxRedirects || !target?.href.startsWith(`${baseUrl}/`))
        throw new ForgeError('network', `${new URL(baseUrl).origin} redirects to ${target?.origin}`, addressFix, null);
      answer = await this.#fetch({ ...request, path: target.href.slice(baseUrl.length), query: {} }, login, baseUrl);
    }
    if (answer.status < 300 && answer.data === undefined && !isWrite(request)) throw this.#notTheForgeError();
    return { ...answer, request, ...(redirects > 0 && { isRedirected: true }) };
  }

  async #fetch(request: ApiRequest, login: HeaderValues, baseUrl: string): Promise<Answer> {
    const { name, addressFix, fetch, timeoutMs } = this.#server;
    const { method, path: url, query, body, bytes, isFile = false } = request;
    const timeout = AbortSignal.timeout(bytes === undefined ? timeoutMs : uploadTimeoutMs);
    const signal = AbortSignal.any([timeout, this.options.signal ?? []].flat());
    const sentAt = this.now();
    const slug = (request.about ? slugOf(request.about) : describeTarget(url).replace(/#.*/, '')).toLowerCase();
    this.#requestCounts.set(slug, (this.#requestCounts.get(slug) ?? 0) + 1);
    try {
      const { status, headers, data } = await this.#octokit
        .request({
          ...query,
          // Everybody who can read the repository sees what is written to it.
          ...(body && { data: isWrite(request) ? secrets.redactDeep(body) : body }),
          ...(bytes && { data: bytes }),
          method,
          baseUrl,
          url,
          headers: { ...login, ...request.headers },
          request: { fetch, signal, redirect: isFile ? 'follow' : 'manual', parseSuccessResponseBody: !isFile },
        })
        .catch((error) => failureSchema.safeParse(error).data?.response ?? Promise.reject(error));
      const answer = { request, status, headers: new Headers(headers as HeaderValues) };
      if (isFile && status < 300) return { ...answer, data: await new Response(data).text() };
      // Octokit passes on as text what is not declared as JSON, or is broken.
      const json = typeof data === 'string' ? parseJson(data) : data;
      // A file, or an error page, may come from a server with another clock.
      if (!isFile && (json !== undefined || status === 304)) this.clock.record(answer.headers, sentAt, this.now());
      return { ...answer, data: json };
    } catch (cause) {
      const problem = `${name} cannot be reached at ${baseUrl} (${oneLine(messageOf(cause), 300)})`;
      throw new ForgeError('network', problem, addressFix, null, { cause });
    }
  }

  /** Typical causes of an answer that is not JSON are a captive portal and a truncated body. */
  #notTheForgeError(): ForgeError {
    const { name, addressFix } = this.#server;
    return new ForgeError(
      'network',
      `the response is not from ${name}'s API, but perhaps from a proxy or a Wi-Fi sign-in page`,
      addressFix,
      null,
    );
  }

  /** Most callers read a refusal as "absent" or "not allowed", so a single one is never passed on. */
  async #sendAndCheck(request: ApiRequest): Promise<Answer> {
    const first = await this.attempt(request);
    const isUsualAnswer = first.status === 404 && request.isOftenAbsent === true;
    const answer = refusalStatuses.includes(first.status) && !isUsualAnswer ? await this.attempt(request) : first;
    const isConfirmed = this.acceptAnswer(answer) || isUsualAnswer;
    const { status } = answer;
    if (status < 300) return answer;
    const { name } = this.#server;
    const target = describeTarget(request.path);
    const said = oneLine(errorMessageOf(answer), 300);
    const refusal = (code: Parameters<typeof this.advise>[0], problem: string): ForgeError =>
      new ForgeError(isConfirmed ? code : 'unconfirmed', `${name} ${problem}`, this.advise(code, answer), status);
    if (status === 401) throw refusal('unauthorized', 'refused the token (401)');
    if (status === 403 || status === 451)
      throw refusal('forbidden', `denied ${isWrite(request) ? 'write' : 'read'} access to ${target} (${said})`);
    if (status === 404 || status === 410) throw refusal('not-found', `cannot find ${target} (${status})`);
    // A proxy in front of the forge may have a rate limit of its own.
    if (status === 429 || status >= 500)
      throw new ForgeError('network', `${name} returned an error (${status})`, 'try again later', status);
    throw new ForgeError('invalid', `${name} refused the request about ${target} (${status})`, said, status);
  }
}

/** Returns `owner/name` or `owner/name#7`, or else the path, such as `/user`. */
function describeTarget(path: string): string {
  const [, slug = path.replace(/\?.*/, ''), number] =
    /^\/repos\/([^/]+\/[^/]+)(?:\/(?:issues|pulls)\/(\d+))?/.exec(path) ?? [];
  return number === undefined ? slug : `${slug}#${number}`;
}

const errorSchema = z.object({ message: z.string(), errors: z.array(z.unknown()).catch([]) });

function errorMessageOf({ status, data }: Answer): string {
  const { message = `${status}`, errors = [] } = errorSchema.safeParse(data).data ?? {};
  return errors.length === 0 ? message : `${message}: ${errors.map((error) => JSON.stringify(error)).join(', ')}`;
}

import { setTimeout as sleep } from 'node:timers/promises';
import { Octokit } from '@octokit/rest';
import { z } from 'zod';
import { oneLine } from '../../../base/lines.ts';
import { secrets } from '../../../base/secrets/secrets.ts';
import { ForgeError } from '../../errors.ts';
import type { RepositoryName } from '../../names.ts';
import type { ForgeOptions } from '../../server.ts';
import { type GitHubLogin, recordAuthResult } from '../logins/login.ts';
import { quotasOf } from './quota.ts';
import type { GitHubSettings } from './settings.ts';

const requestTimeoutMs = 15_000;
const defaultRetryDelaysMs: readonly number[] = [300, 1_500];
/** Maximum time to wait for a rate limit to end. If the limit lasts longer, the request fails. */
const maxRateLimitWaitMs = 10_000;
/**
 * How long to pause after a rate limit if GitHub gives no reset time. GitHub's documentation asks for at least a
 * minute.
 */
const defaultRateLimitWaitMs = 60_000;

/** Error messages name these variables without their values, because a user may have put a secret there by mistake. */
const urlVariableNames = 'GITHUB_SERVER_URL or GITHUB_API_URL';

/** Creates an Octokit whose requests time out, are retried when that is safe, and fail only with a ForgeError. */
export function createOctokit(settings: GitHubSettings, retryOptions: ForgeOptions = {}): Octokit {
  const { retryDelaysMs = defaultRetryDelaysMs, signal, now = Date.now } = retryOptions;
  const quotas = quotasOf(settings.login);
  const octokit = new Octokit({
    baseUrl: settings.apiUrl,
    userAgent: 'issue-mesh',
    request: { fetch: fetchWithTimeout(settings, signal) },
    log: { debug: noop, info: noop, warn: noop, error: noop },
  });
  /** Maps repository ids to names, because GitHub's pagination links identify a repository only by id. */
  const repositoriesById = new Map<string, RepositoryName>();
  octokit.hook.wrap('request', async (request, options) => {
    options.headers['x-github-api-version'] = '2022-11-28';
    const repository =
      findTargetRepository({ ...options }) ?? repositoriesById.get(parseRepositoryId(options.url)) ?? null;
    if (options.headers.authorization === undefined) {
      const token = await settings.login.token(repository);
      if (token !== null) options.headers.authorization = `Bearer ${token}`;
    }
    if (isWrite(options)) redactSecrets(options);
    const quota = isGraphql(options.url) ? quotas.graphql : quotas.rest;
    if (quota.blockedUntil > now()) throw rateLimitError(settings, null, quota.blockedUntil - now());
    for (let retries = 0; ; retries += 1) {
      try {
        const response = await request(options);
        quota.update(response.headers);
        if (!isValidBody(options, response.data)) throw invalidResponseError();
        return response;
      } catch (error) {
        if (isHttpFailure(error)) quota.update(error.response?.headers);
        const forgeError = toForgeError(error, options, settings, now());
        if (forgeError instanceof ForgeError && forgeError.waitMs > 0) quota.blockedUntil = now() + forgeError.waitMs;
        const baseDelayMs = retryDelaysMs[retries];
        const waitMs =
          baseDelayMs === undefined ? null : computeRetryDelayMs(error, isWrite(options), baseDelayMs, now());
        if (waitMs === null) throw forgeError;
        await sleep(waitMs);
      }
    }
  });
  // Register these hooks after the retry wrapper above, so that they run once, after the last retry.
  octokit.hook.after('request', ({ headers }, options) => {
    recordAuthResult(settings.login, true);
    const repository = findTargetRepository({ ...options });
    if (headers.link !== undefined && repository !== null)
      repositoriesById.set(parseRepositoryId(headers.link), repository);
  });
  octokit.hook.error('request', (error) => {
    if (error instanceof ForgeError && error.code === 'unauthorized') recordAuthResult(settings.login, false);
    throw error;
  });
  return octokit;
}

/** @throws ForgeError if the body of a response does not match the schema. */
export function parseResponse<T>(schema: z.ZodType<T>, data: unknown): T {
  const result = schema.safeParse(data);
  if (result.success) return result.data;
  throw invalidResponseError(result.error);
}

/** Typical causes of a malformed response are a captive portal and a truncated body. */
function invalidResponseError(cause?: unknown): ForgeError {
  const fix = `check the network, and ${urlVariableNames} if it is set`;
  return new ForgeError('network', 'something else answers in place of GitHub', fix, null, { cause });
}

const noop = (): void => {};

/**
 * Whether a request is a write, and so unsafe to retry. GraphQL requests never count as writes, because our mutations
 * are idempotent.
 */
const isWrite = ({ method, url }: { readonly method: string; readonly url: string }): boolean =>
  method !== 'GET' && !isGraphql(url);

const isGraphql = (url: string): boolean => url.endsWith('/graphql');

/**
 * Whether a response body is valid. A string usually means malformed JSON, which Octokit returns unparsed. The only
 * valid strings are logs and the empty response to a write.
 */
const isValidBody = (options: { readonly method: string; readonly url: string }, data: unknown): boolean =>
  options.url.endsWith('/logs') || (isWrite(options) && data === '') || (typeof data === 'object' && data !== null);

/** Redacts secrets from a write request: its content becomes visible to everyone who can read the repository. */
function redactSecrets(options: { readonly headers: unknown; readonly url: string; readonly request?: unknown }): void {
  const { headers: _headers, url: _url, request: _request, ...payload } = options;
  Object.assign(options, secrets.redactDeep(payload));
}

const fetchWithTimeout =
  ({ fetch }: GitHubSettings, signal: AbortSignal | undefined) =>
  (url: string, init: RequestInit): Promise<Response> => {
    const timeout = AbortSignal.timeout(requestTimeoutMs);
    return fetch(url, { ...init, signal: signal === undefined ? timeout : AbortSignal.any([signal, timeout]) });
  };

/** The error that Octokit throws. `response` is missing if GitHub did not respond. */
interface HttpFailure extends Error {
  readonly status: number;
  readonly response?: {
    readonly headers: Readonly<Record<string, string | number | undefined>>;
    readonly data?: unknown;
  };
}

const isHttpFailure = (error: unknown): error is HttpFailure =>
  error instanceof Error && 'status' in error && typeof error.status === 'number';

/**
 * Returns the delay before a retry, or null if the request must not be retried. A write is retried only after a rate
 * limit: after any other failure, GitHub may have applied the write.
 */
function computeRetryDelayMs(error: unknown, isWriting: boolean, baseDelayMs: number, nowMs: number): number | null {
  if (!isHttpFailure(error)) return null;
  if (isRateLimit(error)) {
    const waitMs = readRateLimitWaitMs(error, nowMs);
    return waitMs !== null && waitMs <= maxRateLimitWaitMs ? Math.max(waitMs, baseDelayMs) : null;
  }
  return !isWriting && (error.response === undefined || error.status >= 500) ? baseDelayMs : null;
}

const readHeader = (failure: HttpFailure, name: string): string | null => {
  const value = failure.response?.headers[name];
  return value === undefined ? null : String(value);
};

/**
 * Whether a failure is a rate limit. A 403 alone is not enough, because it can also mean a missing permission. A 422
 * occurs if many pull requests are opened in a short time.
 */
const isRateLimit = (failure: HttpFailure): boolean =>
  failure.status === 429 ||
  (failure.status === 422 && failure.message.includes('was submitted too quickly')) ||
  (failure.status === 403 &&
    (readHeader(failure, 'retry-after') !== null ||
      readHeader(failure, 'x-ratelimit-remaining') === '0' ||
      documentationUrlOf(failure).includes('rate-limit') ||
      failure.message.includes('secondary rate limit')));

function documentationUrlOf({ response }: HttpFailure): string {
  const { documentation_url: url } = z.object({ documentation_url: z.string() }).safeParse(response?.data).data ?? {};
  return url ?? '';
}

/** Returns the time until the rate limit ends, or null if GitHub does not report it. */
function readRateLimitWaitMs(failure: HttpFailure, nowMs: number): number | null {
  const retryAfterS = Number(readHeader(failure, 'retry-after') ?? Number.NaN);
  if (Number.isFinite(retryAfterS)) return retryAfterS * 1_000;
  // The reset header applies only to the primary quota, not to secondary limits such as content creation.
  if (readHeader(failure, 'x-ratelimit-remaining') !== '0') return null;
  const resetS = Number(readHeader(failure, 'x-ratelimit-reset') ?? Number.NaN);
  return Number.isFinite(resetS) ? Math.max(0, resetS * 1_000 - nowMs) : null;
}

const repositoryNameSchema = z.object({ owner: z.string(), name: z.string() });

/**
 * Returns the repository that a request targets, or null. Looks at the REST parameters, the URL and the GraphQL
 * variables. A request that contains only ids can name its repository in our own option `request.about`.
 */
function findTargetRepository({
  owner,
  repo,
  variables,
  url,
  request,
}: Readonly<Record<string, unknown>>): RepositoryName | null {
  if (typeof owner === 'string' && typeof repo === 'string') return { owner, name: repo };
  const urlMatch = /\/repos\/([^/{}]+)\/([^/?{}]+)/.exec(String(url));
  if (urlMatch !== null)
    return { owner: decodeURIComponent(urlMatch[1] ?? ''), name: decodeURIComponent(urlMatch[2] ?? '') };
  const { about: explicitRepository } = z.object({ about: repositoryNameSchema }).safeParse(request).data ?? {};
  return explicitRepository ?? repositoryNameSchema.safeParse(variables).data ?? null;
}

const parseRepositoryId = (links: string): string => /\/repositories\/(\d+)\//.exec(links)?.[1] ?? '';

/** Describes a request's target for error messages: `owner/name#7`, or else the path, such as `/user`. */
function describeTarget(url: string, repository: RepositoryName | null, apiUrl: string): string {
  if (repository === null) return url.replace(apiUrl, '');
  const [, number] = /\/repos\/[^/]+\/[^/]+\/(?:issues|pulls)\/(\d+)/.exec(url) ?? [];
  return `${repository.owner}/${repository.name}${number === undefined ? '' : `#${number}`}`;
}

function toForgeError(
  error: unknown,
  options: { readonly method: string; readonly url: string },
  settings: GitHubSettings,
  nowMs: number,
): unknown {
  if (!isHttpFailure(error)) return error;
  const repository = findTargetRepository({ ...options });
  const target = describeTarget(options.url, repository, settings.apiUrl);
  const isWriting = isWrite(options);
  const { status } = error;
  const createError = (code: ForgeError['code'], problem: string, fix: string): ForgeError =>
    new ForgeError(code, problem, fix, error.response === undefined ? null : status, { cause: error });
  if (error.response === undefined || status >= 500) return networkError(error, settings);
  if (isRateLimit(error)) return rateLimitError(settings, status, readRateLimitWaitMs(error, nowMs));
  switch (status) {
    case 401:
      return createError('unauthorized', 'GitHub refused the token (401)', settings.login.renewalHint);
    case 403:
    case 451:
      return createError(
        'forbidden',
        `GitHub forbids ${isWriting ? 'writing to' : 'reading'} ${target} (${errorMessageOf(error)})`,
        ssoAdvice(error) ?? permissionAdvice(settings, isWriting),
      );
    case 404:
    case 410:
      return createError(
        'not-found',
        `GitHub shows no ${target} (${status})`,
        repository === null
          ? `check ${urlVariableNames}: the API at ${settings.apiUrl} is asked`
          : notFoundAdvice(settings, isWriting),
      );
    default:
      return createError('invalid', `GitHub refused the request about ${target} (${status})`, errorMessageOf(error));
  }
}

/** Returns GitHub's error message without the documentation link. */
const errorMessageOf = (error: HttpFailure): string => oneLine(error.message.replace(/ - https?:\/\/\S+$/, ''), 300);

function networkError(error: HttpFailure, { apiUrl }: GitHubSettings): ForgeError {
  if (!URL.canParse(apiUrl)) {
    const fix = 'set GITHUB_SERVER_URL to one such as https://github.example.org, and unset GITHUB_API_URL';
    return new ForgeError('network', `${urlVariableNames} is not an address`, fix, null, { cause: error });
  }
  const hasResponse = error.response !== undefined;
  const problem = hasResponse
    ? `GitHub failed (${error.status})`
    : `GitHub cannot be reached at ${apiUrl} (${errorMessageOf(error)})`;
  const fix = hasResponse ? 'try again later' : `check the network, and ${urlVariableNames} if it is set`;
  return new ForgeError('network', problem, fix, hasResponse ? error.status : null, { cause: error });
}

/** Creates a rate limit error. `waitMs` is null if GitHub does not report the duration. */
function rateLimitError({ login }: GitHubSettings, status: number | null, waitMs: number | null): ForgeError {
  const retryAdvice = waitMs === null ? 'try again in a few minutes' : `try again in ${Math.ceil(waitMs / 60_000)} min`;
  const fix = login.isAvailable ? retryAdvice : 'set GITHUB_TOKEN, which allows many more requests';
  const problem = `GitHub's rate limit is used up${status === null ? '' : ` (${status})`}`;
  return new ForgeError('rate-limited', problem, fix, status, { waitMs: waitMs ?? defaultRateLimitWaitMs });
}

/**
 * Returns advice if the token is not authorized for an organization's single sign-on, and null otherwise. The response
 * header contains the authorization URL.
 */
function ssoAdvice(error: HttpFailure): string | null {
  const [, url] = /^required; url=(https?:\/\/[!-~]{1,500})$/.exec(readHeader(error, 'x-github-sso') ?? '') ?? [];
  return url === undefined ? null : `authorize the token for the organization at ${url}`;
}

const permissionAdvice = ({ login }: GitHubSettings, isWriting: boolean): string =>
  !login.isAvailable
    ? 'set GITHUB_TOKEN'
    : isWriting
      ? `give the ${credentialLabel(login)} the rights to write contents and pull requests`
      : `give the ${credentialLabel(login)} the right to read it`;

const credentialLabel = ({ type }: GitHubLogin): string => (type === 'app' ? 'App' : 'token');

const notFoundAdvice = ({ login }: GitHubSettings, isWriting: boolean): string =>
  !login.isAvailable
    ? 'check its name, or set GITHUB_TOKEN if it is private'
    : `check its name, and that the ${credentialLabel(login)} may ${isWriting ? 'write' : 'read'} it`;

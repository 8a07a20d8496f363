import { setTimeout as sleep } from 'node:timers/promises';
import { Octokit } from '@octokit/rest';
import { z } from 'zod';
import { clip, oneLine } from '../../base/lines.ts';
import { secrets } from '../../base/secrets/secrets.ts';
import { type GitHubLogin, noteUse, type RepositoryName } from '../logins/login.ts';
import { notFromGitHub } from './answers.ts';
import { addressVariables, ForgeError } from './errors.ts';
import { quotasOf } from './quota.ts';
import type { GitHubSettings } from './settings.ts';

const RequestTimeoutMs = 15_000;
/** Pauses before a request is repeated, in milliseconds. */
const DefaultPausesMs: readonly number[] = [300, 1_500];
/** The longest rate limit to wait for. If it lasts longer, the person is told. */
const MaxWaitMs = 10_000;
/** If GitHub does not say how long to wait, its documentation asks for at least a minute. */
const DefaultLimitMs = 60_000;

/** How long to wait for GitHub, and how often to try again. */
export interface Patience {
  /** Pauses before a failed read is repeated, in milliseconds. Empty: reads are not repeated. */
  readonly pausesMs?: readonly number[] | undefined;
  /** Aborts every request. */
  readonly signal?: AbortSignal | undefined;
  readonly now?: () => number;
}

/** Creates an Octokit whose requests time out, are repeated if that is safe, and fail only with a ForgeError. */
export function createOctokit(settings: GitHubSettings, patience: Patience = {}): Octokit {
  const { pausesMs = DefaultPausesMs, signal, now = Date.now } = patience;
  const quotas = quotasOf(settings.login);
  const octokit = new Octokit({
    baseUrl: settings.apiUrl,
    userAgent: 'issue-mesh',
    request: { fetch: fetchWithin(settings, signal) },
    log: { debug: silent, info: silent, warn: silent, error: silent },
  });
  /** By id: GitHub's links to the other pages of a list name the repository only by that. */
  const repositories = new Map<string, RepositoryName>();
  octokit.hook.wrap('request', async (request, options) => {
    options.headers['x-github-api-version'] = '2022-11-28';
    const repository = repositoryIn({ ...options }) ?? repositories.get(idIn(options.url)) ?? null;
    if (options.headers.authorization === undefined) {
      const token = await settings.login.token(repository);
      if (token !== null) options.headers.authorization = `Bearer ${token}`;
    }
    if (isWrite(options)) hideSecrets(options);
    const quota = isGraphql(options.url) ? quotas.graphql : quotas.rest;
    if (quota.blockedUntil > now()) throw rateLimited(settings, null, quota.blockedUntil - now());
    for (let tries = 0; ; tries += 1) {
      try {
        const answer = await request(options);
        quota.note(answer.headers);
        if (!isUsable(options, answer.data)) throw notFromGitHub();
        return answer;
      } catch (error) {
        if (isHttpFailure(error)) quota.note(error.response?.headers);
        const failure = forgeError(error, options, settings, now());
        if (failure instanceof ForgeError && failure.waitMs > 0) quota.blockedUntil = now() + failure.waitMs;
        const pauseMs = pausesMs[tries];
        const waitMs = pauseMs === undefined ? null : waitBeforeRepeat(error, isWrite(options), pauseMs, now());
        if (waitMs === null) throw failure;
        await sleep(waitMs);
      }
    }
  });
  // These see the outcome of the wrapper above, because they are registered after it.
  octokit.hook.after('request', ({ headers }, options) => {
    noteUse(settings.login, true);
    const repository = repositoryIn({ ...options });
    if (headers.link !== undefined && repository !== null) repositories.set(idIn(headers.link), repository);
  });
  octokit.hook.error('request', (error) => {
    if (error instanceof ForgeError && error.code === 'unauthorized') noteUse(settings.login, false);
    throw error;
  });
  return octokit;
}

const silent = (): void => {};

/** GraphQL counts as reading: its mutations switch something on, which may safely be repeated. */
const isWrite = ({ method, url }: { readonly method: string; readonly url: string }): boolean =>
  method !== 'GET' && !isGraphql(url);

const isGraphql = (url: string): boolean => url.endsWith('/graphql');

/** Except for logs, GitHub answers every read with an object or a list. Octokit returns broken JSON as text. */
const isUsable = (options: { readonly method: string; readonly url: string }, data: unknown): boolean =>
  options.url.endsWith('/logs') || (isWrite(options) && data === '') || (typeof data === 'object' && data !== null);

/** GitHub shows what it is told to everybody who can read the repository. */
function hideSecrets(options: { readonly headers: unknown; readonly url: string; readonly request?: unknown }): void {
  const { headers: _login, url: _url, request: _client, ...told } = options;
  Object.assign(options, secrets.hideIn(told));
}

const fetchWithin =
  ({ fetch }: GitHubSettings, signal: AbortSignal | undefined) =>
  (url: string, init: RequestInit): Promise<Response> => {
    const timeout = AbortSignal.timeout(RequestTimeoutMs);
    return fetch(url, { ...init, signal: signal === undefined ? timeout : AbortSignal.any([signal, timeout]) });
  };

/** What Octokit throws. `response` is missing if GitHub did not answer. */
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
 * How long to wait before the request is repeated; null if it is not. Failed writes are not repeated, because GitHub
 * may have carried them out.
 */
function waitBeforeRepeat(error: unknown, isWriting: boolean, pauseMs: number, nowMs: number): number | null {
  if (!isHttpFailure(error)) return null;
  if (isRateLimit(error)) {
    const waitMs = rateLimitMs(error, nowMs);
    return waitMs !== null && waitMs <= MaxWaitMs ? Math.max(waitMs, pauseMs) : null;
  }
  return !isWriting && (error.response === undefined || error.status >= 500) ? pauseMs : null;
}

const header = (failure: HttpFailure, name: string): string | null => {
  const value = failure.response?.headers[name];
  return value === undefined ? null : String(value);
};

/**
 * GitHub also uses 403 for a missing right. A rate limit has a header, or a link to its documentation. Whoever opens many
 * pull requests gets a 422.
 */
const isRateLimit = (failure: HttpFailure): boolean =>
  failure.status === 429 ||
  (failure.status === 422 && failure.message.includes('was submitted too quickly')) ||
  (failure.status === 403 &&
    (header(failure, 'retry-after') !== null ||
      header(failure, 'x-ratelimit-remaining') === '0' ||
      documentationOf(failure).includes('rate-limit') ||
      failure.message.includes('secondary rate limit')));

function documentationOf({ response }: HttpFailure): string {
  const { documentation_url: url } = z.object({ documentation_url: z.string() }).safeParse(response?.data).data ?? {};
  return url ?? '';
}

/** Time until the rate limit ends; null if GitHub does not say. */
function rateLimitMs(failure: HttpFailure, nowMs: number): number | null {
  const retryAfterS = Number(header(failure, 'retry-after') ?? Number.NaN);
  if (Number.isFinite(retryAfterS)) return retryAfterS * 1_000;
  // The other limits, such as that for new content, do not end with the quota.
  if (header(failure, 'x-ratelimit-remaining') !== '0') return null;
  const resetS = Number(header(failure, 'x-ratelimit-reset') ?? Number.NaN);
  return Number.isFinite(resetS) ? Math.max(0, resetS * 1_000 - nowMs) : null;
}

const nameSchema = z.object({ owner: z.string(), name: z.string() });

/**
 * The repository that a request is about. GraphQL names it in its variables. For the second page of a list, there is
 * only the URL, and for a request by id, the caller says it.
 */
function repositoryIn({
  owner,
  repo,
  variables,
  url,
  request,
}: Readonly<Record<string, unknown>>): RepositoryName | null {
  if (typeof owner === 'string' && typeof repo === 'string') return { owner, name: repo };
  const inUrl = /\/repos\/([^/{}]+)\/([^/?{}]+)/.exec(String(url));
  if (inUrl !== null) return { owner: decodeURIComponent(inUrl[1] ?? ''), name: decodeURIComponent(inUrl[2] ?? '') };
  const { about } = z.object({ about: nameSchema }).safeParse(request).data ?? {};
  return about ?? nameSchema.safeParse(variables).data ?? null;
}

const idIn = (links: string): string => /\/repositories\/(\d+)\//.exec(links)?.[1] ?? '';

/** What the request was about: `owner/name#7`, or else its path, such as `/user`. */
function subjectOf(
  options: Readonly<Record<string, unknown>>,
  repository: RepositoryName | null,
  apiUrl: string,
): string {
  if (repository === null) return String(options.url).replace(apiUrl, '');
  const number = options.issue_number ?? options.pull_number;
  return `${repository.owner}/${repository.name}${typeof number === 'number' ? `#${number}` : ''}`;
}

function forgeError(
  error: unknown,
  options: { readonly method: string; readonly url: string },
  settings: GitHubSettings,
  nowMs: number,
): unknown {
  if (!isHttpFailure(error)) return error;
  const repository = repositoryIn({ ...options });
  const subject = subjectOf({ ...options }, repository, settings.apiUrl);
  const isWriting = isWrite(options);
  const { status } = error;
  const of = (code: ForgeError['code'], what: string, fix: string): ForgeError =>
    new ForgeError(code, what, fix, error.response === undefined ? null : status, { cause: error });
  if (error.response === undefined || status >= 500) return unreachable(error, settings);
  if (isRateLimit(error)) return rateLimited(settings, status, rateLimitMs(error, nowMs));
  switch (status) {
    case 401:
      return of('unauthorized', 'GitHub refused the token (401)', settings.login.renewal);
    case 403:
    case 451:
      return of(
        'forbidden',
        `GitHub forbids ${isWriting ? 'writing to' : 'reading'} ${subject} (${said(error)})`,
        signOnFix(error) ?? rightsFix(settings, isWriting),
      );
    case 404:
    case 410:
      return of(
        'not-found',
        `GitHub shows no ${subject} (${status})`,
        repository === null
          ? `check ${addressVariables}: the API at ${settings.apiUrl} is asked`
          : missingFix(settings, isWriting),
      );
    default:
      return of('invalid', `GitHub refused the request about ${subject} (${status})`, said(error));
  }
}

/** GitHub's own message, without links. */
const said = (error: HttpFailure): string => clip(oneLine(error.message.replace(/ - https?:\/\/\S+$/, ''), 300), 300);

function unreachable(error: HttpFailure, { apiUrl }: GitHubSettings): ForgeError {
  if (!URL.canParse(apiUrl)) {
    const fix = 'set GITHUB_SERVER_URL to one such as https://github.example.org, and unset GITHUB_API_URL';
    return new ForgeError('network', `${addressVariables} is not an address`, fix, null, { cause: error });
  }
  const hasAnswer = error.response !== undefined;
  const what = hasAnswer ? `GitHub failed (${error.status})` : `GitHub cannot be reached at ${apiUrl} (${said(error)})`;
  const fix = hasAnswer ? 'try again later' : `check the network, and ${addressVariables} if it is set`;
  return new ForgeError('network', what, fix, hasAnswer ? error.status : null, { cause: error });
}

/** `waitMs` is null if GitHub does not say how long the limit lasts. */
function rateLimited({ login }: GitHubSettings, status: number | null, waitMs: number | null): ForgeError {
  const later = waitMs === null ? 'try again in a few minutes' : `try again in ${Math.ceil(waitMs / 60_000)} min`;
  const fix = login.isThere ? later : 'set GITHUB_TOKEN, which allows many more requests';
  const what = `GitHub's rate limit is used up${status === null ? '' : ` (${status})`}`;
  return new ForgeError('rate-limited', what, fix, status, { waitMs: waitMs ?? DefaultLimitMs });
}

/** An organization with single sign-on names the page where a person authorizes the token. */
function signOnFix(error: HttpFailure): string | null {
  const [, url] = /^required; url=(https?:\/\/[!-~]{1,500})$/.exec(header(error, 'x-github-sso') ?? '') ?? [];
  return url === undefined ? null : `authorize the token for the organization at ${url}`;
}

const rightsFix = ({ login }: GitHubSettings, isWrite: boolean): string =>
  !login.isThere
    ? 'set GITHUB_TOKEN'
    : isWrite
      ? `give the ${nameOf(login)} the rights to write contents and pull requests`
      : `give the ${nameOf(login)} the right to read it`;

const nameOf = ({ type }: GitHubLogin): string => (type === 'app' ? 'App' : 'token');

const missingFix = ({ login }: GitHubSettings, isWrite: boolean): string =>
  !login.isThere
    ? 'check its name, or set GITHUB_TOKEN if it is private'
    : `check its name, and that the ${nameOf(login)} may ${isWrite ? 'write' : 'read'} it`;

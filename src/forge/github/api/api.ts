import { clockOf } from '../../clock.ts';
import { ForgeError } from '../../errors.ts';
import { type Answer, type ApiRequest, ForgeApi, isWrite } from '../../http/api.ts';
import type { Fetch } from '../../http/http.ts';
import { KnownComments } from '../../known-comments.ts';
import type { LineComment } from '../../reviews.ts';
import type { ForgeOptions } from '../../server.ts';
import type { Comment } from '../../tracker.ts';
import { EtagCache } from './etag-cache.ts';
import { type GitHubLogin, recordAuthResult } from './login.ts';
import { quotasOf } from './quota.ts';
import { refusalTimesOf } from './refusal-times.ts';

/** The GitHub server and the credentials to use. */
export interface GitHubSettings {
  /** The base URL of the API, without a trailing slash. */
  readonly apiUrl: string;
  /** The base URL of the website and of git remotes, without a trailing slash. */
  readonly serverUrl: string;
  /** The source of credentials: a GitHub App, a token or the `gh` CLI. */
  readonly login: GitHubLogin;
  /** Use this for every request to GitHub, so that proxy settings apply. */
  readonly fetch: Fetch;
}

export const graphqlPath = '/graphql';

/** GitHub's documentation asks for a pause of at least a minute if it gives no reset time. */
const defaultRateLimitWaitMs = 60_000;

/** Error messages name these variables without their values, because a user may have put a secret there by mistake. */
const urlVariableNames = 'GITHUB_SERVER_URL or GITHUB_API_URL';
const addressFix = `check the network, and ${urlVariableNames} if it is set`;

const ssoFixes = {
  gh: 'sign in to the organization in your browser, then run `gh auth refresh`',
  token: 'authorize the token for the organization with "Configure SSO" in your token settings',
};

const fineGrainedFix =
  "A fine-grained token must have the repository's owner as its resource owner, and must include the repository. An organization may also have to approve the token";

const uploadsUrlOf = (apiUrl: string): string =>
  apiUrl.endsWith('/api/v3')
    ? apiUrl.replace(/v3$/, 'uploads')
    : apiUrl.replace(/^https:\/\/api\.(?=github\.com$|[^./]+\.ghe\.com$)/, 'https://uploads.');

/** Sends requests to GitHub, within its rate limits. */
export class GitHubApi extends ForgeApi {
  readonly knownComments = new KnownComments<Comment>();
  readonly knownLineComments = new KnownComments<LineComment>();
  readonly settings: GitHubSettings;
  readonly #cache: EtagCache;

  constructor(settings: GitHubSettings, options: ForgeOptions = {}) {
    const { apiUrl, fetch, login } = settings;
    super({ name: 'GitHub', apiUrl, fetch, clock: clockOf(login), timeoutMs: 15_000, addressFix }, options);
    this.settings = settings;
    this.#cache = new EtagCache(options.isPolling ? 'poller' : 'other');
  }

  override async send(request: ApiRequest): Promise<Answer> {
    const { apiUrl, login } = this.settings;
    if (!URL.canParse(apiUrl)) {
      const fix = 'set GITHUB_SERVER_URL to a URL such as https://github.example.org, and unset GITHUB_API_URL';
      throw new ForgeError('network', `${urlVariableNames} is not a valid URL`, fix, null);
    }
    if (this.options.isPolling) quotasOf(login).rest.require(this.now());
    const waitMs = this.#quotaOf(request).blockedUntil - this.now();
    if (waitMs > 0) throw rateLimitError(login, null, waitMs);
    return super.send(request);
  }

  protected async attempt(request: ApiRequest): Promise<Answer> {
    const { apiUrl, login } = this.settings;
    const token = await login.token(request.about ?? null);
    const cached = this.#cache.find(request);
    const headers = {
      'x-github-api-version': '2022-11-28',
      ...(token !== null && { authorization: `Bearer ${token}` }),
      ...(cached && { 'if-none-match': cached.etag }),
    };
    // A refused upload says nothing about the login or its quota: some good tokens may not upload.
    if (request.bytes !== undefined) return this.exchange(request, headers, uploadsUrlOf(apiUrl));
    // Enterprise Server has GraphQL beside its REST API, and not below it.
    const baseUrl = request.path === graphqlPath ? apiUrl.replace(/\/api\/v3$/, '/api') : apiUrl;
    const answer = await this.exchange(request, headers, baseUrl);
    const quota = this.#quotaOf(request);
    quota.update(Object.fromEntries(answer.headers));
    if (isRateLimit(answer)) {
      const error = rateLimitError(login, answer.status, readRateLimitWaitMs(answer.headers, this.now()));
      quota.blockedUntil = this.now() + error.waitMs;
      throw error;
    }
    // Without a token, a 401 rejects no token. It only says that visitors may not see this.
    if (token === null && answer.status === 401) return { ...answer, status: 403 };
    return this.#cache.update(answer, cached);
  }

  protected acceptAnswer(answer: Answer): boolean {
    const { login } = this.settings;
    const { request, status } = answer;
    if (request.bytes !== undefined) return true;
    if (status < 400 || status === 401) recordAuthResult(login, status !== 401);
    if (status < 300) refusalTimesOf(login).recordSuccess(request);
    const mayBeMistake = (status === 403 || status === 404) && (this.options.isPolling || this.options.isUnattended);
    return !mayBeMistake || refusalTimesOf(login).confirm(answer, this.now());
  }

  /** Like `acceptAnswer`, for what the body says. The status 200 has counted as a success, so this needs a key of its own. */
  acceptGraphqlAnswer(answer: Answer, isRefused: boolean): boolean {
    const request = { ...answer.request, path: `${graphqlPath}#body` };
    return this.acceptAnswer({ ...answer, request, status: isRefused ? 403 : 200 });
  }

  protected advise(code: 'unauthorized' | 'forbidden' | 'not-found', { request, headers }: Answer): string {
    const { login, apiUrl } = this.settings;
    if (request.bytes !== undefined)
      return 'check that the token has write access. Uploads do not work on GitHub Enterprise Server, or with some GitHub Apps';
    if (code === 'unauthorized') return login.renewalHint;
    const credential = login.type === 'app' ? 'App' : 'token';
    // An organization with single sign-on must authorize each token. It refuses others with 403 or 404.
    const [, ssoUrl] = /^required; url=(https?:\/\/[!-~]{1,500})$/.exec(headers.get('x-github-sso') ?? '') ?? [];
    if (ssoUrl !== undefined) return `authorize the token for the organization at ${ssoUrl}`;
    if (code === 'not-found') {
      if (!request.path.startsWith('/repos')) return `check ${urlVariableNames}, because the request went to ${apiUrl}`;
      if (!login.isAvailable) return 'check the name, or set GITHUB_TOKEN if the repository is private';
      const advice = `check the name, and that the ${credential} has ${isWrite(request) ? 'write' : 'read'} access`;
      // A 404 for the repository itself may come without the header.
      const isRepository = /^\/repos\/[^/]+\/[^/]+$/.test(request.path);
      if (!isRepository || login.type === 'app') return advice;
      // GitHub lists the scopes of every token, unless it is fine-grained.
      return headers.has('x-oauth-scopes')
        ? `${advice}. If the organization uses single sign-on, ${ssoFixes[login.type]}`
        : `${advice}. ${fineGrainedFix}`;
    }
    if (!login.isAvailable) return 'set GITHUB_TOKEN';
    const access = isWrite(request) ? 'write access to contents and pull requests' : 'read access';
    return `give the ${credential} ${access}`;
  }

  #quotaOf({ path }: ApiRequest) {
    return quotasOf(this.settings.login)[path === graphqlPath ? 'graphql' : 'rest'];
  }
}

/** A 403 can also mean a missing permission. A 422 occurs if many pull requests are opened in a short time. */
function isRateLimit({ status, headers, data }: Answer): boolean {
  const says = (pattern: RegExp): boolean => pattern.test(JSON.stringify(data ?? ''));
  if (status === 422) return says(/was submitted too quickly/);
  if (status !== 403) return status === 429;
  return (
    headers.has('retry-after') ||
    headers.get('x-ratelimit-remaining') === '0' ||
    says(/secondary rate limit|rate-limit/)
  );
}

/** Returns the time until the rate limit ends, or null if GitHub does not report it. */
function readRateLimitWaitMs(headers: Headers, nowMs: number): number | null {
  const retryAfterS = Number(headers.get('retry-after') ?? Number.NaN);
  if (Number.isFinite(retryAfterS)) return retryAfterS * 1_000;
  // The reset header applies only to the primary quota, not to secondary limits such as content creation.
  if (headers.get('x-ratelimit-remaining') !== '0') return null;
  const resetS = Number(headers.get('x-ratelimit-reset') ?? Number.NaN);
  return Number.isFinite(resetS) ? Math.max(0, resetS * 1_000 - nowMs) : null;
}

/** `waitMs` is null if GitHub does not report the duration. */
function rateLimitError(login: GitHubLogin, status: number | null, waitMs: number | null): ForgeError {
  const retryAdvice = waitMs === null ? 'try again in a few minutes' : `try again in ${Math.ceil(waitMs / 60_000)} min`;
  const fix = login.isAvailable ? retryAdvice : 'set GITHUB_TOKEN, which allows many more requests';
  const problem = `GitHub's rate limit is used up${status === null ? '' : ` (${status})`}`;
  return new ForgeError('rate-limited', problem, fix, status, { waitMs: waitMs ?? defaultRateLimitWaitMs });
}

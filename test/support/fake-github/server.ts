import { createHash, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { buffer, json } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';
import { answerGit, type GitRight, gitRequestOf, isGitUrl, listenLocally } from '../git/git-server.ts';
import { FakeApp, type FakeAppOptions } from './app.ts';
import { BadDay } from './bad-day.ts';
import { Description, type Matched } from './description.ts';
import type { FakeRepository, FakeToken } from './given.ts';
import { answerGraphql } from './graphql.ts';
import { issueWrites } from './issues.ts';
import { RepositoryState } from './model.ts';
import { type Answer, operations, refusal, sameName, Writes } from './operations.ts';
import { answerPage } from './pages.ts';
import { People } from './people.ts';
import { RateLimits } from './rate-limits.ts';
import { Shapes } from './shapes.ts';
import { watching } from './watching.ts';

export interface FakeGitHubOptions {
  readonly repositories: readonly FakeRepository[];
  /** A string is a token with all rights. */
  readonly tokens: readonly (string | FakeToken)[];
  readonly now?: () => number;
  readonly app?: FakeAppOptions;
}

/** What happens to one request instead of, or before, its normal answer. */
export type Incident =
  | {
      readonly type: 'answer';
      readonly status: number;
      readonly message?: string;
      /** What GraphQL calls the error. */
      readonly kind?: string;
      readonly headers?: Readonly<Record<string, string>>;
    }
  /** The connection breaks before or after the request is carried out. */
  | { readonly type: 'lost-request' }
  | { readonly type: 'lost-answer' }
  /** The request is carried out, and answered with this error. */
  | { readonly type: 'applied'; readonly status: number }
  /** `run` runs before the request is carried out, and what it returns just before the answer is sent. */
  | { readonly type: 'first'; readonly run: () => void | (() => Promise<void>) };

type PlannedAnswer = Extract<Incident, { type: 'answer' }>;

export interface LoggedRequest {
  /** The operation's name in GitHub's description, or `git`. */
  readonly operation: string;
  readonly method: string;
  readonly path: string;
  readonly login: string | null;
  /** PCs with the same login may have tokens of their own. */
  readonly token: string | null;
}

const apiRoot = '/api/v3';

/**
 * A fake GitHub in this process over real HTTP: the REST API at `apiUrl`, with requests and answers checked against
 * GitHub's own description, and a real git server at `serverUrl`, with plain pages for people.
 */
export async function startFakeGitHub(options: FakeGitHubOptions): Promise<FakeGitHub> {
  const description = await Description.load();
  const github = new FakeGitHub(options, description);
  await github.listen();
  return github;
}

export class FakeGitHub extends People implements AsyncDisposable {
  readonly requests: LoggedRequest[] = [];
  readonly #description: Description;
  #tokens: readonly FakeToken[];
  readonly app: FakeApp | null;
  readonly #violations: string[] = [];
  readonly #incidents: { readonly operation: string; readonly incident: Incident }[] = [];
  readonly #now: () => number;
  /** What each login has used of its quota. */
  readonly rateLimits: RateLimits;
  readonly graphqlLimits: RateLimits;
  /** Gives wrong answers while it is set. */
  badDay: BadDay | null = null;
  #close: () => Promise<void> = async () => {};
  /** The scopes of all tokens, if they are classic. Null: they are fine-grained, so GitHub names no scopes. */
  scopes: string | null = null;
  /** How long each request takes, also one by git. */
  latencyMs = 0;
  /** The values for GITHUB_API_URL and GITHUB_SERVER_URL. */
  apiUrl = '';
  serverUrl = '';

  constructor({ repositories, tokens, app, now = Date.now }: FakeGitHubOptions, description: Description) {
    super(repositories.map((repository) => new RepositoryState(repository, now)));
    this.#description = description;
    this.app = app === undefined ? null : new FakeApp(app, description, now);
    this.#now = now;
    this.rateLimits = new RateLimits(now);
    this.graphqlLimits = new RateLimits(now, 'graphql');
    this.#tokens = tokens.map((token) =>
      typeof token === 'string' ? { token, login: 'mesh-bot', rights: 'write' } : token,
    );
  }

  async listen(): Promise<void> {
    const server = await listenLocally((request, response) => this.#answer(request, response));
    this.serverUrl = server.origin;
    this.apiUrl = `${server.origin}${apiRoot}`;
    this.#close = server.close;
  }

  /** Stops the server, even if requests did not match GitHub's description. */
  stop(): Promise<void> {
    return this.#close();
  }

  /** Stops the server, and throws if a request or an answer did not match GitHub's description. */
  async close(): Promise<void> {
    await this.stop();
    if (this.#violations.length > 0)
      throw new Error(`does not match GitHub's description:\n${this.#violations.join('\n')}`);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** All deviations from GitHub's description so far. */
  violations(): readonly string[] {
    return [...this.#violations];
  }

  /** Plans what happens to the next request for an operation (`pulls/create`, …, `git`) without a planned incident. */
  plan(operation: string, incident: Incident): void {
    this.#incidents.push({ operation, incident });
  }

  /** Plans a refusal that the mesh sees: its HTTP layer sends a refused request once more. */
  refuse(operation: string, status: 401 | 403 | 404, details: Pick<PlannedAnswer, 'message' | 'headers'> = {}): void {
    for (const _ of ['request', 'repetition']) this.plan(operation, { type: 'answer', status, ...details });
  }

  revoke(token: string): void {
    this.#tokens = this.#tokens.filter((one) => one.token !== token);
  }

  /** From now on, this share of all requests gets a wrong answer, and refusals also come in bursts. */
  startBadDay(seed: number, share = 0.05): BadDay {
    this.badDay = new BadDay(seed, share, this.#now);
    return this.badDay;
  }

  /** Forgets the incidents that have not happened yet. */
  clearPlans(): void {
    this.#incidents.length = 0;
  }

  async #answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    if (this.latencyMs > 0) await delay(this.latencyMs);
    if (request.destroyed) return;
    if (isGitUrl(request.url ?? '')) return this.#answerGit(request, response);
    const log = /^\/logs\/(\d+)$/.exec(request.url ?? '')?.[1];
    if (log !== undefined) return void response.writeHead(200, { 'content-type': 'text/plain' }).end(this.#logOf(log));
    const { pathname } = new URL(request.url ?? '', this.serverUrl);
    const hasClassicToken = this.scopes !== null && this.#tokenOf(request.headers.authorization) != null;
    if (['GET', 'HEAD'].includes(request.method ?? '') && !pathname.startsWith('/api/'))
      return answerPage(response, pathname, this.repositories, hasClassicToken);
    const answer = await this.#answerApi(request);
    if (answer === 'lost') return void request.socket.destroy();
    const { status, body, headers } = answer;
    const type = body === null ? {} : { 'content-type': 'application/json; charset=utf-8' };
    const scopes = this.scopes === null ? {} : { 'x-oauth-scopes': this.scopes };
    response
      .writeHead(status, { ...type, ...scopes, ...headers })
      .end(body === null ? undefined : headers?.['content-type'] ? body : JSON.stringify(body));
    await once(response, 'close');
  }

  #logOf(id: string): string {
    const runs = this.repositories.flatMap(({ discussion }) => [...discussion.checks.values()].flat());
    return runs.find((run) => `${run.id}` === id)?.log ?? '';
  }

  async #answerApi(request: IncomingMessage): Promise<Answer | 'lost'> {
    const url = this.#named(new URL(request.url ?? '', this.serverUrl));
    const method = request.method ?? 'GET';
    if (method === 'POST' && url.pathname === '/api/uploads/user-attachments/assets') return this.#upload(request, url);
    const body = await bodyOf(request);
    const token = this.#tokenOf(request.headers.authorization);
    if (url.pathname === '/api/graphql') return this.#answerGraphql(body, token, url);
    const matched = this.#match(request, url, body);
    const operation = matched?.operation ?? 'unknown';
    this.#log(operation, method, url.pathname + url.search, token);
    const incident = this.#takeIncident(operation);
    if (incident?.type === 'answer')
      return { ...refusal(incident.status, incident.message ?? 'As planned'), ...only(incident) };
    if (incident?.type === 'lost-request') return 'lost';
    const atEnd = incident?.type === 'first' ? incident.run() : undefined;
    if (matched === null)
      return this.#violated(`${method} ${url.pathname}`, ['no such operation'], refusal(404, 'Not Found'));
    const { authorization } = request.headers;
    const byApp = operation.startsWith('apps/')
      ? this.app?.answer(operation, matched.params, authorization)
      : undefined;
    if (byApp === undefined && token === undefined) return refusal(401, 'Bad credentials');
    const moved = this.#movedTo(url, method);
    if (moved !== null) return moved;
    const login = token?.login ?? null;
    if (this.rateLimits.isUsedUp(login)) {
      return { ...refusal(403, 'API rate limit exceeded'), headers: this.rateLimits.headers(login) };
    }
    const answer = byApp ?? this.#perform(matched, body, token ?? null, url);
    const faults = this.#description.faultsOf(operation, answer.status, answer.body);
    if (faults.length > 0) this.#violated(`the answer of ${operation}`, faults, answer);
    if (incident?.type === 'lost-answer') return 'lost';
    if (incident?.type === 'applied') return refusal(incident.status, 'Server Error');
    await atEnd?.();
    return this.#conditional(answer, request, login);
  }

  /** GitHub's description lacks this operation, here called `upload`. Without write access, the answer is 404. */
  async #upload(request: IncomingMessage, { pathname, search, searchParams: query }: URL): Promise<Answer> {
    const bytes = await buffer(request);
    const token = this.#tokenOf(request.headers.authorization);
    this.#log('upload', 'POST', pathname + search, token);
    const incident = this.#takeIncident('upload');
    if (incident?.type === 'answer') return refusal(incident.status, incident.message ?? 'As planned');
    const repository = this.repositories.find(({ id }) => `${id}` === query.get('repository_id'));
    if (repository === undefined || token?.rights !== 'write') return refusal(404, 'Not Found');
    const isRaw = request.headers['content-type'] === 'application/octet-stream';
    if (!isRaw || !query.get('name') || !query.get('content_type')?.startsWith('image/'))
      return refusal(422, 'Validation Failed');
    const id = randomUUID();
    repository.pictures[id] = bytes;
    return { status: 201, body: { url: `${this.serverUrl}/user-attachments/assets/${id}` } };
  }

  /** Every path works with the repository's id, too: `/repositories/1/issues`. */
  #named(url: URL): URL {
    const [start, id] = /^\/api\/v3\/repositories\/(\d+)/.exec(url.pathname) ?? [];
    const slug = this.repositories.find((one) => `${one.id}` === id)?.slug ?? 'nobody/nothing';
    if (start !== undefined) url.pathname = url.pathname.replace(start, `${apiRoot}/repos/${slug}`);
    return url;
  }

  /** The answer if the repository has another name now. */
  #movedTo(url: URL, method: string): Answer | null {
    const [start = '', slug = ''] = /^\/api\/v3\/repos\/([^/]+\/[^/]+)/.exec(url.pathname) ?? [];
    const repository = this.#formerly(decodeURIComponent(slug));
    if (repository === null) return null;
    const address = url.href.replace(start, `${apiRoot}/repositories/${repository.id}`);
    const status = method === 'GET' ? 301 : 307;
    return { status, body: { message: 'Moved Permanently', url: address }, headers: { location: address } };
  }

  /** The repository that had this name, if none has it now. */
  #formerly(slug: string): RepositoryState | null {
    if (this.repositories.some((one) => sameName(slug, one.slug))) return null;
    return this.repositories.find(({ formerNames }) => formerNames.some((name) => sameName(slug, name))) ?? null;
  }

  /** An unchanged answer has no body, and costs nothing of the quota. */
  #conditional(answer: Answer, { method, headers }: IncomingMessage, login: string | null): Answer {
    const isRead = method === 'GET' && answer.status === 200;
    const etag = isRead ? `W/"${createHash('sha256').update(JSON.stringify(answer.body)).digest('hex')}"` : '';
    const isUnchanged = isRead && headers['if-none-match'] === etag;
    if (!isUnchanged) this.rateLimits.charge(login);
    const extra = { ...(isRead && { etag }), date: new Date(this.#now()).toUTCString() };
    const all = { ...answer.headers, ...extra, ...this.rateLimits.headers(login) };
    // GitHub's 304 has the ETag without `W/`.
    return isUnchanged
      ? { status: 304, body: null, headers: { ...all, etag: etag.slice(2) } }
      : { ...answer, headers: all };
  }

  async #answerGraphql(body: unknown, token: FakeToken | null | undefined, { pathname }: URL): Promise<Answer> {
    this.#log('graphql', 'POST', pathname, token);
    const incident = this.#takeIncident('graphql');
    if (incident?.type === 'answer') return graphqlFailure(incident);
    if (token === null || token === undefined) return refusal(401, 'This endpoint requires you to be authenticated.');
    const find = (slug: string) => this.repositories.find((one) => sameName(slug, one.slug)) ?? null;
    const { faults, body: answer } = await answerGraphql(
      body as Parameters<typeof answerGraphql>[0],
      find,
      this.repositories,
      token,
    );
    if (faults.length > 0) this.#violations.push(`graphql: ${faults.join('; ')}`);
    this.graphqlLimits.charge(token.login);
    if (incident?.type === 'applied') return refusal(incident.status, 'Server Error');
    return { status: 200, body: answer, headers: this.graphqlLimits.headers(token.login) };
  }

  #match(request: IncomingMessage, url: URL, body: unknown): Matched | null {
    if (!url.pathname.startsWith(`${apiRoot}/`)) return null;
    const headers = Object.fromEntries(Object.entries(request.headers).map(([name, value]) => [name, String(value)]));
    const path = url.pathname.slice(apiRoot.length);
    const method = (request.method ?? 'GET').toLowerCase();
    return this.#description.match({ method, path, query: url.search.slice(1), headers, body });
  }

  #perform({ operation, params, query, faults }: Matched, body: unknown, token: FakeToken | null, url: URL): Answer {
    if (faults.length > 0)
      return this.#violated(`the request for ${operation}`, faults, refusal(422, faults.join('; ')));
    const shapes = new Shapes(this.#description, this.apiUrl, this.serverUrl);
    if (operation === 'users/get-authenticated') {
      return token === null ? refusal(401, 'Requires authentication') : { status: 200, body: shapes.viewer(token) };
    }
    if (operation === 'markdown/render') {
      const { text, mode } = asFields(body);
      const html = token !== null && mode === 'gfm' ? shapes.render(`${text}`) : `${text}`;
      return { status: 200, body: html, headers: { 'content-type': 'text/html; charset=utf-8' } };
    }
    if (operation === 'users/get-by-username') {
      const { username = '' } = params;
      return this.#isAccount(username) ? { status: 200, body: shapes.account(username) } : refusal(404, 'Not Found');
    }
    const slug = `${params.owner}/${params.repo}`;
    const repository = this.repositories.find((one) => sameName(slug, one.slug));
    const perform = operations[operation] ?? watching[operation] ?? issueWrites[operation];
    if (repository === undefined || (repository.isPrivate && token === null)) return refusal(404, 'Not Found');
    if (perform === undefined) return refusal(500, `the fake does not do ${operation}`);
    if (Writes.has(operation) && token === null) return refusal(401, 'Requires authentication');
    if ((Writes.has(operation) && token?.rights !== 'write') || token?.forbidden?.includes(operation)) {
      return refusal(403, 'Resource not accessible by personal access token');
    }
    repository.followBranches();
    return perform({ params, query, body: asFields(body), token, url, shapes, repository });
  }

  /** An app cannot have the name of a person. */
  #isAccount(login: string): boolean {
    const [, name = '', suffix] = /^([\w-]+)(\[bot\])?$/.exec(login) ?? [];
    const isPerson = this.repositories.some(({ people }) => Object.hasOwn(people, name));
    return name !== '' && (suffix === undefined || !isPerson);
  }

  #known(): readonly FakeToken[] {
    return [...this.#tokens, ...(this.app?.tokens ?? [])];
  }

  /** Undefined for an unknown token. */
  #tokenOf(authorization: string | undefined): FakeToken | null | undefined {
    if (authorization === undefined) return null;
    const given = authorization.slice(authorization.indexOf(' ') + 1);
    return this.#known().find(({ token }) => token === given);
  }

  async #answerGit(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { repository: slug, token: given } = gitRequestOf(request);
    const token = this.#known().find((one) => one.token === given);
    this.#log('git', request.method ?? '', request.url ?? '', token);
    const incident = this.#takeIncident('git');
    if (incident?.type === 'answer') return void response.writeHead(incident.status, incident.headers).end();
    if (incident?.type === 'applied') replaceAnswer(response, incident.status);
    if (incident?.type === 'lost-request') return void request.socket.destroy();
    if (incident?.type === 'first') incident.run();
    const moved = this.#formerly(slug);
    if (moved !== null) {
      const location = (request.url ?? '').replace(`/${slug}.git`, `/${moved.slug}.git`);
      return void response.writeHead(301, { location }).end();
    }
    const repository = this.repositories.find((one) => sameName(slug, one.slug));
    const isPush = (request.url ?? '').includes('git-receive-pack');
    const right = gitRight(repository, given === null ? null : token, isPush);
    await answerGit(request, response, repository?.gitDir ?? '', right);
  }

  #log(operation: string, method: string, path: string, by: FakeToken | null | undefined): void {
    const { login = null, token = null } = by ?? {};
    this.requests.push({ operation, method, path, login, token });
  }

  #takeIncident(operation: string): Incident | null {
    const index = this.#incidents.findIndex((one) => one.operation === operation);
    const [taken] = index < 0 ? [] : this.#incidents.splice(index, 1);
    if (taken !== undefined) return taken.incident;
    const wrong = this.badDay?.draw(operation) ?? null;
    return wrong && { ...wrong, type: wrong.isApplied ? 'applied' : 'answer' };
  }

  #violated(where: string, faults: readonly string[], answer: Answer): Answer {
    this.#violations.push(`${where}: ${faults.join('; ')}`);
    return answer;
  }
}

/** Gives the answer this status, whatever its handler writes. git ignores the body of an error. */
function replaceAnswer(response: ServerResponse, status: number): void {
  const writeHead = response.writeHead.bind(response);
  response.writeHead = () => writeHead(status);
}

/** GitHub asks for a login if that might help. */
function gitRight(
  repository: RepositoryState | undefined,
  token: FakeToken | null | undefined,
  isPush: boolean,
): GitRight {
  if (token === undefined) return 'login-needed';
  if (token === null) return repository === undefined || repository.isPrivate || isPush ? 'login-needed' : 'read';
  return repository === undefined ? 'hidden' : (token.contents ?? token.rights);
}

/** GitHub reports most failures of GraphQL with the status 200, and some with nothing but a message. */
const graphqlFailure = ({ status, message = 'As planned', kind }: PlannedAnswer): Answer =>
  status === 200 ? { status, body: { data: null, errors: [{ type: kind, message }] } } : refusal(status, message);

const only = ({ headers }: PlannedAnswer): Pick<Answer, 'headers'> => (headers === undefined ? {} : { headers });

const asFields = (body: unknown): Readonly<Record<string, unknown>> =>
  typeof body === 'object' && body !== null && !Array.isArray(body) ? { ...body } : {};

/** Undefined if there is no body. */
const bodyOf = (request: IncomingMessage): Promise<unknown> =>
  ['0', undefined].includes(request.headers['content-length']) && request.headers['transfer-encoding'] === undefined
    ? Promise.resolve(undefined)
    : json(request);

import { z } from 'zod';
import { enforceLimit } from '../../base/evidence-limits.ts';
import { oneLine } from '../../base/lines.ts';
import { ForgeError, nullIfNotFound } from '../errors.ts';
import type { Answer, ApiRequest, Query } from '../http/api.ts';
import type { RepositoryName } from '../names.ts';
import { Absences } from './api/absences.ts';
import { type GitHubApi, type GitHubSettings, graphqlPath } from './api/api.ts';
import type { GraphqlQuery } from './queries.ts';

export const pageSize = 100;

/** `key` names the field that holds the items, if the answer is not itself the list. */
type ListOptions = Pick<ApiRequest, 'headers'> & { readonly key?: string };

/** Sends the requests about one repository, and validates the answers. A `path` follows `/repos/OWNER/NAME`. */
export class RepositoryClient {
  readonly api: GitHubApi;
  readonly settings: GitHubSettings;
  readonly repository: RepositoryName;
  readonly now: () => number;
  /** What every `path` follows. */
  readonly root: string;
  readonly absences: Absences;
  /** By path, identifies the first page that `listRecent` has read last. An empty list keeps its ETag at a rename. */
  readonly listVersions = new Map<string, string>();

  constructor(api: GitHubApi, repository: RepositoryName) {
    this.api = api;
    this.settings = api.settings;
    this.repository = repository;
    this.now = api.now;
    this.root = `/repos/${encodeURIComponent(repository.owner)}/${encodeURIComponent(repository.name)}`;
    this.absences = new Absences(api.settings.login, this.root, api.now);
  }

  read(
    path: string,
    request: Pick<ApiRequest, 'query' | 'headers' | 'isFile' | 'isOftenAbsent'> = {},
  ): Promise<Answer> {
    return this.api.send({ ...request, method: 'GET', path: `${this.root}${path}`, about: this.repository });
  }

  write(method: ApiRequest['method'], path: string, body?: object): Promise<Answer> {
    return this.api.send({ method, path: `${this.root}${path}`, body, about: this.repository });
  }

  async get<T>(schema: z.ZodType<T>, path: string, query: Query = {}): Promise<T> {
    return this.api.parse(schema, await this.read(path, { query }));
  }

  /** Returns null after a single 404. See `isOftenAbsent`. */
  async findOftenAbsent<T>(schema: z.ZodType<T>, path: string, query: Query = {}): Promise<T | null> {
    const answer = await nullIfNotFound(this.read(path, { query, isOftenAbsent: true }));
    return answer && this.api.parse(schema, answer);
  }

  async post<T>(schema: z.ZodType<T>, path: string, body: object): Promise<T> {
    return this.api.parse(schema, await this.write('POST', path, body));
  }

  /** Reads a list to its end, or until the items so far are enough. */
  async list<T>(
    item: z.ZodType<T>,
    path: string,
    query: Query = {},
    { isEnough, ...options }: ListOptions & { isEnough?(items: readonly T[]): boolean } = {},
  ): Promise<readonly T[]> {
    const items: T[] = [];
    for await (const page of this.#pages(path, query, options)) {
      enforceLimit('forgeList', items.push(...this.api.parse(z.array(item), page)), path);
      if (isEnough?.(items)) break;
    }
    return items;
  }

  /** Reads a list that is sorted newest first, as far as its items are recent. Returns them oldest first. */
  async listRecent<T>(
    schema: z.ZodType<T>,
    path: string,
    query: Query,
    isRecent: (item: T) => boolean,
    maxPages = Number.POSITIVE_INFINITY,
  ): Promise<readonly T[]> {
    const recent: T[] = [];
    let pageCount = 0;
    for await (const page of this.#pages(path, { ...query, page: 1 })) {
      pageCount += 1;
      if (pageCount === 1) this.listVersions.set(path, [page.headers.get('etag'), page.isRedirected].join());
      // A malformed item must not hide the others. But if none fits, the user must hear of it.
      const items = page.data.flatMap((item) => schema.safeParse(item).data ?? []);
      if (items.length === 0) this.api.parse(z.array(schema), page);
      recent.push(...items.filter(isRecent));
      if (pageCount >= maxPages || !items.every(isRecent)) break;
    }
    return recent.reverse();
  }

  async *#pages(path: string, firstQuery: Query, { key, ...request }: ListOptions = {}) {
    const listSchema = z.array(z.unknown());
    const schema = key === undefined ? listSchema : z.object({ [key]: listSchema }).transform((one) => one[key] ?? []);
    let query: Query | null = { ...firstQuery, per_page: pageSize };
    while (query !== null) {
      const answer = await this.read(path, { ...request, query });
      const data = this.api.parse(schema, answer);
      yield { ...answer, data };
      query = findNextQuery(query, answer, data.length);
    }
  }

  async query<T>({ text, schema, ...query }: GraphqlQuery<T>, variables: object = {}): Promise<T> {
    const about = this.repository;
    const body = { query: text, variables: { ...about, ...variables } };
    const send = async () => {
      // Our mutations are idempotent.
      const answer = await this.api.send({ method: 'POST', path: graphqlPath, body, about, isRepeatable: true });
      const { data, errors } = this.api.parse(graphqlAnswerSchema, answer);
      const isUsable = query.isPartial && schema.safeParse(data).success;
      return { ...answer, data, error: isUsable ? undefined : errors?.[0] };
    };
    const first = await send();
    // GraphQL's 403 and 404 have the status 200, so the HTTP layer has not repeated the request.
    const answer = mayBeMistake(first.error) ? await send() : first;
    const isConfirmed =
      !query.needsConfirmedRefusal || this.api.acceptGraphqlAnswer(answer, mayBeMistake(answer.error));
    if (answer.error === undefined) return this.api.parse(schema, answer);
    throw isConfirmed
      ? toForgeError(answer.error, query)
      : new ForgeError('unconfirmed', query.problem, query.fix, 200);
  }
}

/** Takes only the query from the link, which may be a cursor. Returns null after the last page. */
function findNextQuery(query: Query, { headers, isCached }: Answer, itemCount: number): Query | null {
  const [, link = ''] = /<([^>]+)>; *rel="next"/.exec(headers.get('link') ?? '') ?? [];
  const next = URL.parse(link);
  if (next !== null) return Object.fromEntries(next.searchParams);
  // The ETag covers only the body. It does not change when a full page gets a following one.
  return isCached && itemCount === pageSize ? { ...query, page: Number(query.page ?? 1) + 1 } : null;
}

const graphqlErrorSchema = z.object({
  type: z.string().optional(),
  locations: z.unknown().optional(),
  message: z.string(),
});
const graphqlAnswerSchema = z.object({ data: z.unknown().optional(), errors: z.array(graphqlErrorSchema).nullish() });

const mayBeMistake = (error: z.infer<typeof graphqlErrorSchema> | undefined): boolean =>
  error?.type === 'FORBIDDEN' || error?.type === 'NOT_FOUND';

const refusalTypes = ['FORBIDDEN', 'INSUFFICIENT_SCOPES', 'UNPROCESSABLE', 'STALE_DATA'];

/** GraphQL errors arrive with HTTP status 200. */
function toForgeError(
  { type, locations, message: said }: z.infer<typeof graphqlErrorSchema>,
  { problem, fix }: Pick<GraphqlQuery<unknown>, 'problem' | 'fix'>,
): ForgeError {
  const message = `${problem} (${oneLine(said, 200)})`;
  // The type is `RATE_LIMITED` or `RATE_LIMIT`.
  if (type?.startsWith('RATE_LIMIT')) return new ForgeError('rate-limited', message, 'try again later', 200);
  if (type === 'NOT_FOUND') return new ForgeError('not-found', message, fix, 200);
  // An error without a type points at a part of the query, such as a field that an older server lacks.
  const isRefusal = type === undefined ? locations !== undefined : refusalTypes.includes(type);
  // GitHub does not document its types, so any other one, such as `SERVICE_UNAVAILABLE`, proves nothing.
  return isRefusal
    ? new ForgeError('forbidden', message, fix, 200)
    : new ForgeError('network', message, 'try again later', 200);
}

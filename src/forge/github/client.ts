import { z } from 'zod';
import { oneLine } from '../../base/lines.ts';
import { ForgeError } from '../errors.ts';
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

  read(path: string, request: Pick<ApiRequest, 'query' | 'headers' | 'isFile'> = {}): Promise<Answer> {
    return this.api.send({ ...request, method: 'GET', path: `${this.root}${path}`, about: this.repository });
  }

  write(method: ApiRequest['method'], path: string, body?: object): Promise<Answer> {
    return this.api.send({ method, path: `${this.root}${path}`, body, about: this.repository });
  }

  async get<T>(schema: z.ZodType<T>, path: string, query: Query = {}): Promise<T> {
    return this.api.parse(schema, await this.read(path, { query }));
  }

  async post<T>(schema: z.ZodType<T>, path: string, body: object): Promise<T> {
    return this.api.parse(schema, await this.write('POST', path, body));
  }

  /** Reads all pages of a list. */
  async list<T>(item: z.ZodType<T>, path: string, query: Query = {}, options: ListOptions = {}): Promise<readonly T[]> {
    const items: T[] = [];
    for await (const page of this.#pages(path, query, options)) items.push(...this.api.parse(z.array(item), page));
    return items;
  }

  /** Reads a list until `count` of its items match, and returns those. */
  async listMatching<T>(
    item: z.ZodType<T>,
    path: string,
    query: Query,
    { isMatch, count, maxPages }: { isMatch(item: T): boolean; readonly count: number; readonly maxPages: number },
  ): Promise<readonly T[]> {
    const matches: T[] = [];
    let pageCount = 0;
    for await (const page of this.#pages(path, query)) {
      matches.push(...this.api.parse(z.array(item), page).filter(isMatch));
      pageCount += 1;
      if (matches.length >= count || pageCount >= maxPages) break;
    }
    return matches.slice(0, count);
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
    // Our mutations are idempotent.
    const answer = await this.api.send({ method: 'POST', path: graphqlPath, body, about, isRepeatable: true });
    const { data, errors } = this.api.parse(graphqlAnswerSchema, answer);
    const [error] = errors ?? [];
    if (error !== undefined && !(query.isPartial && schema.safeParse(data).success)) throw toForgeError(error, query);
    return this.api.parse(schema, { ...answer, data });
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

/** GraphQL errors arrive with HTTP status 200. */
function toForgeError(
  { type, locations, message: said }: z.infer<typeof graphqlErrorSchema>,
  { problem, fix }: Pick<GraphqlQuery<unknown>, 'problem' | 'fix'>,
): ForgeError {
  const message = `${problem} (${oneLine(said, 200)})`;
  // An error with no type and no query location is an internal GitHub failure.
  if (type === undefined && locations === undefined) return new ForgeError('network', message, 'try again later', 200);
  // The type is `RATE_LIMITED` or `RATE_LIMIT`.
  if (type?.startsWith('RATE_LIMIT')) return new ForgeError('rate-limited', message, 'try again later', 200);
  return new ForgeError(type === 'NOT_FOUND' ? 'not-found' : 'forbidden', message, fix, 200);
}

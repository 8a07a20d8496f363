import type { Octokit } from '@octokit/rest';
import { z } from 'zod';
import { oneLine } from '../../base/lines.ts';
import { ForgeError } from '../errors.ts';
import type { RepositoryName } from '../names.ts';
import { parseResponse } from './api/http.ts';
import type { GitHubSettings } from './api/settings.ts';
import type { GraphqlQuery } from './queries.ts';

export const pageSize = 100;

type Params = Readonly<Record<string, unknown>>;

/**
 * Sends the requests about one repository, and validates the answers. A `path` follows `/repos/OWNER/NAME`. Text goes
 * into it only through a placeholder such as `{branch}`, which Octokit escapes.
 */
export class RepositoryClient {
  readonly octokit: Octokit;
  readonly settings: GitHubSettings;
  readonly repository: RepositoryName;
  readonly now: () => number;
  /** By path, the ETag of the first page that `listRecent` has read last. */
  readonly etags = new Map<string, string | undefined>();

  constructor(octokit: Octokit, settings: GitHubSettings, repository: RepositoryName, now: () => number) {
    this.octokit = octokit;
    this.settings = settings;
    this.repository = repository;
    this.now = now;
  }

  send(method: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE', path: string, params: Params = {}) {
    const { owner, name: repo } = this.repository;
    return this.octokit.request(`${method} /repos/{owner}/{repo}${path}`, { owner, repo, ...params });
  }

  async get<T>(schema: z.ZodType<T>, path: string, params: Params = {}): Promise<T> {
    return parseResponse(schema, (await this.send('GET', path, params)).data);
  }

  async post<T>(schema: z.ZodType<T>, path: string, params: Params): Promise<T> {
    return parseResponse(schema, (await this.send('POST', path, params)).data);
  }

  /** Reads all pages of a list. */
  async list<T>(schema: z.ZodType<T>, path: string, params: Params = {}): Promise<readonly T[]> {
    const { owner, name: repo } = this.repository;
    const route: string = `GET /repos/{owner}/{repo}${path}`;
    return parseResponse(
      z.array(schema),
      await this.octokit.paginate(route, { owner, repo, per_page: pageSize, ...params }),
    );
  }

  /** Reads a list that is sorted newest first, as far as its items are recent. Returns them oldest first. */
  async listRecent<T>(
    schema: z.ZodType<T>,
    path: string,
    params: Params,
    isRecent: (item: T) => boolean,
    maxPages = Number.POSITIVE_INFINITY,
  ): Promise<readonly T[]> {
    const recent: T[] = [];
    for (let page = 1; page <= maxPages; page += 1) {
      const { data, headers } = await this.send('GET', path, { ...params, page, per_page: pageSize });
      if (page === 1) this.etags.set(path, headers.etag);
      // A malformed item must not hide the others.
      const items = parseResponse(z.array(z.unknown()), data).flatMap((item) => schema.safeParse(item).data ?? []);
      recent.push(...items.filter(isRecent));
      if (!headers.link?.includes('rel="next"') || !items.every(isRecent)) break;
    }
    return recent.reverse();
  }

  async query<T>(query: GraphqlQuery<T>, variables: Params = {}): Promise<T> {
    const { owner, name } = this.repository;
    const response = await this.octokit.graphql(query.text, { owner, name, ...variables }).catch((error) => {
      if (query.isPartial && query.schema.safeParse(error?.data).success) return error.data;
      throw toForgeError(error, query);
    });
    return parseResponse(query.schema, response);
  }
}

const graphqlErrorsSchema = z.object({
  errors: z.array(z.object({ type: z.string().optional(), locations: z.unknown().optional(), message: z.string() })),
});

/** Converts GraphQL errors, which arrive with HTTP status 200, to a ForgeError. */
function toForgeError(error: unknown, { problem, fix }: GraphqlQuery<unknown>): unknown {
  const [firstError] = graphqlErrorsSchema.safeParse(error).data?.errors ?? [];
  if (firstError === undefined) return error;
  const message = `${problem} (${oneLine(firstError.message, 200)})`;
  // An error with no type and no query location is an internal GitHub failure.
  if (firstError.type === undefined && firstError.locations === undefined)
    return new ForgeError('network', message, 'try again later', 200);
  // The type is `RATE_LIMITED` or `RATE_LIMIT`.
  if (firstError.type?.startsWith('RATE_LIMIT')) return new ForgeError('rate-limited', message, 'try again later', 200);
  return new ForgeError(firstError.type === 'NOT_FOUND' ? 'not-found' : 'forbidden', message, fix, 200);
}

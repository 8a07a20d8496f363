import type { Octokit } from '@octokit/rest';
import { z } from 'zod';
import { formatLocalTime } from '../../base/console-text.ts';
import type { WallMs } from '../../protocol/values/ids.ts';
import type { Watch } from '../../protocol/watch.ts';
import { fetchIssueEvents } from '../../watch/intake/backlog.ts';
import { ForgeError } from '../errors.ts';
import { answerMarker } from '../text/marker.ts';
import { installEtagCache } from './api/etag-cache.ts';
import type { RepositoryName } from './api/github.ts';
import { createOctokit } from './api/github-http.ts';
import { IssueClient } from './api/issue-client.ts';
import { type Quota, quotasOf, type RateLimit } from './api/quota.ts';
import { nullIfNotFound, parseResponse } from './api/responses.ts';
import type { GitHubSettings } from './api/settings.ts';
import { fetchPermission, type Permission, requireWriteAccess } from './api/writers.ts';
import { BlockedIssueClient } from './issues/dependencies.ts';
import {
  commentSchema,
  type IssueEvent,
  type ListedEvent,
  listedEventSchema,
  type WatchedComment,
} from './issues/events.ts';
import type { FeedSource, Page } from './issues/feed.ts';
import { findIssueRepository, wasClosedByMeshPull } from './issues/issue-status.ts';
import { PullClient } from './reviews.ts';

const pageSize = 100;

const repositorySchema = z.object({ id: z.int(), name: z.string(), owner: z.object({ login: z.string() }) });

/** A repository's id and current name. */
export type ResolvedRepository = RepositoryName & { readonly id: number };

/** GitHub client for watching repositories. All requests throw ForgeError on failure. */
export class WatchClient {
  readonly #octokit: Octokit;
  readonly #quota: Quota;
  readonly #now: () => WallMs;
  /** Clients for pull requests and for blocked issues. Both share this client's rate limit. */
  readonly pulls: PullClient;
  readonly blockedIssues: BlockedIssueClient;

  constructor(settings: GitHubSettings, now: () => WallMs, signal?: AbortSignal) {
    this.#now = now;
    this.#quota = quotasOf(settings.login).rest;
    // Do not retry failed requests: the next poll follows soon.
    this.#octokit = createOctokit(settings, { retryDelaysMs: [], signal, now });
    this.pulls = new PullClient(this.#octokit, now, quotasOf(settings.login).graphql);
    this.blockedIssues = new BlockedIssueClient(this.#octokit, now);
    this.#octokit.hook.before('request', () => this.requireQuota());
    installEtagCache(this.#octokit);
  }

  get rateLimit(): RateLimit | null {
    return this.#quota.latestRateLimit;
  }

  /** @throws ForgeError if the rate limit is exhausted, or if the remaining requests are reserved for the user. */
  requireQuota(): void {
    const now = this.#now();
    const nextPollAt = this.#quota.nextPollAt(now);
    if (nextPollAt <= now) return;
    const isExhausted = this.#quota.blockedUntil >= nextPollAt;
    const message = isExhausted
      ? "GitHub's rate limit is used up"
      : 'the rest of the GitHub rate limit is reserved for you';
    throw new ForgeError(
      'rate-limited',
      message,
      `watching continues at ${formatLocalTime(new Date(nextPollAt).toISOString())}`,
      null,
    );
  }

  /** Returns the earliest time at which the next request may be sent. */
  nextRequestAt(): WallMs {
    return this.#quota.nextPollAt(this.#now());
  }

  /**
   * Looks up the repository, even after a rename. Also checks that this PC's GitHub login has write access, which
   * GitHub requires for reading other users' permissions.
   */
  async resolveRepository({ id, ...watchedName }: Pick<Watch, 'owner' | 'name' | 'id'>): Promise<ResolvedRepository> {
    const byName = await this.#fetchRepository(`GET /repos/${watchedName.owner}/${watchedName.name}`, watchedName);
    const repository = id === undefined || byName.id === id ? byName : await this.#fetchById(watchedName, id);
    await requireWriteAccess(this.#octokit, repository);
    return repository;
  }

  /** Looks up the watched repository by id. Used when another repository has taken over its name. */
  async #fetchById(watchedName: RepositoryName, id: number): Promise<ResolvedRepository> {
    const repository = await nullIfNotFound(this.#fetchRepository(`GET /repositories/${id}`, watchedName));
    if (repository !== null) return repository;
    const slug = `${watchedName.owner}/${watchedName.name}`;
    const message = `${slug} is another repository now, and the watched one is gone`;
    throw new ForgeError('not-found', message, `to watch the new one, run \`peer watch --repo ${slug}\``, 404);
  }

  /**
   * Fetches the repository at `route`. `repositoryName` selects the credentials, because the route may contain only an
   * id.
   */
  async #fetchRepository(route: string, repositoryName: RepositoryName): Promise<ResolvedRepository> {
    const repository = parseResponse(
      repositorySchema,
      (await this.#octokit.request(route, { request: { about: repositoryName } })).data,
    );
    return { owner: repository.owner.login, name: repository.name, id: repository.id };
  }

  fetchPermission(repository: RepositoryName, login: string): Promise<Permission> {
    return fetchPermission(this.#octokit, repository, login);
  }

  issueEventSource({ owner, name }: RepositoryName): FeedSource<ListedEvent> {
    const list = this.#octokit.rest.issues.listEventsForRepo;
    return {
      fetchPage: (page, etag) =>
        parsePage(listedEventSchema, list({ owner, repo: name, page, per_page: pageSize, headers: ifNoneMatch(etag) })),
      timeOf: (event) => event.created_at,
      idOf: ({ id }) => `${id}`,
    };
  }

  /** Fetches the events of a single issue, oldest first. */
  fetchIssueEvents(repository: RepositoryName, issue: number): Promise<readonly IssueEvent[]> {
    return fetchIssueEvents(this.#octokit, repository, issue);
  }

  commentSource({ owner, name }: RepositoryName): FeedSource<WatchedComment> {
    const list = this.#octokit.rest.issues.listCommentsForRepo;
    const order = { sort: 'updated', direction: 'desc', per_page: pageSize } as const;
    return {
      fetchPage: (page, etag) =>
        parsePage(commentSchema, list({ owner, repo: name, ...order, page, headers: ifNoneMatch(etag) })),
      timeOf: (comment) => comment.updated_at,
      idOf: ({ id, updated_at }) => `${id} ${updated_at}`,
    };
  }

  /** Whether the issue was closed by merging a pull request that the mesh opened for it. */
  isSolved(repository: RepositoryName, issue: number, pulls: readonly number[]): Promise<boolean> {
    return wasClosedByMeshPull(this.#octokit, repository, issue, pulls);
  }

  findIssueRepository(repository: RepositoryName, issue: number): Promise<RepositoryName | null> {
    return findIssueRepository(this.#octokit, repository, issue);
  }

  /** Replies to a comment, unless a PC of the mesh has already replied. */
  async replyOnce(
    repository: RepositoryName,
    target: { readonly issue: number; readonly comment: number | null },
    text: string,
  ): Promise<void> {
    const marker = answerMarker(target.comment ?? target.issue);
    await new IssueClient(this.#octokit, repository).postMissingComments(target.issue, [
      { marker, body: `${marker}\n${text}` },
    ]);
  }

  /** Adds a reaction to the comment, or to the issue if `comment` is null. Idempotent per login. */
  async react(
    { owner, name }: RepositoryName,
    target: { readonly issue: number; readonly comment: number | null },
    content: 'eyes' | 'confused',
  ): Promise<void> {
    const { reactions } = this.#octokit.rest;
    const params = { owner, repo: name, content };
    if (target.comment === null) await reactions.createForIssue({ ...params, issue_number: target.issue });
    else await reactions.createForIssueComment({ ...params, comment_id: target.comment });
  }
}

const ifNoneMatch = (etag: string | null): Record<string, string> => (etag === null ? {} : { 'if-none-match': etag });

interface ListResponse {
  readonly data: unknown;
  readonly headers: { readonly etag?: string | undefined; readonly link?: string | undefined };
}

/**
 * Awaits and parses a page. Returns null if the page is unchanged (304). Skips malformed items, so that they do not
 * hide the valid items.
 */
async function parsePage<Item>(schema: z.ZodType<Item>, request: Promise<ListResponse>): Promise<Page<Item> | null> {
  try {
    const { data, headers } = await request;
    const items = parseResponse(z.array(z.unknown()), data);
    return {
      items: items.flatMap((item) => schema.safeParse(item).data ?? []),
      etag: headers.etag ?? null,
      hasNext: headers.link?.includes('rel="next"') === true,
    };
  } catch (error) {
    if (error instanceof ForgeError && error.status === 304) return null;
    throw error;
  }
}

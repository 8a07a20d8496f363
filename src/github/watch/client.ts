import type { Octokit } from '@octokit/rest';
import { z } from 'zod';
import { localTime } from '../../base/console-text.ts';
import type { WallMs } from '../../protocol/values/ids.ts';
import type { Watch } from '../../protocol/watch.ts';
import { parsed, unlessMissing } from '../api/answers.ts';
import { ForgeError } from '../api/errors.ts';
import type { RepositoryName } from '../api/github.ts';
import { createOctokit } from '../api/github-http.ts';
import { IssueClient } from '../api/issue-client.ts';
import { type Quota, quotasOf, type RateLimit } from '../api/quota.ts';
import type { GitHubSettings } from '../api/settings.ts';
import { keepAnswers } from '../api/unchanged.ts';
import { type Permission, permissionOf, requireWriteAccess } from '../api/writers.ts';
import { BlockedClient } from '../blocked/client.ts';
import { PullClient } from '../follow-up/client.ts';
import { answerMarker } from '../report/marker.ts';
import { eventsOf } from './backlog.ts';
import { commentSchema, type IssueEvent, type ListedEvent, listedEventSchema, type WatchedComment } from './events.ts';
import type { FeedSource, Page } from './feed.ts';
import { homeOf, isSolved } from './presence.ts';

const pageSize = 100;

const repositorySchema = z.object({ id: z.int(), name: z.string(), owner: z.object({ login: z.string() }) });

/** With its present name. */
export type FoundRepository = RepositoryName & { readonly id: number };

/** The requests that watching repositories needs. All throw ForgeError. */
export class WatchClient {
  readonly #octokit: Octokit;
  readonly #quota: Quota;
  readonly #now: () => WallMs;
  /** These share the rate limit of this client. */
  readonly pulls: PullClient;
  readonly blocked: BlockedClient;

  constructor(settings: GitHubSettings, now: () => WallMs, signal?: AbortSignal) {
    this.#now = now;
    this.#quota = quotasOf(settings.login).rest;
    // Failed requests are not repeated, because the next poll comes soon.
    this.#octokit = createOctokit(settings, { pausesMs: [], signal, now });
    this.pulls = new PullClient(this.#octokit, now, quotasOf(settings.login).graphql);
    this.blocked = new BlockedClient(this.#octokit, now);
    this.#octokit.hook.before('request', () => this.requireQuota());
    keepAnswers(this.#octokit);
  }

  get rateLimit(): RateLimit | null {
    return this.#quota.known;
  }

  /** @throws ForgeError while the mesh may not poll. */
  requireQuota(): void {
    const now = this.#now();
    const until = this.#quota.freeAt(now);
    if (until <= now) return;
    const isBlocked = this.#quota.blockedUntil >= until;
    const what = isBlocked ? "GitHub's rate limit is used up" : 'the rest of the GitHub rate limit is reserved for you';
    throw new ForgeError(
      'rate-limited',
      what,
      `watching continues at ${localTime(new Date(until).toISOString())}`,
      null,
    );
  }

  /** When the next request may be sent. */
  freeAt(): WallMs {
    return this.#quota.freeAt(this.#now());
  }

  /**
   * Finds the repository, even if it was renamed, and checks that this login can read it and see who may write to it.
   */
  async find({ id, ...name }: Pick<Watch, 'owner' | 'name' | 'id'>): Promise<FoundRepository> {
    const named = await this.#at(`GET /repos/${name.owner}/${name.name}`, name);
    const found = id === undefined || named.id === id ? named : await this.#renamed(name, id);
    await requireWriteAccess(this.#octokit, found);
    return found;
  }

  /** Another repository has got the name of the watched one, so GitHub finds that only by its id. */
  async #renamed(name: RepositoryName, id: number): Promise<FoundRepository> {
    const found = await unlessMissing(this.#at(`GET /repositories/${id}`, name));
    if (found !== null) return found;
    const slug = `${name.owner}/${name.name}`;
    const what = `${slug} is another repository now, and the watched one is gone`;
    throw new ForgeError('not-found', what, `to watch the new one, run \`peer watch --repo ${slug}\``, 404);
  }

  /** `about` decides which login is used. */
  async #at(route: string, about: RepositoryName): Promise<FoundRepository> {
    const found = parsed(repositorySchema, (await this.#octokit.request(route, { request: { about } })).data);
    return { owner: found.owner.login, name: found.name, id: found.id };
  }

  permission(repository: RepositoryName, login: string): Promise<Permission> {
    return permissionOf(this.#octokit, repository, login);
  }

  issueEvents({ owner, name }: RepositoryName): FeedSource<ListedEvent> {
    const list = this.#octokit.rest.issues.listEventsForRepo;
    return {
      page: (page, etag) =>
        pageOf(listedEventSchema, list({ owner, repo: name, page, per_page: pageSize, headers: ifChanged(etag) })),
      timeOf: (event) => event.created_at,
      idOf: ({ id }) => `${id}`,
    };
  }

  /** What happened to a single issue, oldest first. */
  eventsOf(repository: RepositoryName, issue: number): Promise<readonly IssueEvent[]> {
    return eventsOf(this.#octokit, repository, issue);
  }

  comments({ owner, name }: RepositoryName): FeedSource<WatchedComment> {
    const list = this.#octokit.rest.issues.listCommentsForRepo;
    const order = { sort: 'updated', direction: 'desc', per_page: pageSize } as const;
    return {
      page: (page, etag) =>
        pageOf(commentSchema, list({ owner, repo: name, ...order, page, headers: ifChanged(etag) })),
      timeOf: (comment) => comment.updated_at,
      idOf: ({ id, updated_at }) => `${id} ${updated_at}`,
    };
  }

  isSolved(repository: RepositoryName, issue: number, pulls: readonly number[]): Promise<boolean> {
    return isSolved(this.#octokit, repository, issue, pulls);
  }

  homeOf(repository: RepositoryName, issue: number): Promise<RepositoryName | null> {
    return homeOf(this.#octokit, repository, issue);
  }

  /** Replies to a comment, unless a PC of the mesh has done so. */
  async answer(
    name: RepositoryName,
    to: { readonly issue: number; readonly comment: number | null },
    text: string,
  ): Promise<void> {
    const marker = answerMarker(to.comment ?? to.issue);
    await new IssueClient(this.#octokit, name).commentOnce(to.issue, [{ marker, body: `${marker}\n${text}` }]);
  }

  /** Adds a reaction, unless this login has already added it. */
  async react(
    { owner, name }: RepositoryName,
    to: { readonly issue: number; readonly comment: number | null },
    content: 'eyes' | 'confused',
  ): Promise<void> {
    const { reactions } = this.#octokit.rest;
    const where = { owner, repo: name, content };
    if (to.comment === null) await reactions.createForIssue({ ...where, issue_number: to.issue });
    else await reactions.createForIssueComment({ ...where, comment_id: to.comment });
  }
}

const ifChanged = (etag: string | null): Record<string, string> => (etag === null ? {} : { 'if-none-match': etag });

interface Answer {
  readonly data: unknown;
  readonly headers: { readonly etag?: string | undefined; readonly link?: string | undefined };
}

/** Null if the page has not changed. Leaves out malformed items, so that one of them does not hide the others. */
async function pageOf<Item>(schema: z.ZodType<Item>, asked: Promise<Answer>): Promise<Page<Item> | null> {
  try {
    const { data, headers } = await asked;
    const items = parsed(z.array(z.unknown()), data);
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

import type { Octokit } from '@octokit/rest';
import { z } from 'zod';
import { ForgeError } from '../../errors.ts';
import type { RepositoryName } from '../logins/login.ts';
import { parseResponse } from './responses.ts';

const userSchema = z.object({ login: z.string() }).nullable();

const issueSchema = z.object({
  number: z.int().positive(),
  title: z.string(),
  body: z.string().nullish(),
  html_url: z.string().max(1_000),
  state: z.enum(['open', 'closed']),
  user: userSchema,
  labels: z.array(z.union([z.string(), z.object({ name: z.string().nullish() })])),
  comments: z.int().nonnegative(),
  /** Present if the issue is a pull request. GitHub's API lists pull requests as issues too. */
  pull_request: z.looseObject({}).nullish(),
  parent_issue_url: z.string().nullish(),
  sub_issues_summary: z.object({ total: z.int() }).nullish(),
});
export type Issue = z.infer<typeof issueSchema>;

/** Returns the issue's current repository. `html_url` is up to date even after a transfer or a rename. */
export function repositoryOf({ html_url }: Issue): RepositoryName | null {
  const [, owner, name] = /\/([^/]+)\/([^/]+)\/(?:issues|pull)\/\d+$/.exec(html_url) ?? [];
  return owner === undefined || name === undefined ? null : { owner, name };
}

const commentSchema = z.object({
  id: z.int().positive(),
  body: z.string().nullish(),
  user: userSchema,
  /** The author's relation to the repository, such as `OWNER` or `NONE`. */
  author_association: z.string().optional(),
  created_at: z.string(),
  updated_at: z.string(),
});
export type Comment = z.infer<typeof commentSchema>;

const eventSchema = z.object({ id: z.int(), event: z.string(), actor: userSchema.optional() });
export type ApiIssueEvent = z.infer<typeof eventSchema>;

const pageSize = 100;

/**
 * A client for a repository's issues. GitHub treats a pull request's conversation as an issue too. All methods throw
 * ForgeError.
 */
export class IssueClient {
  readonly #octokit: Octokit;
  readonly #repoParams: { readonly owner: string; readonly repo: string };

  constructor(octokit: Octokit, { owner, name }: RepositoryName) {
    this.#octokit = octokit;
    this.#repoParams = { owner, repo: name };
  }

  async get(number: number): Promise<Issue> {
    const { data } = await this.#octokit.rest.issues.get({ ...this.#repoParams, issue_number: number });
    return parseResponse(issueSchema, data);
  }

  /** Lists an issue's comments, oldest first. */
  async listComments(number: number): Promise<readonly Comment[]> {
    const params = { ...this.#repoParams, issue_number: number, per_page: pageSize };
    return parseResponse(
      z.array(commentSchema),
      await this.#octokit.paginate(this.#octokit.rest.issues.listComments, params),
    );
  }

  /**
   * Returns the comments created or edited since `sinceMs`, grouped by issue number. Reads at most `maxPages` pages.
   */
  async listCommentsSince(sinceMs: number, maxPages: number): Promise<ReadonlyMap<number, readonly Comment[]>> {
    const schema = z.array(commentSchema.extend({ html_url: z.string() }));
    const query = {
      since: new Date(sinceMs).toISOString(),
      sort: 'updated',
      direction: 'desc',
      per_page: pageSize,
    } as const;
    const comments = new Map<number, z.infer<typeof schema>[number]>();
    for (let page = 1, isLastPage = false; !isLastPage && page <= maxPages; page += 1) {
      const { data } = await this.#octokit.rest.issues.listCommentsForRepo({ ...this.#repoParams, ...query, page });
      // Deduplicate by id: an edit during paging moves a comment to the first page, so another comment may be returned
      // twice.
      for (const comment of parseResponse(schema, data)) comments.set(comment.id, comment);
      isLastPage = data.length < pageSize;
    }
    return Map.groupBy(comments.values(), ({ html_url }) => Number(/(\d+)#[^/]*$/.exec(html_url)?.[1]));
  }

  /** Returns the last two pages of an issue's comments, oldest first. */
  async listNewestComments(number: number, commentCount: number): Promise<readonly Comment[]> {
    const lastPage = Math.ceil(commentCount / pageSize);
    const comments: Comment[] = [];
    for (let page = Math.max(1, lastPage - 1); page <= lastPage; page += 1) {
      const params = { ...this.#repoParams, issue_number: number };
      const { data } = await this.#octokit.rest.issues.listComments({ ...params, page, per_page: pageSize });
      comments.push(...parseResponse(z.array(commentSchema), data));
    }
    return comments;
  }

  /**
   * Lists an issue's events, such as `closed`, oldest first. See
   * https://docs.github.com/en/rest/using-the-rest-api/issue-event-types
   */
  async listEvents(number: number): Promise<readonly ApiIssueEvent[]> {
    const params = { ...this.#repoParams, issue_number: number, per_page: pageSize };
    const events = await this.#octokit.paginate(this.#octokit.rest.issues.listEvents, params);
    return parseResponse(z.array(eventSchema), events);
  }

  /** Posts a comment and returns its id. */
  async postComment(number: number, body: string): Promise<number> {
    const { data } = await this.#octokit.rest.issues.createComment({ ...this.#repoParams, issue_number: number, body });
    return parseResponse(commentSchema, data).id;
  }

  /**
   * Posts each comment that the issue does not have yet. A comment counts as posted if any existing comment contains
   * its `marker` text.
   */
  async postMissingComments(
    number: number,
    newComments: readonly { readonly marker: string; readonly body: string }[],
  ): Promise<void> {
    if (newComments.length === 0) return;
    const existingComments = await this.listComments(number);
    for (const { marker, body } of newComments) {
      if (!existingComments.some((comment) => comment.body?.includes(marker))) await this.postComment(number, body);
    }
  }

  async editComment(commentId: number, body: string): Promise<void> {
    await this.#octokit.rest.issues.updateComment({ ...this.#repoParams, comment_id: commentId, body });
  }

  async deleteComment(commentId: number): Promise<void> {
    await this.#octokit.rest.issues.deleteComment({ ...this.#repoParams, comment_id: commentId });
  }

  /** Adds labels, which GitHub creates if necessary. Returns false if the token lacks permission. */
  async addLabels(number: number, labels: readonly string[]): Promise<boolean> {
    if (labels.length === 0) return true;
    try {
      await this.#octokit.rest.issues.addLabels({ ...this.#repoParams, issue_number: number, labels: [...labels] });
      return true;
    } catch (error) {
      if (error instanceof ForgeError && ['forbidden', 'not-found', 'invalid'].includes(error.code)) return false;
      throw error;
    }
  }
}

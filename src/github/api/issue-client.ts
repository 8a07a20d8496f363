import type { Octokit } from '@octokit/rest';
import { z } from 'zod';
import type { RepositoryName } from '../logins/login.ts';
import { parsed } from './answers.ts';
import { ForgeError } from './errors.ts';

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
  /** GitHub's API lists pull requests as issues too. */
  pull_request: z.looseObject({}).nullish(),
  parent_issue_url: z.string().nullish(),
  sub_issues_summary: z.object({ total: z.int() }).nullish(),
});
export type Issue = z.infer<typeof issueSchema>;

/** GitHub returns the current address of an issue, even if the issue was moved or its repository renamed. */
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

/** The issues of a repository. For GitHub, a pull request's conversation is one too. All methods throw ForgeError. */
export class IssueClient {
  readonly #octokit: Octokit;
  readonly #where: { readonly owner: string; readonly repo: string };

  constructor(octokit: Octokit, { owner, name }: RepositoryName) {
    this.#octokit = octokit;
    this.#where = { owner, repo: name };
  }

  async get(number: number): Promise<Issue> {
    const { data } = await this.#octokit.rest.issues.get({ ...this.#where, issue_number: number });
    return parsed(issueSchema, data);
  }

  /** Oldest first. */
  async comments(number: number): Promise<readonly Comment[]> {
    const asked = { ...this.#where, issue_number: number, per_page: pageSize };
    return parsed(z.array(commentSchema), await this.#octokit.paginate(this.#octokit.rest.issues.listComments, asked));
  }

  /** By issue: the comments that were written or edited since that time, as far as so many pages have them. */
  async commentsSince(sinceMs: number, mostPages: number): Promise<ReadonlyMap<number, readonly Comment[]>> {
    const schema = z.array(commentSchema.extend({ html_url: z.string() }));
    const query = {
      since: new Date(sinceMs).toISOString(),
      sort: 'updated',
      direction: 'desc',
      per_page: pageSize,
    } as const;
    const comments = new Map<number, z.infer<typeof schema>[number]>();
    for (let page = 1, isLast = false; !isLast && page <= mostPages; page += 1) {
      const { data } = await this.#octokit.rest.issues.listCommentsForRepo({ ...this.#where, ...query, page });
      // An edit moves a comment to the first page, so another one may be listed twice.
      for (const comment of parsed(schema, data)) comments.set(comment.id, comment);
      isLast = data.length < pageSize;
    }
    return Map.groupBy(comments.values(), ({ html_url }) => Number(/(\d+)#[^/]*$/.exec(html_url)?.[1]));
  }

  /** The comments of the last two pages, oldest first. `total` is how many there are. */
  async newestComments(number: number, total: number): Promise<readonly Comment[]> {
    const lastPage = Math.ceil(total / pageSize);
    const comments: Comment[] = [];
    for (let page = Math.max(1, lastPage - 1); page <= lastPage; page += 1) {
      const about = { ...this.#where, issue_number: number };
      const { data } = await this.#octokit.rest.issues.listComments({ ...about, page, per_page: pageSize });
      comments.push(...parsed(z.array(commentSchema), data));
    }
    return comments;
  }

  /** What has happened to it, such as `closed`, oldest first. See https://docs.github.com/en/rest/using-the-rest-api/issue-event-types */
  async events(number: number): Promise<readonly ApiIssueEvent[]> {
    const asked = { ...this.#where, issue_number: number, per_page: pageSize };
    const events = await this.#octokit.paginate(this.#octokit.rest.issues.listEvents, asked);
    return parsed(z.array(eventSchema), events);
  }

  /** Returns its id. */
  async comment(number: number, body: string): Promise<number> {
    const { data } = await this.#octokit.rest.issues.createComment({ ...this.#where, issue_number: number, body });
    return parsed(commentSchema, data).id;
  }

  /** Writes these comments, except for those whose marker is there already. */
  async commentOnce(
    number: number,
    said: readonly { readonly marker: string; readonly body: string }[],
  ): Promise<void> {
    if (said.length === 0) return;
    const known = await this.comments(number);
    for (const { marker, body } of said) {
      if (!known.some((one) => one.body?.includes(marker))) await this.comment(number, body);
    }
  }

  async edit(comment: number, body: string): Promise<void> {
    await this.#octokit.rest.issues.updateComment({ ...this.#where, comment_id: comment, body });
  }

  async remove(comment: number): Promise<void> {
    await this.#octokit.rest.issues.deleteComment({ ...this.#where, comment_id: comment });
  }

  /** GitHub creates labels that the repository lacks. Returns false if the login may not add them. */
  async addLabels(number: number, labels: readonly string[]): Promise<boolean> {
    if (labels.length === 0) return true;
    try {
      await this.#octokit.rest.issues.addLabels({ ...this.#where, issue_number: number, labels: [...labels] });
      return true;
    } catch (error) {
      if (error instanceof ForgeError && ['forbidden', 'not-found', 'invalid'].includes(error.code)) return false;
      throw error;
    }
  }
}

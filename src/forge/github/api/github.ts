import type { Octokit } from '@octokit/rest';
import { z } from 'zod';
import { commitIdSchema } from '../../../protocol/values/ids.ts';
import type { RepositoryName } from '../logins/login.ts';
import { createOctokit, type GitHubRetryOptions } from './github-http.ts';
import { runGraphql } from './graphql.ts';
import { IssueClient } from './issue-client.ts';
import { nullIfNotFound, parseResponse } from './responses.ts';
import type { GitHubSettings } from './settings.ts';

export type { RepositoryName } from '../logins/login.ts';

const repositorySchema = z.object({
  name: z.string(),
  owner: z.object({ login: z.string() }),
  default_branch: z.string(),
  private: z.boolean(),
  archived: z.boolean().optional(),
  has_pull_requests: z.boolean().optional(),
  permissions: z.object({ push: z.boolean() }).optional(),
  /** The repository that this one is a fork of. */
  parent: z.object({ full_name: z.string() }).optional(),
});
export type GitHubRepositoryInfo = z.infer<typeof repositorySchema>;

const pullSchema = z.object({
  number: z.int().positive(),
  html_url: z.string().max(1_000),
  title: z.string(),
  state: z.enum(['open', 'closed']),
  merged_at: z.string().nullish(),
  head: z.object({ ref: z.string(), sha: commitIdSchema, repo: z.object({ id: z.int() }).nullish() }),
  base: z.object({ ref: z.string(), repo: z.object({ id: z.int() }) }),
});
export type Pull = z.infer<typeof pullSchema>;

const reviewCommentSchema = z.object({
  id: z.int().positive(),
  body: z.string(),
  /** The id of the thread's first comment. Absent in the first comment itself. */
  in_reply_to_id: z.int().positive().optional(),
});
export type ReviewComment = z.infer<typeof reviewCommentSchema>;

const pullCommitSchema = z.object({ commit: z.object({ message: z.string() }) });

const markReadyMutation = {
  query:
    'mutation ($id: ID!) { markPullRequestReadyForReview(input: { pullRequestId: $id }) { pullRequest { isDraft } } }',
  schema: z.unknown(),
  problem: 'GitHub does not mark the pull request as ready',
  fix: 'let the token write pull requests',
};

const templatesQuery = {
  query: `query Templates($owner: String!, $name: String!) {
    repository(owner: $owner, name: $name) { pullRequestTemplates { filename body } }
  }`,
  schema: z
    .object({
      repository: z.object({
        pullRequestTemplates: z
          .array(z.object({ filename: z.string().nullable(), body: z.string().nullable() }))
          .nullable(),
      }),
    })
    .transform(({ repository }) => repository.pullRequestTemplates ?? []),
  problem: 'GitHub does not show the templates for pull requests',
  fix: 'let the token read contents',
};

export interface NewPull {
  /** The name of the branch with the changes. */
  readonly head: string;
  /** The name of the branch to merge into. */
  readonly base: string;
  readonly title: string;
  readonly body: string;
  readonly draft: boolean;
}

/** GitHub returns an array for a folder, and an object for a file, symlink or submodule. */
const contentSchema = z.union([z.array(z.unknown()), z.object({ type: z.string() })]);

const pageSize = 100;

/** A client for the GitHub API calls that the mesh needs. Validates all responses. All methods throw ForgeError. */
export class GitHub {
  readonly settings: GitHubSettings;
  readonly octokit: Octokit;

  constructor(settings: GitHubSettings, retryOptions: GitHubRetryOptions = {}) {
    this.settings = settings;
    this.octokit = createOctokit(settings, retryOptions);
  }

  /** Returns the user name of the token's owner, or `<slug>[bot]` for a GitHub App. */
  async fetchLoginName(): Promise<string> {
    if (this.settings.login.type === 'app') {
      const { data } = await this.octokit.rest.apps.getAuthenticated();
      return `${parseResponse(z.object({ slug: z.string() }), data).slug}[bot]`;
    }
    const { data } = await this.octokit.rest.users.getAuthenticated();
    return parseResponse(z.object({ login: z.string() }), data).login;
  }

  /** Fetches a repository. Follows renames, so the result has the current name. */
  async fetchRepository({ owner, name }: RepositoryName): Promise<GitHubRepositoryInfo> {
    const { data } = await this.octokit.rest.repos.get({ owner, repo: name });
    return parseResponse(repositorySchema, data);
  }

  async hasBranch({ owner, name }: RepositoryName, branch: string): Promise<boolean> {
    const request = this.octokit.rest.git.getRef({ owner, repo: name, ref: `heads/${branch}` });
    return (await nullIfNotFound(request)) !== null;
  }

  /** Returns a branch's current name, following renames. Returns null if there is no such branch. */
  async currentBranchName({ owner, name }: RepositoryName, branch: string): Promise<string | null> {
    const response = await nullIfNotFound(this.octokit.rest.repos.getBranch({ owner, repo: name, branch }));
    return response && parseResponse(z.object({ name: z.string() }), response.data).name;
  }

  /**
   * Returns the type of the entry at `path`, or null if the path does not exist. `link` means a symlink or a submodule.
   * A null `branch` means the default branch.
   */
  async entryTypeAt(
    { owner, name }: RepositoryName,
    path: string,
    branch: string | null,
  ): Promise<'folder' | 'file' | 'link' | null> {
    const ref = branch === null ? {} : { ref: branch };
    const response = await nullIfNotFound(this.octokit.rest.repos.getContent({ owner, repo: name, path, ...ref }));
    if (response === null) return null;
    const content = parseResponse(contentSchema, response.data);
    if (Array.isArray(content)) return 'folder';
    return content.type === 'file' ? 'file' : 'link';
  }

  /** Returns null if the number is not that of a pull request. */
  async fetchPull({ owner, name }: RepositoryName, number: number): Promise<Pull | null> {
    const response = await nullIfNotFound(this.octokit.rest.pulls.get({ owner, repo: name, pull_number: number }));
    return response && parseResponse(pullSchema, response.data);
  }

  /** Lists all pull requests from this branch, whether open, closed or merged, newest first. */
  async listPullsFromBranch({ owner, name }: RepositoryName, branch: string): Promise<readonly Pull[]> {
    const head = `${owner}:${branch}`;
    const query = { owner, repo: name, head, state: 'all', per_page: pageSize } as const;
    const data = await this.octokit.paginate(this.octokit.rest.pulls.list, query);
    // Filter again: if GitHub cannot parse `head`, it ignores the filter and lists every pull request.
    return parseResponse(z.array(pullSchema), data)
      .filter((pull) => pull.head.ref === branch && pull.head.repo?.id === pull.base.repo.id)
      .sort((a, b) => b.number - a.number);
  }

  /** Whether at least two of the branch's last closed pull requests were merged. One may be a stacked branch. */
  async hasMergedPullsInto({ owner, name }: RepositoryName, base: string): Promise<boolean> {
    const { data } = await this.octokit.rest.pulls.list({ owner, repo: name, base, state: 'closed', per_page: 10 });
    const pulls = parseResponse(z.array(pullSchema), data);
    return pulls.filter((pull) => pull.base.ref === base && pullStateOf(pull) === 'merged').length >= 2;
  }

  /** Returns the messages of a pull request's first 250 commits, oldest first. Returns an empty list on a 404. */
  async listCommitMessages({ owner, name }: RepositoryName, pullNumber: number): Promise<readonly string[]> {
    const query = { owner, repo: name, pull_number: pullNumber, per_page: pageSize };
    const data = await nullIfNotFound(this.octokit.paginate(this.octokit.rest.pulls.listCommits, query));
    return parseResponse(z.array(pullCommitSchema), data ?? []).map(({ commit }) => commit.message);
  }

  /** Lists a pull request's inline comments, oldest first. */
  async listReviewComments({ owner, name }: RepositoryName, pullNumber: number): Promise<readonly ReviewComment[]> {
    const query = { owner, repo: name, pull_number: pullNumber, per_page: pageSize };
    return parseResponse(
      z.array(reviewCommentSchema),
      await this.octokit.paginate(this.octokit.rest.pulls.listReviewComments, query),
    );
  }

  async replyToReviewComment(
    { owner, name }: RepositoryName,
    pullNumber: number,
    commentId: number,
    body: string,
  ): Promise<void> {
    const params = { owner, repo: name, pull_number: pullNumber, comment_id: commentId };
    await this.octokit.rest.pulls.createReplyForReviewComment({ ...params, body });
  }

  /**
   * Marks a draft pull request as ready for review, unless a user converted it to a draft. Uses GraphQL, because the
   * REST API cannot do this.
   */
  async markReady({ owner, name }: RepositoryName, pullNumber: number): Promise<void> {
    const { data } = await this.octokit.rest.pulls.get({ owner, repo: name, pull_number: pullNumber });
    const { node_id: id, draft } = parseResponse(
      z.object({ node_id: z.string(), draft: z.boolean().optional() }),
      data,
    );
    if (draft !== true) return;
    const events = await new IssueClient(this.octokit, { owner, name }).listEvents(pullNumber);
    if (events.some(({ event }) => event === 'convert_to_draft')) return;
    await runGraphql(this.octokit, { owner, name }, markReadyMutation, { id });
  }

  /**
   * Returns the repository's default pull request template. Falls back to the owner's account-wide template. Ignores
   * templates in a template folder, which GitHub does not apply automatically.
   */
  async fetchPullTemplate(repository: RepositoryName): Promise<string | null> {
    const templates = await runGraphql(this.octokit, repository, templatesQuery, {});
    const defaultTemplate = templates.find(({ filename }) =>
      /^(?:.*\/)?pull_request_template(?:\.\w+)?$/i.test(filename ?? ''),
    );
    return defaultTemplate?.body?.trim() ? defaultTemplate.body : null;
  }

  async createPull({ owner, name }: RepositoryName, pull: NewPull): Promise<Pull> {
    const { data } = await this.octokit.rest.pulls.create({ owner, repo: name, ...pull });
    return parseResponse(pullSchema, data);
  }
}

/** Returns a pull request's state. GitHub's API reports a merged pull request as closed. */
export const pullStateOf = (pull: Pick<Pull, 'state' | 'merged_at'>): 'open' | 'closed' | 'merged' =>
  pull.state === 'open' ? 'open' : typeof pull.merged_at === 'string' ? 'merged' : 'closed';

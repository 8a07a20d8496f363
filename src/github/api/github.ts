import type { Octokit } from '@octokit/rest';
import { z } from 'zod';
import { commitIdSchema } from '../../protocol/values/ids.ts';
import type { RepositoryName } from '../logins/login.ts';
import { parsed, unlessMissing } from './answers.ts';
import { createOctokit, type Patience } from './github-http.ts';
import { askGraphql } from './graphql.ts';
import { IssueClient } from './issue-client.ts';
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
});
export type RepositoryFacts = z.infer<typeof repositorySchema>;

const pullSchema = z.object({
  number: z.int().positive(),
  html_url: z.string().max(1_000),
  state: z.enum(['open', 'closed']),
  merged_at: z.string().nullish(),
  head: z.object({ ref: z.string(), sha: commitIdSchema, repo: z.object({ id: z.int() }).nullish() }),
  base: z.object({ repo: z.object({ id: z.int() }) }),
});
export type Pull = z.infer<typeof pullSchema>;

const reviewCommentSchema = z.object({
  id: z.int().positive(),
  body: z.string(),
  /** The thread's first comment. Absent in that comment itself. */
  in_reply_to_id: z.int().positive().optional(),
});
export type ReviewComment = z.infer<typeof reviewCommentSchema>;

const pullCommitSchema = z.object({ commit: z.object({ message: z.string() }) });

const markingReady = {
  query:
    'mutation ($id: ID!) { markPullRequestReadyForReview(input: { pullRequestId: $id }) { pullRequest { isDraft } } }',
  schema: z.unknown(),
  problem: 'GitHub does not mark the pull request as ready',
  fix: 'let the token write pull requests',
};

const templates = {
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
  /** The names of the branches. */
  readonly head: string;
  readonly base: string;
  readonly title: string;
  readonly body: string;
  readonly draft: boolean;
}

/** GitHub answers with a list for a folder, and with an object for a file, link or submodule. */
const contentSchema = z.union([z.array(z.unknown()), z.object({ type: z.string() })]);

const PageSize = 100;

/** The calls of GitHub's REST API that the mesh needs, with validated answers. All throw ForgeError. */
export class GitHub {
  readonly settings: GitHubSettings;
  readonly octokit: Octokit;

  constructor(settings: GitHubSettings, patience: Patience = {}) {
    this.settings = settings;
    this.octokit = createOctokit(settings, patience);
  }

  /** The name of the token's owner. An App comments and opens pull requests as `its-name[bot]`. */
  async login(): Promise<string> {
    if (this.settings.login.type === 'app') {
      const { data } = await this.octokit.rest.apps.getAuthenticated();
      return `${parsed(z.object({ slug: z.string() }), data).slug}[bot]`;
    }
    const { data } = await this.octokit.rest.users.getAuthenticated();
    return parsed(z.object({ login: z.string() }), data).login;
  }

  /** Also finds a renamed repository, and returns its current name. */
  async repository({ owner, name }: RepositoryName): Promise<RepositoryFacts> {
    const { data } = await this.octokit.rest.repos.get({ owner, repo: name });
    return parsed(repositorySchema, data);
  }

  async hasBranch({ owner, name }: RepositoryName, branch: string): Promise<boolean> {
    const asked = this.octokit.rest.git.getRef({ owner, repo: name, ref: `heads/${branch}` });
    return (await unlessMissing(asked)) !== null;
  }

  /** Follows a renaming. Null if there is no such branch. */
  async presentNameOf({ owner, name }: RepositoryName, branch: string): Promise<string | null> {
    const found = await unlessMissing(this.octokit.rest.repos.getBranch({ owner, repo: name, branch }));
    return found && parsed(z.object({ name: z.string() }), found.data).name;
  }

  /** What is at the path on a branch (null: the default branch). Returns null if there is nothing. */
  async kindOf(
    { owner, name }: RepositoryName,
    path: string,
    branch: string | null,
  ): Promise<'folder' | 'file' | 'link' | null> {
    const ref = branch === null ? {} : { ref: branch };
    const answer = await unlessMissing(this.octokit.rest.repos.getContent({ owner, repo: name, path, ...ref }));
    if (answer === null) return null;
    const content = parsed(contentSchema, answer.data);
    if (Array.isArray(content)) return 'folder';
    return content.type === 'file' ? 'file' : 'link';
  }

  /** All pull requests from this branch of the repository, whether open, closed or merged, newest first. */
  async pullsFrom({ owner, name }: RepositoryName, branch: string): Promise<readonly Pull[]> {
    const head = `${owner}:${branch}`;
    const query = { owner, repo: name, head, state: 'all', per_page: PageSize } as const;
    const data = await this.octokit.paginate(this.octokit.rest.pulls.list, query);
    // If GitHub does not understand `head`, it ignores it and lists every pull request.
    return parsed(z.array(pullSchema), data)
      .filter((pull) => pull.head.ref === branch && pull.head.repo?.id === pull.base.repo.id)
      .sort((a, b) => b.number - a.number);
  }

  /**
   * The messages of a pull request's first 250 commits, oldest first. Empty if GitHub does not show them.
   */
  async messagesIn({ owner, name }: RepositoryName, pull: number): Promise<readonly string[]> {
    const query = { owner, repo: name, pull_number: pull, per_page: PageSize };
    const data = await unlessMissing(this.octokit.paginate(this.octokit.rest.pulls.listCommits, query));
    return parsed(z.array(pullCommitSchema), data ?? []).map(({ commit }) => commit.message);
  }

  /** The comments on lines of a pull request, oldest first. */
  async reviewComments({ owner, name }: RepositoryName, pull: number): Promise<readonly ReviewComment[]> {
    const query = { owner, repo: name, pull_number: pull, per_page: PageSize };
    return parsed(
      z.array(reviewCommentSchema),
      await this.octokit.paginate(this.octokit.rest.pulls.listReviewComments, query),
    );
  }

  async reply({ owner, name }: RepositoryName, pull: number, comment: number, body: string): Promise<void> {
    const about = { owner, repo: name, pull_number: pull, comment_id: comment };
    await this.octokit.rest.pulls.createReplyForReviewComment({ ...about, body });
  }

  /**
   * Turns a draft into a normal pull request, unless a person has made it a draft. GitHub offers this only in GraphQL.
   */
  async markReady({ owner, name }: RepositoryName, pull: number): Promise<void> {
    const { data } = await this.octokit.rest.pulls.get({ owner, repo: name, pull_number: pull });
    const { node_id: id, draft } = parsed(z.object({ node_id: z.string(), draft: z.boolean().optional() }), data);
    if (draft !== true) return;
    const events = await new IssueClient(this.octokit, { owner, name }).events(pull);
    if (events.some(({ event }) => event === 'convert_to_draft')) return;
    await askGraphql(this.octokit, { owner, name }, markingReady, { id });
  }

  /**
   * The template with which GitHub begins the text of a pull request: the repository's own, or else that of its owner. Those
   * in a folder are only offered, so they do not count.
   */
  async pullTemplate(repository: RepositoryName): Promise<string | null> {
    const found = await askGraphql(this.octokit, repository, templates, {});
    const main = found.find(({ filename }) => /^(?:.*\/)?pull_request_template(?:\.\w+)?$/i.test(filename ?? ''));
    return main?.body?.trim() ? main.body : null;
  }

  async createPull({ owner, name }: RepositoryName, pull: NewPull): Promise<Pull> {
    const { data } = await this.octokit.rest.pulls.create({ owner, repo: name, ...pull });
    return parsed(pullSchema, data);
  }
}

/** GitHub's API reports merged pull requests as closed. */
export const stateOf = (pull: Pick<Pull, 'state' | 'merged_at'>): 'open' | 'closed' | 'merged' =>
  pull.state === 'open' ? 'open' : typeof pull.merged_at === 'string' ? 'merged' : 'closed';

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Environment } from '../../../src/base/process-context.ts';
import type { NewPullRequest } from '../../../src/forge/forge.ts';
import { openForge } from '../../../src/forge/open.ts';
import { PullRequestForge } from '../../../src/forge/pull-request-forge.ts';
import type { ForgeRepository, ForgeServer } from '../../../src/forge/server.ts';
import type { CommitId } from '../../../src/protocol/values/ids.ts';
import type { FakeAppOptions } from '../../support/fake-github/app.ts';
import type { FakeRepository } from '../../support/fake-github/given.ts';
import { type FakeGitHub, startFakeGitHub } from '../../support/fake-github/server.ts';
import { makeBareRepository } from '../../support/git/repository.ts';
import { Publisher, taskOf } from '../commits.ts';

export const branch = 'peer/issue-7';
/** What the task 'a' answers. */
export const event = 'e'.repeat(32);
export const name = { owner: 'Acme', name: 'Widgets' };

/** A fake GitHub with one repository, and a peer's means to reach it. */
export class Setup implements AsyncDisposable {
  readonly bare: string;
  readonly publisher: Publisher;
  readonly github: FakeGitHub;
  readonly #folder: string;

  private constructor(folder: string, bare: string, github: FakeGitHub) {
    this.#folder = folder;
    this.bare = bare;
    this.publisher = new Publisher(bare, folder);
    this.github = github;
  }

  static async start(
    repository: Partial<FakeRepository> = {},
    app?: FakeAppOptions,
    now: () => number = Date.now,
    others: readonly Partial<FakeRepository>[] = [],
  ): Promise<Setup> {
    const folder = mkdtempSync(join(tmpdir(), 'github-'));
    const bare = makeBareRepository(join(folder, 'origin.git'), { 'a.txt': 'a\n' });
    const tokens = ['good-token', { token: 'reader-token', login: 'reader', rights: 'read' } as const];
    const github = await startFakeGitHub({
      repositories: [
        { ...name, gitDir: bare, ...repository },
        ...others.map((other, index) => ({ owner: name.owner, name: `other-${index}`, gitDir: bare, ...other })),
      ],
      tokens,
      now,
      ...(app && { app }),
    });
    return new Setup(folder, bare, github);
  }

  env(token: string | null = 'good-token'): Environment {
    const { apiUrl, serverUrl } = this.github;
    return { GITHUB_API_URL: apiUrl, GITHUB_SERVER_URL: serverUrl, GITHUB_TOKEN: token ?? undefined };
  }

  /** Retries after 1 ms, so that tests stay fast. */
  api(token: string | null = 'good-token'): ForgeServer {
    return openForge(this.env(token), { retryDelaysMs: [1, 1] });
  }

  repository(token: string | null = 'good-token', asked = name): ForgeRepository {
    return this.api(token).repository(asked);
  }

  forgeOf(env: Environment): PullRequestForge {
    return new PullRequestForge(openForge(env).repository(name));
  }

  forge(token: string | null = 'good-token', asked = name): PullRequestForge {
    return new PullRequestForge(this.repository(token, asked));
  }

  /** The pull request to open for a commit. */
  draft(commit: CommitId): NewPullRequest {
    const work = { branch, candidateBranches: [branch, `${branch}-0a1b2c3d`], task: taskOf('a'), event, commit };
    return { ...work, base: null, title: 'Mend it', body: 'Closes #7.', isDraft: false, labels: [] };
  }

  /** Pushes a commit and gives the pull request to open for it. */
  async pushed(commit: CommitId, expectedTip: CommitId | null = null): Promise<NewPullRequest> {
    const pushed = await this.forge().push({ gitDir: this.publisher.gitDir, commit, branch, expectedTip });
    if (pushed.type !== 'pushed') throw new Error('the branch has moved');
    return this.draft(commit);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    try {
      await this.github.close();
    } finally {
      rmSync(this.#folder, { recursive: true });
    }
  }
}

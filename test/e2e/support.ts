import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { FakeRepository } from '../support/fake-github/given.ts';
import { type FakeGitHub, type FakeGitHubOptions, startFakeGitHub } from '../support/fake-github/server.ts';
import { branchesOf, git, makeBareRepository } from '../support/git/repository.ts';
import { Mesh, type PeerProcess, type PeerStart, type StatusJson, type TaskJson } from '../support/mesh.ts';

export const names = ['alpha', 'beta', 'gamma', 'delta', 'epsilon'] as const;
export const slug = 'acme/widgets';
/** As in GitHub's examples of webhooks. */
const id = 186853002;
/** The PCs have one login, each with a token of its own. */
export const tokenOf = (name: string): string => `e2e-token-of-${name}`;

/** A mesh beside a fake GitHub with one repository and the issues 7 (labelled backend) and 8. */
export class Scene implements AsyncDisposable {
  readonly mesh: Mesh;
  readonly github: FakeGitHub;
  readonly bare: string;

  private constructor(mesh: Mesh, github: FakeGitHub, bare: string) {
    this.mesh = mesh;
    this.github = github;
    this.bare = bare;
  }

  /**
   * `agent` is what works on the issues: a command, which is to change a file, or other flags of `peer start`. `now` is
   * GitHub's clock, and `tokens` are for peers that a test adds later, or give a PC another login. `others` has the files
   * of more repositories of the same owner, by name.
   */
  static async start(
    starts: readonly PeerStart[],
    agent: string | readonly string[],
    {
      now,
      tokens = [],
      others = {},
      ...repository
    }: Partial<FakeRepository> &
      Partial<Pick<FakeGitHubOptions, 'now' | 'tokens'>> & {
        readonly others?: Readonly<Record<string, Readonly<Record<string, string>>>>;
      } = {},
  ): Promise<Scene> {
    const mesh = Mesh.empty();
    mkdirSync(join(mesh.folder, 'server', 'acme'), { recursive: true });
    const bare = makeBareRepository(join(mesh.folder, 'server', 'acme', 'widgets.git'), { 'greeting.txt': 'helo\n' });
    const issues = [
      { number: 7, title: 'Fix the greeting', body: 'It says helo.', labels: ['backend'] },
      { number: 8, title: 'Fix it again', body: 'It still says helo.', labels: [] },
    ];
    const github = await startFakeGitHub({
      // The login of the peers' tokens may write, as on GitHub.
      repositories: [
        { id, owner: 'acme', name: 'widgets', gitDir: bare, issues, people: { 'mesh-bot': 'write' }, ...repository },
        ...Object.entries(others).map(([name, files], index) => ({
          id: id + 1 + index,
          owner: 'acme',
          name,
          gitDir: makeBareRepository(join(dirname(bare), `${name}.git`), files),
          issues: [],
        })),
      ],
      tokens: [...tokens, ...starts.map(({ name }) => tokenOf(name))],
      ...(now !== undefined && { now }),
    });
    const scene = new Scene(mesh, github, bare);
    const servers = { GITHUB_API_URL: github.apiUrl, GITHUB_SERVER_URL: github.serverUrl };
    try {
      for (const start of starts) {
        const flags = typeof agent === 'string' ? ['--executor', 'command', '--command', agent] : agent;
        const env = { ...servers, GITHUB_TOKEN: tokenOf(start.name) };
        mesh.add({ ...start, args: [...(start.args ?? []), ...flags] }, env);
      }
      await mesh.makeWhole();
      return scene;
    } catch (error) {
      await scene[Symbol.asyncDispose]();
      throw error;
    }
  }

  peer(nameOrId: string): PeerProcess {
    return this.mesh.peer(nameOrId);
  }

  /** Submits the issue and gives the task's id once it was acknowledged. */
  async submit(name: string, issue = 7): Promise<string> {
    const { id } = await this.peer(name).json<{ id: string }>(['submit', '--issue', String(issue), '--repo', slug]);
    return id;
  }

  /** The task as some peer sees it, as soon as the condition holds. */
  task(name: string, id: string, what: string, is: (task: TaskJson) => boolean): Promise<TaskJson> {
    return this.peer(name).taskWhere(id, what, is);
  }

  done(name: string, id: string): Promise<TaskJson> {
    return this.peer(name).done(id);
  }

  async status(name: string): Promise<StatusJson> {
    return this.peer(name).status();
  }

  /** Every pull request for the issue, closed and merged ones counted. */
  pullsFor(issue: number): number {
    const ofIssue = new RegExp(`^peer/issue-${issue}(?:-\\d+)?$`);
    return this.github.pulls().filter(({ head }) => ofIssue.test(head)).length;
  }

  /** The files of a commit, sorted. */
  filesAt(commit: string): readonly string[] {
    return execFileSync('git', ['ls-tree', '-r', '--name-only', commit], { cwd: this.bare, encoding: 'utf8' })
      .trim()
      .split('\n');
  }

  parentsOf(commit: string): readonly string[] {
    const args = ['log', '-1', '--format=%P', commit];
    return execFileSync('git', args, { cwd: this.bare, encoding: 'utf8' }).trim().split(' ');
  }

  fileAt(commit: string, path: string): string {
    return execFileSync('git', ['show', `${commit}:${path}`], { cwd: this.bare, encoding: 'utf8' });
  }

  /** A person commits a file to a branch. Returns the commit. */
  push(branch: string, path: string, text: string): string {
    const folder = mkdtempSync(join(this.mesh.folder, 'person-'));
    git(folder, 'clone', '--quiet', '--branch', branch, this.bare, '.');
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), text);
    git(folder, 'add', '--all');
    git(folder, 'commit', '--quiet', '--message', `Change ${path}`);
    git(folder, 'push', '--quiet');
    return git(folder, 'rev-parse', 'HEAD');
  }

  branches(): Readonly<Record<string, string>> {
    return branchesOf(this.bare);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await using _ = this.github;
    await this.mesh[Symbol.asyncDispose]();
  }
}

export const generalists: readonly PeerStart[] = names.map((name) => ({ name }));

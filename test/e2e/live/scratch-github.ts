import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { parseArgs } from 'node:util';
import { parse } from 'yaml';
import { botTriggerPrefix, botWorkflowPath } from '../../../scripts/live/project.ts';
import type { FakeRepository, FakeToken } from '../../support/fake-github/given.ts';
import { type FakeGitHub, startFakeGitHub } from '../../support/fake-github/server.ts';
import { noMachineGitConfig } from '../../support/git/machine-config.ts';
import { branchesOf, git, makeBareRepository } from '../../support/git/repository.ts';
import { standIn } from '../../support/system/stand-in.ts';

export const slug = 'ann/scratch';
/** It has no known format, so only its place in the environment shows that it is a secret. */
export const token = 'w7Qk2mZ9xT4vB8nR1cY6';

interface Given extends Pick<FakeRepository, 'issues' | 'rules' | 'isOnFreePlan'> {
  /** Without files, the repository is empty. */
  readonly commit?: Readonly<Record<string, string>>;
  readonly token?: Partial<FakeToken>;
}

/** A new private repository of one person on the fake GitHub, and GitHub Actions for the workflows of the live test. */
export class ScratchGitHub implements AsyncDisposable {
  readonly github: FakeGitHub;
  readonly bare: string;
  /** `no-pull-requests` is the default of a new repository on github.com. */
  actions: 'on' | 'off' | 'no-pull-requests' = 'on';
  readonly #folder: string;
  readonly #timer = setInterval(() => this.#runWorkflows(), 300);
  #lastRunId = 0;

  private constructor(github: FakeGitHub, folder: string, bare: string) {
    this.github = github;
    this.#folder = folder;
    this.bare = bare;
  }

  static async start({ commit, token: rights, ...settings }: Given = {}): Promise<ScratchGitHub> {
    const folder = mkdtempSync(join(tmpdir(), 'scratch-'));
    const gitDir = join(folder, 'scratch.git');
    if (commit === undefined) git(folder, 'init', '--quiet', '--bare', '--initial-branch=main', gitDir);
    else makeBareRepository(gitDir, commit);
    const github = await startFakeGitHub({
      repositories: [{ owner: 'ann', name: 'scratch', gitDir, isOnFreePlan: true, ...settings }],
      tokens: [{ token, login: 'ann', rights: 'write', ...rights }],
    });
    return new ScratchGitHub(github, folder, gitDir);
  }

  get env() {
    return { GITHUB_API_URL: this.github.apiUrl, GITHUB_SERVER_URL: this.github.serverUrl, GITHUB_TOKEN: token };
  }

  /** All that a write could change. */
  get content() {
    const { github, bare } = this;
    return { branches: branchesOf(bare), issues: github.issues(), pulls: github.pulls(), labels: github.labels() };
  }

  #runWorkflows(): void {
    if (this.actions === 'off') return;
    const discussion = this.github.discussion();
    for (const { commit, author, state } of this.github.pulls()) {
      if (state !== 'open' || discussion.checks.has(commit)) continue;
      if (git(this.bare, 'log', '-1', '--format=%B', commit).includes('[skip ci]')) continue;
      if (author === 'ann') this.#report(commit, 'CI', 'success', 'ok');
      else discussion.workflowRun(commit, { id: 1, status: 'completed', conclusion: 'action_required' });
    }
    for (const [branch, commit] of Object.entries(branchesOf(this.bare)))
      if (branch.startsWith(botTriggerPrefix) && !discussion.checks.has(commit)) this.#runBot(branch, commit);
  }

  /** Runs the script of the workflow as it was pushed, with a stand-in for `gh`. */
  #runBot(branch: string, commit: string): void {
    if (this.actions === 'no-pull-requests') {
      const log = 'GraphQL: GitHub Actions is not permitted to create or approve pull requests (createPullRequest)';
      return this.#report(commit, 'Bot', 'failure', `${log}\n${'Cleaning up after the job\n'.repeat(30)}`);
    }
    const [checkout, step] = parse(git(this.bare, 'show', `${commit}:${botWorkflowPath}`)).jobs.update.steps;
    const runner = mkdtempSync(join(this.#folder, 'runner-'));
    git(runner, 'clone', '--quiet', '--branch', checkout.with.ref, this.bare, 'work');
    standIn(runner, 'gh', `printf '%s\\n' "$@" > ../arguments`);
    const env = {
      ...step.env,
      ...noMachineGitConfig,
      GITHUB_REF_NAME: branch,
      PATH: runner + delimiter + process.env.PATH,
    };
    execFileSync('bash', ['-e', '-c', step.run], { cwd: join(runner, 'work'), env, stdio: 'pipe' });
    const text = { type: 'string', default: '' } as const;
    const { values } = parseArgs({
      args: readFileSync(join(runner, 'arguments'), 'utf8').trim().split('\n').slice(2),
      options: { base: text, head: text, title: text, body: text },
    });
    this.github.openPull({ ...values, author: 'github-actions[bot]' });
    this.#report(commit, 'Bot', 'success', 'ok');
  }

  #report(commit: string, name: 'CI' | 'Bot', conclusion: 'success' | 'failure', log: string): void {
    this.#lastRunId += 1;
    const [id, workflow] = [this.#lastRunId, name === 'CI' ? 1 : 2];
    this.github.discussion().workflowRun(commit, { id, workflow, name, status: 'completed', conclusion });
    this.github.discussion().check(commit, [{ name: 'test', step: 'Run', workflow, run: id, conclusion, log }]);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    clearInterval(this.#timer);
    await using _ = this.github;
    rmSync(this.#folder, { recursive: true, force: true, maxRetries: 5 });
  }
}

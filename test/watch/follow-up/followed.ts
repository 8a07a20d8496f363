import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { baseDigits } from '../../../src/protocol/checks.ts';
import { type CommitId, type TaskId, type WallMs, wallMs } from '../../../src/protocol/values/ids.ts';
import type { PullRequestStatus } from '../../../src/protocol/watching/watch.ts';
import { piecesOfWork } from '../../../src/view/work.ts';
import { Follower } from '../../../src/watch/follow-up/follower.ts';
import type { DesiredPullState } from '../../../src/watch/follow-up/plan/desired-state.ts';
import type { FollowedRepository, FollowUpDraft, FollowUpTask } from '../../../src/watch/follow-up/tracked-pull.ts';
import { pollingForge } from '../../forge/polling.ts';
import type { FakeRepository } from '../../support/fake-github/given.ts';
import { type FakeGitHub, startFakeGitHub } from '../../support/fake-github/server.ts';
import { git, makeBareRepository } from '../../support/git/repository.ts';
import { pushed, step } from '../../view/steps.ts';
import { noOtherSide } from '../complete-mesh.ts';
import { localPc } from '../scripted-mesh.ts';
import { commandsOf } from './commands.ts';

const name = { owner: 'acme', name: 'widgets' };
const branch = 'peer/issue-7';
export const minute = 60_000;

/** An open pull request of the mesh on a fake GitHub, and the follower that looks after it. `anna` and the mesh may write. */
export class Followed implements AsyncDisposable {
  readonly github: FakeGitHub;
  readonly pull: number;
  readonly tasks: (FollowUpTask & FollowUpDraft)[] = [];
  isBudgetSpent = false;
  desired: Partial<DesiredPullState> = {};
  told: PullRequestStatus | undefined;
  readonly warnings: string[] = [];
  #pushedAt = 0;
  readonly #folder: string;
  readonly #gitDir: string;
  readonly #clock: { ms: number };
  readonly #follower: Follower;
  readonly #deps: ConstructorParameters<typeof Follower>[0];
  readonly #watch: Partial<FollowedRepository>;

  private constructor(
    github: FakeGitHub,
    folder: string,
    clock: { ms: number },
    watch: Partial<FollowedRepository>,
    title: string,
  ) {
    this.github = github;
    this.#folder = folder;
    this.#gitDir = join(folder, 'widgets.git');
    this.#clock = clock;
    this.#watch = watch;
    this.push('work', 'main');
    this.pull = github.openPull({ title, head: branch, base: 'main', author: 'mesh-bot' });
    const now = (): WallMs => wallMs(clock.ms);
    const env = { GITHUB_API_URL: github.apiUrl, GITHUB_SERVER_URL: github.serverUrl, GITHUB_TOKEN: 'writer' };
    this.#deps = {
      forge: pollingForge(env, now).repository(name),
      now,
      commands: commandsOf(['anna', 'mesh-bot'], () => this.desired),
      mayStillMerge: async () => true,
      listAdoptedPulls: () => [],
      pullTasks: {
        pc: localPc,
        withdrawFollowUp: async () => {},
        listPullStatuses: () => [],
        otherSide: noOtherSide,
        isFull: () => false,
        listTesters: () => [],
        listMeshPulls: () => [{ number: this.pull, task: 'first' as TaskId, issue: null }],
        findWork: (_, __, head) => this.#verifiedWork(head),
        listFollowUps: () => this.tasks,
        submitFollowUp: async (_, draft) => {
          if (this.isBudgetSpent) return 'budget-spent';
          this.tasks.push({ ...draft, commit: null, hasEnded: false, cancelledAt: null, answeredCommentIds: [] });
          return 'done';
        },
        tellAgent: async () => {},
        retryFollowUp: async () => 'done',
        cancelFollowUps: async () => {},
        endFollowUps: async () => {},
        warnFollowUpProblem: (_, __, problem) => void this.warnings.push(problem),
        warnAutoMergeProblem: (_, problem) => void this.warnings.push(problem),
        broadcastPulls: async ([told]) => {
          this.told = told;
        },
      },
    };
    this.#follower = new Follower(this.#deps);
  }

  static async start(
    repository: Partial<FakeRepository> = {},
    watch: Partial<FollowedRepository> = {},
    title = 'Work',
  ): Promise<Followed> {
    const folder = mkdtempSync(join(tmpdir(), 'followed-'));
    const gitDir = makeBareRepository(join(folder, 'widgets.git'), { 'a.txt': 'a\n' });
    const clock = { ms: Date.parse('2026-06-01T00:00:00Z') };
    const github = await startFakeGitHub({
      repositories: [{ ...name, gitDir, people: { anna: 'write' }, ...repository }],
      tokens: ['writer'],
      now: () => clock.ms,
    });
    return new Followed(github, folder, clock, watch, title);
  }

  /** As if a recheck had just passed. */
  #verifiedWork(commit: CommitId) {
    const { state, result } = pushed(1, true);
    const base = this.head('main').slice(0, baseDigits);
    const createdAt = new Date(this.#pushedAt).toISOString();
    return piecesOfWork([step('Work', 0, { state, createdAt, result: { ...result, commit, base } })])[0] ?? null;
  }

  /** The newest commit of the pull request, or of another branch. */
  head(of = branch): CommitId {
    return git(this.#gitDir, 'rev-parse', of) as CommitId;
  }

  /** Somebody pushes a commit to the pull request. */
  push(message: string, onto: string = branch): CommitId {
    const commit = git(this.#gitDir, 'commit-tree', 'main^{tree}', '-p', onto, '-m', message) as CommitId;
    git(this.#gitDir, 'update-ref', `refs/heads/${branch}`, commit);
    this.#pushedAt = this.#clock.ms;
    return commit;
  }

  /** Somebody pushes to the base. */
  moveBase(): void {
    git(
      this.#gitDir,
      'update-ref',
      'refs/heads/main',
      git(this.#gitDir, 'commit-tree', 'main^{tree}', '-p', 'main', '-m', 'x'),
    );
  }

  /** A commit that is on no branch, as the merge queue makes it. */
  merged(): CommitId {
    return git(this.#gitDir, 'commit-tree', 'main^{tree}', '-p', 'main', '-p', branch, '-m', 'queue') as CommitId;
  }

  /** The last follow-up ends, with a commit or without one. */
  end(commit: CommitId | null): void {
    const last = this.tasks.pop();
    if (last !== undefined) this.tasks.push({ ...last, commit, hasEnded: true });
  }

  now(): number {
    return this.#clock.ms;
  }

  async look(afterMs = 0): Promise<void> {
    this.#clock.ms += afterMs;
    await this.#follower.poll({ ...name, budgetUsd: null, ...this.#watch });
  }

  /** The follow-ups that `peer run` would start. */
  async listWaiting() {
    const tracked = { number: this.pull, task: 'first' as TaskId, issue: null };
    const pull = await this.#deps.forge.reviews.fetchPull(this.pull);
    return (await new Follower(this.#deps).listWaiting(tracked, pull)).followUps;
  }

  /** What the mesh has said on the pull request. */
  said(): readonly string[] {
    return this.github.comments(this.pull).map(({ body }) => body.replace(/\n+<!--.*-->$/, ''));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.github.close();
    rmSync(this.#folder, { recursive: true, force: true });
  }
}

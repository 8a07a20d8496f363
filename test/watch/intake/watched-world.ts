import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ForgeServer } from '../../../src/forge/server.ts';
import { type TaskId, type TaskKey, type WallMs, wallMs } from '../../../src/protocol/values/ids.ts';
import { issueKey, replaceKeyRepository } from '../../../src/protocol/values/task-key.ts';
import { type Watch, type WatchKey, watchKeyOf } from '../../../src/protocol/watch.ts';
import type { WatcherMesh } from '../../../src/watch/intake/mesh.ts';
import { Watcher } from '../../../src/watch/intake/watcher.ts';
import type { IssueRound } from '../../../src/watch/tasks/rounds.ts';
import { pollingForge } from '../../forge/polling.ts';
import type { FakeRepository } from '../../support/fake-github/given.ts';
import { type FakeGitHub, startFakeGitHub } from '../../support/fake-github/server.ts';
import { git, makeBareRepository } from '../../support/git/repository.ts';
import { noOtherSide } from '../complete-mesh.ts';
import { noParts } from '../parts/no-parts.ts';
import { VirtualClock } from './virtual-clock.ts';

/** A fake GitHub in virtual time, and a mesh whose tasks a test ends by hand. */
export class WatchedWorld implements AsyncDisposable {
  readonly clock = new VirtualClock();
  readonly github: FakeGitHub;
  readonly #folder: string;
  /** By key. */
  readonly tasks = new Map<string, { requestedAt: WallMs; endedAt: WallMs | null; pull: null }[]>();
  readonly polls = new Map<string, readonly WatchKey[]>();
  readonly told: string[] = [];
  watches: Watch[];
  readonly #refresh: (() => void)[] = [];
  /** Whether the repository is left to a newer program. */
  isLeft = false;
  readonly takenSlots = new Set<TaskKey>();
  readonly prioritized: string[] = [];
  hasMajority = true;
  /** How far the watchers' clock is ahead of the forge's. */
  aheadMs = 0;
  /** Another PC that polls. */
  poller: { readonly name: string } | null = null;
  onStart: (key: TaskKey) => void = () => {};
  /** Whether too many tasks are open. */
  isFull = false;
  /** The time of the newest task that the mesh has forgotten. */
  forgottenUntil = 0;
  /** The forge as the last watcher has opened it. */
  server!: ForgeServer;

  private constructor(folder: string, clock: VirtualClock, github: FakeGitHub) {
    this.#folder = folder;
    this.clock = clock;
    this.github = github;
    this.watches = [{ owner: 'acme', name: 'widgets', label: 'peer', since: clock.now(), bots: [], budgetUsd: null }];
  }

  /** `others`: the names of more repositories of the same owner. */
  static async start(
    repository: Partial<FakeRepository> = {},
    others: readonly string[] = ['tools'],
  ): Promise<WatchedWorld> {
    const clock = new VirtualClock();
    const folder = mkdtempSync(join(tmpdir(), 'watched-'));
    const gitDir = makeBareRepository(join(folder, 'widgets.git'), { 'a.txt': 'a\n' });
    const issues = Array.from({ length: 9 }, (_, index) => ({ number: index + 1, title: `Issue ${index + 1}` }));
    const github = await startFakeGitHub({
      repositories: [
        { owner: 'acme', name: 'widgets', gitDir, issues, people: { anna: 'write' }, ...repository },
        ...others.map((name) => ({ owner: 'acme', name, gitDir, issues })),
      ],
      tokens: ['writer', { token: 'reader', login: 'ada', rights: 'read' }],
      now: clock.now,
    });
    return new WatchedWorld(folder, clock, github);
  }

  /** A PC's watcher. It polls if `isOurs` says so, once it has said that it can. */
  watcher(name: string, isOurs: () => boolean = () => true, token = 'writer'): Watcher {
    const { apiUrl, serverUrl } = this.github;
    const env = { GITHUB_API_URL: apiUrl, GITHUB_SERVER_URL: serverUrl, GITHUB_TOKEN: token };
    const now = () => wallMs(this.clock.now() + this.aheadMs);
    this.server = pollingForge(env, now);
    let refresh = (): void => {};
    const mesh: WatcherMesh = {
      otherSide: noOtherSide,
      watches: () =>
        this.watches.map((watch) => {
          const key = watchKeyOf(watch);
          const canPoll = this.polls.get(name)?.includes(key) === true;
          return { key, watch, poller: this.poller, isOurs: isOurs() && canPoll, ...(this.isLeft && { isLeft: true }) };
        }),
      advertisePollable: async (keys) => {
        this.polls.set(name, keys);
        refresh();
      },
      rounds: (key): readonly IssueRound[] => this.#keysOf(key).flatMap((stored) => this.tasks.get(stored) ?? []),
      listIssuesWithOpenTask: (repository) =>
        [...this.tasks].flatMap(([key, tasks]) => {
          const issue = Number(key.slice(key.indexOf('#') + 1));
          return key === issueKey(repository, issue) && tasks.some(({ endedAt }) => endedAt === null) ? issue : [];
        }),
      forgottenUntil: () => this.forgottenUntil,
      parts: noParts,
      isSpecialty: () => false,
      isFull: () => this.isFull,
      startTask: async (repository, { issue, at }) => {
        const key = issueKey(repository, issue);
        this.tasks.set(key, [...(this.tasks.get(key) ?? []), { requestedAt: at, endedAt: null, pull: null }]);
        this.onStart(key);
        return { task: `${key}` as TaskId };
      },
      cancelTasks: async (key) => {
        for (const stored of this.#keysOf(key)) this.end(stored);
      },
      prioritize: async (key, priority) => this.prioritized.push(`${key} ${priority}`) > 0 && this.hasMajority,
      sendNote: async () => {},
      tellAgent: async () => {},
      withdrawTask: async () => {},
      listTakenSlots: () => this.takenSlots,
      listExpiredPulls: () => [],
      listMeshPulls: () => [],
      findWork: () => null,
      listFollowUps: () => [],
      submitFollowUp: async () => 'done',
      broadcastPulls: async () => {},
      retryFollowUp: async () => 'done',
      findTask: () => null,
      cancelFollowUps: async () => {},
      warnFollowUpProblem: () => {},
      warnAutoMergeProblem: () => {},
    };
    const watcher = new Watcher({
      server: this.server,
      mesh,
      clock: { now, after: (ms, run) => this.clock.after(ms, run) },
      updateWatch: async (key, present) => {
        const others = this.watches.filter((watch) => ![key, watchKeyOf(present)].includes(watchKeyOf(watch)));
        this.watches = [...others, present];
        for (const other of this.#refresh) other();
        return true;
      },
      onTrigger: (_, { issue }, refusal) => void this.told.push(refusal === null ? `${name} took #${issue}` : refusal),
      onProblemChange: (_, problem) => void this.told.push(`${name}: ${problem ?? 'polls again'}`),
    });
    refresh = () => watcher.refresh();
    this.#refresh.push(refresh);
    return watcher;
  }

  /** Like the real mesh, this one also finds a task under its repository's former name. */
  #keysOf(key: TaskKey): readonly TaskKey[] {
    const formerKeys = this.watches.flatMap(
      (watch) => (watch.formerly && replaceKeyRepository(key, watchKeyOf(watch), watch.formerly)) ?? [],
    );
    return [...formerKeys, key];
  }

  /** Anna opens a pull request. */
  openPull(head: string, body: string): number {
    git(join(this.#folder, 'widgets.git'), 'branch', head, 'main');
    return this.github.openPull({ title: 'Work', body, head, base: 'main', author: 'anna' });
  }

  end(key: string): void {
    for (const task of this.tasks.get(key) ?? []) task.endedAt ??= this.clock.now();
  }

  /** How often each issue was started. */
  get started(): Readonly<Record<string, number>> {
    return Object.fromEntries([...this.tasks].map(([key, tasks]) => [key.slice(key.indexOf('#')), tasks.length]));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.github.close();
    rmSync(this.#folder, { recursive: true });
  }
}

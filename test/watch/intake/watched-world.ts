import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connectMesh } from '../../../src/daemon/watching/connect-mesh.ts';
import type { ForgeServer } from '../../../src/forge/server.ts';
import type { Command, Reply } from '../../../src/peer/core/step/io.ts';
import type { Checkpoint } from '../../../src/protocol/checkpoint.ts';
import { assign, endAttempt, isTerminal } from '../../../src/protocol/state.ts';
import { type TaskId, type TaskKey, type WallMs, wallMs } from '../../../src/protocol/values/ids.ts';
import { type Watch, type WatchKey, watchKeyOf } from '../../../src/protocol/watching/watch.ts';
import { Watcher } from '../../../src/watch/intake/watcher.ts';
import type { Mesh } from '../../../src/watch/mesh/mesh.ts';
import { pollingForge } from '../../forge/polling.ts';
import { alpha, beta, FakeService } from '../../peer/control/fake-service.ts';
import type { FakeRepository } from '../../support/fake-github/given.ts';
import { type FakeGitHub, startFakeGitHub } from '../../support/fake-github/server.ts';
import { git, makeBareRepository } from '../../support/git/repository.ts';
import { noOtherSide } from '../complete-mesh.ts';
import { ScriptedMesh } from '../scripted-mesh.ts';
import { VirtualClock } from './virtual-clock.ts';

/** A fake GitHub in virtual time, and a mesh whose tasks a test ends by hand. */
export class WatchedWorld implements AsyncDisposable {
  readonly clock = new VirtualClock();
  readonly github: FakeGitHub;
  readonly #folder: string;
  readonly #mesh = new ScriptedMesh(() => this.clock.now());
  readonly polls = new Map<string, readonly WatchKey[]>();
  readonly told: string[] = [];
  watches: Watch[];
  readonly #refresh: (() => void)[] = [];
  /** Whether the repository is left to a newer program. */
  isLeft = false;
  /** The keys of other work that holds a slot. */
  readonly takenSlots = new Set<TaskKey>();
  readonly prioritized: string[] = [];
  hasMajority = true;
  /** How far the watchers' clock is ahead of the forge's. */
  aheadMs = 0;
  /** Another PC that polls. */
  poller: { readonly name: string } | null = null;
  onStart: (key: TaskKey) => void = () => {};
  onPollConfirmed: () => void = () => {};
  /** The PC out of reach that has claimed every issue. A watcher learns of it when it reads the claims. */
  remoteWorker: string | null = null;
  /** Whether too many tasks are open. */
  isFull = false;
  /** The time of the newest task that the mesh has forgotten. */
  forgottenUntil = 0;
  /** The forge as the last watcher has opened it. */
  server!: ForgeServer;
  /** The mesh as the last watcher sees it. */
  mesh!: Mesh;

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
    const watches = () =>
      this.watches.map((watch) => {
        const key = watchKeyOf(watch);
        const canPoll = this.polls.get(name)?.includes(key) === true;
        const poller = this.poller && { ...this.poller, peer: beta };
        return { key, watch, poller, isOurs: isOurs() && canPoll, ...(this.isLeft && { isLeft: true as const }) };
      });
    const service = Object.assign(new FakeService(), {
      views: this.#mesh.views,
      watches,
      forgottenUntil: () => this.forgottenUntil,
      peersAtTaskLimit: () => (this.isFull ? [alpha] : []),
      reply: (command: Command): Reply => {
        if (command.type !== 'polls') return this.#carryOut(command);
        this.polls.set(name, command.keys);
        refresh();
        return { type: 'pulls-noted' };
      },
    });
    let knownWorker: string | null = null;
    this.mesh = {
      ...connectMesh({ ...env, PEER_HOME: this.#folder }, service, () => {}),
      otherSide: {
        ...noOtherSide,
        readClaims: async () => {
          knownWorker = this.remoteWorker;
        },
        findWorker: () => knownWorker,
        listIssueKeys: () => [...this.takenSlots],
        confirmPoll: async () => this.onPollConfirmed(),
      },
    };
    const watcher = new Watcher({
      server: this.server,
      mesh: this.mesh,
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

  #carryOut(command: Command): Reply {
    if (command.type === 'submit') this.onStart(command.draft.key);
    if (command.type !== 'prioritize') return this.#mesh.carryOut(command);
    this.prioritized.push(`${this.#mesh.task(command.task)?.task.body.key} ${command.priority}`);
    return this.hasMajority ? this.#mesh.carryOut(command) : { type: 'priority-unchanged' };
  }

  /** By key. */
  get tasks(): ReadonlyMap<string, readonly { readonly endedAt: WallMs | null }[]> {
    const byKey = Map.groupBy(this.#mesh.tasks(), ({ task }) => task.body.key);
    return new Map([...byKey].map(([key, views]) => [key, views.map(({ state }) => state)]));
  }

  /** Anna opens a pull request. */
  openPull(head: string, body: string): number {
    git(join(this.#folder, 'widgets.git'), 'branch', head, 'main');
    return this.github.openPull({ title: 'Work', body, head, base: 'main', author: 'anna' });
  }

  end(key: string): void {
    const now = this.clock.now();
    const result = { branch: 'work', commit: null, pullRequest: null };
    for (const { task, state } of this.#mesh.tasks())
      if (task.body.key === key && !isTerminal(state))
        this.#mesh.update(task.id, () => endAttempt(assign(state, alpha, now), { type: 'done', result }, now));
  }

  /** Gives the first task with this key a checkpoint. Returns its id. */
  save(key: string): TaskId {
    const view = this.#mesh.tasks().find(({ task }) => task.body.key === key);
    if (view === undefined) throw new Error(`no task for ${key}`);
    const checkpoint = { finished: false } as Checkpoint;
    this.#mesh.update(view.task.id, (state) => ({ ...assign(state, alpha, this.clock.now()), checkpoint }));
    return view.task.id;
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

import { vi } from 'vitest';
import { onFailure } from '../../../../src/base/supervisor.ts';
import * as updatePatches from '../../../../src/forge/git/update-patches.ts';
import type { ForgeServer } from '../../../../src/forge/server.ts';
import type { Account } from '../../../../src/forge/tracker.ts';
import type { PeerService } from '../../../../src/peer/service.ts';
import { isTerminal } from '../../../../src/protocol/state.ts';
import { isRecheck, parsePullKey } from '../../../../src/protocol/values/task-key.ts';
import { type Watch, watchKeyOf } from '../../../../src/protocol/watching/watch.ts';
import { alpha } from '../../../peer/control/fake-service.ts';
import { Random } from '../../../sim/random.ts';
import type { AgentWorld, Fate } from '../agents.ts';
import { anna, bert, historyOf, MemoryForge, meshAccount, repository, type StoredPull, updater } from '../forge.ts';
import { openMemoryForge } from '../forge-client.ts';
import { Mesh } from '../mesh.ts';
import { Network, type Wire } from '../network.ts';
import { type Pc, startPc } from '../pc.ts';
import { useMemoryForIo } from '../seams.ts';
import { plainSettings } from '../settings.ts';
import { minuteMs, monday } from '../world.ts';
import { Bot, type Release } from './bot.ts';
import { findViolations } from './rules.ts';

export interface UpdateSettings extends Pick<AgentWorld, 'check'> {
  /** The watch has `--auto-merge`, and main requires the check `test`. */
  readonly autoMerge?: boolean;
  readonly hasFaults?: boolean;
  /** The bot has an ordinary account with write access, as on Gitea. */
  readonly lacksBotAccounts?: boolean;
  readonly isDependabot?: boolean;
}

/** Lets `live` act in a new world, in virtual time, and checks the rules once it is quiet. */
export async function withUpdates(
  random: Random,
  settings: UpdateSettings,
  live: (world: UpdateWorld) => Promise<void>,
) {
  vi.useFakeTimers({ now: monday, toFake: ['setTimeout', 'clearTimeout', 'Date', 'performance'] });
  const world = new UpdateWorld(random, settings);
  const stopListening = onFailure(({ error }) => world.onBug(error));
  try {
    using _ = useMemoryForIo(world.forge);
    using __ = useManifest(world);
    await world.restart();
    await live(world);
    await world.settle();
    return { violations: [...world.bugs, ...findViolations(world)], story: world.story.join('\n') };
  } finally {
    world.switchOff();
    stopListening();
    vi.useRealTimers();
  }
}

const toLine = (name: string, version: number): string => `"${name}": "^${version}.0.0",`;

/** The commits of the week have no files. To git, they appear to have a `package.json`. */
function useManifest(world: UpdateWorld): Disposable {
  const header = 'diff --git a/package.json b/package.json\n--- a/package.json\n+++ b/package.json\n@@ -1 +1 @@\n';
  const spies = [
    vi.spyOn(updatePatches, 'readPatches').mockImplementation(async function* (_remote, commitCounts) {
      for (const head of commitCounts.keys()) {
        const changes = Object.entries(world.releaseOf(head));
        yield [head, header + changes.map(([name, to]) => `-${toLine(name, 1)}\n+${toLine(name, to)}\n`).join('')];
      }
    }),
    vi.spyOn(updatePatches, 'readFiles').mockImplementation(async () => {
      const lines = [...packageNames].map((name) => toLine(name, world.versionOnMain(name)));
      return new Map([['package.json', lines.join('\n')]]);
    }),
  ];
  return {
    [Symbol.dispose]() {
      for (const spy of spies) spy.mockRestore();
    },
  };
}

export const packageNames = 'abcdef';

/** A repository whose watch allows one bot. Anna may write. */
export class UpdateWorld {
  readonly forge: MemoryForge;
  readonly network: Network;
  readonly mesh: Mesh;
  readonly bot: Bot;
  readonly fates: Fate[] = [];
  readonly writers = new Set([anna, bert, meshAccount].map(({ login }) => login));
  readonly story: string[] = [];
  readonly bugs: string[] = [];
  /** When Anna has reverted each of these merged updates. */
  readonly reverts = new Map<StoredPull, number>();
  /** The pushes of these heads are not listed yet. */
  readonly unlistedPushes = new Set<string>();
  readonly #watch: Watch;
  readonly #lacksBotAccounts: boolean;
  #pc: Pc | null = null;
  #toldAt = 0;

  constructor(random: Random, settings: UpdateSettings) {
    const { hasFaults = false, lacksBotAccounts = false, isDependabot = false, autoMerge = false, check } = settings;
    const { tell, fates } = this;
    const botName = isDependabot ? 'dependabot' : 'renovate';
    const account = { ...updater, login: lacksBotAccounts ? botName : `${botName}[bot]`, isBot: !lacksBotAccounts };
    const demand = autoMerge ? 'checks' : 'nothing';
    const forge = new MemoryForge({ ...plainSettings, demand }, random.fork('forge'), tell, () => {});
    if (lacksBotAccounts) this.writers.add(account.login);
    this.#lacksBotAccounts = lacksBotAccounts;
    this.forge = forge;
    this.network = new Network(random.fork('network'), hasFaults, tell);
    this.bot = new Bot(account, forge, tell);
    const bots = [{ login: account.login, id: account.id }];
    this.#watch = { ...repository, label: 'peer', bots, budgetUsd: null, id: 1, since: forge.now(), autoMerge };
    const server = this.#openForge(this.network.wire);
    const agentWorld = {
      forge,
      server,
      random: random.fork('agents'),
      fates,
      heard: new Set<string>(),
      propose: () => null,
      ...(check && { check }),
      tell,
    };
    this.mesh = new Mesh(agentWorld, new Random(1), null, this.onBug);
  }

  tell = (line: string): void => {
    this.#toldAt = Date.now();
    const text = line.replaceAll(/<!--.*?-->/g, '').replaceAll(/\s+/g, ' ');
    this.story.push(`${new Date().toISOString().slice(8, 19)}  ${text.slice(0, 200)}`);
  };

  onBug = (error: unknown): void => void this.bugs.push(`bug: ${error instanceof Error ? error.stack : error}`);

  /** Returns the release that a commit, or the bot's commit below it, updates to. */
  releaseOf(commit: StoredPull['head']['id']): Release {
    return this.bot.releases.get(historyOf(this.forge.commits.get(commit) ?? null).at(-1)?.id ?? '') ?? {};
  }

  /** The merged updates that Anna has not reverted, in the order of their merges. */
  listKeptUpdates(): readonly StoredPull[] {
    return [...this.forge.pulls.values()]
      .filter((pull) => pull.state === 'merged' && !this.reverts.has(pull))
      .sort((a, b) => (a.endedAt ?? 0) - (b.endedAt ?? 0));
  }

  /** Every dependency begins at version 1. */
  versionOnMain(name: string): number {
    return (
      this.listKeptUpdates()
        .flatMap(({ head }) => this.releaseOf(head.id)[name] ?? [])
        .at(-1) ?? 1
    );
  }

  revert(pull: StoredPull): void {
    this.tell(`anna reverts #${pull.number}`);
    this.reverts.set(pull, this.forge.now());
    this.forge.moveMain({});
  }

  /** The tasks for which an agent may run, oldest first. */
  agentTasksOn({ number }: StoredPull) {
    return [...this.mesh.archive.values()].filter(
      ({ task: { body } }) => !isRecheck(body) && parsePullKey(body.key)?.number === number,
    );
  }

  /** The mesh's comments, without its test result. */
  noticesOn(number: number): readonly string[] {
    return this.forge
      .commentsOn(number)
      .flatMap(({ by, body }) => (by === meshAccount && !body.includes('issue-mesh:result') ? body : []));
  }

  say({ number }: StoredPull, text: string, by: Account = anna): void {
    this.tell(`${by.login} on #${number}: ${text}`);
    this.forge.comment(number, by, text);
  }

  label({ number }: Pick<StoredPull, 'number'>, label: string, isOn: boolean, by: Account = anna): void {
    this.tell(`${by.login} ${isOn ? 'adds' : 'removes'} ${label} on #${number}`);
    this.forge.setLabel(number, label, isOn, by);
  }

  /** Anna pushes a commit of her own, or a merge of main that changes nothing else. */
  push(pull: StoredPull, isCleanMerge = false): void {
    const commit = this.forge.commit(pull.head, isCleanMerge ? pull.head.quality : 'passed');
    this.tell(`anna pushes ${isCleanMerge ? 'a clean merge' : 'a commit'} to #${pull.number}`);
    this.forge.push(
      pull.branch,
      Object.assign(commit, { calls: null, renames: false }, isCleanMerge && { isCleanMerge }),
    );
  }

  async pass(ms: number): Promise<void> {
    await vi.advanceTimersByTimeAsync(Math.ceil(ms));
  }

  /** The PC sleeps, so its timers stand still. */
  sleep(ms: number): void {
    vi.setSystemTime(Date.now() + ms);
    this.tell('the PC wakes up');
  }

  /** Waits until no task is open, and nothing has happened for longer than any delay of the mesh. */
  async settle(): Promise<void> {
    for (let minutes = 0; minutes < 180; minutes += 1) {
      await this.pass(minuteMs);
      const isIdle = [...this.mesh.archive.values()].every(({ state }) => isTerminal(state));
      if (isIdle && minutes >= 2 && Date.now() - this.#toldAt > 3 * minuteMs) return;
    }
    this.bugs.push('the mesh never comes to rest');
  }

  async restart(): Promise<void> {
    this.switchOff();
    this.tell('the PC starts');
    const { tell, onBug, mesh } = this;
    const watches = () => [{ key: watchKeyOf(this.#watch), watch: this.#watch, poller: null, isOurs: true }];
    const view = () => Object.assign(mesh.view(), { watches });
    const { sendCommand, subscribe } = mesh;
    const service = {
      self: alpha,
      startedAt: new Date(),
      view,
      sendCommand,
      subscribe,
    } as Partial<PeerService> as PeerService;
    const options = { name: 'the PC', pollMs: 30_000, onNotice: null, wire: this.network.wire, tell, onBug };
    this.#pc = await startPc({ ...options, service, openForge: this.#openForge });
    this.#pc.onPollerChange();
  }

  switchOff(): void {
    this.#pc?.kill();
    this.#pc = null;
  }

  #openForge = (wire: Wire): ForgeServer => {
    const server = openMemoryForge(this.forge, wire);
    const { tracker, reviews } = server.repository(repository);
    const { listCommitMessages, listPushes } = reviews;
    tracker.hasWriteAccess = (login) => wire('hasWriteAccess', async () => this.writers.has(login));
    // The bot's commit is the oldest, which the forge in memory lists last.
    reviews.listCommitMessages = async (number) => {
      const [first] = historyOf(this.forge.pulls.get(number)?.head ?? null).slice(-1);
      return (await listCommitMessages(number)).toSpliced(-1, 1, this.bot.messageOf(first?.id ?? ''));
    };
    reviews.listPushes = async (pull) =>
      (await listPushes(pull))?.filter(({ commit }) => !this.unlistedPushes.has(commit)) ?? null;
    return Object.assign(server, this.#lacksBotAccounts && { lacksBotAccounts: true });
  };
}

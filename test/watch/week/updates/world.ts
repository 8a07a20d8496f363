import { vi } from 'vitest';
import { onFailure } from '../../../../src/base/supervisor.ts';
import * as undoneChange from '../../../../src/forge/git/undone-change.ts';
import type { ForgeServer } from '../../../../src/forge/server.ts';
import type { Account } from '../../../../src/forge/tracker.ts';
import type { PeerService } from '../../../../src/peer/service.ts';
import { isTerminal } from '../../../../src/protocol/state.ts';
import { isRecheck, parsePullKey } from '../../../../src/protocol/values/task-key.ts';
import { type Watch, watchKeyOf } from '../../../../src/protocol/watch.ts';
import { alpha } from '../../../peer/control/fake-service.ts';
import { Random } from '../../../sim/random.ts';
import type { Fate } from '../agents.ts';
import { anna, bert, historyOf, MemoryForge, meshAccount, repository, type StoredPull, updater } from '../forge.ts';
import { openMemoryForge } from '../forge-client.ts';
import { Mesh } from '../mesh.ts';
import { Network, type Wire } from '../network.ts';
import { type Pc, startPc } from '../pc.ts';
import { useMemoryForIo } from '../seams.ts';
import { plainSettings } from '../settings.ts';
import { minuteMs, monday } from '../world.ts';
import { Bot } from './bot.ts';
import { findViolations } from './rules.ts';

export interface UpdateSettings {
  readonly hasFaults?: boolean;
  /** The bot has an ordinary account with write access, as on Gitea. */
  readonly lacksBotAccounts?: boolean;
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
    // The commits of the week have no files.
    using __ = vi
      .spyOn(undoneChange, 'findHeadWithUpdate')
      .mockImplementation(
        async (_remote, { head }, earlierHeads) =>
          earlierHeads.find((one) => world.releaseOf(one) === world.releaseOf(head)) ?? null,
      );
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
  readonly #watch: Watch;
  readonly #lacksBotAccounts: boolean;
  #pc: Pc | null = null;
  #toldAt = 0;

  constructor(random: Random, { hasFaults = false, lacksBotAccounts = false }: UpdateSettings) {
    const { tell, fates } = this;
    const account = lacksBotAccounts ? { ...updater, login: 'renovate', isBot: false } : updater;
    const forge = new MemoryForge({ ...plainSettings, demand: 'nothing' }, random.fork('forge'), tell, () => {});
    if (lacksBotAccounts) this.writers.add(account.login);
    this.#lacksBotAccounts = lacksBotAccounts;
    this.forge = forge;
    this.network = new Network(random.fork('network'), hasFaults, tell);
    this.bot = new Bot(account, forge, tell);
    const bots = [{ login: account.login, id: account.id }];
    this.#watch = { ...repository, label: 'peer', bots, budgetUsd: null, id: 1, since: forge.now() };
    const server = this.#openForge(this.network.wire);
    const agentWorld = {
      forge,
      server,
      random: random.fork('agents'),
      fates,
      heard: new Set<string>(),
      propose: () => null,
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
  releaseOf(commit: StoredPull['head']['id']): string | undefined {
    return this.bot.releases.get(historyOf(this.forge.commits.get(commit) ?? null).at(-1)?.id ?? '');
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
    server.repository(repository).tracker.hasWriteAccess = (login) =>
      wire('hasWriteAccess', async () => this.writers.has(login));
    return Object.assign(server, this.#lacksBotAccounts && { lacksBotAccounts: true });
  };
}

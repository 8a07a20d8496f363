import { vi } from 'vitest';
import { onFailure } from '../../../src/base/supervisor.ts';
import type { Notice } from '../../../src/daemon/notify/notice.ts';
import type { ForgeServer } from '../../../src/forge/server.ts';
import { tasksJson } from '../../../src/peer/control/json.ts';
import type { PeerService } from '../../../src/peer/service.ts';
import { mayHaveParts } from '../../../src/protocol/parts/orders.ts';
import type { Task } from '../../../src/protocol/record.ts';
import { isTerminal } from '../../../src/protocol/state.ts';
import { type Watch, watchKeyOf } from '../../../src/protocol/watching/watch.ts';
import { piecesOfWork } from '../../../src/view/work.ts';
import { alpha } from '../../peer/control/fake-service.ts';
import type { VirtualClaimRefs } from '../../sim/forge/claim-refs.ts';
import { Random } from '../../sim/random.ts';
import { type Fate, sleep } from './agents.ts';
import { Bills } from './costs/bills.ts';
import { type Decide, type Decision, numberOf, observeTasks } from './decisions.ts';
import { critic, MemoryForge, repository } from './forge.ts';
import { openMemoryForge } from './forge-client.ts';
import { Mesh } from './mesh.ts';
import { maxDelayMs, Network, type Wire } from './network.ts';
import { Plans } from './parts/plans.ts';
import { type Pc, startPc } from './pc.ts';
import { Branches } from './people/branches.ts';
import { Consent } from './people/consent.ts';
import { Others } from './people/others.ts';
import { Person } from './people/person.ts';
import { Commands } from './rules/commands.ts';
import { isKnownGap } from './rules/gaps.ts';
import { Limit } from './rules/limit.ts';
import { MergeTimes } from './rules/merge-times.ts';
import { Rechecks } from './rules/rechecks.ts';
import { findViolations } from './rules/rules.ts';
import { Starts } from './rules/starts.ts';
import { listUnseenWaits, readWaitingIssues } from './rules/waits.ts';
import { useMemoryForIo } from './seams.ts';
import { describeSettings, type Settings } from './settings.ts';
import { createSides, listDoubledRequests } from './sides/sides.ts';
import { sendWebhooks } from './webhooks.ts';

export const monday = Date.UTC(2026, 5, 1, 9);
export const [minuteMs, hourMs] = [60_000, 3_600_000];

export interface Outcome {
  readonly violations: readonly string[];
  /** The violations that `rules/gaps.ts` excuses. */
  readonly gaps: readonly string[];
  /** One line for each thing that happened. */
  readonly story: readonly string[];
  readonly decisions: readonly Decision[];
}

/** Changes what each poller sees or does, at its two seams. Called once for each start of a PC. */
export interface Tampering {
  readonly forge?: (server: ForgeServer) => void;
  readonly service?: (service: PeerService) => Partial<PeerService>;
}

/** Lets `live` act in a new world, in virtual time, and checks the rules once it is quiet. */
export async function inWorld(
  settings: Settings,
  random: Random,
  live: (world: WeekWorld) => Promise<void>,
  tampering: Tampering = {},
): Promise<Outcome> {
  vi.useFakeTimers({ now: monday, toFake: ['setTimeout', 'clearTimeout', 'Date', 'performance'] });
  const world = new WeekWorld(settings, random, tampering);
  const stopListening = onFailure(({ error }) => world.onBug(error));
  try {
    using _ = useMemoryForIo(world.forge);
    await world.handPollingTo('alpha');
    await live(world);
    return await world.judge();
  } finally {
    stopListening();
    vi.useRealTimers();
  }
}

/** A forge, a mesh, its PCs and the people. */
export class WeekWorld {
  readonly forge: MemoryForge;
  readonly mesh: Mesh;
  readonly awayMesh: Mesh | null;
  readonly claimRefs: VirtualClaimRefs | null;
  readonly network: Network;
  readonly plans: Plans;
  readonly consent: Consent;
  readonly person: Person;
  readonly others: Others;
  readonly branches: Branches;
  readonly heard = new Set<string>();
  readonly fates: Fate[] = [];
  readonly decisions: Decision[] = [];
  poller: string | null = null;
  readonly #settings: Settings;
  readonly #random: Random;
  readonly #tampering: Tampering;
  readonly #story: (readonly [atMs: number, line: string])[] = [];
  readonly #bugs: string[] = [];
  readonly #notices: Notice[] = [];
  readonly #rechecks: Rechecks;
  readonly #mergeTimes: MergeTimes;
  readonly #commands: Commands;
  readonly #starts: Starts;
  readonly #limit: Limit;
  readonly #bills = new Bills();
  readonly #watch: Watch;
  readonly #pcs = new Map<string, Pc>();
  /** A PC that has not heard yet that another one polls. */
  #formerPoller: string | null = null;

  constructor(settings: Settings, random: Random, tampering: Tampering) {
    const { hasParts, autoMerge, anyBranch } = settings;
    const { tell, heard, fates } = this;
    [this.#settings, this.#random, this.#tampering] = [settings, random, tampering];
    const forge = new MemoryForge(settings, random.fork('forge'), tell, this.#decide);
    const watch = { ...repository, label: 'peer', bots: [], budgetUsd: null, autoMerge, anyBranch, id: 1 };
    this.forge = forge;
    this.#watch = {
      ...watch,
      since: forge.now(),
      ...(settings.maxOpen !== null && { maxOpen: settings.maxOpen }),
      ...(settings.hasCosts && { reviewBots: [critic.login] }),
    };
    this.network = new Network(random.fork('network'), settings.hasFaults, tell);
    this.plans = new Plans(forge, random.fork('plans'));
    const propose = ({ body }: Task): string | null =>
      hasParts && body.source.type === 'issue' && mayHaveParts(body, [{ watch: this.#watch }])
        ? this.plans.make(body.source.number)
        : null;
    const server = openMemoryForge(forge, this.network.wire);
    const spend = settings.hasCosts ? this.#bills.spend : undefined;
    const agentWorld = { forge, server, propose, spend, random: random.fork('agents'), fates, heard, tell };
    const sides = settings.hasTwoSides ? createSides(random.fork('claims')) : null;
    this.claimRefs = sides?.home.claimRefs ?? null;
    this.mesh = new Mesh(agentWorld, new Random(1), settings.endedKept, this.onBug, sides?.home);
    this.awayMesh = sides && new Mesh(agentWorld, new Random(2), settings.endedKept, this.onBug, sides.away);
    if (this.awayMesh !== null)
      observeTasks(this.awayMesh, (kind, number, detail) => this.#decide(kind, number, `${detail} (away)`));
    observeTasks(this.mesh, this.#decide);
    if (hasParts) this.plans.observe(this.mesh);
    const consent = new Consent(forge, this.#watch, (issue) => this.plans.partOf(issue)?.plan.parent);
    const service = this.serviceOf('page');
    this.consent = consent;
    this.person = new Person({ forge, consent, service, settings, random: random.fork('Anna'), tell: this.tellDeed });
    this.person.onAct = (issue) => this.#bills.noteAct(issue);
    this.others = new Others(forge, settings, this.tellDeed);
    this.branches = new Branches(forge, this.person, this.others, this.tellDeed);
    this.#rechecks = new Rechecks(forge, this.person, consent, this.mesh);
    this.#mergeTimes = new MergeTimes(forge, this.mesh, consent, () => this.poller !== null);
    forge.onMergedByMesh = (pull) => this.#mergeTimes.noteMerge(pull);
    forge.beforeOpenedByMesh = () => this.#mayRace();
    forge.findObjection = (pull) => this.person.findObjection(pull, heard);
    forge.findHold = (pull) => consent.findHold(pull);
    forge.findWrongBase = (pull) => consent.findWrongBase(pull);
    if (settings.hasPast) this.others.makePast(random.fork('past'));
    tell(`the watch begins: ${describeSettings(settings)}`);
    this.#starts = new Starts(forge, this.person, this.mesh, hasParts);
    this.#limit = new Limit(forge, this.mesh, settings.maxOpen);
    this.#commands = new Commands({
      forge,
      mesh: this.mesh,
      decisions: this.decisions,
      waitForPolls: this.#waitForPolls,
    });
    if (settings.hasWebhooks)
      sendWebhooks(forge, random.fork('webhooks'), (delivery) => this.#pcs.get('alpha')?.onWebhook(delivery));
  }

  tell = (line: string): void => void this.#story.push([Date.now(), line]);

  /** Tells what a person does on an issue or a pull request. */
  tellDeed = (number: number, line: string): void => {
    this.tell(line);
    this.#decide('deed', number, line);
  };

  onBug = (error: unknown): void => void this.#bugs.push(`bug: ${error instanceof Error ? error.stack : error}`);

  #decide: Decide = (kind, number, detail = '') => {
    this.decisions.push({ kind, number, detail, atMs: performance.now() });
    if (!['deed', 'merge', 'refusal', 'reply'].includes(kind)) this.tell(`${kind} on #${number}: ${detail}`);
  };

  async pass(ms: number): Promise<void> {
    await vi.advanceTimersByTimeAsync(Math.ceil(ms));
  }

  /** Waits until no task is open, and nothing has been decided or has happened for longer than any delay of the mesh. */
  async settle(): Promise<void> {
    const deadline = Date.now() + 3 * hourMs;
    const isQuiet = (): boolean =>
      Date.now() - (this.#story.at(-1)?.[0] ?? 0) > 3.5 * minuteMs &&
      [...this.mesh.archive.values(), ...(this.awayMesh?.archive.values() ?? [])].every(({ state }) =>
        isTerminal(state),
      );
    while (!isQuiet() && Date.now() < deadline) await this.pass(minuteMs - (performance.now() % minuteMs));
    if (!isQuiet()) this.#bugs.push('the mesh never comes to rest');
  }

  /** One poll may fail, and the next one may be slow. */
  #waitForPolls = async (): Promise<void> => {
    const { pollMs } = this.#settings;
    for (let polls = 0; polls < 4; polls = this.poller === null ? 0 : polls + 1) await sleep(pollMs);
  };

  /** Replaces the poller's process just before its next poll, so that only its memory is lost. */
  async restartBeforeNextPoll(): Promise<void> {
    const { pollMs } = this.#settings;
    await sleep(pollMs - (performance.now() % pollMs) - 1);
    const name = this.poller;
    if (name === null) return;
    this.switchOff(name);
    await sleep(1);
    if (this.poller === name) await this.handPollingTo(name);
  }

  /** The PC that has polled so far goes on running, and keeps what it remembers. */
  async handPollingTo(name: string): Promise<void> {
    this.tell(`${name} ${this.#pcs.has(name) ? 'polls' : 'starts, and polls'}`);
    if (this.poller !== null && this.poller !== name) this.#limit.noteSecondPoller();
    this.poller = name;
    if (!this.#pcs.has(name)) this.#pcs.set(name, await this.#startPc(name));
    if (this.awayMesh !== null && !this.#pcs.has('away')) this.#pcs.set('away', await this.#startPc('away'));
    for (const pc of this.#pcs.values()) pc.onPollerChange();
  }

  keepPollingForAMoment(): void {
    this.#formerPoller = this.poller;
    this.tell(`${this.poller ?? 'nobody'} goes on polling for a moment`);
    const giveWay = (): void => {
      this.#formerPoller = null;
      for (const pc of this.#pcs.values()) pc.onPollerChange();
    };
    setTimeout(giveWay, this.#random.fork(`twin ${performance.now()}`).whole(5_000, 90_000));
  }

  switchOffPoller(): void {
    if (this.poller === null) return;
    this.tell(`${this.poller} is switched off, and nobody polls`);
    this.switchOff(this.poller);
    this.poller = null;
  }

  /** The mesh as one PC sees it. */
  serviceOf(name: string): PeerService {
    const watch = this.#watch;
    const watches = () => [
      { key: watchKeyOf(watch), watch, poller: null, isOurs: [this.poller, this.#formerPoller, 'away'].includes(name) },
    ];
    const mesh = (name === 'away' && this.awayMesh) || this.mesh;
    const { sendCommand, subscribe } = mesh;
    const view = () => Object.assign(mesh.view(), { watches });
    return { self: alpha, startedAt: new Date(), view, sendCommand, subscribe } as Partial<PeerService> as PeerService;
  }

  readWaitingIssues = () => readWaitingIssues(this.mesh, this.#watch);

  /** Lets an hour pass and a new PC poll, and checks the rules. */
  async judge(): Promise<Outcome> {
    const { forge, mesh, person, consent, plans, heard, decisions } = this;
    vi.setSystemTime(Date.now() + hourMs);
    this.tell('an hour has passed');
    await this.settle();
    const [writeCount, rows] = [forge.writes.length, piecesOfWork(tasksJson(mesh.view()))];
    await this.pass(minuteMs);
    const meshes = this.awayMesh ? [mesh, this.awayMesh] : [mesh];
    const unseenWaits = this.poller === null ? [] : listUnseenWaits(forge, meshes, this.#watch);
    const decisionCount = decisions.length;
    await this.handPollingTo('gamma');
    await this.pass(1.5 * minuteMs);
    for (const name of this.#pcs.keys()) this.switchOff(name);
    const tasks = [...mesh.archive.values()].map((last) => mesh.view().task(last.task.id) ?? last);
    const pruned = tasks.filter(({ task }) => mesh.view().task(task.id) === null);
    const violations = findViolations({
      ...{ forge, person, consent, plans, heard, tasks, rows },
      prunedNumbers: new Set(pruned.map(({ task }) => numberOf(task))),
      notices: this.#notices,
      lateWrites: forge.writes.slice(writeCount),
      restart: { decisions: decisions.slice(decisionCount), rows: piecesOfWork(tasksJson(mesh.view())) },
      idleRechecks: this.#rechecks.idle,
      mergeTimes: this.#mergeTimes,
      starts: this.#starts,
      limit: this.#limit,
      ignoredCommands: this.#commands.listIgnored(),
    });
    const gaps = violations.filter((violation) => isKnownGap(violation, this.#settings));
    return {
      violations: [
        ...this.#bugs,
        ...this.#bills.listViolations(forge, mesh),
        ...listDoubledRequests(this.awayMesh ? [mesh, this.awayMesh] : []),
        ...new Set([...unseenWaits, ...listUnseenWaits(forge, meshes, this.#watch)]),
        ...violations.filter((one) => !gaps.includes(one)),
      ],
      gaps,
      story: this.#story.map(formatLine),
      decisions,
    };
  }

  switchOff(name: string): void {
    this.#pcs.get(name)?.kill();
    this.#pcs.delete(name);
  }

  /** The PC starts again, and two poll for a moment. */
  #killAndReplace(name: string): void {
    this.tell(`${name} is killed`);
    this.switchOff(name);
    const replace = async (): Promise<void> => {
      await this.handPollingTo('beta');
      this.keepPollingForAMoment();
      await this.handPollingTo('alpha');
    };
    setTimeout(() => replace().catch(this.onBug), 1_000);
  }

  /** While the request for a part's issue is on its way, another PC begins to poll, and opens the same one. */
  async #mayRace(): Promise<void> {
    if (this.#formerPoller !== null || !this.network.strikes(`race ${this.forge.nextNumber()}`, 0.15)) return;
    this.keepPollingForAMoment();
    await this.handPollingTo(this.poller === 'alpha' ? 'beta' : 'alpha');
    await sleep(maxDelayMs);
  }

  #startPc(name: string): Promise<Pc> {
    const { forge, network, onBug, tell } = this;
    const wire: Wire = (method, request) =>
      network.wire(method, async () => {
        const writeCount = forge.writes.length;
        const answer = await request();
        const hasWritten = this.#settings.hasParts && forge.writes.length > writeCount;
        if (hasWritten && network.strikes(`death of ${name} after ${method}`, 0.04)) this.#killAndReplace(name);
        return answer;
      });
    const onNotice = (notice: Notice): void => {
      // That CI fails is news about a commit, and not about a task.
      const pull = [...forge.pulls.values()].find(({ number }) => notice.url?.endsWith(`/pull/${number}`));
      this.#notices.push({ ...notice, ...(notice.title.endsWith('CI fails') && { task: pull?.head.id ?? '' }) });
    };
    const service = this.serviceOf(name);
    return startPc({
      ...{ name, wire, onBug, tell },
      pollMs: this.#settings.pollMs,
      service: { ...service, ...this.#tampering.service?.(service) },
      openForge: (ownWire) => {
        const server = openMemoryForge(forge, ownWire);
        this.#tampering.forge?.(server);
        return server;
      },
      onNotice: name === 'alpha' ? onNotice : null,
    });
  }
}

function formatLine([atMs, line]: readonly [number, string]): string {
  const time = new Date(atMs).toUTCString();
  const text = line.replaceAll(/<!--.*?-->|<\/?sub>|\*\*|https:\/\/\S*widgets/g, '').replaceAll(/\s+/g, ' ');
  return `${time.slice(0, 7)} ${time.slice(17, 25)}  ${text.slice(0, 240)}`;
}

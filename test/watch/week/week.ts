import { vi } from 'vitest';
import { noSpecialists } from '../../../src/agents/specialists/specialist.ts';
import type { ProcessContext } from '../../../src/base/process-context.ts';
import { onFailure } from '../../../src/base/supervisor.ts';
import type { Notice } from '../../../src/daemon/notify/notice.ts';
import { startNotifier } from '../../../src/daemon/notify/notifier.ts';
import { startProgressReporter } from '../../../src/daemon/progress-reporter.ts';
import { supervisedClock } from '../../../src/daemon/watching/start-watching.ts';
import { WatchedIssues } from '../../../src/daemon/watching/watched-issues.ts';
import { ForgeError } from '../../../src/forge/errors.ts';
import { tasksJson } from '../../../src/peer/control/json.ts';
import type { PeerEvent } from '../../../src/peer/core/step/io.ts';
import type { PeerService } from '../../../src/peer/service.ts';
import { mayHaveParts } from '../../../src/protocol/parts/orders.ts';
import type { Task } from '../../../src/protocol/record.ts';
import { isTerminal } from '../../../src/protocol/state.ts';
import { type Watch, watchKeyOf } from '../../../src/protocol/watch.ts';
import { piecesOfWork } from '../../../src/view/work.ts';
import { pollIntervalMs, Watcher } from '../../../src/watch/intake/watcher.ts';
import { alpha } from '../../peer/control/fake-service.ts';
import { Random } from '../../sim/random.ts';
import { sleep } from './agents.ts';
import { Consent } from './consent.ts';
import { MemoryForge, repository } from './forge.ts';
import { maxDelayMs, openMemoryForge, type Wire } from './forge-client.ts';
import { Mesh } from './mesh.ts';
import { Planner } from './parts/planner.ts';
import { Plans } from './parts/plans.ts';
import { Person } from './person.ts';
import { Rechecks } from './rechecks.ts';
import { findViolations } from './rules.ts';
import { envOf, useMemoryForIo } from './seams.ts';

const monday = Date.UTC(2026, 5, 1, 9);
const [minuteMs, hourMs] = [60_000, 3_600_000];

/** A peer's process. It may end in the middle of a poll. */
interface Pc {
  readonly onPollerChange: () => void;
  readonly kill: () => void;
}

export interface Outcome {
  readonly violations: readonly string[];
  /** One line for each thing that happened. */
  readonly story: readonly string[];
}

/** In a week with `parts`, agents propose them, and pollers are killed or doubled more often. */
type Kind = 'plain' | 'parts';

/** Lives through one week, and checks the rules once it is quiet. The same seed gives the same week. */
export async function simulateWeek(seed: number, kind: Kind = 'plain'): Promise<Outcome> {
  vi.useFakeTimers({ now: monday, toFake: ['setTimeout', 'clearTimeout', 'Date', 'performance'] });
  try {
    return await new Week(seed, kind).run();
  } finally {
    vi.useRealTimers();
  }
}

class Week {
  readonly #random: Random;
  readonly #network: Random;
  readonly #story: (readonly [atMs: number, line: string])[] = [];
  readonly #bugs: string[] = [];
  readonly #heard = new Set<string>();
  readonly #notices: Notice[] = [];
  readonly #forge: MemoryForge;
  readonly #mesh: Mesh;
  readonly #plans: Plans;
  readonly #hasParts: boolean;
  readonly #watch: Watch;
  readonly #pcs = new Map<string, Pc>();
  #poller: string | null = null;
  /** A PC that has not heard yet that another one polls. */
  #formerPoller: string | null = null;
  #hasFaults = true;

  constructor(seed: number, kind: Kind) {
    this.#hasParts = kind === 'parts';
    const root = new Random(seed);
    this.#random = root.fork('week');
    this.#network = root.fork('network');
    this.#forge = new MemoryForge(root.fork('forge'), this.#tell);
    const server = openMemoryForge(this.#forge, this.#wire);
    this.#plans = new Plans(this.#forge, root.fork('plans'));
    const propose = ({ body }: Task): string | null =>
      this.#hasParts && body.source.type === 'issue' && mayHaveParts(body, [{ watch: this.#watch }])
        ? this.#plans.make(body.source.number)
        : null;
    const world = {
      forge: this.#forge,
      server,
      propose,
      random: root.fork('agents'),
      heard: this.#heard,
      tell: this.#tell,
    };
    this.#mesh = new Mesh(world, this.#onBug);
    if (this.#hasParts) this.#plans.observe(this.#mesh);
    this.#forge.beforeOpenedByMesh = () => this.#mayRace();
    const settings = {
      label: 'peer',
      bots: [],
      budgetUsd: null,
      autoMerge: this.#random.chance(0.6),
      anyBranch: this.#random.chance(0.8),
    };
    this.#watch = { ...repository, ...settings, id: 1, since: this.#forge.now() };
  }

  #tell = (line: string): void => void this.#story.push([Date.now(), line]);

  #onBug = (error: unknown): void => void this.#bugs.push(`bug: ${error instanceof Error ? error.stack : error}`);

  /** Now and then a request is slow, or it is lost on its way there or back. */
  #wire: Wire = async (request) => {
    const dice = this.#hasFaults ? this.#network.next() : 1;
    if (dice < 0.03) await sleep(this.#network.whole(100, maxDelayMs));
    if (dice >= 0.004) return request();
    if (dice < 0.002) await request();
    this.#tell(`a request to the forge fails${dice < 0.002 ? ' after it had its effect' : ''}`);
    throw new ForgeError('network', 'the forge does not answer', 'try again later', null);
  };

  async run(): Promise<Outcome> {
    using _ = useMemoryForIo(this.#forge);
    const stopListening = onFailure(({ error }) => this.#onBug(error));
    const consent = new Consent(this.#forge, this.#watch, (issue) => this.#plans.partOf(issue)?.plan.parent);
    const person = new Person(this.#forge, consent, this.#serviceOf('page'), this.#random.fork('Anna'), this.#tell);
    this.#forge.findObjection = (pull) => person.findObjection(pull, this.#heard);
    this.#forge.findHold = (pull) => consent.findHold(pull);
    const rechecks = new Rechecks(this.#forge, person, consent, this.#mesh);
    await this.#handPollingTo('alpha');
    const surroundings = { forge: this.#forge, plans: this.#plans, person, consent, tell: this.#tell };
    const planner = new Planner({
      ...surroundings,
      service: this.#serviceOf('page'),
      random: this.#random.fork('parts'),
    });
    for (let deedsLeft = this.#random.whole(6, 16) * (this.#hasParts ? 2 : 1); deedsLeft > 0; deedsLeft -= 1) {
      void (this.#hasParts ? planner : person).act().catch(this.#onBug);
      await this.#pass(this.#random.magnitude(2_000, 6 * minuteMs));
      await this.#disturb();
    }
    this.#tell('from now on, nothing goes wrong');
    this.#hasFaults = false;
    this.#forge.isCalm = true;
    await this.#handPollingTo(this.#poller ?? 'alpha');
    await this.#settle();
    for (let turn = 0; this.#hasParts && turn < 40 && planner.finishUp(); turn += 1) await this.#settle();
    if (this.#random.chance(0.5)) {
      if (this.#forge.main.isBroken) this.#forge.moveMain({ isBroken: false });
      person.approveAll();
    }
    vi.setSystemTime(Date.now() + hourMs);
    this.#tell('an hour has passed');
    await this.#settle();
    const [writeCount, rows] = [this.#forge.writes.length, piecesOfWork(tasksJson(this.#mesh.view()))];
    await this.#pass(2 * pollIntervalMs);
    await this.#handPollingTo('gamma');
    await this.#pass(3 * pollIntervalMs);
    for (const pc of this.#pcs.values()) pc.kill();
    stopListening();
    const lateWrites = this.#forge.writes.slice(writeCount);
    const tasks = this.#mesh.view().tasks();
    const week = { forge: this.#forge, person, heard: this.#heard, tasks, rows, notices: this.#notices, lateWrites };
    return {
      violations: [
        ...this.#bugs,
        ...findViolations({ ...week, consent, plans: this.#plans, idleRechecks: rechecks.idle }),
      ],
      story: this.#story.map(formatLine),
    };
  }

  async #pass(ms: number): Promise<void> {
    await vi.advanceTimersByTimeAsync(Math.ceil(ms));
  }

  async #disturb(): Promise<void> {
    const isOff = this.#poller === null;
    const event = this.#random.weighted({ nothing: 12, night: 8, move: isOff ? 12 : this.#hasParts ? 6 : 2, crash: 2 });
    if (event === 'move') {
      if (this.#random.chance(0.5)) this.#keepPollingForAMoment();
      await this.#handPollingTo(this.#random.pick(['alpha', 'beta']));
    }
    if (event === 'crash' && this.#poller !== null) {
      this.#tell(`${this.#poller} is switched off, and nobody polls`);
      this.#pcs.get(this.#poller)?.kill();
      this.#poller = null;
    }
    // All PCs sleep, so their timers stand still. Most of the week passes like this.
    if (event === 'night') {
      const wakeAt = Date.now() + this.#random.whole(1, 60) * hourMs;
      if (wakeAt < monday + 7 * 24 * hourMs) vi.setSystemTime(wakeAt);
    }
  }

  /** The PC starts again, and two poll for a moment. */
  #killAndReplace(name: string): void {
    this.#tell(`${name} is killed`);
    this.#pcs.get(name)?.kill();
    const replace = async (): Promise<void> => {
      await this.#handPollingTo('beta');
      this.#keepPollingForAMoment();
      await this.#handPollingTo('alpha');
    };
    setTimeout(() => replace().catch(this.#onBug), 1_000);
  }

  /** While the request for a part's issue is on its way, another PC begins to poll, and opens the same one. */
  async #mayRace(): Promise<void> {
    if (!this.#hasFaults || this.#formerPoller !== null || !this.#network.chance(0.15)) return;
    this.#keepPollingForAMoment();
    await this.#handPollingTo(this.#poller === 'alpha' ? 'beta' : 'alpha');
    await sleep(maxDelayMs);
  }

  #keepPollingForAMoment(): void {
    this.#formerPoller = this.#poller;
    this.#tell(`${this.#poller ?? 'nobody'} goes on polling for a moment`);
    const giveWay = (): void => {
      this.#formerPoller = null;
      for (const pc of this.#pcs.values()) pc.onPollerChange();
    };
    setTimeout(giveWay, this.#random.whole(5_000, 90_000));
  }

  /** Waits until no task is open, and nothing has happened for longer than any delay of the mesh. */
  async #settle(): Promise<void> {
    const deadline = Date.now() + 3 * hourMs;
    const isQuiet = (): boolean =>
      Date.now() - (this.#story.at(-1)?.[0] ?? 0) > 3.5 * minuteMs &&
      this.#mesh
        .view()
        .tasks()
        .every(({ state }) => isTerminal(state));
    while (!isQuiet() && Date.now() < deadline) await this.#pass(minuteMs);
    if (!isQuiet()) this.#bugs.push('the mesh never comes to rest');
  }

  /** The PC that has polled so far goes on running, and keeps what it remembers. */
  async #handPollingTo(name: string): Promise<void> {
    this.#tell(`${name} ${this.#pcs.has(name) ? 'polls' : 'starts, and polls'}`);
    this.#poller = name;
    if (!this.#pcs.has(name)) this.#pcs.set(name, await this.#startPc(name));
    for (const pc of this.#pcs.values()) pc.onPollerChange();
  }

  /** The mesh as one PC sees it. */
  #serviceOf(name: string): PeerService {
    const watch = this.#watch;
    const watches = () => [
      { key: watchKeyOf(watch), watch, poller: null, isOurs: [this.#poller, this.#formerPoller].includes(name) },
    ];
    const { sendCommand, subscribe } = this.#mesh;
    const view = () => Object.assign(this.#mesh.view(), { watches });
    return { self: alpha, startedAt: new Date(), view, sendCommand, subscribe } as Partial<PeerService> as PeerService;
  }

  async #startPc(name: string): Promise<Pc> {
    let isAlive = true;
    /** A process that has ended sends nothing, and gets no answer. */
    const whileAlive = async <T>(action: () => Promise<T>): Promise<T> => {
      const answer = isAlive ? await action() : undefined;
      return isAlive ? (answer as T) : new Promise(() => {});
    };
    const mayDieAfterWrite: Wire = async (request) => {
      const writeCount = this.#forge.writes.length;
      const answer = await request();
      if (this.#hasParts && this.#hasFaults && this.#forge.writes.length > writeCount && this.#network.chance(0.04))
        this.#killAndReplace(name);
      return answer;
    };
    const server = openMemoryForge(this.#forge, (request) =>
      whileAlive(() => this.#wire(() => mayDieAfterWrite(request))),
    );
    const context = { env: envOf(server) } as ProcessContext;
    const listeners = new Set<(event: PeerEvent) => void>();
    const service: PeerService = {
      ...this.#serviceOf(name),
      sendCommand: (command) => whileAlive(() => this.#mesh.sendCommand(command)),
      subscribe: (listener) => {
        listeners.add(listener);
        return this.#mesh.subscribe(listener);
      },
    };
    const log = (_level: string, _event: string, { reason }: Record<string, unknown>): void =>
      this.#tell(`${name} logs: ${reason}`);
    const clock = supervisedClock(name);
    const watcher = new Watcher({
      server,
      mesh: new WatchedIssues(context, service, noSpecialists, log),
      clock,
      onTrigger: () => {},
      updateWatch: async () => true,
      onProblemChange: (_key, problem) => {
        if (problem !== null && !problem.includes('the forge does not answer')) this.#onBug(problem);
      },
    });
    const custom = async (notice: Notice): Promise<null> => {
      // That CI fails is news about a commit, and not about a task.
      const pull = [...this.#forge.pulls.values()].find(({ number }) => notice.url?.endsWith(`/pull/${number}`));
      this.#notices.push({ ...notice, ...(notice.title.endsWith('CI fails') && { task: pull?.head.id ?? '' }) });
      this.#tell(`${name} notifies: ${notice.title}: ${notice.text}`);
      return null;
    };
    const stops = [
      () => watcher.close(),
      startProgressReporter(context, service, clock.now),
      // Anna sits at this PC.
      ...(name === 'alpha'
        ? [await startNotifier(service, { path: name, channels: { desktop: null, custom }, log })]
        : []),
    ];
    return {
      onPollerChange: () => {
        watcher.refresh();
        for (const listener of listeners) listener({ type: 'watches' });
      },
      kill: () => {
        isAlive = false;
        this.#pcs.delete(name);
        for (const stop of stops) stop();
      },
    };
  }
}

function formatLine([atMs, line]: readonly [number, string]): string {
  const time = new Date(atMs).toUTCString();
  const text = line.replaceAll(/<!--.*?-->|<\/?sub>|\*\*|https:\/\/\S*widgets/g, '').replaceAll(/\s+/g, ' ');
  return `${time.slice(0, 7)} ${time.slice(17, 25)}  ${text.slice(0, 240)}`;
}

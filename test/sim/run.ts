import { maxAdvertsPerSecond } from '../../src/peer/core/mesh/membership.ts';
import type { Phase } from '../../src/protocol/state.ts';
import { defaultTiming } from '../../src/protocol/timing.ts';
import type { TaskId } from '../../src/protocol/values/ids.ts';
import { latestRelease } from '../support/programs/releases.ts';
import { type CheckTraits, flawless, VirtualChecks } from './forge/checks.ts';
import { VirtualClaimRefs } from './forge/claim-refs.ts';
import { FollowUps } from './forge/follow-ups.ts';
import { VirtualForge } from './forge/forge.ts';
import { Maintainers } from './forge/maintainers.ts';
import { Watchers } from './forge/watchers.ts';
import { Wire } from './forge/wire.ts';
import { Workers } from './forge/workers.ts';
import { Observers } from './observers/observers.ts';
import type { PeerSpec } from './observers/records.ts';
import { Survivors } from './observers/survivors.ts';
import { Trace } from './observers/trace.ts';
import { programOf } from './pc/programs.ts';
import { EventQueue } from './queue.ts';
import { Random } from './random.ts';
import type { Pc, RunOptions, RunResult, Traffic } from './result.ts';
import { runCommuterWeek } from './scenario/commuter/run.ts';
import { dismissAlone } from './scenario/dismissal.ts';
import { Faults } from './scenario/faults.ts';
import { Holiday } from './scenario/holiday.ts';
import { runMembership } from './scenario/membership-run.ts';
import { runNights } from './scenario/nights/run.ts';
import { drawLongQueueLength, drawPcs, specialtiesOf } from './scenario/pcs.ts';
import { People, submitMs } from './scenario/people.ts';
import { type Traits, traitsOf } from './scenario/profile.ts';
import { Replacement } from './scenario/replacement.ts';
import { runVendorNight } from './scenario/vendor/run.ts';
import { peerIdOf, World } from './world.ts';

const taskCounts = [3, 6, 10, 15] as const;
/** Only where the seed chooses the mesh, so that other runs can be compared. */
const flawed: CheckTraits = { brokenRepositories: 0.15, bugs: 0.25 };
const usualIdleCores = 4;
const stretchMs = 1_000;
const progressEveryMs = 10_000;
/** Roughly how long the time after the faults lasts. Only for the progress bar. */
const peaceMs = 60_000;
const restMs = 10_000;
/** By then the peers of a calm mesh have found each other. */
const metMs = 5_000;
/** Idle traffic is measured for this long, or for one advert of each peer: in a large mesh, those are rare. */
const idleMs = 8 * defaultTiming.advertIntervalMs;

/** Time for leases, grants and lost electors, and for data that only sync delivers. */
const recoveryMs = 3 * 60_000;
const publishingMs = 90_000;
/** What a pull request may still need after the faults: an answer to its reviewers, and a fix for its checks. */
const mostFollowUps = 2;
/** By then the poller has noticed what a pull request needs. */
const pollMs = 10_000;

const ended: readonly Phase['name'][] = ['done', 'failed', 'cancelled'];

interface Unended {
  readonly task: TaskId;
  readonly name: string;
}

/** One run: a phase with faults and submissions, then a phase without faults in which every task must end. */
export function run(options: RunOptions): RunResult {
  if (options.profile === 'vendor') return runVendorNight(options);
  if (options.profile === 'nights') return runNights(options);
  if (options.profile === 'commuter') return runCommuterWeek(options);
  return options.profile === 'members' ? runMembership(options) : new Run(options, traitsOf[options.profile]).result();
}

class Run {
  readonly #options: RunOptions;
  readonly #random: Random;
  readonly #traits: Traits;
  /** The last one joins later if a PC loses its disk. */
  readonly #pcs: readonly Pc[];
  readonly #observers: Observers;
  readonly #trace = new Trace();
  readonly #world: World;
  readonly #workers: Workers;
  readonly #claimRefs: VirtualClaimRefs;
  readonly #maintainers: Maintainers;
  readonly #faults: Faults | null;
  readonly #survivors = new Survivors();
  readonly #replacement: Replacement | null;
  readonly #hasHoliday: boolean;
  readonly #people: People;
  readonly #watchers: Watchers | null;
  #living: readonly string[];
  /** How many messages the peers have sent to find each other, if traffic is measured. */
  #metAfter = 0;

  constructor(options: RunOptions, traits: Traits) {
    this.#options = options;
    this.#random = new Random(options.seed).fork(options.profile);
    this.#traits = { ...traits, agents: { ...traits.agents, workMs: options.workMs ?? traits.agents.workMs } };
    const losesDisk = options.pcs === undefined && this.#random.fork('disks').chance(traits.faults?.lostDisks ?? 0);
    this.#pcs = options.pcs ?? drawPcs(options, this.#random.fork('pcs'), losesDisk ? 1 : 0);
    this.#observers = new Observers(peerIdOf, this.#traits.faults === null);
    const { agents, wire, maintainers, conditions, faults, money, people } = this.#traits;
    this.#hasHoliday = this.#random.fork('holidays').chance(people.holidays);
    const queue = new EventQueue();
    const forge = new VirtualForge(() => queue.nowMs, this.#observers);
    const random = (purpose: string): Random => this.#random.fork(purpose);
    const checks = new VirtualChecks(this.#pcs, random('checks'), options.peers === 0 ? flawed : flawless);
    this.#workers = new Workers(forge, new Wire(queue, random('wire'), wire), random('agents'), agents, checks);
    this.#claimRefs = new VirtualClaimRefs(new Wire(queue, random('claims'), wire));
    this.#maintainers = new Maintainers(queue, random('maintainers'), forge, maintainers);
    this.#observers.add(this.#survivors);
    this.#observers.add(this.#maintainers);
    const specs = this.#specs(losesDisk);
    this.#world = new World(specs, {
      queue,
      random,
      agents: this.#workers,
      // Claims keep most duplicates from starting, so the fence needs runs without them.
      ...(random('uses claims').chance(0.6) && { claimRefs: this.#claimRefs }),
      lostCheckpoints: faults?.lostCheckpoints ?? 0,
      conditions,
      timing: { budgetDayMs: money.dayMs },
      observer: this.#observers,
      trace: this.#trace,
      traffic: options.traffic ?? false,
      recording: false,
    });
    this.#living = this.#world.names;
    this.#faults = faults && new Faults(this.#world, faults, random('faults'), this.#observers);
    if (this.#faults !== null) this.#observers.add(this.#faults);
    const newcomer = specs.find(({ later }) => later === true)?.name;
    this.#replacement =
      newcomer === undefined
        ? null
        : new Replacement(this.#world, random('replacement'), this.#survivors, newcomer, this.#observers);
    this.#people = this.#beginPeople();
    this.#watchers = this.#beginWatching(forge);
  }

  result(): RunResult {
    const { seed, profile, durationMs } = this.#options;
    if (this.#options.traffic === true)
      this.#world.queue.after(metMs, () => {
        this.#metAfter = this.#world.traffic.total().messages;
      });
    this.#faults?.begin();
    this.#watchers?.begin(durationMs);
    if (this.#faults !== null) this.#replacement?.begin(durationMs, this.#faults);
    this.#updateSome();
    this.#liveUntil(
      this.#options.isBacklog ? Math.max(durationMs, metMs + this.#options.tasks * submitMs + stretchMs) : durationMs,
    );
    this.#makePeace();
    if (this.#watchers !== null) this.#agreeOn(this.#watchers);
    this.#untilAllEnded();
    if (this.#watchers !== null) this.#finishPulls(this.#watchers);
    this.#look();
    if (this.#hasHoliday) this.#goOnHoliday();
    this.#replacement?.settle(this.#living);
    this.#dismiss();
    const traffic = this.#rest();
    const { history, failovers, judge, named, log } = this.#observers;
    return {
      seed,
      profile,
      peers: this.#world.names,
      pcs: this.#pcs,
      virtualMs: this.#world.nowMs,
      events: this.#trace.events,
      violations: judge.violations,
      exceptions: judge.exceptions,
      occurred: named.counts,
      trace: this.#trace.hash,
      lastEvents: judge.findings.length === 0 ? [] : log.about(judge.suspect),
      tasks: history.histories(
        (task) => this.#phaseOf(task) ?? 'lost',
        (task) => this.#workers.durationsOf(task),
      ),
      faults: history.faults,
      failoversMs: failovers.ms,
      headlessFailoversMs: failovers.headlessMs,
      agentTime: this.#workers.agentTime.totals,
      traffic,
    };
  }

  #specs(losesDisk: boolean): readonly PeerSpec[] {
    const { beside } = this.#options;
    const random = this.#random.fork('peers');
    const { rates, wallOffsetMs, money, people, faults } = this.#traits;
    const purses = this.#random.fork('purses');
    const mesh = purses.chance(money.meshes) ? { meshDailyUsd: purses.between(...money.meshUsd) } : {};
    const helpers = this.#random.fork('agents');
    const memories = this.#random.fork('memories');
    const forgets = faults !== null && memories.chance(0.3);
    const versions = this.#random.fork('versions');
    // Under the limit, watchers could not submit every issue in time.
    const isWatched = this.#random.fork('watches').chance(people.watches);
    const isCrowded = !isWatched && this.#random.fork('crowds').chance(people.crowds);
    return this.#pcs.map(({ name, specialties, capacity, speed, hasSandbox }, index) => ({
      later: losesDisk && index === this.#pcs.length - 1,
      name,
      specialties,
      capacity,
      ...(hasSandbox && { sandbox: 'bubblewrap' }),
      idleCores: speed * usualIdleCores,
      // The two extremes meet often, because the margins exist for that case.
      rate: random.chance(0.5) ? random.pick(rates) : random.between(...rates),
      wallOffsetMs: random.between(-wallOffsetMs, wallOffsetMs),
      ...(purses.chance(money.peers) && { dailyUsd: purses.magnitude(...money.peerUsd) }),
      ...mesh,
      // As if hundreds of other tasks had ended too.
      ...(forgets && { endedKept: memories.pick([0, 1, 3]) }),
      ...(isCrowded && { openTasks: 2 }),
      longQueueLength: drawLongQueueLength(this.#random.fork('long queues')),
      ...(beside && versions.chance(0.5) && { program: programOf(beside) }),
      ...(helpers.chance(0.3) && { agents: [{ name: 'script' }, { name: 'other' }] as const }),
    }));
  }

  /** Some people update a PC with the released version during the run. */
  #updateSome(): void {
    const random = this.#random.fork('updates');
    if (this.#options.beside !== latestRelease) return;
    for (const name of this.#world.names)
      if (random.chance(0.5))
        this.#world.queue.after(random.between(0, this.#options.durationMs), () => this.#world.update(name));
  }

  #beginPeople(): People {
    const { tasks, durationMs, specialties, pcs, isBacklog } = this.#options;
    const random = this.#random.fork('people');
    const count = tasks === 0 ? random.pick(taskCounts) : tasks;
    const people = new People(this.#world, random, {
      tasks: count,
      durationMs,
      specialties: specialties ?? specialtiesOf(this.#pcs),
      mix: pcs !== undefined ? 'even' : specialties !== undefined ? 'some required' : 'random',
      ...(isBacklog === true && { backlogAtMs: metMs }),
      traits: this.#traits.people,
      withdrawals: this.#traits.people.cancels,
      priorityChanges: this.#options.peers === 0 ? 0.2 : 0,
    });
    this.#observers.add(people);
    people.begin();
    return people;
  }

  #beginWatching(forge: VirtualForge): Watchers | null {
    const random = this.#random.fork('watches');
    if (!random.chance(this.#traits.people.watches)) return null;
    const followUps = new FollowUps(this.#world, forge);
    this.#observers.add(followUps);
    return new Watchers(this.#world, random, this.#observers, followUps);
  }

  /** I15: the peers agree, and have submitted all issues, within this time after the faults. They also replace a suspended poller. */
  #agreeOn(watchers: Watchers): void {
    watchers.calmDown(this.#living);
    this.#world.runFor(recoveryMs);
    watchers.look(this.#living);
    watchers.suspendPoller(this.#living);
  }

  /** A pull request gets one follow-up at a time, so the next one starts only when the others have ended. */
  #finishPulls(watchers: Watchers): void {
    for (let left = mostFollowUps; left > 0; left -= 1) {
      this.#world.runFor(pollMs);
      this.#untilAllEnded();
    }
    watchers.lookAtPulls(this.#living);
  }

  /** A month later all peers are back, and tasks that were known to have ended still are. */
  #goOnHoliday(): void {
    const everybody = this.#replacement?.present ?? this.#world.names;
    const absent = everybody.filter((name) => !this.#living.includes(name));
    this.#living = everybody;
    new Holiday(this.#world, this.#random.fork('holiday'), this.#people, this.#observers).pass(absent);
    this.#untilAllEnded();
    this.#look();
  }

  #dismiss(): void {
    const random = this.#random.fork('dismissals');
    if (random.chance(this.#traits.people.dismissals)) dismissAlone(this.#world, this.#living, random, this.#observers);
  }

  #liveUntil(untilMs: number): void {
    while (this.#world.nowMs < untilMs) {
      this.#world.runFor(Math.min(progressEveryMs, untilMs - this.#world.nowMs));
      this.#tell(this.#world.nowMs / (untilMs + peaceMs));
    }
  }

  /** Ends all faults: the network is whole, agents succeed, and all peers are back, or enough of them. */
  #makePeace(): void {
    this.#world.network.calmDown();
    this.#workers.calmDown();
    this.#claimRefs.calmDown();
    this.#maintainers.calmDown();
    if (this.#faults === null) return;
    const present = this.#replacement?.present ?? this.#world.names;
    this.#living = this.#survivors.choose(present, this.#random.fork('survivors'), this.#hasHoliday);
    this.#faults.callOff(this.#living);
  }

  /**
   * The time limit of I5. A PC whose key was rejected makes no bids for 15 minutes, which is longer than the recovery
   * from a refused push, a lease, a grant or a lost elector. A PC whose budget is spent waits for the next day. After
   * that, each slot may have to repeat its attempt and work through its share of the queue.
   */
  #boundMs(): number {
    const longestMs = this.#traits.agents.workMs[1] / Math.min(...this.#pcs.map(({ speed }) => speed));
    const open = this.#observers.history.tasks.length - this.#observers.history.ended;
    const turns = 2 * Math.ceil(open / this.#living.length);
    const { quotaRetryMs } = defaultTiming;
    const { dayMs, peers, meshes } = this.#traits.money;
    const longestWaitMs = Math.max(quotaRetryMs, peers + meshes > 0 ? dayMs : 0);
    return longestWaitMs + recoveryMs + turns * (longestMs + publishingMs);
  }

  #untilAllEnded(): void {
    if (this.#doAllEnd() || !this.#adoptLost()) return;
    this.#doAllEnd();
  }

  #doAllEnd(): boolean {
    const untilMs = this.#world.nowMs + this.#boundMs();
    // A goodbye that a sleep has interrupted ends only now, and its restart is the last fault.
    while (this.#living.some((name) => this.#world.isLeaving(name)) && this.#world.nowMs < untilMs)
      this.#world.runFor(stretchMs);
    let late = this.#unended(null);
    for (; late !== null && this.#world.nowMs < untilMs; late = this.#unended(late)) this.#world.runFor(stretchMs);
    return late === null;
  }

  /**
   * The peers may hand a task to a PC that has lost its disk a moment ago, which they do not know yet. As `peer status`
   * tells them, a person then adopts the task. Returns true if there was one.
   */
  #adoptLost(): boolean {
    const [adopter = ''] = this.#living;
    const lost = this.#replacement?.lost ?? null;
    if (lost === null) return false;
    const gone = this.#world.tasks(adopter).filter(({ generation }) => `${generation.electorate}` === peerIdOf(lost));
    for (const { task } of gone) this.#world.command(adopter, { type: 'adopt', task: task.id });
    return gone.length > 0;
  }

  /**
   * Finds a peer that does not know that some task has ended. Tries the last result first, since it often still
   * applies.
   */
  #unended(last: Unended | null): Unended | null {
    if (last !== null && !this.#knowsEnd(last)) return last;
    for (const task of this.#known())
      for (const name of this.#living) if (!this.#knowsEnd({ task, name })) return { task, name };
    return null;
  }

  #knowsEnd({ task, name }: Unended): boolean {
    const phase = this.#world.phase(name, task);
    return phase !== null && ended.includes(phase);
  }

  /** The tasks that a running peer knows or has acknowledged. A record that only one dead peer had may be gone. */
  #known(): readonly TaskId[] {
    const acknowledged = this.#observers.judge.acknowledged;
    return this.#observers.history.tasks.filter((task) => acknowledged.has(task) || this.#phaseOf(task) !== null);
  }

  #look(): void {
    this.#world.runFor(stretchMs);
    for (const task of this.#known()) {
      for (const peer of this.#living) {
        const phase = this.#world.phase(peer, task);
        this.#observers.see({ at: this.#world.nowMs, peer, type: 'shows', task, phase });
      }
    }
  }

  /** Measures the traffic of a mesh that has nothing left to do. */
  #rest(): Traffic | null {
    const { traffic, names } = this.#world;
    if (this.#options.traffic !== true) {
      this.#world.runFor(restMs);
      return null;
    }
    // After the same time, each peer has sent the same number of adverts.
    const roundMs = Math.max(defaultTiming.advertIntervalMs, ((names.length - 1) * 1_000) / maxAdvertsPerSecond);
    const rounds = Math.ceil((this.#world.nowMs - metMs) / roundMs);
    this.#world.runFor(metMs + rounds * roundMs - this.#world.nowMs);
    const before = traffic.total();
    const idleRounds = Math.ceil(idleMs / roundMs);
    this.#world.runFor(idleRounds * roundMs);
    const after = traffic.total();
    const share = ((idleRounds * roundMs) / 1_000) * this.#living.length;
    const idleMessages = after.messages - before.messages;
    this.#tell(1);
    return {
      ...before,
      messagesByPeer: Object.fromEntries(names.map((name) => [name, traffic.of(name).messages])),
      bytesByPeer: Object.fromEntries(names.map((name) => [name, traffic.of(name).bytes])),
      taskMessages: before.messages - this.#metAfter - (idleMessages * rounds) / idleRounds,
      idleBytesPerPeerPerSecond: (after.bytes - before.bytes) / share,
      idleMessagesPerPeerPerSecond: idleMessages / share,
    };
  }

  #phaseOf(task: TaskId): Phase['name'] | null {
    for (const name of this.#living) {
      const phase = this.#world.phase(name, task);
      if (phase !== null) return phase;
    }
    return null;
  }

  #tell(done: number): void {
    this.#options.onProgress?.(done, this.#observers.history.ended);
  }
}

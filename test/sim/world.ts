import type {
  Command,
  Effect,
  Input,
  PeerClock,
  PeerView,
  Reply,
  SpendView,
  TaskView,
  WatchView,
} from '../../src/peer/core/step/io.ts';
import type { Round } from '../../src/peer/core/tasks/rounds.ts';
import type { View } from '../../src/peer/core/view.ts';
import type { AgentReport, Job, RetentionStatus } from '../../src/protocol/agent.ts';
import type { Advert } from '../../src/protocol/mesh/hello.ts';
import type { Phase } from '../../src/protocol/state.ts';
import type { Draft } from '../../src/protocol/task/draft.ts';
import { defaultTiming, type Timing } from '../../src/protocol/timing.ts';
import type { Tombstone } from '../../src/protocol/tombstone.ts';
import type { BlobId, CommandId, Now, PeerId, RunId, TaskId, TaskKey } from '../../src/protocol/values/ids.ts';
import { promptKey } from '../../src/protocol/values/task-key.ts';
import type { WatchKey } from '../../src/protocol/watching/watch.ts';
import type { TypedReply } from '../../src/watch/replies/reply.ts';
import type { VirtualClaimRefs } from './forge/claim-refs.ts';
import { membersText } from './network/doors.ts';
import { type Conditions, type Cut, type CutKind, goodConditions, VirtualNetwork } from './network/network.ts';
import { TrafficCounter } from './network/traffic.ts';
import { heldBy } from './observers/held.ts';
import type { Observer } from './observers/observation.ts';
import type { PeerSpec, Records } from './observers/records.ts';
import type { Trace } from './observers/trace.ts';
import { ScriptedAgents, type VirtualAgents } from './pc/agents.ts';
import type { DiskImage } from './pc/disk.ts';
import { Driver, exitMs } from './pc/driver.ts';
import { Node } from './pc/node.ts';
import { today } from './pc/programs.ts';
import { type AgentScript, draftOf, type PublishScript, type StopScript } from './pc/script.ts';
import { EventQueue } from './queue.ts';
import { Random } from './random.ts';
import { toRetryCommand } from './retry-command.ts';

export interface WorldOptions {
  readonly seed?: number;
  /** Pass a queue to share it with other events. */
  readonly queue?: EventQueue;
  /** A random stream for each purpose, instead of one for everything. */
  readonly random?: (purpose: string) => Random;
  readonly timing?: Partial<Timing>;
  readonly agent?: AgentScript;
  readonly publish?: PublishScript;
  readonly stop?: StopScript;
  /** Replaces the scripted agents. */
  readonly agents?: VirtualAgents;
  /** Without a git server, the peers use no claims. */
  readonly claimRefs?: VirtualClaimRefs;
  /** The share of crashes that also destroy the checkpoints on the disk. */
  readonly lostCheckpoints?: number;
  readonly conditions?: Conditions;
  readonly observer?: Observer;
  readonly trace?: Trace;
  readonly onEffect?: (peer: string, effect: Effect) => void;
  /** Whether bytes are counted. */
  readonly traffic?: boolean;
  /** Turned off for runs of hours, since `Records` keep everything. */
  readonly recording?: boolean;
}

/** Many cores in one process, with a virtual clock, network and disk. Nothing here waits for real time. */
export class World implements Records {
  readonly queue: EventQueue;
  readonly replies: Records['replies'] = new Map();
  readonly events: Records['events'] = [];
  readonly started: Records['started'] = [];
  readonly stopped: Records['stopped'] = [];
  readonly ended: Records['ended'] = [];
  readonly published: Records['published'] = [];
  readonly observed: Records['observed'] = [];
  readonly sent: Records['sent'] = [];
  readonly names: readonly string[];
  readonly traffic: TrafficCounter;
  readonly #driver: Driver;
  readonly #ids: readonly PeerId[];
  #commands = 0;

  constructor(specs: readonly PeerSpec[], options: WorldOptions = {}) {
    this.queue = options.queue ?? new EventQueue();
    const own = new Random(options.seed ?? 1);
    const random = options.random ?? (() => own);
    this.names = specs.map(({ name }) => name);
    this.#ids = this.names.map(peerIdOf);
    this.traffic = new TrafficCounter(options.traffic ?? false);
    this.#driver = new Driver({
      queue: this.queue,
      random,
      nodes: new Map(specs.map((spec) => [peerIdOf(spec.name), new Node(peerIdOf(spec.name), spec)])),
      network: (host) => new VirtualNetwork(this.queue, random('network'), host, options.conditions ?? goodConditions),
      agents: options.agents ?? new ScriptedAgents(options.agent, options.publish, options.stop),
      claimRefs: options.claimRefs ?? null,
      lostCheckpoints: options.lostCheckpoints ?? 0,
      timing: { ...defaultTiming, ...options.timing },
      traffic: this.traffic,
      records: options.recording === false ? null : this,
      observer: options.observer ?? null,
      trace: options.trace ?? null,
      onEffect: options.onEffect ?? null,
      isMixed: specs.some(({ program }) => program !== undefined),
    });
    for (const { name, later } of specs) if (later !== true) this.start(name);
  }

  get nowMs(): number {
    return this.queue.nowMs;
  }

  get network(): VirtualNetwork {
    return this.#driver.network;
  }

  // ── faults of peers ────────────────────────────────────────────────────────────────────────────────────────────────

  /** `changes` are new settings, for this run and later ones. */
  start(name: string, changes: Partial<PeerSpec> = {}): void {
    const node = this.#node(name);
    node.spec = { ...node.spec, ...changes };
    this.#driver.start(node);
  }

  /** `kill -9`: memory, agents and everything unsynced are gone. Neighbours notice when their redial is refused. */
  kill(name: string): void {
    this.#driver.end(this.#node(name), 'crashed');
  }

  /**
   * Kills it in the middle of its next step: the writes of the first effects are kept, the other effects never happen.
   */
  doom(name: string, share: number): void {
    this.#node(name).doom = share;
  }

  /** Cancels what `doom` has planned for its next step. */
  spare(name: string): void {
    this.#node(name).doom = null;
  }

  /** Says goodbye, hands everything over, and exits when that is done. */
  leave(name: string, isRestart = false): void {
    this.#node(name).leaving = true;
    this.command(name, { type: 'drain', isRestart });
  }

  /** The PC gets into other hands, while its peer runs. Returns false if it does not run. */
  steal(name: string): boolean {
    this.#driver.doors.steal(this.#node(name));
    return this.#node(name).loot !== null;
  }

  /** `peer join`, or a copy of mesh.json. */
  copyMesh(from: string, to: string): void {
    this.#driver.doors.copyMesh(this.#node(from), this.#node(to));
  }

  /** A stolen PC tries to connect to all others. */
  prowl(name: string): void {
    this.#driver.network.connect(this.#node(name).id);
  }

  /** Ends a process that still has time to send its messages and write its lazy records. */
  exit(name: string): void {
    this.runFor(exitMs);
    this.#driver.exit(this.#node(name));
  }

  /** `kill -STOP` and `-CONT`: the clocks, agents and connections continue, but the peer handles nothing. */
  pause(name: string): void {
    this.#node(name).standing = 'paused';
    this.#driver.changed(this.#node(name), 'paused');
    this.#driver.network.suspend(this.#node(name).id);
  }

  resume(name: string): void {
    const node = this.#node(name);
    if (node.standing !== 'paused') return;
    node.standing = 'running';
    this.#driver.changed(node, 'continued');
    node.release();
    this.#driver.network.resume(node.id);
  }

  /** The PC goes to sleep: its monotonic clock stands still, nothing reaches it, and its agents stop as well. */
  sleep(name: string): void {
    const node = this.#node(name);
    const leases = this.#driver.leasesOf(node);
    node.standing = 'asleep';
    node.clock.sleep(this.nowMs);
    node.sleepCut = this.#driver.network.cut([node.id], this.#others(node));
    this.#driver.changed(node, 'slept', leases);
  }

  /** The PC wakes up, and its wall clock has moved on. Unless `noticed` is false, the core hears of it first. */
  wake(name: string, noticed = true): void {
    const node = this.#node(name);
    if (node.standing !== 'asleep') return;
    node.standing = 'running';
    node.clock.wake(this.nowMs);
    if (!noticed) node.lostMs(this.#driver.now(node));
    this.#driver.changed(node, 'woke');
    this.#driver.endSleepCut(node);
    node.release();
  }

  /** Moves the wall clocks of these PCs, as if they had slept or been off, or as if a person had set the clocks. */
  leap(ms: number, names = this.names): void {
    for (const name of names) this.#node(name).clock.leap(ms);
  }

  /** Blocks all messages between the two groups. */
  cut(some: readonly string[], others: readonly string[], kind: CutKind = {}): Cut {
    return this.#driver.network.cut(some.map(peerIdOf), others.map(peerIdOf), kind);
  }

  heal(cut?: Cut): void {
    this.#driver.network.heal(cut);
  }

  isUp(name: string): boolean {
    return this.#node(name).core !== null;
  }

  isLeaving(name: string): boolean {
    return this.isUp(name) && this.#node(name).leaving;
  }

  isPaused(name: string): boolean {
    return this.#node(name).standing === 'paused';
  }

  isRunning(name: string): boolean {
    return this.#node(name).isRunning;
  }

  // ── what people do ─────────────────────────────────────────────────────────────────────────────────────────────────

  /** Installs today's version, which runs from the next start on. */
  update(name: string): void {
    const node = this.#node(name);
    node.spec = { ...node.spec, program: today };
  }

  /** Each submission gets its own key, unless one is given. */
  submit(name: string, draft: Partial<Draft> = {}, again = false): string {
    const key = promptKey(`${this.#commands}`);
    return this.command(name, { type: 'submit', draft: draftOf({ key, ...draft }), again });
  }

  /** Asks for the next round, whether or not this PC has heard that the task has ended. */
  retry(name: string, task: TaskId, typed: TypedReply = {}): string {
    const known = [name, ...this.names].flatMap((one) => this.task(one, task) ?? []);
    return this.command(name, toRetryCommand(task, known, typed));
  }

  /** Gives a command, and returns the key for finding its reply. */
  command(name: string, command: Command): string {
    this.#commands += 1;
    const id = `command-${this.#commands}` as CommandId;
    this.#driver.observe({ at: this.nowMs, peer: name, type: 'asked', id, command });
    this.#driver.input(this.#node(name), { type: 'command', id, command });
    return id;
  }

  /** A peer with a newer program greets this one. They have no protocol in common. */
  greet(name: string, newer: PeerId, polls: readonly string[]): void {
    this.#driver.input(this.#node(name), { type: 'incompatible-peer', peer: newer, name: 'newer', polls });
  }

  /** Waits for the reply to a command. */
  reply(key: string, withinMs = 20_000): Reply {
    this.until(`a reply to ${key}`, () => this.replies.has(key), withinMs);
    const reply = this.replies.get(key);
    if (reply === undefined) throw new Error(`no reply to ${key}`);
    return reply;
  }

  report(name: string, run: RunId, report: AgentReport): void {
    this.#driver.agentReport(this.#node(name), run, report);
  }

  input(name: string, input: Input): void {
    this.#driver.input(this.#node(name), input);
  }

  // ── time and observations ──────────────────────────────────────────────────────────────────────────────────────────

  runFor(ms: number): void {
    this.queue.runUntil(this.nowMs + ms, () => false);
  }

  /** Runs until the condition is true. @throws if that takes longer than `withinMs` of virtual time. */
  until(what: string | (() => string), condition: () => boolean, withinMs = 60_000): void {
    if (!this.queue.runUntil(this.nowMs + withinMs, condition))
      throw new Error(`not within ${withinMs} ms: ${typeof what === 'string' ? what : what()}`);
  }

  task(name: string, id: TaskId): TaskView | null {
    return this.view(name)?.task(id) ?? null;
  }

  /** The phase that this peer shows, pruned or not, or null if it does not know the task. */
  phase(name: string, id: TaskId): Phase['name'] | null {
    return this.task(name, id)?.state.phase.name ?? this.tombstone(name, id)?.end.name ?? null;
  }

  tombstone(name: string, id: TaskId): Tombstone | null {
    return this.view(name)?.tombstone(id) ?? null;
  }

  rounds(name: string, key: TaskKey): readonly Round[] {
    return this.view(name)?.rounds(key) ?? [];
  }

  fate(name: string, id: TaskId): RetentionStatus | null {
    return this.view(name)?.retentionStatus(id) ?? null;
  }

  tasks(name: string): readonly TaskView[] {
    return this.view(name)?.tasks() ?? [];
  }

  watches(name: string): readonly WatchView[] {
    return this.view(name)?.watches() ?? [];
  }

  /** The members and the key in the peer's mesh.json, as text. */
  members(name: string): string {
    return membersText(this.#node(name).mesh);
  }

  peers(name: string): readonly string[] {
    return this.adverts(name).map((advert) => advert.name);
  }

  /** The other peer's row in `peer status`. */
  peerView(name: string, other: string): PeerView | undefined {
    return this.view(name)
      ?.peers()
      .find(({ advert }) => advert.peer === peerIdOf(other));
  }

  hasMet(name: string, other: string): boolean {
    return (
      this.view(name)
        ?.names()
        .some(([peer]) => peer === peerIdOf(other)) === true
    );
  }

  adverts(name: string): readonly Advert[] {
    return (this.view(name)?.peers() ?? []).map(({ advert }) => advert);
  }

  clocks(name: string): readonly PeerClock[] {
    return this.view(name)?.clocks() ?? [];
  }

  spend(name: string): SpendView {
    const view = this.view(name);
    if (view === null) throw new Error(`${name} is down`);
    return view.spend();
  }

  watchesBy(name: string, editor: string): readonly WatchKey[] {
    return this.view(name)?.watchesBy(peerIdOf(editor)) ?? [];
  }

  /** Null while the peer is off. */
  view(name: string): View | null {
    const node = this.#node(name);
    return node.core?.view(this.#driver.now(node)) ?? null;
  }

  /** The number of entries in its core's memory: see `heldBy`. */
  held(name: string): Readonly<Record<string, number>> {
    return heldBy(this.#node(name).core ?? {});
  }

  running(name: string): readonly Job[] {
    return [...this.#node(name).agents.values()];
  }

  incarnation(name: string): number {
    return this.#node(name).incarnation;
  }

  wallMs(name: string): Now['wallMs'] {
    return this.#node(name).clock.wall(this.nowMs);
  }

  /** What a start of this peer would find on disk. */
  stored(name: string): ReturnType<DiskImage['load']>['stored'] {
    return this.#node(name).disk.load().stored;
  }

  hasCheckpoint(name: string, task: TaskId, blob: BlobId): boolean {
    return this.#node(name).checkpoints.has(task, blob);
  }

  /** Acts as if its disk were full. */
  refuseCheckpoints(name: string): void {
    this.#node(name).checkpoints.isFull = true;
  }

  nameOf(peer: PeerId): string {
    return this.#driver.at(peer).name;
  }

  // ── helpers ────────────────────────────────────────────────────────────────────────────────────────────────────────

  #others(node: Node): readonly PeerId[] {
    return this.#ids.filter((id) => id !== node.id);
  }

  #node(name: string): Node {
    return this.#driver.at(peerIdOf(name));
  }
}

export const peerIdOf = (name: string): PeerId => `peer${name.replaceAll(/[^1-9A-HJ-NP-Za-km-z]/g, 'x')}` as PeerId;

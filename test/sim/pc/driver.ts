import type { Effect, Input } from '../../../src/peer/core/step/io.ts';
import type { AgentReport } from '../../../src/protocol/agent.ts';
import { isFinalReport } from '../../../src/protocol/agent.ts';
import { isTerminal } from '../../../src/protocol/state.ts';
import type { Timing } from '../../../src/protocol/timing.ts';
import { dayOf } from '../../../src/protocol/values/days.ts';
import { type Now, type PeerId, type RunId, type TaskId, taskOfRun } from '../../../src/protocol/values/ids.ts';
import type { VirtualClaimRefs } from '../forge/claim-refs.ts';
import { Doors } from '../network/doors.ts';
import type { NetworkHost, VirtualNetwork } from '../network/network.ts';
import { opened, receivedOf } from '../network/opened.ts';
import type { TrafficCounter } from '../network/traffic.ts';
import type { Observation, Observer, PeerChange } from '../observers/observation.ts';
import type { Outgoing, Records } from '../observers/records.ts';
import type { Trace } from '../observers/trace.ts';
import type { EventQueue } from '../queue.ts';
import type { Random } from '../random.ts';
import type { AgentHost, VirtualAgents } from './agents.ts';
import { type CopiesHost, VirtualCopies } from './copies.ts';
import { configOf } from './core-config.ts';
import type { Node } from './node.ts';
import { readGossip, readHello, readMessage, SeenValues, today } from './programs.ts';

/** How long the last messages of an exiting process take to leave. */
export const exitMs = 5;

export interface DriverParts {
  readonly queue: EventQueue;
  /** A separate random stream for each purpose. */
  readonly random: (purpose: string) => Random;
  readonly nodes: ReadonlyMap<PeerId, Node>;
  readonly network: (host: NetworkHost) => VirtualNetwork;
  readonly agents: VirtualAgents;
  readonly claimRefs: VirtualClaimRefs | null;
  /** The share of crashes that also destroy the checkpoints on the disk. */
  readonly lostCheckpoints: number;
  readonly timing: Timing;
  readonly traffic: TrafficCounter;
  readonly records: Records | null;
  readonly observer: Observer | null;
  readonly trace: Trace | null;
  /** Called with every effect before it is carried out. */
  readonly onEffect: ((peer: string, effect: Effect) => void) | null;
  /** Whether the peers have several versions. */
  readonly isMixed: boolean;
}

/** Carries out the effects of the cores: the virtual version of the live peer's driver, for all peers at once. */
export class Driver {
  readonly network: VirtualNetwork;
  readonly doors: Doors;
  readonly #parts: DriverParts;
  readonly #nodes: readonly Node[];
  readonly #boots: Random;
  readonly #copies: VirtualCopies;
  readonly #values = new SeenValues();

  constructor(parts: DriverParts) {
    this.#parts = parts;
    this.#boots = parts.random('boots');
    this.#nodes = [...parts.nodes.values()];
    this.doors = new Doors(this, parts.queue);
    this.network = parts.network({
      peers: [...parts.nodes.keys()],
      canGreet: (peer) => this.at(peer).isRunning || this.at(peer).loot !== null,
      mayLink: (a, b) => this.doors.mayLink(this.at(a), this.at(b)),
      onUp: (peer, neighbour) => {
        const [greeter, greeted] = [this.at(neighbour), this.at(peer)];
        const told = greeter.loot ?? greeter.core?.hello(this.now(greeter));
        const hello =
          told && (greeter.program === greeted.program ? told : readHello(told, greeter.program, greeted.program));
        if (hello) this.input(greeted, { type: 'peer-up', peer: neighbour, hello });
      },
      onDown: (peer, neighbour, hasEnded) =>
        this.input(this.at(peer), { type: 'peer-down', peer: neighbour, hasEnded }),
      onSilence: (peer, neighbour, isSilent) =>
        this.input(this.at(peer), { type: 'peer-silence', peer: neighbour, isSilent }),
    });
    this.#copies = new VirtualCopies(this, parts.random('copies'), parts.lostCheckpoints);
  }

  at(peer: PeerId): Node {
    const node = this.#parts.nodes.get(peer);
    if (node === undefined) throw new Error(`no peer ${peer}`);
    return node;
  }

  start(node: Node): void {
    if (node.core !== null) throw new Error(`${node.name} is already running`);
    node.incarnation += 1;
    node.clock.boot(this.nowMs, Math.floor(this.#boots.next() * 1_000_000));
    const { stored, records } = node.disk.load();
    const leases = stored.registers.filter(({ task }) => this.#leaders(task).length > 0).length;
    node.program = node.spec.program ?? today;
    const core = new node.program.Core(configOf(node, this.#parts), stored, records.map(opened), this.now(node));
    node.boot(core);
    const storedEnds = stored.knowledge.flatMap(({ task, knowledge }) => (isTerminal(knowledge.state) ? task : []));
    this.changed(node, 'started', leases, storedEnds);
    const removed = node.checkpoints.sweep((task) => core.view(this.now(node)).needsCheckpoints(task));
    for (const task of removed) this.#noteRemoved(node, task);
    this.#perform(node, core.start(this.now(node)));
    this.network.connect(node.id);
  }

  input(node: Node, input: Input): void {
    if (node.core === null) return;
    if (node.standing !== 'running') return node.hold(() => this.input(node, input));
    const now = this.now(node);
    const lostMs = node.lostMs(now);
    if (lostMs !== 0) this.#step(node, { type: 'woke', lostMs }, now);
    this.#step(node, input, now);
  }

  /** The process has time to write its lazy records. */
  exit(node: Node): void {
    node.disk.flush();
    this.end(node, 'left');
  }

  end(node: Node, change: 'crashed' | 'left'): void {
    for (const run of node.agents.keys()) this.#noteEnded(node, run, 'killed');
    if (change === 'crashed') this.#copies.crashed(node);
    this.#parts.agents.killed(node.name);
    this.#parts.claimRefs?.killed(node.name);
    node.die();
    this.endSleepCut(node);
    this.changed(node, change);
    this.network.sever(node.id);
  }

  endSleepCut(node: Node): void {
    if (node.sleepCut !== null) this.network.heal(node.sleepCut);
    node.sleepCut = null;
  }

  agentReport(node: Node, run: RunId, told: AgentReport): void {
    const report = node.program.report?.(told) ?? told;
    if (!node.agents.has(run)) return;
    if (report.type === 'ready') {
      this.observe({ at: this.nowMs, peer: node.name, type: 'wants-grant', run, step: report.step });
    } else if (report.type === 'checkpoint') {
      const task = taskOfRun(run);
      const committed = node.core?.view(node.clock.read(this.nowMs)).task(task)?.state.checkpoint?.blob;
      this.#copies.keep(node, task, report.checkpoint.blob, committed);
    } else if (isFinalReport(report)) {
      node.agents.delete(run);
      this.#noteEnded(node, run, report.type);
    }
    this.input(node, { type: 'agent', run, report });
  }

  replicated(...[node, run, blob, holders, isLast]: Parameters<CopiesHost['replicated']>): void {
    this.input(node, { type: 'replicated', run, blob, holders, isLast });
  }

  changed(
    { name, spec: { openTasks, specialties } }: Node,
    change: PeerChange,
    leases = 0,
    storedEnds?: readonly TaskId[],
  ): void {
    this.observe({
      at: this.nowMs,
      peer: name,
      type: 'peer',
      change,
      leases,
      storedEnds,
      specialties,
      ...(openTasks && { openTasks }),
    });
  }

  observe(observation: Observation): void {
    this.#parts.records?.observed.push(observation);
    this.#parts.observer?.see(observation);
  }

  now(node: Node): Now {
    return node.clock.read(this.nowMs);
  }

  /** The number of leases that the peer holds now. */
  leasesOf(node: Node): number {
    const { core } = node;
    const now = this.now(node);
    return core === null
      ? 0
      : core
          .view(now)
          .tasks()
          .filter(({ task }) => core.isLeaderOf(task.id, now)).length;
  }

  get nowMs(): number {
    return this.#parts.queue.nowMs;
  }

  #step(node: Node, input: Input, now: Now): void {
    if (node.core === null) return;
    this.#parts.trace?.event(this.nowMs, node.name, input);
    if (input.type === 'agent') {
      const { run, report } = input;
      this.observe({ at: this.nowMs, peer: node.name, type: 'told', run, report, ...this.#meansOf(node) });
    }
    this.#perform(node, node.core.step(input, now));
    if (input.type === 'message' && input.message.type === 'accepted') this.#noteBelief(node, input.message.task);
  }

  /**
   * I1, at true time: a peer starts to lead when it receives an elector's `accepted`. Peers that are stopped still
   * believe that they lead.
   */
  #noteBelief(node: Node, task: TaskId): void {
    if (node.core?.isLeaderOf(task, this.now(node)) !== true) return;
    this.observe({ at: this.nowMs, peer: node.name, type: 'leads', task, leaders: this.#leaders(task) });
  }

  #leaders(task: TaskId): readonly string[] {
    return this.#nodes.filter((node) => node.core?.isLeaderOf(task, this.now(node)) === true).map(({ name }) => name);
  }

  #perform(node: Node, effects: readonly Effect[]): void {
    if (node.doom === null || effects.length === 0) {
      for (const effect of effects) this.#carryOut(node, effect);
      return;
    }
    const done = Math.floor(node.doom * (effects.length + 1));
    for (const effect of effects.slice(0, done)) this.#carryOut(node, effect);
    this.end(node, 'crashed');
  }

  #carryOut(node: Node, effect: Effect): void {
    const { records, agents, onEffect } = this.#parts;
    const seen = { at: this.nowMs, peer: node.name };
    onEffect?.(node.name, effect);
    switch (effect.type) {
      case 'persist':
        return this.#persist(node, effect);
      case 'send':
        return this.#send(node, effect.to, effect.message as Outgoing);
      case 'broadcast':
        return this.#broadcast(node, effect.gossip);
      case 'set-timer':
        return this.after(node, Math.ceil(Math.max(0, effect.afterMs)), () =>
          this.input(node, { type: 'timer', timer: effect.timer }),
        );
      case 'start-agent': {
        const { job } = effect;
        node.agents.set(job.run, job);
        const used = [...node.agents.values()].filter(({ isInExtraSlot }) => isInExtraSlot).length;
        const running = node.agents.size - used;
        records?.started.push({ ...seen, job, running });
        const capacity = node.spec.capacity ?? 1;
        const extraSlots = { used, available: capacity === 0 || node.spec.hasGpu ? 0 : 1 };
        this.observe({ ...seen, type: 'agent-started', job, running, capacity, extraSlots, ...this.#meansOf(node) });
        return agents.start(this.#agentHost(node), job);
      }
      case 'publish': {
        const { run, step, validMs } = effect;
        const job = node.agents.get(run);
        records?.published.push({ ...seen, run, step, validMs });
        this.observe({ ...seen, type: 'granted', run, step, untilMs: this.nowMs + validMs / node.clock.rate });
        if (job !== undefined) agents.publish(this.#agentHost(node), job, step, validMs);
        return;
      }
      case 'tell-agent': {
        const { run, note } = effect;
        const job = node.agents.get(run);
        this.observe({ ...seen, type: 'agent-told', run, note });
        if (job !== undefined) agents.tell(this.#agentHost(node), job, note);
        return;
      }
      case 'stop-agent': {
        const { run, reason } = effect;
        const job = node.agents.get(run);
        records?.stopped.push({ ...seen, run, reason });
        this.observe({ ...seen, type: 'agent-stopped', run, reason });
        if (job !== undefined) agents.stop(this.#agentHost(node), job, reason);
        return;
      }
      case 'replicate':
        return this.#copies.replicate(node, effect);
      case 'forget-checkpoints':
        if (node.checkpoints.forget(effect.task, effect.except))
          this.#noteRemoved(node, effect.task, effect.except !== null);
        return;
      case 'claim-request':
        return this.#parts.claimRefs?.request(
          this.#agentHost(node),
          effect,
          (replaced, claim) => this.observe({ ...seen, at: this.nowMs, type: 'claim-written', replaced, claim }),
          (response) => this.input(node, { type: 'claim-response', repository: effect.repository, response }),
        );
      case 'keep-mesh':
        return this.doors.keepMesh(node, effect.mesh);
      case 'dismiss':
        return this.network.dismiss(node.id, effect.peer);
      case 'reply':
        records?.replies.set(effect.id, effect.reply);
        this.observe({ ...seen, type: 'replied', id: effect.id, reply: effect.reply });
        if (node.leaving && effect.reply.type === 'drained') this.after(node, exitMs, () => this.exit(node));
        return;
      case 'emit': {
        const { event } = effect;
        records?.events.push({ ...seen, event });
        if (
          event.type === 'lease' ||
          event.type === 'generation' ||
          event.type === 'taken-over' ||
          event.type === 'fork-met'
        )
          this.observe({ ...seen, ...event });
      }
    }
  }

  #persist(node: Node, { record, lazy }: Extract<Effect, { type: 'persist' }>): void {
    const seen = { at: this.nowMs, peer: node.name };
    node.disk.write(record, lazy);
    if (record.kind === 'register') {
      const { task, register } = record;
      const seenRegister = this.#parts.isMixed ? this.#values.seen(task, register, node.program) : register;
      this.observe({ ...seen, type: 'register', task, register: seenRegister });
    }
    if (record.kind === 'spend' && !lazy) this.observe({ ...seen, type: 'counted', day: record.day, usd: record.usd });
    if (record.kind === 'quota' && record.quota !== null)
      this.observe({ ...seen, type: 'limited', agent: agentOf(record.executor), untilMs: record.quota.until });
    if (record.kind === 'task') this.observe({ ...seen, type: 'record', task: opened(record.record) });
    if (record.kind === 'knowledge') {
      const { state, salvaged } = record.knowledge;
      if (isTerminal(state)) this.observe({ ...seen, type: 'told-end', task: record.task, state });
      if (salvaged !== undefined) this.observe({ ...seen, type: 'salvage-kept', task: record.task, state, salvaged });
    }
    if (record.kind === 'watch' && record.entry !== null)
      this.observe({ ...seen, type: 'watch-kept', entry: record.entry });
    if (record.kind === 'tombstone') this.observe({ ...seen, type: 'pruned', tombstone: record.tombstone });
  }

  #send(node: Node, to: PeerId, message: Outgoing): void {
    const target = this.at(to);
    this.#parts.records?.sent.push({ at: this.nowMs, from: node.name, to: target.name, message });
    if (message.type === 'summary') this.observe({ at: this.nowMs, peer: node.name, type: 'said', ...message.summary });
    if (message.type === 'answer') this.observe({ at: this.nowMs, peer: node.name, ...message, type: 'answered' });
    if (message.type === 'answer' && message.answer.type === 'decline')
      this.observe({ at: this.nowMs, peer: node.name, type: 'declined', task: message.task, why: message.answer.why });
    const deliver = (): void => {
      if (target.loot !== null) return this.doors.leak(node, target, message.type);
      const isSame = node.program === target.program;
      const received = isSame ? receivedOf(message) : readMessage(message, node.program, target.program);
      if (received !== null) this.input(target, { type: 'message', from: node.id, message: received });
    };
    if (target === node) return this.after(node, 0, deliver);
    this.#parts.traffic.direct(node.name, message);
    this.network.send(node.id, to, deliver);
  }

  #broadcast(node: Node, gossip: Extract<Effect, { type: 'broadcast' }>['gossip']): void {
    const same = gossip.type === 'task' ? { type: 'task' as const, task: opened(gossip.record) } : gossip;
    const { program } = node;
    const deliver = (target: Node): void => {
      if (target.loot !== null) return this.doors.leak(node, target, gossip.type);
      const received = program === target.program ? same : readGossip(gossip, program, target.program);
      if (received !== null) this.input(target, { type: 'gossip', from: node.id, gossip: received });
    };
    this.network.gossip(
      node.id,
      (by) => this.#parts.traffic.gossip(this.at(by).name, gossip),
      (to) => deliver(this.at(to)),
    );
  }

  #agentHost(node: Node): AgentHost {
    return {
      peer: node.name,
      clocks: () => this.now(node),
      isAsleep: () => node.standing === 'asleep',
      after: (ms, action) => this.after(node, ms, action),
      fetch: (wanted, resume) => this.#copies.fetch(node, wanted, resume),
      spent: (run, usd) =>
        this.observe({ at: this.nowMs, peer: node.name, type: 'spent', run, usd, ...this.#meansOf(node) }),
      wentOn: (run, blob) => this.observe({ at: this.nowMs, peer: node.name, type: 'went-on', run, blob }),
      checked: (checks) => this.observe({ at: this.nowMs, peer: node.name, type: 'checked', ...checks }),
      report: (run, report) => this.agentReport(node, run, report),
    };
  }

  #meansOf(node: Node) {
    const { wallMs } = this.now(node);
    return { wallMs, day: dayOf(wallMs, this.#parts.timing.budgetDayMs), dailyUsd: node.spec.dailyUsd ?? null };
  }

  #noteRemoved(node: Node, task: TaskId, keepsNewest = false): void {
    const { wallMs } = this.now(node);
    const dropsSession = !keepsNewest;
    this.observe({ at: this.nowMs, peer: node.name, type: 'checkpoints-removed', task, wallMs, dropsSession });
  }

  #noteEnded(node: Node, run: RunId, how: string): void {
    const seen = { at: this.nowMs, peer: node.name };
    this.#parts.records?.ended.push({ ...seen, run });
    this.observe({ ...seen, type: 'agent-ended', run, how });
  }

  /**
   * Runs the action after this time on the node's monotonic clock, but only in the same run of its peer and not while
   * the process is stopped.
   */
  after(node: Node, afterMs: number, action: () => void): void {
    const { incarnation, clock } = node;
    const arm = (delayMs: number): void => {
      const sleptMs = clock.sleptMs(this.nowMs);
      this.#parts.queue.after(delayMs, () => {
        if (node.incarnation !== incarnation || node.core === null) return;
        const leftMs = clock.sleptMs(this.nowMs) - sleptMs;
        const due = leftMs > 0 ? () => arm(leftMs) : action;
        if (node.standing === 'running') due();
        else node.hold(due);
      });
    };
    arm(afterMs / clock.rate);
  }
}

/** Limits are stored by agent and account: `script ann`. */
const agentOf = (executor: string): string => executor.split(' ')[0] ?? '';

import type { ClaimHolder } from '../../../../src/protocol/coordination/claim.ts';
import { requestOf } from '../../../../src/protocol/record.ts';
import { isDuplicate } from '../../../../src/protocol/state.ts';
import { defaultTiming } from '../../../../src/protocol/timing.ts';
import { type BlobId, runIdOf, type TaskId } from '../../../../src/protocol/values/ids.ts';
import { addUsd } from '../../../../src/protocol/values/money.ts';
import type { Observation, ObservationOf, Observer } from '../../observers/observation.ts';
import { peerIdOf } from '../../world.ts';
import type { Exception } from '../exceptions.ts';
import type { Electorates, Report } from '../oracle.ts';
import type { RunningAgent, RunningAgents } from './agents.ts';

/** Right after a cut, the majority cannot tell a worker that has left from one that has died. */
const failoverMs = 30_000;
/** For this long after a wake, a holder's files count as those from before its sleep (C7). */
const oldFilesMs = 60_000;

/**
 * I31: no other PC takes the claim of an agent whose PC has been awake since it wrote the claim, and can publish. While
 * two histories of a task meet, the loser may still assign an attempt, and I33 then keeps the holder's work.
 */
export class HealthyHolders implements Observer {
  readonly #report: Report;
  readonly #agents: RunningAgents;
  readonly #writtenAt = new WeakMap<ClaimHolder, number>();
  readonly #electorates: Electorates;
  readonly #movedAt = new Map<TaskId, number>();
  #cutAt = -Infinity;

  constructor(report: Report, agents: RunningAgents, electorates: Electorates) {
    this.#electorates = electorates;
    this.#report = report;
    this.#agents = agents;
  }

  see(observation: Observation): void {
    if (observation.type === 'cut') this.#cutAt = observation.at;
    if (observation.type === 'generation') this.#movedAt.set(observation.task, observation.at);
    if (observation.type !== 'claim-written') return;
    const { at, peer, replaced, claim } = observation;
    if (claim.holder?.name === peer) this.#writtenAt.set(claim.holder, at);
    if (!replaced?.hasQuorum || claim.holder?.name !== peer || replaced.name === peer) return;
    const { task } = replaced;
    const wasAwake = this.#agents.awakeSince(replaced.name) <= (this.#writtenAt.get(replaced) ?? 0);
    if (!wasAwake || !this.#agents.find(replaced.name, runIdOf(task, replaced.attempt))) return;
    const text = `${peer} takes the claim of ${replaced.name}`;
    this.#report({ invariant: 'I31', at, task, text, exception: this.#findException(replaced, at) });
  }

  #findException({ task, name }: ClaimHolder, at: number): Exception | null {
    const hasJustMoved = at - (this.#movedAt.get(task) ?? -Infinity) < failoverMs;
    if (hasJustMoved && this.#electorates.hasForked(task)) return 'histories-meet';
    // A PC that has just woken may claim for an attempt that has lapsed during its sleep.
    return at - Math.max(this.#cutAt, this.#agents.awakeSince(name)) > failoverMs ? null : 'failover';
  }
}

/**
 * I33: if the agent that holds a claim is stopped because the sides meet, the next agent continues from its last
 * checkpoint.
 */
export class SalvagedWork implements Observer {
  readonly #report: Report;
  readonly #agents: RunningAgents;
  /** Both by request. */
  readonly #holders = new Map<string, ClaimHolder>();
  readonly #stopped = new Map<string, RunningAgent>();
  /** By worker and run. */
  readonly #assignedAt = new Map<string, number>();
  /** The stopped agents after whose stop a PC has come or gone. */
  readonly #disturbed = new WeakSet<RunningAgent>();
  readonly #moved = new WeakSet<RunningAgent>();
  readonly #takenOver = new Set<TaskId>();
  /** By peer and task. */
  readonly #cancelled = new Set<string>();
  readonly #authors = new Map<BlobId, string>();
  readonly #savedAt = new Map<BlobId, number>();
  readonly #stoppedAt = new WeakMap<RunningAgent, number>();
  readonly #lastBlobs = new WeakMap<RunningAgent, BlobId>();

  constructor(report: Report, agents: RunningAgents) {
    this.#report = report;
    this.#agents = agents;
  }

  see(observation: Observation): void {
    switch (observation.type) {
      case 'claim-written': {
        const { holder } = observation.claim;
        if (holder !== null) this.#holders.set(requestOf(holder), holder);
        return;
      }
      case 'told': {
        const { peer, run, report } = observation;
        const agent = this.#agents.find(peer, run);
        if (agent === undefined || report.type !== 'checkpoint') return;
        this.#lastBlobs.set(agent, report.checkpoint.blob);
        this.#savedAt.set(report.checkpoint.blob, observation.at);
        this.#authors.set(report.checkpoint.blob, peer);
        return;
      }
      case 'told-end':
        if (observation.state.phase.name === 'cancelled' && !isDuplicate(observation.state.phase))
          this.#cancelled.add(`${observation.peer} ${observation.task}`);
        return;
      case 'generation':
        if (observation.generation.forced) this.#takenOver.add(observation.task);
        return;
      case 'peer':
      case 'cut':
        return this.#onFault();
      case 'register':
        return this.#onRegister(observation);
      case 'agent-stopped':
        return this.#onStopped(observation);
      case 'agent-started':
        return this.#onStarted(observation);
      default:
    }
  }

  #onFault(): void {
    for (const agent of this.#stopped.values()) this.#disturbed.add(agent);
  }

  #onRegister({ at, task, register }: ObservationOf<'register'>): void {
    const phase = register.accepted?.value.phase;
    if (phase?.name !== 'assigned') return;
    const key = `${phase.worker} ${runIdOf(task, phase.attempt)}`;
    if (!this.#assignedAt.has(key)) this.#assignedAt.set(key, at);
  }

  #onStopped({ at, peer, run, reason }: ObservationOf<'agent-stopped'>): void {
    const agent = this.#agents.find(peer, run);
    const isHandover = reason === 'draining' || reason === 'quota';
    if (agent === undefined || isHandover || this.#agents.rivalsOf(agent).length > 0) return;
    this.#stoppedAt.set(agent, at);
    if (reason === 'moved') this.#moved.add(agent);
    const request = requestOf(agent.job.task.body);
    const holder = this.#holders.get(request);
    if (holder?.name === peer && runIdOf(holder.task, holder.attempt) === run) this.#stopped.set(request, agent);
  }

  #onStarted(start: ObservationOf<'agent-started'>): void {
    const { task, saved, publication } = start.job;
    const stopped = this.#stopped.get(requestOf(task.body));
    this.#stopped.delete(requestOf(task.body));
    const blob = stopped && this.#lastBlobs.get(stopped);
    if (stopped === undefined || blob === undefined) return;
    if (saved?.checkpoint.blob === blob || saved?.checkpoint.finished || publication !== null) return;
    const text = `${start.peer} does not continue from ${blob.slice(-6)}, which ${stopped.peer} has saved under its claim`;
    const exception = this.#findException(stopped, start);
    this.#report({ invariant: 'I33', at: start.at, task: task.id, text, exception });
  }

  #findException(stopped: RunningAgent, { at, peer, job }: ObservationOf<'agent-started'>): Exception | null {
    if (this.#disturbed.has(stopped)) return 'further-fault';
    const isOffline = this.#agents.awakeSince(stopped.peer) > at;
    if (isOffline && this.#cancelled.has(`${stopped.peer} ${stopped.job.task.id}`)) return 'cancel-unheard';
    // Such a PC may not know that the holder's attempt lapsed while it was away, and replaces it as in a failover.
    if (at - this.#agents.awakeSince(peer) < failoverMs && peer !== stopped.peer) return 'just-started';
    const wokeAt = this.#agents.awakeSince(stopped.peer);
    const stoppedAt = this.#stoppedAt.get(stopped) ?? at;
    const isMoveOverdue = this.#moved.has(stopped) && at - stoppedAt >= defaultTiming.workMoveTimeoutMs;
    if (isMoveOverdue && !this.#agents.areInReachSince(peer, stopped.peer, stoppedAt)) return 'moved-work';
    // A PC needs a moment to reconnect. It has done so when it stops its agent.
    const backAt = Math.min(wokeAt + failoverMs, stoppedAt);
    const assignedAt = this.#assignedAt.get(`${peerIdOf(peer)} ${job.run}`) ?? Infinity;
    if (stopped.startedAt < wokeAt && assignedAt < backAt) return 'holder-slept';
    const blob = job.saved?.checkpoint.blob;
    if (blob === undefined || this.#authors.get(blob) === stopped.peer || blob === stopped.job.saved?.checkpoint.blob)
      return null;
    const hasJustWoken = stopped.startedAt < wokeAt && stoppedAt - wokeAt < oldFilesMs;
    if (hasJustWoken && (this.#savedAt.get(blob) ?? 0) > stopped.startedAt) return 'holder-slept';
    return this.#takenOver.has(stopped.job.task.id) ? 'absent-checkpoint' : null;
  }
}

/** I33 for money: after the sides have met, every PC shows all that the agents have reported. */
export class ReportedCosts implements Observer {
  readonly #usdByRun = new Map<string, number>();
  #endedUsd = 0;

  get totalUsd(): number {
    return [...this.#usdByRun.values()].reduce(addUsd, this.#endedUsd);
  }

  see(observation: Observation): void {
    if (observation.type === 'agent-started') {
      // Two histories may each have an attempt with this number on this PC.
      const key = `${observation.peer} ${observation.job.run}`;
      this.#endedUsd = addUsd(this.#endedUsd, this.#usdByRun.get(key) ?? 0);
      this.#usdByRun.delete(key);
    }
    if (observation.type === 'told' && 'costUsd' in observation.report && observation.report.costUsd)
      this.#usdByRun.set(`${observation.peer} ${observation.run}`, observation.report.costUsd);
  }
}

import { claimSubjectOf } from '../../../../src/protocol/coordination/claim.ts';
import { requestOf, type Task } from '../../../../src/protocol/record.ts';
import { authorRunOf } from '../../../../src/protocol/task/source.ts';
import { defaultTiming } from '../../../../src/protocol/timing.ts';
import { runIdOf, type TaskId, type TaskKey, taskOfRun } from '../../../../src/protocol/values/ids.ts';
import type { Observation, ObservationOf, Observer } from '../../observers/observation.ts';
import { peerIdOf } from '../../world.ts';
import type { Exception } from '../exceptions.ts';
import type { Report } from '../oracle.ts';
import type { RunningAgent, RunningAgents } from './agents.ts';

const maxIdleMs = 10 * 60_000;
/** A minute until the takeover, and at worst the wait for an absent worker's publish grant. */
const maxPendingMs = 4 * 60_000;
/** A claim that is this young may have been written after the other PC's read. */
const readMs = 5_000;

interface Takeover {
  readonly by: string;
  readonly at: number;
  readonly exception: Exception | null;
}

const subjectOf = ({ body }: Task): string => String(claimSubjectOf(body));

/**
 * I35: within ten minutes, an idle PC starts a task that it knows, while no agent works on its issue or pull request,
 * and no PC has reserved it. A PC without the task's model does so if it reaches no PC with that model. A pending cancel applies within four minutes.
 */
export class NoTaskIsLeft implements Observer {
  readonly #report: Report;
  readonly #agents: RunningAgents;
  /** By peer: since when each task has waited for it. */
  readonly #waitingSince = new Map<string, ReadonlyMap<TaskId, number>>();
  readonly #pendingSince = new Map<string, ReadonlyMap<TaskId, number>>();
  /** By request. */
  readonly #reservedAt = new Map<string, number>();
  /** By peer and run. */
  readonly #movedRuns = new Set<string>();
  readonly #movedAt = new Map<TaskId, number>();
  /** By peer and task. */
  readonly #movers = new Set<string>();
  readonly #capacities = new Map<string, number>();
  readonly #latestRounds = new Map<TaskKey, number>();

  constructor(report: Report, agents: RunningAgents) {
    this.#report = report;
    this.#agents = agents;
  }

  see(observation: Observation): void {
    if (observation.type === 'peer' || observation.type === 'agent-started')
      this.#waitingSince.delete(observation.peer);
    if (observation.type === 'agent-started') this.#capacities.set(observation.peer, observation.capacity);
    if (observation.type === 'peer') this.#pendingSince.delete(observation.peer);
    if (observation.type === 'agent-stopped' && observation.reason === 'moved') this.#onMoved(observation);
    if (observation.type === 'claim-written') this.#onClaim(observation);
    if (observation.type === 'record') this.#onRecord(observation.task);
    if (observation.type !== 'shows-open-tasks') return;
    this.#checkStarts(observation);
    this.#checkCancels(observation);
  }

  #onRecord({ body: { key, round } }: Task): void {
    this.#latestRounds.set(key, Math.max(round, this.#latestRounds.get(key) ?? 0));
  }

  #onMoved({ at, peer, run }: ObservationOf<'agent-stopped'>): void {
    this.#movedRuns.add(`${peer} ${run}`);
    this.#movedAt.set(taskOfRun(run), at);
    this.#movers.add(`${peer} ${taskOfRun(run)}`);
  }

  #onClaim({ at, claim: { holder } }: ObservationOf<'claim-written'>): void {
    if (holder === null) return;
    const isMovedWork = this.#movedRuns.has(`${holder.name} ${runIdOf(holder.task, holder.attempt)}`);
    if (holder.isReservation || (isMovedWork && this.#mayWaitForTarget(holder.task, at)))
      this.#reservedAt.set(requestOf(holder), at);
  }

  /** W1: moved work waits for a busy PC that can test it. */
  #mayWaitForTarget(task: TaskId, at: number): boolean {
    return at - (this.#movedAt.get(task) ?? -Infinity) < defaultTiming.workMoveTimeoutMs;
  }

  /** Whether a PC in reach has not tested the moved work yet, and has no free slot for it. */
  #hasBusyTarget(peer: string, task: TaskId, at: number): boolean {
    return [...Map.groupBy(this.#agents.all, (agent) => agent.peer)].some(
      ([target, agents]) =>
        agents.length >= (this.#capacities.get(target) ?? 1) &&
        !this.#movers.has(`${target} ${task}`) &&
        this.#agents.areInReachSince(peer, target, at),
    );
  }

  #checkCancels({ at, peer, tasks }: ObservationOf<'shows-open-tasks'>): void {
    const pendingSince = new Map<TaskId, number>();
    for (const { task } of tasks.filter(({ cancelPending }) => cancelPending)) {
      const since = this.#pendingSince.get(peer)?.get(task.id) ?? at;
      // Without the internet, a PC cannot read the claims, and so takes nothing over.
      if (at - Math.max(since, this.#agents.awakeSince(peer)) < maxPendingMs) pendingSince.set(task.id, since);
      else this.#report({ invariant: 'I35', at, task: task.id, text: `its cancel stays pending on ${peer}` });
    }
    this.#pendingSince.set(peer, pendingSince);
  }

  #checkStarts({ at, peer, tasks }: ObservationOf<'shows-open-tasks'>): void {
    const awake = this.#agents.all.filter((agent) => this.#agents.awakeSince(agent.peer) <= at);
    const isIdle = awake.every((agent) => agent.peer !== peer);
    const waitingSince = new Map<TaskId, number>();
    for (const { task, stalled } of tasks) {
      const author = authorRunOf(task.body)?.peer;
      if (author !== undefined && author !== peerIdOf(peer)) continue;
      if (this.#mayWaitForTarget(task.id, at) && this.#hasBusyTarget(peer, task.id, at)) continue;
      const isAtWork = awake.some(({ job }) => subjectOf(job.task) === subjectOf(task));
      const lacksModel = !this.#agents.hasModel(peer, task);
      if (!isIdle || isAtWork || (lacksModel && this.#agents.findPcWithModel(peer, task, at) !== undefined)) continue;
      const since = this.#waitingSince.get(peer)?.get(task.id) ?? at;
      waitingSince.set(task.id, since);
      const reservedAt = this.#reservedAt.get(requestOf(task.body)) ?? 0;
      if (at - Math.max(since, reservedAt, this.#agents.ableSince(peer, task)) < maxIdleMs) continue;
      const text = `${peer} is idle, and does not start it`;
      const hasLaterRound = task.body.round < (this.#latestRounds.get(task.body.key) ?? 0);
      const isSuperseded = hasLaterRound && stalled?.type === 'unreachable' && stalled.takeover === 'ended-elsewhere';
      const exception = isSuperseded ? 'later-round' : null;
      this.#report({ invariant: 'I35', at, task: task.id, text, exception });
      waitingSince.delete(task.id);
    }
    this.#waitingSince.set(peer, waitingSince);
  }
}

/** I36: no takeover stops an agent that held its claim at the time, and has been awake since, except to cancel. */
export class TakeoversSpareHolders implements Observer {
  readonly #report: Report;
  readonly #agents: RunningAgents;
  readonly #takenOver = new WeakMap<RunningAgent, Takeover>();
  readonly #cancelled = new Set<TaskId>();
  /** By peer and task: since when the PC has held the claim with a quorum, and without a sleep. */
  readonly #claimedAt = new Map<string, number>();

  constructor(report: Report, agents: RunningAgents) {
    this.#report = report;
    this.#agents = agents;
  }

  see(observation: Observation): void {
    switch (observation.type) {
      case 'asked':
        if (observation.command.type === 'cancel') this.#cancelled.add(observation.command.task);
        return;
      case 'claim-written':
        return this.#onClaim(observation);
      case 'taken-over':
        return this.#onTakeover(observation);
      case 'agent-stopped':
        return this.#onStopped(observation);
      default:
    }
  }

  #onClaim({ at, peer, replaced, claim: { holder } }: ObservationOf<'claim-written'>): void {
    const isRenewal = holder?.hasQuorum && holder.name === replaced?.name && holder.task === replaced.task;
    if (replaced !== null && !isRenewal) this.#claimedAt.delete(`${replaced.name} ${replaced.task}`);
    const key = `${peer} ${holder?.task}`;
    const isHeld = (this.#claimedAt.get(key) ?? -1) >= this.#agents.awakeSince(peer);
    if (holder?.name === peer && holder.hasQuorum && !isHeld) this.#claimedAt.set(key, at);
  }

  #onTakeover({ at, peer, task }: ObservationOf<'taken-over'>): void {
    for (const agent of this.#agents.all) {
      const claimedAt = this.#claimedAt.get(`${agent.peer} ${task}`) ?? Infinity;
      const isHealthy = this.#agents.awakeSince(agent.peer) <= claimedAt && claimedAt <= at;
      const exception = at - claimedAt < readMs ? 'young-claim' : null;
      if (agent.job.task.id === task && agent.peer !== peer && isHealthy)
        this.#takenOver.set(agent, { by: peer, at, exception });
    }
  }

  #onStopped({ at, peer, run, reason }: ObservationOf<'agent-stopped'>): void {
    const agent = this.#agents.find(peer, run);
    const takeover = agent && this.#takenOver.get(agent);
    if (agent === undefined || takeover === undefined || reason === 'draining') return;
    const { id } = agent.job.task;
    if (this.#cancelled.has(id) || this.#agents.awakeSince(peer) > takeover.at) return;
    const text = `${peer} must stop, because ${takeover.by} took the task over while ${peer} held the claim`;
    this.#report({ invariant: 'I36', at, task: id, text, exception: takeover.exception });
  }
}

/** I37: a PC that takes over a task starts no agent for an issue that was closed while the PC was off or asleep. */
export class StalePcsAsk implements Observer {
  readonly #report: Report;
  readonly #agents: RunningAgents;
  readonly #closedAt = new Map<TaskKey, number>();
  /** By peer and task. */
  readonly #takeovers = new Map<string, Takeover>();
  readonly #claimed = new Set<TaskId>();
  /** When each PC has last polled. */
  readonly #pollers = new Map<string, number>();
  /** By peer and task: the attempt that runs there, or whose end no leader has recorded yet. */
  readonly #openAttempts = new Map<string, Map<TaskId, number>>();

  constructor(report: Report, agents: RunningAgents) {
    this.#report = report;
    this.#agents = agents;
  }

  see(observation: Observation): void {
    const { at } = observation;
    this.#trackAttempts(observation);
    if (observation.type === 'issue-closed') this.#closedAt.set(observation.key, at);
    if (observation.type === 'asked' && observation.command.type === 'polled') this.#pollers.set(observation.peer, at);
    if (observation.type === 'claim-written') {
      const { replaced, claim } = observation;
      if (replaced !== null) this.#claimed.delete(replaced.task);
      if (claim.holder !== null) this.#claimed.add(claim.holder.task);
    }
    if (observation.type === 'taken-over') this.#onTakeover(observation);
    if (observation.type !== 'agent-started') return;
    const { peer, job } = observation;
    const awakeSince = this.#agents.awakeSince(peer);
    const takeover = this.#takeovers.get(`${peer} ${job.task.id}`);
    if (takeover === undefined || takeover.at < awakeSince) return;
    const text = `${peer} starts an agent for a closed issue`;
    if ((this.#closedAt.get(job.task.body.key) ?? Infinity) < awakeSince)
      this.#report({ invariant: 'I37', at, task: job.task.id, text, exception: takeover.exception });
  }

  #trackAttempts(observation: Observation): void {
    if (observation.type === 'peer' && observation.change === 'started') this.#openAttempts.delete(observation.peer);
    if (observation.type === 'agent-started') {
      const { peer, job } = observation;
      this.#openAttempts.set(peer, (this.#openAttempts.get(peer) ?? new Map()).set(job.task.id, job.attempt));
    }
    if (observation.type !== 'register') return;
    const { peer, task, register } = observation;
    const attempts = this.#openAttempts.get(peer);
    const attempt = register.accepted?.value.attempts.find(({ number }) => number === attempts?.get(task));
    if (attempt !== undefined && attempt.outcome !== null) attempts?.delete(task);
  }

  #onTakeover({ at, peer, task }: ObservationOf<'taken-over'>): void {
    const isPolledElsewhere = [...this.#pollers].some(
      ([poller, polledAt]) => poller !== peer && polledAt >= this.#agents.awakeSince(poller),
    );
    const exception = this.#claimed.has(task) && isPolledElsewhere ? 'expired-claim' : null;
    const isRunning = this.#agents.all.some((agent) => agent.peer === peer && agent.job.task.id === task);
    const hasAttempt = isRunning || this.#openAttempts.get(peer)?.has(task);
    this.#takeovers.set(`${peer} ${task}`, { by: peer, at, exception: hasAttempt ? 'running-agent' : exception });
  }
}

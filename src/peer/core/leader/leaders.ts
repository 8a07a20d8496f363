import { type FirstValueFactory, Proposer, type ProposerEvent } from '../../../election/proposer.ts';
import { type Ballot, isSameBallot } from '../../../protocol/ballot.ts';
import type { MessageOf } from '../../../protocol/messages.ts';
import { enterGeneration, type TaskState } from '../../../protocol/state.ts';
import type { MonoMs, Now, PeerId, TaskId } from '../../../protocol/values/ids.ts';
import type { ElectorDeps } from '../electors/deps.ts';
import type { Moves } from '../electors/moves.ts';
import type { Register } from '../electors/registers.ts';
import type { Seats } from '../electors/seats.ts';
import type { Step } from '../step/step.ts';
import { Leadership } from './leadership.ts';

interface Candidacy {
  readonly proposer: Proposer;
  /** The leadership for the current ballot. It becomes active once the lease is won. */
  leadership: Leadership | null;
  /** When the current ballot started. */
  since: MonoMs;
}

/**
 * Fraction of the ballot timeout that may be spent waiting for bids for the first value. The remainder must cover the
 * electors' replies.
 */
const firstValueTimeFraction = 0.25;

export type WorkerToLeaderMessage = MessageOf<'heartbeat' | 'publish-request' | 'outcome'>;

/**
 * Manages the tasks that this peer leads or campaigns for. Requests the lease when it is this elector's turn, renews
 * it, and forwards messages to the `Leadership` while the lease is held. Checks the lease (P4) before every handler.
 */
export class Leaders {
  readonly #deps: ElectorDeps;
  readonly #seats: Seats;
  readonly #moves: Moves;
  readonly #candidacies = new Map<TaskId, Candidacy>();
  #isDraining = false;

  constructor(deps: ElectorDeps, seats: Seats, moves: Moves) {
    this.#deps = deps;
    this.#seats = seats;
    this.#moves = moves;
  }

  /** Whether this peer holds the task's lease now (P4). */
  isLeaderOf(task: TaskId, now: Now): boolean {
    return this.#candidacies.get(task)?.proposer.isLeader(now) === true;
  }

  /** Starts a ballot for the task's lease (P1). Called when it is this elector's turn. */
  campaign(task: TaskId, step: Step): void {
    const register = this.#deps.registers.current(task);
    if (register === undefined || this.#isDraining) return;
    const nextGeneration = register.acceptor.accepted?.value.moved ?? null;
    // The register is sealed and this peer is already installing its successor. A ballot would add nothing, and the
    // next electors may be offline for days.
    if (nextGeneration !== null && this.#moves.isInstalling(task, nextGeneration.id)) return;
    const candidacy = this.#getOrCreateCandidacy(register, step);
    if (!candidacy.proposer.idle) return;
    const { promised, lease } = register.acceptor;
    candidacy.proposer.observeBallotNumber(Math.max(promised?.number ?? 0, lease?.ballot.number ?? 0));
    for (const { to, message } of candidacy.proposer.prepare(step.now)) step.send(to, message);
    const { ballot } = candidacy.proposer;
    const seat = this.#seats.get(task);
    if (ballot === null) return;
    candidacy.leadership = seat === undefined ? null : new Leadership(ballot, seat, candidacy.proposer, this.#deps);
    candidacy.since = step.monoMs;
    step.setTimer({ type: 'ballot', task, ballot }, this.#seats.ballotTimeoutMs(task));
  }

  onElection(
    from: PeerId,
    message: MessageOf<'promise' | 'prepare-reject' | 'accepted' | 'accept-reject'>,
    step: Step,
  ): void {
    const candidacy = this.#candidacies.get(message.task);
    if (candidacy === undefined || candidacy.proposer.register.generation !== message.generation) return;
    const { proposer } = candidacy;
    switch (message.type) {
      case 'promise':
        return this.#onEvent(
          message.task,
          candidacy,
          proposer.onPromise(from, message, step.now, this.#firstValue(message.task, candidacy, step)),
          step,
        );
      case 'prepare-reject':
        return this.#onEvent(message.task, candidacy, proposer.onPrepareReject(from, message), step);
      case 'accepted':
        return this.#onEvent(message.task, candidacy, proposer.onAccepted(from, message, step.now), step);
      case 'accept-reject':
        return this.#onEvent(message.task, candidacy, proposer.onAcceptReject(from, message), step);
    }
  }

  /**
   * If this peer is not the leader, it answers a heartbeat with `unknown`, and the worker keeps looking for the leader.
   */
  onWorkerMessage(from: PeerId, message: WorkerToLeaderMessage, step: Step): void {
    const leadership = this.#activeLeadership(message.task, step);
    if (leadership !== null) {
      switch (message.type) {
        case 'heartbeat':
          return leadership.onHeartbeat(from, message, step);
        case 'publish-request':
          return leadership.onPublishRequest(from, message, step);
        case 'outcome':
          return leadership.onOutcome(from, message, step);
      }
    }
    if (message.type !== 'heartbeat') return;
    const { task, attempt } = message;
    step.send(from, { type: 'heartbeat-ack', task, attempt, standing: 'unknown' });
  }

  /**
   * Re-evaluates a task after a relevant change: a new bid, a cancel request, a task with the same key, or a peer going
   * up or down.
   */
  reevaluate(task: TaskId, step: Step): void {
    const candidacy = this.#candidacies.get(task);
    if (candidacy === undefined) return;
    const { proposer, leadership } = candidacy;
    if (proposer.isLeader(step.now)) leadership?.drive(step);
    else
      this.#onEvent(task, candidacy, proposer.tryStartAccept(step.now, this.#firstValue(task, candidacy, step)), step);
  }

  reevaluateAll(step: Step): void {
    for (const task of this.#candidacies.keys()) this.reevaluate(task, step);
  }

  onPeerGone(peer: PeerId, reason: string, step: Step): void {
    for (const task of this.#candidacies.keys()) this.#activeLeadership(task, step)?.onPeerGone(peer, reason, step);
  }

  /** Resends the pending election messages to an elector that has now received the task's record. */
  onElectorReady(task: TaskId, elector: PeerId, step: Step): void {
    const candidacy = this.#candidacies.get(task);
    if (candidacy === undefined) return;
    for (const { to, message } of candidacy.proposer.pendingMessages()) if (to === elector) step.send(to, message);
  }

  onBallotTimer(task: TaskId, ballot: Ballot, step: Step): void {
    const candidacy = this.#candidacies.get(task);
    if (!hasBallot(candidacy, ballot) || !candidacy.proposer.isWaiting) return;
    this.#onBallotLost(task, candidacy, step);
  }

  onRenewTimer(task: TaskId, ballot: Ballot, step: Step): void {
    const candidacy = this.#candidacies.get(task);
    if (!hasBallot(candidacy, ballot) || candidacy.leadership === null || candidacy.proposer.isWaiting) return;
    if (!candidacy.proposer.isLeader(step.now)) return this.#onBallotLost(task, candidacy, step);
    for (const { to, message } of candidacy.proposer.renew(step.now)) step.send(to, message);
    step.setTimer({ type: 'renew', task, ballot }, this.#deps.config.timing.renewIntervalMs);
  }

  onLeaderTimer(task: TaskId, ballot: Ballot, step: Step): void {
    const candidacy = this.#candidacies.get(task);
    if (!hasBallot(candidacy, ballot)) return;
    candidacy.leadership?.onTimer();
    this.reevaluate(task, step);
  }

  /** Drops every lease. Must run first after a system sleep, because the clocks cannot be trusted then. */
  dropAllLeases(step: Step): void {
    for (const [task, candidacy] of this.#candidacies)
      if (!candidacy.proposer.idle) this.#onBallotLost(task, candidacy, step);
  }

  /** Stops leading all tasks. The next elector in rank takes over immediately. */
  drain(step: Step): void {
    this.#isDraining = true;
    for (const { leadership, proposer } of this.#candidacies.values()) {
      if (leadership !== null && proposer.isLeader(step.now)) leadership.handOver(step);
    }
    this.#candidacies.clear();
  }

  /** Ends this peer's candidacy if the task has moved to another generation. */
  onTaskUpdated(task: TaskId, step: Step): void {
    const candidacy = this.#candidacies.get(task);
    if (candidacy === undefined) return;
    const register = this.#deps.registers.get(task, candidacy.proposer.register.generation);
    if (register !== undefined && this.#deps.registers.isSuperseded(register))
      this.#endCandidacy(task, candidacy, step);
  }

  /** leading | candidate → gone: the task has ended. */
  onTaskEnded(task: TaskId, step: Step): void {
    const candidacy = this.#candidacies.get(task);
    if (candidacy !== undefined) this.#endCandidacy(task, candidacy, step);
  }

  #firstValue(task: TaskId, { leadership, since }: Candidacy, step: Step): FirstValueFactory {
    const remainingMs = since + firstValueTimeFraction * this.#seats.ballotTimeoutMs(task) - step.monoMs;
    return (initial) => (leadership === null ? initial : leadership.firstValue(initial, remainingMs, step));
  }

  #onEvent(task: TaskId, candidacy: Candidacy, event: ProposerEvent, step: Step): void {
    switch (event.type) {
      case 'nothing':
        return;
      case 'send':
        for (const { to, message } of event.messages) step.send(to, message);
        return;
      case 'rejected':
        return this.#onBallotLost(task, candidacy, step);
      case 'sealed':
        return this.#onSealed(task, event.value, step);
      case 'committed':
        if (event.won) this.#onLeaseWon(task, candidacy, step);
        else candidacy.leadership?.onCommitted(step);
    }
  }

  #onLeaseWon(task: TaskId, candidacy: Candidacy, step: Step): void {
    const { proposer, leadership } = candidacy;
    const { ballot } = proposer;
    if (ballot === null || leadership === null) return;
    step.emit({ type: 'lease', task, change: 'won', ballot });
    step.setTimer({ type: 'renew', task, ballot }, this.#deps.config.timing.renewIntervalMs);
    leadership.begin(step);
  }

  /** M2: the seal is committed, so the next electors may be installed. */
  #onSealed(id: TaskId, value: TaskState, step: Step): void {
    this.#candidacies.delete(id);
    const entry = this.#deps.catalogue.get(id);
    if (entry === undefined || value.moved === null) return;
    this.#moves.begin(entry.task, value.moved, enterGeneration(value, value.moved), 'other PCs store it now', step);
  }

  /**
   * leading | candidate → idle. Retries later if the task still needs a leader. Sends a release, because some electors
   * may already have granted the lease, which would block every candidate until it expires.
   */
  #onBallotLost(task: TaskId, candidacy: Candidacy, step: Step): void {
    candidacy.leadership?.onLeaseLost(step);
    candidacy.leadership = null;
    for (const { to, message } of candidacy.proposer.release()) step.send(to, message);
    this.#seats.retryTurn(task, step);
  }

  /** leading | candidate → gone: the register is no longer in use. */
  #endCandidacy(task: TaskId, { leadership, proposer }: Candidacy, step: Step): void {
    leadership?.onLeaseLost(step);
    proposer.stepDown();
    this.#candidacies.delete(task);
  }

  /** Returns the task's leadership if this peer holds the lease now (P4), otherwise null. */
  #activeLeadership(task: TaskId, step: Step): Leadership | null {
    const candidacy = this.#candidacies.get(task);
    return candidacy?.proposer.isLeader(step.now) ? candidacy.leadership : null;
  }

  #getOrCreateCandidacy({ task, generation, initial }: Register, step: Step): Candidacy {
    const existing = this.#candidacies.get(task);
    if (existing?.proposer.register.generation === generation.id) {
      existing.leadership = existing.proposer.idle ? null : existing.leadership;
      return existing;
    }
    const { self, incarnation, timing } = this.#deps.config;
    if (existing !== undefined) this.#endCandidacy(task, existing, step);
    const register = { task, generation: generation.id, electors: generation.electorate, initial };
    const proposer = new Proposer(register, { peer: self, incarnation }, timing.leaseMs);
    const candidacy: Candidacy = { proposer, leadership: null, since: step.monoMs };
    this.#candidacies.set(task, candidacy);
    return candidacy;
  }
}

const hasBallot = (candidacy: Candidacy | undefined, ballot: Ballot): candidacy is Candidacy => {
  const current = candidacy?.proposer.ballot ?? null;
  return current !== null && isSameBallot(current, ballot);
};

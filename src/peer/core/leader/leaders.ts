import { type FirstValueFactory, Proposer, type ProposerEvent } from '../../../election/proposer.ts';
import { type Ballot, isSameBallot } from '../../../protocol/coordination/ballot.ts';
import type { MessageOf } from '../../../protocol/messages.ts';
import { enterGeneration, type TaskState } from '../../../protocol/state.ts';
import type { MonoMs, Now, PeerId, TaskId } from '../../../protocol/values/ids.ts';
import type { ElectorDeps } from '../electors/deps.ts';
import type { Moves } from '../electors/moves.ts';
import type { Register } from '../electors/registers.ts';
import type { Seats } from '../electors/seats.ts';
import type { Step } from '../step/step.ts';
import { Leadership } from './leadership.ts';

/** This peer's campaign for the lease of one task, and its leadership once it has won. */
interface Candidacy {
  readonly proposer: Proposer;
  /** The leader logic for the current ballot. It stays inactive until the lease is won. */
  leadership: Leadership | null;
  ballotStartedAt: MonoMs;
}

/**
 * Fraction of the ballot timeout that a candidate may spend waiting for bids, so that its first write can already
 * assign a worker. The remaining time must cover the electors' replies.
 */
const bidWaitFraction = 0.25;

export type WorkerToLeaderMessage = MessageOf<'heartbeat' | 'publish-request' | 'outcome'>;

/**
 * Manages the tasks that this peer leads or campaigns for. Requests the lease when it is this elector's turn, and
 * renews it. Forwards messages to the task's `Leadership` only while the lease is held (P4). Labels such as P4 name
 * rules in docs/internals/protocol.md.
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
    // Skip the ballot if this peer is already moving the task to its next electors: winning would only start the same
    // move again. The move may take days if the next electors are offline.
    if (nextGeneration !== null && this.#moves.isInstalling(task, nextGeneration.id)) return;
    const candidacy = this.#getOrCreateCandidacy(register, step);
    if (!candidacy.proposer.isIdle) return;
    const { promised, lease } = register.acceptor;
    candidacy.proposer.observeBallotNumber(Math.max(promised?.number ?? 0, lease?.ballot.number ?? 0));
    for (const { to, message } of candidacy.proposer.prepare(step.now)) step.send(to, message);
    const { ballot } = candidacy.proposer;
    const seat = this.#seats.get(task);
    if (ballot === null) return;
    candidacy.leadership = seat === undefined ? null : new Leadership(ballot, seat, candidacy.proposer, this.#deps);
    candidacy.ballotStartedAt = step.monoMs;
    step.setTimer({ type: 'ballot', task, ballot }, this.#seats.ballotTimeoutMs(task));
  }

  onElectionReply(
    from: PeerId,
    message: MessageOf<'promise' | 'prepare-reject' | 'accepted' | 'accept-reject'>,
    step: Step,
  ): void {
    const candidacy = this.#candidacies.get(message.task);
    if (candidacy === undefined || candidacy.proposer.register.generation !== message.generation) return;
    const { proposer } = candidacy;
    switch (message.type) {
      case 'promise':
        return this.#onProposerEvent(
          message.task,
          candidacy,
          proposer.onPromise(from, message, step.now, this.#firstValueFactory(message.task, candidacy, step)),
          step,
        );
      case 'prepare-reject':
        return this.#onProposerEvent(message.task, candidacy, proposer.onPrepareReject(from, message), step);
      case 'accepted':
        return this.#onProposerEvent(message.task, candidacy, proposer.onAccepted(from, message, step.now), step);
      case 'accept-reject':
        return this.#onProposerEvent(message.task, candidacy, proposer.onAcceptReject(from, message), step);
    }
  }

  /**
   * Forwards a worker's message to the task's `Leadership`. If this peer is not the leader, it answers a heartbeat with
   * `unknown`, so that the worker keeps looking for the leader.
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
   * Re-evaluates a task after a relevant change: a new bid, a cancel request, a duplicate task, or a peer going up or
   * down.
   */
  reevaluate(task: TaskId, step: Step): void {
    const candidacy = this.#candidacies.get(task);
    if (candidacy === undefined) return;
    const { proposer, leadership } = candidacy;
    if (proposer.isLeader(step.now)) leadership?.advance(step);
    else
      this.#onProposerEvent(
        task,
        candidacy,
        proposer.tryStartAccept(step.now, this.#firstValueFactory(task, candidacy, step)),
        step,
      );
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
    candidacy.leadership?.markTimerFired();
    this.reevaluate(task, step);
  }

  /**
   * Drops every lease. Must run before anything else after a system sleep, because the clocks may have stopped and the
   * leases may have expired.
   */
  dropAllLeases(step: Step): void {
    for (const [task, candidacy] of this.#candidacies)
      if (!candidacy.proposer.isIdle) this.#onBallotLost(task, candidacy, step);
  }

  /** Releases every lease for shutdown, so that the next elector in rank can take over immediately. */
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

  onTaskEnded(task: TaskId, step: Step): void {
    const candidacy = this.#candidacies.get(task);
    if (candidacy !== undefined) this.#endCandidacy(task, candidacy, step);
  }

  #firstValueFactory(task: TaskId, { leadership, ballotStartedAt }: Candidacy, step: Step): FirstValueFactory {
    const remainingMs = ballotStartedAt + bidWaitFraction * this.#seats.ballotTimeoutMs(task) - step.monoMs;
    return (initial) => (leadership === null ? initial : leadership.chooseFirstValue(initial, remainingMs, step));
  }

  #onProposerEvent(task: TaskId, candidacy: Candidacy, event: ProposerEvent, step: Step): void {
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
        if (event.isNewLeader) this.#onLeaseWon(task, candidacy, step);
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

  /**
   * Starts moving the task to its next electors. Called once a majority has committed the seal (M2). The seal is the
   * register's final value, and names the next electors.
   */
  #onSealed(id: TaskId, value: TaskState, step: Step): void {
    this.#candidacies.delete(id);
    const entry = this.#deps.catalogue.get(id);
    if (entry === undefined || value.moved === null) return;
    this.#moves.begin(entry.task, value.moved, enterGeneration(value, value.moved), 'other PCs store it now', step);
  }

  /**
   * Gives up the ballot or lease, and retries later if the task still needs a leader. Sends a release, because a lease
   * granted by some electors would block every candidate until it expires.
   */
  #onBallotLost(task: TaskId, candidacy: Candidacy, step: Step): void {
    candidacy.leadership?.onLeaseLost(step);
    candidacy.leadership = null;
    for (const { to, message } of candidacy.proposer.release()) step.send(to, message);
    this.#seats.retryTurn(task, step);
  }

  /** Steps down and deletes the candidacy, because its register is no longer in use. */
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
    const existingCandidacy = this.#candidacies.get(task);
    if (existingCandidacy?.proposer.register.generation === generation.id) {
      existingCandidacy.leadership = existingCandidacy.proposer.isIdle ? null : existingCandidacy.leadership;
      return existingCandidacy;
    }
    const { self, incarnation, timing } = this.#deps.config;
    if (existingCandidacy !== undefined) this.#endCandidacy(task, existingCandidacy, step);
    const register = { task, generation: generation.id, electors: generation.electorate, initial };
    const proposer = new Proposer(register, { peer: self, incarnation }, timing.leaseMs);
    const candidacy: Candidacy = { proposer, leadership: null, ballotStartedAt: step.monoMs };
    this.#candidacies.set(task, candidacy);
    return candidacy;
  }
}

const hasBallot = (candidacy: Candidacy | undefined, ballot: Ballot): candidacy is Candidacy => {
  const currentBallot = candidacy?.proposer.ballot ?? null;
  return currentBallot !== null && isSameBallot(currentBallot, ballot);
};

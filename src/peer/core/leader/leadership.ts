import type { Proposer } from '../../../election/proposer.ts';
import { type Ballot, compareMaybeVersions, type Version } from '../../../protocol/ballot.ts';
import type { MessageOf } from '../../../protocol/messages.ts';
import {
  type ActivePhase,
  activePhase,
  cancel,
  failOpenTask,
  isInUnknownPhase,
  isTerminal,
  outOfBudgetReason,
  type TaskState,
} from '../../../protocol/state.ts';
import type { PeerId } from '../../../protocol/values/ids.ts';
import type { ElectorDeps } from '../electors/deps.ts';
import { answerCancels, type Seat, unexpiredRequests } from '../electors/seats.ts';
import type { Step } from '../step/step.ts';
import { Auctions } from './auctions.ts';
import { tryWriteNote } from './notes.ts';
import { Supervision } from './supervision.ts';
import { Tenure } from './tenure.ts';

/**
 * The leader of one task for one ballot. Writes one change at a time. `drive` derives the next action from the
 * committed state and the messages received since, so every event handler can simply call it again.
 */
export class Leadership {
  readonly #proposer: Proposer;
  readonly #deps: ElectorDeps;
  readonly #tenure: Tenure;
  readonly #auctions: Auctions;
  readonly #supervision: Supervision;
  #appliedVersion: Version | null = null;

  constructor(ballot: Ballot, seat: Seat, proposer: Proposer, deps: ElectorDeps) {
    this.#proposer = proposer;
    this.#deps = deps;
    this.#tenure = new Tenure(ballot, seat, proposer, deps);
    this.#auctions = new Auctions(this.#tenure);
    this.#supervision = new Supervision(this.#tenure, this.#auctions);
  }

  get ballot(): Ballot {
    return this.#tenure.ballot;
  }

  /**
   * Returns the value to write to an empty register while winning the lease. Returns null to keep waiting for bids (see
   * `Auctions.placeFirst`).
   */
  firstValue(initial: TaskState, remainingMs: number, step: Step): TaskState | null {
    const { catalogue, config } = this.#deps;
    const isDuplicate = catalogue.findWinnerOver(this.#tenure.task, step, config.timing) !== null;
    return isDuplicate ? initial : this.#auctions.placeFirst(initial, remainingMs, step);
  }

  /**
   * Called when the lease is won. If an attempt is running, asks its worker to report. The worker keeps the attempt if
   * it answers.
   */
  begin(step: Step): void {
    const { active, announcer } = this.#tenure;
    if (active !== null && !this.#auctions.resumeUnsentAssignment(active.attempt))
      this.#supervision.inherit(active, step);
    announcer.recordEvent('leader', `${this.#tenure.nameOf(this.#deps.config.self)} is now the leader`, step);
    this.onCommitted(step);
  }

  /** Called when a majority has acknowledged the last version sent. That version is final and may be announced. */
  onCommitted(step: Step): void {
    const { committed } = this.#proposer;
    if (committed === null || compareMaybeVersions(committed.valueVersion, this.#appliedVersion) === 0) return;
    this.#appliedVersion = committed.valueVersion;
    this.#applyCommitted(committed.value, step);
    const { generation, attemptsStarted } = committed.value;
    const shouldAnnounce = attemptsStarted > 0 || generation !== null;
    if (shouldAnnounce && !isTerminal(committed.value)) this.#tenure.broadcastSummary(null, step);
    this.drive(step);
  }

  /**
   * Whether this leader assigned the task to itself and another elector can take the lease. The leader then hands over
   * the lease as soon as the attempt runs: if a PC that both leads and works dies, the next attempt must wait for the
   * lease to expire. A leader that inherited its own attempt keeps the lease, because no other elector could take it.
   */
  #shouldHandOverLease(): boolean {
    const { active } = this.#tenure;
    const { config, membership } = this.#deps;
    const { self } = config;
    if (active?.name !== 'assigned' || active.worker !== self || !this.#auctions.hasAssigned(active.attempt))
      return false;
    return this.#tenure.generation.electorate.some(
      (peer) => peer !== self && membership.isUp(peer) && !membership.isLeaving(peer),
    );
  }

  /** Takes the next action, if any. Called after every event that could enable an action. */
  drive(step: Step): void {
    if (!this.#proposer.isLeader(step.now) || this.#proposer.isWriting || this.#proposer.committed === null) return;
    const state = this.#proposer.committed.value;
    if (isTerminal(state)) return this.#tenure.end(step);
    if (isInUnknownPhase(state)) return this.#tenure.handOver(step);
    const active = activePhase(state);
    if (active !== null && this.#supervision.tryWriteReports(state, active, step)) return;
    if (this.#tryCancel(state, step)) return;
    if (tryWriteNote(this.#tenure, state, this.#supervision.acknowledgedNoteKeys, step)) return;
    if (this.#mustMove(active, step)) return this.#move(step);
    if (active !== null) return this.#supervision.check(state, active, step);
    if (this.#tryFailOverBudget(state, step)) return;
    this.#auctions.place(null, step);
  }

  onTimer(): void {
    this.#tenure.timer.onFired();
  }

  onHeartbeat(from: PeerId, message: MessageOf<'heartbeat'>, step: Step): void {
    this.#supervision.onHeartbeat(from, message, step);
    if (!this.#proposer.isWriting && this.#shouldHandOverLease()) return this.#tenure.handOver(step);
    this.drive(step);
  }

  onPublishRequest(from: PeerId, message: MessageOf<'publish-request'>, step: Step): void {
    if (this.#supervision.onPublishRequest(from, message, step)) this.drive(step);
  }

  onOutcome(from: PeerId, message: MessageOf<'outcome'>, step: Step): void {
    if (this.#supervision.onOutcome(from, message, step)) this.drive(step);
  }

  onPeerGone(peer: PeerId, reason: string, step: Step): void {
    this.#supervision.onPeerGone(peer, reason);
    this.drive(step);
  }

  handOver(step: Step): void {
    this.#tenure.handOver(step);
  }

  /** Reports the loss of the lease. Does nothing if the lease was never won. */
  onLeaseLost(step: Step): void {
    if (this.#appliedVersion !== null) this.#tenure.onLeaseLost(step);
  }

  /** Performs the side effects of a newly committed state. Called once per version. */
  #applyCommitted(state: TaskState, step: Step): void {
    const active = activePhase(state);
    if (active?.name === 'assigned') this.#supervision.sendAssignment(active, state, step);
    if (active === null) this.#supervision.acknowledgeOutcome(state, step);
    if (!isTerminal(state)) return;
    const isCancelled = state.phase.name === 'cancelled';
    const worker = state.attempts.at(-1)?.worker;
    if (worker !== undefined && isCancelled) this.#tenure.answerStale(worker, state.attemptsStarted, step);
    answerCancels(this.#tenure.seat, isCancelled ? 'cancelled' : 'ended', step);
  }

  /**
   * open | assigned → cancelled, on a user's request or because another task has the same key. Returns true if a write
   * was started.
   */
  #tryCancel(state: TaskState, step: Step): boolean {
    const { task, seat, announcer } = this.#tenure;
    const { catalogue, config } = this.#deps;
    const winner = catalogue.findWinnerOver(task, step, config.timing);
    const isPublishing = state.phase.name === 'publishing';
    if (isPublishing) answerCancels(seat, 'publishing', step);
    const [cancelRequest] = unexpiredRequests(seat.cancels, step.monoMs, config.timing);
    if (isPublishing || (winner === null && cancelRequest === undefined)) return false;
    const reason = winner === null ? (cancelRequest?.reason ?? '') : `duplicate of task ${winner.slice(0, 8)}`;
    announcer.recordEvent('cancelled', reason, step);
    const costUsd = this.#supervision.reportedCostUsd();
    this.#tenure.write((previous) => cancel(previous, reason, winner, step.wallMs, costUsd), step);
    return true;
  }

  /**
   * Waits until a lost worker's publish grant has expired: after a move, the next leader would have to restart that
   * wait.
   */
  #mustMove(active: ActivePhase | null, step: Step): boolean {
    if (active?.name === 'publishing' && this.#supervision.isWorkerLost(step.monoMs)) return false;
    const { task, generation } = this.#tenure;
    return this.#deps.healing.isMoveDue(task, generation, step.monoMs);
  }

  /** Seals the register, so that the task moves to other electors. */
  #move(step: Step): void {
    const { seat, generation } = this.#tenure;
    this.#tenure.seal(this.#deps.healing.successor(seat.task, generation), step);
  }

  /** open → failed if the budget does not allow another attempt. Returns true if a write was started. */
  #tryFailOverBudget(state: TaskState, step: Step): boolean {
    const { seat, announcer } = this.#tenure;
    const reason = outOfBudgetReason(state, seat.task.body);
    if (reason === null) return false;
    announcer.recordEvent('failed', reason, step);
    this.#tenure.write((previous) => failOpenTask(previous, reason, step.wallMs), step);
    return true;
  }
}

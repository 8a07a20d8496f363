import type { Proposer } from '../../../election/proposer.ts';
import { type Ballot, compareNullableVersions, type Version } from '../../../protocol/coordination/ballot.ts';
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
import { shortTaskId } from '../../../protocol/values/short-ids.ts';
import type { ElectorDeps } from '../electors/deps.ts';
import { answerCancels, type Seat, unexpiredRequests } from '../electors/seats.ts';
import type { Step } from '../step/step.ts';
import { Auctions } from './auctions.ts';
import { tryWriteNote } from './notes.ts';
import { tryWritePriority } from './priority.ts';
import { Supervision } from './supervision.ts';
import { Tenure } from './tenure.ts';

/**
 * The leader of one task for one ballot. Writes one change at a time. `advance` derives the next action from the
 * committed state and the messages received since, so every event handler can simply call it.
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
   * Returns the first value for an empty register. The write of this value also wins the lease. Returns null to keep
   * waiting for bids (see `Auctions.assignFirstAttempt`).
   */
  chooseFirstValue(initialState: TaskState, remainingMs: number, step: Step): TaskState | null {
    const { catalogue, config } = this.#deps;
    const isDuplicate = catalogue.findWinnerOver(this.#tenure.task, step, config.timing) !== null;
    return isDuplicate ? initialState : this.#auctions.assignFirstAttempt(initialState, remainingMs, step);
  }

  /**
   * Called when the lease is won. If an attempt is running, asks its worker to report. The attempt continues if the
   * worker answers.
   */
  begin(step: Step): void {
    const { runningAttempt, announcer } = this.#tenure;
    if (runningAttempt !== null && !this.#auctions.resumeUnsentAssignment(runningAttempt.attempt))
      this.#supervision.inheritAttempt(runningAttempt, step);
    announcer.recordEvent('leader', `${this.#tenure.nameOf(this.#deps.config.self)} is now the leader`, step);
    this.onCommitted(step);
  }

  /** Called when a majority has acknowledged the last version sent. That version is final and may be announced. */
  onCommitted(step: Step): void {
    const { committed } = this.#proposer;
    if (committed === null || compareNullableVersions(committed.valueVersion, this.#appliedVersion) === 0) return;
    this.#appliedVersion = committed.valueVersion;
    this.#applyCommitted(committed.value, step);
    const { generation, attemptsStarted, priority } = committed.value;
    const shouldAnnounce = attemptsStarted > 0 || generation !== null || priority !== undefined;
    if (shouldAnnounce && !isTerminal(committed.value)) this.#tenure.broadcastSummary(null, step);
    this.advance(step);
  }

  /**
   * Whether this leader has made itself the worker, and should therefore pass its lease to another elector. If a PC
   * that is both leader and worker dies, the next attempt must wait for the lease to expire.
   *
   * A peer that was the worker first and won the lease later keeps the lease: no other elector was able to win that
   * election.
   */
  #shouldHandOverLease(): boolean {
    const { runningAttempt } = this.#tenure;
    const { config, membership } = this.#deps;
    const { self } = config;
    if (
      runningAttempt?.name !== 'assigned' ||
      runningAttempt.worker !== self ||
      !this.#auctions.hasAssigned(runningAttempt.attempt)
    )
      return false;
    return this.#tenure.generation.electorate.some(
      (peer) => peer !== self && membership.isConnected(peer) && !membership.isLeaving(peer),
    );
  }

  /** Takes the next action, if any. Called after every event that could enable an action. */
  advance(step: Step): void {
    if (!this.#proposer.isLeader(step.now) || this.#proposer.isWriting || this.#proposer.committed === null) return;
    const state = this.#proposer.committed.value;
    if (isTerminal(state)) return this.#tenure.announceEndAndStepDown(step);
    if (isInUnknownPhase(state)) return this.#tenure.handOver(step);
    const runningAttempt = activePhase(state);
    if (runningAttempt !== null && this.#supervision.tryWriteReports(state, runningAttempt, step)) return;
    if (this.#tryCancel(state, step)) return;
    if (tryWriteNote(this.#tenure, state, this.#supervision.acknowledgedNoteKeys, step)) return;
    if (tryWritePriority(this.#tenure, state, step)) return;
    if (this.#shouldMoveToNewElectors(runningAttempt, step)) return this.#moveToNewElectors(step);
    if (runningAttempt !== null) return this.#supervision.superviseAttempt(state, runningAttempt, step);
    if (this.#tryFailOverBudget(state, step)) return;
    this.#auctions.assignNextAttempt(null, step);
  }

  markTimerFired(): void {
    this.#tenure.timer.onFired();
  }

  onHeartbeat(from: PeerId, message: MessageOf<'heartbeat'>, step: Step): void {
    this.#supervision.onHeartbeat(from, message, step);
    if (!this.#proposer.isWriting && this.#shouldHandOverLease()) return this.#tenure.handOver(step);
    this.advance(step);
  }

  onPublishRequest(from: PeerId, message: MessageOf<'publish-request'>, step: Step): void {
    if (this.#supervision.onPublishRequest(from, message, step)) this.advance(step);
  }

  onOutcome(from: PeerId, message: MessageOf<'outcome'>, step: Step): void {
    if (this.#supervision.onOutcome(from, message, step)) this.advance(step);
  }

  onPeerGone(peer: PeerId, reason: string, step: Step): void {
    this.#supervision.onPeerGone(peer, reason);
    this.advance(step);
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
    const runningAttempt = activePhase(state);
    if (runningAttempt?.name === 'assigned') this.#supervision.sendAssignment(runningAttempt, state, step);
    if (runningAttempt === null) this.#supervision.acknowledgeOutcome(state, step);
    if (!isTerminal(state)) return;
    const isCancelled = state.phase.name === 'cancelled';
    const { worker, outcome } = state.attempts.at(-1) ?? {};
    // A cancel that keeps the work ends the task as failed. A leader's own worker gets no summary of that.
    const mayStillRun = isCancelled || outcome?.type === 'stopped';
    if (worker !== undefined && mayStillRun) this.#tenure.notifyStaleWorker(worker, state.attemptsStarted, step);
    answerCancels(this.#tenure.seat, isCancelled ? 'cancelled' : 'ended', step);
  }

  /**
   * Cancels the task if a user requested it or if the task is a duplicate. A task that is publishing cannot be
   * cancelled. Returns true if a write was started.
   */
  #tryCancel(state: TaskState, step: Step): boolean {
    const { task, seat, announcer } = this.#tenure;
    const { catalogue, config } = this.#deps;
    const duplicateOf = catalogue.findWinnerOver(task, step, config.timing);
    const isPublishing = state.phase.name === 'publishing';
    if (isPublishing) answerCancels(seat, 'publishing', step);
    const [cancelRequest] = unexpiredRequests(seat.cancelRequests, step.monoMs, config.timing);
    if (isPublishing || (duplicateOf === null && cancelRequest === undefined)) return false;
    const reason =
      duplicateOf === null ? (cancelRequest?.reason ?? '') : `duplicate of task ${shortTaskId(duplicateOf)}`;
    const keepsWork = duplicateOf === null && cancelRequest?.keepsWork === true;
    announcer.recordEvent(keepsWork ? 'failed' : 'cancelled', reason, step);
    const costUsd = this.#supervision.reportedCostUsd();
    this.#tenure.write((previous) => {
      const cancelled = cancel(previous, reason, duplicateOf, this.#tenure.timeAt(step), costUsd);
      return keepsWork ? { ...cancelled, phase: { name: 'failed', reason } } : cancelled;
    }, step);
    return true;
  }

  /**
   * Whether the task should move to new electors now. If a lost worker still has permission to publish, the move waits
   * until that permission expires. Otherwise the next leader would have to restart the wait.
   */
  #shouldMoveToNewElectors(runningAttempt: ActivePhase | null, step: Step): boolean {
    if (runningAttempt?.name === 'publishing' && this.#supervision.isWorkerLost(step.monoMs)) return false;
    const { task, generation } = this.#tenure;
    return this.#deps.healer.isMoveDue(task, generation, step.monoMs);
  }

  /** Starts the move by sealing the register: its final value names the new electors. */
  #moveToNewElectors(step: Step): void {
    const { seat, generation } = this.#tenure;
    this.#tenure.seal(this.#deps.healer.createSuccessor(seat.task, generation), step);
  }

  /** Fails an open task if its budget does not allow another attempt. Returns true if a write was started. */
  #tryFailOverBudget(state: TaskState, step: Step): boolean {
    const { seat, announcer } = this.#tenure;
    const reason = outOfBudgetReason(state, seat.task.body);
    if (reason === null) return false;
    announcer.recordEvent('failed', reason, step);
    this.#tenure.write((previous) => failOpenTask(previous, reason, this.#tenure.timeAt(step)), step);
    return true;
  }
}

import { decline } from '../../../election/placement/eligibility.ts';
import { groupDeclines } from '../../../election/placement/placement.ts';
import { type Checkpoint, isNewerCheckpoint } from '../../../protocol/checkpoint.ts';
import { DecidingEvents } from '../../../protocol/deciding-events.ts';
import type { MessageOf } from '../../../protocol/messages.ts';
import {
  type ActivePhase,
  dropUnacknowledgedNotes,
  endAttempt,
  isTerminal,
  notesWithText,
  type Outcome,
  outOfBudgetReason,
  recordCheckpoint,
  startPublishing,
  type TaskState,
  unacknowledgedNotes,
} from '../../../protocol/state.ts';
import { existingBranchOf } from '../../../protocol/task/source.ts';
import { type MonoMs, monoMs, type PeerId } from '../../../protocol/values/ids.ts';
import { carryOverOtherAnswers } from '../electors/seats.ts';
import type { Step } from '../step/step.ts';
import type { Auctions } from './auctions.ts';
import { findLapseReason, type Liveness, msUntilLapse } from './liveness.ts';
import type { StateTransition, Tenure } from './tenure.ts';

type PublishRequest = MessageOf<'publish-request'>;
/** Fields that every worker message carries. `heard` holds the keys of the notes that the worker has acknowledged. */
type WorkerReportFields = Pick<MessageOf<'heartbeat'>, 'checkpoint' | 'heard'>;

/**
 * The leader's supervision of the running attempt: the worker's liveness, its reports and its pending requests. An
 * attempt lapses when its worker is silent or gone. Nothing here is persisted: the next leader asks the worker again.
 */
export class Supervision {
  readonly #tenure: Tenure;
  readonly #auctions: Auctions;
  #liveness: Liveness | null = null;
  /**
   * When the worker's permission to publish (its grant) expires. A publishing attempt does not lapse before this time.
   */
  #grantExpiresAt: MonoMs | null = null;
  #publishRequest: PublishRequest | null = null;
  #pendingOutcome: MessageOf<'outcome'> | null = null;
  #acknowledgedNoteKeys: readonly string[] = [];
  /** A checkpoint that the worker has saved, but that is not yet written to the register. */
  #pendingCheckpoint: Checkpoint | null = null;
  /** The attempt's cost, as a restarted worker has read it from its disk. */
  #restoredCostUsd: number | null = null;

  constructor(tenure: Tenure, auctions: Auctions) {
    this.#tenure = tenure;
    this.#auctions = auctions;
  }

  /**
   * Keys of the notes that the worker has acknowledged. Its agent has received these notes, or will receive them before
   * it exits.
   */
  get acknowledgedNoteKeys(): readonly string[] {
    return this.#acknowledgedNoteKeys;
  }

  /**
   * Starts supervising an attempt that a previous leader assigned. Asks the worker to report. The attempt continues if
   * the worker answers in time.
   */
  inheritAttempt(activePhase: ActivePhase, step: Step): void {
    const { config, membership } = this.#tenure.deps;
    const { timing } = config;
    const { task, ballot } = this.#tenure;
    const { attempt } = activePhase;
    const awaitedMessage = 'answer to its new leader';
    // A connected worker is alive even if its PC is busy, so it gets the full heartbeat timeout.
    const timeoutMs = membership.isConnected(activePhase.worker)
      ? timing.heartbeatTimeoutMs
      : timing.workerReportTimeoutMs;
    this.#liveness = { attempt, lastContactAt: step.monoMs, awaitedMessage, timeoutMs, goneReason: null };
    // A stepped clock ends the lease every 30 s, so a wait that began again with each lease would never end.
    const expiresAt = this.#tenure.inheritedGrantExpiry ?? monoMs(step.monoMs + timing.publishGrantMs);
    if (activePhase.name === 'publishing') this.#awaitGrantExpiry(expiresAt);
    step.send(activePhase.worker, { type: 'report', task, attempt, ballot });
  }

  /** Sends a committed assignment to the worker, once. */
  sendAssignment({ attempt, worker }: ActivePhase, state: TaskState, step: Step): void {
    if (this.#liveness?.attempt === attempt) return;
    const { assignTimeoutMs } = this.#tenure.deps.config.timing;
    const awaitedMessage = 'answer to its assignment';
    this.#liveness = {
      attempt,
      lastContactAt: step.monoMs,
      awaitedMessage,
      timeoutMs: assignTimeoutMs,
      goneReason: null,
    };
    this.#auctions.close();
    this.#publishRequest = null;
    this.#acknowledgedNoteKeys = [];
    this.#restoredCostUsd = null;
    const notes = notesWithText(state);
    this.#tenure.seat.unsentAssignment = null;
    step.send(worker, {
      type: 'assign',
      task: this.#tenure.task,
      attempt,
      ballot: this.#tenure.ballot,
      publication: state.publication,
      checkpoint: state.checkpoint,
      spentUsd: state.spentUsd,
      ...(state.failures > 0 && { failures: state.failures }),
      ...(notes.length > 0 && { notes }),
    });
  }

  /**
   * Acknowledges a committed outcome, so that the worker can discard the attempt. If the worker refused the assignment,
   * drops its bid so that the next best bid wins. Moved work needs new bids, because other PCs may test it.
   */
  acknowledgeOutcome({ attempts }: TaskState, step: Step): void {
    if (this.#pendingOutcome === null) return;
    const { attempt, outcome } = this.#pendingOutcome;
    const worker = attempts.find(({ number }) => number === attempt)?.worker;
    this.#pendingOutcome = null;
    this.#liveness = null;
    if (worker !== undefined) step.send(worker, { type: 'outcome-ack', task: this.#tenure.task, attempt });
    if (outcome.type === 'refused' && !isWorkMove(outcome) && worker !== undefined)
      carryOverOtherAnswers(this.#tenure.seat, attempt, worker);
  }

  // ── messages from the worker ───────────────────────────────────────────────────────────────────────────────────────

  onHeartbeat(from: PeerId, message: MessageOf<'heartbeat'>, step: Step): void {
    const { attempt } = message;
    if (!this.#tenure.isCurrentAttempt(from, attempt)) return this.#tenure.notifyStaleWorker(from, attempt, step);
    this.#recordContact(message, step);
    const notes = unacknowledgedNotes(this.#tenure.state, this.#acknowledgedNoteKeys);
    const notesField = notes.length > 0 && { notes };
    step.send(from, { type: 'heartbeat-ack', task: this.#tenure.task, attempt, standing: 'current', ...notesField });
    if (message.progress !== null) this.#tenure.announcer.reportProgress(attempt, message.progress, step);
  }

  /** Records a publish request. Returns true if it belongs to the current attempt, so the leader must act on it. */
  onPublishRequest(from: PeerId, message: PublishRequest, step: Step): boolean {
    const isCurrent = this.#tenure.isCurrentAttempt(from, message.attempt);
    if (isCurrent) {
      this.#recordContact(message, step);
      this.#publishRequest = message;
    } else {
      this.#tenure.notifyStaleWorker(from, message.attempt, step);
    }
    return isCurrent;
  }

  /** Records an outcome. Returns true if it belongs to the current attempt, so the leader must act on it. */
  onOutcome(from: PeerId, message: MessageOf<'outcome'>, step: Step): boolean {
    const { attempt, outcome } = message;
    const isCurrent = this.#tenure.isCurrentAttempt(from, attempt);
    if (outcome.type === 'lapsed') {
      // The worker has no record of this attempt. Its grant may still be valid, so only mark the worker as gone and let
      // `superviseAttempt` end the attempt.
      if (isCurrent) this.onPeerGone(from, outcome.reason);
      if (isCurrent) this.#restoredCostUsd = message.costUsd;
    } else if (isCurrent) {
      this.#pendingOutcome = message;
      this.#recordReport(message);
    } else if (!this.#tenure.isWriting) {
      step.send(from, { type: 'outcome-ack', task: this.#tenure.task, attempt });
    }
    return isCurrent;
  }

  /** Called when a peer's connection closed and redialing failed, or when the peer restarted. */
  onPeerGone(peer: PeerId, reason: string): void {
    if (this.#tenure.runningAttempt?.worker === peer && this.#liveness !== null)
      this.#liveness = { ...this.#liveness, goneReason: reason };
  }

  // ── decisions ──────────────────────────────────────────────────────────────────────────────────────────────────────

  isWorkerLost(now: MonoMs): boolean {
    return this.#liveness !== null && findLapseReason(this.#liveness, now) !== null;
  }

  /** Returns the running attempt's cost from the worker's last report, received directly or by gossip. */
  reportedCostUsd(): number | null {
    const costUsd = this.#tenure.deps.catalogue.get(this.#tenure.task)?.progress?.costUsd ?? null;
    const restoredUsd = this.#liveness?.attempt === this.#tenure.runningAttempt?.attempt ? this.#restoredCostUsd : null;
    return restoredUsd === null ? costUsd : Math.max(restoredUsd, costUsd ?? 0);
  }

  /** Writes what the worker has reported: first a checkpoint, then the outcome. Returns true if a write was started. */
  tryWriteReports(state: TaskState, activePhase: ActivePhase, step: Step): boolean {
    if (this.#tryWriteCheckpoint(state, activePhase, step)) return true;
    if (this.#pendingOutcome?.attempt !== activePhase.attempt) return false;
    this.#writeOutcome(this.#pendingOutcome, activePhase.worker, step);
    return true;
  }

  /** Handles a pending publish request, waits for the worker, or declares the attempt lapsed. */
  superviseAttempt(state: TaskState, activePhase: ActivePhase, step: Step): void {
    if (this.#publishRequest?.attempt === activePhase.attempt)
      return this.#handlePublishRequest(this.#publishRequest, state, activePhase, step);
    const lapseReason = this.#liveness && findLapseReason(this.#liveness, step.monoMs);
    if (lapseReason === null) {
      this.#auctions.close();
      return this.#scheduleLapseCheck(step);
    }
    if (activePhase.name === 'publishing' && this.#grantExpiresAt !== null && step.monoMs < this.#grantExpiresAt) {
      return this.#tenure.timer.setAfter(this.#grantExpiresAt - step.monoMs, step);
    }
    this.#lapseAttempt(lapseReason, state, activePhase, step);
  }

  /**
   * Ends the attempt as lapsed. If the task may continue, the same write assigns the next attempt or reopens the task.
   */
  #lapseAttempt(reason: string, state: TaskState, { attempt, worker }: ActivePhase, step: Step): void {
    const { announcer, seat } = this.#tenure;
    const outcome: Outcome = { type: 'lapsed', reason };
    if (!this.#auctions.isOpen)
      announcer.recordEvent('lapsed', `attempt ${attempt} of ${this.#tenure.nameOf(worker)}: ${reason}`, step, {
        attempt,
      });
    const costUsd = this.reportedCostUsd();
    const lastProgress = this.#tenure.deps.catalogue.get(this.#tenure.task)?.progress ?? {};
    const endTransition: StateTransition = (previous) =>
      endAttempt(previous, outcome, this.#tenure.timeAt(step), costUsd, undefined, lastProgress);
    const endedState = endTransition(state);
    if (isTerminal(endedState) || outOfBudgetReason(endedState, seat.task.body) !== null)
      return this.#tenure.write(endTransition, step);
    this.#auctions.assignNextAttempt(endTransition, step);
  }

  /**
   * Writes the pending checkpoint to the register if it is newer than the stored checkpoint. Returns true if a write
   * was started.
   */
  #tryWriteCheckpoint(state: TaskState, { attempt }: ActivePhase, step: Step): boolean {
    const checkpoint = this.#pendingCheckpoint;
    this.#pendingCheckpoint = null;
    if (checkpoint === null || checkpoint.attempt !== attempt || !isNewerCheckpoint(checkpoint, state.checkpoint))
      return false;
    const detail = `attempt ${attempt} has saved ${checkpoint.commit.slice(0, 10)}`;
    this.#tenure.announcer.recordEvent('checkpoint', detail, step, { attempt });
    const saveTransition: StateTransition = (previous) => recordCheckpoint(previous, checkpoint);
    this.#tenure.write(checkpoint.finished ? this.#recordAndDropLateNotes(saveTransition, step) : saveTransition, step);
    return true;
  }

  /**
   * Answers a publish request. This method runs twice per request. The first run writes the `publishing` phase. Once
   * that write is committed, the second run sends the grant.
   */
  #handlePublishRequest(publishRequest: PublishRequest, state: TaskState, activePhase: ActivePhase, step: Step): void {
    const { commit, expectedTip, request, attempt } = publishRequest;
    const { publication } = state;
    const isCommitted =
      activePhase.name === 'publishing' && publication?.commit === commit && publication.expectedTip === expectedTip;
    if (!isCommitted) {
      const verb = existingBranchOf(this.#tenure.seat.task.body) === null ? 'opens' : 'updates';
      const action = publishRequest.step === 'push' ? `publishes ${commit.slice(0, 10)}` : `${verb} the pull request`;
      this.#tenure.announcer.recordEvent(DecidingEvents.publishing, `attempt ${attempt} ${action}`, step, { attempt });
      return this.#tenure.write(
        this.#recordAndDropLateNotes((previous) => startPublishing(previous, { commit, expectedTip }), step),
        step,
      );
    }
    const { task, deps } = this.#tenure;
    const { publishGrantMs } = deps.config.timing;
    this.#publishRequest = null;
    this.#awaitGrantExpiry(monoMs(step.monoMs + publishGrantMs));
    step.send(activePhase.worker, { type: 'publish-grant', task, attempt, request, validMs: publishGrantMs });
    this.#scheduleLapseCheck(step);
  }

  #awaitGrantExpiry(expiresAt: MonoMs): void {
    this.#grantExpiresAt = expiresAt;
    this.#tenure.rememberGrantExpiry(expiresAt);
  }

  /** Ends the attempt with the worker's outcome. The task becomes open, done or failed. */
  #writeOutcome(message: MessageOf<'outcome'>, worker: PeerId, step: Step): void {
    const { outcome, costUsd, attempt, agent } = message;
    const checkpoints = this.#tenure.state.attempts.find(({ number }) => number === attempt)?.checkpoints ?? [];
    const neverStarted = outcome.type === 'refused' && costUsd === null && checkpoints.length === 0;
    const isTakenOver = outcome.type === 'failed' && outcome.takenBy !== undefined;
    const wasInterrupted = outcome.type === 'quota' || outcome.type === 'drained' || isTakenOver;
    const endLabel = neverStarted ? 'did not start' : wasInterrupted ? 'was interrupted' : outcome.type;
    const outcomeLabel = isWorkMove(outcome) ? 'leaves the tests to another PC' : endLabel;
    const question = outcome.type === 'failed' ? outcome.question : undefined;
    const outcomeText = 'reason' in outcome ? `${outcomeLabel}: ${outcome.reason}` : outcomeLabel;
    const detail = question === undefined ? outcomeText : `asked: ${question}`;
    const name = this.#tenure.nameOf(worker);
    const cause = outcome.type === 'quota' || outcome.type === 'refused' ? outcome.why : null;
    const until = outcome.type === 'quota' ? outcome.until : null;
    const declineGroups = cause === null ? [] : groupDeclines([{ name, decline: decline(cause, until) }]);
    this.#tenure.announcer.recordEvent('ended', `attempt ${attempt} ${detail}`, step, {
      attempt,
      declined: declineGroups,
    });
    const endTransition: StateTransition = (state) =>
      endAttempt(state, outcome, this.#tenure.timeAt(step), costUsd, agent, message);
    this.#tenure.write(
      outcome.type === 'done' ? this.#recordAndDropLateNotes(endTransition, step) : endTransition,
      step,
    );
  }

  /**
   * Wraps a transition that finishes the agent's work, so that it also drops the notes that the agent never received.
   * Records those notes as late in the task's history.
   */
  #recordAndDropLateNotes(transition: StateTransition, step: Step): StateTransition {
    const acknowledgedKeys = this.#acknowledgedNoteKeys;
    for (const { by, text } of unacknowledgedNotes(this.#tenure.state, acknowledgedKeys))
      this.#tenure.announcer.recordEvent(DecidingEvents.lateNote, by === null ? text : `${by}: ${text}`, step);
    return (previous) => dropUnacknowledgedNotes(transition(previous), acknowledgedKeys);
  }

  #recordContact(message: WorkerReportFields & { readonly attempt: number }, step: Step): void {
    const { heartbeatTimeoutMs } = this.#tenure.deps.config.timing;
    this.#liveness = {
      attempt: message.attempt,
      lastContactAt: step.monoMs,
      awaitedMessage: 'heartbeat',
      timeoutMs: heartbeatTimeoutMs,
      goneReason: null,
    };
    this.#recordReport(message);
  }

  #recordReport({ checkpoint, heard: acknowledgedKeys = [] }: WorkerReportFields): void {
    this.#acknowledgedNoteKeys = acknowledgedKeys;
    if (checkpoint !== null && isNewerCheckpoint(checkpoint, this.#pendingCheckpoint))
      this.#pendingCheckpoint = checkpoint;
  }

  #scheduleLapseCheck(step: Step): void {
    if (this.#liveness !== null) this.#tenure.timer.setAfter(msUntilLapse(this.#liveness, step.monoMs), step);
  }
}

const isWorkMove = (outcome: Outcome): boolean => outcome.type === 'refused' && outcome.why.code === 'work-moved';

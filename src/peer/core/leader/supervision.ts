import { decline, groupDeclines } from '../../../election/placement.ts';
import { type Checkpoint, isNewer } from '../../../protocol/checkpoint.ts';
import type { MessageOf } from '../../../protocol/messages.ts';
import {
  type ActivePhase,
  endAttempt,
  isTerminal,
  keepHeard,
  lateNotes,
  notesIn,
  type Outcome,
  outOfBudgetReason,
  saveCheckpoint,
  startPublishing,
  type TaskState,
} from '../../../protocol/state.ts';
import { type MonoMs, monoMs, type PeerId } from '../../../protocol/values/ids.ts';
import { passOver } from '../electors/seats.ts';
import type { Step } from '../step/step.ts';
import type { Auctions } from './auctions.ts';
import { type Liveness, lapseOf, msUntilLapse } from './liveness.ts';
import type { StateTransition, Tenure } from './tenure.ts';

type PublishRequest = MessageOf<'publish-request'>;
/** What every message of a worker tells besides its subject. */
type Reported = Pick<MessageOf<'heartbeat'>, 'checkpoint' | 'heard'>;

/**
 * The attempt under way, as its leader sees it: when the worker was last heard, what it reported and what it asks for.
 * In memory only: the next leader asks the worker again.
 */
export class Supervision {
  readonly #tenure: Tenure;
  readonly #auctions: Auctions;
  #liveness: Liveness | null = null;
  /** A publishing attempt does not lapse before this time. */
  #grantUntil: MonoMs | null = null;
  #request: PublishRequest | null = null;
  #outcome: MessageOf<'outcome'> | null = null;
  #notesHeard: readonly string[] = [];
  /** Saved by the worker, but not yet written to the register. */
  #checkpoint: Checkpoint | null = null;

  constructor(tenure: Tenure, auctions: Auctions) {
    this.#tenure = tenure;
    this.#auctions = auctions;
  }

  /** The keys of the notes that the worker has reported: its agent has them, or will get them before it ends. */
  get heard(): readonly string[] {
    return this.#notesHeard;
  }

  /** A new leader found this attempt under way. It asks the worker to report, which keeps the attempt if it answers. */
  inherit(active: ActivePhase, step: Step): void {
    const { config, membership } = this.#tenure.parts;
    const { timing } = config;
    const { task, ballot } = this.#tenure;
    const { attempt } = active;
    const awaited = 'answer to its new leader';
    // A connected worker is alive even if its PC is busy, so it gets the full heartbeat timeout.
    const timeoutMs = membership.isUp(active.worker) ? timing.heartbeatLapseMs : timing.reportMs;
    this.#liveness = { attempt, lastHeard: step.monoMs, awaited, timeoutMs, goneBecause: null };
    if (active.name === 'publishing') this.#grantUntil = monoMs(step.monoMs + timing.grantMs);
    step.send(active.worker, { type: 'report', task, attempt, ballot });
  }

  /** The assignment is committed: tells the worker, once. */
  assigned({ attempt, worker }: ActivePhase, state: TaskState, step: Step): void {
    if (this.#liveness?.attempt === attempt) return;
    const { assignMs } = this.#tenure.parts.config.timing;
    const awaited = 'answer to its assignment';
    this.#liveness = { attempt, lastHeard: step.monoMs, awaited, timeoutMs: assignMs, goneBecause: null };
    this.#auctions.close();
    this.#request = null;
    this.#notesHeard = [];
    const notes = notesIn(state);
    this.#tenure.seat.untold = null;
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
   * The end of an attempt is committed, so its worker may forget it. If the worker refused, the next bid gets its turn.
   */
  settled({ attempts }: TaskState, step: Step): void {
    if (this.#outcome === null) return;
    const { attempt, outcome } = this.#outcome;
    const worker = attempts.find(({ number }) => number === attempt)?.worker;
    this.#outcome = null;
    this.#liveness = null;
    if (worker !== undefined) step.send(worker, { type: 'outcome-ack', task: this.#tenure.task, attempt });
    if (outcome.type === 'refused' && worker !== undefined) passOver(this.#tenure.seat, attempt, worker);
  }

  // ── messages from the worker ───────────────────────────────────────────────────────────────────────────────────────

  onHeartbeat(from: PeerId, message: MessageOf<'heartbeat'>, step: Step): void {
    const { attempt } = message;
    if (!this.#tenure.isCurrent(from, attempt)) return this.#tenure.answerStale(from, attempt, step);
    this.#heard(message, step);
    const notes = lateNotes(this.#tenure.state, this.#notesHeard);
    const news = notes.length > 0 && { notes };
    step.send(from, { type: 'heartbeat-ack', task: this.#tenure.task, attempt, standing: 'current', ...news });
    if (message.progress !== null) this.#tenure.announcer.progress(attempt, message.progress, step);
  }

  /** Returns true if the request is for the current attempt, so that the leader must act on it. */
  onPublishRequest(from: PeerId, message: PublishRequest, step: Step): boolean {
    const current = this.#tenure.isCurrent(from, message.attempt);
    if (current) {
      this.#heard(message, step);
      this.#request = message;
    } else {
      this.#tenure.answerStale(from, message.attempt, step);
    }
    return current;
  }

  /** Returns true if the outcome is of the current attempt, so that the leader must act on it. */
  onOutcome(from: PeerId, message: MessageOf<'outcome'>, step: Step): boolean {
    const { attempt, outcome } = message;
    const current = this.#tenure.isCurrent(from, attempt);
    if (outcome.type === 'lapsed') {
      // The worker does not know the attempt. A grant may still be valid, so the attempt does not lapse at once.
      if (current) this.onGone(from, outcome.reason);
    } else if (current) {
      this.#outcome = message;
      this.#note(message);
    } else if (!this.#tenure.isWriting) {
      step.send(from, { type: 'outcome-ack', task: this.#tenure.task, attempt });
    }
    return current;
  }

  /** The worker's connection closed and a redial was refused, or its peer was restarted. */
  onGone(peer: PeerId, reason: string): void {
    if (this.#tenure.active?.worker === peer && this.#liveness !== null)
      this.#liveness = { ...this.#liveness, goneBecause: reason };
  }

  // ── decisions ──────────────────────────────────────────────────────────────────────────────────────────────────────

  isLost(now: MonoMs): boolean {
    return this.#liveness !== null && lapseOf(this.#liveness, now) !== null;
  }

  /** The cost of the attempt under way, by the worker's last report that reached this peer directly or by gossip. */
  reportedCostUsd(): number | null {
    return this.#tenure.parts.catalogue.get(this.#tenure.task)?.progress?.costUsd ?? null;
  }

  /**
   * Writes what the worker has reported: first a checkpoint, then an end. Returns true if there was something to write.
   */
  writesReports(state: TaskState, active: ActivePhase, step: Step): boolean {
    if (this.#saves(state, active, step)) return true;
    if (this.#outcome?.attempt !== active.attempt) return false;
    this.#end(this.#outcome, active.worker, step);
    return true;
  }

  /** Answers the worker's request, waits for the worker, or declares the attempt lapsed. */
  check(state: TaskState, active: ActivePhase, step: Step): void {
    if (this.#request?.attempt === active.attempt) return this.#consider(this.#request, state, active, step);
    const lapse = this.#liveness && lapseOf(this.#liveness, step.monoMs);
    if (lapse === null) {
      this.#auctions.close();
      return this.#wakeAtLapse(step);
    }
    if (active.name === 'publishing' && this.#grantUntil !== null && step.monoMs < this.#grantUntil) {
      return this.#tenure.timer.setAfter(this.#grantUntil - step.monoMs, step);
    }
    this.#lapse(lapse, state, active, step);
  }

  /** assigned | publishing → the next attempt, open or failed, in a single write. */
  #lapse(reason: string, state: TaskState, { attempt, worker }: ActivePhase, step: Step): void {
    const { announcer, seat } = this.#tenure;
    const outcome: Outcome = { type: 'lapsed', reason };
    if (!this.#auctions.isOpen)
      announcer.note('lapsed', `attempt ${attempt} of ${this.#tenure.name(worker)}: ${reason}`, step, { attempt });
    const costUsd = this.reportedCostUsd();
    const details = this.#tenure.parts.catalogue.get(this.#tenure.task)?.progress ?? {};
    const end: StateTransition = (last) => endAttempt(last, outcome, step.wallMs, costUsd, undefined, details);
    const ended = end(state);
    if (isTerminal(ended) || outOfBudgetReason(ended, seat.task.body) !== null) return this.#tenure.write(end, step);
    this.#auctions.place(end, step);
  }

  /**
   * assigned → assigned, publishing → publishing, with a new checkpoint. Comes before anything else that the worker
   * asks for.
   */
  #saves(state: TaskState, { attempt }: ActivePhase, step: Step): boolean {
    const checkpoint = this.#checkpoint;
    this.#checkpoint = null;
    if (checkpoint === null || checkpoint.attempt !== attempt || !isNewer(checkpoint, state.checkpoint)) return false;
    const saved = `attempt ${attempt} has saved ${checkpoint.commit.slice(0, 10)}`;
    this.#tenure.announcer.note('checkpoint', saved, step, { attempt });
    const save: StateTransition = (last) => saveCheckpoint(last, checkpoint);
    this.#tenure.write(checkpoint.finished ? this.#finishing(save, step) : save, step);
    return true;
  }

  /** assigned | publishing → publishing when the worker asks for it. Sends the grant once that is committed. */
  #consider(asked: PublishRequest, state: TaskState, active: ActivePhase, step: Step): void {
    const { commit, expectedTip, request, attempt } = asked;
    const { publication } = state;
    const isCommitted =
      active.name === 'publishing' && publication?.commit === commit && publication.expectedTip === expectedTip;
    if (!isCommitted) {
      const opens = this.#tenure.seat.task.body.source.type === 'pull' ? 'updates' : 'opens';
      const what = asked.step === 'push' ? `publishes ${commit.slice(0, 10)}` : `${opens} the pull request`;
      this.#tenure.announcer.note('publishing', `attempt ${attempt} ${what}`, step, { attempt });
      return this.#tenure.write(
        this.#finishing((last) => startPublishing(last, { commit, expectedTip }), step),
        step,
      );
    }
    const { task, parts } = this.#tenure;
    const { grantMs } = parts.config.timing;
    this.#request = null;
    this.#grantUntil = monoMs(step.monoMs + grantMs);
    step.send(active.worker, { type: 'publish-grant', task, attempt, request, validMs: grantMs });
    this.#wakeAtLapse(step);
  }

  /** assigned | publishing → open, done or failed, as the worker reported. */
  #end(message: MessageOf<'outcome'>, worker: PeerId, step: Step): void {
    const { outcome, costUsd, attempt, agent } = message;
    const saved = this.#tenure.state.attempts.find(({ number }) => number === attempt)?.checkpoints ?? [];
    const isUnbegun = outcome.type === 'refused' && costUsd === null && saved.length === 0;
    const isTaken = outcome.type === 'failed' && outcome.takenBy !== undefined;
    const wasInterrupted = outcome.type === 'quota' || outcome.type === 'drained' || isTaken;
    const word = isUnbegun ? 'did not start' : wasInterrupted ? 'was interrupted' : outcome.type;
    const question = outcome.type === 'failed' ? outcome.question : undefined;
    const failed = 'reason' in outcome ? `${word}: ${outcome.reason}` : word;
    const how = question === undefined ? failed : `asked: ${question}`;
    const name = this.#tenure.name(worker);
    const why = outcome.type === 'quota' || outcome.type === 'refused' ? outcome.why : null;
    const until = outcome.type === 'quota' ? outcome.until : null;
    const declined = why === null ? [] : groupDeclines([{ name, decline: decline(why, until) }]);
    this.#tenure.announcer.note('ended', `attempt ${attempt} ${how}`, step, { attempt, declined });
    const end: StateTransition = (state) => endAttempt(state, outcome, step.wallMs, costUsd, agent, message);
    this.#tenure.write(outcome.type === 'done' ? this.#finishing(end, step) : end, step);
  }

  /** With this change, the work is finished, and what its agent has not heard is too late. */
  #finishing(change: StateTransition, step: Step): StateTransition {
    const heard = this.#notesHeard;
    for (const { by, text } of lateNotes(this.#tenure.state, heard))
      this.#tenure.announcer.note('note-late', by === null ? text : `${by}: ${text}`, step);
    return (last) => keepHeard(change(last), heard);
  }

  #heard(message: Reported & { readonly attempt: number }, step: Step): void {
    const { heartbeatLapseMs } = this.#tenure.parts.config.timing;
    this.#liveness = {
      attempt: message.attempt,
      lastHeard: step.monoMs,
      awaited: 'heartbeat',
      timeoutMs: heartbeatLapseMs,
      goneBecause: null,
    };
    this.#note(message);
  }

  #note({ checkpoint, heard = [] }: Reported): void {
    this.#notesHeard = heard;
    if (checkpoint !== null && isNewer(checkpoint, this.#checkpoint)) this.#checkpoint = checkpoint;
  }

  #wakeAtLapse(step: Step): void {
    if (this.#liveness !== null) this.#tenure.timer.setAfter(msUntilLapse(this.#liveness, step.monoMs), step);
  }
}

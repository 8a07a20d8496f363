import type { Proposer } from '../../../election/proposer.ts';
import type { Ballot } from '../../../protocol/ballot.ts';
import type { DeclineGroup } from '../../../protocol/causes.ts';
import { type Generation, generationOf } from '../../../protocol/generation.ts';
import { type ActivePhase, activePhase, seal, type TaskState, withoutWords } from '../../../protocol/state.ts';
import type { Summary } from '../../../protocol/summary.ts';
import type { PeerId, TaskId } from '../../../protocol/values/ids.ts';
import type { Parts } from '../electors/parts.ts';
import type { Seat } from '../electors/seats.ts';
import type { Step } from '../step/step.ts';
import { Announcer } from './announcer.ts';
import { SingleTimer } from './single-timer.ts';

export type StateTransition = (last: TaskState) => TaskState;

/**
 * One lease of one task: the leader reads and writes the register through it, and ends the lease here. The other parts
 * of the leadership decide what to write.
 */
export class Tenure {
  readonly ballot: Ballot;
  readonly seat: Seat;
  readonly parts: Parts;
  readonly announcer: Announcer;
  readonly timer: SingleTimer;
  readonly #proposer: Proposer;
  #hasEnded = false;

  constructor(ballot: Ballot, seat: Seat, proposer: Proposer, parts: Parts) {
    this.ballot = ballot;
    this.seat = seat;
    this.parts = parts;
    this.announcer = new Announcer(seat.task, parts);
    this.timer = new SingleTimer({ type: 'leader', task: seat.task.id, ballot });
    this.#proposer = proposer;
  }

  get task(): TaskId {
    return this.seat.task.id;
  }

  /** The last state sent. This leader cannot take it back, committed or not. */
  get state(): TaskState {
    return this.#proposer.latest;
  }

  get active(): ActivePhase | null {
    return activePhase(this.state);
  }

  get generation(): Generation {
    return generationOf(this.seat.task, this.state);
  }

  get isWriting(): boolean {
    return this.#proposer.writing;
  }

  /**
   * Whether this is the attempt under way. Any other has ended, or belongs to another copy of the task after a fork.
   */
  isCurrent(worker: PeerId, attempt: number): boolean {
    const { active } = this;
    return active?.worker === worker && active.attempt === attempt;
  }

  name(peer: PeerId): string {
    return this.parts.membership.nameOf(peer);
  }

  write(change: StateTransition, step: Step): void {
    for (const { to, message } of this.#proposer.write(change, step.now)) step.send(to, message);
  }

  summarise(stalled: Summary['stalled'], step: Step): void {
    const { committed } = this.#proposer;
    if (committed !== null) this.announcer.summarise(committed, stalled, step);
  }

  answerStale(to: PeerId, attempt: number, step: Step): void {
    step.send(to, { type: 'heartbeat-ack', task: this.task, attempt, standing: 'stale' });
  }

  // ── the end of the lease ───────────────────────────────────────────────────────────────────────────────────────────

  /** The task has ended, so nobody needs the lease any more. It runs out by itself. */
  end(step: Step): void {
    this.summarise(null, step);
    this.#proposer.stepDown();
    this.#ended('released', step);
  }

  /** Nothing can be done for now: sends the electors the current state in the same frame as the release. */
  retire(stalled: DeclineGroup[], step: Step): void {
    this.summarise(stalled, step);
    this.handOver(step);
  }

  /**
   * Releases the lease while the task continues or waits. Another elector takes it at once if the task needs a leader.
   */
  handOver(step: Step): void {
    for (const { to, message } of this.#proposer.release()) step.send(to, message);
    this.#ended('released', step);
  }

  /** M1: → sealed. This peer stops leading before it sends the seal. `Leaders` handles the rest. */
  seal(next: Generation, step: Step): void {
    const takeNotes = this.parts.membership.takeNotes(next.electorate);
    const messages = this.#proposer.seal((state) => seal(takeNotes ? state : withoutWords(state), next), step.now);
    this.#ended('sealed', step);
    for (const { to, message } of messages) step.send(to, message);
    step.setTimer({ type: 'ballot', task: this.task, ballot: this.ballot }, this.parts.config.timing.ballotMs);
  }

  /** The lease was lost. A lease that was already sealed or released does not count as lost. */
  lose(step: Step): void {
    if (!this.#hasEnded) this.#ended('lost', step);
  }

  #ended(change: 'lost' | 'released' | 'sealed', step: Step): void {
    this.#hasEnded = true;
    step.emit({ type: 'lease', task: this.task, change, ballot: this.ballot });
  }
}

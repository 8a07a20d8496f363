import { liveLease } from '../../../election/acceptor.ts';
import type { BidAnswer } from '../../../protocol/bids.ts';
import type { MessageOf } from '../../../protocol/messages.ts';
import type { Task } from '../../../protocol/record.ts';
import { type AttemptRecord, activePhase, isInUnknownPhase, isTerminal } from '../../../protocol/state.ts';
import type { Timing } from '../../../protocol/timing.ts';
import type { MonoMs, PeerId, TaskId } from '../../../protocol/values/ids.ts';
import { Limits } from '../../../protocol/values/limits.ts';
import type { Note } from '../../../protocol/values/notes.ts';
import type { Requests } from '../requests/requests.ts';
import type { Step } from '../step/step.ts';
import type { ElectorDeps } from './deps.ts';
import type { Register } from './registers.ts';

/** A user's request expires after this many missed resends. */
const maxMissedResends = 3;

const maxRequests = 16;

/**
 * Caps the exponential backoff of the delay after a lost ballot and of the ballot timeout. The timeout is then 3.2 s,
 * which is still shorter than a lease.
 */
const maxDoublings = 3;

/** A peer's last answer to a task's call for bids, which an elector holds for the leader. Not persisted. */
export interface BufferedAnswer {
  readonly attempt: number;
  readonly answer: BidAnswer;
}

/**
 * A user's request about a task. The sender resends it while it is pending, and it expires otherwise, so a withdrawn
 * request cannot take effect later.
 */
interface UserRequest {
  readonly from: PeerId;
  readonly request: string;
  readonly heardAt: MonoMs;
}

export interface CancelRequest extends UserRequest {
  readonly reason: string;
}

export interface NoteRequest extends UserRequest {
  readonly note: Note;
}

export interface Seat {
  readonly task: Task;
  /**
   * When this peer received the task's announcement, or null after a restart. The announcement is also the first call
   * for bids.
   */
  readonly announcedAt: MonoMs | null;
  readonly answers: Map<PeerId, BufferedAnswer>;
  /** An assignment that this peer wrote as leader but has not yet sent to the worker. */
  unsentAssignment: Pick<AttemptRecord, 'worker' | 'startedAt'> | null;
  cancels: readonly CancelRequest[];
  notes: readonly NoteRequest[];
  /** Id of the current election timer. A timer with a different id is stale. */
  turn: number;
  turnAt: MonoMs | null;
  /** This elector has promised its vote to another candidate, and does not campaign before this time. */
  yieldsUntil: MonoMs | null;
  /**
   * Number of ballots that any peer has started since the task last had a leader. Each doubles the next ballot's
   * timeout, which helps slow or overloaded meshes.
   */
  failedBallots: number;
}

/** Returns the requests that have not expired. */
export const unexpiredRequests = <Request extends UserRequest>(
  requests: readonly Request[],
  now: MonoMs,
  timing: Timing,
): readonly Request[] => requests.filter(({ heardAt }) => now - heardAt < maxMissedResends * timing.resendMs);

/** Adds a request, replacing an earlier copy with the same id. */
const upsertRequest = <Request extends UserRequest>(requests: readonly Request[], next: Request): readonly Request[] =>
  [...requests.filter(({ request }) => request !== next.request), next].slice(-maxRequests);

/** Drops the bid of a worker that refused its assignment, and carries the other answers over to the next attempt. */
export function skipRefusingWorker({ answers }: Seat, attempt: number, worker: PeerId): void {
  answers.delete(worker);
  for (const [peer, buffered] of answers)
    if (buffered.attempt === attempt) answers.set(peer, { ...buffered, attempt: attempt + 1 });
}

export function answerCancels(seat: Seat, result: MessageOf<'cancel-answer'>['result'], step: Step): void {
  for (const { from, request } of seat.cancels) {
    step.send(from, { type: 'cancel-answer', task: seat.task.id, request, result });
  }
  seat.cancels = [];
}

/**
 * This peer's elector seats, one per task. A seat buffers bids and user requests for the task's leader, and schedules
 * this elector's turn to campaign for the lease. `Leaders` runs the campaign.
 */
export class Seats {
  readonly #deps: ElectorDeps;
  readonly #timing: Timing;
  readonly #seats = new Map<TaskId, Seat>();

  constructor(deps: ElectorDeps) {
    this.#deps = deps;
    this.#timing = deps.config.timing;
    for (const id of deps.registers.tasks()) {
      const entry = deps.catalogue.get(id);
      if (entry !== undefined) this.open(entry.task, null);
    }
  }

  get(task: TaskId): Seat | undefined {
    return this.#seats.get(task);
  }

  /** Creates the seat for a register. `announcedAt` is set if the task was just announced. */
  open(task: Task, announcedAt: MonoMs | null): void {
    if (this.#seats.has(task.id)) return;
    this.#seats.set(task.id, {
      task,
      announcedAt,
      answers: new Map(),
      cancels: [],
      notes: [],
      turn: 0,
      turnAt: null,
      yieldsUntil: null,
      unsentAssignment: null,
      failedBallots: 0,
    });
  }

  /** Clears the buffered answers and requests of an ended task. The register stays, for peers that missed the end. */
  onEnded(task: TaskId): void {
    const seat = this.#seats.get(task);
    if (seat === undefined) return;
    seat.answers.clear();
    seat.cancels = [];
    seat.notes = [];
  }

  close(task: TaskId): void {
    this.#seats.delete(task);
  }

  /**
   * An accept with seq > 0 proves that a leader exists, so it resets the backoff. The first accept of a ballot does not
   * prove that.
   */
  onAccepted({ task, version }: MessageOf<'accept'>, step: Step): void {
    const seat = this.#seats.get(task);
    if (seat === undefined) return;
    if (version.seq > 0) seat.failedBallots = 0;
    this.scheduleTurn(task, step);
  }

  /** Returns the timeout for the task's next ballot. */
  ballotTimeoutMs(task: TaskId): number {
    return this.#timing.ballotMs * 2 ** Math.min(this.#seats.get(task)?.failedBallots ?? 0, maxDoublings);
  }

  /** Reschedules this elector's turn after the lease was released early. */
  onReleased(task: TaskId, step: Step): void {
    const seat = this.#seats.get(task);
    if (seat === undefined) return;
    seat.turnAt = null;
    seat.yieldsUntil = null;
    this.scheduleTurn(task, step);
  }

  /**
   * Yields to the candidate that got this elector's promise. Otherwise candidates would preempt each other forever when
   * replies take longer than the rank delay.
   */
  onPromised(to: PeerId, task: TaskId, step: Step): void {
    const seat = this.#seats.get(task);
    if (seat === undefined || to === this.#deps.config.self) return;
    seat.yieldsUntil = (step.monoMs + this.ballotTimeoutMs(task)) as MonoMs;
    seat.failedBallots += 1;
  }

  /**
   * Stores a peer's answer for the leader. The answer received last wins, not the highest attempt. Forks of a task
   * count attempts separately, and a high number from the losing fork would block that peer's answers forever.
   */
  onAnswer(from: PeerId, message: MessageOf<'answer'>, step: Step): void {
    const seat = this.#seats.get(message.task);
    if (seat === undefined) return this.#requestMissingRecord(from, message.task, step);
    if (this.#isSuperseded(message.task)) return this.#deps.registers.sendSummary(from, message.task, step);
    if (!seat.answers.has(from) && !this.#hasRoom(seat)) return;
    seat.answers.set(from, { attempt: message.attempt, answer: message.answer });
    this.scheduleTurn(message.task, step);
  }

  /**
   * Drops other peers' cancel requests when a new generation starts. A peer that still wants to cancel resends its
   * request, whereas a peer that adopted the task does not. This peer's own requests stay, because the new leader could
   * publish before they are resent.
   */
  dropRemoteCancels(task: TaskId, localRequests: Pick<Requests, 'isOpen'>): void {
    const seat = this.#seats.get(task);
    if (seat !== undefined) seat.cancels = seat.cancels.filter(({ request }) => localRequests.isOpen(request));
  }

  onCancel(from: PeerId, message: MessageOf<'cancel'>, step: Step): void {
    const seat = this.#seats.get(message.task);
    if (seat === undefined) return;
    if (this.#isSuperseded(message.task)) return this.#deps.registers.sendSummary(from, message.task, step);
    const { request, reason } = message;
    seat.cancels = upsertRequest(seat.cancels, { from, request, reason, heardAt: step.monoMs });
    this.scheduleTurn(message.task, step);
  }

  onNote(from: PeerId, { task, request, note }: MessageOf<'note'>, step: Step): void {
    const seat = this.#seats.get(task);
    if (seat === undefined) return;
    if (this.#isSuperseded(task)) return this.#deps.registers.sendSummary(from, task, step);
    seat.notes = upsertRequest(seat.notes, { from, request, note, heardAt: step.monoMs });
    this.scheduleTurn(task, step);
  }

  /** Schedules this elector's turn to campaign if the task needs a leader. */
  scheduleTurn(task: TaskId, step: Step): void {
    const seat = this.#seats.get(task);
    const register = this.#deps.registers.current(task);
    if (seat === undefined || register === undefined || !this.#needsLeader(seat, register, step)) return;
    const at = this.#turnTime(seat, register, step.monoMs);
    if (seat.turnAt !== null && seat.turnAt <= at && seat.turnAt >= step.monoMs) return;
    seat.turn += 1;
    seat.turnAt = at;
    step.setTimer({ type: 'elect', task, turn: seat.turn }, at - step.monoMs);
  }

  /**
   * Handles an election timer. Returns true if this elector should campaign now. Reschedules the turn if it came too
   * early.
   */
  takeTurn(task: TaskId, turn: number, step: Step): boolean {
    const seat = this.#seats.get(task);
    const register = this.#deps.registers.current(task);
    if (seat === undefined || register === undefined || seat.turn !== turn) return false;
    seat.turnAt = null;
    if (!this.#needsLeader(seat, register, step)) return false;
    if (this.#leaseFreeAt(seat, register, step.monoMs) <= step.monoMs) return true;
    this.scheduleTurn(task, step);
    return false;
  }

  /**
   * Schedules a retry after a lost ballot, with backoff and jitter so that two proposers do not block each other
   * forever.
   */
  retryTurn(task: TaskId, step: Step): void {
    const seat = this.#seats.get(task);
    const register = this.#deps.registers.current(task);
    if (seat === undefined || register === undefined) return;
    seat.turn += 1;
    seat.failedBallots += 1;
    const backoff = 2 ** Math.min(seat.failedBallots - 1, maxDoublings);
    const afterMs = this.#timing.rankDelayMs * backoff * (0.5 + this.#rank(register) + this.#deps.config.random());
    seat.turnAt = (step.monoMs + afterMs) as MonoMs;
    step.setTimer({ type: 'elect', task, turn: seat.turn }, afterMs);
  }

  /** Whether every seat is either handed over or impossible to hand over. */
  areHandedOver(): boolean {
    return this.#deps.registers.tasks().every((task) => {
      const register = this.#deps.registers.current(task);
      const entry = this.#deps.catalogue.get(task);
      if (register === undefined || entry === undefined || isTerminal(entry.state)) return true;
      return this.#deps.registers.isSuperseded(register) || !this.#deps.healing.canMove(register.generation);
    });
  }

  /**
   * A running attempt always needs a leader. An open task needs a leader only if there is something to do:
   * - a peer bids, or a peer that declined while stopping is back
   * - a user sends a cancel or a note
   * - another task has the same key
   * - the electorate should change
   * - the task has never had a leader
   *
   * A task whose state only a newer version understands is left to a leader with that version.
   */
  #needsLeader(seat: Seat, register: Register, step: Step): boolean {
    const now = step.monoMs;
    const { task } = register;
    const entry = this.#deps.catalogue.get(task);
    if (entry === undefined || isTerminal(entry.state) || this.#deps.registers.isSuperseded(register)) return false;
    const state = register.acceptor.accepted?.value ?? entry.state;
    if (isInUnknownPhase(state) && state.moved === null) return false;
    if (state.phase.name !== 'open' || state.moved !== null) return true;
    const userRequests = [...seat.cancels, ...seat.notes];
    if (entry.stalled === null || unexpiredRequests(userRequests, now, this.#timing).length > 0) return true;
    if (this.#deps.catalogue.findWinnerOver(task, step, this.#timing) !== null) return true;
    if (this.#deps.healing.isMoveDue(task, register.generation, now)) return true;
    const { membership } = this.#deps;
    const isBack = (peer: PeerId): boolean => membership.isUp(peer) && !membership.isLeaving(peer);
    if (entry.answers.some(({ peer, answer }) => isDrainingDecline(answer) && isBack(peer))) return true;
    return [...seat.answers].some(([peer, { answer }]) => answer.type === 'bid' && membership.isUp(peer));
  }

  /**
   * Rank 0 campaigns immediately and rank r after r × 300 ms, counted from the end of the last lease or of another
   * peer's ballot.
   */
  #turnTime(seat: Seat, register: Register, now: MonoMs): MonoMs {
    return (this.#leaseFreeAt(seat, register, now) + this.#rank(register) * this.#timing.rankDelayMs) as MonoMs;
  }

  #leaseFreeAt(seat: Seat, { acceptor }: Register, now: MonoMs): MonoMs {
    return Math.max(now, liveLease(acceptor, now)?.until ?? now, seat.yieldsUntil ?? now) as MonoMs;
  }

  /**
   * The worker ranks last: if a PC that is both leader and worker dies, the next attempt must wait for the lease to
   * expire.
   */
  #rank({ generation, acceptor, initial }: Register): number {
    const { self } = this.#deps.config;
    const worker = activePhase(acceptor.accepted?.value ?? initial)?.worker;
    const nonWorkers = generation.electorate.filter((peer) => peer !== worker);
    return worker === self ? nonWorkers.length : nonWorkers.indexOf(self);
  }

  /**
   * Whether another answer fits. If full, first evicts the answers of offline peers: a task may wait longer than most
   * peers stay online.
   */
  #hasRoom({ answers }: Seat): boolean {
    if (answers.size < Limits.answersPerTask) return true;
    for (const peer of answers.keys()) if (!this.#deps.membership.isUp(peer)) answers.delete(peer);
    return answers.size < Limits.answersPerTask;
  }

  #isSuperseded(task: TaskId): boolean {
    const register = this.#deps.registers.current(task);
    return register !== undefined && this.#deps.registers.isSuperseded(register);
  }

  /** Requests the task's record if it is missing. The sender retries once this elector has the record. */
  #requestMissingRecord(from: PeerId, task: TaskId, step: Step): void {
    if (this.#deps.catalogue.get(task) === undefined) this.#deps.catalogue.requestRecord(from, task, step);
  }
}

const isDrainingDecline = (answer: BidAnswer): boolean => answer.type === 'decline' && answer.why.code === 'draining';

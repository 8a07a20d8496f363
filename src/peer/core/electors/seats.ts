import { liveLease } from '../../../election/acceptor.ts';
import type { Ballot } from '../../../protocol/coordination/ballot.ts';
import type { BidAnswer } from '../../../protocol/coordination/bids.ts';
import type { MessageOf } from '../../../protocol/messages.ts';
import type { Task } from '../../../protocol/record.ts';
import { type AttemptRecord, activePhase, isInUnknownPhase, isTerminal } from '../../../protocol/state.ts';
import type { Timing } from '../../../protocol/timing.ts';
import type { Note } from '../../../protocol/values/attempt/notes.ts';
import type { GenerationId, MonoMs, PeerId, TaskId } from '../../../protocol/values/ids.ts';
import { Limits } from '../../../protocol/values/limits.ts';
import type { Priority } from '../../../protocol/values/names.ts';
import type { Requests } from '../requests/requests.ts';
import type { Step } from '../step/step.ts';
import type { ElectorDeps } from './deps.ts';
import type { Register } from './registers.ts';

/** Number of missed resends after which a user's request expires. */
const maxMissedResends = 3;

/** Maximum number of buffered requests of each kind, per task. */
const maxBufferedRequests = 16;

/**
 * Caps the exponential backoff of the retry delay and of the ballot timeout. The longest timeout is then 3.2 s, which
 * is still shorter than a lease.
 */
const maxBackoffDoublings = 3;

/** A peer's last bid or decline for a task, which an elector buffers for the leader. Not persisted. */
export interface BufferedAnswer {
  readonly attempt: number;
  readonly answer: BidAnswer;
  readonly isCorrection?: true | undefined;
}

/**
 * A user's request about a task. The request expires unless its sender keeps resending it, so a withdrawn request
 * cannot take effect later.
 */
interface UserRequest {
  readonly from: PeerId;
  readonly requestId: string;
  readonly receivedAt: MonoMs;
}

export interface CancelRequest extends UserRequest {
  readonly reason: string;
  readonly keepsWork: boolean;
}

export interface NoteRequest extends UserRequest {
  readonly note: Note;
}

export interface PriorityRequest extends UserRequest {
  readonly priority: Priority;
}

/** When the worker's permission to publish (its grant) expires, as this peer last knew it as the leader. */
interface GrantWait {
  readonly generation: GenerationId;
  readonly ballot: Ballot;
  readonly expiresAt: MonoMs;
}

/** This peer's in-memory state as an elector of one task. */
export interface Seat {
  readonly task: Task;
  /**
   * When this peer received the task's announcement, or null after a restart. The announcement is also the first call
   * for bids.
   */
  readonly announcedAt: MonoMs | null;
  readonly bidAnswers: Map<PeerId, BufferedAnswer>;
  /** An assignment that this peer wrote as leader but has not yet sent to the worker. */
  unsentAssignment: Pick<AttemptRecord, 'worker' | 'startedAt'> | null;
  grantWait: GrantWait | null;
  cancelRequests: readonly CancelRequest[];
  noteRequests: readonly NoteRequest[];
  priorityRequests: readonly PriorityRequest[];
  /** Id of the current election timer. A timer with a different id is stale. */
  electionTimerId: number;
  /** When the election timer fires. Null if no timer is pending. */
  campaignAt: MonoMs | null;
  /** Set when this elector promises its vote to another candidate, to give that candidate time to win. */
  noCampaignBefore: MonoMs | null;
  /**
   * Number of ballots that any peer has started since the task last had a leader. Each failed ballot doubles the next
   * ballot's timeout, which helps slow or overloaded meshes.
   */
  failedBallots: number;
}

export const unexpiredRequests = <Request extends UserRequest>(
  requests: readonly Request[],
  now: MonoMs,
  timing: Timing,
): readonly Request[] =>
  requests.filter(({ receivedAt }) => now - receivedAt < maxMissedResends * timing.resendIntervalMs);

/** Adds a request, replacing an earlier copy with the same id. */
const upsertRequest = <Request extends UserRequest>(
  requests: readonly Request[],
  newRequest: Request,
): readonly Request[] =>
  [...requests.filter(({ requestId }) => requestId !== newRequest.requestId), newRequest].slice(-maxBufferedRequests);

/** Drops the bid of a worker that refused its assignment, and carries the other answers over to the next attempt. */
export function carryOverOtherAnswers({ bidAnswers }: Seat, attempt: number, worker: PeerId): void {
  bidAnswers.delete(worker);
  for (const [peer, bufferedAnswer] of bidAnswers)
    if (bufferedAnswer.attempt === attempt) bidAnswers.set(peer, { ...bufferedAnswer, attempt: attempt + 1 });
}

export function answerCancels(seat: Seat, result: MessageOf<'cancel-answer'>['result'], step: Step): void {
  for (const { from, requestId } of seat.cancelRequests) {
    step.send(from, { type: 'cancel-answer', task: seat.task.id, request: requestId, result });
  }
  seat.cancelRequests = [];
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

  /** Creates the seat for a task, unless it exists. `announcedAt` is set if the task was just announced. */
  open(task: Task, announcedAt: MonoMs | null): void {
    if (this.#seats.has(task.id)) return;
    this.#seats.set(task.id, {
      task,
      announcedAt,
      bidAnswers: new Map(),
      cancelRequests: [],
      noteRequests: [],
      priorityRequests: [],
      electionTimerId: 0,
      campaignAt: null,
      noCampaignBefore: null,
      unsentAssignment: null,
      grantWait: null,
      failedBallots: 0,
    });
  }

  /**
   * Clears the buffered bids and requests of an ended task. The register stays, for peers that have not learned that
   * the task ended.
   */
  onEnded(task: TaskId): void {
    const seat = this.#seats.get(task);
    if (seat === undefined) return;
    seat.bidAnswers.clear();
    seat.cancelRequests = [];
    seat.noteRequests = [];
    seat.priorityRequests = [];
  }

  close(task: TaskId): void {
    this.#seats.delete(task);
  }

  /**
   * Resets the backoff once a leader exists, and reschedules this elector's turn. Only an `accept` with seq > 0 proves
   * that a leader exists: seq 0 is part of the campaign.
   */
  onAccepted({ task, version }: MessageOf<'accept'>, step: Step): void {
    const seat = this.#seats.get(task);
    if (seat === undefined) return;
    if (version.seq > 0) seat.failedBallots = 0;
    this.scheduleTurn(task, step);
  }

  ballotTimeoutMs(task: TaskId): number {
    return this.#timing.ballotTimeoutMs * 2 ** Math.min(this.#seats.get(task)?.failedBallots ?? 0, maxBackoffDoublings);
  }

  /** Reschedules this elector's turn after the lease was released early. */
  onReleased(task: TaskId, step: Step): void {
    const seat = this.#seats.get(task);
    if (seat === undefined) return;
    seat.campaignAt = null;
    seat.noCampaignBefore = null;
    this.scheduleTurn(task, step);
  }

  /**
   * Postpones this elector's campaign after it promised its vote to another candidate. Without this delay, candidates
   * on a slow network would preempt each other forever.
   */
  onPromised(candidate: PeerId, task: TaskId, step: Step): void {
    const seat = this.#seats.get(task);
    if (seat === undefined || candidate === this.#deps.config.self) return;
    seat.noCampaignBefore = (step.monoMs + this.ballotTimeoutMs(task)) as MonoMs;
    seat.failedBallots += 1;
  }

  /**
   * Buffers a peer's bid or decline for the leader. The answer received last wins, even if its attempt number is lower.
   * A task can fork, and each fork counts its own attempts. If the highest number won, a number from a discarded fork
   * could block that peer's answers forever.
   */
  onAnswer(from: PeerId, message: MessageOf<'answer'>, step: Step): void {
    const seat = this.#seats.get(message.task);
    if (seat === undefined) return this.#requestMissingRecord(from, message.task, step);
    if (this.#isSuperseded(message.task)) return this.#deps.registers.sendSummary(from, message.task, step);
    if (!seat.bidAnswers.has(from) && !this.#makeRoomForAnswer(seat)) return;
    seat.bidAnswers.set(from, { attempt: message.attempt, answer: message.answer, isCorrection: message.isCorrection });
    this.scheduleTurn(message.task, step);
  }

  /**
   * Drops other peers' cancel requests when the task moves to new electors. The move may come from `peer adopt`, which
   * withdraws the adopting peer's cancel request. A peer that still wants to cancel resends its request. This peer's
   * pending requests stay: otherwise the new leader could publish the task's result before the next resend.
   */
  dropRemoteCancels(task: TaskId, localRequests: Pick<Requests, 'isResending'>): void {
    const seat = this.#seats.get(task);
    if (seat !== undefined)
      seat.cancelRequests = seat.cancelRequests.filter(({ requestId }) => localRequests.isResending(requestId));
  }

  onCancel(from: PeerId, message: MessageOf<'cancel'>, step: Step): void {
    const seat = this.#seats.get(message.task);
    if (seat === undefined) return;
    if (this.#isSuperseded(message.task)) return this.#deps.registers.sendSummary(from, message.task, step);
    const { request, reason, keepsWork = false } = message;
    seat.cancelRequests = upsertRequest(seat.cancelRequests, {
      from,
      requestId: request,
      reason,
      keepsWork,
      receivedAt: step.monoMs,
    });
    this.scheduleTurn(message.task, step);
  }

  onNote(from: PeerId, { task, request, note }: MessageOf<'note'>, step: Step): void {
    const seat = this.#seats.get(task);
    if (seat === undefined) return;
    if (this.#isSuperseded(task)) return this.#deps.registers.sendSummary(from, task, step);
    seat.noteRequests = upsertRequest(seat.noteRequests, { from, requestId: request, note, receivedAt: step.monoMs });
    this.scheduleTurn(task, step);
  }

  /** Keeps only the latest request of each peer, so that a withdrawn change cannot undo a later one. */
  onPrioritize(from: PeerId, { task, request, priority }: MessageOf<'prioritize'>, step: Step): void {
    const seat = this.#seats.get(task);
    if (seat === undefined) return;
    if (this.#isSuperseded(task)) return this.#deps.registers.sendSummary(from, task, step);
    const ofOtherPeers = seat.priorityRequests.filter((earlier) => earlier.from !== from);
    seat.priorityRequests = upsertRequest(ofOtherPeers, {
      from,
      requestId: request,
      priority,
      receivedAt: step.monoMs,
    });
    this.scheduleTurn(task, step);
  }

  /** Schedules this elector's turn to campaign if the task needs a leader. */
  scheduleTurn(task: TaskId, step: Step): void {
    const seat = this.#seats.get(task);
    const register = this.#deps.registers.current(task);
    if (seat === undefined || register === undefined || !this.#needsLeader(seat, register, step)) return;
    const campaignAt = this.#nextTurnAt(seat, register, step.monoMs);
    if (seat.campaignAt !== null && seat.campaignAt <= campaignAt && seat.campaignAt >= step.monoMs) return;
    seat.electionTimerId += 1;
    seat.campaignAt = campaignAt;
    step.setTimer({ type: 'elect', task, turn: seat.electionTimerId }, campaignAt - step.monoMs);
  }

  /**
   * Handles an election timer. Returns true if this elector should campaign now. Reschedules the turn if it came too
   * early.
   */
  onElectionTimer(task: TaskId, timerId: number, step: Step): boolean {
    const seat = this.#seats.get(task);
    const register = this.#deps.registers.current(task);
    if (seat === undefined || register === undefined || seat.electionTimerId !== timerId) return false;
    seat.campaignAt = null;
    if (!this.#needsLeader(seat, register, step)) return false;
    if (this.#earliestCampaignAt(seat, register, step.monoMs) <= step.monoMs) return true;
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
    seat.electionTimerId += 1;
    seat.failedBallots += 1;
    const backoff = 2 ** Math.min(seat.failedBallots - 1, maxBackoffDoublings);
    const afterMs =
      this.#timing.rankDelayMs * backoff * (0.5 + this.#campaignRank(register) + this.#deps.config.random());
    seat.campaignAt = (step.monoMs + afterMs) as MonoMs;
    step.setTimer({ type: 'elect', task, turn: seat.electionTimerId }, afterMs);
  }

  /** Whether this peer can stop: each of its tasks has ended, has moved to other electors, or cannot be moved. */
  isHandoverComplete(): boolean {
    return this.#deps.registers.tasks().every((task) => {
      const register = this.#deps.registers.current(task);
      const entry = this.#deps.catalogue.get(task);
      if (register === undefined || entry === undefined || isTerminal(entry.state)) return true;
      return this.#deps.registers.isSuperseded(register) || !this.#deps.healer.canMove(register.generation);
    });
  }

  /**
   * Whether the task needs a leader now. A running attempt always does. An open task needs a leader only if there is
   * something to do:
   * - a peer bids, or a peer that declined during its shutdown is back online
   * - a user sends a cancel request, a note or a new priority
   * - the task is a duplicate of another task
   * - the electorate should change
   * - the task has never had a leader
   *
   * A task whose state only a newer release understands is left to electors with that release.
   */
  #needsLeader(seat: Seat, register: Register, step: Step): boolean {
    const now = step.monoMs;
    const { task } = register;
    const entry = this.#deps.catalogue.get(task);
    if (entry === undefined || isTerminal(entry.state) || this.#deps.registers.isSuperseded(register)) return false;
    const state = register.acceptor.accepted?.value ?? entry.state;
    if (isInUnknownPhase(state) && state.moved === null) return false;
    if (state.phase.name !== 'open' || state.moved !== null) return true;
    const userRequests = [...seat.cancelRequests, ...seat.noteRequests, ...seat.priorityRequests];
    if (entry.stalled === null || unexpiredRequests(userRequests, now, this.#timing).length > 0) return true;
    if (this.#deps.catalogue.findWinnerOver(task, step, this.#timing) !== null) return true;
    if (this.#deps.healer.isMoveDue(task, register.generation, now)) return true;
    const { membership } = this.#deps;
    const isBackOnline = (peer: PeerId): boolean => membership.isConnected(peer) && !membership.isLeaving(peer);
    if (entry.answers.some(({ peer, answer }) => isDrainingDecline(answer) && isBackOnline(peer))) return true;
    return [...seat.bidAnswers].some(
      ([peer, { answer, isCorrection }]) => (answer.type === 'bid' || isCorrection) && membership.isConnected(peer),
    );
  }

  /**
   * Returns when this elector may campaign. The wait starts once the last lease or another peer's ballot has ended.
   * Electors then take turns by rank: rank r waits r × 300 ms.
   */
  #nextTurnAt(seat: Seat, register: Register, now: MonoMs): MonoMs {
    return (this.#earliestCampaignAt(seat, register, now) +
      this.#campaignRank(register) * this.#timing.rankDelayMs) as MonoMs;
  }

  #earliestCampaignAt(seat: Seat, { acceptor }: Register, now: MonoMs): MonoMs {
    return Math.max(now, liveLease(acceptor, now)?.expiresAt ?? now, seat.noCampaignBefore ?? now) as MonoMs;
  }

  /**
   * Returns this elector's position in the campaign order, from 0. The task's worker ranks last: if a PC that is both
   * leader and worker dies, the next attempt must wait for the lease to expire.
   */
  #campaignRank({ generation, acceptor, initial }: Register): number {
    const { self } = this.#deps.config;
    const worker = activePhase(acceptor.accepted?.value ?? initial)?.worker;
    const nonWorkers = generation.electorate.filter((peer) => peer !== worker);
    return worker === self ? nonWorkers.length : nonWorkers.indexOf(self);
  }

  /**
   * Whether the seat can buffer another bid or decline. If the buffer is full, first evicts the answers of offline
   * peers, which pile up while a task waits.
   */
  #makeRoomForAnswer({ bidAnswers }: Seat): boolean {
    if (bidAnswers.size < Limits.bidResponsesPerTask) return true;
    for (const peer of bidAnswers.keys()) if (!this.#deps.membership.isConnected(peer)) bidAnswers.delete(peer);
    return bidAnswers.size < Limits.bidResponsesPerTask;
  }

  #isSuperseded(task: TaskId): boolean {
    const register = this.#deps.registers.current(task);
    return register !== undefined && this.#deps.registers.isSuperseded(register);
  }

  /**
   * Requests the task's record from the peer `from` if the record is missing. That peer retries its bid or decline once
   * this elector has the record.
   */
  #requestMissingRecord(from: PeerId, task: TaskId, step: Step): void {
    if (this.#deps.catalogue.get(task) === undefined) this.#deps.catalogue.requestRecord(from, task, step);
  }
}

const isDrainingDecline = (answer: BidAnswer): boolean => answer.type === 'decline' && answer.why.code === 'draining';

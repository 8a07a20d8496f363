import { groupDeclines } from '../../../election/placement.ts';
import type { Answer } from '../../../protocol/bids.ts';
import type { DeclineGroup } from '../../../protocol/causes.ts';
import { type AttemptRecord, assign, type TaskState } from '../../../protocol/state.ts';
import type { PeerId } from '../../../protocol/values/ids.ts';
import { Limits } from '../../../protocol/values/limits.ts';
import type { Step } from '../step/step.ts';
import { type Auction, type AuctionDecision, countedAnswers, decide, rankedAnswers } from './auction.ts';
import type { StateTransition, Tenure } from './tenure.ts';

/** The auctions of one leadership, one at a time: asks the peers, collects their answers, and assigns the attempt. */
export class Auctions {
  readonly #tenure: Tenure;
  #assigned: number | null = null;
  #auction: (Auction & { readonly called: boolean }) | null = null;

  constructor(tenure: Tenure) {
    this.#tenure = tenure;
  }

  get isOpen(): boolean {
    return this.#auction !== null;
  }

  close(): void {
    this.#auction = null;
  }

  /** Whether this leader has assigned the attempt itself, rather than found it under way. */
  hasAssigned(attempt: number): boolean {
    return this.#assigned === attempt;
  }

  /**
   * Whether this peer has assigned the attempt and not told the worker yet. A leader may lose its lease before it learns
   * that its assignment is committed. If it leads again, it tells the worker then. No other leader may do so: a worker
   * that has restarted would begin the attempt a second time.
   */
  takesUp(attempt: number): boolean {
    const { seat, state } = this.#tenure;
    const { untold } = seat;
    const isUntold = state.attempts.some(
      ({ number, worker, startedAt }) =>
        number === attempt && worker === untold?.worker && startedAt === untold.startedAt,
    );
    if (isUntold) this.#assigned = attempt;
    return isUntold;
  }

  /**
   * Assigns the next attempt: open → assigned, or lapsed → assigned to the next worker, in a single write. Until that
   * write, the old worker may return. `end` ends the lapsed attempt.
   */
  place(end: StateTransition | null, step: Step): void {
    const { announcer, timer } = this.#tenure;
    const { decision, answers } = this.#decide(this.#tenure.state, step);
    switch (decision.type) {
      case 'wait':
        return timer.setAfter(decision.forMs, step);
      case 'stall': {
        if (end !== null) return this.#tenure.write(end, step);
        const declined = this.#declined(answers);
        announcer.note('stalled', '', step, { declined });
        return this.#tenure.retire(declined, step);
      }
      case 'choose':
        this.#noteChoice(this.#tenure.state.attemptsStarted + 1, decision.worker, answers, step);
        return this.#tenure.write((last) => assign(end?.(last) ?? last, decision.worker, step.wallMs), step);
    }
  }

  /**
   * Assigns a new task in the same write that wins its lease, if every peer has answered its announcement. Null: some
   * may still answer within `leftMs`.
   */
  placeFirst(initial: TaskState, leftMs: number, step: Step): TaskState | null {
    if (leftMs <= 0 || initial.attemptsStarted > 0 || !this.#isAnnounced(1, step)) return initial;
    const { decision, answers } = this.#decide(initial, step);
    if (decision.type === 'choose') {
      this.#noteChoice(1, decision.worker, answers, step);
      return assign(initial, decision.worker, step.wallMs);
    }
    this.#tenure.timer.setAfter(leftMs, step);
    return null;
  }

  #noteChoice(attempt: number, worker: PeerId, answers: ReadonlyMap<PeerId, Answer>, step: Step): void {
    const { announcer } = this.#tenure;
    const detail = `attempt ${attempt} to ${this.#tenure.name(worker)}; ${announcer.describeBids()}`;
    announcer.note('assigned', detail, step, { attempt, declined: this.#declined(answers) });
    this.#assigned = attempt;
    this.#tenure.seat.untold = { worker, startedAt: step.wallMs };
  }

  /** Decides what to do about the next attempt now. The first call opens its auction. */
  #decide(
    { attemptsStarted, attempts }: TaskState,
    step: Step,
  ): { readonly decision: AuctionDecision; readonly answers: ReadonlyMap<PeerId, Answer> } {
    const attempt = attemptsStarted + 1;
    const { seat, task, announcer, parts } = this.#tenure;
    const { config, membership } = parts;
    const auction = this.#auction?.attempt === attempt ? this.#auction : this.#open(attempt, step);
    const reachable = membership.live().filter((peer) => membership.isUp(peer));
    const answers = countedAnswers(seat.answers, attempt, reachable);
    const auctionState = {
      auction,
      answers,
      live: reachable,
      hasFailed: failedWorkers(attempts),
      tieBreak: task,
      leader: config.self,
    };
    const decision = decide(auctionState, step.monoMs, config.timing);
    if (decision.type !== 'wait') announcer.answers = rankedAnswers(auctionState, Limits.bidsPerStory);
    // The announcement may have been lost. Ask again before the auction ends without an answer.
    const isQuiet = decision.type === 'wait' && step.monoMs - auction.startedAt >= config.timing.bidWindowMs;
    if (isQuiet && !auction.called) this.#call(auction, step);
    return { decision, answers };
  }

  #declined(answers: ReadonlyMap<PeerId, Answer>): DeclineGroup[] {
    return groupDeclines(
      [...answers].flatMap(([peer, answer]) =>
        answer.type === 'decline' ? [{ name: this.#tenure.name(peer), decline: answer }] : [],
      ),
    );
  }

  /** A new task's announcement doubles as the call for its first attempt. Every other attempt needs a call. */
  #open(attempt: number, step: Step): Auction & { readonly called: boolean } {
    const auction = { attempt, startedAt: step.monoMs, called: false };
    this.#auction = auction;
    return this.#isAnnounced(attempt, step) ? auction : this.#call(auction, step);
  }

  #isAnnounced(attempt: number, step: Step): boolean {
    const { seat, parts } = this.#tenure;
    const { announcedAt } = seat;
    return attempt === 1 && announcedAt !== null && step.monoMs - announcedAt < parts.config.timing.bidWindowMs;
  }

  #call(auction: Auction, step: Step): Auction & { readonly called: boolean } {
    const called = { ...auction, called: true };
    this.#auction = called;
    const { task, ballot, parts } = this.#tenure;
    const message = { type: 'call', task, attempt: auction.attempt, ballot } as const;
    step.sendAll([...parts.membership.neighbours(), parts.config.self], message);
    return called;
  }
}

const failedWorkers = (attempts: readonly AttemptRecord[]): ReadonlySet<PeerId> =>
  new Set(attempts.flatMap(({ worker, outcome }) => (outcome?.type === 'failed' ? [worker] : [])));

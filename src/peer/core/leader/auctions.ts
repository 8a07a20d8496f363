import { groupDeclines } from '../../../election/placement.ts';
import type { BidAnswer } from '../../../protocol/bids.ts';
import type { DeclineGroup } from '../../../protocol/causes.ts';
import { type AttemptRecord, assign, type TaskState } from '../../../protocol/state.ts';
import type { PeerId } from '../../../protocol/values/ids.ts';
import { Limits } from '../../../protocol/values/limits.ts';
import type { Step } from '../step/step.ts';
import { type Auction, type AuctionDecision, decideAuction, eligibleAnswers, rankAnswers } from './auction.ts';
import type { StateTransition, Tenure } from './tenure.ts';

/** Runs a leader's auctions, one at a time: calls for bids, collects the answers and assigns the attempt. */
export class Auctions {
  readonly #tenure: Tenure;
  #assignedAttempt: number | null = null;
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

  /** Whether this leader assigned the attempt itself, rather than inheriting it from an earlier leader. */
  hasAssigned(attempt: number): boolean {
    return this.#assignedAttempt === attempt;
  }

  /**
   * Resumes an assignment that this peer wrote but never sent to the worker, and returns true if there is one. A leader
   * may lose its lease before it learns that its assignment is committed, and then sends it when it leads again. No
   * other leader may send it: a restarted worker would start the attempt twice.
   */
  resumeUnsentAssignment(attempt: number): boolean {
    const { seat, state } = this.#tenure;
    const { unsentAssignment } = seat;
    const isUnsent = state.attempts.some(
      ({ number, worker, startedAt }) =>
        number === attempt && worker === unsentAssignment?.worker && startedAt === unsentAssignment.startedAt,
    );
    if (isUnsent) this.#assignedAttempt = attempt;
    return isUnsent;
  }

  /**
   * Assigns the next attempt in a single write: open → assigned, or lapsed → assigned to the next worker. Until that
   * write, the old worker may still return. `endLapsed` is the transition that ends the lapsed attempt.
   */
  place(endLapsed: StateTransition | null, step: Step): void {
    const { announcer, timer } = this.#tenure;
    const { decision, answers } = this.#decide(this.#tenure.state, step);
    switch (decision.type) {
      case 'wait':
        return timer.setAfter(decision.forMs, step);
      case 'stall': {
        if (endLapsed !== null) return this.#tenure.write(endLapsed, step);
        const declined = this.#groupDeclines(answers);
        announcer.recordEvent('stalled', '', step, { declined });
        return this.#tenure.releaseStalled(declined, step);
      }
      case 'choose':
        this.#recordAssignment(this.#tenure.state.attemptsStarted + 1, decision.worker, answers, step);
        return this.#tenure.write(
          (previous) => assign(endLapsed?.(previous) ?? previous, decision.worker, step.wallMs),
          step,
        );
    }
  }

  /**
   * Assigns a new task in the same write that wins its lease, if every peer has answered its announcement. Returns null
   * to keep waiting for answers, for up to `remainingMs`.
   */
  placeFirst(initial: TaskState, remainingMs: number, step: Step): TaskState | null {
    if (remainingMs <= 0 || initial.attemptsStarted > 0 || !this.#isJustAnnounced(1, step)) return initial;
    const { decision, answers } = this.#decide(initial, step);
    if (decision.type === 'choose') {
      this.#recordAssignment(1, decision.worker, answers, step);
      return assign(initial, decision.worker, step.wallMs);
    }
    this.#tenure.timer.setAfter(remainingMs, step);
    return null;
  }

  #recordAssignment(attempt: number, worker: PeerId, answers: ReadonlyMap<PeerId, BidAnswer>, step: Step): void {
    const { announcer } = this.#tenure;
    const detail = `attempt ${attempt} to ${this.#tenure.nameOf(worker)}; ${announcer.describeBids()}`;
    announcer.recordEvent('assigned', detail, step, { attempt, declined: this.#groupDeclines(answers) });
    this.#assignedAttempt = attempt;
    this.#tenure.seat.unsentAssignment = { worker, startedAt: step.wallMs };
  }

  /** Evaluates the auction for the next attempt, and opens it on the first call. */
  #decide(
    { attemptsStarted, attempts }: TaskState,
    step: Step,
  ): { readonly decision: AuctionDecision; readonly answers: ReadonlyMap<PeerId, BidAnswer> } {
    const attempt = attemptsStarted + 1;
    const { seat, task, announcer, deps } = this.#tenure;
    const { config, membership } = deps;
    const auction = this.#auction?.attempt === attempt ? this.#auction : this.#open(attempt, step);
    const reachable = membership.livePeers().filter((peer) => membership.isUp(peer));
    const answers = eligibleAnswers(seat.answers, attempt, reachable);
    const auctionState = {
      auction,
      answers,
      live: reachable,
      hasFailed: failedWorkers(attempts),
      tieBreak: task,
      leader: config.self,
    };
    const decision = decideAuction(auctionState, step.monoMs, config.timing);
    if (decision.type !== 'wait') announcer.answers = rankAnswers(auctionState, Limits.bidsPerStory);
    // The announcement may have been lost. Send an explicit call for bids before the auction ends without an answer.
    const isOverdue = decision.type === 'wait' && step.monoMs - auction.startedAt >= config.timing.bidWindowMs;
    if (isOverdue && !auction.called) this.#callForBids(auction, step);
    return { decision, answers };
  }

  #groupDeclines(answers: ReadonlyMap<PeerId, BidAnswer>): DeclineGroup[] {
    return groupDeclines(
      [...answers].flatMap(([peer, answer]) =>
        answer.type === 'decline' ? [{ name: this.#tenure.nameOf(peer), decline: answer }] : [],
      ),
    );
  }

  /**
   * A new task's announcement is also the call for bids for its first attempt. Every other attempt needs an explicit
   * call.
   */
  #open(attempt: number, step: Step): Auction & { readonly called: boolean } {
    const auction = { attempt, startedAt: step.monoMs, called: false };
    this.#auction = auction;
    return this.#isJustAnnounced(attempt, step) ? auction : this.#callForBids(auction, step);
  }

  #isJustAnnounced(attempt: number, step: Step): boolean {
    const { seat, deps } = this.#tenure;
    const { announcedAt } = seat;
    return attempt === 1 && announcedAt !== null && step.monoMs - announcedAt < deps.config.timing.bidWindowMs;
  }

  #callForBids(auction: Auction, step: Step): Auction & { readonly called: boolean } {
    const calledAuction = { ...auction, called: true };
    this.#auction = calledAuction;
    const { task, ballot, deps } = this.#tenure;
    const message = { type: 'call', task, attempt: auction.attempt, ballot } as const;
    step.sendAll([...deps.membership.neighbours(), deps.config.self], message);
    return calledAuction;
  }
}

const failedWorkers = (attempts: readonly AttemptRecord[]): ReadonlySet<PeerId> =>
  new Set(attempts.flatMap(({ worker, outcome }) => (outcome?.type === 'failed' ? [worker] : [])));

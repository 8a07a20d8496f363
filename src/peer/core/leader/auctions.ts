import { declineForAuthor, reservedPcOf } from '../../../election/placement/authors.ts';
import { groupDeclines } from '../../../election/placement/placement.ts';
import type { DeclineGroup } from '../../../protocol/causes.ts';
import type { BidAnswer } from '../../../protocol/coordination/bids.ts';
import { type AttemptRecord, assign, type TaskState } from '../../../protocol/state.ts';
import type { PeerId, WallMs } from '../../../protocol/values/ids.ts';
import { Limits } from '../../../protocol/values/limits.ts';
import type { Step } from '../step/step.ts';
import { type Auction, type AuctionDecision, decideAuction, eligibleAnswers, rankAnswers } from './auction.ts';
import type { StateTransition, Tenure } from './tenure.ts';

/** Runs a leader's auctions, one at a time: calls for bids, collects the answers and assigns the attempt. */
export class Auctions {
  readonly #tenure: Tenure;
  #assignedAttempt: number | null = null;
  #auction: (Auction & { readonly hasCalledForBids: boolean }) | null = null;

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
   * Resumes an assignment that this peer wrote under an earlier lease but never sent to the worker. Returns true if
   * there is such an assignment. Only the leader that wrote an assignment may send it. If another leader resent it, a
   * restarted worker would start the attempt twice.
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
   * Advances the auction for the next attempt, and assigns the attempt once there is a winner.
   *
   * If the current attempt has lapsed (its worker went silent), `endLapsedAttempt` ends it in the same write as the new
   * assignment. Until that write, the old worker may still return.
   */
  assignNextAttempt(endLapsedAttempt: StateTransition | null, step: Step): void {
    const { announcer, timer, deps, task } = this.#tenure;
    // A task gives way to an ended twin only while it is open (C5).
    if (endLapsedAttempt !== null && deps.catalogue.findEndedTwinOf(task) !== null)
      return this.#tenure.write(endLapsedAttempt, step);
    const { decision, answers } = this.#decide(this.#tenure.state, step);
    switch (decision.type) {
      case 'wait':
        return timer.setAfter(decision.forMs, step);
      case 'stall': {
        if (endLapsedAttempt !== null) return this.#tenure.write(endLapsedAttempt, step);
        const declineGroups = this.#groupDeclines(answers);
        // Every PC declines an order: it waits for the poller.
        if (this.#tenure.seat.task.body.order === undefined)
          announcer.recordEvent('stalled', '', step, { declined: declineGroups });
        return this.#tenure.releaseStalled(declineGroups, step);
      }
      case 'choose':
        this.#recordAssignment(this.#tenure.state.attemptsStarted + 1, decision.worker, answers, step);
        return this.#tenure.write(
          (previous) => assign(endLapsedAttempt?.(previous) ?? previous, decision.worker, this.#tenure.timeAt(step)),
          step,
        );
    }
  }

  /**
   * Returns the first state to write for a new task, in the same write that wins the lease. If the auction already has
   * a winner, the state includes the first assignment. Returns null to keep waiting for bids, for up to `remainingMs`.
   */
  assignFirstAttempt(initialState: TaskState, remainingMs: number, step: Step): TaskState | null {
    if (remainingMs <= 0 || initialState.attemptsStarted > 0 || !this.#isFirstAttemptOfNewTask(1, step))
      return initialState;
    const { decision, answers } = this.#decide(initialState, step);
    if (decision.type === 'choose') {
      this.#recordAssignment(1, decision.worker, answers, step);
      return assign(initialState, decision.worker, this.#tenure.timeAt(step));
    }
    this.#tenure.timer.setAfter(remainingMs, step);
    return null;
  }

  #recordAssignment(attempt: number, worker: PeerId, answers: ReadonlyMap<PeerId, BidAnswer>, step: Step): void {
    const { announcer } = this.#tenure;
    const detail = `attempt ${attempt} to ${this.#tenure.nameOf(worker)}`;
    announcer.recordEvent('assigned', detail, step, { attempt, declined: this.#groupDeclines(answers) });
    this.#assignedAttempt = attempt;
    this.#tenure.seat.unsentAssignment = { worker, startedAt: this.#tenure.timeAt(step) };
  }

  /** Evaluates the auction for the next attempt, and opens it on the first call. */
  #decide(
    state: TaskState,
    step: Step,
  ): { readonly decision: AuctionDecision; readonly answers: ReadonlyMap<PeerId, BidAnswer> } {
    const { attemptsStarted, attempts } = state;
    const attempt = attemptsStarted + 1;
    const { seat, task, announcer, deps } = this.#tenure;
    const { config, membership } = deps;
    const auction = this.#auction?.attempt === attempt ? this.#auction : this.#open(attempt, step);
    const reachablePeers = membership.livePeers().filter((peer) => membership.isConnected(peer));
    const answers = this.#withoutOtherBids(
      eligibleAnswers(seat.bidAnswers, attempt, reachablePeers),
      state,
      step.wallMs,
    );
    const auctionState = {
      auction,
      answers,
      reachablePeers,
      failedPeers: failedWorkers(attempts),
      tieBreakSeed: task,
      leader: config.self,
    };
    const decision = decideAuction(auctionState, step.monoMs, config.timing);
    if (decision.type !== 'wait') announcer.rankedAnswers = rankAnswers(auctionState, Limits.bidsPerSummary);
    // The task's announcement, which doubles as a call for bids, may have been lost. Send an explicit call before the
    // task stalls.
    const isOverdue = decision.type === 'wait' && step.monoMs - auction.startedAt >= config.timing.bidWindowMs;
    if (isOverdue && !auction.hasCalledForBids) this.#callForBids(auction, step);
    return { decision, answers };
  }

  /** W6 and W7: only the PC for which a task is reserved may win it. */
  #withoutOtherBids(
    answers: ReadonlyMap<PeerId, BidAnswer>,
    state: TaskState,
    now: WallMs,
  ): ReadonlyMap<PeerId, BidAnswer> {
    const { members, membership } = this.#tenure.deps;
    const reservedPc = reservedPcOf(this.#tenure.seat.task.body, state, members, () => membership.allAdverts(now));
    if (reservedPc === null) return answers;
    const refusal = declineForAuthor(membership.knownPeers.nameOf(reservedPc));
    return new Map([...answers].map(([peer, answer]) => [peer, peer === reservedPc ? answer : refusal]));
  }

  #groupDeclines(answers: ReadonlyMap<PeerId, BidAnswer>): DeclineGroup[] {
    return groupDeclines(
      [...answers].flatMap(([peer, answer]) =>
        answer.type === 'decline' ? [{ name: this.#tenure.nameOf(peer), decline: answer }] : [],
      ),
    );
  }

  /**
   * Opens an auction and calls for bids. The first attempt of a new task needs no explicit call, because peers already
   * bid in response to the task's announcement.
   */
  #open(attempt: number, step: Step): Auction & { readonly hasCalledForBids: boolean } {
    const auction = { attempt, startedAt: step.monoMs, hasCalledForBids: false };
    this.#auction = auction;
    return this.#isFirstAttemptOfNewTask(attempt, step) ? auction : this.#callForBids(auction, step);
  }

  #isFirstAttemptOfNewTask(attempt: number, step: Step): boolean {
    const { seat, deps } = this.#tenure;
    const { announcedAt } = seat;
    return attempt === 1 && announcedAt !== null && step.monoMs - announcedAt < deps.config.timing.bidWindowMs;
  }

  #callForBids(auction: Auction, step: Step): Auction & { readonly hasCalledForBids: boolean } {
    const updatedAuction = { ...auction, hasCalledForBids: true };
    this.#auction = updatedAuction;
    const { task, ballot, deps } = this.#tenure;
    const message = { type: 'call', task, attempt: auction.attempt, ballot } as const;
    step.sendAll([...deps.membership.neighbours(), deps.config.self], message);
    return updatedAuction;
  }
}

const failedWorkers = (attempts: readonly AttemptRecord[]): ReadonlySet<PeerId> =>
  new Set(attempts.flatMap(({ worker, outcome }) => (outcome?.type === 'failed' ? [worker] : [])));

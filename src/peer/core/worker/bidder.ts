import { majorityOf } from '../../../election/majority.ts';
import { computeBid, decline } from '../../../election/placement.ts';
import type { AgentReport } from '../../../protocol/agent.ts';
import type { BidAnswer, Decline } from '../../../protocol/bids.ts';
import { type Cause, maxSuggestedFixes } from '../../../protocol/causes.ts';
import type { Advert } from '../../../protocol/mesh/hello.ts';
import { formatRepository, isSupportedDraft, type Repository, type Task } from '../../../protocol/record.ts';
import { activePhase, isTerminal, type TaskState } from '../../../protocol/state.ts';
import {
  compareStrings,
  type MonoMs,
  monoMs,
  type PeerId,
  type TaskId,
  type WallMs,
  wallMs,
} from '../../../protocol/values/ids.ts';
import { priorityRank } from '../../../protocol/values/names.ts';
import type { Membership } from '../mesh/membership.ts';
import type { CoreConfig } from '../step/io.ts';
import type { Step } from '../step/step.ts';
import { isAbandoned } from '../tasks/age.ts';
import type { Catalogue, CatalogueEntry } from '../tasks/catalogue.ts';
import { AgentHealth } from './agent-health.ts';
import { adjustBidForEarlierWork } from './earlier-work.ts';
import type { Funds } from './funds.ts';
import type { Worker } from './worker.ts';

/** A waiting task gains one priority level per interval of this length. */
const priorityAgingMs = 10 * 60_000;
/** Free capacity below this value is a rounding error and counts as zero. */
const minSlotShare = 1e-6;
/** Debounce delay between an event that frees a slot or opens a task and the bids for waiting tasks. */
const checkDelayMs = 5;
/** Maximum interval between checks of the waiting tasks. Some obstacles end without an event. */
const recheckMs = 60_000;
/** How long this peer declines a repository that it could not work on. Transient causes use `transientBackoffMs`. */
const noAccessBackoffMs = 10 * 60_000;
const transientBackoffMs = 2 * 60_000;

/**
 * Decides which tasks this peer bids for. It answers every call for bids immediately. When the reason for an earlier
 * decline ends, it bids unprompted: highest priority first, then oldest first.
 */
export class Bidder {
  readonly #config: CoreConfig;
  readonly #catalogue: Catalogue;
  readonly #membership: Membership;
  readonly #worker: Worker;
  readonly #funds: Funds;
  /** Bids that may still lead to an assignment, and when they were made. */
  readonly #openBids = new Map<TaskId, MonoMs>();
  /** When this peer first bid for each waiting task. */
  readonly #firstBidAt = new Map<TaskId, MonoMs>();
  /**
   * Tasks that need a worker but still appear as assigned, with the number of the next attempt. Either the leader lost
   * the worker (which may return) and called for bids, or the attempt has just failed here.
   */
  readonly #interrupted = new Map<TaskId, { readonly attempt: number; readonly since: MonoMs }>();
  /** Tasks whose announcement has been answered. The same announcement can arrive several times. */
  readonly #answered = new Set<TaskId>();
  /**
   * Repositories that this peer currently declines. With `awaitsLogin`, the entry expires early once GitHub accepts
   * this PC's token again.
   */
  readonly #declinedRepositories = new Map<
    string,
    { readonly why: Cause; readonly until: WallMs; readonly awaitsLogin: boolean }
  >();
  /** Tasks that this peer takes although it cannot run their tests, because no other peer takes them. */
  readonly #untested = new Set<TaskId>();
  /** Tasks requested by local commands. Used only if `onlyAsked` is set. */
  readonly #requestedTasks = new Set<TaskId>();
  readonly #health = new AgentHealth();
  #draining = false;
  #pause: { readonly until: WallMs | null } | null = null;
  #refreshedAt: MonoMs = monoMs(0);
  /** The time of the next check of waiting tasks. `#turn` numbers that check: a timer with another number is stale. */
  #checkAt: MonoMs | null = null;
  #turn = 0;

  constructor(config: CoreConfig, catalogue: Catalogue, membership: Membership, worker: Worker, funds: Funds) {
    this.#config = config;
    this.#membership = membership;
    this.#catalogue = catalogue;
    this.#worker = worker;
    this.#funds = funds;
  }

  /**
   * Restores the queue position of a task that was running here when this peer was killed. `state` comes from this
   * elector's register.
   */
  restoreInterrupted(task: TaskId, state: TaskState, step: Step): void {
    if (activePhase(state)?.worker === this.#config.self) this.#markInterrupted(task, state, step);
  }

  #markInterrupted(task: TaskId, { attemptsStarted }: TaskState, step: Step): void {
    this.#interrupted.set(task, { attempt: attemptsStarted + 1, since: step.monoMs });
  }

  canStart(now: WallMs): boolean {
    return (
      !this.#draining && this.#pause === null && this.#health.fault === null && this.#funds.unavailability(now) === null
    );
  }

  /** Whether to refuse an attempt if the repository's tests cannot run here. */
  mustTest(task: TaskId): boolean {
    const repository = this.#catalogue.get(task)?.task.body.repository;
    const declined = repository && this.#declinedRepositories.get(formatRepository(repository));
    return declined?.why.code !== 'cannot-test' && this.#otherLivePeers().length > 0;
  }

  unavailability(now: WallMs): Advert['unavailable'] {
    const { executor } = this.#config;
    if (this.#draining) return { until: null, why: { code: 'draining' } };
    if (this.#pause !== null) return { until: this.#pause.until, why: { code: 'paused' } };
    if ('fixes' in executor)
      return { until: null, why: { code: 'no-executor', fixes: executor.fixes.slice(0, maxSuggestedFixes) } };
    const { fault } = this.#health;
    return fault === null ? this.#funds.unavailability(now) : { until: null, why: fault };
  }

  onLocalRequest(task: TaskId, step: Step): void {
    if (this.#config.onlyAsked !== true) return;
    this.#requestedTasks.add(task);
    this.scheduleBids(step);
  }

  hasAnswered(task: TaskId): boolean {
    return this.#answered.has(task);
  }

  /**
   * Answers a call for bids. The announcement of a new task is the first call and has no `caller`. Its answer goes to
   * the first elector, the likely leader. Any other leader calls again.
   */
  answer(task: Task, attempt: number, caller: PeerId | null, step: Step): void {
    if (this.#config.role === 'client') return;
    this.#answered.add(task.id);
    if (!this.#isOpen(task.id)) this.#interrupted.set(task.id, { attempt, since: step.monoMs });
    const answer = this.#computeAnswer(task, step);
    // A returning peer receives all waiting tasks at once, in arbitrary order. Defer the bid, so that it bids in queue
    // order.
    const isInBidWindow = step.wallMs - task.body.createdAt < this.#config.timing.bidWindowMs;
    if (caller === null && answer.type === 'bid' && !isInBidWindow) return this.scheduleBids(step);
    const mustWait = answer.type === 'bid' && !this.#hasSlotFor(task, step);
    const { capacity } = this.#config;
    const busy = decline({ code: 'busy', running: this.#worker.running, capacity });
    this.#send(task, attempt, mustWait ? busy : answer, caller === null ? this.#firstElector(task.id) : [caller], step);
  }

  /**
   * Returns the first connected elector. If none is connected, returns all electors, since any of them may reconnect.
   */
  #firstElector(task: TaskId): readonly PeerId[] {
    const electorate = this.#catalogue.electorate(task);
    const elector = electorate.find((peer) => this.#membership.isUp(peer));
    return elector === undefined ? electorate : [elector];
  }

  #send(task: Task, attempt: number, answer: BidAnswer, to: readonly PeerId[], step: Step): void {
    step.sendAll(to, { type: 'answer', task: task.id, attempt, answer });
    if (answer.type !== 'bid') return;
    this.#openBids.set(task.id, step.monoMs);
    if (!this.#firstBidAt.has(task.id)) this.#firstBidAt.set(task.id, step.monoMs);
    // Schedule a recheck: if this bid gets no assignment, no other event triggers a new bid.
    this.#scheduleCheck(this.#config.timing.offerMs, step);
  }

  /** Schedules bids if tasks are waiting and slots are free. A burst of events causes a single check. */
  scheduleBids(step: Step): void {
    const isNeeded = this.#catalogue.hasWaiting || this.#interrupted.size > 0;
    if (isNeeded && this.#freeSlots > 0 && this.#canBid(step)) this.#scheduleCheck(checkDelayMs, step);
  }

  onTimer(turn: number, step: Step): void {
    if (turn !== this.#turn) return;
    this.#checkAt = null;
    if (!this.#canBid(step)) return;
    this.#expireBids(step);
    const shareOf = this.#createShareEstimator();
    let freeSlots = this.#freeSlots;
    for (const { task, state } of this.#sortedQueue(step)) {
      if (freeSlots < minSlotShare) break;
      const answer = this.#computeAnswer(task, step);
      if (answer.type !== 'bid') continue;
      if (this.#keepsQueuePosition(task.id, step)) freeSlots -= shareOf(task);
      if (this.#openBids.has(task.id)) continue;
      // Send a repeated bid to all electors: the first bid may have gone to an unresponsive elector.
      const to = this.#firstBidAt.has(task.id) ? this.#catalogue.electorate(task.id) : this.#firstElector(task.id);
      this.#send(task, state.attemptsStarted + 1, answer, to, step);
    }
    // This check may have replaced a later check that was scheduled for an open bid.
    if (this.#openBids.size > 0) this.#scheduleCheck(this.#config.timing.offerMs, step);
  }

  #scheduleCheck(afterMs: number, step: Step): void {
    const at = monoMs(step.monoMs + afterMs);
    if (this.#checkAt !== null && this.#checkAt <= at) return;
    this.#checkAt = at;
    this.#turn += 1;
    step.setTimer({ type: 'offers', turn: this.#turn }, afterMs);
  }

  get #freeSlots(): number {
    return this.#config.capacity - this.#worker.running;
  }

  /**
   * Returns a function that estimates the fraction of a free slot that a bid takes. A bid reserves nothing, and only
   * one of the n capable free peers wins. So n bids per free slot fill the slots. With more bids, a later task could
   * start first.
   */
  #createShareEstimator(): (task: Task) => number {
    const otherPeers = this.#membership.advertsWithFreeSlot();
    const shareByKind = new Map<string, number>();
    return ({ body }) => {
      const { requires, repository } = body;
      const place = repository.type === 'path' ? repository.host : repository.type;
      const kind = [place, ...(requires.explicit ? requires.specialties : [])].join(' ');
      const share = shareByKind.get(kind) ?? 1 / (1 + otherPeers.filter((other) => seemsCapable(other, body)).length);
      shareByKind.set(kind, share);
      return share;
    };
  }

  /** Whether a slot remains for this task after the tasks ahead of it in the queue. */
  #hasSlotFor(task: Task, step: Step): boolean {
    const order = queueOrder(step);
    const shareOf = this.#createShareEstimator();
    let freeSlots = this.#freeSlots;
    for (const { task: other } of this.#tasksNeedingWorker(step)) {
      if (other.id === task.id || order(other, task) > 0 || !this.#keepsQueuePosition(other.id, step)) continue;
      if (this.#computeAnswer(other, step).type === 'bid') freeSlots -= shareOf(other);
      if (freeSlots < minSlotShare) return false;
    }
    return true;
  }

  /**
   * Whether the task keeps its queue position. It loses the position if its electors lack a quorum or its bids have
   * failed for `stallMs`, so that it does not block later tasks.
   */
  #keepsQueuePosition(task: TaskId, step: Step): boolean {
    const electors = this.#catalogue.electorate(task);
    const live = this.#membership.livePeers();
    const isStuck = electors.filter((elector) => live.includes(elector)).length < majorityOf(electors.length);
    return !isStuck && step.monoMs - (this.#firstBidAt.get(task) ?? step.monoMs) < this.#config.timing.stallMs;
  }

  /** Clears the bid state of a task that was assigned to any peer or has ended. */
  onSettled(task: TaskId): void {
    this.#openBids.delete(task);
    this.#firstBidAt.delete(task);
    this.#untested.delete(task);
  }

  forget(task: TaskId): void {
    this.#answered.delete(task);
    this.#interrupted.delete(task);
    this.onSettled(task);
  }

  /** Updates the agent's health and the declined repositories from an agent's report. */
  onReport({ id, body }: Task, report: AgentReport, step: Step): void {
    this.#health.onReport(body.key, report);
    // A failed task keeps its queue position, although its leader has not reopened it yet.
    const state = this.#catalogue.get(id)?.state;
    if (state !== undefined && report.type === 'failed' && !report.final) this.#markInterrupted(id, state, step);
    const why = report.type === 'refused' ? report.why : report.type === 'done' ? report.cannotTest : undefined;
    if (why === undefined) return;
    const until = wallMs(step.wallMs + (isTransient(why) ? transientBackoffMs : noAccessBackoffMs));
    const awaitsLogin = why.code === 'token-rejected' && this.#config.noGitHub?.() != null;
    this.#declinedRepositories.set(formatRepository(body.repository), { why, until, awaitsLogin });
  }

  /** Removes expired obstacles. Returns true if waiting tasks should be checked again. */
  refresh(step: Step): boolean {
    const { wallMs, monoMs: now } = step;
    const isPauseOver = (this.#pause?.until ?? Number.POSITIVE_INFINITY) <= wallMs;
    if (isPauseOver) this.#pause = null;
    const areFundsRestored = this.#funds.refresh(step);
    const expired = [...this.#declinedRepositories].filter(
      ([, { until, awaitsLogin }]) => until <= wallMs || (awaitsLogin && this.#config.noGitHub?.() === null),
    );
    for (const [repository] of expired) this.#declinedRepositories.delete(repository);
    const cannotTest = [...this.#declinedRepositories.values()].some(({ why }) => why.code === 'cannot-test');
    const isDue = now - this.#refreshedAt >= (cannotTest ? this.#config.timing.stallMs : recheckMs);
    if (!isPauseOver && !areFundsRestored && expired.length === 0 && !isDue) return false;
    this.#refreshedAt = now;
    return true;
  }

  /** Stops bidding. Running attempts continue. */
  pause(until: WallMs | null): void {
    this.#pause = { until };
    this.#openBids.clear();
  }

  resume(step: Step): void {
    this.#pause = null;
    this.#declinedRepositories.clear();
    this.#health.reset();
    this.#funds.clearLimits(step);
    this.scheduleBids(step);
  }

  drain(): void {
    this.#draining = true;
    this.#openBids.clear();
  }

  #canBid({ wallMs }: Step): boolean {
    return this.#config.role === 'peer' && this.unavailability(wallMs) === null;
  }

  /** Computes this peer's bid or decline for a task, ignoring other waiting tasks. */
  #computeAnswer({ id, body }: Task, step: Step): BidAnswer {
    if (!isSupportedDraft(body)) return decline({ code: 'outdated' });
    const { capacity, specialties, aptitude, onlyAsked } = this.#config;
    const { running, attemptStats } = this.#worker;
    if (onlyAsked === true && !this.#requestedTasks.has(id)) return decline({ code: 'busy', running, capacity });
    const { noAccess, warm } = aptitude(body.repository);
    const bidder = {
      specialties,
      capacity,
      running,
      warm,
      attemptsDone: attemptStats.done,
      attemptsEnded: attemptStats.ended,
    };
    const answer = computeBid(body.requires, bidder, this.#findObstacle(id, body.repository, noAccess, step));
    return adjustBidForEarlierWork(answer, body, this.#config);
  }

  /** Returns a decline if this peer cannot bid now, regardless of the task's requirements. */
  #findObstacle(task: TaskId, repository: Repository, noAccess: Cause | null, step: Step): Decline | null {
    const now = step.wallMs;
    const unavailable = this.unavailability(now);
    if (unavailable !== null) return decline(unavailable.why, unavailable.until);
    const refused = this.#declinedRepositories.get(formatRepository(repository));
    const isUntested = refused?.why.code === 'cannot-test' && this.#acceptsUntested(task);
    if (refused !== undefined && refused.until > now && !isUntested) return decline(refused.why, refused.until);
    return noAccess === null ? null : decline(noAccess);
  }

  /**
   * Whether to take the task without being able to run its tests. Untested work is better than none, so this peer bids
   * once the task has stalled, unless a peer that may be able to run the tests is merely busy.
   */
  #acceptsUntested(id: TaskId): boolean {
    const otherPeers = this.#otherLivePeers();
    const { stalled = null, answers = [] } = this.#catalogue.get(id) ?? {};
    const isBusy = answers.some(
      ({ peer, answer }) => answer.type === 'decline' && answer.why.code === 'busy' && otherPeers.includes(peer),
    );
    if (otherPeers.length === 0 || (stalled !== null && !isBusy)) this.#untested.add(id);
    return this.#untested.has(id);
  }

  #otherLivePeers(): readonly PeerId[] {
    return this.#membership.livePeers().filter((peer) => peer !== this.#config.self);
  }

  #sortedQueue(step: Step): readonly CatalogueEntry[] {
    const order = queueOrder(step);
    return this.#tasksNeedingWorker(step).toSorted((a, b) => order(a.task, b.task));
  }

  /** Returns all tasks that need a worker, unsorted. */
  #tasksNeedingWorker(step: Step): readonly CatalogueEntry[] {
    for (const [task, { attempt, since }] of this.#interrupted) {
      const state = this.#catalogue.get(task)?.state;
      const isStale = state === undefined || isTerminal(state) || state.attemptsStarted >= attempt;
      if (isStale || step.monoMs - since >= this.#config.timing.stallMs) this.#interrupted.delete(task);
    }
    const lost = [...this.#interrupted.keys()].flatMap((id) => {
      const entry = this.#catalogue.get(id);
      return entry === undefined || activePhase(entry.state) === null ? [] : [entry];
    });
    return [...this.#catalogue.waiting(), ...lost].filter((entry) => !isAbandoned(entry, step, this.#config.timing));
  }

  #isOpen(task: TaskId): boolean {
    return this.#catalogue.get(task)?.state.phase.name === 'open';
  }

  #expireBids(step: Step): void {
    for (const [task, madeAt] of this.#openBids) {
      const isStale = !this.#isOpen(task) && !this.#interrupted.has(task);
      if (isStale || step.monoMs - madeAt >= this.#config.timing.offerMs) this.#openBids.delete(task);
    }
  }
}

/** Whether a peer's advert suggests that it can do the task. The peer may still decline for other reasons. */
const seemsCapable = ({ peer, noGitHub, ...advert }: Advert, { requires, repository }: Task['body']): boolean =>
  (repository.type !== 'github' || noGitHub === undefined) &&
  (repository.type !== 'path' || (repository.host as string) === peer) &&
  computeBid(requires, { ...advert, warm: false, attemptsDone: 0, attemptsEnded: 0 }).type === 'bid';

/** Returns a comparator for the queue: highest priority first, then oldest first. */
function queueOrder({ wallMs: now }: Step): (a: Task, b: Task) => number {
  const rank = ({ body }: Task): number =>
    priorityRank(body.priority) + Math.floor((now - body.createdAt) / priorityAgingMs);
  return (a, b) => rank(b) - rank(a) || a.body.createdAt - b.body.createdAt || compareStrings(a.id, b.id);
}

const isTransient = ({ code }: Cause): boolean =>
  code === 'unreachable' || code === 'rate-limit' || code === 'mirror-in-use' || code === 'memory-full';

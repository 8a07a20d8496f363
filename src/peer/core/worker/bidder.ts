import { majorityOf } from '../../../election/majority.ts';
import { computeBid, decline } from '../../../election/placement.ts';
import type { AgentReport } from '../../../protocol/agent.ts';
import { type Cause, maxSuggestedFixes } from '../../../protocol/causes.ts';
import type { BidAnswer, Decline } from '../../../protocol/coordination/bids.ts';
import type { Advert } from '../../../protocol/mesh/hello.ts';
import type { Task } from '../../../protocol/record.ts';
import { activePhase, isTerminal, type TaskState } from '../../../protocol/state.ts';
import { isSupportedDraft } from '../../../protocol/task/draft.ts';
import { formatRepository, type Repository } from '../../../protocol/task/repository.ts';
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
import { isRecheck } from '../../../protocol/values/task-key.ts';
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
const freeSlotEpsilon = 1e-6;
/** Delay before bidding for waiting tasks after a slot becomes free or a task opens. */
const bidDebounceMs = 5;
/**
 * Maximum interval between checks of the waiting tasks. Periodic checks are needed because some reasons to decline end
 * without an event.
 */
const recheckIntervalMs = 60_000;
/** How long this peer declines a repository that it could not work on. Transient causes use `transientBackoffMs`. */
const repositoryBackoffMs = 10 * 60_000;
const transientBackoffMs = 2 * 60_000;

/**
 * Decides which tasks this peer bids for. The bidder answers every call for bids immediately. When the reason for an
 * earlier decline ends, it bids without a new call: highest priority first, then oldest first.
 */
export class Bidder {
  readonly #config: CoreConfig;
  readonly #catalogue: Catalogue;
  readonly #membership: Membership;
  readonly #worker: Worker;
  readonly #funds: Funds;
  /** Bids that may still lead to an assignment, and when they were made. */
  readonly #pendingBids = new Map<TaskId, MonoMs>();
  /** When this peer first bid for each waiting task. */
  readonly #firstBidAt = new Map<TaskId, MonoMs>();
  /**
   * Tasks that need a new worker but still appear as assigned. This happens when the leader loses contact with the
   * worker and calls for bids, or when an attempt has just failed here. `attempt` is the number of the task's next
   * attempt.
   */
  readonly #interruptedTasks = new Map<TaskId, { readonly attempt: number; readonly since: MonoMs }>();
  /**
   * Tasks for which this peer has already sent a bid or a decline. Needed because a new task can be announced several
   * times.
   */
  readonly #answeredTasks = new Set<TaskId>();
  /**
   * Repositories that this peer currently declines. If `awaitsLogin` is set, the entry expires as soon as GitHub
   * accepts this PC's token again.
   */
  readonly #declinedRepositories = new Map<
    string,
    { readonly why: Cause; readonly until: WallMs; readonly awaitsLogin: boolean }
  >();
  /** Tasks that no other peer takes. This peer bids for them even though it cannot run their tests. */
  readonly #tasksAcceptedWithoutTests = new Set<TaskId>();
  /** Tasks requested by local commands. If `onlyAsked` is set, this peer bids only for these tasks. */
  readonly #requestedTasks = new Set<TaskId>();
  readonly #health = new AgentHealth();
  #isDraining = false;
  #pause: { readonly until: WallMs | null } | null = null;
  #refreshedAt: MonoMs = monoMs(0);
  #nextCheckAt: MonoMs | null = null;
  /** The number of the most recent timer. A timer with another number is stale. */
  #timerSequence = 0;

  constructor(config: CoreConfig, catalogue: Catalogue, membership: Membership, worker: Worker, funds: Funds) {
    this.#config = config;
    this.#membership = membership;
    this.#catalogue = catalogue;
    this.#worker = worker;
    this.#funds = funds;
  }

  /**
   * Restores the queue position of a task that was running here when this peer was killed. `state` is the task state
   * that this peer stored as an elector.
   */
  restoreInterrupted(task: TaskId, state: TaskState, step: Step): void {
    if (activePhase(state)?.worker === this.#config.self) this.#markInterrupted(task, state, step);
  }

  #markInterrupted(task: TaskId, { attemptsStarted }: TaskState, step: Step): void {
    this.#interruptedTasks.set(task, { attempt: attemptsStarted + 1, since: step.monoMs });
  }

  canStartAttempt(task: TaskId, now: WallMs): boolean {
    if (this.#isDraining || this.#pause !== null) return false;
    return !this.#needsAgent(task) || (this.#health.fault === null && this.#funds.unavailability(now) === null);
  }

  #needsAgent(task: TaskId): boolean {
    const body = this.#catalogue.get(task)?.task.body;
    return body === undefined || !isRecheck(body);
  }

  /** Whether an attempt must be refused if the repository's tests cannot run here. */
  mustTest(task: TaskId): boolean {
    const repository = this.#catalogue.get(task)?.task.body.repository;
    const repositoryDecline = repository && this.#declinedRepositories.get(formatRepository(repository));
    return repositoryDecline?.why.code !== 'cannot-test' && this.#otherLivePeers().length > 0;
  }

  /** Returns why this peer takes no new work and until when, or null if it is available. */
  unavailability(now: WallMs, needsAgent = true): Advert['unavailable'] {
    const { executor } = this.#config;
    if (this.#isDraining) return { until: null, why: { code: 'draining' } };
    if (this.#pause !== null) return { until: this.#pause.until, why: { code: 'paused' } };
    if ('fixes' in executor)
      return { until: null, why: { code: 'no-executor', fixes: executor.fixes.slice(0, maxSuggestedFixes) } };
    if (!needsAgent) return null;
    const { fault } = this.#health;
    return fault === null ? this.#funds.unavailability(now) : { until: null, why: fault };
  }

  onLocalRequest(task: TaskId, step: Step): void {
    if (this.#config.onlyAsked !== true) return;
    this.#requestedTasks.add(task);
    this.scheduleBids(step);
  }

  hasAnswered(task: TaskId): boolean {
    return this.#answeredTasks.has(task);
  }

  /**
   * Answers a call for bids with a bid or a decline. `caller` is the leader that called, or null for the announcement
   * of a new task. Without a caller, the answer goes to the first elector, which is the likely leader. If another
   * elector becomes leader, it calls again.
   */
  answerCallForBids(task: Task, attempt: number, caller: PeerId | null, step: Step): void {
    if (this.#config.role === 'client') return;
    this.#answeredTasks.add(task.id);
    if (!this.#isInOpenPhase(task.id)) this.#interruptedTasks.set(task.id, { attempt, since: step.monoMs });
    const answer = this.#computeAnswer(task, step);
    // A peer that reconnects receives all waiting tasks at once, in arbitrary order. Defer bids for older tasks, so
    // that they are sent in queue order.
    const isInBidWindow = step.wallMs - task.body.createdAt < this.#config.timing.bidWindowMs;
    if (caller === null && answer.type === 'bid' && !isInBidWindow) return this.scheduleBids(step);
    const mustWait = answer.type === 'bid' && !this.#hasSlotFor(task, step);
    const { capacity } = this.#config;
    const busyDecline = decline({ code: 'busy', running: this.#worker.runningCount, capacity });
    this.#sendAnswer(
      task,
      attempt,
      mustWait ? busyDecline : answer,
      caller === null ? this.#likelyLeaders(task.id) : [caller],
      step,
    );
  }

  /**
   * Returns the first connected elector. If none is connected, returns all electors, since any of them may reconnect.
   */
  #likelyLeaders(task: TaskId): readonly PeerId[] {
    const electorate = this.#catalogue.electorate(task);
    const elector = electorate.find((peer) => this.#membership.isConnected(peer));
    return elector === undefined ? electorate : [elector];
  }

  #sendAnswer(task: Task, attempt: number, answer: BidAnswer, to: readonly PeerId[], step: Step): void {
    step.sendAll(to, { type: 'answer', task: task.id, attempt, answer });
    if (answer.type !== 'bid') return;
    this.#pendingBids.set(task.id, step.monoMs);
    if (!this.#firstBidAt.has(task.id)) this.#firstBidAt.set(task.id, step.monoMs);
    // Schedule a recheck: if this bid gets no assignment, no other event triggers a new bid.
    this.#scheduleCheck(this.#config.timing.bidTtlMs, step);
  }

  /** Schedules bids if tasks are waiting and slots are free. Calls are debounced. */
  scheduleBids(step: Step): void {
    const isNeeded = this.#catalogue.hasWaitingTasks || this.#interruptedTasks.size > 0;
    if (isNeeded && this.#freeSlots > 0 && this.#canBid(step)) this.#scheduleCheck(bidDebounceMs, step);
  }

  onTimer(timerSequence: number, step: Step): void {
    if (timerSequence !== this.#timerSequence) return;
    this.#nextCheckAt = null;
    if (!this.#canBid(step)) return;
    this.#expireBids(step);
    const slotShareOf = this.#createShareEstimator();
    let freeSlots = this.#freeSlots;
    for (const { task, state } of this.#sortedQueue(step)) {
      if (freeSlots < freeSlotEpsilon) break;
      const answer = this.#computeAnswer(task, step);
      if (answer.type !== 'bid') continue;
      if (this.#keepsQueuePosition(task.id, step)) freeSlots -= slotShareOf(task);
      if (this.#pendingBids.has(task.id)) continue;
      // Send a repeated bid to all electors: the first bid may have gone to an unresponsive elector.
      const recipients = this.#firstBidAt.has(task.id)
        ? this.#catalogue.electorate(task.id)
        : this.#likelyLeaders(task.id);
      this.#sendAnswer(task, state.attemptsStarted + 1, answer, recipients, step);
    }
    // Schedule a recheck of the pending bids: the timer that just fired may have replaced an earlier recheck timer.
    if (this.#pendingBids.size > 0) this.#scheduleCheck(this.#config.timing.bidTtlMs, step);
  }

  #scheduleCheck(afterMs: number, step: Step): void {
    const at = monoMs(step.monoMs + afterMs);
    if (this.#nextCheckAt !== null && this.#nextCheckAt <= at) return;
    this.#nextCheckAt = at;
    this.#timerSequence += 1;
    step.setTimer({ type: 'offers', turn: this.#timerSequence }, afterMs);
  }

  get #freeSlots(): number {
    return this.#config.capacity - this.#worker.runningCount;
  }

  /**
   * Returns a function that estimates how much of a free slot a bid uses. If n free peers can do the task, this peer
   * wins with probability 1/n, so the bid counts as 1/n of a slot. The estimate limits the number of bids: with too
   * many bids, a later task could win the slot that an earlier task needs.
   */
  #createShareEstimator(): (task: Task) => number {
    const otherPeers = this.#membership.advertsWithFreeSlot();
    const shareByRequirements = new Map<string, number>();
    return ({ body }) => {
      const { requires, repository } = body;
      const location = repository.type === 'path' ? repository.host : repository.type;
      const requirementsKey = [location, ...(requires.explicit ? requires.specialties : [])].join(' ');
      const share =
        shareByRequirements.get(requirementsKey) ??
        1 / (1 + otherPeers.filter((other) => seemsCapable(other, body)).length);
      shareByRequirements.set(requirementsKey, share);
      return share;
    };
  }

  /** Whether a slot remains for this task after the tasks ahead of it in the queue. */
  #hasSlotFor(task: Task, step: Step): boolean {
    const compareTasks = createQueueComparator(step);
    const slotShareOf = this.#createShareEstimator();
    let freeSlots = this.#freeSlots;
    for (const { task: other } of this.#tasksNeedingWorker(step)) {
      if (other.id === task.id || compareTasks(other, task) > 0 || !this.#keepsQueuePosition(other.id, step)) continue;
      if (this.#computeAnswer(other, step).type === 'bid') freeSlots -= slotShareOf(other);
      if (freeSlots < freeSlotEpsilon) return false;
    }
    return true;
  }

  /**
   * Whether the task keeps its queue position. A task loses its position if its electors lack a quorum, or if this peer
   * has bid for it in vain for `stallThresholdMs`. This prevents a stuck task from blocking later tasks.
   */
  #keepsQueuePosition(task: TaskId, step: Step): boolean {
    const electors = this.#catalogue.electorate(task);
    const livePeers = this.#membership.livePeers();
    const lacksQuorum = electors.filter((elector) => livePeers.includes(elector)).length < majorityOf(electors.length);
    return (
      !lacksQuorum && step.monoMs - (this.#firstBidAt.get(task) ?? step.monoMs) < this.#config.timing.stallThresholdMs
    );
  }

  /** Clears the bid state of a task that was assigned to any peer or has ended. */
  clearBids(task: TaskId): void {
    this.#pendingBids.delete(task);
    this.#firstBidAt.delete(task);
    this.#tasksAcceptedWithoutTests.delete(task);
  }

  removeTask(task: TaskId): void {
    this.#answeredTasks.delete(task);
    this.#interruptedTasks.delete(task);
    this.clearBids(task);
  }

  /** Updates the agent's health and the declined repositories from an agent's report. */
  onReport({ id, body }: Task, report: AgentReport, step: Step): void {
    if (!isRecheck(body)) this.#health.onReport(body.key, report);
    // Keep the queue position of a task whose attempt failed, although its leader has not reopened it yet.
    const state = this.#catalogue.get(id)?.state;
    if (state !== undefined && report.type === 'failed' && !report.final) this.#markInterrupted(id, state, step);
    const cause = report.type === 'refused' ? report.why : report.type === 'done' ? report.cannotTest : undefined;
    if (cause === undefined) return;
    const until = wallMs(step.wallMs + (isTransient(cause) ? transientBackoffMs : repositoryBackoffMs));
    const awaitsLogin = cause.code === 'token-rejected' && this.#config.noGitHub?.() != null;
    this.#declinedRepositories.set(formatRepository(body.repository), { why: cause, until, awaitsLogin });
  }

  /**
   * Clears an expired pause, expired usage limits and expired repository declines. Returns true if waiting tasks should
   * be checked again.
   */
  refresh(step: Step): boolean {
    const { wallMs, monoMs: now } = step;
    const isPauseOver = (this.#pause?.until ?? Number.POSITIVE_INFINITY) <= wallMs;
    if (isPauseOver) this.#pause = null;
    const areFundsRestored = this.#funds.refresh(step);
    const expiredDeclines = [...this.#declinedRepositories].filter(
      ([, { until, awaitsLogin }]) => until <= wallMs || (awaitsLogin && this.#config.noGitHub?.() === null),
    );
    for (const [repository] of expiredDeclines) this.#declinedRepositories.delete(repository);
    const hasUntestableRepository = [...this.#declinedRepositories.values()].some(
      ({ why }) => why.code === 'cannot-test',
    );
    const isDue =
      now - this.#refreshedAt >= (hasUntestableRepository ? this.#config.timing.stallThresholdMs : recheckIntervalMs);
    if (!isPauseOver && !areFundsRestored && expiredDeclines.length === 0 && !isDue) return false;
    this.#refreshedAt = now;
    return true;
  }

  /** Stops bidding. Running attempts continue. */
  pause(until: WallMs | null): void {
    this.#pause = { until };
    this.#pendingBids.clear();
  }

  resume(step: Step): void {
    this.#pause = null;
    this.#declinedRepositories.clear();
    this.#health.reset();
    this.#funds.clearLimits(step);
    this.scheduleBids(step);
  }

  drain(): void {
    this.#isDraining = true;
    this.#pendingBids.clear();
  }

  #canBid({ wallMs }: Step): boolean {
    if (this.#config.role !== 'peer' || this.unavailability(wallMs, false) !== null) return false;
    return (
      this.unavailability(wallMs) === null ||
      [...this.#catalogue.waitingTasks()].some(({ task }) => isRecheck(task.body))
    );
  }

  /** Computes this peer's bid or decline for a task, ignoring other waiting tasks. */
  #computeAnswer({ id, body }: Task, step: Step): BidAnswer {
    if (!isSupportedDraft(body)) return decline({ code: 'outdated' });
    const { capacity, specialties, fitness, onlyAsked } = this.#config;
    const { runningCount, attemptStats } = this.#worker;
    if (onlyAsked === true && !this.#requestedTasks.has(id))
      return decline({ code: 'busy', running: runningCount, capacity });
    const { noAccess, warm } = fitness(body.repository);
    const bidderProfile = {
      specialties,
      capacity,
      running: runningCount,
      warm,
      attemptsSucceeded: attemptStats.done,
      attemptsEnded: attemptStats.ended,
    };
    const answer = computeBid(body.requires, bidderProfile, this.#findDecline(id, body.repository, noAccess, step));
    return adjustBidForEarlierWork(answer, body, this.#config);
  }

  /** Returns a decline if this peer cannot bid now, regardless of the task's requirements. */
  #findDecline(task: TaskId, repository: Repository, noAccess: Cause | null, step: Step): Decline | null {
    const now = step.wallMs;
    const unavailability = this.unavailability(now, this.#needsAgent(task));
    if (unavailability !== null) return decline(unavailability.why, unavailability.until);
    const repositoryDecline = this.#declinedRepositories.get(formatRepository(repository));
    const canSkipTests = repositoryDecline?.why.code === 'cannot-test' && this.#tryAcceptWithoutTests(task);
    if (repositoryDecline !== undefined && repositoryDecline.until > now && !canSkipTests)
      return decline(repositoryDecline.why, repositoryDecline.until);
    return noAccess === null ? null : decline(noAccess);
  }

  /**
   * Accepts the task although its tests cannot run here, if this peer is alone or the task has stalled: untested work
   * is better than none. A stalled task keeps waiting if another peer declined only because it is busy. Returns true if
   * the task was accepted, now or earlier.
   */
  #tryAcceptWithoutTests(id: TaskId): boolean {
    const otherPeers = this.#otherLivePeers();
    const { stalled = null, answers = [] } = this.#catalogue.get(id) ?? {};
    const isOtherPeerBusy = answers.some(
      ({ peer, answer }) => answer.type === 'decline' && answer.why.code === 'busy' && otherPeers.includes(peer),
    );
    if (otherPeers.length === 0 || (stalled !== null && !isOtherPeerBusy)) this.#tasksAcceptedWithoutTests.add(id);
    return this.#tasksAcceptedWithoutTests.has(id);
  }

  #otherLivePeers(): readonly PeerId[] {
    return this.#membership.livePeers().filter((peer) => peer !== this.#config.self);
  }

  #sortedQueue(step: Step): readonly CatalogueEntry[] {
    const compareTasks = createQueueComparator(step);
    return this.#tasksNeedingWorker(step).toSorted((a, b) => compareTasks(a.task, b.task));
  }

  /** Returns all tasks that need a worker, unsorted. */
  #tasksNeedingWorker(step: Step): readonly CatalogueEntry[] {
    for (const [task, { attempt, since }] of this.#interruptedTasks) {
      const state = this.#catalogue.get(task)?.state;
      const isStale = state === undefined || isTerminal(state) || state.attemptsStarted >= attempt;
      if (isStale || step.monoMs - since >= this.#config.timing.stallThresholdMs) this.#interruptedTasks.delete(task);
    }
    const interruptedEntries = [...this.#interruptedTasks.keys()].flatMap((id) => {
      const entry = this.#catalogue.get(id);
      return entry === undefined || activePhase(entry.state) === null ? [] : [entry];
    });
    return [...this.#catalogue.waitingTasks(), ...interruptedEntries].filter(
      (entry) => !isAbandoned(entry, step, this.#config.timing),
    );
  }

  #isInOpenPhase(task: TaskId): boolean {
    return this.#catalogue.get(task)?.state.phase.name === 'open';
  }

  #expireBids(step: Step): void {
    for (const [task, madeAt] of this.#pendingBids) {
      const isStale = !this.#isInOpenPhase(task) && !this.#interruptedTasks.has(task);
      if (isStale || step.monoMs - madeAt >= this.#config.timing.bidTtlMs) this.#pendingBids.delete(task);
    }
  }
}

/** Whether a peer's advert suggests that it can do the task. The peer may still decline for other reasons. */
const seemsCapable = ({ peer, noGitHub, ...advert }: Advert, { requires, repository }: Task['body']): boolean =>
  (repository.type !== 'github' || noGitHub === undefined) &&
  (repository.type !== 'path' || (repository.host as string) === peer) &&
  computeBid(requires, { ...advert, warm: false, attemptsSucceeded: 0, attemptsEnded: 0 }).type === 'bid';

/** Returns a comparator for the queue: highest priority first, then oldest first. */
function createQueueComparator({ wallMs: now }: Step): (a: Task, b: Task) => number {
  const rank = ({ body }: Task): number =>
    priorityRank(body.priority) + Math.floor((now - body.createdAt) / priorityAgingMs);
  return (a, b) => rank(b) - rank(a) || a.body.createdAt - b.body.createdAt || compareStrings(a.id, b.id);
}

const isTransient = ({ code }: Cause): boolean =>
  code === 'unreachable' || code === 'rate-limit' || code === 'mirror-in-use' || code === 'memory-full';

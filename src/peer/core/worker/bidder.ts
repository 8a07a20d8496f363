import { preferredPcOf, requirementOf } from '../../../election/placement/authors.ts';
import { decline, findDecline, seemsAble } from '../../../election/placement/eligibility.ts';
import { shortlist } from '../../../election/placement/queue.ts';
import { createBid } from '../../../election/placement/score.ts';
import { isMovedWork } from '../../../election/placement/work-moves.ts';
import type { AgentReport } from '../../../protocol/agent.ts';
import type { BidAnswer, Decline } from '../../../protocol/coordination/bids.ts';
import type { Task } from '../../../protocol/record.ts';
import { activePhase, type TaskState } from '../../../protocol/state.ts';
import { isSupportedDraft } from '../../../protocol/task/draft.ts';
import { wantedModelOf } from '../../../protocol/task/wanted-model.ts';
import { type MonoMs, monoMs, type PeerId, type TaskId, type WallMs } from '../../../protocol/values/ids.ts';
import type { Membership } from '../mesh/membership.ts';
import type {
  BidQueries,
  Claimant,
  ClaimQueries,
  EarlierWorkQueries,
  OrphanQueries,
  SalvageQueries,
} from '../step/claim-events.ts';
import type { CoreConfig, Reply } from '../step/io.ts';
import type { Step } from '../step/step.ts';
import { hasPendingCancel } from '../step/stored.ts';
import type { Catalogue, CatalogueEntry } from '../tasks/catalogue.ts';
import { taskTimeOf } from '../tasks/task-time.ts';
import type { WatchEntries } from '../watches/entries.ts';
import type { Watches } from '../watches/watches.ts';
import { type Availability, needsAgent } from './availability.ts';
import { adjustBidForEarlierWork } from './earlier-work.ts';
import { fitsExtraSlot } from './extra-slot.ts';
import type { AssignmentTerms } from './jobs.ts';
import { type ModelWaits, willBid } from './model-waits.ts';
import type { UsagePolicy } from './usage/usage-policy.ts';
import { toWaitingTask, type WaitingTask, WaitingTasks } from './waiting-tasks.ts';
import type { WorkMover } from './work-mover.ts';
import type { Worker } from './worker.ts';

/** Delay before bidding for waiting tasks after a slot becomes free or a task opens. */
const bidDebounceMs = 5;
/** With more waiting tasks than this, the calls for first attempts are answered in batches. */
export const longQueueLength = 100;
/**
 * Maximum interval between checks of the waiting tasks. Periodic checks are needed because some reasons to decline end
 * without an event.
 */
const recheckIntervalMs = 60_000;

interface BidderDeps {
  readonly config: CoreConfig;
  readonly catalogue: Catalogue;
  readonly membership: Membership;
  readonly worker: Worker;
  readonly availability: Availability;
  readonly usagePolicy: UsagePolicy;
  readonly modelWaits: ModelWaits;
  readonly mover: WorkMover;
  readonly claims: ClaimQueries;
  readonly salvage: SalvageQueries;
  readonly locator: EarlierWorkQueries;
  readonly orphans: OrphanQueries;
  readonly watches: Watches;
}

/**
 * Sends this peer's bids. The bidder answers every call for bids immediately. When the reason for an earlier decline
 * ends, it bids without a new call, in queue order. The rules are in `src/election/`: `eligibility.ts` says whether this
 * peer may bid, `score.ts` how much, and `queue.ts` for which tasks.
 */
export class Bidder implements BidQueries {
  readonly #deps: BidderDeps;
  readonly #waiting: WaitingTasks;
  /**
   * Tasks for which this peer has already sent a bid or a decline. Needed because a new task can be announced several
   * times.
   */
  readonly #answeredTasks = new Set<TaskId>();
  /** Tasks requested by local commands. If `onlyAsked` is set, this peer bids only for these tasks. */
  readonly #requestedTasks = new Set<TaskId>();
  /** The calls that the next timer answers, each with the peers that wait for the answer. */
  readonly #batchedCalls = new Map<TaskId, readonly PeerId[]>();
  #refreshedAt: MonoMs = monoMs(0);
  #nextCheckAt: MonoMs | null = null;
  /** The number of the most recent timer. A timer with another number is stale. */
  #timerSequence = 0;
  #idleCores: number;
  /** An edit of a watch may lift its required specialties. */
  #seenWatches: WatchEntries;

  constructor(deps: BidderDeps) {
    this.#deps = deps;
    this.#seenWatches = deps.watches.entries;
    this.#idleCores = deps.config.idleCoresAtStart ?? 0;
    this.#waiting = new WaitingTasks(deps.config.timing, deps.catalogue, deps.membership, deps.orphans);
  }

  /**
   * Restores the queue position of a task that was running here when this peer was killed. `state` is the task state
   * that this peer stored as an elector.
   */
  restoreInterrupted(task: TaskId, state: TaskState, step: Step): void {
    if (activePhase(state)?.worker === this.#deps.config.self)
      this.#waiting.markInterrupted(task, state.attemptsStarted + 1, step);
  }

  /** Returns the terms on which this peer accepts an assignment. Its bid may be old, so they are checked again. */
  termsFor(task: TaskId, attempt: number, step: Step): AssignmentTerms {
    const now = step.wallMs;
    const { config, catalogue, availability, mover, claims, locator, watches } = this.#deps;
    const entry = catalogue.get(task);
    if (entry === undefined)
      return { mayStart: false, agent: null, mustTest: false, needsClaim: false, mayUseExtraSlot: false };
    const refusal =
      watches.findDecline(entry.task.body.repository, config) ??
      mover.findDecline(entry, now) ??
      locator.findDecline(entry, attempt, step);
    const { agent, obstacle } = availability.chooseAgent(entry.task, this.#mayUseAnyModel(entry), now);
    const isAvailable = (needsAgent(entry) ? obstacle : availability.pcObstacle) === null;
    return {
      mayStart: isAvailable && refusal === null && !hasPendingCancel(entry),
      agent: obstacle === null ? agent : null,
      mustTest: availability.mustTest(entry.task),
      needsClaim: claims.needsClaim(entry.task, step.monoMs),
      mayUseExtraSlot: this.#mayUseExtraSlot(entry),
      ...locator.jobFieldsFor(entry, attempt, step.monoMs),
    };
  }

  /** Returns the tasks that this PC would start now, one for each free slot. */
  listNext(step: Step): readonly TaskId[] {
    return this.#canBid(step)
      ? this.#pickNext(this.#shortlist(this.#waiting.list(step), step), step).map(({ id }) => id)
      : [];
  }

  /** A task that was taken over keeps its place, although its new leader has yet to end the absent worker's attempt. */
  onForcedGeneration({ task, state }: CatalogueEntry, step: Step): void {
    this.#waiting.clearBids(task.id);
    const worker = activePhase(state)?.worker;
    if (worker !== undefined && !this.#deps.membership.isLive(worker))
      this.#waiting.markInterrupted(task.id, state.attemptsStarted + 1, step);
  }

  lacksOnlySlot(entry: CatalogueEntry, step: Step): boolean {
    const answer = this.#computeAnswer(entry, step);
    return answer.type === 'decline' && answer.why.code === 'busy';
  }

  onLocalRequest(task: TaskId, step: Step): void {
    if (this.#deps.config.onlyAsked !== true) return;
    this.#requestedTasks.add(task);
    this.scheduleBids(step);
  }

  setIdleCores(count: number): void {
    this.#idleCores = count;
  }

  hasAnswered(task: TaskId): boolean {
    return this.#answeredTasks.has(task);
  }

  /**
   * Answers a call for bids with a bid or a decline. `caller` is the leader that called, or null for the announcement
   * of a new task. Without a caller, the answer goes to the first elector, which is the likely leader. If another
   * elector becomes leader, it calls again.
   */
  answerCallForBids({ id, body }: Task, attempt: number, caller: PeerId | null, step: Step): void {
    const { config, catalogue } = this.#deps;
    const entry = catalogue.get(id);
    if (config.role === 'client' || entry === undefined) return;
    this.#answeredTasks.add(id);
    if (entry.state.phase.name !== 'open') this.#waiting.markInterrupted(id, attempt, step);
    const answer = this.#computeAnswer(entry, step);
    // A peer that reconnects receives all waiting tasks at once, in arbitrary order. Defer bids for older tasks, so
    // that they are sent in queue order.
    const isInBidWindow = taskTimeOf(body.repository, config, step) - body.createdAt < config.timing.bidWindowMs;
    if (caller === null && answer.type === 'bid' && !isInBidWindow) return this.scheduleBids(step);
    const recipients = caller === null ? this.#likelyLeaders(id) : [caller];
    // `#hasSlotFor` sorts the queue, which would make a burst of tasks quadratic. The timer sorts once for all of them.
    if (
      answer.type === 'bid' &&
      attempt === 1 &&
      catalogue.waitingCount > (config.longQueueLength ?? longQueueLength)
    ) {
      this.#batchedCalls.set(id, [...new Set([...(this.#batchedCalls.get(id) ?? []), ...recipients])]);
      return this.#scheduleCheck(bidDebounceMs, step);
    }
    const mustWait = answer.type === 'bid' && !this.#hasSlotFor(entry, step);
    this.#sendAnswer(id, attempt, mustWait ? this.#busyDecline : answer, recipients, step);
  }

  /** Schedules bids if tasks are waiting and slots are free. Calls are debounced. */
  scheduleBids(step: Step): void {
    const { worker, catalogue } = this.#deps;
    const hasWork = worker.offersExtraSlot
      ? catalogue.waitingTasks().some(fitsExtraSlot)
      : this.#freeSlots > 0 && !this.#waiting.isEmpty(step);
    if (hasWork && this.#canBid(step)) this.#scheduleCheck(bidDebounceMs, step);
  }

  onTimer(timerSequence: number, step: Step): void {
    if (timerSequence !== this.#timerSequence) return;
    this.#nextCheckAt = null;
    if (!this.#canBid(step)) return this.#answerBatchedCalls([], step);
    this.#waiting.expireBids(step);
    const tasks = this.#shortlist(this.#waiting.list(step), step);
    this.#answerBatchedCalls(tasks, step);
    for (const { entry, needsTakeover } of this.#pickNext(tasks, step))
      if (needsTakeover) this.#deps.orphans.readClaimOf(entry.task, step);
    for (const { id, entry, needsTakeover } of tasks) {
      if (needsTakeover || this.#waiting.hasPendingBid(id)) continue;
      // Send a repeated bid to all electors: the first bid may have gone to an unresponsive elector.
      const recipients = this.#waiting.hasBidBefore(id) ? this.#deps.catalogue.electorate(id) : this.#likelyLeaders(id);
      this.#sendAnswer(id, entry.state.attemptsStarted + 1, this.#computeAnswer(entry, step), recipients, step);
    }
    // Schedule a recheck of the pending bids: the timer that just fired may have replaced an earlier recheck timer.
    if (this.#waiting.hasPendingBids) this.#scheduleCheck(this.#deps.config.timing.bidTtlMs, step);
  }

  /** Clears the bid state of a task that was assigned to any peer or has ended. */
  clearBids(task: TaskId): void {
    this.#waiting.clearBids(task);
    this.#deps.modelWaits.forget(task);
    this.#deps.availability.forget(task);
  }

  removeTask(task: TaskId): void {
    this.#answeredTasks.delete(task);
    this.#waiting.remove(task);
    this.#deps.modelWaits.forget(task);
    this.#deps.usagePolicy.removeTask(task);
    this.#deps.availability.forget(task);
  }

  onReport(task: Task, report: AgentReport, step: Step): void {
    const entry = this.#deps.catalogue.get(task.id);
    if (entry === undefined) return;
    this.#deps.availability.onReport(entry, report, step);
    // Keep the queue position of a task whose attempt failed, although its leader has not reopened it yet.
    if (report.type === 'failed' && !report.final)
      this.#waiting.markInterrupted(task.id, entry.state.attemptsStarted + 1, step);
  }

  /**
   * A run without funds leaves work that needs an agent. Unless that work has been moved, this is an ordinary limit. A run
   * in the extra slot ends in the same way, after which every version knows that the task needs a normal slot.
   */
  explainLackOfFunds({ id, task }: Claimant, report: AgentReport, step: Step): AgentReport {
    const { config, catalogue, worker } = this.#deps;
    const state = catalogue.get(task.id)?.state;
    const lacksFunds = report.type === 'refused' && report.why.code === 'work-moved' && report.why.needsAgent;
    if (lacksFunds && worker.isInExtraSlot(id)) {
      const { capacity } = config;
      return { type: 'quota', until: null, why: { code: 'busy', running: capacity, capacity }, costUsd: null };
    }
    if (!lacksFunds || state === undefined || isMovedWork(task.body, state)) return report;
    const { obstacle } = this.#deps.availability.chooseAgent(task, false, step.wallMs);
    const { until = null, why = { code: 'other' } } = obstacle ?? {};
    return { type: 'quota', until, why, costUsd: null };
  }

  /** Bids again if a pause, a usage limit or a backoff has expired, or if a periodic check is due. */
  refresh(step: Step): void {
    const { config, catalogue, availability } = this.#deps;
    this.#correctDeclines(step);
    // These tasks wait only as long as another PC may take them.
    const isLeftToOtherPc = ({ task: { body }, state }: CatalogueEntry): boolean =>
      isMovedWork(body, state) || wantedModelOf(body) !== null || preferredPcOf(body, state) !== null;
    const waitsForOtherPc =
      availability.hasUntestableRepository || (this.#freeSlots > 0 && catalogue.waitingTasks().some(isLeftToOtherPc));
    const isDue =
      step.monoMs - this.#refreshedAt >= (waitsForOtherPc ? config.timing.stallThresholdMs : recheckIntervalMs);
    const haveWatchesChanged = this.#seenWatches !== this.#deps.watches.entries;
    if (!availability.refresh(step) && !isDue && !haveWatchesChanged) return;
    this.#seenWatches = this.#deps.watches.entries;
    this.#refreshedAt = step.monoMs;
    this.scheduleBids(step);
  }

  /** Stops bidding. Running attempts continue. */
  pause(until: WallMs | null): void {
    this.#deps.availability.pause(until);
    this.#waiting.dropPendingBids();
  }

  resume(step: Step): Reply {
    const reply = this.#deps.availability.resume(step);
    this.#deps.mover.withdrawFaults(() => true, step);
    this.scheduleBids(step);
    return reply;
  }

  drain(): void {
    this.#deps.availability.drain();
    this.#waiting.dropPendingBids();
  }

  get #freeSlots(): number {
    return this.#deps.config.capacity - this.#deps.worker.runningCount;
  }

  /** How many tasks this peer could start now. */
  get #offeredSlots(): number {
    return this.#deps.worker.offersExtraSlot ? 1 : this.#freeSlots;
  }

  #mayUseExtraSlot(entry: CatalogueEntry): boolean {
    const { config, worker } = this.#deps;
    return fitsExtraSlot(entry) && worker.offersExtraSlot && !config.fitness(entry.task.body.repository).hasNoExtraSlot;
  }

  get #busyDecline(): Decline {
    return decline({ code: 'busy', running: this.#deps.worker.runningCount, capacity: this.#deps.config.capacity });
  }

  #canBid({ wallMs }: Step): boolean {
    const { config, catalogue, availability, usagePolicy } = this.#deps;
    if (config.role !== 'peer' || availability.pcObstacle !== null) return false;
    if (availability.unavailability(wallMs) === null) return true;
    return catalogue.waitingTasks().some((entry) => !needsAgent(entry) || usagePolicy.hours.isExempt(entry.task.id));
  }

  /** A PC that has bid only for the checks or for a routine merge leaves an agent's work to a PC with the task's model. */
  #mayUseAnyModel(entry: CatalogueEntry): boolean {
    return (
      needsAgent(entry) || isMovedWork(entry.task.body, entry.state) || this.#deps.membership.livePeers().length < 2
    );
  }

  #correctDeclines(step: Step): void {
    const { config, catalogue, usagePolicy } = this.#deps;
    if (config.role !== 'peer') return;
    const hasLimits = usagePolicy.hasLimits(step.wallMs);
    for (const entry of catalogue.waitingTasks()) {
      const { task, state, stalled } = entry;
      const showsLimit = stalled?.some(({ why }) => why.code === 'model-limit');
      if (stalled === null || !(hasLimits || showsLimit || wantedModelOf(task.body) !== null)) continue;
      const answer = this.#computeAnswer(entry, step);
      if (answer.type === 'bid' || !this.#deps.modelWaits.takeCorrection(entry, answer, step.monoMs)) continue;
      const attempt = state.attemptsStarted + 1;
      step.sendAll(this.#likelyLeaders(task.id), {
        type: 'answer',
        task: task.id,
        attempt,
        answer,
        isCorrection: true,
      });
    }
  }

  /** Computes this peer's bid or decline for a task, ignoring other waiting tasks. */
  #computeAnswer(entry: CatalogueEntry, step: Step, ignoresModel = false): BidAnswer {
    const now = step.wallMs;
    const { config, worker, availability, mover, claims, locator, salvage, watches } = this.#deps;
    const { capacity, specialties } = config;
    const { id, body } = entry.task;
    if (!isSupportedDraft(body)) return decline({ code: 'outdated' });
    if (config.onlyAsked === true && !this.#requestedTasks.has(id)) return this.#busyDecline;
    if (hasPendingCancel(entry)) return decline({ code: 'other' });
    const claimed = claims.findObstacle(entry.task, entry.state.attemptsStarted + 1, step);
    if (claimed !== null) return decline(claimed);
    const { noAccess, warm } = config.fitness(body.repository);
    const choice = availability.chooseAgent(entry.task, ignoresModel || this.#acceptsSubstitute(entry, step), now);
    const obstacle =
      watches.findDecline(body.repository, config) ??
      availability.findObstacle(entry, choice, now) ??
      (noAccess && decline(noAccess)) ??
      mover.findDecline(entry, now) ??
      locator.findDecline(entry, entry.state.attemptsStarted + 1, step);
    const running = this.#mayUseExtraSlot(entry) ? 0 : worker.runningCount;
    const refusal = findDecline(requirementOf(body), { specialties, capacity, running }, obstacle);
    if (refusal !== null) return this.#findMissingModel(entry, refusal, now) ?? refusal;
    const bid = createBid(body.requires.specialties, {
      isUnfit: mover.isUnfit(body, now),
      specialties,
      freeSlots: this.#freeSlots,
      idleCores: this.#idleCores,
      warm,
    });
    return salvage.isHere(entry) ? { ...bid, score: 1 } : adjustBidForEarlierWork(bid, body, config.self, choice.agent);
  }

  /** Nobody can correct an orphan's declines, and an elector keeps this PC's bid for the auction after the takeover. */
  #acceptsSubstitute(entry: CatalogueEntry, step: Step): boolean {
    const { orphans, modelWaits } = this.#deps;
    const isUndecided = wantedModelOf(entry.task.body) !== null && orphans.includes(entry);
    return !isUndecided && modelWaits.acceptsSubstitute(entry, step.monoMs);
  }

  /** A busy or limited PC that would only substitute the model must not make the other PCs wait for it. */
  #findMissingModel(entry: CatalogueEntry, refusal: Decline, now: WallMs): Decline | null {
    const { usagePolicy, membership } = this.#deps;
    if (wantedModelOf(entry.task.body) === null || !willBid(refusal) || !needsAgent(entry)) return null;
    const why = usagePolicy.chooseFor(entry.task, false, now).obstacle?.why;
    return why?.code === 'no-model' && membership.livePeers().length > 1 ? decline(why) : null;
  }

  #shortlist(tasks: readonly WaitingTask[], step: Step): readonly WaitingTask[] {
    const others = this.#deps.membership
      .otherAdverts()
      .filter(({ running, capacity }) => running < capacity)
      .map((advert) => ({ advert, specialties: advert.specialties, freeSlots: advert.capacity - advert.running }));
    const { salvage, locator, usagePolicy } = this.#deps;
    // Like moved work, salvaged work has had its turn in the queue. And another side waits only so long (C9).
    const goesFirst = ({ entry }: WaitingTask): boolean =>
      salvage.isHere(entry) || locator.goesFirst(entry, step.monoMs);
    const toQueued = (task: WaitingTask): WaitingTask => {
      const deferredAt = usagePolicy.deferredAt(task.entry.task, step.wallMs);
      if (deferredAt !== null) return { ...task, deferredAt };
      return goesFirst(task) ? { ...task, isMoved: true } : task;
    };
    return shortlist({
      tasks: tasks.filter(({ entry }) => this.#freeSlots > 0 || fitsExtraSlot(entry)).map(toQueued),
      self: { specialties: this.#deps.config.specialties, freeSlots: this.#offeredSlots },
      others,
      // O1: only an auction shows whether a task must wait for its model, and an orphan has no leader to hold one.
      mayBid: ({ entry, needsTakeover }) => this.#computeAnswer(entry, step, needsTakeover).type === 'bid',
      mayOtherBid: ({ advert }, { entry, isMoved }) =>
        !isMoved &&
        this.#deps.mover.findDesignatedPc(entry, step.wallMs) === null &&
        seemsAble(advert, entry.task.body) &&
        this.#deps.watches.findDecline(entry.task.body.repository, advert) === null,
      isStuck: (task) => this.#waiting.isStuck(task, step),
    });
  }

  #answerBatchedCalls(shortlisted: readonly WaitingTask[], step: Step): void {
    const idsWithSlot = new Set(shortlisted.map(({ id }) => id));
    for (const [id, recipients] of this.#batchedCalls) {
      const entry = this.#deps.catalogue.get(id);
      if (entry?.state.phase.name !== 'open' || entry.state.attemptsStarted > 0) continue;
      const answer = this.#computeAnswer(entry, step);
      const mustWait = answer.type === 'bid' && !idsWithSlot.has(id);
      this.#sendAnswer(id, 1, mustWait ? this.#busyDecline : answer, recipients, step);
    }
    this.#batchedCalls.clear();
  }

  /** A shortlist also has the tasks that cannot start, and those that another free PC is as likely to get. */
  #pickNext(tasks: readonly WaitingTask[], step: Step): readonly WaitingTask[] {
    return tasks.filter((task) => !this.#waiting.isStuck(task, step)).slice(0, Math.max(0, this.#offeredSlots));
  }

  /** Whether a slot remains for this task after the tasks ahead of it in the queue. */
  #hasSlotFor(entry: CatalogueEntry, step: Step): boolean {
    const otherTasks = this.#waiting.list(step).filter(({ id }) => id !== entry.task.id);
    if (otherTasks.length === 0) return true;
    return this.#shortlist([...otherTasks, toWaitingTask(entry)], step).some(({ id }) => id === entry.task.id);
  }

  /**
   * Returns the first connected elector. If none is connected, returns all electors, since any of them may reconnect.
   */
  #likelyLeaders(task: TaskId): readonly PeerId[] {
    const electorate = this.#deps.catalogue.electorate(task);
    const elector = electorate.find((peer) => this.#deps.membership.isConnected(peer));
    return elector === undefined ? electorate : [elector];
  }

  #sendAnswer(task: TaskId, attempt: number, answer: BidAnswer, to: readonly PeerId[], step: Step): void {
    step.sendAll(to, { type: 'answer', task, attempt, answer });
    if (answer.type !== 'bid') return;
    this.#waiting.recordBid(task, step);
    // Schedule a recheck: if this bid gets no assignment, no other event triggers a new bid.
    this.#scheduleCheck(this.#deps.config.timing.bidTtlMs, step);
  }

  #scheduleCheck(afterMs: number, step: Step): void {
    const at = monoMs(step.monoMs + afterMs);
    if (this.#nextCheckAt !== null && this.#nextCheckAt <= at) return;
    this.#nextCheckAt = at;
    this.#timerSequence += 1;
    step.setTimer({ type: 'offers', turn: this.#timerSequence }, afterMs);
  }
}

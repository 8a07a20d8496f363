import { majorityOf } from '../../../election/majority.ts';
import { answerFor, decline } from '../../../election/placement.ts';
import type { AgentReport } from '../../../protocol/agent.ts';
import type { Answer, Decline } from '../../../protocol/bids.ts';
import { type Cause, mostFixes } from '../../../protocol/causes.ts';
import type { Advert } from '../../../protocol/mesh/hello.ts';
import { isUnderstood, type Repository, repositoryText, type Task } from '../../../protocol/record.ts';
import { activePhase, isTerminal, type TaskState } from '../../../protocol/state.ts';
import {
  byText,
  type MonoMs,
  monoMs,
  type PeerId,
  type TaskId,
  type WallMs,
  wallMs,
} from '../../../protocol/values/ids.ts';
import { rankOf } from '../../../protocol/values/names.ts';
import type { Membership } from '../mesh/membership.ts';
import type { CoreConfig } from '../step/io.ts';
import type { Step } from '../step/step.ts';
import { isAbandoned } from '../tasks/age.ts';
import type { Catalogue, Entry } from '../tasks/catalogue.ts';
import { AgentHealth } from './agent-health.ts';
import { forEarlierWork } from './earlier-work.ts';
import type { Funds } from './funds.ts';
import type { Worker } from './worker.ts';

/** A waiting task gains one step of priority each time this much time passes. */
const agingMs = 10 * 60_000;
/** Smaller differences come from rounding. */
const leastShare = 1e-6;
/** Events that free a slot or open a task are collected for this long before bidding for waiting tasks. */
const checkDelayMs = 5;
/** Some obstacles end without an event, so waiting tasks are checked at least this often. */
const recheckMs = 60_000;
/**
 * A repository that this peer could not work on is declined for this long. Temporary causes use the shorter time below.
 */
const noAccessMs = 10 * 60_000;
const transientMs = 2 * 60_000;

/**
 * What this peer bids for. It answers every call for bids at once. When the reason for an earlier decline ends, it bids
 * without being asked, first for the highest priority, then for the oldest task.
 */
export class Bidder {
  readonly #config: CoreConfig;
  readonly #catalogue: Catalogue;
  readonly #membership: Membership;
  readonly #worker: Worker;
  readonly #funds: Funds;
  /** Bids that may still lead to an assignment, and when they were made. */
  readonly #offers = new Map<TaskId, MonoMs>();
  /** When this peer first bid for each waiting task. */
  readonly #tried = new Map<TaskId, MonoMs>();
  /**
   * Tasks that need a worker, but are still shown as assigned: a leader called for bids because it has lost the worker,
   * which may return, or the attempt has just failed here. With the number of the next attempt.
   */
  readonly #interrupted = new Map<TaskId, { readonly attempt: number; readonly since: MonoMs }>();
  /** Tasks whose announcement has been answered. The same announcement can arrive several times. */
  readonly #answered = new Set<TaskId>();
  /** `awaitsLogin`: it ends early once GitHub accepts this PC's token again. */
  readonly #noAccess = new Map<
    string,
    { readonly why: Cause; readonly until: WallMs; readonly awaitsLogin: boolean }
  >();
  /** Tasks that this peer takes although it cannot run their tests, because no other peer takes them. */
  readonly #untested = new Set<TaskId>();
  /** What commands have asked for here, if this peer does nothing else. */
  readonly #asked = new Set<TaskId>();
  readonly #health = new AgentHealth();
  #draining = false;
  #pause: { readonly until: WallMs | null } | null = null;
  #refreshedAt: MonoMs = monoMs(0);
  /** When to check waiting tasks next, and the number of that check. A timer with another number is stale. */
  #checkAt: MonoMs | null = null;
  #turn = 0;

  constructor(config: CoreConfig, catalogue: Catalogue, membership: Membership, worker: Worker, funds: Funds) {
    this.#config = config;
    this.#membership = membership;
    this.#catalogue = catalogue;
    this.#worker = worker;
    this.#funds = funds;
  }

  /** A task that ran here when this peer was killed keeps its place in the queue. `state`: as this elector has stored it. */
  recall(task: TaskId, state: TaskState, step: Step): void {
    if (activePhase(state)?.worker === this.#config.self) this.#interrupt(task, state, step);
  }

  #interrupt(task: TaskId, { attemptsStarted }: TaskState, step: Step): void {
    this.#interrupted.set(task, { attempt: attemptsStarted + 1, since: step.monoMs });
  }

  mayStart(now: WallMs): boolean {
    return (
      !this.#draining &&
      this.#pause === null &&
      this.#health.trouble === null &&
      this.#funds.unavailability(now) === null
    );
  }

  /** Whether an attempt is to be refused if the repository's tests cannot run here. */
  mustTest(task: TaskId): boolean {
    const repository = this.#catalogue.get(task)?.task.body.repository;
    const known = repository && this.#noAccess.get(repositoryText(repository));
    return known?.why.code !== 'cannot-test' && this.#others().length > 0;
  }

  unavailable(now: WallMs): Advert['unavailable'] {
    const { executor } = this.#config;
    if (this.#draining) return { until: null, why: { code: 'draining' } };
    if (this.#pause !== null) return { until: this.#pause.until, why: { code: 'paused' } };
    if ('fixes' in executor)
      return { until: null, why: { code: 'no-executor', fixes: executor.fixes.slice(0, mostFixes) } };
    const { trouble } = this.#health;
    return trouble === null ? this.#funds.unavailability(now) : { until: null, why: trouble };
  }

  onAsked(task: TaskId, step: Step): void {
    if (this.#config.onlyAsked !== true) return;
    this.#asked.add(task);
    this.offer(step);
  }

  hasAnswered(task: TaskId): boolean {
    return this.#answered.has(task);
  }

  /**
   * Answers a call for bids. A new task's announcement is the first call, and has no caller: the first elector will
   * probably lead. Any other leader calls again.
   */
  answer(task: Task, attempt: number, caller: PeerId | null, step: Step): void {
    if (this.#config.role === 'client') return;
    this.#answered.add(task.id);
    if (!this.#isOpen(task.id)) this.#interrupted.set(task.id, { attempt, since: step.monoMs });
    const answer = this.#ownAnswer(task, step);
    // A peer that comes back hears of all waiting tasks at once, in no order, so it bids for the first ones a moment later.
    const isAnnounced = step.wallMs - task.body.createdAt < this.#config.timing.bidWindowMs;
    if (caller === null && answer.type === 'bid' && !isAnnounced) return this.offer(step);
    const isLater = answer.type === 'bid' && !this.#hasTurn(task, step);
    const { capacity } = this.#config;
    const busy = decline({ code: 'busy', running: this.#worker.running, capacity });
    this.#send(task, attempt, isLater ? busy : answer, caller === null ? this.#firstElector(task.id) : [caller], step);
  }

  /** The first one with a connection. All of them if there is none, since one may be back by then. */
  #firstElector(task: TaskId): readonly PeerId[] {
    const electorate = this.#catalogue.electorate(task);
    const first = electorate.find((peer) => this.#membership.isUp(peer));
    return first === undefined ? electorate : [first];
  }

  #send(task: Task, attempt: number, answer: Answer, to: readonly PeerId[], step: Step): void {
    step.sendAll(to, { type: 'answer', task: task.id, attempt, answer });
    if (answer.type !== 'bid') return;
    this.#offers.set(task.id, step.monoMs);
    if (!this.#tried.has(task.id)) this.#tried.set(task.id, step.monoMs);
    // If this bid comes to nothing, no other event triggers a new one.
    this.#checkAfter(this.#config.timing.offerMs, step);
  }

  /** Schedules bids if tasks wait and slots are free. Events in a burst lead to one check. */
  offer(step: Step): void {
    const isNeeded = this.#catalogue.hasWaiting || this.#interrupted.size > 0;
    if (isNeeded && this.#free > 0 && this.#canOffer(step)) this.#checkAfter(checkDelayMs, step);
  }

  onTimer(turn: number, step: Step): void {
    if (turn !== this.#turn) return;
    this.#checkAt = null;
    if (!this.#canOffer(step)) return;
    this.#expire(step);
    const shareOf = this.#shares();
    let left = this.#free;
    for (const { task, state } of this.#waiting(step)) {
      if (left < leastShare) break;
      const answer = this.#ownAnswer(task, step);
      if (answer.type !== 'bid') continue;
      if (this.#keepsPlace(task.id, step)) left -= shareOf(task);
      if (this.#offers.has(task.id)) continue;
      // A bid that came to nothing may have gone to an elector that does not respond.
      const to = this.#tried.has(task.id) ? this.#catalogue.electorate(task.id) : this.#firstElector(task.id);
      this.#send(task, state.attemptsStarted + 1, answer, to, step);
    }
    // This check may have replaced a later one that was scheduled for an open bid.
    if (this.#offers.size > 0) this.#checkAfter(this.#config.timing.offerMs, step);
  }

  #checkAfter(afterMs: number, step: Step): void {
    const at = monoMs(step.monoMs + afterMs);
    if (this.#checkAt !== null && this.#checkAt <= at) return;
    this.#checkAt = at;
    this.#turn += 1;
    step.setTimer({ type: 'offers', turn: this.#turn }, afterMs);
  }

  get #free(): number {
    return this.#config.capacity - this.#worker.running;
  }

  /**
   * Which share of a free slot the bid for a task takes. A bid reserves nothing, and only one of the n free peers that can
   * do the task is chosen. So with n bids per free slot the slots fill up. With more, a later task could start first.
   */
  #shares(): (task: Task) => number {
    const others = this.#membership.othersFree();
    const known = new Map<string, number>();
    return ({ body }) => {
      const { requires, repository } = body;
      const place = repository.type === 'path' ? repository.host : repository.type;
      const kind = [place, ...(requires.explicit ? requires.specialties : [])].join(' ');
      const share = known.get(kind) ?? 1 / (1 + others.filter((other) => seemsAble(other, body)).length);
      known.set(kind, share);
      return share;
    };
  }

  /** Whether the tasks that come before this one leave it a slot. */
  #hasTurn(task: Task, step: Step): boolean {
    const order = queueOrder(step);
    const shareOf = this.#shares();
    let left = this.#free;
    for (const { task: other } of this.#open(step)) {
      if (other.id === task.id || order(other, task) > 0 || !this.#keepsPlace(other.id, step)) continue;
      if (this.#ownAnswer(other, step).type === 'bid') left -= shareOf(other);
      if (left < leastShare) return false;
    }
    return true;
  }

  /** Later tasks do not wait for one that cannot start, because its electors are away or all bids come to nothing. */
  #keepsPlace(task: TaskId, step: Step): boolean {
    const electors = this.#catalogue.electorate(task);
    const live = this.#membership.live();
    const isStuck = electors.filter((elector) => live.includes(elector)).length < majorityOf(electors.length);
    return !isStuck && step.monoMs - (this.#tried.get(task) ?? step.monoMs) < this.#config.timing.stallMs;
  }

  /** The task was assigned, here or elsewhere, or has ended. */
  settled(task: TaskId): void {
    this.#offers.delete(task);
    this.#tried.delete(task);
    this.#untested.delete(task);
  }

  forget(task: TaskId): void {
    this.#answered.delete(task);
    this.#interrupted.delete(task);
    this.settled(task);
  }

  /** Notes what an agent's report says about this peer. */
  onReport({ id, body }: Task, report: AgentReport, step: Step): void {
    this.#health.onReport(body.key, report);
    // It keeps its place in the queue, although its leader has not opened it again yet.
    const state = this.#catalogue.get(id)?.state;
    if (state !== undefined && report.type === 'failed' && !report.final) this.#interrupt(id, state, step);
    const why = report.type === 'refused' ? report.why : report.type === 'done' ? report.cannotTest : undefined;
    if (why === undefined) return;
    const until = wallMs(step.wallMs + (isTransient(why) ? transientMs : noAccessMs));
    const awaitsLogin = why.code === 'token-rejected' && this.#config.noGitHub?.() != null;
    this.#noAccess.set(repositoryText(body.repository), { why, until, awaitsLogin });
  }

  /** Removes obstacles whose time has passed. Returns true if waiting tasks should be checked again. */
  refresh(step: Step): boolean {
    const { wallMs, monoMs: now } = step;
    const isPauseOver = (this.#pause?.until ?? Number.POSITIVE_INFINITY) <= wallMs;
    if (isPauseOver) this.#pause = null;
    const hasFundsBack = this.#funds.refresh(step);
    const opened = [...this.#noAccess].filter(
      ([, { until, awaitsLogin }]) => until <= wallMs || (awaitsLogin && this.#config.noGitHub?.() === null),
    );
    for (const [repository] of opened) this.#noAccess.delete(repository);
    const cannotTest = [...this.#noAccess.values()].some(({ why }) => why.code === 'cannot-test');
    const isDue = now - this.#refreshedAt >= (cannotTest ? this.#config.timing.stallMs : recheckMs);
    if (!isPauseOver && !hasFundsBack && opened.length === 0 && !isDue) return false;
    this.#refreshedAt = now;
    return true;
  }

  /** Running attempts continue. */
  pause(until: WallMs | null): void {
    this.#pause = { until };
    this.#offers.clear();
  }

  resume(step: Step): void {
    this.#pause = null;
    this.#noAccess.clear();
    this.#health.excuse();
    this.#funds.forgetLimits(step);
    this.offer(step);
  }

  drain(): void {
    this.#draining = true;
    this.#offers.clear();
  }

  #canOffer({ wallMs }: Step): boolean {
    return this.#config.role === 'peer' && this.unavailable(wallMs) === null;
  }

  /** Without regard to other tasks that wait. */
  #ownAnswer({ id, body }: Task, step: Step): Answer {
    if (!isUnderstood(body)) return decline({ code: 'outdated' });
    const { capacity, specialties, aptitude, onlyAsked } = this.#config;
    const { running, past } = this.#worker;
    if (onlyAsked === true && !this.#asked.has(id)) return decline({ code: 'busy', running, capacity });
    const { noAccess, warm } = aptitude(body.repository);
    const bidder = { specialties, capacity, running, warm, attemptsDone: past.done, attemptsEnded: past.ended };
    const answer = answerFor(body.requires, bidder, this.#obstacle(id, body.repository, noAccess, step));
    return forEarlierWork(answer, body, this.#config);
  }

  /** Why this peer makes no bid now, regardless of what the task requires. */
  #obstacle(task: TaskId, repository: Repository, noAccess: Cause | null, step: Step): Decline | null {
    const now = step.wallMs;
    const unavailable = this.unavailable(now);
    if (unavailable !== null) return decline(unavailable.why, unavailable.until);
    const refused = this.#noAccess.get(repositoryText(repository));
    const isUntested = refused?.why.code === 'cannot-test' && this.#takesUntested(task);
    if (refused !== undefined && refused.until > now && !isUntested) return decline(refused.why, refused.until);
    return noAccess === null ? null : decline(noAccess);
  }

  /**
   * Untested work is better than none. So a peer that cannot run the tests bids once the task has stalled, unless a
   * peer that may be able to run them is only busy.
   */
  #takesUntested(id: TaskId): boolean {
    const others = this.#others();
    const { stalled = null, answers = [] } = this.#catalogue.get(id) ?? {};
    const isBusy = answers.some(
      ({ peer, answer }) => answer.type === 'decline' && answer.why.code === 'busy' && others.includes(peer),
    );
    if (others.length === 0 || (stalled !== null && !isBusy)) this.#untested.add(id);
    return this.#untested.has(id);
  }

  #others(): readonly PeerId[] {
    return this.#membership.live().filter((peer) => peer !== this.#config.self);
  }

  #waiting(step: Step): readonly Entry[] {
    const order = queueOrder(step);
    return this.#open(step).toSorted((a, b) => order(a.task, b.task));
  }

  /** All tasks that need a worker, in no order. */
  #open(step: Step): readonly Entry[] {
    for (const [task, { attempt, since }] of this.#interrupted) {
      const state = this.#catalogue.get(task)?.state;
      const isOver = state === undefined || isTerminal(state) || state.attemptsStarted >= attempt;
      if (isOver || step.monoMs - since >= this.#config.timing.stallMs) this.#interrupted.delete(task);
    }
    const lost = [...this.#interrupted.keys()].flatMap((id) => {
      const entry = this.#catalogue.get(id);
      return entry === undefined || activePhase(entry.state) === null ? [] : [entry];
    });
    return [...this.#catalogue.waiting(), ...lost].filter((one) => !isAbandoned(one, step, this.#config.timing));
  }

  #isOpen(task: TaskId): boolean {
    return this.#catalogue.get(task)?.state.phase.name === 'open';
  }

  #expire(step: Step): void {
    for (const [task, madeAt] of this.#offers) {
      const isOver = !this.#isOpen(task) && !this.#interrupted.has(task);
      if (isOver || step.monoMs - madeAt >= this.#config.timing.offerMs) this.#offers.delete(task);
    }
  }
}

/** By its advert. It may have other reasons to decline. */
const seemsAble = ({ peer, noGitHub, ...advert }: Advert, { requires, repository }: Task['body']): boolean =>
  (repository.type !== 'github' || noGitHub === undefined) &&
  (repository.type !== 'path' || (repository.host as string) === peer) &&
  answerFor(requires, { ...advert, warm: false, attemptsDone: 0, attemptsEnded: 0 }).type === 'bid';

/** First the highest priority, then the oldest task. */
function queueOrder({ wallMs: now }: Step): (a: Task, b: Task) => number {
  const rank = ({ body }: Task): number => rankOf(body.priority) + Math.floor((now - body.createdAt) / agingMs);
  return (a, b) => rank(b) - rank(a) || a.body.createdAt - b.body.createdAt || byText(a.id, b.id);
}

/** Whether the cause soon ends by itself. */
const isTransient = ({ code }: Cause): boolean =>
  code === 'unreachable' || code === 'rate-limit' || code === 'mirror-in-use' || code === 'memory-full';

import type { AgentChoice } from '../../../election/placement/choose-agent.ts';
import { decline } from '../../../election/placement/eligibility.ts';
import { isMovedWork, workMovesOf } from '../../../election/placement/work-moves.ts';
import type { AgentReport } from '../../../protocol/agent.ts';
import { type Cause, maxSuggestedFixes } from '../../../protocol/causes.ts';
import type { Decline } from '../../../protocol/coordination/bids.ts';
import type { Advert } from '../../../protocol/mesh/hello.ts';
import type { Task } from '../../../protocol/record.ts';
import { onlyResolvesConflict } from '../../../protocol/task/conflict.ts';
import { formatRepository } from '../../../protocol/task/repository.ts';
import { authorRunOf, isRetest } from '../../../protocol/task/source.ts';
import { type PeerId, type TaskId, type WallMs, wallMs } from '../../../protocol/values/ids.ts';
import { isRecheck } from '../../../protocol/values/task-key.ts';
import type { Membership } from '../mesh/membership.ts';
import type { CoreConfig, Reply } from '../step/io.ts';
import type { Step } from '../step/step.ts';
import type { CatalogueEntry } from '../tasks/catalogue.ts';
import { findClockSkew } from '../tasks/task-time.ts';
import { AgentHealth } from './agent-health.ts';
import type { UsagePolicy } from './usage/usage-policy.ts';

/** How long this peer declines a repository that it could not work on. Transient causes use `transientBackoffMs`. */
const repositoryBackoffMs = 10 * 60_000;
/** A refusal before the agent costs little, and a person may have just fixed its cause. Each further one doubles this. */
const firstRepositoryBackoffMs = 30_000;
const transientBackoffMs = 2 * 60_000;

/** If `awaitsLogin` is set, the backoff ends as soon as GitHub accepts this PC's token again. */
interface Backoff {
  readonly why: Cause;
  readonly foundAt: WallMs;
  readonly until: WallMs;
  readonly awaitsLogin: boolean;
}

/** Tracks what keeps this peer from working: a pause, a shutdown, its agent's limits, and trouble with a repository. */
export class Availability {
  readonly #config: CoreConfig;
  readonly #membership: Membership;
  readonly #usagePolicy: UsagePolicy;
  readonly #health = new AgentHealth();
  readonly #backoffByRepository = new Map<string, Backoff>();
  /** The length of the last backoff for a refusal before the agent. It outlasts that backoff. */
  readonly #lastBackoffMsByRepository = new Map<string, number>();
  /** Tasks that no other peer takes. This peer bids for them even though it cannot run their tests. */
  readonly #tasksAcceptedWithoutTests = new Set<TaskId>();
  #isDraining = false;
  #pause: { readonly until: WallMs | null } | null = null;
  #isClockSkewed = false;

  constructor(config: CoreConfig, membership: Membership, usagePolicy: UsagePolicy) {
    this.#config = config;
    this.#membership = membership;
    this.#usagePolicy = usagePolicy;
  }

  /** Returns why this peer starts no agent and until when, whatever the task. Returns null if it is available. */
  unavailability(now: WallMs): Advert['unavailable'] {
    return this.pcObstacle ?? this.#healthObstacle ?? this.#usagePolicy.unavailability(now);
  }

  /** Why this peer takes no attempt, not even one that needs no agent. */
  get pcObstacle(): Advert['unavailable'] {
    const { executor } = this.#config;
    if (this.#isDraining) return { until: null, why: { code: 'draining' } };
    if (this.#pause !== null) return { until: this.#pause.until, why: { code: 'paused' } };
    if (!('fixes' in executor)) return null;
    return { until: null, why: { code: 'no-executor', fixes: executor.fixes.slice(0, maxSuggestedFixes) } };
  }

  get #healthObstacle(): Advert['unavailable'] {
    const { fault } = this.#health;
    return fault && { until: null, why: fault };
  }

  /** Returns the agent that would run the task now, or why none would. */
  chooseAgent(task: Task, acceptsSubstitute: boolean, now: WallMs): AgentChoice {
    const { agent, obstacle } = this.#usagePolicy.chooseFor(task, acceptsSubstitute, now);
    return { agent, obstacle: this.pcObstacle ?? this.#healthObstacle ?? obstacle };
  }

  /** Returns a decline if this peer cannot bid now, regardless of the task's requirements. */
  findObstacle(entry: CatalogueEntry, choice: AgentChoice, now: WallMs): Decline | null {
    const unavailability = needsAgent(entry) ? choice.obstacle : this.pcObstacle;
    if (unavailability !== null) return decline(unavailability.why, unavailability.until);
    const clockSkew = findClockSkew(entry.task.body.repository, this.#config);
    if (clockSkew !== null) return decline(clockSkew);
    const backoff = this.#backoffOf(entry.task);
    const canSkipTests = backoff?.why.code === 'cannot-test' && this.#tryAcceptWithoutTests(entry);
    if (backoff === undefined || backoff.until <= now || canSkipTests) return null;
    return { ...decline(backoff.why, backoff.until), foundAt: backoff.foundAt };
  }

  /** Whether an attempt must be refused if the repository's tests cannot run here. */
  mustTest(task: Task): boolean {
    if (authorRunOf(task.body) !== null) return false;
    return this.#backoffOf(task)?.why.code !== 'cannot-test' && this.#otherLivePeers().length > 0;
  }

  get hasUntestableRepository(): boolean {
    return [...this.#backoffByRepository.values()].some(({ why }) => why.code === 'cannot-test');
  }

  /** Updates the agent's health and the backoffs from an agent's report. */
  onReport(entry: CatalogueEntry, report: AgentReport, step: Step): void {
    const { body } = entry.task;
    if (!isOnlyTested(entry)) this.#health.onReport(body.key, report);
    const repository = formatRepository(body.repository);
    if (report.type === 'done' || report.type === 'failed') this.#lastBackoffMsByRepository.delete(repository);
    const cause = report.type === 'refused' ? report.why : report.type === 'done' ? report.cannotTest : undefined;
    if (cause === undefined || cause.code === 'work-moved') return;
    // Finding out that the tests cannot run takes a whole install.
    const isCheap = report.type === 'refused' && report.isBeforeAgent === true && cause.code !== 'cannot-test';
    const lengthMs = isTransient(cause)
      ? transientBackoffMs
      : isCheap
        ? this.#growBackoff(repository)
        : repositoryBackoffMs;
    const until = wallMs(step.wallMs + lengthMs);
    const awaitsLogin = cause.code === 'token-rejected' && this.#config.noGitHub?.() != null;
    this.#backoffByRepository.set(repository, { why: cause, foundAt: step.wallMs, until, awaitsLogin });
  }

  /** Attempts that were running together, and are refused during one backoff, count once. */
  #growBackoff(repository: string): number {
    const lastMs = this.#lastBackoffMsByRepository.get(repository);
    const factor = this.#backoffByRepository.has(repository) ? 1 : 2;
    const lengthMs = lastMs === undefined ? firstRepositoryBackoffMs : Math.min(factor * lastMs, repositoryBackoffMs);
    this.#lastBackoffMsByRepository.set(repository, lengthMs);
    return lengthMs;
  }

  /** Clears an expired pause, expired usage limits and expired backoffs. Returns true if any obstacle has ended. */
  refresh(step: Step): boolean {
    const isPauseOver = (this.#pause?.until ?? Number.POSITIVE_INFINITY) <= step.wallMs;
    if (isPauseOver) this.#pause = null;
    const areFundsRestored = this.#usagePolicy.refresh(step);
    const expiredBackoffs = [...this.#backoffByRepository].filter(([, backoff]) =>
      this.#hasEnded(backoff, step.wallMs),
    );
    for (const [repository] of expiredBackoffs) this.#backoffByRepository.delete(repository);
    const wasClockSkewed = this.#isClockSkewed;
    this.#isClockSkewed = this.#config.noGitHub?.()?.code === 'clock-skew';
    const isClockCorrected = wasClockSkewed && !this.#isClockSkewed;
    return isPauseOver || areFundsRestored || isClockCorrected || expiredBackoffs.length > 0;
  }

  /** A backoff ends early once its cause is known to be gone. */
  #hasEnded({ why, until, awaitsLogin }: Backoff, now: WallMs): boolean {
    if (until <= now) return true;
    if (awaitsLogin) return this.#config.noGitHub?.() === null;
    const neededBytes = why.code === 'disk-full' ? why.neededBytes : undefined;
    return neededBytes !== undefined && (this.#config.freeDiskBytes?.() ?? 0) >= neededBytes;
  }

  pause(until: WallMs | null): void {
    this.#pause = { until };
  }

  /** A user who clears a pause or a limit may not want work by day, so that command leaves the working hours alone. */
  resume(step: Step): Extract<Reply, { type: 'resumed' }> {
    const now = step.wallMs;
    const wasBlocked =
      (this.pcObstacle ?? this.#healthObstacle) !== null ||
      this.#backoffByRepository.size > 0 ||
      this.#usagePolicy.hasLimits(now);
    this.#pause = null;
    this.#backoffByRepository.clear();
    this.#lastBackoffMsByRepository.clear();
    this.#health.reset();
    this.#usagePolicy.clearLimits(step);
    const { hours } = this.#usagePolicy;
    const worksUntil = wasBlocked || this.#usagePolicy.isOverBudget(now) ? null : hours.lift(now);
    const offHoursUntil = hours.findLimit(now)?.until;
    return { type: 'resumed', ...(worksUntil && { worksUntil }), ...(offHoursUntil && { offHoursUntil }) };
  }

  drain(): void {
    this.#isDraining = true;
  }

  /** Called when the task no longer waits. */
  forget(task: TaskId): void {
    this.#tasksAcceptedWithoutTests.delete(task);
  }

  #backoffOf({ body }: Task): Backoff | undefined {
    return this.#backoffByRepository.get(formatRepository(body.repository));
  }

  /**
   * Accepts the task although its tests cannot run here, if this peer is alone or the task has stalled: untested work
   * is better than none. A stalled task keeps waiting if another peer declined only because it is busy. Returns true if
   * the task was accepted, now or earlier.
   */
  #tryAcceptWithoutTests({ task, stalled, answers }: CatalogueEntry): boolean {
    const otherPeers = this.#otherLivePeers();
    const isOtherPeerBusy = answers.some(
      ({ peer, answer }) => answer.type === 'decline' && answer.why.code === 'busy' && otherPeers.includes(peer),
    );
    if (otherPeers.length === 0 || (stalled !== null && !isOtherPeerBusy)) this.#tasksAcceptedWithoutTests.add(task.id);
    return this.#tasksAcceptedWithoutTests.has(task.id);
  }

  #otherLivePeers(): readonly PeerId[] {
    return this.#membership.livePeers().filter((peer) => peer !== this.#config.self);
  }
}

type TaskAndState = Pick<CatalogueEntry, 'task' | 'state'>;

/** Checking and publishing need no quota, unless a PC without quota has found that the work needs an agent after all. */
export const needsAgent = (entry: TaskAndState): boolean =>
  !isOnlyTested(entry) && !awaitsChecks(entry) && !mayNeedNoAgent(entry);

/** Only the merge itself shows whether a conflict needs an agent, and only the tests whether a draft does. */
const mayNeedNoAgent = ({ task, state }: TaskAndState): boolean =>
  (onlyResolvesConflict(task.body) || isRetest(task.body)) &&
  state.checkpoint === null &&
  !state.attempts.some(({ outcome }) => outcome?.type === 'quota');

/** Moved work has rules of its own (W3). */
function awaitsChecks({ task, state }: TaskAndState): boolean {
  const { checkpoint, attempts } = state;
  if (checkpoint?.awaits !== 'checks' || isMovedWork(task.body, state)) return false;
  return !attempts.some(({ number, outcome }) => number > checkpoint.attempt && outcome?.type === 'quota');
}

const isOnlyTested = ({ task: { body }, state }: TaskAndState): boolean =>
  isRecheck(body) || (isMovedWork(body, state) && !workMovesOf(state).some(({ cause }) => cause.needsAgent));

const isTransient = ({ code }: Cause): boolean =>
  code === 'unreachable' || code === 'rate-limit' || code === 'mirror-in-use' || code === 'memory-full';

import { hasQuorum } from '../../../election/claims.ts';
import type { TakeoverWait } from '../../../protocol/coordination/takeover.ts';
import type { Task } from '../../../protocol/record.ts';
import { isInUnknownPhase, isTerminal } from '../../../protocol/state.ts';
import type { Repository } from '../../../protocol/task/repository.ts';
import type { MonoMs, Now, TaskId } from '../../../protocol/values/ids.ts';
import type { Membership } from '../mesh/membership.ts';
import type { OrphanQueries, RunQueries } from '../step/claim-events.ts';
import type { CoreConfig } from '../step/io.ts';
import type { Step } from '../step/step.ts';
import { hasPendingCancel } from '../step/stored.ts';
import type { Catalogue, CatalogueEntry } from '../tasks/catalogue.ts';
import type { Absences } from './absences.ts';
import type { ClaimBook } from './claim-book.ts';
import type { FirstPolls } from './first-polls.ts';

interface OrphansDeps {
  readonly config: CoreConfig;
  readonly catalogue: Catalogue;
  readonly membership: Membership;
  readonly absences: Absences;
  readonly claims: ClaimBook;
  readonly firstPolls: FirstPolls;
  readonly runs: RunQueries;
  readonly adoption: { isUnderWay(task: TaskId): boolean; takeOver(task: Task, step: Step): void };
}

interface Orphan {
  readonly since: MonoMs;
  readonly isClaimedElsewhere: boolean;
}

/**
 * The tasks whose majority of electors is away. This PC takes one over only when it needs to: to start it, to publish
 * its own run, or to cancel it (O1). Each takeover may fork the task, and a fork that nobody needs would stop another
 * side's agent when the PCs meet.
 */
export class Orphans implements OrphanQueries {
  readonly #deps: OrphansDeps;
  #orphans: ReadonlyMap<TaskId, Orphan> = new Map();

  constructor(deps: OrphansDeps) {
    this.#deps = deps;
  }

  includes({ task, state }: CatalogueEntry): boolean {
    const { config, catalogue, membership } = this.#deps;
    if (config.role !== 'peer' || isTerminal(state) || isInUnknownPhase(state)) return false;
    return !hasQuorum(catalogue.electorate(task.id), (peer) => membership.isLive(peer));
  }

  /** Notes which tasks lack a majority. Called every few seconds, and when a PC connects. */
  track(now: Now): void {
    const { catalogue, firstPolls } = this.#deps;
    const entries = catalogue.unendedTasks().filter((entry) => this.includes(entry));
    const orphans = new Map<TaskId, Orphan>();
    for (const { task } of entries) {
      const known = this.#orphans.get(task.id);
      const isClaimedElsewhere = this.#isClaimedElsewhere(task);
      // A poll leaves claimed work alone (C6), so it has not looked for a stop.
      if (known?.isClaimedElsewhere && !isClaimedElsewhere) firstPolls.forget(task.body.repository);
      orphans.set(task.id, { since: known?.since ?? now.monoMs, isClaimedElsewhere });
    }
    this.#orphans = orphans;
    firstPolls.keepOnly(entries.flatMap(({ task }) => (this.#isTooOld(task, now) ? [] : task.body.repository)));
  }

  onTick(step: Step): void {
    const { config, claims } = this.#deps;
    this.track(step);
    for (const entry of this.#listDue(step)) {
      const { repository } = entry.task.body;
      if (!claims.isEffective(repository, step) || config.fitness(repository).noAccess !== null) continue;
      if (this.#isNeededHere(entry, step)) this.readClaimOf(entry.task, step);
      else claims.cacheOf(repository).refresh(config.timing.claimReadIntervalMs, null, step);
    }
  }

  listStartable(now: Now): readonly CatalogueEntry[] {
    return this.#listDue(now).filter((entry) => this.findWait(entry, now) === 'free-slot');
  }

  readClaimOf({ id, body }: Task, step: Step): void {
    const { config, claims, adoption } = this.#deps;
    const cache = claims.cacheOf(body.repository);
    // Each read makes the bidder ask again. So a read that leads to no takeover must not start the next one at once.
    if (!cache.isBackingOff(step.monoMs) && !adoption.isUnderWay(id))
      cache.refresh(config.timing.resendIntervalMs, null, step);
  }

  /**
   * Takes over what this PC needs in the repository. Only the step that handles a read may decide that: by the time of
   * any later one, another side may have claimed or ended the task. `listNext` returns the tasks for the free slots.
   */
  onClaimsRead(repository: Repository, listNext: () => readonly TaskId[], step: Step): void {
    const { claims, adoption } = this.#deps;
    const cache = claims.cacheOf(repository);
    this.track(step);
    const due = this.#listDue(step).filter(({ task }) => claims.cacheOf(task.body.repository) === cache);
    if (due.length === 0 || cache.isStale) return;
    const next = listNext();
    for (const entry of due)
      if (next.includes(entry.task.id) || this.#isNeededHere(entry, step)) adoption.takeOver(entry.task, step);
  }

  /** Returns what a task without a majority waits for until this PC takes it over to start it (O1, O2). */
  findWait(entry: CatalogueEntry, now: Now): TakeoverWait {
    const { task } = entry;
    const obstacle = this.#findClaimObstacle(task, now);
    if (obstacle !== null) return obstacle;
    if (this.#hasEndedElsewhere(task)) return 'ended-elsewhere';
    if (this.#isTooOld(task, now)) return 'too-old';
    return this.#deps.firstPolls.isAwaited(task.body.repository) ? 'first-poll' : 'free-slot';
  }

  /**
   * Whether the task needs a leader without a free slot: for a run on this PC, for a pending cancel, or to end as the
   * duplicate of a task that has ended. Only a cancel also applies to claimed work.
   */
  #isNeededHere(entry: CatalogueEntry, now: Now): boolean {
    const { catalogue, claims, runs } = this.#deps;
    const { id, body } = entry.task;
    if (hasPendingCancel(entry)) return claims.isEffective(body.repository, now);
    const isRunningHere = runs.claimants.some(({ task, isStopped }) => task.id === id && !isStopped);
    const isDuplicate = catalogue.findEndedTwinOf(id) !== null;
    return (isRunningHere || isDuplicate) && this.#findClaimObstacle(entry.task, now) === null;
  }

  #findClaimObstacle(task: Task, now: Now): TakeoverWait | null {
    const { claims } = this.#deps;
    const { repository } = task.body;
    if (!claims.isEffective(repository, now)) return 'no-claims';
    if (claims.hasReadFailed(repository)) return 'git-server';
    const claim = claims.claimOf(task);
    if (claim?.defect !== undefined || claim?.hasUnreadableEnds) return 'unreadable-claim';
    return this.#isClaimedElsewhere(task) ? 'claimed' : null;
  }

  #isClaimedElsewhere(task: Task): boolean {
    const { config, claims } = this.#deps;
    const holder = claims.activeHolderOf(claims.claimOf(task));
    return holder !== null && holder.peer !== config.self;
  }

  /** A claim has room only for the newest ends, so a later round proves an end too. */
  #hasEndedElsewhere({ id, body }: Task): boolean {
    const { catalogue } = this.#deps;
    return catalogue.hasLaterRound(body) || catalogue.findEndedTwinOf(id) !== null;
  }

  #isTooOld({ body }: Task, { wallMs }: Now): boolean {
    return wallMs - body.createdAt >= this.#deps.config.timing.orphanMaxAgeMs;
  }

  /** Returns the tasks whose majority has been away for long enough. The time before a sleep does not count. */
  #listDue({ monoMs }: Now): readonly CatalogueEntry[] {
    const { config, catalogue, membership, absences } = this.#deps;
    if (membership.isLeaving(config.self)) return [];
    return [...this.#orphans].flatMap(([id, { since }]) => {
      const entry = catalogue.get(id);
      const isDue = monoMs - Math.max(since, absences.wokeAt) >= config.timing.orphanDelayMs;
      return isDue && entry !== undefined && this.includes(entry) ? entry : [];
    });
  }
}

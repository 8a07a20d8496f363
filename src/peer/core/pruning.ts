import { liveLease } from '../../election/acceptor.ts';
import { majorityOf } from '../../election/majority.ts';
import { handoverOf } from '../../protocol/record.ts';
import { endTimeOf, isTerminal } from '../../protocol/state.ts';
import { compareMaybeStamps } from '../../protocol/summary.ts';
import { type Tombstone, tombstoneOf } from '../../protocol/tombstone.ts';
import type { MonoMs, TaskId } from '../../protocol/values/ids.ts';
import { Limits } from '../../protocol/values/limits.ts';
import type { ElectorDeps } from './electors/deps.ts';
import type { Seats } from './electors/seats.ts';
import type { Leaders } from './leader/leaders.ts';
import type { Step } from './step/step.ts';
import { isAbandoned, isPrunable } from './tasks/age.ts';
import type { CatalogueEntry } from './tasks/catalogue.ts';
import { mayHaveSavedWork, shouldKeepWork } from './tasks/saved-work.ts';
import { findSurplusTasks } from './tasks/surplus.ts';
import type { Pulls } from './watches/pulls.ts';
import type { Resolutions } from './watches/resolutions.ts';
import type { Bidder } from './worker/bidder.ts';
import type { Worker } from './worker/worker.ts';

/** The state machines that hold per-task data. */
interface TaskDataOwners {
  readonly seats: Seats;
  readonly leaders: Leaders;
  readonly worker: Worker;
  readonly bidder: Bidder;
  readonly resolutions: Resolutions;
}

/** Time for a task's end to reach all online peers. Surplus tasks are not pruned earlier. */
const endPropagationMs = 60_000;

/**
 * Garbage-collects tasks. An ended task is kept for a while and then replaced by a tombstone.
 *
 * - ended → pruned: after 30 days, or earlier if many other tasks have ended since
 * - any → pruned: when a tombstone arrives that is newer than the local state
 * - abandoned → deleted: an old record that never had a leader and that no peer would accept any more
 *
 * A task is either known or pruned, never both. A pruned task's record is not accepted again.
 */
export class Pruning {
  readonly #deps: ElectorDeps;
  readonly #owners: TaskDataOwners;
  readonly #pulls: Pulls;
  /**
   * For each abandoned record, the time since which a majority of its electors has been up. If those electors store the
   * task, it will soon get a leader.
   */
  readonly #abandonedSince = new Map<TaskId, MonoMs>();
  /** Ended tasks whose checkpoints were deleted because no retry or follow-up can use them any more. */
  readonly #checkpointsDeleted = new Set<TaskId>();

  constructor(deps: ElectorDeps, owners: TaskDataOwners, pulls: Pulls) {
    this.#deps = deps;
    this.#owners = owners;
    this.#pulls = pulls;
  }

  /** Cleans up after ended tasks and prunes old tasks. Called every few seconds. */
  check(step: Step): void {
    const { catalogue, config } = this.#deps;
    const continuable = new Set(this.#pulls.continuableTasks(step).values());
    for (const entry of catalogue.all()) {
      if (isAbandoned(entry, step, config.timing)) this.#expireAbandoned(entry, step);
      else this.#abandonedSince.delete(entry.task.id);
      if (!isTerminal(entry.state)) continue;
      this.#owners.leaders.onTaskEnded(entry.task.id, step);
      this.#owners.seats.onEnded(entry.task.id);
      this.#owners.resolutions.persist(entry, step);
      if (!continuable.has(entry)) this.#expireCheckpoints(entry, step);
      if (isPrunable(entry, step, config.timing)) this.#prune(entry, step);
    }
    this.#pruneSurplus(step);
  }

  /** Caps the number of ended tasks, so that a year of work does not slow the peer down or fill its memory. */
  #pruneSurplus(step: Step): void {
    const { catalogue, config } = this.#deps;
    const ended = catalogue.all().flatMap((entry) => {
      const endedAt = endTimeOf(entry.task.body, entry.state);
      const hasPropagated = endedAt !== null && step.wallMs - endedAt >= endPropagationMs;
      return hasPropagated ? [{ id: entry.task.id, endedAt, entry }] : [];
    });
    const surplus = findSurplusTasks(
      ended,
      config.endedKept ?? Limits.endedTasks,
      ({ id, entry }) => shouldKeepWork(id, catalogue, step, config.timing) || this.#pulls.isUnderReview(entry, step),
    );
    for (const { entry } of surplus) this.#prune(entry, step);
  }

  /** Handles another peer's tombstone. The tombstone replaces an open task or an older end stored here. */
  onTombstone(tombstone: Tombstone, step: Step): void {
    const { catalogue } = this.#deps;
    const entry = catalogue.get(tombstone.task);
    if (entry !== undefined && compareMaybeStamps(entry.stamp, tombstone.stamp) >= 0) return;
    const isNewTombstone = catalogue.tombstones.add(tombstone, step);
    if (entry !== undefined) this.#deleteTask(entry, step);
    if (!isNewTombstone && entry === undefined) return;
    step.emit({ type: 'task', task: tombstone.task });
    for (const { task } of catalogue.withKey(tombstone.key)) this.#owners.seats.scheduleTurn(task.id, step);
  }

  /**
   * abandoned → deleted, unless the task gets a leader once a majority of its electors is up. Until then, the electors
   * may still store the task: after a clock change, a new record can look old. A vote is kept while its lease may be
   * held.
   */
  #expireAbandoned(entry: CatalogueEntry, step: Step): void {
    const { id, body } = entry.task;
    const register = this.#deps.registers.current(id);
    const isLeased = register !== undefined && liveLease(register.acceptor, step.monoMs) !== null;
    const { electorate } = body;
    const upElectors = electorate.filter((peer) => this.#deps.membership.isUp(peer));
    const canElectLeader = !isLeased && upElectors.length >= majorityOf(electorate.length);
    const since = (canElectLeader ? this.#abandonedSince.get(id) : undefined) ?? step.monoMs;
    this.#abandonedSince.set(id, since);
    if (step.monoMs - since < this.#deps.config.timing.healAfterMs) return;
    step.emit({ type: 'never-begun', task: id, key: body.key, title: body.title });
    this.#deleteTask(entry, step);
    step.emit({ type: 'task', task: id });
  }

  /** Deletes an ended task's checkpoints once no retry can continue from them. */
  #expireCheckpoints({ task: { id, body }, state }: CatalogueEntry, step: Step): void {
    if (!mayHaveSavedWork(state) || (state.checkpoint ?? handoverOf(body)) === null || this.#checkpointsDeleted.has(id))
      return;
    const { catalogue, config } = this.#deps;
    if (shouldKeepWork(id, catalogue, step, config.timing)) return;
    this.#checkpointsDeleted.add(id);
    step.deleteCheckpoints(id);
  }

  /** ended → pruned. */
  #prune(entry: CatalogueEntry, step: Step): void {
    const tombstone = entry.stamp && tombstoneOf(entry.task, entry.state, entry.stamp);
    if (tombstone !== null) this.#deps.catalogue.tombstones.add(tombstone, step);
    this.#deleteTask(entry, step);
  }

  #deleteTask({ task: { id }, state }: CatalogueEntry, step: Step): void {
    const { catalogue, registers, healing } = this.#deps;
    const { seats, leaders, worker, bidder } = this.#owners;
    this.#abandonedSince.delete(id);
    leaders.onTaskEnded(id, step);
    seats.close(id);
    healing.clear(id);
    bidder.forget(id);
    worker.forget(id, step);
    this.#checkpointsDeleted.delete(id);
    if (mayHaveSavedWork(state)) step.deleteCheckpoints(id);
    catalogue.delete(id, registers.close(id), step);
  }
}

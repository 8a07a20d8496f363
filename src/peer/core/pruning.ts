import { liveLease } from '../../election/acceptor.ts';
import { majorityOf } from '../../election/majority.ts';
import { endTimeOf, isTerminal } from '../../protocol/state.ts';
import { compareNullableStamps } from '../../protocol/summary.ts';
import { handoverOf } from '../../protocol/task/source.ts';
import { type Tombstone, tombstoneOf } from '../../protocol/tombstone.ts';
import type { MonoMs, TaskId } from '../../protocol/values/ids.ts';
import { Limits } from '../../protocol/values/limits.ts';
import { extractPullKeyPrefix, isRecheck } from '../../protocol/values/task-key.ts';
import type { ElectorDeps } from './electors/deps.ts';
import type { Seats } from './electors/seats.ts';
import type { Leaders } from './leader/leaders.ts';
import type { Step } from './step/step.ts';
import { isAbandoned, isPrunable } from './tasks/age.ts';
import type { CatalogueEntry } from './tasks/catalogue.ts';
import { mayHaveSavedWork, shouldKeepWork } from './tasks/saved-work.ts';
import { findKeptSessions } from './tasks/sessions.ts';
import { findSurplusTasks } from './tasks/surplus.ts';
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

/** Time for all online peers to learn that a task has ended. Until then, `#pruneSurplus` ignores the task. */
const endPropagationMs = 60_000;
/** The poller counts this many to see that the rechecks of a pull request keep failing. */
const keptRechecksPerPull = 3;

/**
 * Garbage-collects tasks. Pruning replaces an ended task with a tombstone, a small record of how the task ended.
 *
 * - ended → pruned: after 30 days, or earlier if many other tasks have ended since
 * - any → pruned: when a tombstone arrives that is newer than the local state
 * - abandoned → deleted: the task never had a leader and is too old for any peer to accept
 *
 * A peer stores either a task or its tombstone, never both. The peer never accepts a pruned task again.
 */
export class Pruning {
  readonly #deps: ElectorDeps;
  readonly #owners: TaskDataOwners;
  /**
   * Maps each abandoned task to the time since which a majority of its electors has been online. If those electors
   * store the task, they will soon elect a leader.
   */
  readonly #quorumOnlineSince = new Map<TaskId, MonoMs>();
  /** Ended tasks whose checkpoints were deleted because no retry or follow-up can use them any more. */
  readonly #tasksWithDeletedCheckpoints = new Set<TaskId>();

  constructor(deps: ElectorDeps, owners: TaskDataOwners) {
    this.#deps = deps;
    this.#owners = owners;
  }

  /** Cleans up after ended tasks and prunes old tasks. Called every few seconds. */
  collectGarbage(step: Step): void {
    const { catalogue, config } = this.#deps;
    const tasksWithSessions = new Set(findKeptSessions(catalogue, step, config.timing).values());
    for (const entry of catalogue.all()) {
      if (isAbandoned(entry, step, config.timing)) this.#expireAbandoned(entry, step);
      else this.#quorumOnlineSince.delete(entry.task.id);
      if (!isTerminal(entry.state)) continue;
      this.#owners.leaders.onTaskEnded(entry.task.id, step);
      this.#owners.seats.onEnded(entry.task.id);
      this.#owners.resolutions.persist(entry, step);
      if (!tasksWithSessions.has(entry)) this.#expireCheckpoints(entry, step);
      if (isPrunable(entry, step, config.timing)) this.#prune(entry, step);
    }
    this.#pruneSurplus(tasksWithSessions, step);
  }

  /** Caps the number of ended tasks, so that a year of work does not slow the peer down or fill its memory. */
  #pruneSurplus(tasksWithSessions: ReadonlySet<CatalogueEntry>, step: Step): void {
    const { catalogue, config } = this.#deps;
    const endedTasks = catalogue.all().flatMap((entry) => {
      const endedAt = endTimeOf(entry.task.body, entry.state);
      const hasPropagated = endedAt !== null && step.wallMs - endedAt >= endPropagationMs;
      return hasPropagated ? [{ id: entry.task.id, endedAt, entry, isRecheck: isRecheck(entry.task.body) }] : [];
    });
    const rechecks = endedTasks.filter((task) => task.isRecheck).sort((a, b) => b.endedAt - a.endedAt);
    const rechecksByPull = Map.groupBy(rechecks, ({ entry }) => extractPullKeyPrefix(entry.task.body.key));
    const superseded = new Set([...rechecksByPull.values()].flatMap((ofPull) => ofPull.slice(keptRechecksPerPull)));
    const surplus = findSurplusTasks(
      endedTasks.map((task) => ({ ...task, isSuperseded: superseded.has(task) })),
      config.endedKept ?? Limits.endedTasks,
      ({ id, entry, isSuperseded }) =>
        tasksWithSessions.has(entry) ||
        shouldKeepWork(id, catalogue, step, config.timing) ||
        (!isSuperseded && this.#owners.resolutions.isFollowed(entry, step)),
    );
    for (const { entry } of surplus) this.#prune(entry, step);
  }

  /**
   * Applies a tombstone from another peer. The tombstone replaces the local task if it is newer than the local state.
   */
  onTombstone(tombstone: Tombstone, step: Step): void {
    const { catalogue } = this.#deps;
    const entry = catalogue.get(tombstone.task);
    if (entry !== undefined && compareNullableStamps(entry.stamp, tombstone.stamp) >= 0) return;
    const isNewTombstone = catalogue.tombstones.add(tombstone, step);
    if (entry !== undefined) this.#deleteTask(entry, step);
    if (!isNewTombstone && entry === undefined) return;
    step.emit({ type: 'task', task: tombstone.task });
    for (const { task } of catalogue.findByKey(tombstone.key)) this.#owners.seats.scheduleTurn(task.id, step);
  }

  /**
   * Deletes an abandoned task if a majority of its electors stays online for `electorateRepairDelayMs` and elects no
   * leader. The wait is needed because a clock change can make a new task look old. The task is never deleted during a
   * live lease, because this peer's vote must outlast the lease.
   */
  #expireAbandoned(entry: CatalogueEntry, step: Step): void {
    const { id, body } = entry.task;
    const register = this.#deps.registers.current(id);
    const isLeased = register !== undefined && liveLease(register.acceptor, step.monoMs) !== null;
    const { electorate } = body;
    const onlineElectors = electorate.filter((peer) => this.#deps.membership.isConnected(peer));
    const canElectLeader = !isLeased && onlineElectors.length >= majorityOf(electorate.length);
    const quorumOnlineSince = (canElectLeader ? this.#quorumOnlineSince.get(id) : undefined) ?? step.monoMs;
    this.#quorumOnlineSince.set(id, quorumOnlineSince);
    if (step.monoMs - quorumOnlineSince < this.#deps.config.timing.electorateRepairDelayMs) return;
    step.emit({ type: 'never-begun', task: id, key: body.key, title: body.title });
    this.#deleteTask(entry, step);
    step.emit({ type: 'task', task: id });
  }

  /** Deletes an ended task's checkpoints once they have expired, or a retry has published the work. */
  #expireCheckpoints({ task: { id, body }, state, salvaged }: CatalogueEntry, step: Step): void {
    // The worker of a cancelled task may have stored a checkpoint that the state does not list.
    const hasCheckpoints =
      (state.checkpoint ?? salvaged ?? handoverOf(body)) !== null || state.phase.name === 'cancelled';
    if (!mayHaveSavedWork(state) || !hasCheckpoints || this.#tasksWithDeletedCheckpoints.has(id)) return;
    const { catalogue, config } = this.#deps;
    if (shouldKeepWork(id, catalogue, step, config.timing)) return;
    this.#tasksWithDeletedCheckpoints.add(id);
    step.deleteCheckpoints(id);
  }

  #prune(entry: CatalogueEntry, step: Step): void {
    const resolution = this.#owners.resolutions.resolutionOf(entry);
    const tombstone = entry.stamp && tombstoneOf(entry.task, entry.state, entry.stamp, resolution);
    if (tombstone !== null) this.#deps.catalogue.tombstones.add(tombstone, step);
    this.#deleteTask(entry, step);
  }

  #deleteTask({ task: { id }, state }: CatalogueEntry, step: Step): void {
    const { catalogue, registers, healer } = this.#deps;
    const { seats, leaders, worker, bidder } = this.#owners;
    this.#quorumOnlineSince.delete(id);
    leaders.onTaskEnded(id, step);
    seats.close(id);
    healer.clear(id);
    bidder.removeTask(id);
    worker.removeTask(id, step);
    this.#tasksWithDeletedCheckpoints.delete(id);
    if (mayHaveSavedWork(state)) step.deleteCheckpoints(id);
    catalogue.delete(id, registers.removeTask(id), step);
  }
}

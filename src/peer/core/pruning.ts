import { liveLease } from '../../election/acceptor.ts';
import { majorityOf } from '../../election/majority.ts';
import { handoverOf } from '../../protocol/record.ts';
import { endTimeOf, isTerminal } from '../../protocol/state.ts';
import { compareMaybeStamps } from '../../protocol/summary.ts';
import { type Tombstone, tombstoneOf } from '../../protocol/tombstone.ts';
import type { MonoMs, TaskId } from '../../protocol/values/ids.ts';
import { Limits } from '../../protocol/values/limits.ts';
import type { Parts } from './electors/parts.ts';
import type { Seats } from './electors/seats.ts';
import type { Leaders } from './leader/leaders.ts';
import type { Step } from './step/step.ts';
import { isAbandoned, isToBePruned } from './tasks/age.ts';
import type { Entry } from './tasks/catalogue.ts';
import { isWorkKept, isWorkLeft } from './tasks/saved-work.ts';
import { surplusOf } from './tasks/surplus.ts';
import type { Pulls } from './watches/pulls.ts';
import type { Resolutions } from './watches/resolutions.ts';
import type { Bidder } from './worker/bidder.ts';
import type { Worker } from './worker/worker.ts';

/** The state machines that keep data about a task. */
interface Holders {
  readonly seats: Seats;
  readonly leaders: Leaders;
  readonly worker: Worker;
  readonly bidder: Bidder;
  readonly resolutions: Resolutions;
}

/** By then, all peers that are there know that a task has ended. */
const knownAfterMs = 60_000;

/**
 * Tasks that have ended are kept for a while and then pruned to a tombstone: everything else about them is forgotten.
 *
 *   ended → pruned, 30 days later, or earlier if many others have ended since
 *   any → pruned, when a tombstone arrives that is newer than what is known
 *   abandoned → forgotten               an old record that nobody has ever led, and no peer would accept any more
 *
 * A task is either known or pruned, never both. Its record is not accepted again.
 */
export class Pruning {
  readonly #parts: Parts;
  readonly #holders: Holders;
  readonly #pulls: Pulls;
  /**
   * For each abandoned record: since when a majority of its electors has been up. If they store the task, it will soon
   * have a leader.
   */
  readonly #abandoned = new Map<TaskId, MonoMs>();
  /** Ended tasks whose checkpoints were removed because no retry or follow-up can use them any more. */
  readonly #cleared = new Set<TaskId>();

  constructor(parts: Parts, holders: Holders, pulls: Pulls) {
    this.#parts = parts;
    this.#holders = holders;
    this.#pulls = pulls;
  }

  /** Called every few seconds to find tasks that have ended and tasks that are old enough to prune. */
  check(step: Step): void {
    const { catalogue, config } = this.#parts;
    const continuable = new Set(this.#pulls.continuable(step).values());
    for (const entry of catalogue.all()) {
      if (isAbandoned(entry, step, config.timing)) this.#giveUp(entry, step);
      else this.#abandoned.delete(entry.task.id);
      if (!isTerminal(entry.state)) continue;
      this.#holders.leaders.forget(entry.task.id, step);
      this.#holders.seats.onEnded(entry.task.id);
      this.#holders.resolutions.store(entry, step);
      if (!continuable.has(entry)) this.#considerWork(entry, step);
      if (isToBePruned(entry, step, config.timing)) this.#prune(entry, step);
    }
    this.#pruneSurplus(step);
  }

  /** A year of work must not slow a peer down, or fill its memory. */
  #pruneSurplus(step: Step): void {
    const { catalogue, config } = this.#parts;
    const ended = catalogue.all().flatMap((entry) => {
      const endedAt = endTimeOf(entry.task.body, entry.state);
      const isKnown = endedAt !== null && step.wallMs - endedAt >= knownAfterMs;
      return isKnown ? [{ id: entry.task.id, endedAt, entry }] : [];
    });
    const surplus = surplusOf(
      ended,
      config.endedKept ?? Limits.endedTasks,
      ({ id, entry }) => isWorkKept(id, catalogue, step, config.timing) || this.#pulls.isUnderReview(entry, step),
    );
    for (const { entry } of surplus) this.#prune(entry, step);
  }

  /** Another peer has pruned the task. Its end replaces an open task and any older end known here. */
  onTombstone(tombstone: Tombstone, step: Step): void {
    const { catalogue } = this.#parts;
    const entry = catalogue.get(tombstone.task);
    if (entry !== undefined && compareMaybeStamps(entry.stamp, tombstone.stamp) >= 0) return;
    const isNews = catalogue.tombstones.add(tombstone, step);
    if (entry !== undefined) this.#forget(entry, step);
    if (!isNews && entry === undefined) return;
    step.emit({ type: 'task', task: tombstone.task });
    for (const { task } of catalogue.withKey(tombstone.key)) this.#holders.seats.considerTurn(task.id, step);
  }

  /**
   * abandoned → forgotten, unless the task gets a leader once a majority of its electors is up. Until then they may all
   * store it: after a clock was set, a record of today can look old. A vote for a lease is kept while that lease may be
   * held.
   */
  #giveUp(entry: Entry, step: Step): void {
    const { id, body } = entry.task;
    const register = this.#parts.registers.current(id);
    const isLeased = register !== undefined && liveLease(register.acceptor, step.monoMs) !== null;
    const { electorate } = body;
    const up = electorate.filter((peer) => this.#parts.membership.isUp(peer));
    const canBegin = !isLeased && up.length >= majorityOf(electorate.length);
    const since = (canBegin ? this.#abandoned.get(id) : undefined) ?? step.monoMs;
    this.#abandoned.set(id, since);
    if (step.monoMs - since < this.#parts.config.timing.healAfterMs) return;
    step.emit({ type: 'never-begun', task: id, key: body.key, title: body.title });
    this.#forget(entry, step);
    step.emit({ type: 'task', task: id });
  }

  /** The saved work of a failed task is kept for as long as a retry can continue from it. */
  #considerWork({ task: { id, body }, state }: Entry, step: Step): void {
    if (!isWorkLeft(state) || (state.checkpoint ?? handoverOf(body)) === null || this.#cleared.has(id)) return;
    const { catalogue, config } = this.#parts;
    if (isWorkKept(id, catalogue, step, config.timing)) return;
    this.#cleared.add(id);
    step.forgetCheckpoints(id);
  }

  /** ended → pruned. */
  #prune(entry: Entry, step: Step): void {
    const tombstone = entry.stamp && tombstoneOf(entry.task, entry.state, entry.stamp);
    if (tombstone !== null) this.#parts.catalogue.tombstones.add(tombstone, step);
    this.#forget(entry, step);
  }

  #forget({ task: { id }, state }: Entry, step: Step): void {
    const { catalogue, registers, healing } = this.#parts;
    const { seats, leaders, worker, bidder } = this.#holders;
    this.#abandoned.delete(id);
    leaders.forget(id, step);
    seats.close(id);
    healing.forget(id);
    bidder.forget(id);
    worker.forget(id, step);
    this.#cleared.delete(id);
    if (isWorkLeft(state)) step.forgetCheckpoints(id);
    catalogue.forget(id, registers.close(id), step);
  }
}

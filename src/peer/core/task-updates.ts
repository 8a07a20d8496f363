import { isSameVersion } from '../../protocol/ballot.ts';
import type { MessageOf } from '../../protocol/messages.ts';
import type { Task } from '../../protocol/record.ts';
import { isTerminal } from '../../protocol/state.ts';
import { compareStamps, type Summary, stampOf } from '../../protocol/summary.ts';
import { buildTombstone, type Tombstone, tombstoneOf } from '../../protocol/tombstone.ts';
import type { PeerId, TaskId } from '../../protocol/values/ids.ts';
import type { ElectorDeps } from './electors/deps.ts';
import type { Generations } from './electors/generations.ts';
import type { Seats } from './electors/seats.ts';
import type { Leaders } from './leader/leaders.ts';
import type { Pruning } from './pruning.ts';
import type { Step } from './step/step.ts';
import { isOld } from './tasks/age.ts';
import type { Bidder } from './worker/bidder.ts';
import type { Worker } from './worker/worker.ts';

/** The state machines that react to task updates. */
interface Listeners {
  readonly seats: Seats;
  readonly generations: Generations;
  readonly leaders: Leaders;
  readonly worker: Worker;
  readonly bidder: Bidder;
  readonly pruning: Pruning;
}

/** Applies incoming task records and summaries, whether they arrive by gossip, by sync or directly. */
export class TaskUpdates {
  readonly #deps: ElectorDeps;
  readonly #listeners: Listeners;
  /**
   * The last record that was refused as too old, or because its submitter has too many open tasks. The task's summary
   * usually follows immediately.
   */
  #lastRefused: Task | null = null;

  constructor(deps: ElectorDeps, listeners: Listeners) {
    this.#deps = deps;
    this.#listeners = listeners;
  }

  /**
   * Handles a task submitted on this peer. If this peer is an elector, it campaigns immediately, so that the other
   * electors get its ballot together with the record. The record and register are persisted with its first vote,
   * because nothing relies on them earlier.
   */
  onLocalSubmit(task: Task, step: Step): void {
    const { catalogue, registers } = this.#deps;
    const { seats, leaders, bidder } = this.#listeners;
    catalogue.add(task, step);
    if (registers.open(task, step, 'lazily')) {
      seats.open(task, step.monoMs);
      leaders.campaign(task.id, step);
    }
    bidder.answer(task, 1, null, step);
    this.#reevaluateSameKey(task.id, step);
  }

  /**
   * Handles a task record from its submitter, from gossip (`from` is null) or from sync. Stores the record, opens a
   * seat if this peer is an elector, and bids.
   */
  onRecord(from: PeerId | null, task: Task, step: Step): void {
    const { config, catalogue, registers } = this.#deps;
    const { seats, generations, bidder } = this.#listeners;
    if (catalogue.isPruned(task.id)) return from === null ? undefined : catalogue.tombstones.send(from, task.id, step);
    // An old task may have ended and been pruned here. A peer that returns with its record must not restart it.
    const isRefused = isOld(task, step, config.timing) || catalogue.open.isOverLimit(task.body.submitter);
    const isExpected = catalogue.get(task.id) !== undefined || generations.moves.awaitsRecord(task.id);
    if (isRefused && !isExpected) {
      this.#lastRefused = task;
      return;
    }
    const isNew = catalogue.add(task, step);
    if (registers.open(task, step)) seats.open(task, step.monoMs);
    if (from !== null && task.body.electorate.includes(config.self)) step.send(from, { type: 'stored', task: task.id });
    const isOpen = catalogue.get(task.id)?.state.phase.name === 'open';
    if (!bidder.hasAnswered(task.id) && isOpen) bidder.answer(task, 1, null, step);
    if (!isNew) return;
    seats.scheduleTurn(task.id, step);
    this.#reevaluateSameKey(task.id, step);
  }

  /**
   * Handles a commit notice, which omits the state because this elector has accepted it. Requests the full summary if
   * that accept was lost.
   */
  onCommitted(from: PeerId, { type: _, ...summaryWithoutState }: MessageOf<'committed'>, step: Step): void {
    const { task, version } = summaryWithoutState;
    const accepted = this.#deps.registers.current(task)?.acceptor.accepted ?? null;
    if (accepted === null || !isSameVersion(accepted.valueVersion, version))
      return step.send(from, { type: 'need-summary', task });
    this.onSummary(from, { ...summaryWithoutState, state: accepted.value }, step);
  }

  onSummary(from: PeerId, summary: Summary, step: Step): void {
    const { task } = summary;
    const { catalogue } = this.#deps;
    const { generations, leaders, worker, bidder } = this.#listeners;
    if (catalogue.get(task) === undefined) return this.#onUnknownTask(from, summary, step);
    const activeRegister = generations.activeRegister(task);
    if (!catalogue.applySummary(summary, step)) return;
    generations.onTaskUpdated(task, activeRegister, step);
    leaders.onTaskUpdated(task, step);
    worker.onTaskUpdate(task, step);
    if (summary.state.phase.name !== 'open') bidder.onSettled(task);
    this.#reevaluateSameKey(task, step);
    bidder.scheduleBids(step);
  }

  #onUnknownTask(from: PeerId, summary: Summary, step: Step): void {
    const { catalogue } = this.#deps;
    const tombstone = this.#tombstoneFromSummary(summary);
    if (tombstone !== null) return this.#listeners.pruning.onTombstone(tombstone, step);
    if (this.#lastRefused?.id !== summary.task) catalogue.requestRecord(from, summary.task, step);
  }

  /**
   * Returns a tombstone for a task that this peer has pruned or refused, or null. For a pruned task, the end of another
   * fork may win. For a refused task, the sender's clock is behind, and the sender stops resending once this peer knows
   * the end.
   */
  #tombstoneFromSummary({ task, state, version }: Summary): Tombstone | null {
    const stamp = stampOf(state, version);
    const existing = this.#deps.catalogue.tombstones.get(task);
    if (existing !== undefined)
      return compareStamps(stamp, existing.stamp) > 0 ? buildTombstone(existing, state, stamp) : null;
    return this.#lastRefused?.id === task ? tombstoneOf(this.#lastRefused, state, stamp) : null;
  }

  /** Re-evaluates the open tasks with the same key, because an update can make one of them a duplicate. */
  #reevaluateSameKey(task: TaskId, step: Step): void {
    const { catalogue } = this.#deps;
    const entry = catalogue.get(task);
    if (entry === undefined) return;
    for (const sibling of catalogue.withKey(entry.task.body.key)) {
      if (isTerminal(sibling.state)) continue;
      this.#listeners.seats.scheduleTurn(sibling.task.id, step);
      this.#listeners.leaders.reevaluate(sibling.task.id, step);
    }
  }
}

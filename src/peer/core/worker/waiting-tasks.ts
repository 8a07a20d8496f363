import { majorityOf } from '../../../election/majority.ts';
import type { QueuedTask } from '../../../election/placement/queue.ts';
import { isMovedWork } from '../../../election/placement/work-moves.ts';
import { isReplyToWork } from '../../../protocol/conversation/replies.ts';
import { activePhase, isTerminal, priorityOf } from '../../../protocol/state.ts';
import type { Timing } from '../../../protocol/timing.ts';
import type { MonoMs, TaskId } from '../../../protocol/values/ids.ts';
import type { Membership } from '../mesh/membership.ts';
import type { OrphanQueries } from '../step/claim-events.ts';
import type { Step } from '../step/step.ts';
import { isAbandoned } from '../tasks/age.ts';
import type { Catalogue, CatalogueEntry } from '../tasks/catalogue.ts';

export interface WaitingTask extends QueuedTask {
  readonly id: TaskId;
  readonly entry: CatalogueEntry;
  /** Set if the task has no majority. It keeps its place in the queue, and is taken over when its turn comes (O1). */
  readonly needsTakeover?: true;
}

export function toWaitingTask(entry: CatalogueEntry): WaitingTask {
  const { task, state } = entry;
  const { createdAt, requires } = task.body;
  return {
    id: task.id,
    entry,
    priority: priorityOf(task.body, state),
    createdAt,
    specialties: requires.specialties,
    isMoved: isMovedWork(task.body, state),
    continuesWork: isReplyToWork(task.body) || task.body.source.type === 'pull',
  };
}

/** The tasks that need a worker, as far as this peer knows, and its bids for them. */
export class WaitingTasks {
  readonly #timing: Timing;
  readonly #catalogue: Catalogue;
  readonly #membership: Membership;
  readonly #orphans: OrphanQueries;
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

  constructor(timing: Timing, catalogue: Catalogue, membership: Membership, orphans: OrphanQueries) {
    this.#timing = timing;
    this.#catalogue = catalogue;
    this.#membership = membership;
    this.#orphans = orphans;
  }

  isEmpty(step: Step): boolean {
    const hasTasks = this.#catalogue.waitingCount > 0 || this.#interruptedTasks.size > 0;
    return !hasTasks && this.#orphans.listStartable(step).length === 0;
  }

  get hasPendingBids(): boolean {
    return this.#pendingBids.size > 0;
  }

  /** Returns the tasks, unsorted. */
  list(step: Step): readonly WaitingTask[] {
    for (const [task, { attempt, since }] of this.#interruptedTasks) {
      const state = this.#catalogue.get(task)?.state;
      const isStale = state === undefined || isTerminal(state) || state.attemptsStarted >= attempt;
      if (isStale || step.monoMs - since >= this.#timing.stallThresholdMs) this.#interruptedTasks.delete(task);
    }
    const interruptedEntries = [...this.#interruptedTasks.keys()].flatMap((id) => {
      const entry = this.#catalogue.get(id);
      return entry === undefined || activePhase(entry.state) === null ? [] : [entry];
    });
    const orphans = new Set(this.#orphans.listStartable(step));
    return [...new Set([...this.#catalogue.waitingTasks(), ...interruptedEntries, ...orphans])]
      .filter((entry) => !isAbandoned(entry, step, this.#timing))
      .map((entry) => ({ ...toWaitingTask(entry), ...(orphans.has(entry) && { needsTakeover: true }) }));
  }

  /** Keeps the task's place in the queue until `attempt` starts. */
  markInterrupted(task: TaskId, attempt: number, step: Step): void {
    this.#interruptedTasks.set(task, { attempt, since: step.monoMs });
  }

  /** Whether the task's electors lack a quorum, or this peer has bid for it in vain for `stallThresholdMs`. */
  isStuck({ id: task, needsTakeover }: WaitingTask, step: Step): boolean {
    if (needsTakeover) return false;
    const electors = this.#catalogue.electorate(task);
    const livePeers = this.#membership.livePeers();
    const lacksQuorum = electors.filter((elector) => livePeers.includes(elector)).length < majorityOf(electors.length);
    return lacksQuorum || step.monoMs - (this.#firstBidAt.get(task) ?? step.monoMs) >= this.#timing.stallThresholdMs;
  }

  hasPendingBid(task: TaskId): boolean {
    return this.#pendingBids.has(task);
  }

  hasBidBefore(task: TaskId): boolean {
    return this.#firstBidAt.has(task);
  }

  recordBid(task: TaskId, step: Step): void {
    this.#pendingBids.set(task, step.monoMs);
    if (!this.#firstBidAt.has(task)) this.#firstBidAt.set(task, step.monoMs);
  }

  expireBids(step: Step): void {
    for (const [task, madeAt] of this.#pendingBids) {
      const isStale = this.#catalogue.get(task)?.state.phase.name !== 'open' && !this.#interruptedTasks.has(task);
      if (isStale || step.monoMs - madeAt >= this.#timing.bidTtlMs) this.#pendingBids.delete(task);
    }
  }

  dropPendingBids(): void {
    this.#pendingBids.clear();
  }

  clearBids(task: TaskId): void {
    this.#pendingBids.delete(task);
    this.#firstBidAt.delete(task);
  }

  remove(task: TaskId): void {
    this.#interruptedTasks.delete(task);
    this.clearBids(task);
  }
}

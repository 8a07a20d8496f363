import type { Task } from '../../../protocol/record.ts';
import type { PeerId, TaskId } from '../../../protocol/values/ids.ts';
import { Limits } from '../../../protocol/values/limits.ts';

/**
 * Tracks the tasks that have not ended, by submitter.
 *
 * A PC may have at most `Limits.openTasks` open tasks, so that a runaway script cannot fill the other peers' disks.
 * Other peers accept twice that number, because they may learn late that some tasks have ended.
 */
export class OpenTasks {
  readonly #maxOpen: number;
  readonly #bySubmitter = new Map<PeerId, Set<TaskId>>();

  constructor(maxOpen: number = Limits.openTasks) {
    this.#maxOpen = maxOpen;
  }

  ids(): readonly TaskId[] {
    return [...this.#bySubmitter.values()].flatMap((ids) => [...ids]);
  }

  setOpen({ id, body: { submitter } }: Task, isOpen: boolean): void {
    const openTaskIds = this.#bySubmitter.get(submitter) ?? new Set();
    if (isOpen) openTaskIds.add(id);
    else openTaskIds.delete(id);
    if (openTaskIds.size > 0) this.#bySubmitter.set(submitter, openTaskIds);
    else this.#bySubmitter.delete(submitter);
  }

  /** Whether the submitter may submit another task. `pendingCount` is the number of its submissions in progress. */
  canAdd(submitter: PeerId, pendingCount: number): boolean {
    return this.#countOf(submitter) + pendingCount < this.#maxOpen;
  }

  /**
   * Whether the submitter has reached the hard limit, which is twice the normal limit. Peers then refuse its new tasks.
   */
  isAtHardLimit(submitter: PeerId): boolean {
    return this.#countOf(submitter) >= 2 * this.#maxOpen;
  }

  submittersAtHardLimit(): readonly PeerId[] {
    return [...this.#bySubmitter.keys()].filter((submitter) => this.isAtHardLimit(submitter));
  }

  #countOf(submitter: PeerId): number {
    return this.#bySubmitter.get(submitter)?.size ?? 0;
  }
}

import type { BlobId, TaskId } from '../../../src/protocol/values/ids.ts';

/** The same number as in the real folder. */
const keptPerTask = 2;

/** The checkpoints on one virtual PC. Only their names are stored. Everything in it counts as synced. */
export class VirtualFolder {
  /** The newest one is last. */
  readonly #blobs = new Map<TaskId, readonly BlobId[]>();

  /** If set, new copies are refused. */
  isFull = false;

  keep(task: TaskId, blob: BlobId, committed?: BlobId): void {
    const others = (this.#blobs.get(task) ?? []).filter((one) => one !== blob);
    const isKept = (one: BlobId, index: number): boolean => one === committed || index > others.length - keptPerTask;
    this.#blobs.set(task, [...others, blob].filter(isKept));
  }

  has(task: TaskId, blob: BlobId): boolean {
    return this.#blobs.get(task)?.includes(blob) ?? false;
  }

  /** Returns true if none is left, but there were some. */
  forget(task: TaskId, except: BlobId | null = null): boolean {
    if (except === null || !this.has(task, except)) return this.#blobs.delete(task);
    this.#blobs.set(task, [except]);
    return false;
  }

  /** Returns the tasks whose checkpoints were removed. */
  sweep(isWanted: (task: TaskId) => boolean): readonly TaskId[] {
    return [...this.#blobs.keys()].filter((task) => !isWanted(task) && this.forget(task));
  }
}

import type { BlobId, PeerId, TaskId } from '../../protocol/values/ids.ts';

/**
 * Storage for checkpoint files. Each file is replicated to the task's electors, from which the next attempt fetches it.
 */
export interface CheckpointFiles {
  /** Takes ownership of the file and stores it under its hash. @throws if it exceeds the checkpoint size limit. */
  store(task: TaskId, file: string): Promise<{ readonly blob: BlobId; readonly bytes: number }>;
  /**
   * Returns the blob's local path. If necessary, first fetches the blob from one of the peers in `holders`.
   * @throws if no holder has the blob.
   */
  fetch(task: TaskId, blob: BlobId, holders: readonly PeerId[], signal: AbortSignal): Promise<string>;
}

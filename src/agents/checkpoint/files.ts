import type { BlobId, PeerId, TaskId } from '../../protocol/values/ids.ts';

/** Storage for checkpoint files. A task's electors store them, and the next attempt fetches them. */
export interface CheckpointFiles {
  /** Takes ownership of the file and stores it under its hash. @throws if it exceeds the checkpoint size limit. */
  store(task: TaskId, file: string): Promise<{ readonly blob: BlobId; readonly bytes: number }>;
  /** Returns the blob's local path, after fetching it from a holder if necessary. @throws if no holder has it. */
  fetch(task: TaskId, blob: BlobId, holders: readonly PeerId[], signal: AbortSignal): Promise<string>;
}

import { majorityOf } from '../../../election/majority.ts';
import type { Checkpoint } from '../../../protocol/checkpoint.ts';
import type { BlobId, PeerId } from '../../../protocol/values/ids.ts';

/** A checkpoint that is being replicated, and its target electors. */
export interface Replication {
  readonly checkpoint: Checkpoint;
  readonly electorate: readonly PeerId[];
}

/**
 * Tracks the replication of one run's checkpoints to the electors. This class does no I/O: when a method returns a
 * `Replication`, the caller must start it.
 *
 *   queued → in flight → saved, once a majority of the electors has the checkpoint
 *
 * Only one checkpoint is in flight at a time. A newer checkpoint replaces the queued one.
 */
export class CheckpointReplicator {
  /** The newest checkpoint that a majority of the electors has. */
  savedCheckpoint: Checkpoint | null = null;
  latestCheckpoint: Checkpoint | null = null;
  #inFlight: Replication | null = null;
  #queuedCheckpoint: Checkpoint | null = null;

  /** Whether a checkpoint is still being copied. */
  get isBusy(): boolean {
    return this.#inFlight !== null;
  }

  /** Whether a majority has the run's latest checkpoint. Also true if the run has made none. */
  get isUpToDate(): boolean {
    return this.savedCheckpoint === this.latestCheckpoint;
  }

  enqueue(checkpoint: Checkpoint, electorate: readonly PeerId[]): Replication | null {
    this.latestCheckpoint = checkpoint;
    this.#queuedCheckpoint = checkpoint;
    return this.#inFlight === null ? this.#startNext(electorate) : null;
  }

  /**
   * Handles a progress report. The checkpoint is saved once a majority of the current electors has it. If the final
   * report lacks a majority, the checkpoint is dropped. Exception: if the electorate has changed meanwhile, the
   * checkpoint is copied again.
   */
  onProgress(
    blob: BlobId,
    holders: readonly PeerId[],
    isFinalReport: boolean,
    electorate: readonly PeerId[],
  ): Replication | null {
    const replication = this.#inFlight;
    if (replication?.checkpoint.blob !== blob) return null;
    const isSaved = holders.filter((peer) => electorate.includes(peer)).length >= majorityOf(electorate.length);
    if (isSaved) this.savedCheckpoint = replication.checkpoint;
    else if (!isFinalReport) return null;
    else if (!isSameElectorate(replication.electorate, electorate)) this.#queuedCheckpoint ??= replication.checkpoint;
    return this.#startNext(electorate);
  }

  /** Moves the queued checkpoint, if there is one, into flight. */
  #startNext(electorate: readonly PeerId[]): Replication | null {
    this.#inFlight = this.#queuedCheckpoint === null ? null : { checkpoint: this.#queuedCheckpoint, electorate };
    this.#queuedCheckpoint = null;
    return this.#inFlight;
  }
}

const isSameElectorate = (a: readonly PeerId[], b: readonly PeerId[]): boolean =>
  a.length === b.length && a.every((peer) => b.includes(peer));

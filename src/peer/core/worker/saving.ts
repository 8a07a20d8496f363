import { majorityOf } from '../../../election/majority.ts';
import type { Checkpoint } from '../../../protocol/checkpoint.ts';
import type { BlobId, PeerId } from '../../../protocol/values/ids.ts';

/** A checkpoint that is being copied, and the electors it is copied to. */
export interface Copying {
  readonly checkpoint: Checkpoint;
  readonly electorate: readonly PeerId[];
}

/**
 * Copies the checkpoints of one run to the electors. The caller starts each copy that a method returns.
 *
 *   offered → copying → saved, once a majority of the electors has it
 *
 * Only one checkpoint is copied at a time. Of those that wait, only the newest is kept.
 */
export class CheckpointReplicator {
  /** The newest checkpoint that a majority of the electors has. */
  saved: Checkpoint | null = null;
  #underWay: Copying | null = null;
  #waiting: Checkpoint | null = null;

  /** Whether a checkpoint is still being copied. */
  get isBusy(): boolean {
    return this.#underWay !== null;
  }

  offer(checkpoint: Checkpoint, electorate: readonly PeerId[]): Copying | null {
    this.#waiting = checkpoint;
    return this.#underWay === null ? this.#next(electorate) : null;
  }

  /**
   * copying → saved, when a majority of the current electors has it. copying → dropped, when the last copy was not
   * enough. If the electorate has changed since, the checkpoint is copied again to the new one.
   */
  onCopies(blob: BlobId, holders: readonly PeerId[], isLast: boolean, electorate: readonly PeerId[]): Copying | null {
    const copying = this.#underWay;
    if (copying?.checkpoint.blob !== blob) return null;
    const isSaved = holders.filter((peer) => electorate.includes(peer)).length >= majorityOf(electorate.length);
    if (isSaved) this.saved = copying.checkpoint;
    else if (!isLast) return null;
    else if (!sameElectors(copying.electorate, electorate)) this.#waiting ??= copying.checkpoint;
    return this.#next(electorate);
  }

  /** waiting → copying. */
  #next(electorate: readonly PeerId[]): Copying | null {
    this.#underWay = this.#waiting === null ? null : { checkpoint: this.#waiting, electorate };
    this.#waiting = null;
    return this.#underWay;
  }
}

const sameElectors = (some: readonly PeerId[], others: readonly PeerId[]): boolean =>
  some.length === others.length && some.every((peer) => others.includes(peer));

import { describe, expect, it } from 'vitest';
import { CheckpointReplicator } from '../../../../src/peer/core/worker/checkpoint-replicator.ts';
import type { Checkpoint } from '../../../../src/protocol/checkpoint.ts';
import { type BlobId, type CommitId, type PeerId, wallMs } from '../../../../src/protocol/values/ids.ts';

const [a, b, c, d] = ['a', 'b', 'c', 'd'] as unknown as readonly [PeerId, PeerId, PeerId, PeerId];
const electorate = [a, b, c];
const commit = 'c'.repeat(40) as CommitId;
const numbered = (number: number): Checkpoint => ({
  blob: `${number}`.repeat(64).slice(0, 64) as BlobId,
  bytes: 1,
  base: commit,
  commit,
  attempt: 1,
  number,
  finished: false,
  session: null,
  at: wallMs(number),
});
const [one, two, three] = [numbered(1), numbered(2), numbered(3)] as const;

describe('the checkpoints of an attempt', () => {
  it('count once a majority of the electors has them, before the last copy is made', () => {
    const saving = new CheckpointReplicator();
    expect(saving.enqueue(one, electorate)).toEqual({ checkpoint: one, electorate });
    expect(saving.onProgress(one.blob, [a], false, electorate)).toBeNull();
    expect([saving.savedCheckpoint, saving.isBusy]).toEqual([null, true]);
    saving.onProgress(one.blob, [a, b], false, electorate);
    expect([saving.savedCheckpoint, saving.isBusy]).toEqual([one, false]);
  });

  it('are copied one at a time, and only the newest waiting one is kept', () => {
    const saving = new CheckpointReplicator();
    saving.enqueue(one, electorate);
    expect([saving.enqueue(two, electorate), saving.enqueue(three, electorate)]).toEqual([null, null]);
    expect(saving.onProgress(one.blob, [a, b], false, electorate)).toEqual({ checkpoint: three, electorate });
    expect(saving.savedCheckpoint).toBe(one);
  });

  it('that only a minority has are dropped, and the last saved one stays valid', () => {
    const saving = new CheckpointReplicator();
    saving.enqueue(one, electorate);
    saving.onProgress(one.blob, [a, b], true, electorate);
    saving.enqueue(two, electorate);
    expect(saving.onProgress(two.blob, [c], true, electorate)).toBeNull();
    expect([saving.savedCheckpoint, saving.isBusy]).toEqual([one, false]);
  });

  it('are copied to the current electors if these have changed in the meantime', () => {
    const saving = new CheckpointReplicator();
    saving.enqueue(one, electorate);
    const moved = [b, c, d];
    expect(saving.onProgress(one.blob, [a, b], true, moved)).toEqual({ checkpoint: one, electorate: moved });
    saving.onProgress(one.blob, [b, d], false, moved);
    expect(saving.savedCheckpoint).toBe(one);
  });

  it('are not affected by answers about another checkpoint', () => {
    const saving = new CheckpointReplicator();
    expect(saving.onProgress(one.blob, electorate, true, electorate)).toBeNull();
    saving.enqueue(two, electorate);
    saving.onProgress(one.blob, electorate, true, electorate);
    expect([saving.savedCheckpoint, saving.isBusy]).toEqual([null, true]);
  });
});

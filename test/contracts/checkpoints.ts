import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { BlobId, TaskId } from '../../src/protocol/values/ids.ts';

/** The checkpoints on one PC: on its disk or in the simulator. */
export interface CheckpointWorld {
  /** Saves a checkpoint that this PC has made. */
  keep(task: TaskId, content: string, committed?: BlobId): Promise<BlobId>;
  /** Saves a copy of another PC's checkpoint. */
  receive(task: TaskId, content: string): Promise<BlobId>;
  has(task: TaskId, blob: BlobId): Promise<boolean>;
  forget(task: TaskId): Promise<void>;
  /** Kills the peer and starts it again while these tasks are open. */
  restart(open: readonly TaskId[]): Promise<void>;
  remove(): Promise<void>;
}

const task = 'a'.repeat(64) as TaskId;
const other = 'b'.repeat(64) as TaskId;

/** What every store of checkpoints must do. The simulator's passes too, so its results apply to the real disk. */
export function checkpointContract(name: string, make: () => Promise<CheckpointWorld>): void {
  describe(`the checkpoint contract: ${name}`, () => {
    let world: CheckpointWorld;
    beforeEach(async () => {
      world = await make();
    });
    afterEach(() => world.remove());

    const kept = async (of: TaskId, blobs: readonly BlobId[]): Promise<readonly boolean[]> =>
      Promise.all(blobs.map((blob) => world.has(of, blob)));

    it('keeps its own checkpoints and received copies, separately for each task', async () => {
      const made = await world.keep(task, 'made');
      const copied = await world.receive(task, 'copied');
      expect(await kept(task, [made, copied])).toEqual([true, true]);
      expect(await kept(other, [made, copied])).toEqual([false, false]);
    });

    it('gives identical content the same id, and keeps it once', async () => {
      const first = await world.keep(task, 'same');
      expect(await world.receive(task, 'same')).toBe(first);
      const second = await world.keep(task, 'second');
      expect(await kept(task, [first, second])).toEqual([true, true]);
    });

    it('keeps the two checkpoints of a task that arrived last', async () => {
      const one = await world.keep(task, '1');
      const two = await world.receive(task, '2');
      await world.receive(task, '1');
      const three = await world.keep(task, '3');
      const elsewhere = await world.keep(other, '4');
      expect(await kept(task, [one, two, three])).toEqual([true, false, true]);
      expect(await kept(other, [elsewhere])).toEqual([true]);
    });

    it('also keeps the checkpoint that the task’s state names, until a newer one is committed', async () => {
      const committed = await world.keep(task, '1');
      const blobs = [committed];
      for (const content of ['2', '3', '4']) blobs.push(await world.keep(task, content, committed));
      expect(await kept(task, blobs)).toEqual([true, false, true, true]);
      await world.keep(task, '5', blobs.at(-1));
      expect(await kept(task, blobs)).toEqual([false, false, false, true]);
    });

    it('keeps the checkpoints of open tasks after a crash, and removes those of ended tasks', async () => {
      const made = await world.keep(task, 'made');
      const stale = await world.receive(other, 'stale');
      await world.restart([task]);
      expect(await world.has(task, made)).toBe(true);
      expect(await world.has(other, stale)).toBe(false);
    });

    it('removes all checkpoints of one task, and no others', async () => {
      const made = await world.keep(task, 'made');
      const left = await world.keep(other, 'left');
      await world.forget(task);
      expect(await world.has(task, made)).toBe(false);
      expect(await world.has(other, left)).toBe(true);
      await world.forget(task);
    });
  });
}

// @module-tag slow

import { expect, onTestFinished, test, vi } from 'vitest';
import { ClaimedWork } from '../../../src/daemon/watching/claimed-work.ts';
import { PartsWorld } from './world.ts';

/** The poller becomes a PC that knows no task, and cannot reach the PC that has started the parts. */
async function changeSides(world: PartsWorld, claimed: ReadonlySet<number | undefined>): Promise<void> {
  onTestFinished(() => void vi.restoreAllMocks());
  await world.startMesh();
  vi.spyOn(ClaimedWork.prototype, 'exists').mockReturnValue(true);
  vi.spyOn(ClaimedWork.prototype, 'findWorker').mockImplementation((_name, numbers) =>
    numbers.some((number) => claimed.has(number)) ? 'desktop' : null,
  );
  await world.poll();
}

test('a part that the other side has started is left to it while its claim lasts', async () => {
  await using world = await PartsWorld.start();
  await world.approve();
  const [claimed, list] = [new Set([2, 3]), world.list];
  await changeSides(world, claimed);
  expect([world.working, world.list]).toEqual([[], list]);
  claimed.delete(3);
  await world.poll();
  expect(world.working).toEqual([3]);
});

test('so is the last agent', async () => {
  await using world = await PartsWorld.start();
  await world.approve();
  for (const issue of [2, 3, 4]) await world.completes(issue);
  const claimed = new Set([1]);
  await changeSides(world, claimed);
  expect(world.working).toEqual([]);
  claimed.clear();
  await world.poll();
  expect(world.parent.current.afterParts).toBe(true);
  expect(world.working).toEqual([1]);
});

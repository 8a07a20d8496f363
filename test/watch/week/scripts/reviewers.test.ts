// @module-tag slow

import { expect, test } from 'vitest';
import type { StoredPull } from '../forge.ts';
import type { WeekWorld } from '../world.ts';
import { playScript, until } from './script.ts';

/** Anna approves before CI has ended, and then asks Bert for a review. */
async function askAfterApproval(world: WeekWorld, approval: 'review' | 'command'): Promise<StoredPull> {
  const { forge, person } = world;
  world.fates.push('passed');
  person.file();
  await until(world, () => forge.pulls.has(2));
  await world.pass(2_000);
  const pull = forge.pulls.get(2) as StoredPull;
  if (approval === 'review') person.review(pull, 'approved');
  else person.sayMerge(pull);
  await world.pass(2_000);
  pull.reviewRequests = [{ name: 'bert', at: forge.now() }];
  await world.settle();
  expect(pull.state).toBe('open');
  expect(forge.writes.join()).toContain('waits for the requested review by `bert`');
  return pull;
}

const settings = { demand: 'review', autoMerge: true, isTokenShared: false } as const;

test('the merge goes on once the request is answered', async () => {
  await playScript(async (world) => {
    const pull = await askAfterApproval(world, 'review');
    pull.reviewRequests = [];
    world.tell('Anna withdraws the request for a review');
    await world.settle();
    expect(pull.state).toBe('merged');
  }, settings);
});

test('only a `/peer merge` after the request passes over a reviewer', async () => {
  await playScript(
    async (world) => {
      const pull = await askAfterApproval(world, 'command');
      world.person.review(pull, 'approved');
      await world.settle();
      expect(pull.state).toBe('open');
      world.person.sayMerge(pull);
      await world.settle();
      expect(pull.state).toBe('merged');
    },
    { ...settings, demand: 'nothing' },
  );
});

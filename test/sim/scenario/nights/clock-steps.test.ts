import { expect, test } from 'vitest';
import { Random } from '../../random.ts';
import { World } from '../../world.ts';
import { stepClockOf } from './clock-steps.ts';

test("a PC's clock is stepped only while the PC is awake", () => {
  const world = new World([{ name: 'wsl' }, { name: 'other' }]);
  const errorMs = (): number => Math.abs(world.wallMs('wsl') - world.wallMs('other'));
  stepClockOf(world, 'wsl', new Random(1));
  world.sleep('wsl');
  world.runFor(40_000);
  expect(errorMs()).toBe(0);
  world.wake('wsl');
  world.runFor(30_000);
  expect(errorMs()).toBeGreaterThanOrEqual(1_000);
});

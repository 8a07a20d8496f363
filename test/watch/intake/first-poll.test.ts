import { expect, test } from 'vitest';
import { WatchedWorld } from './watched-world.ts';

test('a poll counts as complete only after it has stopped the tasks of closed issues', async () => {
  await using world = await WatchedWorld.start();
  world.github.label(1, 'peer', 'anna');
  const evening = world.watcher('alpha');
  await world.clock.pass(60_000);
  evening.close();
  world.github.change('closed', 1, 'anna');

  const openCounts: number[] = [];
  const countOpen = () => [...world.tasks.values()].flat().filter(({ endedAt }) => endedAt === null).length;
  world.onPollConfirmed = () => openCounts.push(countOpen());
  expect(countOpen()).toBe(1);
  const morning = world.watcher('alpha');
  await world.clock.pass(60_000);
  morning.close();
  expect(openCounts[0]).toBe(0);
});

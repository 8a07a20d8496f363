import { expect, test } from 'vitest';
import { issueKey } from '../../../src/protocol/values/task-key.ts';
import { WatchedWorld } from './watched-world.ts';

const [minuteMs, dayMs] = [60_000, 24 * 3_600_000];

test.each(['blocker', 'slot'])('an issue starts after it has waited three weeks for a %s', async (cause) => {
  await using world = await WatchedWorld.start();
  world.watches = world.watches.map((watch) => ({ ...watch, maxOpen: 1 }));
  if (cause === 'blocker') world.github.block(2, [1]);
  else world.takenSlots.add(issueKey({ owner: 'acme', name: 'widgets' }, 1));
  world.github.label(2, 'peer', 'anna');
  const watcher = world.watcher('alpha');
  for (let week = 0; week < 3; week += 1) {
    await world.clock.pass(minuteMs);
    world.clock.jump(7 * dayMs);
  }
  await world.clock.pass(minuteMs);
  expect(world.started).toEqual({});

  world.github.change('closed', 1, 'anna');
  world.takenSlots.clear();
  await world.clock.pass(5 * minuteMs);
  expect(world.started).toEqual({ '#2': 1 });
  watcher.close();
});

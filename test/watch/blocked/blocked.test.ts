import { expect, test } from 'vitest';
import { name, Setup } from '../../forge/github/setup.ts';
import { WatchedWorld } from '../intake/watched-world.ts';
import { reportBlocked } from './report-blocked.ts';

test.each([
  [false, 'waits until #5, Acme/tools#6 and work in a private repository are closed'],
  [true, 'waits until #5, Acme/tools#6 and Acme/secret#7 are closed'],
])(
  'the comment on a blocked issue names private ones only where the repository is private: %s',
  async (isPrivate, text) => {
    const issues = [{ number: 1, title: 'Door' }];
    const others = [{ name: 'tools' }, { name: 'secret', isPrivate: true }];
    await using setup = await Setup.start({ issues, isPrivate }, undefined, Date.now, others);
    const blockers = [name.name, 'tools', 'secret'].map((one, index) => ({
      repository: { ...name, name: one },
      number: 5 + index,
    }));
    await reportBlocked(setup, 1, blockers);
    expect(setup.github.comments(1).map(({ body }) => body)).toEqual([expect.stringContaining(text)]);
  },
);

test.each([
  ['deleted', undefined],
  ['moved', 'acme/tools'],
])('a blocked issue that is %s is dropped, and the next one starts', async (_, to) => {
  const issues = [1, 2, 3].map((number) => ({ number, title: 'Part', blockedBy: number === 3 ? [] : [3] }));
  await using world = await WatchedWorld.start({ issues });
  const watcher = world.watcher('alpha');
  await world.clock.pass(60_000);
  for (const issue of [1, 2]) world.github.label(issue, 'peer', 'anna');
  await world.clock.pass(60_000);
  expect(world.started).toEqual({});
  world.github.removeIssue(1, 'acme/widgets', to);
  world.github.change('closed', 3, 'anna');
  await world.clock.pass(60_000);
  watcher.close();
  expect([world.started, world.told.filter((line) => line.startsWith('alpha:'))]).toEqual([{ '#2': 1 }, []]);
});

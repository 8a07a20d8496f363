// @module-tag slow

import { expect, test } from 'vitest';
import type { WatchKey } from '../../../src/protocol/watching/watch.ts';
import { submitBacklog } from '../../../src/watch/intake/backlog.ts';
import type { Watcher } from '../../../src/watch/intake/watcher.ts';
import { WatchedWorld } from './watched-world.ts';

const range = (count: number): readonly number[] => Array.from({ length: count }, (_, index) => index + 1);
const startWith = (count: number) =>
  WatchedWorld.start({ issues: range(count).map((number) => ({ number, title: `Issue ${number}` })) });
const countStarted = (world: WatchedWorld): number => Object.keys(world.started).length;
const isStopped = (world: WatchedWorld, issue: number): boolean =>
  world.tasks.get(`github:acme/widgets#${issue}`)?.[0]?.endedAt != null;

/** Lets time pass until one poll has run. Returns the number of its requests. */
async function poll({ clock, github }: WatchedWorld, watcher: Watcher): Promise<number> {
  const findPollTime = () => watcher.status('acme/widgets' as WatchKey)?.lastPollAt ?? null;
  const [lastPollAt, requestCount] = [findPollTime(), github.requests.length];
  for (let second = 0; second < 60 && findPollTime() === lastPollAt; second += 1) await clock.pass(1_000);
  return github.requests.length - requestCount;
}

test('while 500 labelled issues are taken in, each poll stays short, and carries out a stop', async () => {
  await using world = await startWith(500);
  const { github } = world;
  const watcher = world.watcher('alpha');
  await poll(world, watcher);
  for (const issue of range(500)) github.label(issue, 'peer', 'anna');
  github.label(500, 'priority: high', 'anna');
  await poll(world, watcher);
  expect(Object.keys(world.started)).toEqual([500, ...range(19)].map((issue) => `#${issue}`));
  github.comment(499, 'anna', '/peer stop');
  for (const issue of range(24)) {
    github.comment(issue, 'anna', '/peer stop');
    expect(await poll(world, watcher)).toBeLessThan(250);
    expect(isStopped(world, issue)).toBe(true);
    // The next hour.
    if (issue === 12) world.clock.jump(3_600_000);
  }
  expect([countStarted(world), world.started['#499']]).toEqual([499, undefined]);
  watcher.close();
});

test('with less than half of the quota, labels wait for the next hour, and comments do not', async () => {
  await using world = await startWith(3);
  const { github } = world;
  const watcher = world.watcher('alpha');
  github.label(1, 'peer', 'anna');
  await poll(world, watcher);
  github.rateLimits.use('mesh-bot', 2_500);
  github.label(2, 'peer', 'anna');
  github.comment(1, 'anna', '/peer stop');
  github.comment(3, 'anna', '/peer');
  await poll(world, watcher);
  expect([isStopped(world, 1), world.started]).toEqual([true, { '#1': 1, '#3': 1 }]);
  await world.clock.pass(3_600_000);
  expect(world.started).toEqual({ '#1': 1, '#2': 1, '#3': 1 });
  watcher.close();
});

test('`--backlog` leaves half of the quota, and the same command later submits the rest', async () => {
  await using world = await startWith(30);
  for (const issue of range(30)) world.github.label(issue, 'peer', 'anna');
  world.watcher('alpha').close();
  world.github.rateLimits.use('mesh-bot', 2_420);
  const [watch = expect.unreachable()] = world.watches;
  const submit = () => submitBacklog(world.server.repository(watch), watch, world.mesh, world.clock.now);
  const { backlog, notes } = await submit();
  expect([backlog.length > 0, notes]).toEqual([true, [expect.stringMatching(/rate limit.*run this command again$/)]]);
  world.clock.jump(3_600_000);
  expect((await submit()).backlog).toHaveLength(30);
  expect(Object.values(world.started)).toEqual(Array(30).fill(1));
});

test('the issues of waiting tasks are read in turns, so a deleted one still ends its task', async () => {
  await using world = await startWith(50);
  const watcher = world.watcher('alpha');
  for (const issue of range(50)) world.github.label(issue, 'peer', 'anna');
  for (const _ of range(4)) await poll(world, watcher);
  for (const issue of [1, 25, 50]) world.github.removeIssue(issue);
  for (const _ of range(4)) await poll(world, watcher);
  expect(range(50).filter((issue) => isStopped(world, issue))).toEqual([1, 25, 50]);
  watcher.close();
});

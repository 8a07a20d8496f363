import { expect, test } from 'vitest';
import { WatchedWorld } from './watched-world.ts';

const minute = 60_000;
const day = 24 * 60 * minute;

/** Issue 1 was labelled and done under the old name. */
async function start(): Promise<WatchedWorld> {
  const world = await WatchedWorld.start();
  const watcher = world.watcher('alpha');
  await world.clock.pass(minute);
  world.github.label(1, 'peer', 'anna');
  await world.clock.pass(minute);
  world.end('github:acme/widgets#1');
  watcher.close();
  expect(world.watches).toMatchObject([{ name: 'widgets', id: world.github.idOf('acme/widgets') }]);
  return world;
}

const done = { 'github:acme/widgets#1': 1 };
const startedIn = (world: WatchedWorld) =>
  Object.fromEntries([...world.tasks].map(([key, tasks]) => [key, tasks.length]));

/** Another repository gets the old name. */
function renameAndReplace({ github }: WatchedWorld): void {
  github.rename('acme/widgets', 'acme/gadgets');
  github.rename('acme/tools', 'acme/widgets');
}

test.each([
  ['while PCs poll it', 0],
  ['while all PCs are off', 3 * day],
])('a repository that is renamed %s stays watched, and nothing is done twice', async (_, offMs) => {
  await using world = await start();
  const watch = () => ['alpha', 'beta'].map((name) => world.watcher(name));
  const before = offMs === 0 ? watch() : [];
  await world.clock.pass(minute);
  world.github.rename('acme/widgets', 'umbrella/gadgets');
  await world.clock.pass(offMs);
  world.github.label(2, 'peer', 'anna', 'labeled', 'umbrella/gadgets');
  const after = offMs === 0 ? [] : watch();
  await world.clock.pass(minute);
  expect(startedIn(world)).toEqual({ ...done, 'github:umbrella/gadgets#2': 1 });
  expect(world.watches).toMatchObject([{ owner: 'umbrella', name: 'gadgets', formerly: 'acme/widgets' }]);
  for (const watcher of [...before, ...after]) watcher.close();
});

test.each([
  ['a third name', 'umbrella/gadgets', ['acme/widgets']],
  ['its first name again', 'acme/widgets', undefined],
])('nothing is done twice after a transfer and %s', async (_, last, earlier) => {
  await using world = await start();
  const watcher = world.watcher('alpha');
  world.github.rename('acme/widgets', 'umbrella/widgets');
  world.github.label(2, 'peer', 'anna', 'labeled', 'umbrella/widgets');
  await world.clock.pass(minute);
  world.end('github:umbrella/widgets#2');
  world.github.rename('umbrella/widgets', last);
  await world.clock.pass(5 * minute);
  expect(startedIn(world)).toEqual({ ...done, 'github:umbrella/widgets#2': 1 });
  expect(world.watches.map((watch) => [watch.formerly, watch.earlier])).toEqual([['umbrella/widgets', earlier]]);
  watcher.close();
});

test('the watch follows a repository in which nothing else happens', async () => {
  await using world = await WatchedWorld.start();
  const watcher = world.watcher('alpha');
  await world.clock.pass(2 * minute);
  world.github.rename('acme/widgets', 'acme/gadgets');
  await world.clock.pass(minute);
  expect(world.watches).toMatchObject([{ name: 'gadgets' }]);
  watcher.close();
});

test('a watch does not follow another repository that gets the old name', async () => {
  await using world = await start();
  renameAndReplace(world);
  world.github.label(3, 'peer', 'acme', 'labeled', 'acme/widgets');
  world.github.label(4, 'peer', 'anna', 'labeled', 'acme/gadgets');
  const watcher = world.watcher('alpha');
  await world.clock.pass(minute);
  expect(startedIn(world)).toEqual({ ...done, 'github:acme/gadgets#4': 1 });
  expect(world.watches).toMatchObject([{ name: 'gadgets' }]);
  watcher.close();
});

test('also if that happens between two polls', async () => {
  await using world = await start();
  const watcher = world.watcher('alpha');
  await world.clock.pass(minute);
  renameAndReplace(world);
  world.github.label(3, 'peer', 'acme', 'labeled', 'acme/widgets');
  world.github.label(4, 'peer', 'anna', 'labeled', 'acme/gadgets');
  await world.clock.pass(minute);
  expect(startedIn(world)).toEqual({ ...done, 'github:acme/gadgets#4': 1 });
  watcher.close();
});

test('work that began before the renaming ends when its issue is closed', async () => {
  await using world = await start();
  const watcher = world.watcher('alpha');
  await world.clock.pass(minute);
  world.github.label(2, 'peer', 'anna');
  await world.clock.pass(minute);
  world.github.rename('acme/widgets', 'acme/gadgets');
  await world.clock.pass(minute);
  expect(world.tasks.get('github:acme/widgets#2')).toMatchObject([{ endedAt: null }]);
  world.github.change('closed', 2, 'anna', 'acme/gadgets');
  await world.clock.pass(minute);
  expect(world.tasks.get('github:acme/widgets#2')).toMatchObject([{ endedAt: expect.any(Number) }]);
  watcher.close();
});

test('a webhook with the new name makes the watcher look, and one of another repository does not', async () => {
  await using world = await start();
  const watcher = world.watcher('alpha');
  await world.clock.pass(minute);
  renameAndReplace(world);
  world.github.label(2, 'peer', 'anna', 'labeled', 'acme/gadgets');
  const deliver = (name: string) =>
    watcher.handleWebhook({ owner: 'acme', name, id: world.github.idOf(`acme/${name}`), issue: 2 });
  expect([deliver('widgets'), deliver('gadgets')]).toEqual([false, true]);
  await world.clock.pass(5_000);
  expect(startedIn(world)).toEqual({ ...done, 'github:acme/gadgets#2': 1 });
  watcher.close();
});

test('a watch whose repository is gone says so, if another one has its name', async () => {
  await using world = await start();
  world.watches = world.watches.map((watch) => ({ ...watch, id: 9_999_999 }));
  const watcher = world.watcher('alpha');
  await world.clock.pass(2 * minute);
  expect(world.told.at(-1)).toBe(
    'alpha: acme/widgets is another repository now, and the watched one is gone: to watch the new one, run `peer watch --repo acme/widgets`',
  );
  watcher.close();
});

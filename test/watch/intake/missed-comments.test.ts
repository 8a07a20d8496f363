import { expect, test } from 'vitest';
import { WatchedWorld } from './watched-world.ts';

const pollMs = 30_000;

/** Issue 1 is at work. Then the feed shows a stop, which the issue's own list lacks until `restore` is called. */
async function startWithMissedStop(world: WatchedWorld) {
  const { github, clock } = world;
  github.label(1, 'peer', 'anna');
  await clock.pass(2 * pollMs);
  github.comment(1, 'anna', '/peer stop');
  const { comments = [] } = github.issues().find(({ number }) => number === 1) ?? {};
  const hideStop = (isDeleted: boolean) =>
    github.plan('issues/list-comments', {
      type: 'first',
      run() {
        const hidden = comments.splice(
          comments.findIndex(({ body }) => body === '/peer stop'),
          1,
        );
        return async () => void comments.push(...(isDeleted ? [] : hidden));
      },
    });
  const isStopped = () => world.tasks.get('github:acme/widgets#1')?.[0]?.endedAt !== null;
  return { hideStop, isStopped };
}

test.each([
  ['that one list lacks is carried out', false],
  ['that was deleted is not', true],
])('a stop %s', async (_, isDeleted) => {
  await using world = await WatchedWorld.start();
  const watcher = world.watcher('alpha');
  const { hideStop, isStopped } = await startWithMissedStop(world);
  hideStop(isDeleted);
  await world.clock.pass(pollMs);
  expect(isStopped()).toBe(!isDeleted);
  await world.clock.pass(3 * pollMs);
  expect(isStopped()).toBe(!isDeleted);
  // A 404 is repeated once.
  const reads = world.github.requests.filter(({ operation }) => operation === 'issues/get-comment');
  expect(reads).toHaveLength(isDeleted ? 2 : 1);
  watcher.close();
});

test('a stop that the forge cannot confirm waits, and delays no other command', async () => {
  await using world = await WatchedWorld.start();
  const watcher = world.watcher('alpha');
  const { hideStop, isStopped } = await startWithMissedStop(world);
  hideStop(false);
  world.github.plan('issues/get-comment', { type: 'answer', status: 502, message: 'Bad Gateway' });
  world.github.label(2, 'peer', 'anna');
  await world.clock.pass(pollMs);
  expect([isStopped(), world.started]).toEqual([false, { '#1': 1, '#2': 1 }]);
  await world.clock.pass(pollMs);
  expect(isStopped()).toBe(true);
  watcher.close();
});

test('an approval that comes during a slow poll is left to the PC out of reach that has made the plan', async () => {
  await using world = await WatchedWorld.start();
  world.github.label(1, 'peer:plan', 'anna');
  world.onPollConfirmed = () => {
    if (world.remoteWorker !== null) return;
    world.remoteWorker = 'desktop';
    world.github.comment(1, 'anna', '/peer approve');
  };
  const watcher = world.watcher('laptop');
  await world.clock.pass(60_000);
  watcher.close();
  expect(world.github.comments(1).map(({ body }) => body)).toEqual(['/peer approve']);
  expect(world.started).toEqual({});
});

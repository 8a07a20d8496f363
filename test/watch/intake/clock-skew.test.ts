import { describe, expect, test } from 'vitest';
import { progressMarker } from '../../../src/forge/text/marker.ts';
import { WatchedWorld } from './watched-world.ts';

const minute = 60_000;

const noticesOn = (world: WatchedWorld, issue: number): readonly string[] =>
  world.github.comments(issue).flatMap(({ body }) => (body.includes('clock') ? body : []));

describe.each([120 * minute, -120 * minute])("a poller whose clock is %i ms ahead of the forge's", (aheadMs) => {
  test('acts on nothing, says so once where a writer has asked, and catches up when the clocks agree', async () => {
    await using world = await WatchedWorld.start();
    const { github, clock } = world;
    const watcher = world.watcher('alpha');
    github.label(1, 'peer', 'anna');
    await clock.pass(2 * minute);
    world.aheadMs = aheadMs;
    github.comment(1, 'anna', '/peer stop');
    github.label(2, 'peer', 'anna');
    github.comment(3, 'stranger', '/peer');
    github.comment(4, 'anna', 'Just a remark.');
    await clock.pass(minute);
    github.comment(2, 'anna', '/peer please');
    await clock.pass(10 * minute);
    const findEnd = () => world.tasks.get('github:acme/widgets#1')?.[0]?.endedAt;
    expect([world.started, findEnd(), world.polls.get('alpha')]).toEqual([{ '#1': 1 }, null, []]);
    expect([1, 2, 3, 4].map((issue) => noticesOn(world, issue).length)).toEqual([1, 1, 0, 0]);
    expect(noticesOn(world, 1)[0]).toMatch(/2 hours (ahead of|behind) GitHub's \(.* UTC on the PC, .* UTC on GitHub\)/);

    world.aheadMs = 0;
    await clock.pass(30_000);
    expect([world.started, findEnd()]).toEqual([{ '#1': 1, '#2': 1 }, clock.now()]);
    watcher.close();
  });

  test('tells of a request from before its start, once in all, and of none that was handled', async () => {
    await using world = await WatchedWorld.start();
    const { github, clock } = world;
    for (const issue of [1, 2]) github.label(issue, 'peer', 'anna');
    await clock.pass(minute);
    github.comment(1, 'mesh-bot', `${progressMarker}\nDone.`);
    world.aheadMs = aheadMs;
    for (const _ of ['start', 'restart']) {
      await clock.pass(10 * minute);
      const watcher = world.watcher('alpha');
      await clock.pass(2 * minute);
      watcher.close();
    }
    expect([1, 2].map((issue) => noticesOn(world, issue).length)).toEqual([0, 1]);
  });

  test('says so again if the clocks have agreed in between, however briefly', async () => {
    await using world = await WatchedWorld.start();
    const { github, clock } = world;
    world.aheadMs = aheadMs;
    const watcher = world.watcher('alpha');
    github.label(1, 'peer', 'anna');
    await clock.pass(31_000);
    world.aheadMs = 0;
    await clock.pass(30_000);
    github.comment(1, 'mesh-bot', `${progressMarker}\nAt work.`);
    world.aheadMs = aheadMs;
    github.comment(1, 'anna', '/peer stop');
    await clock.pass(2 * minute);
    expect(noticesOn(world, 1)).toHaveLength(2);
    watcher.close();
  });

  test('leaves the requests to another PC that polls', async () => {
    await using world = await WatchedWorld.start();
    Object.assign(world, { aheadMs, poller: { name: 'beta' } });
    const watcher = world.watcher('alpha', () => false);
    world.github.label(1, 'peer', 'anna');
    await world.clock.pass(2 * minute);
    expect([world.started, noticesOn(world, 1)]).toEqual([{}, []]);
    watcher.close();
  });
});

test('a difference of four minutes changes nothing', async () => {
  await using world = await WatchedWorld.start();
  world.aheadMs = 4 * minute;
  const watcher = world.watcher('alpha');
  world.github.label(1, 'peer', 'anna');
  await world.clock.pass(minute);
  expect(world.started).toEqual({ '#1': 1 });
  watcher.close();
});

// @module-tag slow

import { describe, expect, test } from 'vitest';
import { answerMarker, progressMarker } from '../../../src/forge/text/marker.ts';
import type { TaskId } from '../../../src/protocol/values/ids.ts';
import { watchKeyOf } from '../../../src/protocol/watching/watch.ts';
import { WatchedWorld } from './watched-world.ts';

const minute = 60_000;
const hour = 60 * minute;

test('polling ten repositories uses less than 1 % of GitHub’s limit in a quiet hour', async () => {
  const others = Array.from({ length: 9 }, (_, index) => `tool-${index}`);
  await using world = await WatchedWorld.start({}, others);
  const [watch] = world.watches;
  if (watch === undefined) throw new Error('nothing is watched');
  world.watches = [watch, ...others.map((name) => ({ ...watch, name }))];
  for (const name of ['widgets', ...others]) world.github.comment(1, 'acme', 'Nice.', `acme/${name}`);
  const watcher = world.watcher('alpha');
  await world.clock.pass(minute);
  const { charged } = world.github.rateLimits;
  const asked = world.github.requests.length;
  await world.clock.pass(hour / 6);
  expect(world.github.requests.length - asked).toBe(10 * 2 * 20);
  // That is, nothing after the start.
  expect([charged, world.github.rateLimits.charged - charged]).toEqual([60, 0]);
  watcher.close();
});

describe('after the mesh has written a comment', () => {
  async function active() {
    const world = await WatchedWorld.start();
    world.github.comment(1, 'mesh-bot', `${progressMarker}\nI have a question.`);
    const watcher = world.watcher('alpha');
    await world.clock.pass(minute);
    const requestsIn = async (ms: number): Promise<number> => {
      const before = world.github.requests.length;
      await world.clock.pass(ms);
      return world.github.requests.length - before;
    };
    return { world, watcher, requestsIn, [Symbol.asyncDispose]: () => world[Symbol.asyncDispose]() };
  }

  test('it polls every 5 s for ten minutes, and an idle hour then costs two requests every 30 s', async () => {
    await using scene = await active();
    const { world, requestsIn } = scene;
    world.github.comment(1, 'anna', '/peer the left one');
    await world.clock.pass(5_000);
    expect(world.started).toEqual({ '#1': 1 });
    world.end('github:acme/widgets#1');
    // The mesh's reaction changes the list of comments, and a changed list costs an access check of two requests.
    expect(await requestsIn(9 * minute - 5_000)).toBe(2 * 107 + 2);
    expect(await requestsIn(hour)).toBe(2 * 120);
  });

  test('it polls no faster while half of the quota is used', async () => {
    await using scene = await active();
    scene.world.github.rateLimits.use('mesh-bot', 2_500);
    await scene.world.clock.pass(5_000);
    expect(await scene.requestsIn(minute)).toBe(2 * 2);
  });

  test('a webhook starts a poll at once, and a flood of them one poll every 2 s', async () => {
    await using scene = await active();
    const counts: number[] = [];
    const id = scene.world.github.idOf('acme/widgets');
    while (counts.length < 6) {
      scene.watcher.handleWebhook({ owner: 'acme', name: 'widgets', id, issue: null });
      counts.push(await scene.requestsIn(500));
    }
    expect(counts).toEqual([2, 0, 0, 0, 2, 0]);
  });
});

test('the end of a task starts the fast polls, without waiting for a slow one', async () => {
  await using world = await WatchedWorld.start();
  const watcher = world.watcher('alpha');
  await world.clock.pass(minute);
  watcher.noteTaskEnd(watchKeyOf({ owner: 'acme', name: 'widgets' }), world.clock.now());
  world.github.comment(1, 'anna', '/peer');
  await world.clock.pass(5_000);
  expect(world.started).toEqual({ '#1': 1 });
  watcher.close();
});

test('the end of a follow-up starts one poll within 2 s, however often it is reported', async () => {
  await using world = await WatchedWorld.start();
  const watcher = world.watcher('alpha');
  await world.clock.pass(minute + 1_000);
  const endedAt = world.clock.now();
  for (const issue of [1, 2]) {
    world.github.comment(issue, 'anna', '/peer');
    watcher.noteStepEnd(watchKeyOf({ owner: 'acme', name: 'widgets' }), 'step' as TaskId, endedAt);
    await world.clock.pass(2_000);
    expect(world.started).toEqual({ '#1': 1 });
  }
  watcher.close();
});

test('a label and a comment start work within 30 s and only once, and get a reaction', async () => {
  await using world = await WatchedWorld.start();
  const watcher = world.watcher('alpha');
  await world.clock.pass(minute);
  world.github.label(1, 'peer', 'anna');
  world.github.comment(2, 'anna', '/peer');
  world.github.comment(3, 'eve', '/peer');
  await world.clock.pass(minute / 2);
  expect(world.started).toEqual({ '#1': 1, '#2': 1 });
  expect(world.github.reactions().toSorted()).toEqual([
    'confused on a comment on #3 by mesh-bot',
    'eyes on #1 by mesh-bot',
    'eyes on a comment on #2 by mesh-bot',
  ]);
  world.end('github:acme/widgets#1');
  world.end('github:acme/widgets#2');
  await world.clock.pass(hour);
  expect(world.started).toEqual({ '#1': 1, '#2': 1 });
  watcher.close();
});

test('a label or a comment starts nothing again after a restart, although the mesh has forgotten its task', async () => {
  await using world = await WatchedWorld.start();
  await world.clock.pass(minute);
  world.github.label(1, 'peer', 'anna');
  world.github.comment(2, 'anna', '/peer');
  world.forgottenUntil = world.clock.now();
  await world.clock.pass(2 * hour);
  world.github.label(3, 'peer', 'anna');
  const watcher = world.watcher('alpha');
  await world.clock.pass(minute);
  expect(world.started).toEqual({ '#3': 1 });
  watcher.close();
});

test('while too many tasks are open, issues wait, unless somebody takes the label off again', async () => {
  await using world = await WatchedWorld.start();
  const watcher = world.watcher('alpha');
  await world.clock.pass(minute);
  world.isFull = true;
  for (const issue of [1, 3]) world.github.label(issue, 'peer', 'anna');
  world.github.comment(2, 'anna', '/peer');
  await world.clock.pass(minute);
  const asked = world.github.requests.length;
  world.github.label(3, 'peer', 'anna', 'unlabeled');
  await world.clock.pass(hour / 6);
  // Two for each look, as when nothing waits, and now and then one about Anna's rights.
  expect(world.github.requests.length - asked).toBeLessThan(2.5 * 20);
  expect([world.started, world.github.reactions()]).toEqual([{}, []]);
  world.isFull = false;
  await world.clock.pass(minute / 2);
  expect(world.started).toEqual({ '#1': 1, '#2': 1 });
  watcher.close();
});

test('a label that is removed in the same second starts nothing', async () => {
  await using world = await WatchedWorld.start();
  const watcher = world.watcher('alpha');
  await world.clock.pass(minute);
  world.github.label(1, 'peer', 'anna');
  world.github.label(1, 'peer', 'anna', 'unlabeled');
  await world.clock.pass(minute);
  expect(world.started).toEqual({});
  watcher.close();
});

test('a label from before the weekend is found behind hundreds of newer events', async () => {
  await using world = await WatchedWorld.start();
  const before = world.watcher('alpha');
  await world.clock.pass(minute);
  before.close();
  world.github.label(1, 'peer', 'anna');
  for (let count = 0; count < 130; count += 1) {
    await world.clock.pass(20 * minute);
    world.github.label(2, 'noise', 'anna', count % 2 === 0 ? 'labeled' : 'unlabeled');
    world.github.comment(3, 'anna', `${count}`);
  }
  const after = world.watcher('alpha');
  await world.clock.pass(minute);
  expect(world.started).toEqual({ '#1': 1 });
  after.close();
});

test('another PC takes over within 10 s, and no event is missed or handled twice', async () => {
  await using world = await WatchedWorld.start();
  let poller = 'alpha';
  const alpha = world.watcher('alpha', () => poller === 'alpha');
  const beta = world.watcher('beta', () => poller === 'beta');
  await world.clock.pass(minute);
  world.github.label(1, 'peer', 'anna');
  await world.clock.pass(minute);
  world.github.label(2, 'peer', 'anna');
  alpha.close();
  poller = 'beta';
  beta.refresh();
  await world.clock.pass(10_000);
  expect(world.told).toEqual(['alpha took #1', 'beta took #2']);
  beta.close();
});

test('a webhook starts work on a PC that does not poll, unless the repository is left to a newer program', async () => {
  await using world = await WatchedWorld.start();
  const watcher = world.watcher('alpha', () => false);
  await world.clock.pass(minute);
  const hook = async (issue: number): Promise<boolean> => {
    world.github.label(issue, 'peer', 'anna');
    const isWatched = watcher.handleWebhook({
      owner: 'acme',
      name: 'widgets',
      id: world.github.idOf('acme/widgets'),
      issue,
    });
    await world.clock.pass(5_000);
    return isWatched;
  };
  expect(await hook(1)).toBe(true);
  world.isLeft = true;
  expect(await hook(2)).toBe(false);
  expect(world.started).toEqual({ '#1': 1 });
  watcher.close();
});

test('a PC that may not see who has write access leaves polling to other PCs', async () => {
  await using world = await WatchedWorld.start();
  const watcher = world.watcher('alpha', () => true, 'reader');
  await world.clock.pass(minute);
  expect(world.polls.get('alpha')).toBeUndefined();
  expect(world.told).toEqual([expect.stringMatching(/^alpha: this PC's GitHub login may not write to acme\/widgets/)]);
  watcher.close();
});

test('an event is handled later if GitHub fails to answer', async () => {
  await using world = await WatchedWorld.start();
  const watcher = world.watcher('alpha');
  await world.clock.pass(minute);
  world.github.label(1, 'peer', 'anna');
  world.github.label(2, 'peer', 'anna');
  world.github.plan('repos/get-collaborator-permission-level', { type: 'answer', status: 502 });
  await world.clock.pass(minute / 2);
  expect(world.started).toEqual({});
  await world.clock.pass(minute / 2);
  expect(world.started).toEqual({ '#1': 1, '#2': 1 });
  watcher.close();
});

test('polling pauses to leave 40 % of the API quota to the user', async () => {
  await using world = await WatchedWorld.start();
  const watcher = world.watcher('alpha');
  await world.clock.pass(minute);
  world.github.rateLimits.use('mesh-bot', 3_000);
  await world.clock.pass(minute);
  const before = world.github.requests.length;
  await world.clock.pass(30 * minute);
  expect(world.github.requests).toHaveLength(before);
  expect(world.told.at(-1)).toMatch(
    /^alpha: the mesh leaves the rest of GitHub’s rate limit for your own use: polling resumes at /,
  );
  world.github.label(1, 'peer', 'anna');
  await world.clock.pass(40 * minute);
  expect(world.told.slice(-2)).toEqual(['alpha: polls again', 'alpha took #1']);
  watcher.close();
});

test('polling goes on if other tools have used the quota of GraphQL, which is a separate one', async () => {
  await using world = await WatchedWorld.start();
  const watcher = world.watcher('alpha');
  await world.clock.pass(minute);
  world.github.graphqlLimits.use('mesh-bot', 3_500);
  world.github.label(1, 'peer', 'anna');
  await world.clock.pass(minute);
  world.github.label(2, 'peer', 'anna');
  await world.clock.pass(minute);
  expect(world.started).toEqual({ '#1': 1, '#2': 1 });
  expect(world.server.quota?.latestRateLimit?.remaining).toBeGreaterThan(4_000);
  watcher.close();
});

test.each([
  ['closed', (world: WatchedWorld) => world.github.change('closed', 1, 'eve')],
  ['made a discussion', (world: WatchedWorld) => world.github.change('converted_to_discussion', 1, 'anna')],
  ['deleted', (world: WatchedWorld) => world.github.removeIssue(1)],
  ['moved to another repository', (world: WatchedWorld) => world.github.removeIssue(1, 'acme/widgets', 'acme/tools')],
])('the work on an issue ends within 30 s when it is %s, and reopening starts nothing', async (how, end) => {
  await using world = await WatchedWorld.start();
  const watcher = world.watcher('alpha');
  await world.clock.pass(minute);
  world.github.label(1, 'peer', 'anna');
  await world.clock.pass(minute);
  world.github.change('locked', 1, 'anna');
  await world.clock.pass(minute);
  expect(world.tasks.get('github:acme/widgets#1')).toMatchObject([{ endedAt: null }]);
  end(world);
  await world.clock.pass(minute / 2);
  expect(world.tasks.get('github:acme/widgets#1')).toMatchObject([{ endedAt: expect.any(Number) }]);
  if (how === 'closed') world.github.change('reopened', 1, 'anna');
  const other = world.watcher('alpha');
  await world.clock.pass(minute);
  expect(world.started).toEqual({ '#1': 1 });
  watcher.close();
  other.close();
});

describe('a labelled issue that others block', () => {
  /** Issue 1 waits for the issues 2 and 3. */
  async function waiting(): Promise<WatchedWorld> {
    const world = await WatchedWorld.start();
    world.github.block(1, [2, 3]);
    const watcher = world.watcher('alpha');
    await world.clock.pass(minute);
    world.github.label(1, 'peer', 'anna');
    await world.clock.pass(minute);
    watcher.close();
    expect(world.started).toEqual({});
    expect(said(world)).toEqual([expect.stringContaining('waits until #2 and #3 are closed')]);
    return world;
  }
  const said = ({ github }: WatchedWorld) => github.comments(1).map(({ body }) => body);

  test.each([
    ['after a minute', minute],
    ['after a month in which all PCs were off', 30 * 24 * hour],
  ])('starts without a new label when the last of them is closed, %s', async (_, ms) => {
    await using world = await waiting();
    await world.clock.pass(ms);
    const watcher = world.watcher('beta');
    world.github.change('closed', 2, 'anna');
    await world.clock.pass(minute);
    expect([world.started, said(world)]).toEqual([{}, [expect.stringContaining('waits until #3 is closed')]]);
    const { charged } = world.github.rateLimits;
    await world.clock.pass(hour / 2);
    expect(world.github.rateLimits.charged - charged).toBeLessThan(5);
    world.github.change('closed', 3, 'anna');
    await world.clock.pass(minute / 2);
    expect(world.started).toEqual({ '#1': 1 });
    await world.clock.pass(minute);
    world.end('github:acme/widgets#1');
    await world.clock.pass(hour);
    expect(world.started).toEqual({ '#1': 1 });
    watcher.close();
  });

  test('starts as soon as a webhook says that the last of them is closed', async () => {
    await using world = await waiting();
    const watcher = world.watcher('beta', () => false);
    await world.clock.pass(minute);
    for (const issue of [2, 3]) world.github.change('closed', issue, 'anna');
    watcher.handleWebhook({ owner: 'acme', name: 'widgets', id: world.github.idOf('acme/widgets'), issue: 3 });
    await world.clock.pass(5_000);
    expect(world.started).toEqual({ '#1': 1 });
    watcher.close();
  });

  test.each([
    ['starts when nothing blocks it any more', (world: WatchedWorld) => world.github.block(1, []), { '#1': 1 }],
    ['starts at once on `/peer`', (world: WatchedWorld) => void world.github.comment(1, 'anna', '/peer'), { '#1': 1 }],
    ['is given up on `/peer stop`', (world: WatchedWorld) => void world.github.comment(1, 'anna', '/peer stop'), {}],
    ['is given up without the label', (world: WatchedWorld) => world.github.label(1, 'peer', 'anna', 'unlabeled'), {}],
    ['is given up when it is closed', (world: WatchedWorld) => world.github.change('closed', 1, 'anna'), {}],
  ])('%s', async (_, act, started) => {
    await using world = await waiting();
    const watcher = world.watcher('beta');
    await world.clock.pass(minute);
    act(world);
    await world.clock.pass(minute);
    expect(world.started).toEqual(started);
    world.github.change('closed', 2, 'anna');
    world.github.change('closed', 3, 'anna');
    await world.clock.pass(minute);
    expect(world.started).toEqual(started);
    if (Object.keys(started).length === 0) expect(said(world)[0]).toContain('is not working on this issue');
    watcher.close();
  });

  test.each([
    ['waits while a person’s pull request solves it', 'anna-fix', false],
    ['starts if that pull request is the mesh’s own', 'peer/issue-1-0a1b2c3d', true],
  ])('%s', async (_, head, isStarted) => {
    await using world = await WatchedWorld.start();
    const pull = world.openPull(head, 'Fixes #1');
    const watcher = world.watcher('alpha');
    await world.clock.pass(minute);
    world.github.label(1, 'peer', 'anna');
    await world.clock.pass(minute);
    expect(world.started).toEqual(isStarted ? { '#1': 1 } : {});
    if (!isStarted) expect(said(world)).toEqual([expect.stringContaining(`waits until #${pull} is closed`)]);
    world.github.closePull(pull);
    await world.clock.pass(15 * minute);
    expect(world.started).toEqual({ '#1': 1 });
    watcher.close();
  });

  test('starts if a person’s pull request was merged without solving it', async () => {
    await using world = await WatchedWorld.start();
    world.github.mergePull(world.openPull('anna-fix', 'Fixes #1'));
    world.github.change('reopened', 1, 'anna');
    const watcher = world.watcher('alpha');
    await world.clock.pass(minute);
    world.github.label(1, 'peer', 'anna');
    await world.clock.pass(minute);
    expect(world.started).toEqual({ '#1': 1 });
    watcher.close();
  });

  test('does not start because a stranger says that it waits', async () => {
    await using world = await WatchedWorld.start();
    world.github.label(1, 'peer', 'anna');
    const [body = ''] = await waiting().then(async (other) => {
      await using _ = other;
      return said(other);
    });
    world.github.comment(1, 'eve', body);
    await world.clock.pass(minute);
    world.watches = world.watches.map((watch) => ({ ...watch, since: world.clock.now() }));
    const watcher = world.watcher('alpha');
    await world.clock.pass(minute);
    expect(world.started).toEqual({});
    watcher.close();
  });
});

test('an answer is written once, and the mesh does not take it for a command', async () => {
  await using world = await WatchedWorld.start();
  const first = world.watcher('alpha');
  await world.clock.pass(minute);
  const id = world.github.comment(1, 'anna', '`/peer`');
  await world.clock.pass(minute);
  first.close();
  const second = world.watcher('beta');
  await world.clock.pass(minute);
  second.close();
  const said = world.github.comments(1).map(({ body }) => body);
  expect(said).toEqual(['`/peer`', expect.stringContaining('start a paragraph with')]);
  expect(said[1]).toContain(answerMarker(id));
  expect([world.started, world.github.violations()]).toEqual([{}, []]);
});

test('a request that is deleted while it waits for a free place starts nothing', async () => {
  await using world = await WatchedWorld.start();
  const watcher = world.watcher('alpha');
  await world.clock.pass(minute);
  world.isFull = true;
  const id = world.github.comment(1, 'anna', '/peer');
  await world.clock.pass(minute);
  world.github.removeComment(id);
  world.isFull = false;
  await world.clock.pass(minute);
  expect(world.started).toEqual({});
  watcher.close();
});

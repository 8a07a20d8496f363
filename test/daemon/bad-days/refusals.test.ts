// @module-tag slow

import { describe, expect, test } from 'vitest';
import type { FakeGitHub } from '../../support/fake-github/server.ts';
import { WatchedWorld } from '../../watch/intake/watched-world.ts';
import { startWithPull } from '../watching/open-pull.ts';

const minute = 60_000;

/** Refuses this operation until the test calls `clearPlans`. */
function refuseAlways(github: FakeGitHub, operation: string, status: 401 | 403 | 404): void {
  for (let count = 0; count < 100; count += 1) github.refuse(operation, status);
}

async function startWatching() {
  const world = await WatchedWorld.start();
  world.watcher('alpha');
  await world.clock.pass(minute);
  const isAtWork = (issue: number): boolean => world.tasks.get(`github:acme/widgets#${issue}`)?.[0]?.endedAt === null;
  return Object.assign(world, { isAtWork });
}

describe('an issue at work', () => {
  test.each([
    [45_000, true],
    [2 * minute, false],
  ])('for which GitHub answers 404 for %i ms goes on: %s', async (ms, goesOn) => {
    await using world = await startWatching();
    world.github.label(1, 'peer', 'anna');
    await world.clock.pass(minute);
    refuseAlways(world.github, 'issues/get', 404);
    await world.clock.pass(ms);
    world.github.clearPlans();
    await world.clock.pass(minute);
    expect(world.isAtWork(1)).toBe(goesOn);
  });

  test('is not given up after two bursts of 404s with an answer between them', async () => {
    await using world = await startWatching();
    world.github.label(1, 'peer', 'anna');
    for (const _ of [1, 2]) {
      await world.clock.pass(minute);
      refuseAlways(world.github, 'issues/get', 404);
      await world.clock.pass(45_000);
      world.github.clearPlans();
    }
    expect(world.isAtWork(1)).toBe(true);
  });

  test('that GitHub cannot find does not hold back the start of another one', async () => {
    await using world = await startWatching();
    world.github.label(1, 'peer', 'anna');
    await world.clock.pass(minute);
    world.github.label(2, 'peer', 'anna');
    world.github.refuse('issues/get', 404);
    await world.clock.pass(minute / 2);
    expect([world.isAtWork(1), world.isAtWork(2)]).toEqual([true, true]);
  });
});

describe('a label', () => {
  const operations = ['issues/get', 'issues/list-comments', 'repos/get-collaborator-permission-level'];
  test.each(
    operations.flatMap((operation) => ([401, 403, 404] as const).map((status) => [operation, status] as const)),
  )('waits without a comment while %s is answered with %i', async (operation, status) => {
    await using world = await startWatching();
    world.github.label(1, 'peer', 'anna');
    refuseAlways(world.github, operation, status);
    await world.clock.pass(50_000);
    world.github.clearPlans();
    await world.clock.pass(2 * minute);
    expect([world.started, world.github.comments(1)]).toEqual([{ '#1': 1 }, []]);
    expect(world.github.reactions()).toEqual(['eyes on #1 by mesh-bot']);
  });

  test('outlasts an hour of 401s for its issue', async () => {
    await using world = await startWatching();
    world.github.label(1, 'peer', 'anna');
    refuseAlways(world.github, 'issues/get', 401);
    await world.clock.pass(60 * minute);
    world.github.clearPlans();
    await world.clock.pass(6 * minute);
    expect([world.started, world.github.comments(1)]).toEqual([{ '#1': 1 }, []]);
  });

  test('by a maintainer starts work', async () => {
    await using world = await startWatching();
    world.github.setAccess('maria', 'maintain');
    world.github.label(1, 'peer', 'maria');
    await world.clock.pass(minute);
    expect(world.started).toEqual({ '#1': 1 });
  });
});

test('a revoked token is named at the next poll, but a single 401 never is', async () => {
  await using world = await startWatching();
  world.github.plan('issues/list-events-for-repo', { type: 'answer', status: 401 });
  await world.clock.pass(minute);
  expect([world.told, world.server.loginProblem()]).toEqual([[], null]);
  world.github.revoke('writer');
  await world.clock.pass(minute / 2);
  expect(world.told).toEqual([expect.stringMatching(/refused the token \(401\): set GITHUB_TOKEN/)]);
  expect(world.server.loginProblem()).toEqual({ code: 'token-rejected' });
});

describe('somebody who has just lost write access', () => {
  test.each([null, 403, 404] as const)('starts nothing, also if GitHub answers %s about it', async (status) => {
    await using world = await startWatching();
    world.github.comment(1, 'anna', '/peer');
    await world.clock.pass(minute);
    world.github.setAccess('anna', 'read');
    if (status !== null) refuseAlways(world.github, 'repos/get-collaborator-permission-level', status);
    world.github.comment(2, 'anna', '/peer');
    await world.clock.pass(10 * minute);
    expect(world.started).toEqual({ '#1': 1 });
  });

  test('has approved nothing', async () => {
    await using mesh = await startWithPull({ requiredChecks: [] }, false);
    mesh.github.discussion().check(mesh.head(), [{ name: 'test', log: '', conclusion: null }]);
    await mesh.say('/peer merge');
    expect(await mesh.reason()).toBe('checks-running');
    mesh.github.setAccess('anna', 'read');
    mesh.passCi();
    expect(await mesh.reason()).toBe('not-approved');
  });
});

describe('an approved pull request is not merged', () => {
  const start = () => startWithPull({ requiredChecks: [], people: { anna: 'write', bob: 'write' } }, false);

  test('while GitHub cannot find the permission of a reviewer who requests changes', async () => {
    await using mesh = await start();
    mesh.github.discussion().check(mesh.head(), [{ name: 'test', log: '', conclusion: null }]);
    await mesh.say('/peer merge');
    await mesh.settle();
    mesh.passCi();
    mesh.github
      .discussion()
      .review({ pull: mesh.number, author: 'bob', state: 'CHANGES_REQUESTED', body: 'Rename it.' });
    mesh.github.refuse('repos/get-collaborator-permission-level', 404);
    expect([await mesh.settle(), mesh.submitted()]).toMatchObject([
      expect.not.stringMatching('merged'),
      [{ why: 'reviews' }],
    ]);
  });

  test('while a run is queued, and GitHub refuses to list runs for a moment', async () => {
    await using mesh = await start();
    mesh.github.discussion().workflowRun(mesh.head(), { id: 1, status: 'queued' });
    await mesh.say('/peer merge');
    refuseAlways(mesh.github, 'actions/list-workflow-runs-for-repo', 403);
    await mesh.settle();
    mesh.github.clearPlans();
    expect(await mesh.reason()).toBe('checks-running');
  });

  test('if a run has become visible since GitHub last refused to list runs', async () => {
    await using mesh = await start();
    const { github } = mesh;
    github.discussion().workflowRun(mesh.head(), { id: 1, status: 'queued' });
    github.discussion().check(mesh.head(), [{ name: 'coverage', log: null, conclusion: null }]);
    refuseAlways(github, 'actions/list-workflow-runs-for-repo', 403);
    for (const _ of [1, 2, 3, 4]) await mesh.settle();
    github.clearPlans();
    github.discussion().check(mesh.head(), [{ name: 'coverage', log: null, conclusion: 'success' }]);
    await mesh.say('/peer merge');
    expect(await mesh.reason()).toBe('checks-running');
  });
});

test('a server error in the last read before a merge is not reported as a refusal of the merge', async () => {
  await using mesh = await startWithPull({ requiredChecks: [] }, false);
  await mesh.say('/peer merge');
  for (const _ of [1, 2, 3]) {
    mesh.github.plan('pulls/get', { type: 'first', run: () => {} });
    mesh.github.plan('pulls/get', { type: 'answer', status: 500 });
    await mesh.poll(3 * minute);
  }
  expect([mesh.pull().state, mesh.notices()]).toEqual(['open', []]);
  expect(await mesh.reason()).toBe('merged');
});

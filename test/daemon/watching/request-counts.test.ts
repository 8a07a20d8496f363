// @module-tag slow

/**
 * What a repository with 200 labelled issues costs. The bounds are measured, and a restart may cost a fifth more.
 * `quota.test.ts` counts the requests for pull requests.
 */
import { expect, test } from 'vitest';
import { assign, endAttempt, initialState } from '../../../src/protocol/state.ts';
import { maxTurnsPerPoll } from '../../../src/watch/intake/poll/turns.ts';
import { alpha } from '../../peer/control/fake-service.ts';
import { watchedMesh } from './polling-pc.ts';

type Mesh = Awaited<ReturnType<typeof watchedMesh>>;

const numbers = Array.from({ length: 200 }, (_, index) => index + 1);

/** Anna labels all issues, and the mesh submits them. */
async function labelAll({ github, clock, submitted }: Mesh, poll: () => Promise<void>): Promise<void> {
  await clock.pass(2_000);
  for (const issue of numbers) github.label(issue, 'peer', 'anna');
  for (let count = 0; count < numbers.length / maxTurnsPerPoll; count += 1) await poll();
  expect(submitted()).toHaveLength(numbers.length);
}

function failAll({ service, clock }: Mesh): void {
  const failure = { type: 'failed', reason: 'the agent gave up', final: true } as const;
  const state = endAttempt(assign(initialState, alpha, clock.now()), failure, clock.now());
  for (const [id, view] of service.views) service.views.set(id, { ...view, state });
}

const situations = {
  'were labelled before the watch': null,
  'wait for an agent': () => {},
  'have failed': failAll,
};

test.each<readonly [situation: keyof typeof situations, idle: number, restart: number]>([
  ['were labelled before the watch', 8, 209],
  ['wait for an agent', 104, 61],
  ['have failed', 32, 26],
])(
  '200 issues that %s cost %i requests in four idle polls, and about %i in the first two polls after a restart',
  { timeout: 300_000 },
  async (situation, idle, restart) => {
    const endTasks = situations[situation];
    const old = { labels: ['peer'], comments: [{ author: 'anna', body: 'Me too.', at: '2020-01-01T00:00:00Z' }] };
    await using mesh = await watchedMesh(
      numbers.map((number) => ({ number, title: 'Work', author: 'anna', ...(endTasks === null && old) })),
    );
    const countRequests = async (poll: () => Promise<void>, polls: number): Promise<number> => {
      const before = mesh.github.requests.length;
      for (let count = 0; count < polls; count += 1) await poll();
      return mesh.github.requests.length - before;
    };
    const poll = mesh.start('alpha');
    if (endTasks !== null) await labelAll(mesh, poll);
    endTasks?.(mesh);
    await countRequests(poll, 2);
    await mesh.clock.pass(20 * 60_000);
    await countRequests(poll, 2);
    const submitCount = mesh.submitted().length;

    expect.soft(await countRequests(poll, 4), 'idle').toBeLessThanOrEqual(idle);
    expect.soft(await countRequests(mesh.start('alpha'), 2), 'restart').toBeLessThanOrEqual(1.2 * restart);
    expect(mesh.submitted()).toHaveLength(submitCount);
  },
);

// @module-tag slow

import { expect, test } from 'vitest';
import { startWithPull } from '../watching/open-pull.ts';
import { watchedMesh } from '../watching/polling-pc.ts';

type Mesh = Awaited<ReturnType<typeof watchedMesh>>;

function startBurst({ github }: Pick<Mesh, 'github'>, kind: string): void {
  for (let count = 0; count < 100; count += 1) github.plan('graphql', { type: 'answer', status: 200, kind });
}

async function startWithLabel(kind: string) {
  const mesh = await watchedMesh([{ number: 7, title: 'Fix it', author: 'anna' }]);
  const poll = mesh.start('alpha');
  await poll();
  mesh.github.label(7, 'peer', 'anna');
  startBurst(mesh, kind);
  // A poll throws a failure that it will try again.
  return {
    ...mesh,
    poll: (pauseMs: number) =>
      poll(0)
        .catch(() => {})
        .then(() => mesh.clock.pass(pauseMs)),
  };
}

test.each(['FORBIDDEN', 'NOT_FOUND'])('a burst of the GraphQL error %s does not use up a label', async (kind) => {
  await using mesh = await startWithLabel(kind);
  for (const _ of [1, 2]) await mesh.poll(20_000);
  expect(mesh.github.comments(7).map(({ body }) => body)).toEqual([]);
  mesh.github.clearPlans();
  for (const _ of [1, 2]) await mesh.poll(30_000);
  expect(mesh.submitted()).toHaveLength(1);
});

test('a GraphQL refusal that lasts is reported', async () => {
  await using mesh = await startWithLabel('FORBIDDEN');
  for (const _ of [1, 2, 3, 4, 5]) await mesh.poll(61_000);
  expect(mesh.github.comments(7).map(({ body }) => body)).toEqual([expect.stringContaining('read access')]);
});

test('a burst of GraphQL refusals only delays an approved merge', async () => {
  await using mesh = await startWithPull({ requiredChecks: [] }, false);
  await mesh.say('/peer merge');
  startBurst(mesh, 'FORBIDDEN');
  for (const _ of [1, 2]) await mesh.poll(10_000);
  expect([mesh.notices(), mesh.pull().state]).toEqual([[], 'open']);
  mesh.github.clearPlans();
  await mesh.clock.pass(60_000);
  expect(await mesh.reason()).toBe('merged');
});

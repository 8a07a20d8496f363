// @module-tag slow

import { join } from 'node:path';
import { expect, test } from 'vitest';
import { KnownPulls } from '../../../src/daemon/watching/known-pulls.ts';
import { cancel } from '../../../src/protocol/state.ts';
import { useFolder } from '../../agents/support.ts';
import { watchedMesh } from './polling-pc.ts';

const folder = useFolder();
/** Each of 30 repositories may use its share of a fifth of GitHub's hourly quota. With four each, they have 120 pull requests. */
const maxRequests = 5_000 / 5 / 30;

test('with four open pull requests and ten cancelled tasks, neither an idle hour nor a restart of all PCs is costly', async () => {
  const issues = Array.from({ length: 14 }, (_, index) => ({ number: index + 1, title: 'Work' }));
  await using mesh = await watchedMesh(issues, undefined, false, { isOnFreePlan: true });
  const { github, service, clock } = mesh;
  const countCharged = async (poll: () => Promise<void>, polls: number): Promise<number> => {
    const before = github.rateLimits.charged + github.graphqlLimits.charged;
    for (let count = 0; count < polls; count += 1) await poll();
    return github.rateLimits.charged + github.graphqlLimits.charged - before;
  };
  const poll = mesh.start('alpha');
  await clock.pass(2_000);
  for (const { number } of issues) github.label(number, 'peer', 'anna');
  await poll();
  for (const view of service.tasks()) service.change({ ...view, state: cancel(view.state, 'no', null, clock.now()) });
  for (const issue of [1, 2, 3, 4]) mesh.publish(issue, '', true);
  await countCharged(poll, 40);
  expect(await countCharged(poll, 120), 'idle').toBeLessThanOrEqual(maxRequests);

  const openKnownPulls = () => KnownPulls.open(join(folder.path, 'statuses.json'), () => service.pulls());
  await (await openKnownPulls()).save();
  for (const view of service.tasks()) service.change({ ...view, pull: null });
  const before = github.requests.length;
  expect
    .soft(await countCharged(mesh.start('alpha', await openKnownPulls()), 10), 'restart')
    .toBeLessThanOrEqual(maxRequests);
  expect(github.requests.slice(before).filter(({ path }) => /\/(issues|pulls)\/\d/.test(path))).toEqual([]);
});

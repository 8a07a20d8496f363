// @module-tag slow

import { expect, test } from 'vitest';
import { mergeWaitText } from '../../../src/view/text/merge/merge-text.ts';
import { pushed } from '../../view/steps.ts';
import { startWithPull } from './open-pull.ts';

const start = () => startWithPull({ requiredChecks: [] }, false);
const minute = 60_000;

test('the pull request of a deleted issue takes a request and an approval', async () => {
  await using mesh = await start();
  mesh.github.removeIssue(7);
  await mesh.say('/peer Round it.');
  expect(await mesh.reason()).toBe('agent-working');
  mesh.push(mesh.pull().head);
  mesh.endStep();
  expect((await mesh.preview()).obstacle).toBeNull();
  await mesh.say('/peer merge');
  expect(await mesh.reason()).toBe('merged');
});

test.each([
  [403, 'read-refused', /^waits for you: .* cannot be read \(GitHub denied read access to acme\/widgets#7/i],
  [500, 'read-failed', /^waits for the mesh: .* cannot be read \(GitHub returned an error \(500\)/],
])('the status %i for the issue blocks the merge, and shows until it ends', async (status, reason, text) => {
  await using mesh = await start();
  await mesh.say('/peer merge');
  for (let count = 0; count < 100; count += 1) mesh.github.plan('issues/list-comments', { type: 'answer', status });
  for (const _ of ['fail', 'confirm']) await Promise.all([mesh.poll(), mesh.clock.pass(2 * minute)]);
  const { reason: mergeReason = '', waitsFor = '' } = mesh.lastStatus() ?? expect.unreachable();
  expect([mesh.pull().state, mergeReason]).toEqual(['open', reason]);
  expect(mergeWaitText(Object.assign(pushed(1, true).result.pullRequest, { mergeReason, waitsFor }))).toMatch(text);
  mesh.github.clearPlans();
  expect(await mesh.reason()).toBe('merged');
});

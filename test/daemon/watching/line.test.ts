// @module-tag slow

import { expect, test } from 'vitest';
import { remainingUsd } from '../../../src/protocol/values/money.ts';
import { startWithPull } from './open-pull.ts';
import { watchedMesh } from './polling-pc.ts';

test('rulesets that GitHub has refused to show are read again before a merge', async () => {
  await using mesh = await startWithPull({}, false);
  // Only a second refusal is remembered for an hour.
  for (const _ of ['first', 'second']) {
    mesh.github.refuse('repos/get-branch-rules', 403, { message: 'Upgrade to GitHub Pro' });
    await mesh.settle();
    await mesh.clock.pass(5 * 60_000);
  }
  const countReads = () =>
    mesh.github.requests.filter(({ operation }) => operation === 'repos/get-branch-rules').length;
  const count = countReads();
  await mesh.clock.pass(10 * 60_000);
  await mesh.say('/peer merge');
  expect(await mesh.settle()).not.toBe('merged');
  expect(countReads()).toBe(count);
  mesh.passCi();
  expect(await mesh.settle()).toBe('merged');
  expect(countReads()).toBeGreaterThan(count);
});

test('a conflict gets a task with nothing to spend if the budget is used up', async () => {
  await using mesh = await startWithPull({}, false);
  const view = mesh.service.tasks()[0] ?? expect.unreachable();
  const body = { ...view.task.body, limits: { ...view.task.body.limits, budgetUsd: 1 } };
  mesh.service.change({ ...view, task: { ...view.task, body }, state: { ...view.state, spentUsd: 1 } });
  mesh.github.lagPull(mesh.number, { isMergeable: false });
  await mesh.settle();
  expect([mesh.submitted(), mesh.notices()]).toMatchObject([[{ why: 'conflict' }], []]);
  expect(remainingUsd(mesh.openStep()?.limits.budgetUsd ?? 1, 0)).toBe(0);
});

test('an approved pull request says that its repair waits for an agent, until one starts', async () => {
  await using mesh = await startWithPull({}, false);
  mesh.github.lagPull(mesh.number, { isMergeable: false });
  await mesh.say('/peer merge');
  for (const _ of ['start the repair', 'become idle']) await mesh.settle();
  expect(mesh.pull().body).not.toContain('has a conflict');
  const repair = mesh.service.tasks().at(-1) ?? expect.unreachable();
  const declined = [{ why: { code: 'off-hours' } as const, until: null, count: 1, names: ['attic'] }];
  mesh.service.change({ ...repair, stalled: { type: 'declined', declined } });
  await mesh.settle();
  expect(mesh.pull().body).toContain('Its repair waits for an agent, because a PC is outside its working hours.');
  expect(mesh.pull().body).not.toContain('attic');
  expect(mesh.service.pulls()).toMatchObject([{ place: 1 }]);
  mesh.service.change(repair);
  await mesh.settle();
  expect(mesh.pull().body).not.toContain('has a conflict');
});

test('a repair waits an hour for a pull request in the merge queue', async () => {
  const issues = [1, 2].map((number) => ({ number, title: 'Work' }));
  await using mesh = await watchedMesh(issues, undefined, false, { hasMergeQueue: true, requiredChecks: [] });
  const [first = 0, second = 0] = issues.map(({ number }) => mesh.publish(number, '', true));
  mesh.github.lagPull(second, { isMergeable: false });
  await mesh.clock.pass(2_000);
  for (const pull of [first, second]) mesh.github.comment(pull, 'anna', '/peer merge');
  const poll = mesh.start('alpha');
  for (let count = 0; count < 3; count += 1) await poll();
  expect(mesh.service.pulls()).toMatchObject([
    { reason: 'in-queue', place: 1 },
    { reason: 'repair-waits', place: 2 },
  ]);
  await mesh.clock.pass(3_600_000);
  await poll();
  expect(mesh.submitted()).toMatchObject([{ number: second, why: 'conflict' }]);
});

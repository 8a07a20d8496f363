// @module-tag slow

import { expect, test } from 'vitest';
import { commitFiles } from '../../support/git/repository.ts';
import { branch, startWithPull } from '../watching/open-pull.ts';

/** GitHub reports 0 changed files. */
async function start(hasChange: boolean) {
  const mesh = await startWithPull({ requiredChecks: [] }, false);
  if (hasChange) commitFiles(mesh.bare, branch, { 'fix.js': 'fix();\n' });
  mesh.github.emptyPull(mesh.number);
  await mesh.say('/peer merge');
  const decide = async () => {
    await mesh.settle();
    if (mesh.openStep()) mesh.endStep();
    return mesh.reason();
  };
  const countGitRequests = () => mesh.github.requests.filter(({ operation }) => operation === 'git').length;
  return { ...mesh, decide, countGitRequests };
}

test('a pull request that is really empty is reported, after one comparison', async () => {
  await using mesh = await start(false);
  expect(await mesh.decide()).toBe('no-changes');
  const count = mesh.countGitRequests();
  await mesh.clock.pass(3_600_000);
  expect([await mesh.decide(), mesh.countGitRequests()]).toEqual(['no-changes', count]);
  expect(mesh.notices()).toHaveLength(1);
});

test('a pull request that has changes is merged without a word', async () => {
  await using mesh = await start(true);
  expect([await mesh.decide(), mesh.notices()]).toEqual(['merged', []]);
});

test.each([
  [true, 'merged'],
  [false, 'no-changes'],
])('until git answers, nothing is said or merged (has a change: %s)', async (hasChange, end) => {
  await using mesh = await start(hasChange);
  for (let count = 0; count < 100; count += 1) mesh.github.plan('git', { type: 'answer', status: 502 });
  await mesh.decide();
  await mesh.clock.pass(3_600_000);
  expect([await mesh.decide(), mesh.notices()]).toEqual(['forge-pending', []]);
  mesh.github.clearPlans();
  expect(await mesh.decide()).toBe(end);
});

// @module-tag slow

import { expect, test } from 'vitest';
import { startWithPull } from './open-pull.ts';

async function startWithFailedUpload(requiredChecks: readonly string[]) {
  const mesh = await startWithPull({ requiredChecks }, false);
  const job = { log: '', step: 'Run' };
  const jobs = [
    { ...job, name: 'test', conclusion: 'success' },
    { ...job, name: 'upload', conclusion: 'failure' },
  ] as const;
  mesh.github.discussion().check(mesh.head(), jobs);
  return mesh;
}

test.each([
  ['neither starts an agent nor blocks the merge', [], 'merged', []],
  ['still counts if the base branch requires it', ['upload'], 'step', ['checks']],
])('a failing check that is ignored %s', async (_, requiredChecks, outcome, followUps) => {
  await using mesh = await startWithFailedUpload(requiredChecks);
  Object.assign(mesh.watch, { ignored: ['upload'] });
  await mesh.settle();
  await mesh.say('/peer merge');
  expect([await mesh.settle(), mesh.submitted()]).toMatchObject([outcome, followUps.map((why) => ({ why }))]);
});

test('an approved pull request is merged once its failing check is ignored', async () => {
  await using mesh = await startWithFailedUpload([]);
  await mesh.settle();
  mesh.endStep();
  await mesh.say('/peer merge');
  expect(await mesh.settle()).toBe('ci');
  Object.assign(mesh.watch, { ignored: ['CI'] });
  expect(await mesh.settle()).toBe('merged');
});

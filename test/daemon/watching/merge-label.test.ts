// @module-tag slow
// @module-tag promise (a merge needs an approval that still holds, and passing checks)

/** The merge label on GitHub. `test/watch/week/updates/` has the rules that do not depend on the forge. */

import { expect, test } from 'vitest';
import type { TaskResult } from '../../../src/protocol/state.ts';
import { packCheck } from '../../../src/protocol/stored/result.ts';
import { noReviewRules } from '../../support/fake-github/given.ts';
import { git } from '../../support/git/repository.ts';
import { startWithOthersPull, updateBranch } from './open-pull.ts';

async function startWithLabel(rules: Parameters<typeof startWithOthersPull>[1] = {}) {
  const mesh = await startWithOthersPull(false, rules);
  mesh.github.label(mesh.number, 'peer:merge', 'anna');
  await mesh.settle();
  return mesh;
}

test.each<[string, Partial<TaskResult>, string]>([
  ['is verified', {}, 'merged'],
  ['has no tests, and builds', { verified: null, built: true }, 'merged'],
  [
    'has no tests, and only passes other checks',
    { verified: null, checks: [packCheck('npm run build', 'passed')] },
    'update-unverified',
  ],
  [
    'builds, but could not run a job',
    { verified: null, built: true, checks: [packCheck('e2e', 'not-run')] },
    'update-unverified',
  ],
  ['edits tests that then fail', { oldTests: 1 }, 'edited-tests'],
])('an update that %s', async (_, findings, reason) => {
  await using mesh = await startWithLabel();
  mesh.endStep(findings);
  expect(await mesh.reason()).toBe(reason);
  expect(git(mesh.bare, 'branch', '--list', updateBranch) === '').toBe(reason === 'merged');
});

test('a push that GitHub does not list as the bot’s needs `/peer merge`', async () => {
  await using mesh = await startWithLabel();
  mesh.endStep();
  mesh.push(updateBranch);
  expect(await mesh.reason()).toBe('not-only-bot');
});

test('a status of the bot is not expected on the commit of a repair', async () => {
  await using mesh = await startWithOthersPull();
  mesh.github
    .discussion()
    .status(mesh.head(), { context: 'renovate/stability-days', state: 'success', description: '' });
  mesh.github.pulls();
  mesh.push(updateBranch);
  await mesh.say('/peer merge');
  expect(await mesh.reason()).toBe('rechecking');
  mesh.endStep();
  expect(await mesh.reason()).toBe('merged');
});

test('a pull request that has become empty is told only that, whatever its checks say', async () => {
  await using mesh = await startWithOthersPull();
  mesh.github.emptyPull(mesh.number);
  mesh.github.discussion().check(mesh.head(), [{ name: 'test', step: 'Run', log: '', conclusion: 'failure' }]);
  mesh.github.label(mesh.number, 'peer', 'anna');
  await mesh.say('/peer merge');
  expect([await mesh.reason(), mesh.submitted()]).toEqual(['no-changes', []]);
  expect(mesh.notices()).toEqual([expect.stringContaining('no longer contains any changes')]);
});

test('a review that the base branch requires gets a comment', async () => {
  const parameters = { ...noReviewRules, required_approving_review_count: 1 };
  await using mesh = await startWithLabel({ rules: [{ type: 'pull_request', parameters, only: 'main' }] });
  expect([await mesh.reason(), mesh.notices()]).toEqual(['review-required', [expect.stringContaining('review')]]);
});

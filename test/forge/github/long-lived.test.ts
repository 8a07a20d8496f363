import { expect, test } from 'vitest';
import { deleteMergedBranch, findLongLivedCause } from '../../../src/forge/pulls/long-lived.ts';
import { toMergeRefusal } from '../../../src/forge/pulls/merge-refusal.ts';
import { git } from '../../support/git/repository.ts';
import { branch, Setup } from './setup.ts';

test.each([
  ['names the branch', { only: 'release/1.0' }, 'protected'],
  ['covers all branches', {}, null],
])('a ruleset that %s', async (_, scope, cause) => {
  await using setup = await Setup.start({ rules: [{ type: 'required_signatures', ...scope }] });
  git(setup.bare, 'branch', 'release/1.0', 'main');
  expect(await findLongLivedCause(setup.repository(), 'release/1.0', undefined)).toBe(cause);
});

test.each([
  ['write', 'release/1.0', 'release/1.0', 'protected'],
  ['write', '*', 'topic', null],
  // GitHub hides the pattern from an administrator whose token may not read the settings.
  ['admin', 'preview', 'preview', 'protected'],
  ['admin', 'release/1.0', 'release/1.0', 'protected'],
  ['admin', '**', 'peer/issue-7', null],
] as const)('with %s access, the classic protection of %s makes %s: %s', async (access, pattern, branch, cause) => {
  await using setup = await Setup.start({ people: { 'mesh-bot': access }, requiresLinearHistory: true });
  git(setup.bare, 'branch', branch, 'main');
  setup.github.protectBranches(pattern);
  expect(await findLongLivedCause(setup.repository(), branch, undefined)).toBe(cause);
});

test.each([
  [{}, true, 'MERGE'],
  [{}, false, 'SQUASH'],
  [{ allow_merge_commit: false }, true, 'SQUASH'],
])('with the settings %o, a branch that is long-lived (%s) is merged by %s', async (settings, isLongLived, method) => {
  await using setup = await Setup.start({ requiredChecks: [], usualMergeMethod: 'SQUASH', settings });
  const commit = setup.publisher.commit();
  const { pullRequest } = await setup.forge().openPullRequest(await setup.pushed(commit));
  expect(await setup.repository().reviews.merge(pullRequest?.number ?? 0, commit, isLongLived)).toBe(true);
  expect(setup.github.pulls()).toMatchObject([{ mergeMethod: method }]);
});

test.each([
  ['is not merged', {}, 'open'],
  ['is merged if a rule keeps it', { rules: [{ type: 'deletion', only: branch }] }, 'merged'],
])('a long-lived branch that GitHub would delete after the merge %s', async (_, rules, state) => {
  const settings = { delete_branch_on_merge: true };
  await using setup = await Setup.start({ requiredChecks: [], settings, allowsDeletions: true, ...rules });
  const commit = setup.publisher.commit();
  const { pullRequest } = await setup.forge().openPullRequest(await setup.pushed(commit));
  const outcome = await setup
    .repository()
    .reviews.merge(pullRequest?.number ?? 0, commit, true)
    .catch(toMergeRefusal);
  expect(outcome).toEqual(
    state === 'merged' || { kind: 'fixable', reason: expect.stringMatching(/would delete .* protect/) },
  );
  expect(setup.github.pulls()).toMatchObject([{ state }]);
});

test.each([
  ['is deleted', false],
  ['stays if somebody has pushed to it since the merge', true],
])('the branch of a merged pull request %s', async (_, isPushedLater) => {
  await using setup = await Setup.start();
  await setup.forge().openPullRequest(await setup.pushed(setup.publisher.commit()));
  const [pull = expect.unreachable()] = await setup.repository().reviews.listOpenPulls();
  setup.github.mergePull(pull.number);
  if (isPushedLater) {
    const identity = ['-c', 'user.name=Ann', '-c', 'user.email=ann@example.com'];
    const later = git(setup.bare, ...identity, 'commit-tree', '-p', branch, '-m', 'More', `${branch}^{tree}`);
    git(setup.bare, 'update-ref', `refs/heads/${branch}`, later.trim());
  }
  await deleteMergedBranch(setup.repository(), pull, undefined);
  expect((await setup.repository().host.findBranch(branch)) !== null).toBe(isPushedLater);
});

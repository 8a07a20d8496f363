// @module-tag slow
// @module-tag promise (a merge needs an approval that still holds, and passing checks)

import { describe, expect, test } from 'vitest';
import { git } from '../../support/git/repository.ts';
import { branch, startWithOthersPull, startWithPull, updateBranch } from './open-pull.ts';

type Mesh = Awaited<ReturnType<typeof startWithPull>>;

const moveBranch = ({ bare }: Mesh, name: string, commit: string) =>
  git(bare, 'update-ref', `refs/heads/${name}`, commit);
const commitOn = ({ bare }: Mesh, parent: string, message: string) =>
  git(bare, 'commit-tree', 'main^{tree}', '-p', parent, '-m', message);

/** Gives `base` a new commit, rebuilds the pull request on it, and lets the mesh test that. Returns the commit. */
async function buildOnNewCommit(mesh: Mesh, own = branch, base = 'main'): Promise<string> {
  const added = commitOn(mesh, base, 'Add a password');
  moveBranch(mesh, base, added);
  moveBranch(mesh, own, commitOn(mesh, added, 'work'));
  await mesh.settle();
  mesh.endStep({ base: added.slice(0, 12) });
  await mesh.settle();
  return added;
}

describe('a commit that a force push has removed from the base branch', () => {
  test('is listed before any approval, also after other pushes, and only a later `/peer merge` accepts it', async () => {
    await using mesh = await startWithPull({ requiredChecks: [] }, false);
    const removed = await buildOnNewCommit(mesh);
    mesh.push('main');
    expect([await mesh.reason(), mesh.notices()]).toEqual(['unapproved-old-result', []]);
    moveBranch(mesh, 'main', `${removed}~`);
    expect((await mesh.preview()).warnings).toMatchObject([{ type: 'removed-commits', needsSecondApproval: true }]);
    expect(await mesh.reason()).toBe('removed-commits');
    expect(mesh.notices()).toEqual([expect.stringContaining(`git rebase --onto origin/main ${removed.slice(0, 12)}`)]);
    expect(mesh.openStep()).toBeUndefined();
    await mesh.say('/peer merge');
    expect(await mesh.reason()).toBe('rechecking');
    mesh.endStep();
    expect(await mesh.reason()).toBe('merged');
  });

  test('stops an earlier approval, until the branch is rebased', async () => {
    await using mesh = await startWithPull({}, false);
    const removed = await buildOnNewCommit(mesh);
    await mesh.say('/peer merge');
    await mesh.settle();
    moveBranch(mesh, 'main', `${removed}~`);
    mesh.passCi();
    expect(await mesh.reason()).toBe('removed-commits');
    moveBranch(mesh, branch, commitOn(mesh, 'main', 'rebased work'));
    await mesh.settle();
    mesh.endStep();
    mesh.passCi();
    await mesh.say('/peer merge');
    expect(await mesh.reason()).toBe('merged');
  });
});

/** The mesh first tests the pull request after a force push. */
async function approveAfterForcePush(mesh: Awaited<ReturnType<typeof startWithOthersPull>>, hasRemovedCommit: boolean) {
  const removed = commitOn(mesh, 'main', 'Add a password');
  moveBranch(mesh, updateBranch, commitOn(mesh, hasRemovedCommit ? removed : 'main', 'work'));
  moveBranch(mesh, 'main', commitOn(mesh, removed, 'Add more'));
  mesh.github.forcePush('main', `${removed}~`);
  await mesh.say('/peer merge');
  await mesh.settle();
}

test('a commit that was removed before the first test stops the merge too, until a second `/peer merge`', async () => {
  await using mesh = await startWithOthersPull();
  await approveAfterForcePush(mesh, true);
  expect(await mesh.reason()).toBe('removed-commits');
  await mesh.say('/peer merge');
  await mesh.settle();
  mesh.endStep();
  expect(await mesh.reason()).toBe('merged');
});

describe('no warning about removed commits goes to', () => {
  test('a branch without the commits of a force push', async () => {
    await using mesh = await startWithOthersPull();
    await approveAfterForcePush(mesh, false);
    mesh.endStep();
    expect(await mesh.reason()).toBe('merged');
  });

  test('a branch that its bot has rebased', async () => {
    await using mesh = await startWithOthersPull();
    await mesh.say('/peer');
    await mesh.settle();
    mesh.endStep();
    await buildOnNewCommit(mesh, updateBranch);
    await mesh.say('/peer merge');
    expect([await mesh.reason(), mesh.notices().join()]).toEqual(['merged', expect.not.stringContaining('warning')]);
  });

  test('a stacked branch after the squash of its parent', async () => {
    await using mesh = await startWithPull({ requiredChecks: [] }, false);
    moveBranch(mesh, 'parent', 'main');
    mesh.github.retargetPull(mesh.number, 'parent');
    await mesh.clock.pass(2_000);
    await buildOnNewCommit(mesh, branch, 'parent');
    await mesh.clock.pass(2_000);
    mesh.push('main');
    mesh.github.retargetPull(mesh.number, 'main');
    await mesh.say('/peer merge');
    expect([await mesh.reason(), mesh.notices()]).toEqual(['rechecking', []]);
  });
});

describe("a review bot's failed check", () => {
  async function startWithFailedReview(finding: { commit?: string } | null) {
    const mesh = await startWithPull();
    const discussion = mesh.github.discussion();
    const comment = { pull: mesh.number, author: 'greptile-apps[bot]', path: 'a', replyTo: null, body: 'A bug.' };
    const thread = finding && discussion.comment({ ...comment, ...finding }).id;
    discussion.check(mesh.head(), [
      { name: 'test', conclusion: 'success', log: '' },
      { name: 'Greptile Review', conclusion: 'failure', log: null },
    ]);
    return Object.assign(mesh, { resolve: () => discussion.resolved.add(thread ?? 0) });
  }

  test('with a finding stops an automatic merge and starts no agent, and one `/peer merge` accepts it', async () => {
    await using mesh = await startWithFailedReview({});
    expect([await mesh.reason(), mesh.submitted()]).toEqual(['review-check-failed', []]);
    await mesh.say('/peer merge');
    expect(await mesh.reason()).toBe('merged');
  });

  test('stops nothing without a finding, as when the bot has no quota', async () => {
    await using mesh = await startWithFailedReview(null);
    expect([await mesh.reason(), mesh.notices()]).toEqual(['merged', []]);
  });

  test('stops nothing if the finding is resolved, or is about an earlier commit', async () => {
    await using resolved = await startWithFailedReview({});
    resolved.resolve();
    expect(await resolved.reason()).toBe('merged');
    await using earlier = await startWithFailedReview({ commit: 'f'.repeat(40) });
    expect(await earlier.reason()).toBe('merged');
  });
});

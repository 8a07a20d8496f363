// @module-tag slow
// @module-tag promise (a merge needs an approval that still holds, and passing checks)

import { describe, expect, test } from 'vitest';
import type { CheckState } from '../../support/fake-github/discussion.ts';
import { git } from '../../support/git/repository.ts';
import { branch, startWithOthersPull, startWithPull } from './open-pull.ts';

const minute = 60_000;
/** No `--auto-merge`, and no rule that requires a check. */
const start = () => startWithPull({ requiredChecks: [] }, false);
type Mesh = Awaited<ReturnType<typeof start>>;

const job = (name: string, conclusion: CheckState['conclusion'], run = 1) => ({ name, log: '', conclusion, run });
const report = (mesh: Mesh, ...jobs: ReturnType<typeof job>[]) => mesh.github.discussion().check(mesh.head(), jobs);
const mainOf = (mesh: Mesh) => git(mesh.bare, 'rev-parse', 'main');
const reportOnMain = (mesh: Mesh, ...jobs: ReturnType<typeof job>[]) =>
  mesh.github.discussion().check(mainOf(mesh), jobs);
const setRun = (mesh: Mesh, run: Parameters<ReturnType<Mesh['github']['discussion']>['workflowRun']>[1]) =>
  mesh.github.discussion().workflowRun(mesh.head(), run);

/** A person pushes a commit, and the mesh's own tests pass on it. */
async function pushAndRecheck(mesh: Mesh): Promise<void> {
  mesh.push(branch);
  await mesh.settle();
  mesh.endStep();
}

describe('a workflow run', () => {
  test('blocks the merge while it is queued, and between two of its jobs', async () => {
    await using mesh = await start();
    setRun(mesh, { id: 1, status: 'queued' });
    await mesh.say('/peer merge');
    await mesh.clock.pass(10 * minute);
    expect(await mesh.settle()).toBe('ci');
    setRun(mesh, { id: 1, status: 'in_progress' });
    report(mesh, job('build', 'success'));
    await mesh.clock.pass(18 * minute);
    expect(await mesh.settle()).toBe('ci');
    report(mesh, job('build', 'success'), job('test', 'success'));
    setRun(mesh, { id: 1, status: 'completed', conclusion: 'success' });
    expect([await mesh.settle(), mesh.notices()]).toEqual(['merged', []]);
  });

  test.each([
    [
      { status: 'completed', conclusion: 'action_required' },
      /`CI` is waiting for approval. Approve \[the run\]\(<https/,
    ],
    [{ status: 'waiting' }, /`CI` is waiting for approval/],
    [{ status: 'completed', conclusion: 'startup_failure' }, /`CI` ended without any job/],
    [{ status: 'completed', conclusion: 'failure' }, /`CI` ended without any job/],
  ] as const)('that is %j blocks the merge, starts no agent, and is explained once', async (state, text) => {
    await using mesh = await startWithPull({ requiredChecks: [] }, 'any-branch');
    setRun(mesh, { id: 1, ...state });
    mesh.approve();
    await mesh.settle();
    await mesh.clock.pass(10 * minute);
    expect([await mesh.settle(), mesh.submitted(), mesh.notices()]).toEqual(['ci', [], [expect.stringMatching(text)]]);
    expect(mesh.waitsFor()).toMatch(/^(your approval to run the workflow|a result from) CI$/);
    setRun(mesh, { id: 1, status: 'completed', conclusion: 'success' });
    expect(await mesh.settle()).toBe('merged');
  });

  test('does not count once its workflow has a newer run for the same event', async () => {
    await using mesh = await start();
    setRun(mesh, { id: 1, status: 'completed', conclusion: 'startup_failure', event: 'push' });
    report(mesh, job('old name', 'failure', 2), job('test', 'success', 3));
    await mesh.say('/peer merge');
    expect([await mesh.settle(), mesh.submitted()]).toEqual(['ci', []]);
    setRun(mesh, { id: 4, status: 'completed', conclusion: 'success', event: 'push' });
    expect(await mesh.settle()).toBe('merged');
  });

  test('still counts if the newer run has skipped all its jobs, as after a new label', async () => {
    await using mesh = await start();
    report(mesh, job('test', null), job('test', 'skipped', 2));
    setRun(mesh, { id: 2, status: 'completed', conclusion: 'skipped' });
    await mesh.say('/peer merge');
    expect(await mesh.settle()).toBe('ci');
    report(mesh, job('test', 'success'), job('test', 'skipped', 2));
    expect(await mesh.settle()).toBe('merged');
  });

  test('that is queued for an hour is reported, and a later `/peer merge` overrides it', async () => {
    await using mesh = await start();
    setRun(mesh, { id: 1, status: 'queued' });
    await mesh.say('/peer merge');
    await mesh.clock.pass(60 * minute);
    expect([await mesh.settle(), mesh.notices()]).toEqual([
      'ci',
      [expect.stringContaining('an hour for a result from `CI`')],
    ]);
    await mesh.say('/peer merge');
    expect(await mesh.settle()).toBe('merged');
  });
});

describe('a cancelled run', () => {
  test.each([
    ['without jobs, whose twin has passed', [job('test', 'success', 2)], 'merged'],
    ['whose jobs have passed in its twin', [job('test', 'cancelled'), job('test', 'success', 2)], 'merged'],
    ['whose matrix has passed in its twin', [job('test', 'cancelled'), job('test (20)', 'success', 2)], 'merged'],
    ['whose job its twin has skipped', [job('e2e', 'cancelled'), job('e2e', 'skipped', 2)], 'ci'],
    ['without a twin', [job('test', 'cancelled')], 'ci'],
    ['without jobs and without a twin', [], 'ci'],
  ])('%s', async (_, jobs, outcome) => {
    await using mesh = await start();
    setRun(mesh, { id: 1, event: 'push', status: 'completed', conclusion: 'cancelled' });
    report(mesh, ...jobs);
    await mesh.say('/peer merge');
    expect([await mesh.settle(), mesh.submitted()]).toEqual([outcome, []]);
  });

  test('without jobs is explained, and is not replaced by a run for `push` that has skipped a job', async () => {
    await using mesh = await startWithPull({ requiredChecks: [] }, 'any-branch');
    setRun(mesh, { id: 1, event: 'pull_request', status: 'completed', conclusion: 'cancelled' });
    setRun(mesh, { id: 2, event: 'push', status: 'completed', conclusion: 'success' });
    report(mesh, job('lint', 'success', 2), job('e2e', 'skipped', 2));
    mesh.approve();
    expect([await mesh.settle(), mesh.notices()]).toEqual([
      'ci',
      [expect.stringContaining('`CI` ended without any job')],
    ]);
  });

  test('is not reported as a failure while its twin is queued', async () => {
    await using mesh = await start();
    setRun(mesh, { id: 1, event: 'push', status: 'completed', conclusion: 'cancelled' });
    setRun(mesh, { id: 2, status: 'queued' });
    report(mesh, job('test', 'cancelled'));
    await mesh.say('/peer merge');
    expect([await mesh.settle(), mesh.notices()]).toEqual(['ci', []]);
  });

  test('is not replaced by a job with the same name in another workflow', async () => {
    await using mesh = await start();
    setRun(mesh, { id: 2, workflow: 2, name: 'Docs', status: 'completed', conclusion: 'success' });
    report(mesh, job('build', 'cancelled'), job('build', 'success', 2));
    await mesh.say('/peer merge');
    expect(await mesh.settle()).toBe('ci');
  });
});

describe('a check of the previous commit', () => {
  test.each([
    ['that was skipped', [job('test', 'skipped')], []],
    ['whose matrix is skipped now', [job('test (20)', 'success')], [job('test', 'skipped', 2)]],
  ])('is not expected again: one %s', async (_, before, after) => {
    await using mesh = await start();
    report(mesh, ...before);
    await pushAndRecheck(mesh);
    report(mesh, ...after);
    await mesh.say('/peer merge');
    expect([await mesh.settle(), mesh.notices()]).toEqual(['merged', []]);
  });

  test('is reported as missing after five minutes, and overriding it does not override a running check', async () => {
    await using mesh = await start();
    mesh.github.discussion().check(mesh.head(), [{ name: 'review', log: null, conclusion: 'success' }]);
    await pushAndRecheck(mesh);
    report(mesh, job('test', null));
    await mesh.say('/peer merge');
    await mesh.clock.pass(2 * minute);
    expect([await mesh.settle(), mesh.notices()]).toEqual(['ci', []]);
    await mesh.clock.pass(3 * minute);
    expect([await mesh.settle(), mesh.waitsFor()]).toEqual(['ci', 'a result from review']);
    expect(mesh.notices()).toEqual([
      expect.stringMatching(/`review` ran on an earlier commit.*comment `\/peer merge`/s),
    ]);
    await mesh.say('/peer merge');
    expect(await mesh.settle()).toBe('ci');
    report(mesh, job('test', 'success'));
    expect([await mesh.settle(), mesh.notices().length]).toEqual(['merged', 1]);
  });
});

describe('a check of the base branch', () => {
  test.each([
    ['its tip', false],
    ['the merge base, if the tip has none yet', true],
  ])('is expected for five minutes after a push: one on %s', async (_, hasBaseMoved) => {
    await using mesh = await start();
    reportOnMain(mesh, job('deploy', 'success'));
    if (hasBaseMoved) mesh.push('main');
    await pushAndRecheck(mesh);
    await mesh.say('/peer merge');
    await mesh.clock.pass(2 * minute);
    expect(await mesh.settle()).toBe('ci');
    await mesh.clock.pass(3 * minute);
    expect([await mesh.settle(), mesh.notices()]).toEqual(['merged', []]);
  });

  test.each([
    ['no checks, as after `[skip ci]`', []],
    ['only a skipped job', [job('reply', 'skipped')]],
  ])('is taken from an earlier commit if the merge base has %s', async (_, jobs) => {
    await using mesh = await start();
    mesh.github.discussion().check(mainOf(mesh), [{ name: 'jenkins', log: null, conclusion: 'success' }]);
    mesh.push('main');
    reportOnMain(mesh, ...jobs);
    mesh.github.updatePull(mesh.number);
    await mesh.settle();
    mesh.endStep();
    await mesh.say('/peer merge');
    expect(await mesh.settle()).toBe('ci');
    await mesh.clock.pass(5 * minute);
    expect(await mesh.settle()).toBe('merged');
  });

  test('is expected for five minutes after the opening of a pull request whose branch is older', async () => {
    await using mesh = await startWithOthersPull();
    const [push] = mesh.pull().pushes;
    Object.assign(push ?? {}, { at: new Date(mesh.clock.now() - 30 * minute).toISOString() });
    reportOnMain(mesh, job('test', 'success'));
    await mesh.say('/peer merge');
    expect([await mesh.settle(), mesh.submitted()]).toEqual(['ci', []]);
    await mesh.clock.pass(5 * minute);
    expect(await mesh.settle()).toBe('recheck');
  });

  test('is not expected once its workflow has passed on the pull request', async () => {
    await using mesh = await start();
    reportOnMain(mesh, job('test', 'success'), job('deploy', 'success'));
    await mesh.say('/peer merge');
    expect(await mesh.settle()).toBe('ci');
    report(mesh, job('test', 'success'));
    expect(await mesh.settle()).toBe('merged');
  });
});

describe('a check that fails on the tip of the base branch too', () => {
  /** The check fails on the pull request and on a new commit of main. */
  async function failOnBoth(mesh: Mesh, onMergeBase: 'success' | 'failure'): Promise<void> {
    reportOnMain(mesh, job('test', onMergeBase));
    report(mesh, job('test', 'failure'));
    mesh.push('main');
    reportOnMain(mesh, job('test', 'failure'));
    await mesh.say('/peer merge');
  }

  async function updateBranch(mesh: Mesh): Promise<void> {
    await mesh.clock.pass(1_000);
    mesh.github.updatePull(mesh.number);
    report(mesh, job('test', 'failure'));
    await mesh.settle();
    mesh.endStep();
  }

  test('is excused if every commit has inherited the failure', async () => {
    await using mesh = await start();
    await failOnBoth(mesh, 'failure');
    await updateBranch(mesh);
    expect(await mesh.settle()).toBe('merged');
  });

  const inDocs = { ...job('test', 'failure', 2), workflow: 2 };
  const nightlyRun = { id: 3, event: 'schedule', status: 'completed', conclusion: 'failure' } as const;
  test.each([
    ['belongs to another workflow there', [inDocs], 'failure', null],
    [
      'has also passed there, for another event',
      [job('test', 'success'), job('test', 'failure', 3)],
      'failure',
      nightlyRun,
    ],
    ['was only cancelled on both commits', [job('test', 'cancelled')], 'cancelled', null],
  ] as const)('is not excused if it %s', async (_, onMain, conclusion, nightly) => {
    await using mesh = await start();
    reportOnMain(mesh, ...onMain);
    if (nightly) mesh.github.discussion().workflowRun(mainOf(mesh), nightly);
    report(mesh, job('test', conclusion));
    await mesh.say('/peer merge');
    expect(await mesh.settle()).toMatch(/^(ci|step)$/);
  });

  test('is not excused if it passed on the merge base, not even after an update of the branch', async () => {
    await using mesh = await start();
    await failOnBoth(mesh, 'success');
    expect([await mesh.settle(), mesh.submitted()]).toEqual(['ci', []]);
    expect(mesh.notices().at(-1)).toContain('so the change may be at fault');
    await updateBranch(mesh);
    await mesh.say('/peer merge');
    expect(await mesh.settle()).toBe('ci');
  });
});

test('a failure that can never be excused does not wait for the same check on the tip of the base branch', async () => {
  await using mesh = await start();
  reportOnMain(mesh, job('DCO', 'success'));
  report(mesh, job('DCO', 'failure'));
  mesh.push('main');
  reportOnMain(mesh, job('DCO', null));
  await mesh.say('/peer merge');
  await mesh.settle();
  expect(mesh.notices()).toEqual([expect.stringContaining('has not merged')]);
});

test.each([
  ['is part of the approval, although it is dated a second later', 1_000, 'merged'],
  ['ends the approval if it is edited later', minute, 'consent'],
])('a line comment in an approval %s', async (_, laterMs, outcome) => {
  await using mesh = await startWithPull({ requiredChecks: [] }, 'any-branch');
  const review = mesh.approve();
  const editedAt = new Date(mesh.clock.now() + laterMs).toISOString();
  const place = { pull: mesh.number, path: 'a.txt', replyTo: null };
  mesh.github.discussion().comment({ ...place, review, author: 'anna', body: 'Nice!', editedAt });
  await mesh.clock.pass(laterMs);
  expect(await mesh.settle()).toBe(outcome);
});

test.each([
  ['the usual method of the account', {}, 'REBASE'],
  ['the first allowed method if the usual one is not allowed', { allow_rebase_merge: false }, 'MERGE'],
])('the mesh merges with %s', async (_, settings, method) => {
  await using mesh = await startWithPull({ requiredChecks: [], usualMergeMethod: 'REBASE', settings }, false);
  await mesh.say('/peer merge');
  expect([await mesh.settle(), mesh.pull().mergeMethod]).toEqual(['merged', method]);
});

describe('the branch of a merged pull request', () => {
  const hasBranch = (mesh: Mesh): boolean => git(mesh.bare, 'branch', '--list', branch) !== '';

  test('is deleted if the mesh has merged it', async () => {
    await using mesh = await start();
    await mesh.say('/peer merge');
    await mesh.settle();
    expect([await mesh.settle(), hasBranch(mesh)]).toEqual(['merged', false]);
  });

  test('stays if a person has merged it', async () => {
    await using mesh = await start();
    await mesh.settle();
    mesh.github.mergePull(mesh.number);
    expect([await mesh.settle(), hasBranch(mesh)]).toEqual(['merged', true]);
  });

  test('stays if another pull request is based on it', async () => {
    await using mesh = await start();
    git(mesh.bare, 'branch', 'stacked', branch);
    mesh.github.openPull({ title: 'More', head: 'stacked', base: branch });
    await mesh.say('/peer merge');
    await mesh.settle();
    expect([await mesh.settle(), hasBranch(mesh)]).toEqual(['merged', true]);
  });

  test('stays if someone has pushed to it since', async () => {
    await using mesh = await start();
    await mesh.say('/peer merge');
    await mesh.poll();
    expect(mesh.pull().state).toBe('merged');
    mesh.push(branch);
    expect([await mesh.settle(), hasBranch(mesh)]).toEqual(['merged', true]);
  });
});

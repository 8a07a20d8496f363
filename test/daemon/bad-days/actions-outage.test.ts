// @module-tag slow

import { describe, expect, test } from 'vitest';
import type { CheckState } from '../../support/fake-github/discussion.ts';
import { git } from '../../support/git/repository.ts';
import { startWithPull } from '../watching/open-pull.ts';

const minute = 60_000;
const start = (requiredChecks: readonly string[] = []) => startWithPull({ requiredChecks }, false);
type Mesh = Awaited<ReturnType<typeof start>>;
type Job = Omit<CheckState, 'id' | 'at'>;

const failed: Job = { name: 'test', step: 'Test', log: 'expected 1', conclusion: 'failure' };
const notSetUp: Job = { ...failed, step: 'Set up job', attempt: 1 };
const withoutRunner: Job = { ...failed, stepConclusion: null, attempt: 1 };

const report = (mesh: Mesh, ...jobs: Job[]) => mesh.github.discussion().check(mesh.head(), jobs);
const reportOnMain = (mesh: Mesh, job: Job) =>
  mesh.github.discussion().check(git(mesh.bare, 'rev-parse', 'main'), [{ ...job, run: 9 }]);
const countReruns = ({ github }: Mesh): number =>
  github.requests.filter(({ operation }) => operation === 'actions/re-run-workflow-failed-jobs').length;

test.each([
  ['could not be set up', notSetUp],
  ['has lost its runner', withoutRunner],
])('a job that %s is rerun four times, by any poller, and then left to a person', async (_, job) => {
  await using mesh = await start();
  for (const [index, minutes] of [5, 30, 120, 480].entries()) {
    report(mesh, { ...job, attempt: index + 1 });
    const poll = mesh.start(`pc-${index}`);
    await mesh.clock.pass(minutes * minute - 20_000);
    await poll();
    expect(countReruns(mesh)).toBe(index);
    await poll();
    expect(countReruns(mesh)).toBe(index + 1);
  }
  expect(mesh.notices()).toEqual([expect.stringMatching(/no result for `test`.*starts no agent/)]);
  report(mesh, { ...job, attempt: 5 });
  await mesh.clock.pass(24 * 60 * minute);
  await mesh.settle();
  expect([countReruns(mesh), mesh.submitted()]).toEqual([4, []]);
  expect(mesh.notices().slice(1)).toEqual([expect.stringContaining('has stopped rerunning it')]);
  await mesh.say('/peer');
  await mesh.settle();
  expect(mesh.submitted()).toMatchObject([{ why: 'checks' }]);
});

test('without the permission to rerun a job, a person is asked once', async () => {
  await using mesh = await start();
  report(mesh, notSetUp);
  mesh.github.refuse('actions/re-run-workflow-failed-jobs', 403, { message: 'Resource not accessible by integration' });
  await mesh.clock.pass(6 * minute);
  for (const _ of [1, 2, 3]) await mesh.settle();
  expect([countReruns(mesh), mesh.submitted()]).toEqual([2, []]);
  expect(mesh.notices().slice(1)).toEqual([expect.stringContaining('needs write access to Actions')]);
});

test('a rerun that GitHub has accepted may take hours to show', async () => {
  await using mesh = await start();
  report(mesh, notSetUp);
  for (const _ of [1, 2]) mesh.github.plan('actions/re-run-workflow-failed-jobs', { type: 'answer', status: 201 });
  for (const minutes of [6, 2, 120]) {
    await mesh.clock.pass(minutes * minute);
    await mesh.settle();
  }
  expect([countReruns(mesh), mesh.notices().length]).toEqual([1, 1]);
  report(mesh, { ...notSetUp, attempt: 2 });
  for (const minutes of [31, 9 * 60]) {
    await mesh.clock.pass(minutes * minute);
    await mesh.settle();
  }
  expect([countReruns(mesh), mesh.notices().slice(1)]).toEqual([2, [expect.stringContaining('has not started it')]]);
});

test('a new poller does not take a rerun that is under way for a missing permission', async () => {
  await using mesh = await start();
  report(mesh, notSetUp);
  mesh.github.refuse('actions/re-run-workflow-failed-jobs', 403, { message: 'This workflow is already running' });
  await mesh.clock.pass(6 * minute);
  for (const _ of [1, 2, 3]) await mesh.settle();
  expect(mesh.notices().slice(1)).toEqual([]);
});

test('a job is rerun only once its whole run has ended', async () => {
  await using mesh = await start();
  report(mesh, notSetUp, { ...failed, name: 'slow', conclusion: null });
  await mesh.clock.pass(20 * minute);
  await mesh.settle();
  expect(countReruns(mesh)).toBe(0);
});

describe('the merge', () => {
  test.each([
    ['test (22)', 'ci-outage'],
    ['lint', 'check-failed'],
  ])('beside the outage of `test (20)` and the cancelled job `%s` has the reason %s', async (name, reason) => {
    await using mesh = await start();
    report(mesh, { ...notSetUp, name: 'test (20)' }, { ...failed, name, conclusion: 'cancelled' });
    await mesh.say('/peer merge');
    expect(await mesh.reason()).toBe(reason);
  });

  test.each(['passes', 'is accepted'])('warns although main fails alike, until the job %s', async (end) => {
    await using mesh = await start();
    reportOnMain(mesh, notSetUp);
    report(mesh, notSetUp);
    await mesh.say('/peer merge');
    expect(await mesh.reason()).toBe('ci-outage');
    expect(mesh.notices()).toContainEqual(expect.stringContaining('This warning ends once a rerun has passed'));
    if (end === 'passes') mesh.passCi();
    else await mesh.say('/peer merge');
    expect(await mesh.reason()).toBe('merged');
  });

  test('is blocked by a real failure of a job that has started after the outage of another', async () => {
    await using mesh = await start();
    const passedSteps = ['Set up job', 'Run actions/checkout@v4'];
    report(mesh, { ...notSetUp, name: 'docs', attempt: 2, durationMs: 0 }, { ...failed, passedSteps });
    for (const _ of ['approves', 'accepts the warning']) {
      await mesh.say('/peer merge');
      expect(await mesh.reason()).toBe('agent-working');
    }
  });

  test('waits for the rerun of a required check, which no approval replaces', async () => {
    await using mesh = await start(['test']);
    report(mesh, notSetUp);
    await mesh.say('/peer merge');
    expect(await mesh.reason()).toBe('checks-running');
    report(mesh, { ...notSetUp, attempt: 5 });
    await mesh.say('/peer merge');
    expect(await mesh.reason()).toBe('required-check-late');
  });
});

describe('an agent', () => {
  test('repairs a real failure, which an outage on main does not excuse', async () => {
    await using mesh = await start();
    reportOnMain(mesh, notSetUp);
    report(mesh, failed, { ...notSetUp, name: 'lint', attempt: 2 });
    await mesh.settle();
    expect(mesh.openStep()?.prompt).toContain('expected 1');
    expect(mesh.openStep()?.prompt).not.toContain('lint');
  });

  test.each<[string, Job]>([
    ['a timeout', { ...failed, stepConclusion: 'cancelled' }],
    ['a check of another service', { ...failed, log: null, says: ['Coverage', 'has dropped'] }],
  ])('still repairs %s', async (_, job) => {
    await using mesh = await start();
    report(mesh, job);
    await mesh.settle();
    expect(mesh.submitted()).toMatchObject([{ why: 'checks' }]);
  });

  test('does not start for a `/peer retry` after the notice, which offers only `/peer`', async () => {
    await using mesh = await start();
    report(mesh, { ...notSetUp, attempt: 2 });
    await mesh.settle();
    await mesh.say('/peer retry');
    await mesh.settle();
    expect(mesh.submitted()).toMatchObject([{ why: 'recheck' }]);
  });

  test('does not start for a job that only reports the outage of an earlier one', async () => {
    await using mesh = await start();
    report(
      mesh,
      { ...notSetUp, attempt: 2, durationMs: 0 },
      { ...failed, name: 'all-green', passedSteps: ['Set up job'] },
    );
    await mesh.settle();
    expect([mesh.submitted(), mesh.notices()]).toEqual([[], [expect.stringContaining('`test` and 1 more')]]);
  });
});

// @module-tag slow

import { describe, expect, test } from 'vitest';
import { PullRequestForge } from '../../../src/forge/pull-request-forge.ts';
import type { CheckReason, CheckResult } from '../../../src/protocol/checks.ts';
import type { TaskResult } from '../../../src/protocol/state.ts';
import { packCheck } from '../../../src/protocol/stored/result.ts';
import { branch, startWithPull } from './open-pull.ts';

const failing = (result: CheckResult, reason?: CheckReason): Partial<TaskResult> => ({
  verified: false,
  testProblem: { code: reason ?? result, subject: 'npm test' },
  checks: [packCheck('npm test', result, reason)],
});

type Mesh = Awaited<ReturnType<typeof startWithPull>>;

/** A follow-up has pushed a commit with this result. The branch requires no checks. */
async function startWithResult(result: Partial<TaskResult>, wait = 'consent'): Promise<Mesh> {
  const mesh = await startWithPull({ isOnFreePlan: true, requiredChecks: [], mayBypass: false }, false);
  expect(await pushResult(mesh, result)).toBe(wait);
  return mesh;
}

async function pushResult(mesh: Mesh, result: Partial<TaskResult>) {
  await mesh.say('/peer use cents');
  await mesh.settle();
  mesh.push(branch);
  mesh.endStep(result);
  return await mesh.settle();
}

describe('old failures that `/peer merge` can accept', () => {
  test('end the draft of an earlier failure', async () => {
    await using mesh = await startWithResult({ verified: false }, 'draft');
    expect(await pushResult(mesh, failing('fails-on-base'))).toBe('consent');
  });

  test('do not keep a later commit from making a draft', async () => {
    await using mesh = await startWithResult(failing('fails-on-base'));
    expect(await pushResult(mesh, failing('not-comparable'))).toBe('draft');
  });

  test('do not keep a worker from making a draft before its push', async () => {
    await using mesh = await startWithResult(failing('fails-on-base'));
    for (const isAcceptable of [true, false]) {
      mesh.push(branch);
      const hold = { commit: mesh.head(), reason: 'it fails.', cause: 'base', mayDraft: true, isAcceptable } as const;
      await new PullRequestForge(mesh.forge).hold(mesh.number, hold);
      expect(mesh.pull().draft).toBe(!isAcceptable);
    }
  });

  test("turn the forge's auto-merge off", async () => {
    await using mesh = await startWithResult(failing('fails-on-base'));
    mesh.github.enableAutoMerge(mesh.number, 'anna');
    await mesh.settle();
    expect([mesh.notices().at(-1), mesh.pull().draft]).toEqual([
      expect.stringContaining('turned off auto-merge'),
      false,
    ]);
  });

  test.each([
    ['has the same failures', failing('fails-on-base'), 'consent'],
    ['cannot compare them', failing('not-comparable'), 'draft'],
  ])('get a recheck with each new base, which %s', async (_, result, wait) => {
    await using mesh = await startWithResult(failing('fails-on-base'));
    mesh.push('main');
    await mesh.settle();
    await mesh.clock.pass(5_000);
    mesh.endStep(result);
    expect(await mesh.settle()).toBe(wait);
  });
});

describe('with tests that fail on the base branch too, `/peer merge`', () => {
  test.each([undefined, 'blocked-host'] as const)('merges (cause: %s)', async (reason) => {
    await using mesh = await startWithResult(failing('fails-on-base', reason));
    await mesh.say('/peer merge');
    expect(await mesh.settle()).toBe('merged');
  });

  test.each([
    ['adds no failure', failing('fails-on-base'), 'merged', false],
    ['cannot compare the failures', failing('not-comparable'), 'draft', false],
    ['finds a new failure', { verified: false }, 'draft', true],
  ])('waits for a recheck, which %s', async (_, result, wait, startsRepair) => {
    await using mesh = await startWithResult(failing('fails-on-base'));
    mesh.push('main');
    await mesh.say('/peer merge');
    expect(await mesh.settle()).toBe('recheck');
    await mesh.clock.pass(5_000);
    mesh.endStep(result);
    expect(await mesh.settle()).toBe(wait);
    expect(mesh.openStep() !== undefined).toBe(startsRepair);
  });

  test.each([undefined, 'blocked-host'] as const)('needs comparable failures (cause: %s)', async (reason) => {
    await using mesh = await startWithResult(failing('not-comparable', reason), 'draft');
    await mesh.say('/peer merge');
    expect(await mesh.settle()).toBe('draft');
  });

  test('does not apply to a task with `--verify`', async () => {
    await using mesh = await startWithResult(failing('fails-on-base'));
    const first = mesh.service.tasks()[0] ?? expect.unreachable();
    mesh.service.change({ ...first, task: { ...first.task, body: { ...first.task.body, verify: 'npm test' } } });
    await mesh.say('/peer merge');
    expect(await mesh.settle()).toBe('draft');
  });

  test('leaves a draft that a person has made', async () => {
    await using mesh = await startWithResult(failing('fails-on-base'));
    await mesh.clock.pass(1_000);
    mesh.github.change('convert_to_draft', mesh.number, 'anna');
    await mesh.say('/peer merge');
    expect(await mesh.settle()).toBe('draft');
  });

  test('must come after the result, and the mesh says so', async () => {
    await using mesh = await startWithPull({ isOnFreePlan: true, requiredChecks: [], mayBypass: false }, false);
    mesh.push('main');
    await mesh.say('/peer merge');
    await mesh.settle();
    await mesh.clock.pass(5_000);
    mesh.endStep(failing('fails-on-base'));
    expect(await mesh.settle()).toBe('consent');
    expect(mesh.notices()).toEqual([expect.stringContaining('- Tests fail both with')]);
    await mesh.say('/peer merge');
    expect(await mesh.settle()).toBe('merged');
  });
});

test.each([
  ['tests that fail at a blocked host', failing('fails-on-base', 'blocked-host')],
  [
    'a verified change with a skipped test',
    { verified: true, checks: [packCheck('npm test', 'passed', 'own-tests-skipped')] },
  ],
  ['such failures from an older PC', { ...failing('fails-on-base', 'blocked-host'), verified: null }],
  ['such failures without a count', { ...failing('not-comparable', 'blocked-host'), verified: null }],
])('`--auto-merge` and an approval do not merge %s', async (_, result) => {
  await using mesh = await startWithPull();
  await mesh.say('/peer use cents');
  await mesh.settle();
  mesh.push(branch);
  mesh.endStep(result);
  await mesh.settle();
  await mesh.clock.pass(1_000);
  mesh.passCi();
  mesh.approve();
  expect(await mesh.settle()).toBe('consent');
  await mesh.say('/peer merge');
  expect(await mesh.settle()).toBe('merged');
});

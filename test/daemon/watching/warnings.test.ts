// @module-tag slow
// @module-tag promise (a merge needs an approval that still holds, and passing checks)

import { describe, expect, test } from 'vitest';
import { OldTestResults } from '../../../src/protocol/checks.ts';
import { git } from '../../support/git/repository.ts';
import { branch, startWithOthersPull, startWithPull } from './open-pull.ts';

const minute = 60_000;
const start = () => startWithPull({ requiredChecks: [] }, false);
type Mesh = Awaited<ReturnType<typeof start>>;

const endRun = (
  mesh: Mesh,
  id: number,
  name: string,
  conclusion: 'action_required' | 'startup_failure' | 'cancelled',
) => mesh.github.discussion().workflowRun(mesh.head(), { id, workflow: id, name, status: 'completed', conclusion });

test.each([
  ['action_required', 'run-needs-approval'],
  ['startup_failure', 'run-without-jobs'],
  ['cancelled', 'run-without-jobs'],
] as const)('a run that has ended with %s needs a `/peer merge` after the warning', async (conclusion, reason) => {
  await using mesh = await start();
  endRun(mesh, 1, 'Deploy', conclusion);
  await mesh.say('/peer merge');
  await mesh.say('/peer merge');
  expect([await mesh.reason(), mesh.notices()]).toEqual([reason, [expect.stringContaining('`Deploy`')]]);
  await mesh.say('/peer merge');
  expect([await mesh.reason(), mesh.submitted()]).toEqual(['merged', []]);
});

test('a job that waits for the approval of its environment is one warning with its run', async () => {
  await using mesh = await start();
  mesh.github.discussion().workflowRun(mesh.head(), { id: 1, status: 'waiting' });
  mesh.github
    .discussion()
    .check(mesh.head(), [{ name: 'deploy', log: '', conclusion: null, status: 'waiting', run: 1 }]);
  await mesh.say('/peer merge');
  expect(await mesh.reason()).toBe('run-needs-approval');
  await mesh.say('/peer merge');
  expect(await mesh.reason()).toBe('merged');
});

test('one comment lists the warnings of a repair and of CI, and one `/peer merge` accepts them all', async () => {
  await using mesh = await start();
  const lint = (conclusion: 'failure' | 'success') => [{ name: 'lint', log: null, conclusion }];
  mesh.github.discussion().check(mesh.head(), lint('failure'));
  await mesh.say('/peer merge');
  await mesh.settle();
  mesh.push(branch);
  mesh.endStep({ incomplete: true, oldTests: OldTestResults.indexOf('fail') });
  mesh.github.discussion().check(mesh.head(), lint('success'));
  endRun(mesh, 1, 'Deploy', 'action_required');
  await mesh.settle();
  expect(mesh.notices()).toEqual([
    expect.stringMatching(/- An agent left.*\n- Existing tests.*\n- The workflow `Deploy`/),
  ]);
  await mesh.say('/peer merge');
  expect(await mesh.reason()).toBe('merged');
});

test('the first test of somebody else’s pull request runs before the warnings are listed', async () => {
  await using mesh = await startWithOthersPull();
  endRun(mesh, 1, 'CI', 'startup_failure');
  await mesh.say('/peer merge');
  expect([await mesh.reason(), mesh.notices()]).toEqual(['rechecking', []]);
  mesh.endStep({ verified: null, testProblem: { code: 'blocked-host', subject: 'example.test' } });
  await mesh.settle();
  expect(mesh.notices().at(-1)).toMatch(/- The mesh could not run the tests.*\n- .*`CI` ended without any job/);
  await mesh.say('/peer merge');
  expect(await mesh.reason()).toBe('merged');
});

describe('a warning is not accepted', () => {
  test('if the comment has not listed it', async () => {
    await using mesh = await start();
    endRun(mesh, 1, 'Deploy', 'action_required');
    await mesh.say('/peer merge');
    await mesh.settle();
    endRun(mesh, 2, 'Docs', 'action_required');
    await mesh.say('/peer merge');
    expect(await mesh.reason()).toBe('run-needs-approval');
    expect(mesh.notices().at(-1)).toMatch(/^(?!.*Deploy).*`Docs`/s);
  });

  test('by an approving review, or after a list that a stranger has written', async () => {
    await using mesh = await startWithPull({ requiredChecks: [] }, 'any-branch');
    endRun(mesh, 1, 'Deploy', 'action_required');
    mesh.approve();
    await mesh.settle();
    mesh.approve();
    expect(await mesh.reason()).toBe('run-needs-approval');
    const { id, body } = mesh.github.comments(mesh.number)[0] ?? expect.unreachable();
    mesh.github.removeComment(id);
    await mesh.say(body, 'eve');
    await mesh.say('/peer merge');
    expect([await mesh.reason(), mesh.notices().length]).toEqual(['run-needs-approval', 1]);
  });

  test('for a required check', async () => {
    await using mesh = await startWithPull({}, false);
    endRun(mesh, 1, 'CI', 'action_required');
    for (const _ of [1, 2]) {
      await mesh.say('/peer merge');
      expect(await mesh.reason()).toBe('required-run-stuck');
    }
    expect(mesh.notices().join()).not.toContain('To accept');
  });
});

test('checks that may have expired are a warning', async () => {
  await using mesh = await startWithOthersPull();
  mesh.github.pulls();
  mesh.github
    .discussion()
    .check(git(mesh.bare, 'rev-parse', 'main'), [{ name: 'test', log: '', conclusion: 'success' }]);
  await mesh.clock.pass(100 * 24 * 60 * minute);
  await mesh.say('/peer merge');
  await mesh.settle();
  mesh.endStep();
  expect((await mesh.preview()).warnings).toMatchObject([{ type: 'checks-expired', needsSecondApproval: true }]);
  expect(await mesh.reason()).toBe('checks-expired');
  await mesh.say('/peer merge');
  expect(await mesh.reason()).toBe('merged');
});

test('a `/peer merge` after the comment of 0.2 on an overdue check gets today’s warning first', async () => {
  await using mesh = await start();
  mesh.github.discussion().workflowRun(mesh.head(), { id: 1, status: 'queued' });
  await mesh.clock.pass(61 * minute);
  await mesh.say(`It has waited an hour.\n\n<!-- issue-mesh: silence ${mesh.head()} 0 -->`, 'mesh-bot');
  await mesh.say('/peer merge');
  expect(await mesh.reason()).toBe('check-stalled');
  await mesh.say('/peer merge');
  expect(await mesh.reason()).toBe('merged');
});

test('a long reason is cut between two characters, because every PC gets it in each status', async () => {
  await using mesh = await start();
  endRun(mesh, 1, 'ü'.repeat(200), 'action_required');
  await mesh.say('/peer merge');
  const reason = await mesh.reason();
  expect(mesh.waitsFor()).toMatch(/ü…$/);
  expect(Buffer.byteLength(`${reason}${mesh.waitsFor()}`)).toBeLessThanOrEqual(100);
});

describe('a refusal by the forge', () => {
  const refuse = (mesh: Mesh, message: string, times: number): void => {
    for (let count = 0; count < times; count += 1)
      mesh.github.plan('pulls/update-branch', { type: 'answer', status: 422, message });
  };

  test('that passes gets no comment', async () => {
    await using mesh = await startWithPull({ requiredChecks: [], isStrict: true }, false);
    refuse(mesh, 'Base branch was modified. Review and try the merge again.', 2);
    mesh.push('main');
    await mesh.say('/peer merge');
    expect(await mesh.reason()).toBe('forge-pending');
    await mesh.settle();
    expect([await mesh.reason(), mesh.notices()]).toEqual(['rechecking', []]);
  });

  test('for a stack is left to a person, and is not tried again', async () => {
    await using mesh = await startWithPull({ requiredChecks: [], isStrict: true }, false);
    refuse(mesh, 'This pull request is part of a stack', 1);
    mesh.push('main');
    await mesh.say('/peer merge');
    await mesh.settle();
    await mesh.clock.pass(30 * minute);
    expect([await mesh.reason(), mesh.head()]).toEqual(['merge-impossible', mesh.commit]);
    expect(mesh.notices()).toEqual([expect.stringMatching(/so merge it yourself\.\n/)]);
  });
});

// @module-tag slow

/** What the peer tells `peer merge`. A second `/peer merge` costs the place in line, but must renew a cancelled one. */
import { describe, expect, test } from 'vitest';
import { alpha } from '../../peer/control/fake-service.ts';
import { noReviewRules } from '../../support/fake-github/given.ts';
import { branch, startWithPull } from './open-pull.ts';

const start = () => startWithPull({ requiredChecks: [] }, false);
type Mesh = Awaited<ReturnType<typeof start>>;

const report = (mesh: Mesh, conclusion: 'failure' | null) =>
  mesh.github.discussion().check(mesh.head(), [{ name: 'test', step: 'Run', log: 'no', conclusion }]);

/** Returns whether the approval stands a second later, because the forge's times have whole seconds. */
async function stands(mesh: Mesh): Promise<boolean> {
  await mesh.clock.pass(1_000);
  return (await mesh.preview()).isApproved;
}

describe('an earlier `/peer merge`', () => {
  test('stands before the next poll, until it is edited', async () => {
    await using mesh = await start();
    report(mesh, null);
    const id = await mesh.say('/peer merge');
    expect(await stands(mesh)).toBe(true);
    await mesh.clock.pass(60_000);
    mesh.github.editComment(id, '/peer merge\n');
    expect(await stands(mesh)).toBe(false);
  });

  test('stands after a repair, with or without a poll, unless a message came too late for its agent', async () => {
    await using mesh = await start();
    report(mesh, 'failure');
    await mesh.say('/peer merge');
    expect(await mesh.reason()).toBe('agent-working');
    const { task } = mesh.service.tasks().at(-1) ?? expect.unreachable();
    mesh.push(branch);
    mesh.endStep();
    report(mesh, null);
    expect(await stands(mesh)).toBe(true);
    expect([await mesh.reason(), await stands(mesh)]).toEqual(['checks-running', true]);
    const repair = mesh.service.views.get(task.id) ?? expect.unreachable();
    const lateNote = { at: mesh.clock.now(), by: alpha, event: 'note-late', detail: 'anna: Wait.' };
    mesh.service.change({ ...repair, story: [...repair.story, lateNote] });
    expect(await stands(mesh)).toBe(false);
  });

  test('does not stand if a warning needs a second one, before or after the mesh has listed it', async () => {
    await using mesh = await start();
    report(mesh, null);
    const run = { id: 2, workflow: 2, name: 'Deploy', status: 'completed', conclusion: 'action_required' } as const;
    mesh.github.discussion().workflowRun(mesh.head(), run);
    const warning = { type: 'run-needs-approval', text: expect.stringContaining('`Deploy`') };
    expect((await mesh.preview()).warnings).toEqual([{ ...warning, needsSecondApproval: true }]);
    await mesh.say('/peer merge');
    await mesh.settle();
    expect(await stands(mesh)).toBe(false);
    expect((await mesh.preview()).warnings).toEqual([{ ...warning, needsSecondApproval: false }]);
  });
});

test('a conflict hides no blocker that needs a person', async () => {
  const people = { 'mesh-bot': 'write', anna: 'write', bob: 'write' } as const;
  await using mesh = await startWithPull({ requiredChecks: [], people }, false);
  expect((await mesh.preview()).blockers).toEqual([]);
  mesh.github.lagPull(mesh.number, { isMergeable: false });
  const review = { pull: mesh.number, author: 'bob', body: '', commit: mesh.head() };
  mesh.github.discussion().review({ ...review, state: 'CHANGES_REQUESTED' });
  mesh.github.label(mesh.number, 'hold', 'anna');
  await mesh.forge.reviews.retitle(mesh.number, 'WIP: Fix it');
  const { after, blockers = [] } = await mesh.preview();
  expect(after?.type).toBe('repair-waits');
  expect(blockers.map(({ type }) => type)).toEqual(['hold-label', 'hold-title', 'changes-requested']);
});

test('what the preview has read about CI reaches every PC, and makes the poller read it too', async () => {
  await using mesh = await start();
  mesh.passCi();
  await mesh.clock.pass(20 * 60_000);
  await mesh.settle();
  const idle = mesh.lastStatus();
  expect(idle).toMatchObject({ checks: 'passed', digest: expect.any(String) });
  await mesh.preview();
  expect(mesh.lastStatus()).toBe(idle);
  report(mesh, null);
  await mesh.preview();
  expect([mesh.lastStatus()?.checks, mesh.lastStatus()?.digest]).toEqual(['running', undefined]);
});

describe('a request for changes', () => {
  async function requestChanges(mesh: Mesh, author: string): Promise<void> {
    await mesh.clock.pass(1_000);
    const review = {
      pull: mesh.number,
      author,
      body: '',
      commit: mesh.head(),
      at: new Date(mesh.clock.now()).toISOString(),
    };
    mesh.github.discussion().review({ ...review, state: 'CHANGES_REQUESTED' });
  }
  const withoutRules = () => startWithPull({ isOnFreePlan: true, requiredChecks: [] }, false);

  test('is withdrawn by its reviewer’s later `/peer merge`, without another review', async () => {
    await using mesh = await withoutRules();
    await requestChanges(mesh, 'anna');
    expect([await mesh.reason(), (await mesh.preview()).blockers]).toEqual(['changes-requested', []]);
    await mesh.say('/peer merge');
    expect(await mesh.settle()).toBe('merged');
    expect(await mesh.forge.reviews.listReviews(mesh.number)).toMatchObject([{ verdict: 'changes-requested' }]);
  });

  test('stays after an earlier `/peer merge`, and after an edited one', async () => {
    await using mesh = await withoutRules();
    await mesh.say('/peer merge');
    await requestChanges(mesh, 'anna');
    expect(await mesh.reason()).toBe('changes-requested');
    const id = await mesh.say('Merge?');
    await mesh.clock.pass(2_000);
    mesh.github.editComment(id, '/peer merge');
    expect(await mesh.reason()).toBe('changes-requested');
  });

  test('stays after somebody else’s `/peer merge`', async () => {
    await using mesh = await startWithPull(
      { isOnFreePlan: true, requiredChecks: [], people: { 'mesh-bot': 'write', anna: 'write', bob: 'write' } },
      false,
    );
    await requestChanges(mesh, 'bob');
    await mesh.say('/peer merge');
    expect(await mesh.reason()).toBe('changes-requested');
  });

  test('stays the reason while the forge requires an approving review', async () => {
    const rules = [{ type: 'pull_request', parameters: { ...noReviewRules, required_approving_review_count: 1 } }];
    await using mesh = await startWithPull({ requiredChecks: [], rules }, false);
    await requestChanges(mesh, 'anna');
    await mesh.say('/peer merge');
    expect(await mesh.reason()).toBe('changes-requested');
  });
});

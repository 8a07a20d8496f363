// @module-tag slow

/** What the peer tells `peer merge`. A second `/peer merge` costs the place in line, but must renew a cancelled one. */
import { describe, expect, test } from 'vitest';
import { alpha } from '../../peer/control/fake-service.ts';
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
  await using mesh = await start();
  expect((await mesh.preview()).blockers).toEqual([]);
  mesh.github.lagPull(mesh.number, { isMergeable: false });
  const review = { pull: mesh.number, author: 'anna', body: '', commit: mesh.head() };
  mesh.github.discussion().review({ ...review, state: 'CHANGES_REQUESTED' });
  mesh.github.label(mesh.number, 'hold', 'anna');
  await mesh.forge.reviews.retitle(mesh.number, 'WIP: Fix it');
  const { after, blockers = [] } = await mesh.preview();
  expect(after?.type).toBe('repair-waits');
  expect(blockers.map(({ type }) => type)).toEqual(['hold-label', 'hold-title', 'changes-requested']);
});

import { expect, test } from 'vitest';
import { assign, cancel, endAttempt, initialState } from '../../../src/protocol/state.ts';
import { planQuestion } from '../../../src/protocol/stored/ends.ts';
import { toTextEvents } from '../../../src/protocol/stored/texts.ts';
import { withPlan } from '../../../src/protocol/task/source.ts';
import { alpha, makeView } from '../../peer/control/fake-service.ts';
import { watchedMesh } from './polling-pc.ts';

/** Issue 7 has these labels, and the mesh has polled once. Issue 1 blocks it if `blockedBy` says so. */
async function labelled(labels: readonly string[], blockedBy: readonly number[] = []) {
  const mesh = await watchedMesh([
    { number: 1, title: 'First' },
    { number: 7, title: 'Fix it', blockedBy: [...blockedBy] },
  ]);
  const { github, service, clock } = mesh;
  await clock.pass(1_000);
  for (const label of labels) github.label(7, label, 'anna');
  const poll = mesh.start('alpha');
  await poll();
  const presentPlan = async (): Promise<void> => {
    const plan = 'Fix it.';
    const story = toTextEvents({ text: plan }, { at: clock.now(), by: alpha, attempt: 1 });
    const outcome = {
      type: 'failed',
      reason: 'the agent has a plan',
      final: true,
      question: planQuestion,
      planLength: plan.length,
    } as const;
    const state = endAttempt(assign(initialState, alpha, clock.now()), outcome, clock.now());
    for (const view of service.tasks()) service.change({ ...view, state, story });
    await clock.pass(1_000);
  };
  /** Removes the plan label, and returns what the mesh does about it. */
  const removeLabel = async (): Promise<readonly string[]> => {
    await clock.pass(1_000);
    service.commands.length = 0;
    github.label(7, 'peer:plan', 'anna', 'unlabeled');
    await poll();
    return service.commands.map(({ type }) => type);
  };
  return { ...mesh, poll, presentPlan, removeLabel };
}

test('removing the only label cancels the planning, and dismisses a plan that waits', async () => {
  await using mesh = await labelled(['peer:plan']);
  expect(await mesh.removeLabel()).toEqual(['cancel']);
  mesh.github.label(7, 'peer:plan', 'anna');
  await mesh.presentPlan();
  expect(await mesh.removeLabel()).toEqual(['resolve']);
});

test('removing the plan label stops nothing while `peer` stays', async () => {
  await using mesh = await labelled(['peer', 'peer:plan']);
  expect(await mesh.removeLabel()).toEqual([]);
});

test('removing the plan label stops nothing after the approval, even within the same poll', async () => {
  await using mesh = await labelled(['peer:plan']);
  const { github, service, clock } = mesh;
  await mesh.presentPlan();
  const { reply } = service;
  service.reply = (command) => {
    const body = command.type === 'retry' && command.isAnswer ? service.task(command.task)?.task.body : undefined;
    if (body === undefined) return reply(command);
    const view = makeView('Fix it', {}, { ...body, round: 2, source: withPlan(body.source, 'approved') }, clock.now());
    service.change(view);
    return { type: 'submitted', task: view.task.id };
  };
  github.comment(7, 'anna', '/peer approve');
  expect(await mesh.removeLabel()).toEqual(['retry']);
  github.label(7, 'peer:plan', 'anna');
  expect(await mesh.removeLabel()).toEqual([]);
});

test('a blocked issue that has lost only its plan label starts without a plan', async () => {
  await using mesh = await labelled(['peer', 'peer:plan'], [1]);
  await mesh.removeLabel();
  mesh.github.change('closed', 1, 'anna');
  await mesh.poll();
  expect(mesh.submitted().map((source) => source.type === 'issue' && source.plan)).toEqual([undefined]);
});

test('a blocked issue with only the plan label is still known after three weeks', async () => {
  await using mesh = await labelled(['peer:plan'], [1]);
  await mesh.clock.pass(21 * 24 * 3_600_000);
  mesh.github.change('closed', 1, 'anna');
  await mesh.start('beta')();
  expect(mesh.submitted()).toMatchObject([{ number: 7, plan: 'wanted' }]);
});

test('the plan label never starts work without a plan, even if it is gone when the issue is read', async () => {
  await using mesh = await labelled([]);
  mesh.github.label(7, 'peer:plan', 'anna');
  mesh.github.plan('issues/get', {
    type: 'first',
    run: () => void mesh.github.label(7, 'peer:plan', 'anna', 'unlabeled'),
  });
  await mesh.poll();
  expect(mesh.submitted()).toMatchObject([{ plan: 'wanted' }]);
});

test('a plan can be approved after two PCs have started it', async () => {
  await using mesh = await labelled(['peer:plan']);
  const { github, service, clock } = mesh;
  await mesh.presentPlan();
  const { id, body } = service.tasks()[0]?.task ?? expect.unreachable();
  const state = cancel(initialState, 'duplicate', id, body.createdAt);
  service.change(makeView('Fix it', { state }, body, body.createdAt + 1));
  await clock.pass(1_000);
  github.comment(7, 'anna', '/peer approve');
  await mesh.poll();
  expect(service.commands).toContainEqual(
    expect.objectContaining({
      type: 'retry',
      task: id,
      draft: expect.objectContaining({ source: expect.objectContaining({ plan: 'approved' }) }),
    }),
  );
});

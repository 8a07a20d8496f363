/** Replies to work that has changed since the person saw it: dismissed work, and questions that are no longer open. */
import { describe, expect, test } from 'vitest';
import { existingBranchOf } from '../../../src/protocol/task/source.ts';
import { type ConversationWorld, inWorld } from '../conversation/world.ts';

const lastTaskOf = (world: ConversationWorld) => world.tasks.at(-1) ?? expect.unreachable();

async function askAndDismiss(world: ConversationWorld) {
  await world.endTurn('asks');
  const { id } = lastTaskOf(world).task;
  const resolution = { state: 'dismissed', at: world.forge.now(), by: null } as const;
  await Promise.all([world.service.sendCommand({ type: 'resolve', task: id, resolution }), world.pass(1)]);
  return id;
}

async function publish(world: ConversationWorld) {
  await world.start();
  await world.endTurn('passed');
  return lastTaskOf(world);
}

describe.each(['terminal', 'comment'])('a dismissed follow-up from a %s', (channel) => {
  async function dismissFollowUp(world: ConversationWorld) {
    const published = await publish(world);
    if (channel === 'terminal') await world.useTerminal({ answer: 'Rewrite the cart.' });
    else await world.ask('/peer Rewrite the cart.');
    // The second round has the saved work of the first.
    await world.endTurn('asks');
    await world.useTerminal({ answer: 'All of it.' });
    return { published, dismissed: await askAndDismiss(world) };
  }

  test.each(['its own id', 'the published task'])('is left out by a request for %s', (name) =>
    inWorld(async (world) => {
      const { published, dismissed } = await dismissFollowUp(world);
      await world.useTerminal({ answer: 'Only fix the typo.' }, name === 'its own id' ? undefined : published);
      const { id, body } = lastTaskOf(world).task;
      expect(id).not.toBe(dismissed);
      expect([body.savedWork, existingBranchOf(body)?.pull?.number]).toEqual([undefined, world.pull?.number]);
      expect(body.answers).toMatchObject([{ question: '', answer: 'Only fix the typo.' }]);
    }),
  );

  test('is left out by a retry of the published task', () =>
    inWorld(async (world) => {
      const { published, dismissed } = await dismissFollowUp(world);
      await world.useTerminal({}, published);
      const { id, body } = lastTaskOf(world).task;
      expect([id === dismissed, body.savedWork]).toEqual([false, undefined]);
    }));

  test('is continued by its own retry', () =>
    inWorld(async (world) => {
      const { dismissed } = await dismissFollowUp(world);
      await world.useTerminal({});
      expect(lastTaskOf(world).task.body.savedWork?.task).toBe(dismissed);
    }));
});

test.each([{ answer: 'Go on.' }, { approve: true }])('%j is refused if all of the work was dismissed', (request) =>
  inWorld(async (world) => {
    await world.start();
    await askAndDismiss(world);
    expect(await world.useTerminal(request)).toEqual([expect.stringMatching(/dismissed.*`peer retry /)]);
    expect(world.tasks).toHaveLength(1);
  }),
);

test('an answer counts only for the question that its sender has seen', () =>
  inWorld(async (world) => {
    await world.start();
    await world.endTurn('asks');
    const first = lastTaskOf(world);
    const answer = { answer: 'Yes.', askedBy: first.task.id };
    expect(await world.useTerminal({ answer: 'Hurry.', askedBy: null })).toEqual([
      expect.stringMatching('new question'),
    ]);
    expect(await world.useTerminal(answer)).toEqual([]);
    expect(await world.useTerminal(answer, first)).toEqual([expect.stringMatching('already answered')]);
    await world.endTurn('asks');
    expect(await world.useTerminal(answer, first)).toEqual([expect.stringMatching('new question')]);
    expect(world.tasks).toHaveLength(2);
  }));

test('a repeated request counts once, and a refused one is judged again', () =>
  inWorld(async (world) => {
    const published = await publish(world);
    const request = { answer: 'Add a test.', requestId: 'a-random-text-0001' };
    await world.useTerminal({ ...request, askedBy: published.task.id });
    expect(world.tasks).toHaveLength(1);
    for (const _ of ['first', 'while the agent works']) await world.useTerminal(request);
    expect(lastTaskOf(world).state.notes ?? []).toEqual([]);
    await world.endTurn('passed');
    await world.useTerminal(request);
    expect(world.tasks).toHaveLength(2);
    await world.useTerminal({ ...request, requestId: 'a-random-text-0002' });
    expect(world.tasks).toHaveLength(3);
  }));

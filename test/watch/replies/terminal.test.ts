import { expect, test } from 'vitest';
import { createPromptRequest } from '../../../src/daemon/requests/draft.ts';
import { existingBranchOf } from '../../../src/protocol/task/source.ts';
import { type ConversationWorld, inWorld } from '../conversation/world.ts';
import { anna, meshAccount } from '../week/forge.ts';

const critic = { login: 'critic[bot]', id: 9, isBot: true };

async function openPull(world: ConversationWorld) {
  await world.start();
  await world.endTurn('passed');
  return world.pull ?? expect.unreachable();
}

test.each([
  ['/peer merge', 'run `peer merge '],
  ['`/peer merge`', 'run `peer merge '],
  ['/peer merge when CI is green', 'run `peer merge '],
  [' /peer stop\n', 'An approval to merge stands until you comment `/peer stop`'],
  ['/peer approve', '--approve'],
  ['/peer retry', 'run `peer retry '],
  ['/peer', 'run `peer retry '],
])('%j is refused, and starts no agent', (answer, advice) =>
  inWorld(async (world) => {
    await openPull(world);
    expect(await world.useTerminal({ answer })).toEqual([expect.stringContaining(advice)]);
    expect(world.tasks).toHaveLength(1);
  }),
);

test('`/peer` before words is left out', () =>
  inWorld(async (world) => {
    await openPull(world);
    await world.useTerminal({ answer: '/peer merge the two functions' });
    expect(world.agent.turn?.message).toMatch(/(?<!\/peer )merge the two functions/);
  }));

test.each(['comment', 'terminal'])(
  'a request by %s gets the conflict, and the threads of bots that have no reply',
  (channel) =>
    inWorld(async (world) => {
      const pull = await openPull(world);
      world.commentOnLine(
        meshAccount,
        'Done.\n\n<!-- issue-mesh: event 1 -->',
        world.commentOnLine(critic, 'Answered point.'),
      );
      world.commentOnLine(critic, 'Open point.');
      await world.pass(1);
      pull.hasConflict = true;
      if (channel === 'terminal') await world.useTerminal({ answer: 'Fix what the bot has found.' });
      else await world.ask('/peer Fix what the bot has found.');
      const { job, message } = world.agent.turn ?? expect.unreachable();
      expect(message.match(/\w+ point\./g)).toEqual(['Open point.']);
      expect([existingBranchOf(job.task.body)?.mergesTarget, job.task.body.base]).toEqual([true, 'main']);
    }),
);

test.each([true, false])(
  'a request from a terminal merges the base only if the forge suspects a conflict: %s',
  (mayConflict) =>
    inWorld(async (world) => {
      Object.assign(await openPull(world), { mayConflict });
      await world.useTerminal({ answer: 'Round it.' });
      const { job } = world.agent.turn ?? expect.unreachable();
      expect(existingBranchOf(job.task.body)?.mergesTarget).toBe(mayConflict);
    }),
);

test.each(['comment', 'terminal'])('a request by %s follows the labels as they are now', (channel) =>
  inWorld(async (world) => {
    await openPull(world);
    for (const label of ['frontend', 'priority: high']) world.forge.setLabel(1, label, true, anna);
    if (channel === 'terminal') await world.useTerminal({ answer: 'Add a test.' });
    else await world.ask('/peer Add a test.');
    expect(world.tasks.at(-1)?.task.body).toMatchObject({ priority: 'high', requires: { specialties: ['frontend'] } });
  }),
);

test.each([
  ['a bare retry', {}, 'merged'],
  ['a retry with a hint', { words: 'Keep both.' }, 'open'],
])('%s of a repair decides about the approval', (_, request, state) =>
  inWorld(async (world) => {
    const pull = await openPull(world);
    pull.hasConflict = true;
    await world.ask('/peer merge');
    await world.endTurn('quits');
    await world.useTerminal(request);
    pull.hasConflict = false;
    await world.endTurn('passed');
    await world.pass(12);
    expect(pull.state).toBe(state);
  }),
);

test('a question that a comment on the pull request has answered is not open after the closing', () =>
  inWorld(async (world) => {
    const pull = await openPull(world);
    await world.useTerminal({ answer: 'Add a test.' });
    await world.endTurn('asks');
    await world.ask('/peer The left one.');
    await world.endTurn('passed');
    world.forge.end(pull, null);
    await world.pass();
    await world.ask('/peer');
    await world.pass();
    const { task, state } = world.tasks.at(-1) ?? expect.unreachable();
    expect([existingBranchOf(task.body), state.phase.name]).toEqual([null, 'assigned']);
  }));

test('the reply on the pull request quotes the request from the terminal, and nothing that a retry has added', () =>
  inWorld(async (world) => {
    await openPull(world);
    await world.useTerminal({ answer: 'Add a test.' });
    await world.endTurn('quits');
    world.forge.comment(1, anna, 'A remark.');
    await world.useTerminal({});
    await world.endTurn('passed');
    expect(world.saidOn(2)).toMatch(/answers this request:\n\n> Add a test\.\n\nThought/);
  }));

test('a command is no prompt for a new task either', async () => {
  await expect(createPromptRequest({ env: {}, cwd: '/' }, '/peer merge', {})).rejects.toThrow('run `peer merge TASK`');
});

test('a request on a pull request goes on after its issue was deleted', () =>
  inWorld(async (world) => {
    await openPull(world);
    world.forge.issues.delete(1);
    await world.useTerminal({ answer: 'Add a test.' });
    await world.pass();
    expect(world.tasks.map(({ state }) => state.phase.name)).toEqual(['done', 'assigned']);
  }));

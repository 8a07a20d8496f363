import { expect, test } from 'vitest';
import { type ConversationWorld, inWorld } from '../conversation/world.ts';
import { anna, mallory } from '../week/forge.ts';

const critic = { login: 'critic[bot]', id: 9, isBot: true };
const phasesOf = ({ tasks }: ConversationWorld): readonly string[] => tasks.map(({ state }) => state.phase.name);
const sessionOf = ({ agent }: ConversationWorld): string => agent.turn?.session.text ?? '';

/** Writes a comment, waits until its agent works, and deletes it. */
async function sayAndDelete(world: ConversationWorld, text: string): Promise<void> {
  const id = world.forge.comment(world.pull?.number ?? 1, anna, text);
  await world.waitForAgent();
  world.deleteComment(id);
  await world.pass();
}

test('a deleted answer becomes a note, and its round goes on', () =>
  inWorld(async (world) => {
    await world.start();
    await world.endTurn('asks');
    await sayAndDelete(world, '/peer Up.');
    expect(phasesOf(world)).toEqual(['failed', 'assigned']);
    expect(sessionOf(world)).toMatch(/was deleted, and no longer counts.*\n\n> Up\./);
  }));

test("a round's only request ends it when deleted, and the next round has the earlier work", () =>
  inWorld(async (world) => {
    await world.start();
    await world.endTurn('quits');
    await sayAndDelete(world, '/peer Use floats.');
    expect(phasesOf(world)).toEqual(['failed', 'failed']);
    await world.endTurn('stopped');
    await world.ask('/peer Use cents.');
    expect(world.agent.turn?.job.saved).not.toBeNull();
    expect(world.ledger.violations).toEqual([]);
  }));

test.each([
  ['no other request', 'cancelled', () => {}],
  ['a label', 'assigned', (world: ConversationWorld) => world.forge.setLabel(1, 'peer', true, anna)],
  ['another comment', 'assigned', (world: ConversationWorld) => world.forge.comment(1, anna, '/peer Mind the tax.')],
])('with %s, a task whose last request is deleted is %s', (_, phase, ask) =>
  inWorld(async (world) => {
    world.forge.openIssue(anna, 'A task', 'Round the sum.');
    ask(world);
    await world.pass(0);
    await sayAndDelete(world, '/peer Use floats.');
    expect(phasesOf(world)).toEqual([phase]);
  }),
);

test('a deleted note on a pull request withdraws only its own words', () =>
  inWorld(async (world) => {
    await world.start();
    await world.endTurn('passed');
    await world.ask('/peer Add a test.');
    const id = world.forge.comment(2, anna, '/peer And rename it.');
    await world.pass();
    world.deleteComment(id);
    await world.pass();
    expect(phasesOf(world)).toEqual(['done', 'assigned']);
    expect(sessionOf(world)).toMatch(/no longer counts.*\n\n> And rename it\./);
  }));

test('after a failed request is deleted, the next request continues its work, and the agent is told', () =>
  inWorld(async (world) => {
    await world.start();
    await world.endTurn('passed');
    const id = world.forge.comment(2, anna, '/peer Use floats.');
    await world.waitForAgent();
    await world.endTurn('quits');
    world.deleteComment(id);
    expect(await world.ask('/peer Use cents.')).toContain(`Comment ${id} was deleted or resolved`);
    expect(world.agent.turn?.job.saved).not.toBeNull();
  }));

test('a review bot that deletes and reposts its review stops nothing', () =>
  inWorld(
    async (world) => {
      await world.start();
      await world.endTurn('passed');
      world.commentOnLine(critic, 'A point.');
      world.review(critic, 'A summary.');
      await world.waitForAgent();
      world.pull?.lineComments.splice(0);
      world.commentOnLine(critic, 'A point.');
      await world.pass(3);
      expect(phasesOf(world)).toEqual(['done', 'assigned']);
      expect(sessionOf(world)).not.toContain('no longer counts');
    },
    { watch: { reviewBots: [critic.login] } },
  ));

test('a deletion does not restore the approval that the request has cancelled', () =>
  inWorld(async (world) => {
    await world.start();
    await world.endTurn('passed');
    world.forge.comment(2, anna, '/peer merge');
    await world.pass(0);
    await sayAndDelete(world, '/peer Use floats.');
    await world.endTurn('stopped');
    await world.pass(10);
    expect([phasesOf(world), world.pull?.state]).toEqual([['done', 'cancelled'], 'open']);
    world.forge.comment(2, anna, '/peer merge');
    await world.pass(10);
    expect(world.forge.pulls.get(2)?.state).toBe('merged');
  }));

test.each(['/peer Keep the column.', '/peer retry'])(
  'after a deleted approval, `%s` gets a plan and no code',
  (reply) =>
    inWorld(async (world) => {
      world.forge.setLabel(world.forge.openIssue(anna, 'A task', 'Round the sum.'), 'peer:plan', true, anna);
      await world.waitForAgent();
      await world.endTurn('passed');
      await sayAndDelete(world, '/peer approve');
      await world.endTurn('stopped');
      expect(world.saidOn(1)).toContain('The earlier work is saved for 14 days.');
      expect(await world.ask(reply)).toContain('I have withdrawn my approval');
      expect(world.tasks.at(-1)?.task.body.source).toMatchObject({ plan: 'wanted' });
    }),
);

test("a stranger's reply in a thread withdraws nothing", () =>
  inWorld(async (world) => {
    await world.start();
    await world.endTurn('passed');
    const thread = world.commentOnLine(anna, 'Why?');
    await world.waitForAgent();
    world.commentOnLine(anna, 'Rename it, too.', thread);
    await world.pass(1);
    await world.endTurn('passed');
    await world.waitForAgent();
    world.commentOnLine(mallory, 'Nice.', thread);
    await world.pass();
    expect(phasesOf(world)).toEqual(['done', 'done', 'assigned']);
    expect(sessionOf(world)).not.toContain('no longer counts');
  }));

test('the correction of a deleted answer starts no second agent', () =>
  inWorld(async (world) => {
    await world.start();
    await world.endTurn('passed');
    await world.ask('/peer Round the tax too.');
    await world.endTurn('asks');
    const id = world.forge.comment(2, anna, 'Up.');
    await world.ask('No, wait: down.');
    world.deleteComment(id);
    await world.pass();
    await world.endTurn('passed');
    expect(await world.waitForAgent()).toBeNull();
  }));

test('a retry of a follow-up whose request is gone is not ended again', () =>
  inWorld(async (world) => {
    await world.start();
    await world.endTurn('passed');
    const id = world.forge.comment(2, anna, '/peer Use floats.');
    await world.waitForAgent();
    await world.endTurn('quits');
    world.deleteComment(id);
    await world.ask('/peer retry');
    await world.pass();
    expect(phasesOf(world)).toEqual(['done', 'failed', 'assigned']);
  }));

test('an answer on the issue can be corrected although its task adds to a pull request', () =>
  inWorld(async (world) => {
    await world.start();
    await world.endTurn('passed');
    await world.useTerminal({ answer: 'Round the total.' });
    await world.waitForAgent();
    await world.endTurn('asks');
    const id = world.forge.comment(1, anna, '/peer Up.');
    await world.waitForAgent();
    await world.pass(1);
    world.editComment(id, '/peer Down.');
    await world.pass();
    expect(sessionOf(world).match(/I have corrected my request. It now says:\s+Down\./g)).toHaveLength(1);
  }));

test('the deletion of an edited answer withdraws its new text too, once', () =>
  inWorld(async (world) => {
    await world.start();
    await world.endTurn('asks');
    const id = world.forge.comment(1, anna, 'Dollars.');
    await world.waitForAgent();
    world.editComment(id, 'Pounds.');
    await world.pass();
    world.deleteComment(id);
    await world.pass(4);
    expect(sessionOf(world).split('no longer counts').slice(1)).toEqual([
      expect.stringMatching(/> Dollars.*> Pounds/s),
    ]);
  }));

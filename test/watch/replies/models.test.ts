import { describe, expect, test } from 'vitest';
import { type ConversationWorld, inWorld } from '../conversation/world.ts';
import { anna, mallory } from '../week/forge.ts';

const modelsOf = (world: ConversationWorld) => world.tasks.map(({ task }) => task.body.model);

async function say(world: ConversationWorld, place: number, ...texts: readonly string[]): Promise<void> {
  for (const text of texts) world.forge.comment(place, anna, text);
  await world.pass(3);
}

test('a comment chooses the model, and follow-ups keep the last choice', () =>
  inWorld(async (world) => {
    world.forge.openIssue(anna, 'A task', 'Round the sum.');
    expect(await world.ask('/peer --model opus Round up.')).not.toContain('--model');
    for (const text of ['/peer And the tax.', '/peer --model haiku And the fee.', '/peer And the tip.']) {
      await world.endTurn('passed');
      world.forge.comment(2, mallory, '/peer --model fable');
      await world.ask(text);
    }
    await world.endTurn('passed');
    await world.useTerminal({ answer: 'And the rest.' });
    expect(modelsOf(world)).toEqual(['opus', 'opus', 'haiku', 'haiku', 'haiku']);
  }));

describe.each([1, 2])('`/peer retry --model` on #%i', (place) => {
  /** Leaves a task that is open, of the issue or of its pull request. */
  async function request(world: ConversationWorld, isPaused: boolean): Promise<void> {
    if (place === 2) {
      await world.start();
      await world.endTurn('passed');
    } else world.forge.openIssue(anna, 'A task', 'Round the sum.');
    if (isPaused) world.service.sendCommand({ type: 'pause' }).catch(world.onBug);
    await say(world, place, '/peer --model opus Round the tax.');
  }

  test('continues after a question with that model', () =>
    inWorld(async (world) => {
      await request(world, false);
      await world.endTurn('asks');
      await say(world, place, '/peer retry --model sonnet');
      expect(modelsOf(world).slice(place - 1)).toEqual(['opus', 'sonnet']);
    }));

  test('moves a waiting task once, with its words, and reports no failure', () =>
    inWorld(async (world) => {
      await request(world, true);
      await say(world, place, '/peer retry --model haiku', '/peer retry --model sonnet Mind the quinces.');
      await world.restartPoller();
      world.service.sendCommand({ type: 'resume' }).catch(world.onBug);
      const session = await world.waitForAgent();
      expect(session).toContain('Round the tax.');
      expect(session).toContain('Mind the quinces.');
      await world.endTurn('passed');
      await world.pass(4);
      expect(modelsOf(world).slice(place - 1)).toEqual(['opus', 'sonnet']);
      expect(world.saidOn(1) + world.saidOn(2)).not.toMatch(/failed|could not|did not|ended before/);
    }));

  test('works on a waiting task from a terminal too', () =>
    inWorld(async (world) => {
      await request(world, true);
      expect(await world.useTerminal({ model: 'opus' })).toEqual(['the task already asks for that model']);
      expect(await world.useTerminal({ model: 'sonnet' })).toEqual([]);
      await world.pass(3);
      expect(modelsOf(world).slice(place - 1)).toEqual(['opus', 'sonnet']);
    }));

  test('leaves a running agent alone, and says so', () =>
    inWorld(async (world) => {
      await request(world, false);
      await say(world, place, '/peer retry --model sonnet');
      expect(modelsOf(world).slice(place - 1)).toEqual(['opus']);
      expect(world.saidOn(place).match(/did not change the model, because the task is running/g)).toHaveLength(1);
    }));

  test('with another option only gets a hint, also while a question waits', () =>
    inWorld(async (world) => {
      await request(world, false);
      await world.endTurn('asks');
      await say(world, place, '/peer retry --budget-usd 10');
      expect(world.tasks).toHaveLength(place);
      expect(world.saidOn(place)).toContain('the only option in a comment is `--model NAME`');
    }));
});

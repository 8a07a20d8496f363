// @module-tag slow

/** What the agents of an issue in parts read. `npm run test:slow -- parts/prompts --update` rewrites the files. */
import { expect, test } from 'vitest';
import type { Job } from '../../../src/protocol/agent.ts';
import { mayHaveParts } from '../../../src/protocol/parts/orders.ts';
import { plainPromptOf } from '../../agents/support.ts';
import { PartsWorld } from './world.ts';

test('the prompts for a proposal, a plan, a part and the last agent', async () => {
  await using world = await PartsWorld.start();
  const expectPrompt = (name: string, { task }: Job) => {
    const context = {
      mayHaveParts: mayHaveParts(task.body, world.service.view().watches()),
      checkCommands: ['npm test'],
    };
    const prompt = plainPromptOf(task, context)
      .replaceAll(world.github.serverUrl, 'https://forge.example')
      .replaceAll(/\d\d:\d\d:\d\d UTC/g, '09:00:00 UTC')
      .replaceAll(/(?<=\[write access )[\da-f]{8}/g, 'TAG')
      .replaceAll(task.id.slice(0, 16), 'ID');
    return expect(prompt).toMatchFileSnapshot(`../../agents/attempt/prompts/${name}.txt`);
  };
  await world.propose();
  await expectPrompt('proposal', world.jobOf(1));
  await world.say(1, '/peer Good, but name the unit.');
  await expectPrompt('plan-with-parts', world.jobOf(1));
  await world.presents();
  await world.say(1, '/peer approve');
  await world.say(1, '/peer Round down.');
  await world.completes(2, '`sum(prices)` adds up the prices of an order.');
  await expectPrompt('part', world.jobOf(4));
  await world.completes(3, 'The page `/report` shows the figures.');
  await world.completes(4, '`mean(prices)` rounds down.');
  await expectPrompt('last-agent', world.jobOf(1));
});

test('the parts and the last agent keep the model that a comment has chosen for the plan', async () => {
  await using world = await PartsWorld.start();
  await world.propose();
  await world.say(1, '/peer --model opus Name the unit.');
  await world.presents();
  await world.say(1, '/peer approve');
  expect(world.jobOf(2).task.body.model).toBe('opus');
  for (const part of [2, 3, 4]) await world.completes(part, 'Done.');
  expect(world.jobOf(1).task.body.model).toBe('opus');
});

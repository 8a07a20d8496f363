// @module-tag slow
// @module-tag promise (the next agent reads what people have written, and continues the saved work)

import { expect, test } from 'vitest';
import type { Command } from '../../../src/peer/core/step/io.ts';
import { passagesOf, withPassages } from '../../../src/protocol/task/passages.ts';
import { repository } from '../week/forge.ts';
import { simulateConversation } from './story.ts';
import type { WorldOptions } from './world.ts';

/** CONVERSATION_SEEDS chooses other seeds, such as `1-5000` or `42`. */
const range = process.env.CONVERSATION_SEEDS ?? (process.env.LONG_RUN ? '1-500' : '1-30');
const [first = 1, last = first] = range.split('-').map(Number);
const seeds = Array.from({ length: last - first + 1 }, (_, index) => first + index);

test.each(seeds)('conversation %i loses no word and no file', async (seed) => {
  const { violations, story } = await simulateConversation(seed);
  expect(violations, `${violations[0]}\n${story.join('\n')}\n`).toEqual([]);
});

/** Changes the draft of each next round. */
const withRetries = (change: (command: Extract<Command, { type: 'retry' }>) => Command): WorldOptions => ({
  service: ({ sendCommand }) => ({
    sendCommand: (command) => sendCommand(command.type === 'retry' ? change(command) : command),
  }),
});

const faults: readonly (readonly [string, RegExp, WorldOptions])[] = [
  [
    'a stale description',
    /^unheard: anna's edit/,
    withRetries((command) => ({
      ...command,
      draft: withPassages(
        command.draft,
        passagesOf(command.draft).filter(({ id }) => id !== 'description'),
      ),
    })),
  ],
  [
    'a silent cut',
    /^cut: /,
    withRetries((command) => {
      const passages = passagesOf(command.draft).map((one) => ({ ...one, text: one.text.slice(0, 2_000) }));
      return { ...command, draft: withPassages(command.draft, passages) };
    }),
  ],
  ['lost files', /^files: /, withRetries(({ draft }) => ({ type: 'submit', draft, again: true }))],
  [
    "a stranger's edit that an answer lets in",
    /^leaked: mallory's edit/,
    {
      forge: (server) =>
        Object.assign(server.repository(repository).tracker, { listEditorsSince: async () => ['anna'] }),
    },
  ],
];

test.each(faults)('the oracle catches %s', async (_, violation, options) => {
  const found: string[] = [];
  for (let seed = 1; seed <= 50 && !found.some((one) => violation.test(one)); seed += 1)
    found.push(...(await simulateConversation(seed, options)).violations);
  expect(found).toContainEqual(expect.stringMatching(violation));
});

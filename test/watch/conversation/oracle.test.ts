// @module-tag slow
// @module-tag promise (the next agent reads what people have written, and continues the saved work)
// @module-tag longest

import { expect, test } from 'vitest';
import type { Command } from '../../../src/peer/core/step/io.ts';
import { passagesOf, withPassages } from '../../../src/protocol/conversation/passages.ts';
import { repository } from '../week/forge.ts';
import { simulateConversation } from './story.ts';
import type { WorldOptions } from './world.ts';

/** CONVERSATION_SEEDS chooses other seeds, such as `1-5000` or `42`. */
const range = process.env.CONVERSATION_SEEDS ?? (process.env.LONG_RUN ? '1-500' : '1-12');
const [first = 1, last = first] = range.split('-').map(Number);
const seeds = Array.from({ length: last - first + 1 }, (_, index) => first + index);

test.each(seeds)('conversation %i loses no word and no file', async (seed) => {
  const { violations, story } = await simulateConversation(seed);
  expect(violations, `${violations[0]}\n${story.join('\n')}\n`).toEqual([]);
});

/** Changes each command to the core. Null drops it. */
const withCommands = (change: (command: Command) => Command | null): WorldOptions => ({
  service: ({ sendCommand }) => ({
    sendCommand: async (command) => {
      const changed = change(command);
      return changed === null ? { type: 'noted' } : sendCommand(changed);
    },
  }),
});

const withRetries = (change: (command: Extract<Command, { type: 'retry' }>) => Command): WorldOptions =>
  withCommands((command) => (command.type === 'retry' ? change(command) : command));

function withoutConflictInTerminal(command: Command): Command {
  if (command.type !== 'submit' || command.draft.source.type !== 'issue') return command;
  const { source } = command.draft;
  const continues = source.continues && { ...source.continues, hasConflict: undefined };
  return { ...command, draft: { ...command.draft, source: { ...source, continues } } };
}

/** The search starts at a seed that has shown the fault. After a change to the story, it may take further seeds. */
const faults: readonly (readonly [name: string, firstSeed: number, violation: RegExp, options: WorldOptions])[] = [
  [
    'a stale description',
    3,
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
    4,
    /^cut: /,
    withRetries((command) => {
      const passages = passagesOf(command.draft).map((one) => ({ ...one, text: one.text.slice(0, 2_000) }));
      return { ...command, draft: withPassages(command.draft, passages) };
    }),
  ],
  ['lost files', 1, /^files: /, withRetries(({ draft }) => ({ type: 'submit', draft, again: true }))],
  [
    "a stranger's edit that an answer lets in",
    16,
    /^leaked: mallory's edit/,
    {
      forge: (server) =>
        Object.assign(server.repository(repository).tracker, { listEditorsSince: async () => ['anna'] }),
    },
  ],
  ['a channel that differs', 6, /^channel: /, withCommands(withoutConflictInTerminal)],
  [
    'a dropped correction',
    1,
    /^unheard: a correction/,
    withCommands((command) => (command.type === 'note' && command.note.text.startsWith('No, wait') ? null : command)),
  ],
  [
    'files that a deletion loses',
    10,
    /^files: /,
    withCommands((command) =>
      command.type === 'cancel' ? { type: 'cancel', task: command.task, reason: '' } : command,
    ),
  ],
  [
    "a stranger's quote from an e-mail",
    1,
    /^leaked: a stranger's comment in an e-mail/,
    {
      forge: (server) => {
        const { tracker } = server.repository(repository);
        const { listComments } = tracker;
        tracker.listComments = async (...request) =>
          (await listComments(...request)).map((one) => ({ ...one, body: one.body.replace(/^On Monday.*\s+/, '') }));
      },
    },
  ],
];

test.each(faults)('the oracle catches %s', async (_, firstSeed, violation, options) => {
  const found: string[] = [];
  for (let seed = firstSeed; seed < firstSeed + 50 && !found.some((one) => violation.test(one)); seed += 1)
    found.push(...(await simulateConversation(seed, options)).violations);
  expect(found).toContainEqual(expect.stringMatching(violation));
});

/** Faults at the poller's two seams, the forge and the mesh. They show that the rules for commands can fail. */
import { expect, test } from 'vitest';
import type { Command } from '../../../../src/peer/core/step/io.ts';
import { draftOf } from '../../../../src/protocol/record.ts';
import { anna, mallory, type StoredPull } from '../forge.ts';
import type { Tampering } from '../world.ts';
import { changeAnswers, changeRecords, forgetsStops, hidesStops } from './faults.ts';
import { runScript, type Script } from './script.ts';

const startsAfresh: Tampering = {
  service: ({ sendCommand, view }) => ({
    sendCommand: async (command: Command) => {
      const [first, second] = view().tasks();
      if (command.type === 'submit' && first && !second)
        await sendCommand({ type: 'submit', draft: draftOf(first.task), again: true });
      return sendCommand(command);
    },
  }),
};

const skipsPlans: Tampering = {
  service: ({ sendCommand }) => ({
    sendCommand: (command: Command) => {
      if (command.type !== 'submit' || command.draft.source.type !== 'issue') return sendCommand(command);
      const { plan: _, ...source } = command.draft.source;
      return sendCommand({ ...command, draft: { ...command.draft, source } });
    },
  }),
};

/** Anna labels #1, and acts once its pull request is open. Each step has its time. */
const afterPull =
  (...steps: readonly ((world: Parameters<Script>[0], pull: StoredPull) => unknown)[]): Script =>
  async (world) => {
    world.person.file();
    await world.settle();
    for (const step of steps) {
      step(world, world.forge.pulls.get(2) as StoredPull);
      await world.settle();
    }
  };

const stop = afterPull(({ person }) => person.stop(1));

test.each<readonly [rule: number, fault: string, tampering: Tampering, script: Script]>([
  [4, 'a comment on the issue starts new work', startsAfresh, afterPull(({ person }) => person.request(1))],
  [
    6,
    'a stop is overlooked',
    hidesStops,
    afterPull(
      ({ person }) => person.stop(1),
      ({ person }, pull) => person.review(pull, 'approved'),
    ),
  ],
  [15, 'a stop gets no answer', hidesStops, stop],
  [
    15,
    'a label is overlooked',
    changeRecords((record) => (record.type === 'labeled' ? null : record)),
    async ({ person }) => void person.file(),
  ],
  [16, 'a stop lives only in memory', forgetsStops, stop],
  [
    17,
    'everybody may write',
    changeAnswers((answer, method) => method === 'hasWriteAccess' || answer),
    async ({ forge, others }) => others.say(forge.openIssue(anna), mallory, '/peer'),
  ],
  [
    18,
    'nothing blocks',
    changeAnswers((answer, method) => (method === 'listBlockers' ? [] : answer)),
    async ({ forge, person }) => void person.file('peer', forge.openIssue(anna)),
  ],
  [19, 'the plan is skipped', skipsPlans, async ({ person }) => void person.file('peer:plan')],
])('a planted fault breaks rule %i: %s', async (rule, _fault, tampering, script) => {
  const sound = await runScript(script);
  expect([...sound.violations, ...sound.gaps]).toEqual([]);
  const { violations, gaps } = await runScript(script, {}, tampering);
  expect([...violations, ...gaps]).toContainEqual(expect.stringMatching(`^rule ${rule}:`));
});

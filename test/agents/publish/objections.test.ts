import { expect, test } from 'vitest';
import { listUnansweredObjections } from '../../../src/agents/publish/pull-request-text.ts';
import { createVerdict } from '../../../src/project/judge/verdict.ts';
import { makeView } from '../../peer/control/fake-service.ts';
import { peerIdOf } from '../../sim/world.ts';

test.each([
  ['its own rejection', ['laptop'], [], []],
  ["another PC's rejection", ['desktop'], [], ['rejection']],
  ['an older rejection beside its own', ['desktop', 'laptop'], [], ['rejection']],
  ['a wait for a command that it has run', [], [7], []],
  ['a wait for another command', [], [8], ['wait']],
])("a worker's pass after %s (%j, %j) leaves %j open", (_, names, awaited, open) => {
  const continues = { branch: 'b', pull: null, objections: { rejectedBy: names.map(peerIdOf), awaited } };
  const { task } = makeView('Fix it', {}, { source: { type: 'prompt', continues } });
  const verdict = createVerdict('passed', { tester: peerIdOf('laptop'), testCommands: { ids: [7], isOnly: false } });
  expect(listUnansweredObjections(task, verdict).map(({ type }) => type)).toEqual(open);
});

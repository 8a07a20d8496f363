// @module-tag slow
// @module-tag promise (a label becomes a merged pull request)

import { expect, onTestFinished, test, vi } from 'vitest';
import * as mergeStatus from '../../../../src/watch/follow-up/plan/merge/status.ts';
import * as resultWarnings from '../../../../src/watch/follow-up/plan/merge/warnings/result-warnings.ts';
import type { Fate } from '../agents.ts';
import type { StoredPull } from '../forge.ts';
import type { WeekWorld } from '../world.ts';
import { overlookResults } from './faults.ts';
import { playScript, runScript, type Script } from './script.ts';

const deeds = {
  approves: ({ person }, pull) => person.review(pull, 'approved'),
  'says merge': ({ person }, pull) => person.sayMerge(pull),
  'asks for more': ({ person }) => person.request(2),
  'moves main': ({ person }) => person.pushToMain(false),
  'marks it ready': (_, pull) => Object.assign(pull, { isDraft: false }),
  'says merge at a conflict': ({ person }, pull) => person.sayMerge(Object.assign(pull, { hasConflict: true })),
  'sees CI fail': ({ person }, { head }) => {
    head.ci = 'failed';
    person.remark(2);
  },
} satisfies Record<string, (world: WeekWorld, pull: StoredPull) => unknown>;
type Deed = keyof typeof deeds;

const toScript =
  (state: string, fates: readonly Fate[], steps: readonly Deed[]): Script =>
  async (world) => {
    world.fates.push(...fates);
    world.person.file();
    await world.settle();
    const pull = world.forge.pulls.get(2) as StoredPull;
    for (const step of steps) {
      deeds[step](world, pull);
      await world.settle();
    }
    expect([pull.state, world.fates]).toEqual([state, []]);
  };

test.each<Parameters<typeof toScript>>([
  ['merged', ['removes'], ['approves', 'says merge']],
  ['merged', ['removes'], ['approves', 'moves main', 'says merge']],
  ['merged', ['passed', 'removes'], ['asks for more', 'approves', 'says merge']],
  ['open', ['removes'], ['marks it ready', 'approves']],
  ['open', ['removes', 'removes'], ['says merge at a conflict', 'approves']],
  ['merged', ['removes', 'removes'], ['says merge at a conflict', 'approves', 'says merge']],
  [
    'open',
    ['failed', 'removes'],
    ['asks for more', 'marks it ready', 'moves main', 'approves', 'says merge', 'says merge'],
  ],
  ['open', ['passed', 'removes'], ['sees CI fail', 'marks it ready', 'approves', 'says merge', 'says merge']],
])('a pull request is %s after agents that end as %j, if Anna %j', async (...story) => {
  await playScript(toScript(...story));
});

test('rule 27 notices if a review accepts removed tests', async () => {
  onTestFinished(() => void vi.restoreAllMocks());
  overlookResults();
  const { listResultWarnings } = resultWarnings;
  vi.spyOn(resultWarnings, 'listResultWarnings').mockImplementation(function* (input, state) {
    return (yield* listResultWarnings(input, state)).filter(({ warning }) => warning.type !== 'removed-tests');
  });
  const { violations } = await runScript(toScript('merged', ['removes'], ['marks it ready', 'approves']));
  expect(violations.join()).toContain('rule 27');
});

test('an accepted removal no longer waits for the person, also in the poll that ends the draft', async () => {
  const toStatus = vi.spyOn(mergeStatus, 'toStatus');
  onTestFinished(() => toStatus.mockRestore());
  await playScript(async (world) => {
    await toScript('open', ['removes'], ['approves'])(world);
    toStatus.mockClear();
    world.person.sayMerge(world.forge.pulls.get(2) as StoredPull);
    await world.settle();
  });
  const reasons = toStatus.mock.results.map(({ value }) => value.reason);
  expect(reasons).toContain('merging');
  expect(reasons).not.toContain('draft');
});

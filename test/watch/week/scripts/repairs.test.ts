// @module-tag slow
// @module-tag promise (a merge needs an approval that still holds, and passing checks)

import { expect, test } from 'vitest';
import { quietBaseMs } from '../../../../src/watch/follow-up/plan/merge-line/arrange.ts';
import type { Fate } from '../agents.ts';
import type { StoredPull } from '../forge.ts';
import { playScript, type Script, until } from './script.ts';

/** The first agent opens the pull request, and Anna approves it. Each further agent resolves a conflict. */
const withRepairs =
  (...fates: readonly Fate[]): Script =>
  async (world) => {
    const { person, forge } = world;
    world.fates.push(...fates);
    person.file();
    await until(world, () => forge.pulls.has(2));
    await world.pass(2_000);
    const pull = forge.pulls.get(2) as StoredPull;
    if (forge.demand === 'nothing') person.sayMerge(pull);
    for (const _ of fates.slice(1)) {
      person.pushConflict();
      // Without an approval, a repair waits until main is quiet.
      if (pull.head.files.length === 0) await world.pass(quietBaseMs);
      await until(world, () => !pull.hasConflict);
    }
  };

const byCommand = { demand: 'nothing', autoMerge: false } as const;
const implied = { demand: 'checks', autoMerge: true } as const;

test.each([
  [['passed', 'passed', 'passed'], byCommand, true],
  [['passed', 'passed', 'passed'], implied, true],
  [['removes', 'passed'], byCommand, true],
  [['removes', 'passed', 'passed', 'passed'], byCommand, true],
  [['passed', 'drops'], byCommand, false],
  [['passed', 'drops'], implied, false],
  [['passed', 'drops', 'passed'], implied, false],
  [['removes', 'drops'], byCommand, false],
] as const)('agents that end as %j, with %j', async (fates, settings, isMerged) => {
  await playScript(async (world) => {
    await withRepairs(...fates)(world);
    await world.settle();
    const pull = world.forge.pulls.get(2) as StoredPull;
    const cancellations = world.forge.commentsOn(2).filter(({ body }) => body.includes('A repair has undone'));
    expect([pull.state, cancellations.length]).toEqual(isMerged ? ['merged', 0] : ['open', 1]);
    expect(world.forge.writes.join()).not.toContain(`decision on commit ${pull.head.id.slice(0, 7)}`);
    if (isMerged) return;
    world.person.sayMerge(pull);
    await world.settle();
    expect(pull.state).toBe('merged');
  }, settings);
});

// @module-tag slow
// @module-tag promise (a merge needs an approval that still holds, and passing checks)

import { expect, test } from 'vitest';
import { quietBaseMs } from '../../../../src/watch/follow-up/plan/merge-line/arrange.ts';
import type { Fate } from '../agents.ts';
import { bert, type StoredPull } from '../forge.ts';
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
  [['passed', 'undoes'], byCommand, false],
  [['passed', 'undoes'], implied, false],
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

test('a repair that undoes a change of main cancels the approval of somebody else’s pull request', () =>
  playScript(async (world) => {
    const { forge, person } = world;
    const head = Object.assign(forge.commit(null, 'passed'), { buildsOn: forge.main.id });
    const pull = forge.openPull({ branch: 'fix', base: 'main', title: 'Fix', body: '', isDraft: false }, head, bert);
    forge.push('fix', head);
    world.fates.push('undoes');
    person.pushConflict();
    person.toggleLabel(pull.number, 'peer');
    await world.pass(2_000);
    person.sayMerge(pull);
    await world.settle();
    expect(pull.state).toBe('open');
    expect(forge.writes.join()).toContain('undone or altered a change of the base branch in `main.ts`');
  }, byCommand));

test.each([
  ['failed', 0],
  ['passed', 1],
] as const)('after an agent whose checks have %s, a failure of CI starts %i repairs', async (fate, count) => {
  await playScript(async (world) => {
    const { forge, person, mesh } = world;
    const listBodies = () => [...mesh.archive.values()].map(({ task }) => task.body);
    world.fates.push(fate);
    person.file();
    await world.settle();
    (forge.pulls.get(2) as StoredPull).head.ci = 'failed';
    await world.pass(600_000);
    expect(listBodies().filter(({ key }) => key.includes(':checks:'))).toHaveLength(count);
    person.request(2);
    await world.settle();
    const request = listBodies().find(({ key }) => key.includes(':review:'));
    expect(request?.prompt.includes('The check `test` failed')).toBe(count === 0);
  }, byCommand);
});

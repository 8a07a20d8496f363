// @module-tag slow

/** `desktop` finds a bug in Bert's pull request, and then goes off. */
import { expect, test } from 'vitest';
import { overrulingText } from '../../../../src/protocol/watching/merging.ts';
import { bert, type StoredPull } from '../forge.ts';
import { Steady } from '../scripts/script.ts';
import { type UpdateWorld, withUpdates } from '../updates/world.ts';
import { type MeshKind, Pcs } from './pcs.ts';

interface Scene {
  readonly world: UpdateWorld;
  readonly pcs: Pcs;
  readonly pull: StoredPull;
  readonly approve: () => Promise<void>;
  readonly pushFix: () => Promise<void>;
  readonly useOnly: (pc: 'desktop' | 'laptop') => void;
  readonly countWarnings: () => number;
}

async function play(kind: MeshKind, script: (scene: Scene) => Promise<void>): Promise<void> {
  const pcs = new Pcs(kind, new Steady(0), () => {});
  using _ = pcs.showToPoller(false);
  const { violations, story } = await withUpdates(new Steady(0), { check: pcs.check }, async (world) => {
    const { forge } = world;
    const head = forge.commit(null, 'passed');
    const pull = forge.openPull({ branch: 'fix', base: 'main', title: 'Fix', body: '', isDraft: false }, head, bert);
    forge.push('fix', head);
    const useOnly: Scene['useOnly'] = (pc) => {
      pcs.on.clear();
      pcs.on.add(pc);
    };
    useOnly('desktop');
    await world.pass(2_000);
    await script({
      world,
      pcs,
      pull,
      useOnly,
      approve: async () => {
        world.say(pull, '/peer merge');
        await world.settle();
      },
      pushFix: async () => {
        world.push(pull);
        pcs.fix(pull.head);
        await world.pass(2_000);
      },
      countWarnings: () => world.noticesOn(pull.number).filter((text) => text.includes('To accept')).length,
    });
  });
  expect(violations, story).toEqual([]);
}

test.each([
  ['equal', false, 'merged'],
  ['skipping', true, 'open'],
] as const)('on %s PCs that count skips (%s), the first approval of a fix leaves it %s', (kind, countsSkips, state) =>
  play(kind, async ({ world, pcs, pull, approve, pushFix, useOnly, countWarnings }) => {
    pcs.countsSkips = countsSkips;
    await approve();
    expect(world.noticesOn(pull.number).join()).toContain(overrulingText);
    useOnly('laptop');
    await pushFix();
    await approve();
    expect([pull.state, countWarnings()]).toEqual([state, state === 'open' ? 1 : 0]);
  }),
);

test('a PC that is on is asked, and finds that a later commit is no fix', () =>
  play('skipping', async ({ world, pcs, pull, approve }) => {
    await approve();
    pcs.on.add('laptop');
    world.push(pull);
    await world.pass(2_000);
    await approve();
    expect(pull.state).toBe('open');
  }));

test('an approval of the rejected commit overrules nothing', () =>
  play('skipping', async ({ world, pull, approve, useOnly, countWarnings }) => {
    await approve();
    useOnly('laptop');
    await approve();
    world.push(pull, true);
    await world.settle();
    expect([pull.state, countWarnings()]).toEqual(['open', 1]);
  }));

test.each([
  [true, 'The result is needed from'],
  [false, '`peer status` names the PC'],
])('in a repository that is private (%s), the warning says "%s"', (isPrivate, text) =>
  play('skipping', async ({ world, pull, approve, useOnly }) => {
    world.forge.isPrivate = isPrivate;
    await approve();
    useOnly('laptop');
    world.push(pull, true);
    await world.settle();
    expect(world.noticesOn(pull.number).at(-1)).toContain(text);
  }),
);

test('an approval overrules no rejection that the mesh has not reported', () =>
  play('skipping', async ({ world, pcs, pull, pushFix, useOnly, countWarnings }) => {
    world.say(pull, '/peer merge');
    while (world.mesh.archive.size === 0) await world.pass(1_000);
    world.switchOff();
    await world.settle();
    expect(pcs.findingsOn('fix')).toHaveLength(1);
    useOnly('laptop');
    await pushFix();
    world.say(pull, '/peer merge');
    await world.restart();
    await world.settle();
    expect([pull.state, countWarnings()]).toEqual(['open', 1]);
  }));

test.each([
  ['a clean merge', 'merged', 1],
  ['another commit', 'open', 2],
] as const)('after an accepted warning and %s, the pull request is %s', (push, state, count) =>
  play('skipping', async ({ world, pcs, pull, approve, pushFix, useOnly, countWarnings }) => {
    pcs.countsSkips = true;
    await approve();
    useOnly('laptop');
    await pushFix();
    await approve();
    world.say(pull, '/peer merge');
    world.push(pull, push === 'a clean merge');
    await world.settle();
    if (push === 'another commit') await approve();
    expect([pull.state, countWarnings()]).toEqual([state, count]);
  }),
);

test('a new rejection needs a new acceptance', () =>
  play('skipping', async ({ world, pull, approve, useOnly, countWarnings }) => {
    await approve();
    world.push(pull);
    await world.pass(2_000);
    await approve();
    useOnly('laptop');
    world.push(pull, true);
    await world.settle();
    expect([pull.state, countWarnings()]).toEqual(['open', 1]);
  }));

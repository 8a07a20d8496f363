import { describe, expect, it } from 'vitest';
import { isTerminal } from '../../../../src/protocol/state.ts';
import { promptKey } from '../../../../src/protocol/values/task-key.ts';
import { goodConditions } from '../../../sim/network/network.ts';
import { violations } from '../../../sim/oracles/oracles.ts';
import { readyToPush } from '../../../sim/pc/script.ts';
import { World } from '../../../sim/world.ts';
import { five, names, submitted } from '../support.ts';

const key = promptKey('the same');

/** One task is done, all others ended as its duplicates, and every peer agrees. */
function expectOneResult(world: World, seed: number): void {
  world.until(
    'every task has ended, everywhere',
    () =>
      names.every((name) => {
        const tasks = world.tasks(name);
        return tasks.length > 0 && tasks.every(({ state }) => isTerminal(state));
      }),
    90_000,
  );
  for (const name of names) {
    const views = world.tasks(name);
    const done = views.filter(({ state }) => state.phase.name === 'done').map(({ task }) => task.id);
    expect(done, `seed ${seed}, at ${name}`).toHaveLength(1);
    const duplicates = views.flatMap(({ state }) =>
      state.phase.name === 'cancelled' ? [state.phase.duplicateOf] : [],
    );
    expect(duplicates, `seed ${seed}, at ${name}`).toEqual(Array.from({ length: views.length - 1 }, () => done[0]));
  }
  expect(violations(world), `seed ${seed}`).toEqual([]);
}

describe('one key, submitted on every peer', () => {
  it('at the same moment ends with exactly one result', () => {
    for (let seed = 1; seed <= 60; seed += 1) {
      const world = new World(five, { seed, agent: () => [[(seed * 37) % 1_500, readyToPush]] });
      world.runFor(100);
      for (const name of names) world.submit(name, { key });
      world.runFor(1_000);
      expectOneResult(world, seed);
      expect(new Set(world.published.map(({ run }) => run)).size, `seed ${seed}`).toBe(1);
    }
  });

  it('some milliseconds apart ends with one result', () => {
    for (let seed = 1; seed <= 60; seed += 1) {
      const world = new World(five, { seed, agent: () => [[(seed * 91) % 800, readyToPush]] });
      world.runFor(100);
      for (const name of names) {
        world.submit(name, { key });
        world.runFor((seed % 7) * 0.7);
      }
      expectOneResult(world, seed);
    }
  });

  it('on both sides of a cut ends with the task that got further', () => {
    for (let seed = 1; seed <= 20; seed += 1) {
      const world = new World(five, { seed, agent: () => [[1_000, readyToPush]] });
      world.runFor(100);
      world.cut(['alpha', 'beta'], ['gamma', 'delta', 'epsilon']);
      world.runFor(10_000);
      world.submit('alpha', { key });
      world.runFor((seed * 333) % 2_500);
      world.submit('gamma', { key });
      world.runFor((seed * 217) % 900);
      world.heal();
      world.until('both are known', () => names.every((name) => world.tasks(name).length === 2), 40_000);
      world.until(
        'both have ended',
        () => names.every((name) => world.tasks(name).every(({ state }) => isTerminal(state))),
        90_000,
      );
      const phases = new Set(
        names.map((name) =>
          world
            .tasks(name)
            .map(({ state }) => state.phase.name)
            .join(),
        ),
      );
      expect(phases.size, `seed ${seed}`).toBe(1);
      expect([...phases].join(), `seed ${seed}`).toContain('done');
    }
  });

  it('on both sides of a cut is not lost, although the two PCs of one side have both continued alone', () => {
    for (let seed = 1; seed <= 20; seed += 1) {
      const capacities = { alpha: 1, beta: 0, gamma: 1, delta: 1 };
      const world = new World(
        Object.entries(capacities).map(([name, capacity]) => ({ name, capacity })),
        { seed, conditions: { ...goodConditions, latencyMs: [1, 40] }, agent: () => [] },
      );
      const sides = world.cut(['alpha', 'beta'], ['gamma', 'delta']);
      world.runFor(10_000);
      const busy = submitted(world, world.submit('alpha'));
      submitted(world, world.submit('alpha', { key }));
      submitted(world, world.submit('gamma', { key }));
      const pair = world.cut(['alpha'], ['beta']);
      const copies = (name: string) => world.tasks(name).filter(({ task }) => task.body.key === key);
      const areAlone = (): boolean =>
        ['alpha', 'beta'].every((name) => copies(name).every(({ generation }) => generation.forced));
      world.until('both have continued alone', areAlone, 90_000);
      // Alpha's copy gets further than beta's.
      world.command('alpha', { type: 'cancel', task: busy, reason: 'it takes too long' });
      world.until('alpha works on it', () => copies('alpha').every(({ state }) => state.phase.name === 'assigned'));
      world.heal(sides);
      world.runFor(3_000);
      world.heal(pair);
      world.runFor(60_000);
      const ends = copies('alpha').map(({ state }) => state.phase.name);
      expect(ends.toSorted(), `seed ${seed}`).toEqual(['assigned', 'cancelled']);
    }
  });

  it('leaves one task: the other one is cancelled with the reason, and its agent is stopped', () => {
    const world = new World(five, { agent: () => [] });
    world.runFor(100);
    world.cut(['alpha', 'beta'], ['gamma', 'delta', 'epsilon']);
    world.runFor(10_000);
    world.submit('alpha', { key });
    world.submit('gamma', { key });
    world.until('both work', () => names.filter((name) => world.running(name).length > 0).length === 2);
    world.heal();
    world.until('one works', () => names.filter((name) => world.running(name).length > 0).length === 1);
    world.until('known to all', () =>
      names.every((name) => world.tasks(name).filter(({ state }) => state.phase.name === 'cancelled').length === 1),
    );
    const [winner] = world.tasks('beta').filter(({ state }) => state.phase.name === 'assigned');
    const [loser] = world.tasks('beta').filter(({ state }) => state.phase.name === 'cancelled');
    expect(loser?.state.phase).toMatchObject({
      duplicateOf: winner?.task.id,
      reason: `duplicate of task ${winner?.task.id.slice(0, 8)}`,
    });
    world.runFor(10_000);
    expect(names.flatMap((name) => world.running(name).map(({ task }) => task.id))).toEqual([winner?.task.id]);
  });
});

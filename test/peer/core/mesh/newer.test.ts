import { expect, it } from 'vitest';
import { originGenerationId } from '../../../../src/protocol/coordination/generation.ts';
import { initialState, type Phase } from '../../../../src/protocol/state.ts';
import type { TaskId, TaskKey } from '../../../../src/protocol/values/ids.ts';
import type { Outgoing } from '../../../sim/observers/records.ts';
import { peerIdOf, World } from '../../../sim/world.ts';
import { declinesAt, firstTask, leaderOf, stateAt, submitted } from '../support.ts';

/**
 * A task waits in a mesh without capacity. Then the last peer, which has a newer program, brings it to this phase and is
 * gone.
 */
function left(phase: Phase, ...names: readonly string[]): { readonly world: World; readonly task: TaskId } {
  const world = new World(names.map((name) => ({ name, capacity: 0 })));
  const task = firstTask(world);
  world.until('it waits', () => world.task('alpha', task)?.stalled !== null && leaderOf(world, task) === null);
  world.runFor(1_000);
  const newer = names.at(-1) ?? '';
  world.kill(newer);
  const from = peerIdOf(newer);
  const ballot = { number: 99, peer: from, incarnation: 1 };
  const version = { ballot, seq: 0 };
  const about = { task, generation: originGenerationId };
  const said: readonly Outgoing[] = [
    { type: 'prepare', ...about, ballot },
    { type: 'accept', ...about, version, valueVersion: version, value: { ...initialState, phase } },
    { type: 'release', ...about, ballot },
  ];
  for (const name of names.slice(0, -1))
    for (const message of said) world.input(name, { type: 'message', from, message: message as never });
  return { world, task };
}

/** The number of agents that the others start once they have capacity. */
function agentsAfter(phase: Phase): number {
  const { world } = left(phase, 'alpha', 'beta', 'gamma');
  for (const name of ['alpha', 'beta']) {
    world.exit(name);
    world.start(name, { capacity: 1 });
  }
  world.runFor(5 * 60_000);
  return world.started.length;
}

it('no agent starts while a newer program does something with the task that this one does not know', () => {
  expect(agentsAfter({ name: 'open' })).toBe(1);
  expect(agentsAfter({ name: 'newer' })).toBe(0);
});

it('the survivor of two PCs takes no such task over, because the newer program would lose its seat', () => {
  const generationAfter = (phase: Phase): number => {
    const { world, task } = left(phase, 'alpha', 'beta');
    world.runFor(5 * 60_000);
    return stateAt(world, 'alpha', task)?.generation?.number ?? 0;
  };
  expect(generationAfter({ name: 'open' })).toBe(1);
  expect(generationAfter({ name: 'newer' })).toBe(0);
});

it('a peer works only on tasks that it knows how to do, and says why', () => {
  const world = new World(['alpha', 'beta', 'gamma'].map((name) => ({ name })));
  world.runFor(100);
  const source = { type: 'pull' as const, number: 7, url: 'https://example.test/7', branch: 'b', threads: [] };
  const key = 'github:acme/widgets!7:queue:1' as TaskKey;
  const task = submitted(world, world.submit('alpha', { key, source: { ...source, why: 'queue' as never } }));
  world.until('it waits', () => declinesAt(world, 'beta', task) !== null);
  expect(declinesAt(world, 'beta', task)).toEqual([[3, { code: 'outdated' }]]);
  expect(world.started).toEqual([]);
});

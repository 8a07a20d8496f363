// @module-tag slow

import { describe, expect, it } from 'vitest';
import { defaultTiming } from '../../../src/protocol/timing.ts';
import type { TaskId } from '../../../src/protocol/values/ids.ts';
import { endlessAgent } from '../../sim/pc/script.ts';
import { World } from '../../sim/world.ts';
import { five, others, phaseAt, submitted } from './support.ts';

const residents = ['alpha', 'beta', 'gamma'] as const;
const visitors = Array.from({ length: 300 }, (_, index) => `visitor-${index}`);
const timing = { endedTaskRetentionMs: 60_000, budgetDayMs: 60_000, lostPeerDisplayMs: 60_000 };
/** After the last task is pruned and nobody waits for a lost peer any more. */
const quietMs = timing.endedTaskRetentionMs + 3 * defaultTiming.electorateRepairDelayMs;

/** Visitors join for a while, one after another. Every other one leaves without a goodbye. */
function visit(world: World): void {
  for (const [index, visitor] of visitors.entries()) {
    world.start(visitor);
    world.submit(visitor);
    world.runFor(3_000);
    if (index % 2 === 0) world.kill(visitor);
    else world.leave(visitor);
  }
}

function work(world: World, tasks: number): void {
  for (let task = 0; task < tasks; task += 1) {
    world.submit(residents[task % residents.length] ?? 'alpha');
    world.runFor(150);
  }
}

describe('a peer that has seen thousands of tasks and hundreds of peers', () => {
  it('holds no more data than at its start', () => {
    const specs = [
      ...residents.map((name) => ({ name, capacity: 4 })),
      ...visitors.map((name) => ({ name, later: true })),
    ];
    const world = new World(specs, { timing, recording: false });
    world.runFor(quietMs);
    const before = residents.map((name) => world.held(name));
    visit(world);
    work(world, 2_000);
    world.runFor(quietMs);
    const after = residents.map((name) => world.held(name));
    // It keeps a bounded number of these, which takes years to reach. See tombstones and known peers.
    const tombstones = ['Tombstones.#byTask', 'Tombstones.#byKey', 'Tombstones.#internedPeers'];
    const bounded = [...tombstones, 'Sync.#inventories', 'KnownPeers.#peers', 'Absences.#missing'];
    const kept = Object.fromEntries(bounded.map((name) => [name, expect.any(Number)]));
    expect(after).toEqual(before.map((held) => ({ ...held, ...kept })));
    // Each has one address and one specialty, which are counted too.
    const mostMet = 3 * (residents.length - 1 + visitors.length);
    for (const held of after) {
      expect(held['KnownPeers.#peers']).toBeLessThanOrEqual(mostMet);
      expect(held['Absences.#missing']).toBeLessThan((held['KnownPeers.#peers'] ?? 0) / 3);
      expect(held['Tombstones.#internedPeers']).toBeLessThanOrEqual(100);
    }
  });
});

describe('a task that has waited while hundreds of peers came and went', () => {
  it('still accepts the bid of the first peer that can do it', () => {
    const specs = [
      ...residents.map((name) => ({ name })),
      ...visitors.map((name) => ({ name, later: true })),
      { name: 'rocketeer', later: true, specialties: ['rocketry'] },
    ];
    const world = new World(specs, { agent: endlessAgent });
    world.runFor(100);
    const requires = { specialties: ['rocketry'], explicit: true, reason: 'a person said so' };
    const task = submitted(world, world.submit('alpha', { requires }));
    for (const visitor of visitors) {
      world.start(visitor);
      world.runFor(1_000);
      world.kill(visitor);
    }
    world.runFor(quietMs);
    world.start('rocketeer');
    world.until('assigned', () => phaseAt(world, 'alpha', task) === 'assigned', 20_000);
  });
});

describe('a submission whose electors never come back', () => {
  it('is no longer sent to them once the task continues without them', () => {
    const world = new World(five);
    world.runFor(100);
    world.submit('alpha');
    world.until('made', () => world.tasks('alpha').length === 1);
    const task = world.tasks('alpha')[0]?.task.id ?? ('' as TaskId);
    for (const name of others(world, 'alpha', 'beta')) world.kill(name);
    world.runFor(20_000);
    expect(world.held('alpha')['Submissions.#submissions']).toBeGreaterThan(0);
    expect(world.reply(world.command('alpha', { type: 'adopt', task }))).toMatchObject({ type: 'adopted' });
    world.until('done', () => phaseAt(world, 'alpha', task) === 'done');
    world.runFor(2_000);
    expect(world.held('alpha')).toMatchObject({ 'Submissions.#submissions': 0 });
    world.exit('alpha');
    expect(world.stored('alpha').submissions).toEqual([]);
  });
});

// @module-tag slow
// @module-tag ci

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { isLongRun } from '../../../support/vitest/long-run.ts';
import { PullWorld } from './world.ts';

const minute = 60_000;

const events = {
  request: (world: PullWorld) => world.comment('anna', null),
  'request in a thread': (world: PullWorld, choice: number) => world.comment('anna', choice),
  review: (world: PullWorld) => world.review('anna'),
  stranger: (world: PullWorld, choice: number) => (choice % 2 ? world.comment('eve', choice) : world.review('eve')),
  resolve: (world: PullWorld, choice: number) => world.resolved.add(world.pull.comments[choice]?.thread ?? 0),
  check: (world: PullWorld, choice: number) =>
    world.check((['failed', 'failed', 'running', 'passed'] as const)[choice % 4] ?? 'failed'),
  push: (world: PullWorld) => world.push(),
  'the base moves': (world: PullWorld, choice: number) => {
    world.pull = { ...world.pull, isMergeable: choice % 2 === 0, isBehind: true };
  },
  merge: (world: PullWorld, choice: number) => {
    world.isMerged ||= choice === 7;
  },
  restart: (world: PullWorld) => world.restart(),
  fault: (world: PullWorld, choice: number) => world.faults.push(choice % 2 ? 'lost' : 'refused'),
  'the agent ends': (world: PullWorld, choice: number) => world.finish(choice % 2 === 0),
};

const step = fc.record({
  event: fc.constantFrom(...(Object.keys(events) as (keyof typeof events)[])),
  choice: fc.nat(7),
  afterMs: fc.constantFrom(0, minute / 2, 3 * minute, 11 * minute),
  polls: fc.boolean(),
});

/** A stop without a person: every run of the checks fails, and every agent pushes. */
async function leaveAlone(world: PullWorld): Promise<void> {
  world.faults = [];
  for (let turn = 0; turn < 40; turn += 1) {
    world.nowMs += 11 * minute;
    world.finish(true);
    if (world.pull.checks.every(({ state }) => state === 'running')) world.check('failed');
    await world.poll();
  }
}

test('in any history, each request gets one answer, each event one run, and the poller comes to rest', async () => {
  const seen = new Set<string>();
  const histories = fc.array(step, { maxLength: 40, size: 'max' });
  const property = fc.property(histories, fc.boolean(), async (history, mayMerge) => {
    const world = new PullWorld(mayMerge);
    for (const { event, choice, afterMs, polls } of history) {
      events[event](world, choice);
      world.nowMs += afterMs;
      if (polls) await world.poll();
      expect(world.tasks.filter(({ hasEnded }) => !hasEnded).length).toBeLessThan(2);
    }
    await leaveAlone(world);

    const paid = world.tasks.flatMap((task) => task.events);
    expect(paid, 'paid twice').toEqual([...new Set(paid)]);
    expect(
      world.tasks.filter((task) => task.events.length === 0),
      'paid for nothing',
    ).toEqual([]);
    for (const { type } of world.writes) seen.add(type);
    if (world.isMerged) return;

    const { comments, head } = world.pull;
    // The documented limits end the answers, and a reviewer may settle a thread.
    const isAtLimit = world.tasks.length >= 20;
    const isExcused = (id: number): boolean => {
      const thread = comments.find((one) => one.id === id)?.thread ?? 0;
      const replies = comments.filter((one) => one.thread === thread && one.by === 'mesh');
      return isAtLimit || world.resolved.has(thread) || replies.length >= 5;
    };
    expect([...world.answers].filter(([id, count]) => count > 1 || (count === 0 && !isExcused(id)))).toEqual([]);
    const isRed = world.pull.checks.some(({ state }) => state === 'failed');
    const isHandled = paid.includes(`checks ${head}`) || world.said.includes(`stopped at ${head}`);
    expect(!isRed || isHandled || isAtLimit, 'red checks are left alone').toBe(true);

    const [writes, tasks] = [world.writes.length, world.tasks.length];
    world.nowMs += 24 * 60 * minute;
    await world.poll();
    expect([world.isResting, world.writes.length]).toEqual([true, writes]);
    world.restart();
    await leaveAlone(world);
    expect([world.isResting, world.tasks.length]).toEqual([true, tasks]);
  });
  await fc.assert(property, { numRuns: isLongRun ? 1_000 : 200 });
  expect([...seen].sort()).toEqual(['comment', 'rerun', 'submit', 'update-branch', 'warn']);
});

test('a pull request that rests needs nothing however much time passes, so it need not be read', async () => {
  const property = fc.property(
    fc.array(step, { maxLength: 20, size: 'max' }),
    fc.boolean(),
    async (history, mayMerge) => {
      const world = new PullWorld(mayMerge);
      for (const { event, choice, afterMs } of history) {
        events[event](world, choice);
        world.nowMs += afterMs;
        await world.poll();
        if (!world.isResting || choice < 4) continue;
        const writes = world.writes.length;
        world.nowMs += 60 * minute;
        await world.poll();
        expect(world.writes.slice(writes)).toEqual([]);
      }
    },
  );
  await fc.assert(property, { numRuns: 1_000 });
});

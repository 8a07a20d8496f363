import { describe, expect, it } from 'vitest';
import { endTimeOf } from '../../../src/protocol/state.ts';
import { World } from '../../sim/world.ts';
import { declinesAt, leaderOf, submitted, untilPhase, workerOf } from './support.ts';

const hour = 3_600_000;
const repository = { type: 'github', owner: 'acme', name: 'widgets' } as const;

describe.each([2 * hour, -2 * hour])("a PC whose clock is %i ms ahead of the forge's", (aheadMs) => {
  const cause = { code: 'clock-skew', aheadMs } as const;

  it('takes other tasks, and those for the forge once the clocks agree', () => {
    let isSkewed = true;
    const world = new World([{ name: 'alpha', noGitHub: () => (isSkewed ? cause : null) }]);
    world.runFor(100);
    const task = submitted(world, world.submit('alpha', { repository }));
    untilPhase(world, submitted(world, world.submit('alpha')), 'done');
    world.runFor(60_000);
    expect(declinesAt(world, 'alpha', task)).toEqual([[1, cause]]);
    isSkewed = false;
    workerOf(world, task, 10_000);
  });

  it("writes the forge's time into a task that it submits and leads", () => {
    const skewed = { name: 'alpha', wallOffsetMs: aheadMs, noGitHub: () => cause, forgeClockOffsetMs: () => aheadMs };
    const world = new World([skewed, { name: 'beta' }, { name: 'gamma' }]);
    world.runFor(100);
    const before = submitted(world, world.submit('beta'));
    const id = submitted(world, world.submit('alpha', { repository }));
    expect(workerOf(world, id)).not.toBe('alpha');
    expect(leaderOf(world, id)).toBe('alpha');
    untilPhase(world, id, 'done');
    const { task, state } = world.task('beta', id) ?? expect.unreachable();
    const start = world.task('beta', before)?.task.body.createdAt ?? 0;
    const times = [task.body.createdAt, state.attempts[0]?.startedAt, endTimeOf(task.body, state)];
    expect(times.map((at) => Math.floor(((at ?? 0) - start) / 60_000))).toEqual([0, 0, 0]);
  });
});

it.each([50_000, -50_000])("a PC that works with a clock %i ms ahead writes the forge's time", (aheadMs) => {
  const world = new World([{ name: 'alpha', wallOffsetMs: aheadMs, forgeClockOffsetMs: () => aheadMs }]);
  world.runFor(100);
  const createdAtOf = (draft: Parameters<World['submit']>[1]) =>
    world.task('alpha', submitted(world, world.submit('alpha', draft)))?.task.body.createdAt ?? 0;
  expect((createdAtOf({}) - createdAtOf({ repository })) / 1_000).toBeCloseTo(aheadMs / 1_000, -1);
});

// @module-tag slow
// @module-tag ci

import { describe, expect, it } from 'vitest';
import type { RunOptions } from './result.ts';
import { run } from './run.ts';

const hostile = (seed: number, fields: Partial<RunOptions> = {}): RunOptions => ({
  seed,
  profile: 'hostile',
  peers: 5,
  tasks: 6,
  durationMs: 10 * 60_000,
  ...fields,
});

describe('a run', () => {
  it('is the same for the same seed', () => {
    const { trace, events } = run(hostile(7));
    expect(run(hostile(7))).toMatchObject({ trace, events });
    expect(run(hostile(8)).trace).not.toBe(trace);
  });

  it('is the same whether or not its traffic is measured', () => {
    const short = { durationMs: 2 * 60_000, tasks: 3 };
    const plain = run(hostile(3, short));
    const sized = run(hostile(3, { ...short, traffic: true }));
    expect(sized.tasks).toEqual(plain.tasks);
    expect(plain.traffic).toBeNull();
    expect(sized.traffic?.bytes).toBeGreaterThan(0);
    expect(sized.traffic?.idleBytesPerPeerPerSecond).toBeGreaterThan(0);
  });

  it('on a calm day ends every task in the first attempt, with at most one pull request', () => {
    const { tasks, violations, faults } = run(hostile(1, { profile: 'calm' }));
    expect(violations).toEqual([]);
    expect(faults).toEqual([]);
    expect(tasks.map(({ state, attempts }) => [state, attempts.length])).toEqual(tasks.map(() => ['done', 1]));
    for (const { pullRequests, endedMs, submittedMs, workMs } of tasks) {
      expect(pullRequests).toBeLessThanOrEqual(1);
      expect((endedMs ?? 0) - submittedMs).toBeGreaterThanOrEqual(workMs * 0.99);
    }
  });

  it('keeps every invariant with rechecks among its tasks', () => {
    expect(run(hostile(1, { profile: 'rechecks' })).violations).toEqual([]);
  });

  it('reports its faults, and how long each failover took', () => {
    const { faults, failoversMs, virtualMs, tasks } = run(hostile(2));
    expect(faults.length).toBeGreaterThan(10);
    expect(faults.every(({ fromMs, untilMs }) => (untilMs ?? virtualMs) >= fromMs)).toBe(true);
    expect(failoversMs.every((ms) => ms >= 0)).toBe(true);
    expect(tasks.every(({ leaders }) => leaders.length > 0)).toBe(true);
  });

  it("sometimes destroys a PC's disk for good, and adds a new PC", () => {
    const seeds = Array.from({ length: 12 }, (_, seed) => run(hostile(seed)));
    const struck = seeds.filter(({ occurred }) => occurred['disk-lost'] === 1);
    expect(struck.length).toBeGreaterThan(0);
    expect(struck.length).toBeLessThan(seeds.length);
    for (const { peers, faults, violations, durationMs } of struck.map((one) => ({ ...one, durationMs: 600_000 }))) {
      expect(violations).toEqual([]);
      expect(peers).toHaveLength(6);
      const forGood = faults.filter(({ fromMs, untilMs }) => untilMs === null && fromMs < durationMs);
      expect(forGood.map(({ kind }) => kind)).toContainEqual(expect.stringMatching(/crash|goodbye/));
    }
  });

  it('lets the seed choose the number of peers and tasks if none is given', () => {
    const sizes = Array.from(
      { length: 12 },
      (_, seed) => run(hostile(seed, { peers: 0, tasks: 0, durationMs: 1_000 })).peers.length,
    );
    expect(new Set(sizes).size).toBeGreaterThan(2);
    expect(Math.max(...sizes)).toBeLessThanOrEqual(7);
  });

  it('gives the specialties to its peers in turn', () => {
    const options = hostile(1, { profile: 'calm', specialties: ['backend', 'frontend'], durationMs: 2 * 60_000 });
    expect(run(options).tasks.every(({ state }) => state === 'done')).toBe(true);
  });
});

it.each([
  ['a lapsed attempt got a successor, although a twin of its task had ended', 'nights', 723_163_635],
  ['a forced generation made two twins give way to each other', 'hostile', 581_360_059],
] as const)('the run holds in which %s', (_, profile, seed) => {
  expect(run({ seed, profile, peers: 0, tasks: 0, durationMs: 30 * 60_000 }).violations).toEqual([]);
});

import { describe, expect, it } from 'vitest';
import { violations } from '../../../sim/oracles/oracles.ts';
import { readyToPush } from '../../../sim/pc/script.ts';
import { World } from '../../../sim/world.ts';
import {
  electorsOf,
  firstTask,
  five,
  leaderOf,
  names,
  others,
  outcomes,
  runOf,
  stateAt,
  submitted,
  untilPhase,
  workerOf,
  workersOf,
} from '../support.ts';

function atWork(workMs: number | null = null) {
  const world = new World(five, { agent: () => (workMs === null ? [] : [[workMs, readyToPush]]) });
  const task = firstTask(world);
  const worker = workerOf(world, task);
  world.runFor(1_500);
  const leader = leaderOf(world, task);
  if (leader === null) throw new Error('nobody leads');
  return { world, task, worker, leader };
}

describe('the leader', () => {
  it('is the first elector in rank that is not the worker, and the next one if that is killed', () => {
    for (let seed = 1; seed <= 20; seed += 1) {
      const world = new World(five, { seed, agent: () => [] });
      const task = firstTask(world);
      world.runFor(1_000);
      const worker = workerOf(world, task);
      const [first = '', second] = electorsOf(world, task).filter((elector) => elector !== worker);
      expect(leaderOf(world, task), `seed ${seed}`).toBe(first);
      world.kill(first);
      world.until('another leads', () => ![null, first].includes(leaderOf(world, task)), 6_000);
      expect(leaderOf(world, task), `seed ${seed}`).toBe(second);
    }
  });

  it('gives up its lease while the task waits for a worker', () => {
    const world = new World(five);
    world.runFor(100);
    const requires = { specialties: ['frontend'], explicit: true, reason: 'asked for' };
    const task = submitted(world, world.submit('alpha', { requires }));
    world.until('stalled', () => names.every((name) => world.task(name, task)?.stalled !== null), 10_000);
    world.runFor(60_000);
    expect(leaderOf(world, task)).toBeNull();
    const wins = world.events.filter(({ event }) => event.type === 'lease' && event.change === 'won');
    expect(wins).toHaveLength(1);
  });
});

describe('when the leader is killed', () => {
  it('another elector leads when the lease has expired, and the same attempt continues', () => {
    const { world, task, worker, leader } = atWork(15_000);
    const killedAt = world.nowMs;
    world.kill(leader);
    world.until('another leads', () => ![null, leader].includes(leaderOf(world, task)));
    expect(world.nowMs - killedAt).toBeLessThan(4_400 + 600);
    untilPhase(world, task, 'done');
    expect(world.started).toHaveLength(1);
    expect(outcomes(stateAt(world, worker, task))).toEqual(['done']);
    expect(stateAt(world, worker, task)).toMatchObject({ lapses: 0, failures: 0, attemptsStarted: 1 });
  });

  it('and its successor too, the same attempt continues as long as a majority of the electors is up', () => {
    const { world, task, worker, leader } = atWork(25_000);
    world.kill(leader);
    world.until('another leads', () => ![null, leader].includes(leaderOf(world, task)));
    world.runFor(1_000);
    const second = leaderOf(world, task) ?? '';
    if (second === worker) return;
    world.kill(second);
    untilPhase(world, task, 'done');
    expect(world.started).toHaveLength(1);
  });

  it('together with its worker, the next attempt starts when the lease has expired', () => {
    const { world, task, worker, leader } = atWork();
    const killedAt = world.nowMs;
    world.kill(worker);
    world.kill(leader);
    world.until('it continues elsewhere', () => workersOf(world, task).length === 1);
    expect(world.nowMs - killedAt).toBeLessThan(4_400 + 2_000);
    world.runFor(100);
    expect(outcomes(stateAt(world, workerOf(world, task), task))).toEqual(['lapsed', null]);
  });
});

describe('among electors that are slow to answer', () => {
  /** Both directions between each pair are slow. */
  it.each([100, 300, 500])('a new leader is elected with a latency of up to twice %i ms each way', (slowMs) => {
    for (let seed = 1; seed <= 10; seed += 1) {
      const world = new World(five, { seed, agent: () => [] });
      const task = firstTask(world);
      workerOf(world, task);
      world.runFor(500);
      const leader = leaderOf(world, task) ?? '';
      world.cut(names, names, { slowMs });
      world.kill(leader);
      const leads = (): boolean => ![null, leader].includes(leaderOf(world, task));
      world.until(`another leads, seed ${seed}`, leads, 30_000);
    }
  });
});

describe('an attempt that ends while there is no leader', () => {
  it('is reported to the next leader, and counts with its real outcome', () => {
    const { world, task, worker, leader } = atWork();
    world.kill(leader);
    world.runFor(1_000);
    world.report(worker, runOf(task, 1), { type: 'failed', reason: 'no', final: false, costUsd: 2 });
    world.until('it continues', () => world.started.length === 2, 10_000);
    world.runFor(100);
    expect(outcomes(stateAt(world, worker, task))).toEqual(['failed', null]);
    expect(stateAt(world, worker, task)?.attempts[0]?.costUsd).toBe(2);
  });
});

describe('a leader whose machine slept', () => {
  it('loses all its leases, and the same attempt continues', () => {
    const { world, task, leader } = atWork(15_000);
    world.input(leader, { type: 'woke', lostMs: 60_000 });
    expect(leaderOf(world, task)).toBeNull();
    untilPhase(world, task, 'done');
    expect(world.started).toHaveLength(1);
  });
});

describe('a leader that is stopped for a while', () => {
  it('is replaced after its lease, and writes nothing when it continues', () => {
    const { world, task, worker, leader } = atWork(20_000);
    world.pause(leader);
    world.until('another leads', () => ![null, leader].includes(leaderOf(world, task)));
    const successor = leaderOf(world, task) ?? '';
    const wokeAt = world.nowMs + 2_000;
    world.runFor(2_000);
    world.resume(leader);
    world.runFor(3_000);
    const writes = world.sent.filter(
      ({ at, from, message }) => at >= wokeAt && from === leader && message.type === 'accept',
    );
    expect(writes).toEqual([]);
    expect(leaderOf(world, task)).toBe(successor);
    untilPhase(world, task, 'done');
    expect(world.started).toHaveLength(1);
    expect(workersOf(world, task)).toEqual([]);
    expect(worker).not.toBe(leader);
  });

  it('counts a renewed lease from when it sent the renewal, not from when it reads the answers', () => {
    const { world, task, leader } = atWork();
    const from = world.nowMs;
    world.until('it renews', () =>
      world.sent.some(({ at, from: by, message }) => at > from && by === leader && message.type === 'accept'),
    );
    world.pause(leader);
    world.runFor(3_900);
    world.cut([leader], others(world, leader));
    world.resume(leader);
    world.until('another leads', () => ![null, leader].includes(leaderOf(world, task)));
    expect(violations(world)).toEqual([]);
  });

  it('keeps leading if it was stopped for less than its lease', () => {
    const { world, task, leader } = atWork(20_000);
    world.pause(leader);
    world.runFor(2_500);
    world.resume(leader);
    world.runFor(5_000);
    expect(leaderOf(world, task)).toBe(leader);
    untilPhase(world, task, 'done');
    expect(world.started).toHaveLength(1);
  });
});

describe('on the side of a cut without a majority', () => {
  it('no attempt starts (I6), and the other side continues', () => {
    for (let seed = 1; seed <= 20; seed += 1) {
      const world = new World(five, { seed, agent: () => [] });
      const task = firstTask(world);
      const worker = workerOf(world, task);
      world.runFor(500);
      const minority = [worker, others(world, worker)[seed % 4] ?? ''];
      const majority = others(world, ...minority);
      world.cut(minority, majority);
      const cutAt = world.nowMs;
      world.until('the majority continues', () => majority.some((name) => world.running(name).length > 0), 20_000);
      world.runFor(20_000);
      const late = world.started.filter(({ at }) => at > cutAt).map(({ peer }) => peer);
      expect(
        late.filter((name) => minority.includes(name)),
        `seed ${seed}`,
      ).toEqual([]);
      expect(late, `seed ${seed}`).toHaveLength(1);
    }
  });
});

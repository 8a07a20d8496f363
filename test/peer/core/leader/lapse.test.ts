import { describe, expect, it } from 'vitest';
import type { AgentReport } from '../../../../src/protocol/agent.ts';
import { wallMs } from '../../../../src/protocol/values/ids.ts';
import { readyToPush } from '../../../sim/pc/script.ts';
import { World } from '../../../sim/world.ts';
import {
  firstTask,
  five,
  leaderOf,
  names,
  others,
  outcomes,
  phaseAt,
  runOf,
  stateAt,
  submitted,
  untilPhase,
  workerOf,
  workersOf,
} from '../support.ts';

function atWork(agent: AgentReport | null = null, workMs = 15_000, capacity = 1) {
  const specs = five.map((spec) => ({ ...spec, capacity }));
  const world = new World(specs, { agent: () => (agent === null ? [] : [[workMs, agent]]) });
  const task = firstTask(world);
  const worker = workerOf(world, task);
  world.runFor(1_500);
  return { world, task, worker };
}

describe('the worker of a task', () => {
  it.each([3, 5])(
    'does not lead it among %i peers, so its death does not delay the next attempt by a lease',
    (count) => {
      for (let seed = 1; seed <= 30; seed += 1) {
        const world = new World(five.slice(0, count), { seed, agent: () => [] });
        const task = firstTask(world);
        const worker = workerOf(world, task);
        world.runFor(1_000);
        expect(leaderOf(world, task), `seed ${seed}`).not.toBe(worker);
        const killedAt = world.nowMs;
        world.kill(worker);
        world.until('it continues elsewhere', () => workersOf(world, task).length === 1);
        expect(world.nowMs - killedAt, `seed ${seed}`).toBeLessThan(600);
      }
    },
  );

  it('leads if no other peer can', () => {
    const world = new World(five.slice(0, 1), { seed: 1, agent: () => [[3_000, readyToPush]] });
    const task = firstTask(world);
    untilPhase(world, task, 'done');
  });
});

describe('a worker that is killed', () => {
  it('is replaced as soon as a redial is refused', () => {
    const { world, task, worker } = atWork();
    const killedAt = world.nowMs;
    world.kill(worker);
    world.until('it continues elsewhere', () => workersOf(world, task).length === 1);
    expect(world.nowMs - killedAt).toBeGreaterThanOrEqual(300);
    expect(world.nowMs - killedAt).toBeLessThan(600);
    world.runFor(100);
    expect(outcomes(stateAt(world, workerOf(world, task), task))).toEqual(['lapsed', null]);
  });

  it('and restarted at once loses its attempt at once, since the agent is gone', () => {
    const { world, task, worker } = atWork();
    const killedAt = world.nowMs;
    world.kill(worker);
    world.start(worker);
    world.until('it continues', () => world.started.length === 2);
    expect(world.nowMs - killedAt).toBeLessThan(600);
    world.until(
      'all know',
      () => names.every((name) => outcomes(stateAt(world, name, task)).includes('lapsed')),
      1_000,
    );
  });

  it('five times in a row makes the task fail', () => {
    const { world, task } = atWork();
    for (let lapse = 1; lapse <= 5; lapse += 1) {
      const worker = workerOf(world, task, 12_000);
      world.runFor(1_000);
      world.kill(worker);
      world.until('lapsed', () => names.some((name) => (stateAt(world, name, task)?.lapses ?? 0) >= lapse), 15_000);
      world.start(worker);
    }
    untilPhase(world, task, 'failed', 10_000);
    expect(stateAt(world, 'alpha', task)?.phase).toMatchObject({
      reason: expect.stringContaining('5 attempts lapsed') as string,
    });
    world.runFor(20_000);
    expect(world.started).toHaveLength(5);
  });
});

describe('a worker that was never told of its attempt, because the leader lost its lease', () => {
  it.each([1, 2, 3, 4, 5])('is told when the same peer leads again (seed %i)', (seed) => {
    const specs = [{ name: 'alpha', capacity: 0 }, { name: 'beta' }, { name: 'gamma' }];
    const world = new World(specs, { seed, agent: ({ attempt }) => (attempt === 1 ? [] : [[3_000, readyToPush]]) });
    const task = firstTask(world);
    const worker = workerOf(world, task);
    world.runFor(1_500);
    expect(leaderOf(world, task)).toBe('alpha');
    world.kill(worker);
    const isAssigned = () =>
      world.sent.some(
        ({ message }) => message.type === 'accept' && message.value !== null && message.value.attemptsStarted === 2,
      );
    world.until('the next attempt is written', isAssigned);
    // Now only one other elector is up, and its answer comes too late for the lease.
    world.pause('alpha');
    world.runFor(4_100);
    world.resume('alpha');
    untilPhase(world, task, 'done');
    expect(outcomes(stateAt(world, 'alpha', task))).toEqual(['lapsed', 'done']);
  });
});

describe('a worker that is silent', () => {
  it('loses its attempt after five seconds, and stops its agent when it hears from the mesh again', () => {
    const { world, task, worker } = atWork();
    const pausedAt = world.nowMs;
    world.pause(worker);
    world.until('it continues elsewhere', () => world.started.length === 2);
    expect(world.nowMs - pausedAt).toBeGreaterThan(4_000);
    expect(world.nowMs - pausedAt).toBeLessThan(6_000);
    expect(workersOf(world, task)).toContain(worker);
    world.resume(worker);
    world.until('its agent is stopped', () => !workersOf(world, task).includes(worker), 1_000);
    expect(world.stopped.map(({ peer, run, reason }) => [peer, run, reason])).toEqual([
      [worker, runOf(task, 1), 'superseded'],
    ]);
    world.runFor(20_000);
    expect(workersOf(world, task)).toHaveLength(1);
  });

  it.each([
    [false, /^no heartbeat for 5\.\d s$/],
    // The new leader cannot know how long the worker had been silent before.
    [true, /^no answer to its new leader for 5\.\d s$/],
  ])('loses its attempt, and the reason says what was missing (leader killed too: %s)', (leaderDies, reason) => {
    const { world, task, worker } = atWork();
    const leader = leaderOf(world, task) ?? '';
    world.pause(worker);
    if (leaderDies) world.kill(leader);
    const witness = others(world, worker, leader)[0] ?? '';
    const lapsed = () => stateAt(world, witness, task)?.attempts[0]?.outcome ?? null;
    world.until('lapsed', () => lapsed() !== null, 20_000);
    expect(lapsed()).toEqual({ type: 'lapsed', reason: expect.stringMatching(reason) });
  });

  it('keeps its attempt if it is back sooner', () => {
    const { world, task, worker } = atWork(readyToPush);
    world.pause(worker);
    world.runFor(3_500);
    world.resume(worker);
    untilPhase(world, task, 'done');
    expect(world.started).toHaveLength(1);
  });

  it('keeps its attempt if it is back later, but before another peer could take the task', () => {
    const { world, task, worker } = atWork(readyToPush, 25_000);
    // There are no bids, because every other peer takes its own task first.
    for (const name of others(world, worker)) submitted(world, world.submit(name));
    world.until('all are busy', () => names.every((name) => world.running(name).length === 1));
    world.pause(worker);
    world.runFor(8_000);
    expect(world.started).toHaveLength(5);
    world.resume(worker);
    untilPhase(world, task, 'done');
    expect(stateAt(world, 'alpha', task)).toMatchObject({ attemptsStarted: 1 });
  });

  it('because of a short network cut keeps working, and keeps its attempt', () => {
    const { world, task, worker } = atWork(readyToPush, 12_000);
    world.cut([worker], others(world, worker));
    world.runFor(3_000);
    world.heal();
    untilPhase(world, task, 'done');
    expect(world.started).toHaveLength(1);
  });
});

describe('an agent that fails', () => {
  it('three times makes the task fail', () => {
    const world = new World(five, {
      agent: () => [[500, { type: 'failed', reason: 'the tests do not pass', final: false, costUsd: 0.5 }]],
    });
    const task = firstTask(world);
    untilPhase(world, task, 'failed', 20_000);
    const state = stateAt(world, 'beta', task);
    expect(outcomes(state)).toEqual(['failed', 'failed', 'failed']);
    expect(state?.attempts.map(({ costUsd }) => costUsd)).toEqual([0.5, 0.5, 0.5]);
    expect(state?.phase).toEqual({ name: 'failed', reason: 'the tests do not pass' });
  });

  it('for a reason that no other attempt can avoid makes the task fail at once', () => {
    const world = new World(five, {
      agent: () => [[500, { type: 'failed', reason: 'the branch is taken', final: true, costUsd: null }]],
    });
    const task = firstTask(world);
    untilPhase(world, task, 'failed', 20_000);
    expect(world.started).toHaveLength(1);
  });

  it('because of a usage limit hands over its work, and its peer bids again after the reset', () => {
    let runs = 0;
    const quotaEnd = wallMs(1_750_000_000_000 + 60_000);
    const world = new World(five.slice(0, 2), {
      agent: () => {
        runs += 1;
        const why = { code: 'usage-limit', said: 'session limit' } as const;
        return runs === 1 ? [[500, { type: 'quota', until: quotaEnd, why, costUsd: null }]] : [];
      },
    });
    const task = firstTask(world);
    const first = workerOf(world, task);
    world.until('handed over', () => world.started.length === 2);
    const second = workerOf(world, task);
    expect(second).not.toBe(first);
    world.runFor(100);
    expect(stateAt(world, first, task)).toMatchObject({ failures: 0, lapses: 0, attemptsStarted: 2 });
    const waiting = submitted(world, world.submit(second));
    world.runFor(30_000);
    expect(world.task(second, waiting)?.stalled).toMatchObject({
      declined: expect.arrayContaining([
        { why: { code: 'usage-limit', said: 'session limit' }, until: quotaEnd, count: 1, names: [first] },
      ]),
    });
    world.until('quota is back', () => workersOf(world, waiting).length === 1, 40_000);
    expect(workersOf(world, waiting)).toEqual([first]);
    expect(phaseAt(world, first, task)).toBe('assigned');
  });
});

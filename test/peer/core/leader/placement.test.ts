// @module-tag slow
// @module-tag ci

import { describe, expect, it } from 'vitest';
import type { AgentReport } from '../../../../src/protocol/agent.ts';
import { isTerminal } from '../../../../src/protocol/state.ts';
import { promptKey } from '../../../../src/protocol/values/task-key.ts';
import { type Conditions, goodConditions } from '../../../sim/network/network.ts';
import { violations } from '../../../sim/oracles/oracles.ts';
import { type AgentScript, readyToPush } from '../../../sim/pc/script.ts';
import { World } from '../../../sim/world.ts';
import {
  declinesAt,
  five,
  names,
  others,
  outcomes,
  phaseAt,
  stateAt,
  submitted,
  untilPhase,
  workerOf,
} from '../support.ts';

/** As between busy PCs. */
const slow: Conditions = { ...goodConditions, latencyMs: [10, 60] };

const working =
  (workMs: number): AgentScript =>
  () => [[workMs, readyToPush]];

describe('more tasks than slots', () => {
  it.each([1, 2])('are all done, and no peer with a capacity of %i ever runs more at once', (capacity) => {
    for (let seed = 1; seed <= 10; seed += 1) {
      const world = new World(
        five.map((spec) => ({ ...spec, capacity })),
        { seed, agent: working(700) },
      );
      world.runFor(100);
      const keys = Array.from({ length: 20 }, (_, index) => world.submit(names[index % 5] ?? 'alpha'));
      const tasks = keys.map((key) => submitted(world, key));
      world.until('all end', () => tasks.every((task) => stateAt(world, 'alpha', task)?.phase.name === 'done'));
      expect(violations(world), `seed ${seed}`).toEqual([]);
      for (const task of tasks) {
        const failed = outcomes(stateAt(world, 'alpha', task)).filter((one) => one !== 'refused' && one !== 'done');
        expect(failed, `seed ${seed}`).toEqual([]);
      }
    }
  });

  it('keep every slot busy: five peers need little more than eight seconds for twenty tasks of two seconds', () => {
    const world = new World(five, { agent: working(2_000) });
    world.runFor(100);
    const beganAt = world.nowMs;
    const tasks = Array.from({ length: 20 }, () => world.submit('alpha')).map((key) => submitted(world, key));
    world.until('all end', () => tasks.every((task) => isTerminal(stateAt(world, 'alpha', task) as never)));
    expect(world.nowMs - beganAt).toBeLessThan(9_500);
  });
});

describe('a worker whose slot is taken', () => {
  it('is passed over for the next bid, and this does not count against the task', () => {
    const world = new World(five, { agent: () => [] });
    world.runFor(100);
    const tasks = names.map(() => submitted(world, world.submit('alpha')));
    world.until('all work', () => names.every((name) => world.running(name).length === 1), 10_000);
    world.runFor(1_000);
    for (const task of tasks) expect(stateAt(world, 'alpha', task)).toMatchObject({ failures: 0, lapses: 0 });
  });

  it('refuses one of two tasks that chose it at once, and the history of that task shows it', () => {
    const world = new World([...five.slice(0, 4), { name: 'epsilon', idleCores: 16 }], { agent: () => [] });
    world.runFor(100);
    const keys = ['alpha', 'beta'].map((name) => world.submit(name));
    const [one, two] = keys.map((key) => submitted(world, key));
    world.until('both work', () => names.filter((name) => world.running(name).length === 1).length === 2, 2_000);
    world.runFor(200);
    const ends = [one, two].map((task) => outcomes(task === undefined ? null : stateAt(world, 'alpha', task)));
    expect(ends.sort((a, b) => a.length - b.length)).toEqual([[null], ['refused', null]]);
    expect(world.running('epsilon')).toHaveLength(1);
    const told = [one, two].flatMap((task) => (task === undefined ? [] : (world.task('alpha', task)?.story ?? [])));
    expect(told.map(({ detail }) => detail)).toContain('attempt 1 did not start');
  });
});

describe('waiting tasks', () => {
  it('are started by priority, then by age', () => {
    const world = new World(five.slice(0, 1), { agent: working(1_000) });
    world.runFor(100);
    const first = submitted(world, world.submit('alpha'));
    workerOf(world, first);
    const queue = (['low', 'normal', 'high', 'normal', 'high'] as const).map((priority, index) => {
      world.runFor(50);
      return { name: `${priority} ${index}`, task: submitted(world, world.submit('alpha', { priority })) };
    });
    untilPhase(world, queue[0]?.task ?? first, 'done');
    const order = world.started.slice(1).map(({ job }) => queue.find(({ task }) => task === job.task.id)?.name);
    expect(order).toEqual(['high 2', 'high 4', 'normal 1', 'normal 3', 'low 0']);
  });

  it('of one priority are started in the order in which they were submitted, however many PCs are free', () => {
    for (let seed = 1; seed <= 10; seed += 1) {
      const world = new World(five.slice(0, 3), { seed, agent: working(1_700 + seed * 50) });
      world.runFor(100);
      const queue = Array.from({ length: 12 }, () => {
        const task = submitted(world, world.submit('alpha'));
        world.runFor(300);
        return task;
      });
      world.until('all end', () => queue.every((task) => stateAt(world, 'alpha', task)?.phase.name === 'done'));
      const order = world.started.map(({ job }) => queue.indexOf(job.task.id));
      // Up to three start at the same time.
      for (const [place, index] of order.entries()) expect(Math.abs(place - index), `seed ${seed}`).toBeLessThan(3);
      expect(order.filter((index, place) => index !== place).length, `seed ${seed}: ${order}`).toBeLessThan(3);
    }
  });

  it('that only one PC can do start in their order when it comes back, and it refuses none', () => {
    const requires = { specialties: ['frontend'], explicit: true, reason: 'asked for' };
    for (let seed = 1; seed <= 10; seed += 1) {
      const world = new World([{ name: 'alpha' }, { name: 'beta', specialties: ['frontend'] }, { name: 'gamma' }], {
        seed,
        agent: working(3_000),
      });
      world.runFor(100);
      world.kill('beta');
      const queue = Array.from({ length: 4 }, () => {
        world.runFor(7_000);
        return submitted(world, world.submit('alpha', { requires }));
      });
      world.runFor(7_000);
      world.start('beta');
      world.until('all end', () => queue.every((task) => stateAt(world, 'alpha', task)?.phase.name === 'done'));
      expect(
        world.started.map(({ job }) => queue.indexOf(job.task.id)),
        `seed ${seed}`,
      ).toEqual([0, 1, 2, 3]);
      for (const task of queue) expect(outcomes(stateAt(world, 'alpha', task)), `seed ${seed}`).toEqual(['done']);
    }
  });

  it('let one that has failed try again first, and no PC refuses it', () => {
    const failure: AgentReport = { type: 'failed', reason: 'no idea', final: false, costUsd: null };
    const agent: AgentScript = ({ attempt, task: { body } }) => [
      [body.title === 'long' ? 600_000 : 1_000, body.title === 'hard' && attempt < 3 ? failure : readyToPush],
    ];
    for (let seed = 1; seed <= 10; seed += 1) {
      const world = new World(five.slice(0, 2), { seed, agent, conditions: slow });
      world.runFor(100);
      const queue = ['long', 'hard', 'next', 'last'].map((title) => {
        const task = submitted(world, world.submit('alpha', { title }));
        world.runFor(300);
        return task;
      });
      world.until('all end', () =>
        queue.slice(1).every((task) => stateAt(world, 'alpha', task)?.phase.name === 'done'),
      );
      const order = world.started.map(({ job }) => job.task.body.title);
      expect(order, `seed ${seed}`).toEqual(['long', 'hard', 'hard', 'hard', 'next', 'last']);
      const ends = queue.flatMap((task) => outcomes(stateAt(world, 'alpha', task)));
      expect(ends, `seed ${seed}`).not.toContain('refused');
    }
  });

  it('that were interrupted are started before later ones', () => {
    const workMs = new Map([
      ['beta', 60_000],
      ['alpha', 3_000],
    ]);
    const idle = ['gamma', 'delta', 'epsilon'].map((name) => ({ name, capacity: 0 }));
    const world = new World([{ name: 'alpha' }, { name: 'beta' }, ...idle], {
      agent: (_, peer) => [[workMs.get(peer) ?? 0, readyToPush]],
    });
    world.runFor(100);
    const tasks = Array.from({ length: 4 }, () => {
      const task = submitted(world, world.submit('gamma'));
      world.runFor(400);
      return task;
    });
    const interrupted = world.running('beta')[0]?.task.id;
    world.kill('beta');
    world.until('all are done', () => tasks.every((task) => stateAt(world, 'alpha', task)?.phase.name === 'done'));
    const after = world.started.slice(2).map(({ job }) => job.task.id);
    expect(after).toEqual([interrupted, ...tasks.slice(2)]);
  });

  it('come after the one that ran on the only PC when it was killed', () => {
    for (let seed = 1; seed <= 10; seed += 1) {
      const world = new World(five.slice(0, 1), { seed, agent: working(5_000) });
      world.runFor(100);
      const queue = Array.from({ length: 4 }, () => {
        world.runFor(300);
        return submitted(world, world.submit('alpha'));
      });
      world.until('the second one works', () => world.running('alpha')[0]?.task.id === queue[1]);
      world.runFor(1_000);
      world.kill('alpha');
      world.runFor(2_000);
      world.start('alpha');
      world.until('all end', () => queue.every((task) => stateAt(world, 'alpha', task)?.phase.name === 'done'));
      expect(
        world.started.map(({ job }) => queue.indexOf(job.task.id)),
        `seed ${seed}`,
      ).toEqual([0, 1, 1, 2, 3]);
      for (const task of queue) expect(outcomes(stateAt(world, 'alpha', task))).not.toContain('refused');
    }
  });
});

describe('the choice of a worker', () => {
  it('prefers a specialist, then the peer with more free slots', () => {
    const requires = { specialties: ['backend'], explicit: false, reason: 'label backend' };
    const world = new World(
      [{ name: 'alpha', capacity: 4 }, { name: 'beta' }, { name: 'gamma', specialties: ['backend'] }],
      { agent: () => [] },
    );
    world.runFor(100);
    const workers = [0, 1, 2].map(() => workerOf(world, submitted(world, world.submit('beta', { requires }))));
    expect(workers).toEqual(['gamma', 'alpha', 'alpha']);
  });

  it('prefers more idle cores, so a slow laptop does not keep the work from a desktop', () => {
    const world = new World([
      { name: 'laptop', idleCores: 2 },
      { name: 'desktop', idleCores: 16, later: true },
    ]);
    world.runFor(100);
    untilPhase(world, submitted(world, world.submit('laptop')), 'done');
    world.start('desktop');
    world.runFor(1_000);
    expect(workerOf(world, submitted(world, world.submit('laptop')))).toBe('desktop');
  });

  it('is explained: every peer knows every answer, with its score or reason', () => {
    const requires = { specialties: ['backend'], explicit: true, reason: 'asked for' };
    const world = new World([...five.slice(0, 4), { name: 'epsilon', specialties: ['backend'] }], { agent: () => [] });
    world.runFor(100);
    const task = submitted(world, world.submit('alpha', { requires }));
    expect(workerOf(world, task)).toBe('epsilon');
    world.runFor(100);
    for (const name of names) {
      const answers = world.task(name, task)?.answers ?? [];
      expect(answers.map(({ peer, answer }) => [world.nameOf(peer), answer.type])).toEqual([
        ['epsilon', 'bid'],
        ...others(world, 'epsilon')
          .toSorted()
          .map((other) => [other, 'decline']),
      ]);
    }
  });
});

describe('a peer that has failed at a task', () => {
  it('gets it again only if no other peer bids', () => {
    const specialties = ['frontend'];
    const world = new World([{ name: 'expert', specialties }, { name: 'novice' }], {
      agent: (_, peer) =>
        peer === 'expert'
          ? [[100, { type: 'failed', reason: 'broken', final: false, costUsd: null }]]
          : [[100, readyToPush]],
    });
    world.runFor(100);
    const requires = { specialties, explicit: false, reason: 'a label' };
    const task = submitted(world, world.submit('novice', { requires }));
    untilPhase(world, task, 'done');
    expect(world.started.map(({ peer }) => peer)).toEqual(['expert', 'novice']);
    // Scores are no words for people. The task's bids have them.
    const told = world.task('novice', task)?.story.filter(({ event }) => event === 'assigned') ?? [];
    expect(told.map(({ detail }) => detail)).toEqual(['attempt 1 to expert', 'attempt 2 to novice']);
  });
});

describe('a mesh of many peers', () => {
  const many = (count: number): World => {
    const world = new World(Array.from({ length: count }, (_, index) => ({ name: `peer-${index}` })));
    world.runFor(1_000);
    return world;
  };

  it('assigns a task to the only specialist', () => {
    const world = new World(
      Array.from({ length: 40 }, (_, index) => ({
        name: `peer-${index}`,
        specialties: [index === 23 ? 'frontend' : 'general'],
      })),
    );
    world.runFor(1_000);
    const requires = { specialties: ['frontend'], explicit: false, reason: 'a label' };
    const task = submitted(world, world.submit('peer-0', { requires }));
    expect(workerOf(world, task)).toBe('peer-23');
  });

  it('collects the reasons of all peers if none of them bids', () => {
    const world = many(40);
    const requires = { specialties: ['rocketry'], explicit: true, reason: 'asked for' };
    const task = submitted(world, world.submit('peer-0', { requires }));
    world.until('it is stalled', () => declinesAt(world, 'peer-1', task) !== null, 20_000);
    expect(declinesAt(world, 'peer-1', task)).toEqual([[40, { code: 'requires', missing: ['rocketry'] }]]);
  });
});

it('a peer that runs for one command leaves older tasks alone, and continues one if a command asks for it', () => {
  const world = new World([{ name: 'alpha', capacity: 0 }], { agent: working(700) });
  world.runFor(100);
  const issue = { key: promptKey('of the issue') };
  const [known, older] = [submitted(world, world.submit('alpha', issue)), submitted(world, world.submit('alpha'))];
  world.kill('alpha');
  world.start('alpha', { capacity: 1, onlyAsked: true });
  const wanted = submitted(world, world.submit('alpha'));
  untilPhase(world, wanted, 'done');
  expect(world.reply(world.submit('alpha', issue))).toMatchObject({ type: 'existing', task: known });
  untilPhase(world, known, 'done');
  world.runFor(60_000);
  expect(phaseAt(world, 'alpha', older)).toBe('open');
});

it('a PC bids with its latest reading of idle cores', () => {
  const world = new World([{ name: 'alpha', idleCores: 16 }, { name: 'beta' }], { agent: () => [] });
  world.runFor(100);
  world.input('alpha', { type: 'idle-cores', count: 0 });
  expect(workerOf(world, submitted(world, world.submit('alpha')))).toBe('beta');
});

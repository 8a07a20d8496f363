import { describe, expect, it } from 'vitest';
import type { Stall } from '../../../../src/peer/core/step/io.ts';
import type { TaskId } from '../../../../src/protocol/values/ids.ts';
import { type AgentScript, readyToPush } from '../../../sim/pc/script.ts';
import { peerIdOf, World } from '../../../sim/world.ts';
import {
  declinesAt,
  electorsOf,
  firstTask,
  five,
  leaderOf,
  names,
  others,
  outcomes,
  phaseAt,
  stateAt,
  submitted,
  typesOf,
  untilPhase,
  workerOf,
} from '../support.ts';

const requires = { specialties: ['frontend'], explicit: true, reason: 'asked for' };
const lacksFrontend = { code: 'requires', missing: ['frontend'] };
const isBusy = { code: 'busy', running: 1, capacity: 1 } as const;
const stallAt = (world: World, name: string, task: Parameters<World['task']>[1]): Stall | null =>
  world.task(name, task)?.stalled ?? null;

describe('a task that no peer can take', () => {
  it('is stalled after five seconds, with the reasons, on every peer', () => {
    const world = new World(five);
    world.runFor(100);
    const task = submitted(world, world.submit('alpha', { requires }));
    const askedAt = world.nowMs;
    world.until('stalled', () => names.every((name) => stallAt(world, name, task) !== null), 10_000);
    expect(world.nowMs - askedAt).toBeLessThan(6_000);
    expect(names.map((name) => declinesAt(world, name, task))).toEqual(names.map(() => [[5, lacksFrontend]]));
    expect(leaderOf(world, task)).toBeNull();
  });

  it('causes no traffic while it waits', () => {
    const world = new World(five);
    world.runFor(100);
    const task = submitted(world, world.submit('alpha', { requires }));
    world.until('stalled', () => names.every((name) => stallAt(world, name, task) !== null), 10_000);
    world.runFor(1_000);
    const from = world.nowMs;
    world.runFor(60_000);
    expect([...typesOf(world.sent.filter(({ at }) => at > from))]).toEqual(['sync-root']);
  });

  it('is taken by a peer that starts later and can do it', () => {
    const world = new World([...five, { name: 'zeta', specialties: ['frontend'], later: true }]);
    world.runFor(100);
    const task = submitted(world, world.submit('alpha', { requires }));
    world.until('stalled', () => names.every((name) => stallAt(world, name, task) !== null), 10_000);
    world.runFor(30_000);
    world.start('zeta');
    const startedAt = world.nowMs;
    expect(workerOf(world, task, 2_000)).toBe('zeta');
    expect(world.nowMs - startedAt).toBeLessThan(1_000);
    untilPhase(world, task, 'done');
    expect(stallAt(world, 'alpha', task)).toBeNull();
  });

  it('is taken when the only suitable peer is free again, even if it was busy for long', () => {
    const world = new World([...five.slice(0, 4), { name: 'epsilon', specialties: ['frontend'] }], {
      agent: (job) =>
        job.task.body.title === 'long' ? [[20_000, { type: 'failed', reason: 'no', final: true, costUsd: null }]] : [],
    });
    world.runFor(100);
    const first = submitted(world, world.submit('alpha', { requires, title: 'long' }));
    expect(workerOf(world, first)).toBe('epsilon');
    const second = submitted(world, world.submit('alpha', { requires }));
    world.until('stalled', () => stallAt(world, 'alpha', second) !== null, 10_000);
    expect(declinesAt(world, 'alpha', second)).toEqual([
      [1, isBusy],
      [4, lacksFrontend],
    ]);
    untilPhase(world, first, 'failed', 30_000);
    expect(workerOf(world, second, 1_000)).toBe('epsilon');
  });

  it('is taken even if the last answer was to another copy of it with more attempts', () => {
    const world = new World([...five.slice(0, 4), { name: 'epsilon', specialties: ['frontend'] }], {
      agent: (job) =>
        job.task.body.title === 'long' ? [[20_000, { type: 'failed', reason: 'no', final: true, costUsd: null }]] : [],
    });
    world.runFor(100);
    const first = submitted(world, world.submit('alpha', { requires, title: 'long' }));
    workerOf(world, first);
    const second = submitted(world, world.submit('alpha', { requires }));
    world.until('stalled', () => stallAt(world, 'alpha', second) !== null, 10_000);
    const answer = { type: 'decline', why: isBusy, until: null } as const;
    const message = { type: 'answer', task: second, attempt: 9, answer } as const;
    for (const name of names) world.input(name, { type: 'message', from: peerIdOf('epsilon'), message });
    untilPhase(world, first, 'failed', 30_000);
    expect(workerOf(world, second, 1_000)).toBe('epsilon');
  });

  it('is taken after all peers were restarted', () => {
    const world = new World([...five, { name: 'zeta', specialties: ['frontend'], later: true }]);
    world.runFor(100);
    const task = submitted(world, world.submit('alpha', { requires }));
    world.until('stalled', () => names.every((name) => stallAt(world, name, task) !== null), 10_000);
    for (const name of names) world.kill(name);
    for (const name of names) world.start(name);
    world.runFor(20_000);
    world.start('zeta');
    expect(workerOf(world, task, 10_000)).toBe('zeta');
  });
});

it('a task waits no longer because a PC is stopping, once that PC is back', () => {
  for (let seed = 1; seed <= 20; seed += 1) {
    const world = new World([...five.slice(0, 2), { name: 'laptop', specialties: ['frontend'] }], { seed });
    world.runFor(100);
    world.command('laptop', { type: 'drain' });
    const task = submitted(world, world.submit('alpha', { requires }));
    const reasons = () => (declinesAt(world, 'alpha', task) ?? []).map(([, { code }]) => code);
    world.until('stalled', () => stallAt(world, 'alpha', task) !== null, 10_000);
    expect(reasons(), `seed ${seed}`).toEqual(['draining', 'requires']);
    world.exit('laptop');
    world.runFor(1_000);
    // It does not offer that any more, so it makes no bid.
    world.start('laptop', { specialties: ['general'] });
    world.runFor(5_000);
    expect(reasons(), `seed ${seed}`).not.toContain('draining');
    world.runFor(5_000);
    expect(declinesAt(world, 'alpha', task), `seed ${seed}`).toEqual([[3, lacksFrontend]]);
  }
});

describe('a task whose electors are gone', () => {
  it.each([
    [2, 3],
    [3, 5],
  ])('waits with that reason, and ends when they are back: %i of %i', (lost, size) => {
    const world = new World(five.slice(0, size), { agent: () => [[45_000, readyToPush]] });
    const task = firstTask(world);
    const worker = workerOf(world, task);
    world.runFor(1_000);
    const gone = electorsOf(world, task)
      .filter((name) => name !== worker)
      .slice(0, lost);
    for (const name of gone) world.kill(name);
    world.runFor(60_000);
    for (const name of others(world, ...gone)) {
      expect(stallAt(world, name, task)).toEqual({
        type: 'unreachable',
        unreachable: lost,
        takeover: 'no-claims',
        electors: size,
        ...(name === worker && { isFinishedHere: true }),
      });
      expect(phaseAt(world, name, task)).toBe('assigned');
    }
    for (const name of gone) world.start(name);
    untilPhase(world, task, 'done', 15_000);
    expect(stallAt(world, worker, task)).toBeNull();
    expect(world.started.map(({ peer }) => peer)).toEqual([worker]);
  });
});

describe('a repository that refused this PC', () => {
  it('gets new bids from it as soon as GitHub accepts its token again', () => {
    const token = { isValid: false, hasFailed: false };
    const noGitHub = () => (token.isValid || !token.hasFailed ? null : ({ code: 'token-rejected' } as const));
    const world = new World([{ name: 'alpha', noGitHub }], {
      agent: () => {
        token.hasFailed = true;
        return [[100, token.isValid ? readyToPush : { type: 'refused', why: { code: 'token-rejected' } }]];
      },
    });
    const task = firstTask(world);
    world.runFor(60_000);
    expect(world.started).toHaveLength(1);
    token.isValid = true;
    untilPhase(world, task, 'done', 10_000);
  });

  it('gets new bids from it ten minutes later, without any other event', () => {
    const isRefused = { value: true };
    const world = new World(five.slice(0, 1), {
      agent: () => [[100, isRefused.value ? { type: 'refused', why: { code: 'token-rights' } } : readyToPush]],
    });
    const task = firstTask(world);
    world.until('it waits', () => stallAt(world, 'alpha', task) !== null, 30_000);
    expect(declinesAt(world, 'alpha', task)).toEqual([[1, { code: 'token-rights' }]]);
    isRefused.value = false;
    untilPhase(world, task, 'done', 11 * 60_000);
  });
});

it('a refusal before the agent is tried again after 30 s, then ever later, and after 30 s again once a task has run', () => {
  const disk = { isFull: true };
  const refusal = { type: 'refused', why: { code: 'disk-full', said: '0 GiB free' }, isBeforeAgent: true } as const;
  const world = new World(five.slice(0, 1), { agent: () => [[100, disk.isFull ? refusal : readyToPush]] });
  const listBackoffsS = (task: TaskId, count: number): readonly number[] => {
    const lengths = new Map<number, number>();
    const note = (): boolean => {
      const stall = stallAt(world, 'alpha', task);
      const { foundAt, until } = (stall?.type === 'declined' && stall.declined[0]) || {};
      if (foundAt && until) lengths.set(foundAt, (until - foundAt) / 1_000);
      return lengths.size === count;
    };
    world.until('it has waited often enough', note, 60 * 60_000);
    return [...lengths.values()];
  };
  const task = firstTask(world);
  expect(listBackoffsS(task, 7)).toEqual([30, 60, 120, 240, 480, 600, 600]);
  disk.isFull = false;
  untilPhase(world, task, 'done', 11 * 60_000);
  disk.isFull = true;
  expect(listBackoffsS(submitted(world, world.submit('alpha', { title: 'second' })), 1)).toEqual([30]);
});

it('work that a full disk has interrupted continues as soon as the disk has the space that it needs', () => {
  const disk = { freeBytes: 1_999 };
  const refusal = { type: 'refused', why: { code: 'disk-full', said: 'full', neededBytes: 2_000 } } as const;
  const counts: (number | undefined)[] = [];
  const world = new World([{ name: 'alpha', freeDiskBytes: () => disk.freeBytes }], {
    agent: (job) => [[100, counts.push(job.fullDiskCount) === 1 ? refusal : readyToPush]],
  });
  const task = firstTask(world);
  world.runFor(60_000);
  expect(counts).toEqual([undefined]);
  disk.freeBytes = 2_000;
  untilPhase(world, task, 'done', 20_000);
  expect(counts).toEqual([undefined, 1]);
});

describe('an agent that ends within seconds', () => {
  const dies = {
    type: 'failed',
    reason: 'no such option: --prnt',
    final: true,
    costUsd: null,
    diedAtOnce: true,
  } as const;

  it.each<[string, (world: World) => void]>([
    ['a person resumes the peer', (world) => void world.command('alpha', { type: 'resume' })],
    [
      'the peer restarts',
      (world) => {
        world.kill('alpha');
        world.start('alpha');
      },
    ],
  ])('for two tasks in a row stops its PC from taking more tasks, until %s', (_, fix) => {
    const works = { value: false };
    const world = new World(five.slice(0, 1), { agent: () => [[100, works.value ? readyToPush : dies]] });
    const first = firstTask(world);
    untilPhase(world, first, 'failed');
    const second = submitted(world, world.submit('alpha', { title: 'another' }));
    untilPhase(world, second, 'failed');
    const third = submitted(world, world.submit('alpha', { title: 'a third' }));
    world.until('it waits', () => stallAt(world, 'alpha', third) !== null, 30_000);
    expect(declinesAt(world, 'alpha', third)).toEqual([[1, { code: 'agent-fails', said: dies.reason }]]);
    expect(phaseAt(world, 'alpha', third)).toBe('open');
    works.value = true;
    fix(world);
    untilPhase(world, third, 'done', 60_000);
  });

  it('for one task and its retry stops nothing', () => {
    const world = new World(five.slice(0, 1), { agent: () => [[100, dies]] });
    const task = firstTask(world);
    untilPhase(world, task, 'failed');
    untilPhase(world, submitted(world, world.retry('alpha', task)), 'failed');
    untilPhase(world, submitted(world, world.submit('alpha', { title: 'another' })), 'failed', 60_000);
  });

  it('for a task that a person has seen is no reason to stop again', () => {
    const world = new World(five.slice(0, 1), { agent: () => [[100, { ...dies, final: false }]] });
    const first = firstTask(world);
    const others = ['another', 'a third'].map((title) => submitted(world, world.submit('alpha', { title })));
    const tasks = [first, ...others];
    world.until('it rests', () => tasks.some((task) => stallAt(world, 'alpha', task) !== null), 30_000);
    world.command('alpha', { type: 'resume' });
    for (const task of tasks) untilPhase(world, task, 'failed', 60_000);
  });

  it("for a single task counts as that task's failure", () => {
    const world = new World(five.slice(0, 1), {
      agent: ({ attempt }) => [[100, attempt < 3 ? { ...dies, final: false } : readyToPush]],
    });
    untilPhase(world, firstTask(world), 'done', 60_000);
  });
});

describe('a PC that cannot run the tests of a repository', () => {
  const cannotTest = { type: 'refused', why: { code: 'cannot-test', command: 'cargo test' } } as const;
  /** Only the named peers have what the tests need. */
  const lacks =
    (...able: readonly string[]): AgentScript =>
    (job, peer) => [[100, job.mustTest && !able.includes(peer) ? cannotTest : readyToPush]];
  const doneBy = (world: World, task: TaskId): string => {
    untilPhase(world, task, 'done');
    return world.started.filter(({ job }) => job.task.id === task).at(-1)?.peer ?? '';
  };

  it('leaves this task and the next ones to a PC that can', () => {
    const world = new World(five.slice(0, 3), { agent: lacks('beta') });
    expect(doneBy(world, firstTask(world))).toBe('beta');
    for (const title of ['second', 'third']) {
      expect(doneBy(world, submitted(world, world.submit('alpha', { title })))).toBe('beta');
    }
    expect(world.started.length).toBeLessThanOrEqual(5);
  });

  it.each([1, 2, 3])('does the task without them if no other PC can run them either: %i PCs', (size) => {
    const world = new World(five.slice(0, size), { agent: lacks() });
    const task = firstTask(world);
    doneBy(world, task);
    expect(outcomes(stateAt(world, 'alpha', task)).slice(0, -1)).toEqual(Array(size === 1 ? 0 : size).fill('refused'));
  });

  it('waits while another PC that can is busy, and does the task itself once that PC is gone', () => {
    const world = new World(five.slice(0, 2), {
      agent: (job, peer) => (peer === 'beta' ? [] : lacks('beta')(job, peer)),
    });
    const first = firstTask(world);
    world.until('beta works', () => world.running('beta').length === 1, 20_000);
    const second = submitted(world, world.submit('alpha', { title: 'second' }));
    world.runFor(120_000);
    expect(declinesAt(world, 'alpha', second)).toEqual([
      [1, isBusy],
      [1, cannotTest.why],
    ]);
    world.kill('beta');
    untilPhase(world, second, 'done', 120_000);
    untilPhase(world, first, 'done', 120_000);
  });
});

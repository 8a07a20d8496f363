import { describe, expect, it } from 'vitest';
import type { AgentReport } from '../../../../src/protocol/agent.ts';
import { leftUnfunded } from '../../../../src/protocol/task/findings.ts';
import { type BlobId, type PeerId, type TaskId, wallMs } from '../../../../src/protocol/values/ids.ts';
import { violations } from '../../../sim/oracles/oracles.ts';
import { type AgentScript, draftOf, endlessAgent, readyToPush, someCommit } from '../../../sim/pc/script.ts';
import { seedAfter } from '../../../sim/seeds.ts';
import { World } from '../../../sim/world.ts';
import {
  declinesAt,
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

const costs = (costUsd: number): AgentReport => ({ type: 'progress', text: 'at work', costUsd });
const fails = (costUsd: number): AgentReport => ({ type: 'failed', reason: 'over its limit', final: false, costUsd });

const savesTurn = (awaits: 'checks' | 'agent'): AgentReport => ({
  type: 'checkpoint',
  checkpoint: {
    blob: '1'.repeat(64) as BlobId,
    bytes: 1_000,
    base: someCommit,
    commit: someCommit,
    attempt: 1,
    number: 1,
    finished: false,
    awaits,
    session: null,
    at: wallMs(1_000),
  },
});

const limitsWith = (budgetUsd: number) => ({ limits: { ...draftOf().limits, budgetUsd } });
const spendable = (world: World): readonly (number | null)[] => world.started.map(({ job }) => job.spendableUsd);
const earlier = (world: World): readonly number[] => world.started.map(({ job }) => job.earlierCostUsd);

describe('the budget of a task', () => {
  /** A task with a budget of $1, on a worker that does not lead it. */
  function atWork(agent: AgentScript) {
    for (let seed = 1; ; seed = seedAfter(seed)) {
      const world = new World(
        names.map((name) => ({ name })),
        { seed, agent },
      );
      world.runFor(100);
      const task = submitted(world, world.submit('alpha', limitsWith(1)));
      const worker = workerOf(world, task);
      world.runFor(3_000);
      if (leaderOf(world, task) !== worker) return { world, task, worker };
    }
  }

  it('covers all its attempts, including lapsed ones, and the task ends when it is spent', () => {
    const { world, task, worker } = atWork(({ attempt }) =>
      attempt === 1 ? [[500, costs(0.4)]] : [[500, fails(0.65)]],
    );
    world.kill(worker);
    untilPhase(world, task, 'failed', 20_000);
    const [witness = ''] = others(world, worker);
    const state = stateAt(world, witness, task);
    expect(spendable(world)).toEqual([1, 0.6]);
    expect(earlier(world)).toEqual([0, 0.4]);
    expect(outcomes(state)).toEqual(['lapsed', 'failed']);
    expect(state?.attempts.map(({ costUsd }) => costUsd)).toEqual([0.4, 0.65]);
    expect(state?.spentUsd).toBe(1.05);
    expect(state?.phase).toEqual({ name: 'failed', reason: 'its budget of $1.00 is spent: $1.05 so far' });
    world.runFor(30_000);
    expect(world.started).toHaveLength(2);
    expect(violations(world)).toEqual([]);
  });

  it('ends a task whose lapsed attempt has spent all of it, before another one starts', () => {
    const { world, task, worker } = atWork(() => [[500, costs(1.2)]]);
    world.kill(worker);
    untilPhase(world, task, 'failed', 20_000);
    expect(world.started).toHaveLength(1);
  });

  it('includes what a worker reported before it and its leader were lost', () => {
    const { world, task, worker } = atWork(({ attempt }) => (attempt === 1 ? [[500, costs(0.4)]] : []));
    world.runFor(6_000);
    const lost = [worker, leaderOf(world, task) ?? ''];
    for (const name of lost) world.kill(name);
    world.until('it continues', () => world.started.length === 2, 30_000);
    expect(spendable(world)).toEqual([1, 0.6]);
  });

  it('does not stop finished work from being published', () => {
    const agent: AgentScript = ({ attempt }) =>
      attempt === 1
        ? [
            [500, costs(1.2)],
            [5_000, readyToPush],
          ]
        : [[500, readyToPush]];
    const { world, task, worker } = atWork(agent);
    world.until('it is to be published', () => phaseAt(world, worker, task) === 'publishing');
    // Before its agent receives the grant.
    world.kill(worker);
    untilPhase(world, task, 'done', 60_000);
    expect(spendable(world)).toEqual([1, 0]);
    expect(outcomes(stateAt(world, others(world, worker)[0] ?? '', task))).toEqual(['lapsed', 'done']);
  });

  it.each(['checks', 'agent'] as const)('does not end a task whose ended turn awaits: %s', (awaits) => {
    const { world, task, worker } = atWork(({ attempt }) =>
      attempt === 1
        ? [
            [500, costs(1.2)],
            [100, savesTurn(awaits)],
          ]
        : [[500, readyToPush]],
    );
    world.kill(worker);
    untilPhase(world, task, 'done');
    expect(spendable(world)).toEqual([1, 0]);
    expect(violations(world)).toEqual([]);
  });

  it('includes what an attempt costs after the clock of its PC was set back', () => {
    const { world, task, worker } = atWork(({ attempt }) =>
      attempt === 1
        ? [
            [2_500, costs(0.2)],
            [2_000, costs(0.4)],
          ]
        : [[500, readyToPush]],
    );
    world.leap(-60_000, [worker]);
    world.runFor(3_000);
    world.kill(worker);
    world.start(worker);
    untilPhase(world, task, 'done');
    expect(spendable(world)).toEqual([1, 0.6]);
  });

  it('includes a cancelled attempt', () => {
    const { world, task } = atWork(() => [[500, costs(0.3)]]);
    world.reply(world.command('alpha', { type: 'cancel', task, reason: 'enough' }));
    untilPhase(world, task, 'cancelled');
    expect(stateAt(world, 'alpha', task)).toMatchObject({ spentUsd: 0.3, attempts: [{ costUsd: 0.3 }] });
  });

  it.each([Number.POSITIVE_INFINITY, 1e308, -1, Number.NaN])(
    'ignores a cost of %d, and keeps the last reported one',
    (costUsd) => {
      const { world, task, worker } = atWork(() => [
        [500, costs(0.3)],
        [500, costs(costUsd)],
        [500, { ...fails(0.3), costUsd, final: true } as AgentReport],
      ]);
      untilPhase(world, task, 'failed');
      expect(stateAt(world, 'alpha', task)).toMatchObject({ spentUsd: 0.3, attempts: [{ costUsd: 0.3 }] });
      expect(world.spend(worker).here.usd).toBe(0.3);
    },
  );

  it('uses the last reported cost if an attempt ends without one', () => {
    const { world, task } = atWork(() => [
      [500, costs(0.3)],
      [3_000, { type: 'progress', text: 'nearly there', costUsd: null }],
      [100, readyToPush],
    ]);
    untilPhase(world, task, 'done');
    expect(stateAt(world, 'alpha', task)?.attempts.map(({ costUsd }) => costUsd)).toEqual([0.3]);
  });
});

/** Counted from the start of the world: 200 s. A real day works the same, but is longer. */
const timing = { budgetDayMs: 600_000 };
const untilTomorrowMs = 200_000;
const electors = ['gamma', 'delta', 'epsilon'].map((name) => ({ name, capacity: 0 }));

describe('the daily budget of a peer', () => {
  /** On alpha, which has a budget of $1 a day. Beta joins later and has no budget. */
  function onAlpha(tasks: number, agent: AgentScript = endlessAgent) {
    const alpha = { name: 'alpha', capacity: 2, dailyUsd: 1 };
    const world = new World([alpha, { name: 'beta', capacity: 2, later: true }, ...electors], { agent, timing });
    world.runFor(100);
    const ids = Array.from({ length: tasks }, () => submitted(world, world.submit('gamma')));
    world.until('at work', () => world.running('alpha').length === tasks);
    world.runFor(500);
    return { world, tasks: ids as unknown as readonly [TaskId, TaskId] };
  }
  const says = (world: World, task: TaskId, report: AgentReport, attempt = 1): void =>
    world.report('alpha', runOf(task, attempt), report);
  const spentOn = (world: World, name: string): number => world.spend(name).here.usd;

  it.each<[string, 'checks' | 'agent', AgentReport, string[]]>([
    ['lets an ended turn be checked and published', 'checks', readyToPush, ['quota', 'done']],
    ['makes a repair wait for the next day', 'agent', readyToPush, ['quota']],
    [
      'makes work wait whose checks ask for a repair',
      'checks',
      { type: 'refused', why: leftUnfunded },
      ['quota', 'quota'],
    ],
  ])('that is spent %s', (_, awaits, unfunded, expected) => {
    const { world, tasks } = onAlpha(1, ({ attempt, isUnfunded }) => [
      [100, attempt === 1 ? savesTurn(awaits) : isUnfunded ? unfunded : readyToPush],
    ]);
    says(world, tasks[0], costs(1));
    world.runFor(90_000);
    expect(outcomes(stateAt(world, 'alpha', tasks[0]))).toEqual(expected);
    untilPhase(world, tasks[0], 'done', untilTomorrowMs);
    expect(violations(world)).toEqual([]);
  });

  it.each<[string, AgentReport, string[]]>([
    ['lets a routine conflict be resolved', readyToPush, ['done']],
    ['tries any other conflict only once', { type: 'refused', why: leftUnfunded }, ['quota']],
  ])('that is spent %s', (_, unfunded, expected) => {
    const { world, tasks } = onAlpha(1, ({ isUnfunded }) => (isUnfunded ? [[100, unfunded]] : []));
    says(world, tasks[0], costs(1));
    const source = { type: 'pull' as const, number: 12, url: 'u', branch: 'b', why: 'conflict' as const, threads: [] };
    const repair = submitted(world, world.submit('alpha', { source }));
    world.runFor(90_000);
    expect(outcomes(stateAt(world, 'alpha', repair))).toEqual(expected);
  });

  it('includes the increase of each reported total, and nothing twice', () => {
    const { world, tasks } = onAlpha(2);
    const [one, two] = tasks;
    for (const usd of [0.1, 0.25, 0.25, 0.2]) says(world, one, costs(usd));
    says(world, two, costs(0.05));
    expect(spentOn(world, 'alpha')).toBe(0.3);
    says(world, one, fails(0.3));
    says(world, two, { type: 'failed', reason: 'no', final: true, costUsd: null });
    expect(spentOn(world, 'alpha')).toBe(0.35);
  });

  it('limits its attempts, and what was spent survives a restart', () => {
    const { world, tasks } = onAlpha(1);
    says(world, tasks[0], costs(0.4));
    world.kill('alpha');
    world.start('alpha');
    expect(spentOn(world, 'alpha')).toBe(0.4);
    world.until('it continues', () => world.running('alpha').length === 1, 10_000);
    expect(spendable(world)).toEqual([1, 0.6]);
    says(world, tasks[0], costs(0.1), 2);
    expect(spentOn(world, 'alpha')).toBe(0.5);
  });

  it('does not raise the budget of a task', () => {
    const { world } = onAlpha(0);
    for (const usd of [0.25, 3]) submitted(world, world.submit('gamma', limitsWith(usd)));
    world.until('both are at work', () => world.running('alpha').length === 2);
    expect(spendable(world).toSorted()).toEqual([0.25, 1]);
  });

  it('hands over all running attempts once it is spent, and lets the peer bid again at midnight UTC', () => {
    const { world, tasks } = onAlpha(2);
    world.start('beta');
    world.runFor(2_000);
    const at = world.nowMs;
    says(world, tasks[0], costs(1.02));
    world.until('both continue elsewhere', () => world.running('beta').length === 2, 5_000);
    world.runFor(500);
    expect(world.stopped.map(({ peer, reason }) => [peer, reason])).toEqual([
      ['alpha', 'quota'],
      ['alpha', 'quota'],
    ]);
    for (const task of tasks) {
      expect(outcomes(stateAt(world, 'gamma', task))).toEqual(['quota', null]);
      expect(stateAt(world, 'gamma', task)).toMatchObject({ failures: 0, lapses: 0 });
    }
    expect(stateAt(world, 'gamma', tasks[0])?.spentUsd).toBe(1.02);
    const waiting = submitted(world, world.submit('gamma'));
    world.runFor(untilTomorrowMs - world.nowMs - 1_000);
    expect(declinesAt(world, 'gamma', waiting)).toContainEqual([1, { code: 'daily-budget', budgetUsd: 1 }]);
    world.until('it is taken', () => workersOf(world, waiting).includes('alpha'), 10_000);
    expect(world.nowMs).toBeGreaterThanOrEqual(untilTomorrowMs);
    expect(world.nowMs - at).toBeLessThan(untilTomorrowMs + 8_000);
    expect(spentOn(world, 'alpha')).toBe(0);
    expect(violations(world)).toEqual([]);
  });

  it('counts an attempt that runs out of it as out of quota, not as failed', () => {
    const { world, tasks } = onAlpha(2);
    says(world, tasks[0], { type: 'failed', reason: 'the tests do not pass', final: false, costUsd: 0.4 });
    world.until('it is at work again', () => world.started.length === 3, 10_000);
    says(world, tasks[0], fails(0.61), 2);
    world.runFor(500);
    expect(spendable(world)[2]).toBe(0.6);
    expect(stateAt(world, 'gamma', tasks[0])?.failures).toBe(1);
    expect(outcomes(stateAt(world, 'gamma', tasks[0]))).toEqual(['failed', 'quota']);
  });

  it('starts again at midnight, even for an attempt that is still running', () => {
    const { world, tasks } = onAlpha(1);
    says(world, tasks[0], costs(0.9));
    world.runFor(untilTomorrowMs - world.nowMs + 1_000);
    expect(spentOn(world, 'alpha')).toBe(0);
    says(world, tasks[0], costs(1.5));
    expect(spentOn(world, 'alpha')).toBe(0.6);
    expect(world.stopped).toEqual([]);
    world.kill('alpha');
    expect(world.stored('alpha').spend.map(({ usd }) => usd)).toEqual([0.9, 0.6]);
  });

  it('forgets earlier days', () => {
    const { world, tasks } = onAlpha(1);
    for (const usd of [0.1, 0.2, 0.3, 0.4]) {
      says(world, tasks[0], costs(usd));
      world.runFor(timing.budgetDayMs);
    }
    says(world, tasks[0], costs(0.5));
    expect(world.stored('alpha').spend).toHaveLength(2);
  });
});

describe('the daily budget of the mesh', () => {
  const meshOf = (agent: AgentScript = endlessAgent): World => {
    const peers = ['alpha', 'beta'].map((name) => ({ name, meshDailyUsd: 1 }));
    return new World([...peers, ...electors], { agent, timing });
  };

  it('is shared by all peers: once it is spent they start nothing new, but finish what is running', () => {
    const world = meshOf();
    world.runFor(100);
    const tasks = ['gamma', 'delta'].map((name) => submitted(world, world.submit(name)));
    world.until('both are at work', () => world.started.length === 2);
    for (const { peer, job } of world.started) world.report(peer, job.run, costs(0.6));
    // Adverts arrive late: each peer knows of the other's spending after the next one.
    world.runFor(16_000);
    expect(['alpha', 'beta', 'gamma'].map((name) => world.spend(name).meshUsd)).toEqual([1.2, 1.2, 1.2]);
    const waiting = submitted(world, world.submit('gamma'));
    world.runFor(6_000);
    expect(world.stopped).toEqual([]);
    const why = { code: 'mesh-budget', budgetUsd: 1, spentUsd: 1.2 };
    const until = Date.parse('2025-06-15T15:10Z');
    expect(world.task('gamma', waiting)?.stalled).toMatchObject({
      declined: expect.arrayContaining([{ why, until, count: 2, names: ['alpha', 'beta'] }]),
    });
    for (const { peer, job } of [...world.started]) world.report(peer, job.run, readyToPush);
    for (const task of tasks) untilPhase(world, task, 'done', 20_000);
    expect(world.started).toHaveLength(2);
    world.runFor(untilTomorrowMs - world.nowMs);
    world.until('it is taken', () => world.started.length === 3, 10_000);
  });

  it('includes the spending of a peer that is now off', () => {
    const world = meshOf();
    world.runFor(100);
    const task = submitted(world, world.submit('gamma'));
    const worker = workerOf(world, task);
    world.report(worker, runOf(task, 1), costs(0.6));
    world.runFor(16_000);
    world.kill(worker);
    world.until('it continues', () => world.started.length === 2, 10_000);
    const other = workerOf(world, task);
    expect(world.spend(other)).toMatchObject({ here: { usd: 0 }, meshUsd: 0.6 });
    world.report(other, runOf(task, 2), costs(0.5));
    world.runFor(3_000);
    expect(world.spend(other).meshUsd).toBe(1.1);
  });

  it('includes what a peer has spent since its last advert, as `peer cost` does', () => {
    const world = meshOf();
    world.runFor(100);
    const task = submitted(world, world.submit('gamma'));
    const worker = workerOf(world, task);
    world.report(worker, runOf(task, 1), { type: 'failed', reason: 'no', final: true, costUsd: 0.6 });
    untilPhase(world, task, 'failed', 1_000);
    world.kill(worker);
    expect(world.spend('gamma').meshUsd).toBe(0.6);
  });

  it('does not count yesterday’s part of an attempt against today', () => {
    const world = meshOf();
    world.runFor(100);
    const task = submitted(world, world.submit('gamma'));
    const worker = workerOf(world, task);
    world.report(worker, runOf(task, 1), costs(0.9));
    world.runFor(untilTomorrowMs - world.nowMs + 1_000);
    world.report(worker, runOf(task, 1), { type: 'failed', reason: 'no', final: true, costUsd: 1.2 });
    world.runFor(16_000);
    expect(['alpha', 'beta', 'gamma'].map((name) => world.spend(name).meshUsd)).toEqual([0.3, 0.3, 0.3]);
    submitted(world, world.submit('gamma'));
    world.until('it is taken', () => world.started.length === 2, 10_000);
  });
});

describe('what an attempt uses', () => {
  function atWork() {
    const world = new World(
      names.map((name) => ({ name, capacity: name === 'alpha' ? 1 : 0 })),
      { seed: 1, agent: endlessAgent },
    );
    world.runFor(100);
    const task = submitted(world, world.submit('alpha'));
    const [worker, run] = [workerOf(world, task), runOf(task, 1)];
    return { world, task, report: (report: AgentReport) => world.report(worker, run, report) };
  }

  it('is recorded, and a review on another PC does not count for this one', () => {
    const { world, task, report } = atWork();
    const details = { model: 'opus', review: { agent: 'codex', peer: 'beta' as PeerId, costUsd: 0.3 } };
    report(costs(0.5));
    report({ type: 'details', details });
    report(fails(0.8));
    world.until('the next attempt', () => world.started.length === 2, 60_000);
    expect(world.spend('alpha').here.usd).toBe(0.5);
    expect(stateAt(world, 'alpha', task)?.attempts[0]).toMatchObject({ ...details, costUsd: 0.8 });
    expect(world.started[1]?.job).toMatchObject({ failures: 1, earlierModels: ['opus'] });
  });

  it('a review for another PC counts for this one', () => {
    const { world } = atWork();
    world.command('alpha', { type: 'spend', usd: 0.25 });
    expect(world.spend('alpha').here.usd).toBe(0.25);
  });

  it('the reserve of a plan keeps new work away until the reset, and stops none', () => {
    const { world, task, report } = atWork();
    const until = (world.started[0]?.job.task.body.createdAt ?? 0) + 600_000;
    report({ type: 'reserve', until: wallMs(until), why: { code: 'usage-limit', said: '18% is left' } });
    world.runFor(5_000);
    expect(world.stopped).toEqual([]);
    report(readyToPush);
    untilPhase(world, task, 'done', 20_000);
    submitted(world, world.submit('alpha'));
    world.runFor(500_000);
    expect(world.started).toHaveLength(1);
    world.until('it is taken', () => world.started.length === 2, 200_000);
  });
});

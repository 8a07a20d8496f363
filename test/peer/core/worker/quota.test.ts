import { describe, expect, it } from 'vitest';
import type { AgentReport } from '../../../../src/protocol/agent.ts';
import type { Cause } from '../../../../src/protocol/causes.ts';
import type { Checkpoint } from '../../../../src/protocol/checkpoint.ts';
import { type BlobId, type CommitId, type TaskId, type WallMs, wallMs } from '../../../../src/protocol/values/ids.ts';
import { violations } from '../../../sim/oracles/oracles.ts';
import { type AgentScript, endlessAgent, quickAgent, readyToPush, someCommit } from '../../../sim/pc/script.ts';
import { World } from '../../../sim/world.ts';
import {
  declinesAt,
  firstTask,
  outcomes,
  phaseAt,
  runOf,
  stateAt,
  submitted,
  untilPhase,
  workerOf,
  workersOf,
} from '../support.ts';

const electors = ['gamma', 'delta', 'epsilon'].map((name) => ({ name, capacity: 0 }));

const saved = (attempt: number): Checkpoint => ({
  blob: `${attempt}`.repeat(64) as BlobId,
  bytes: 1_000,
  base: someCommit,
  commit: 'd'.repeat(40) as CommitId,
  attempt,
  number: 1,
  finished: false,
  session: null,
  at: wallMs(1_000),
});

const sessionLimit = { code: 'usage-limit', said: 'session limit' } as const;
const quota = (until: WallMs | null, why: Cause = sessionLimit): AgentReport => ({
  type: 'quota',
  until,
  why,
  costUsd: null,
});

/** By this peer's wall clock. */
const inMs = (world: World, name: string, ms: number): WallMs => wallMs(world.wallMs(name) + ms);

/** Two attempts run on alpha. Beta joined later and is idle. A stopped attempt is saved first. */
function twoAtWork(agent: AgentScript = endlessAgent) {
  const world = new World([{ name: 'alpha', capacity: 2 }, { name: 'beta', capacity: 2, later: true }, ...electors], {
    agent,
    stop: ({ attempt }) => [
      [200, { type: 'checkpoint', checkpoint: saved(attempt) }],
      [5, { type: 'stopped' }],
    ],
  });
  world.runFor(100);
  const tasks = ['gamma', 'delta'].map((name) => submitted(world, world.submit(name))) as [TaskId, TaskId];
  world.until('both are at work', () => world.running('alpha').length === 2);
  world.start('beta');
  world.runFor(2_000);
  return { world, tasks };
}

const startsOn = (world: World, name: string): number => world.started.filter(({ peer }) => peer === name).length;
/** When the first peer at its limit is back. */
function limitEndAt(world: World, name: string, task: TaskId): WallMs | null {
  const stalled = world.task(name, task)?.stalled ?? null;
  if (stalled?.type !== 'declined') return null;
  return stalled.declined.find(({ why }) => why.code === 'usage-limit')?.until ?? null;
}

describe('a peer that reaches a usage limit during an attempt', () => {
  it('hands over everything it runs within five seconds, from new checkpoints, and bids again after the reset', () => {
    const { world, tasks } = twoAtWork();
    const [limited, other] = tasks;
    const metAt = world.nowMs;
    const until = inMs(world, 'alpha', 60_000);
    world.report('alpha', runOf(limited, 1), quota(until));
    world.until('both continue elsewhere', () => world.running('beta').length === 2, 5_000);
    expect(world.stopped).toMatchObject([{ peer: 'alpha', run: runOf(other, 1), reason: 'quota' }]);
    const resumed = world.started.find(({ job, peer }) => peer === 'beta' && job.task.id === other);
    expect(resumed?.job.saved?.checkpoint).toEqual(saved(1));
    world.runFor(1_000);
    for (const task of tasks) {
      expect(outcomes(stateAt(world, 'gamma', task))).toEqual(['quota', null]);
      expect(stateAt(world, 'gamma', task)).toMatchObject({ failures: 0, lapses: 0 });
      expect(stateAt(world, 'gamma', task)?.attempts[0]?.outcome).toMatchObject({ until, why: sessionLimit });
    }
    const waiting = submitted(world, world.submit('gamma'));
    world.until('it waits', () => declinesAt(world, 'gamma', waiting) !== null, 10_000);
    expect(declinesAt(world, 'gamma', waiting)).toContainEqual([1, sessionLimit]);
    expect(limitEndAt(world, 'gamma', waiting)).toBe(until);
    world.until('it is taken', () => workersOf(world, waiting).length === 1, 70_000);
    expect(workersOf(world, waiting)).toEqual(['alpha']);
    expect(world.nowMs - metAt).toBeGreaterThanOrEqual(60_000);
    expect(world.nowMs - metAt).toBeLessThan(66_000);
    expect(violations(world)).toEqual([]);
  });

  it('hands over its tasks, and each of them is published only once', () => {
    const { world, tasks } = twoAtWork(({ attempt }) => (attempt === 1 ? [] : [[3_000, readyToPush]]));
    world.report('alpha', runOf(tasks[0], 1), quota(inMs(world, 'alpha', 20_000)));
    for (const task of tasks) untilPhase(world, task, 'done');
    world.runFor(60_000);
    expect(world.started).toHaveLength(4);
    expect(world.published.map(({ peer }) => peer)).toEqual(['beta', 'beta']);
  });

  it('reports no outcome of an attempt that is cancelled during the handover, and can then leave at once', () => {
    const world = new World([{ name: 'alpha', capacity: 2 }, ...electors], {
      agent: endlessAgent,
      stop: () => [[20_000, { type: 'stopped' }]],
    });
    world.runFor(100);
    const [limited, other] = [submitted(world, world.submit('gamma')), submitted(world, world.submit('gamma'))];
    world.until('both are at work', () => world.running('alpha').length === 2);
    world.report('alpha', runOf(limited, 1), quota(inMs(world, 'alpha', 600_000)));
    world.until('it is being handed over', () => world.stopped.length > 0, 5_000);
    world.command('delta', { type: 'cancel', task: other, reason: 'enough' });
    untilPhase(world, other, 'cancelled');
    world.runFor(25_000);
    const from = world.sent.length;
    world.runFor(10_000);
    expect(world.sent.slice(from).filter(({ message }) => message.type === 'outcome')).toEqual([]);
    const drainedAt = world.nowMs;
    world.leave('alpha');
    world.until('it has gone', () => !world.isUp('alpha'));
    expect(world.nowMs - drainedAt).toBeLessThan(1_000);
  });

  it('still publishes finished work', () => {
    const { world, tasks } = twoAtWork();
    const [limited, finished] = tasks;
    world.report('alpha', runOf(finished, 1), readyToPush);
    world.report('alpha', runOf(limited, 1), quota(inMs(world, 'alpha', 60_000)));
    untilPhase(world, finished, 'done', 10_000);
    expect(world.stopped).toEqual([]);
    expect(outcomes(stateAt(world, 'gamma', finished))).toEqual(['done']);
  });

  it('bids again after the later of two resets, in whatever order they are reported', () => {
    for (const seconds of [
      [30, 90],
      [90, 30],
    ]) {
      const { world, tasks } = twoAtWork();
      const [first = 0, second = 0] = seconds;
      const at = world.nowMs;
      world.report('alpha', runOf(tasks[0], 1), quota(inMs(world, 'alpha', first * 1_000)));
      world.report('alpha', runOf(tasks[1], 1), quota(inMs(world, 'alpha', second * 1_000)));
      world.until('it bids again', () => startsOn(world, 'beta') === 2, 5_000);
      submitted(world, world.submit('gamma'));
      world.until('it bids again', () => startsOn(world, 'alpha') === 3, 120_000);
      expect(world.nowMs - at).toBeGreaterThanOrEqual(90_000);
    }
  });

  it('bids again at the reset by its wall clock, even if its PC slept in the meantime', () => {
    const { world, tasks } = twoAtWork();
    world.report('alpha', runOf(tasks[0], 1), quota(inMs(world, 'alpha', 3_600_000)));
    world.until('handed over', () => world.running('beta').length === 2, 5_000);
    const waiting = submitted(world, world.submit('gamma'));
    world.runFor(10_000);
    world.sleep('alpha');
    world.runFor(3_600_000);
    expect(phaseAt(world, 'gamma', waiting)).toBe('open');
    world.wake('alpha');
    world.until('it is taken', () => workersOf(world, waiting).includes('alpha'), 3_000);
  });

  it('takes no task after a restart until the reset', () => {
    const { world, tasks } = twoAtWork();
    world.report('alpha', runOf(tasks[0], 1), quota(inMs(world, 'alpha', 60_000)));
    world.until('handed over', () => world.running('beta').length === 2, 5_000);
    world.kill('alpha');
    world.start('alpha');
    const waiting = submitted(world, world.submit('gamma'));
    world.runFor(40_000);
    expect(startsOn(world, 'alpha')).toBe(2);
    expect(declinesAt(world, 'gamma', waiting)).toContainEqual([1, sessionLimit]);
    world.until('it is taken', () => workersOf(world, waiting).includes('alpha'), 30_000);
  });
});

describe('a limit without a plausible reset time', () => {
  const rejected = quota(null, { code: 'login-rejected', login: 'api-key', said: '401' });

  it('ends after 15 minutes if there is none, as for a rejected key, and this time is shown', () => {
    const { world, tasks } = twoAtWork();
    const until = inMs(world, 'alpha', 15 * 60_000);
    world.report('alpha', runOf(tasks[0], 1), rejected);
    world.until('handed over', () => world.running('beta').length === 2, 5_000);
    world.runFor(500);
    expect(stateAt(world, 'gamma', tasks[0])?.attempts[0]?.outcome).toMatchObject({ type: 'quota', until });
    const waiting = submitted(world, world.submit('gamma'));
    world.runFor(14 * 60_000);
    expect(startsOn(world, 'alpha')).toBe(2);
    world.until('it is taken', () => workersOf(world, waiting).includes('alpha'), 2 * 60_000);
  });

  it('ends at a restart of the peer, which is how a person fixes a rejected key', () => {
    const { world, tasks } = twoAtWork();
    world.report('alpha', runOf(tasks[0], 1), rejected);
    world.until('handed over', () => world.running('beta').length === 2, 5_000);
    const waiting = submitted(world, world.submit('gamma'));
    world.kill('alpha');
    world.start('alpha');
    expect(workerOf(world, waiting, 10_000)).toBe('alpha');
  });

  it('ends within seconds if that time has passed, and after eight days at the latest', () => {
    for (const [ms, lowMs, highMs] of [
      [-1_000, 5_000, 10_000],
      [365 * 24 * 3_600_000, 7 * 24 * 3_600_000, 9 * 24 * 3_600_000],
    ] as const) {
      const { world, tasks } = twoAtWork();
      world.report('alpha', runOf(tasks[0], 1), quota(inMs(world, 'alpha', ms)));
      world.runFor(2_000);
      const outcome = stateAt(world, 'gamma', tasks[0])?.attempts[0]?.outcome;
      const leftMs = (outcome?.type === 'quota' ? (outcome.until ?? 0) : 0) - world.wallMs('alpha');
      expect(leftMs).toBeGreaterThan(lowMs);
      expect(leftMs).toBeLessThan(highMs);
    }
  });
});

describe('a task for which every peer has reached the limit', () => {
  it('is assigned once to each, waits with the reason, and continues when one of them returns', () => {
    let isBack = false;
    const names = ['alpha', 'beta', 'gamma'];
    const world = new World(
      names.map((name) => ({ name })),
      {
        agent: (job, peer) =>
          isBack ? quickAgent(job, peer) : [[500, quota(inMs(world, peer, peer === 'beta' ? 120_000 : 300_000))]],
      },
    );
    const task = firstTask(world);
    world.until('it waits', () => names.every((name) => declinesAt(world, name, task) !== null), 30_000);
    expect(new Set(world.started.map(({ peer }) => peer))).toEqual(new Set(names));
    expect(world.started).toHaveLength(3);
    expect(declinesAt(world, 'gamma', task)).toEqual([[3, sessionLimit]]);
    const attempts = stateAt(world, 'gamma', task)?.attempts ?? [];
    const ends = attempts.map(({ outcome }) => (outcome?.type === 'quota' ? (outcome.until ?? Infinity) : Infinity));
    expect(limitEndAt(world, 'gamma', task)).toBe(Math.min(...ends));
    isBack = true;
    world.runFor(100_000);
    expect(world.started).toHaveLength(3);
    untilPhase(world, task, 'done', 60_000);
    expect(world.started.map(({ peer }) => peer).at(-1)).toBe('beta');
    expect(outcomes(stateAt(world, 'alpha', task))).toEqual(['quota', 'quota', 'quota', 'done']);
    expect(violations(world)).toEqual([]);
  });
});

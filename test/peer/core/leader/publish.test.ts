import { describe, expect, it } from 'vitest';
import type { CommitId } from '../../../../src/protocol/values/ids.ts';
import { neverPublishes, readyToPush, someCommit } from '../../../sim/pc/script.ts';
import { seedAfter } from '../../../sim/seeds.ts';
import { peerIdOf, World } from '../../../sim/world.ts';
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
  untilPhase,
  workerOf,
} from '../support.ts';

/** A task whose worker does not lead it and has just received a grant for a push that never ends. */
function granted(apart = true) {
  for (let seed = 1; ; seed = seedAfter(seed)) {
    const world = new World(five, { seed, publish: neverPublishes });
    const task = firstTask(world);
    const worker = workerOf(world, task);
    world.until('granted', () => world.published.length === 1);
    const leader = leaderOf(world, task) ?? '';
    if ((leader !== worker) === apart) return { world, task, worker, leader };
  }
}

/** A task whose worker does not lead it and has just asked for a grant. */
function asked() {
  for (let seed = 1; ; seed = seedAfter(seed)) {
    const world = new World(five, { seed, agent: () => [[1_500, readyToPush]], publish: neverPublishes });
    const task = firstTask(world);
    const worker = workerOf(world, task);
    world.until('asked', () => world.sent.some(({ message }) => message.type === 'publish-request'));
    if (leaderOf(world, task) !== worker) return { world, task, worker };
  }
}

describe('a grant', () => {
  it('is given only once a majority of the electors has stored that the attempt is publishing', () => {
    for (let seed = 1; seed <= 20; seed += 1) {
      const world = new World(five, { seed });
      const task = firstTask(world);
      world.until('granted', () => world.published.length === 1);
      const holders = world.names.filter((name) =>
        world
          .stored(name)
          .registers.some(
            ({ task: id, register }) => id === task && register.accepted?.value.phase.name === 'publishing',
          ),
      );
      expect(holders.length, `seed ${seed}`).toBeGreaterThanOrEqual(3);
      expect(electorsOf(world, task)).toEqual(expect.arrayContaining([...holders]));
    }
  });

  it('is valid for thirty seconds less the margin for drift, counted from the request', () => {
    const { world } = granted();
    const [grant] = world.published;
    expect(grant?.validMs).toBeLessThanOrEqual(27_000);
    expect(grant?.validMs).toBeGreaterThan(26_900);
  });

  it('that arrives late still counts from the request', () => {
    const { world, worker } = asked();
    world.pause(worker);
    world.runFor(10_000);
    world.resume(worker);
    expect(world.published[0]?.validMs).toBeLessThanOrEqual(17_000);
    expect(world.published[0]?.validMs).toBeGreaterThan(16_900);
  });

  it('is not valid for longer, whatever the leader says', () => {
    const { world, task, worker } = asked();
    const { message } = world.sent.find((one) => one.message.type === 'publish-request') ?? {};
    if (message?.type !== 'publish-request') throw new Error('not asked');
    const { attempt, request } = message;
    const grant = { type: 'publish-grant', task, attempt, request, validMs: 2 ** 40 } as const;
    world.input(worker, { type: 'message', from: peerIdOf('alpha'), message: grant });
    expect(world.published[0]?.validMs).toBeLessThanOrEqual(27_000);
  });

  it('that arrives too late is not used, and the worker asks again', () => {
    const { world, worker } = asked();
    world.pause(worker);
    world.runFor(27_500);
    expect(world.sent.some(({ message }) => message.type === 'publish-grant')).toBe(true);
    world.resume(worker);
    expect(world.published).toEqual([]);
    world.until('granted again', () => world.published.length === 1, 2_000);
    expect(world.published[0]?.validMs).toBeGreaterThan(26_900);
    expect(world.started).toHaveLength(1);
  });

  it('is used even if it arrives after the next heartbeat, which repeats the request', () => {
    for (let seed = 1; seed <= 5; seed += 1) {
      const world = new World(five, { seed, agent: () => [[5_000, readyToPush]] });
      const task = firstTask(world);
      const worker = workerOf(world, task);
      world.runFor(500);
      world.cut([worker], others(world, worker), { slowMs: 3_000 });
      world.until(`published, seed ${seed}`, () => world.published.length > 0, 25_000);
      expect(world.started).toHaveLength(1);
    }
  });

  it('is no longer valid after its peer slept through it', () => {
    const world = new World(five.slice(0, 1), { agent: () => [[1_000, readyToPush]] });
    const task = firstTask(world);
    world.until('asked', () => world.sent.some(({ message }) => message.type === 'publish-request'));
    world.input('alpha', { type: 'woke', lostMs: 60_000 });
    untilPhase(world, task, 'done', 20_000);
    const [asked, askedAgain] = world.sent.filter(({ message }) => message.type === 'publish-request');
    expect(askedAgain).toBeDefined();
    expect(asked).not.toBe(askedAgain);
    expect(world.published).toHaveLength(1);
  });
});

describe('a grant that reaches a sleeping peer', () => {
  it('is not used if it has expired on the wall clock, even if the sleep was not detected', () => {
    const { world, worker } = asked();
    world.until('answered', () => world.sent.some(({ message }) => message.type === 'publish-grant'));
    world.sleep(worker);
    world.runFor(45_000);
    const before = world.published.length;
    world.wake(worker, false);
    expect(world.published.slice(before).filter(({ peer }) => peer === worker)).toEqual([]);
  });
});

describe('a publishing attempt whose worker is gone', () => {
  it('lapses only once its grant has expired', () => {
    const { world, task, worker } = granted();
    const grantedAt = world.published[0]?.at ?? 0;
    world.kill(worker);
    world.until('the next attempt', () => world.started.length === 2, 60_000);
    expect(world.nowMs - grantedAt).toBeGreaterThanOrEqual(30_000 - 10);
    expect(world.nowMs - grantedAt).toBeLessThan(31_500);
    world.runFor(100);
    expect(outcomes(stateAt(world, world.started[1]?.peer ?? '', task))).toEqual(['lapsed', null]);
  });

  it('lapses a full grant after a new leader was elected, which cannot know when the last grant was given', () => {
    const { world, task, worker, leader } = granted();
    world.kill(worker);
    world.kill(leader);
    world.until('another leads', () => ![null, leader].includes(leaderOf(world, task)), 10_000);
    const wonAt = world.nowMs;
    world.until('the next attempt', () => world.started.length === 2, 60_000);
    expect(world.nowMs - wonAt).toBeGreaterThanOrEqual(30_000);
    expect(world.nowMs - wonAt).toBeLessThan(31_500);
  });

  it('lapses in time although a stepped clock makes its leader win the lease again and again', () => {
    const world = new World(five.slice(0, 1), { publish: neverPublishes });
    firstTask(world);
    world.until('granted', () => world.published.length === 1);
    world.kill('alpha');
    world.start('alpha');
    const attemptsAfterEachStep = [1, 2, 3].map(() => {
      world.runFor(14_000);
      world.leap(2_000);
      return world.started.length;
    });
    expect(attemptsAfterEachStep).toEqual([1, 1, 2]);
  });

  it('lapses a full grant after its first leader is back, because the leader in between may have given one', () => {
    const { world, task, worker, leader } = granted();
    const cut = world.cut([leader], others(world, leader));
    world.runFor(15_000);
    world.report(worker, runOf(task, 1), readyToPush);
    world.until('granted again', () => world.published.length === 2);
    const grantedAt = world.nowMs;
    world.kill(worker);
    world.heal(cut);
    const dropOtherLease = (): boolean => {
      const holder = leaderOf(world, task);
      if (holder !== null && holder !== leader) world.input(holder, { type: 'woke', lostMs: 2_000 });
      return holder === leader;
    };
    world.until('the first leader is back', dropOtherLease, 10_000);
    world.until('the next attempt', () => world.started.length === 2, 60_000);
    expect(world.nowMs - grantedAt).toBeGreaterThanOrEqual(30_000);
  });

  it('lapses only once its grant has expired, even if its peer restarts at once', () => {
    const { world, worker } = granted();
    const grantedAt = world.published[0]?.at ?? 0;
    world.kill(worker);
    world.start(worker);
    world.until('the next attempt', () => world.started.length === 2, 60_000);
    expect(world.nowMs - grantedAt).toBeGreaterThanOrEqual(30_000 - 10);
  });

  it('passes on to the next attempt what it wanted to push', () => {
    const { world, worker } = granted();
    world.kill(worker);
    world.until('the next attempt', () => world.started.length === 2, 60_000);
    expect(world.started.map(({ job }) => job.publication)).toEqual([null, { commit: someCommit, expectedTip: null }]);
  });

  it('continues if the worker was only unreachable', () => {
    const { world, task, worker } = granted();
    world.cut([worker], others(world, worker));
    world.runFor(15_000);
    world.heal();
    world.runFor(5_000);
    const run = runOf(task, 1);
    world.report(worker, run, {
      type: 'done',
      result: { branch: 'peer/x', commit: someCommit, pullRequest: null },
      costUsd: 1,
    });
    untilPhase(world, task, 'done', 10_000);
    expect(world.started).toHaveLength(1);
    expect(stateAt(world, 'alpha', task)?.attempts[0]).toMatchObject({ costUsd: 1, outcome: { type: 'done' } });
  });
});

describe('publishing in two steps', () => {
  it('needs a new grant to open the pull request', () => {
    const commit = someCommit;
    const world = new World(five, {
      publish: (_job, step) =>
        step === 'push'
          ? [40, { type: 'ready', step: 'open', commit, expectedTip: commit }]
          : [
              40,
              {
                type: 'done',
                result: {
                  branch: 'peer/issue-7',
                  commit,
                  pullRequest: { number: 8, url: 'https://example.test/8', state: 'open' },
                },
                costUsd: null,
              },
            ],
    });
    const task = firstTask(world);
    untilPhase(world, task, 'done', 5_000);
    expect(world.published.map(({ step }) => step)).toEqual(['push', 'open']);
    const grants = world.sent.filter(({ message }) => message.type === 'publish-grant');
    expect(grants).toHaveLength(2);
    expect(stateAt(world, 'gamma', task)?.phase).toMatchObject({ result: { pullRequest: { number: 8 } } });
  });

  it('stores a second commit with a majority of the electors before its push is granted', () => {
    const second = 'd'.repeat(40) as CommitId;
    const world = new World(five, {
      publish: (_job, _step, _peer) => null,
      agent: () => [
        [500, readyToPush],
        [2_000, { type: 'ready', step: 'push', commit: second, expectedTip: someCommit }],
      ],
    });
    const task = firstTask(world);
    world.until('granted twice', () => world.published.length === 2);
    const kept = names.filter((name) =>
      world
        .stored(name)
        .registers.some(
          ({ task: id, register }) => id === task && register.accepted?.value.publication?.commit === second,
        ),
    );
    expect(kept.length).toBeGreaterThanOrEqual(3);
  });
});

describe('a superseded worker', () => {
  it('gets no grants', () => {
    for (let seed = 1; seed <= 10; seed += 1) {
      const world = new World(five, { seed, agent: () => [[9_000, readyToPush]] });
      const task = firstTask(world);
      const worker = workerOf(world, task);
      world.runFor(1_000);
      world.pause(worker);
      world.until('the next attempt', () => world.started.length === 2, 20_000);
      world.runFor(4_000);
      world.resume(worker);
      untilPhase(world, task, 'done', 40_000);
      expect(
        world.published.map(({ run }) => run),
        `seed ${seed}`,
      ).toEqual([runOf(task, 2)]);
    }
  });
});

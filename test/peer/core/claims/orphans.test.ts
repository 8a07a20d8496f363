import { describe, expect, it } from 'vitest';
import { taskJson } from '../../../../src/peer/control/json.ts';
import { savedWorkOf } from '../../../../src/peer/core/tasks/saved-work.ts';
import { workMissingEvent } from '../../../../src/protocol/checkpoint.ts';
import { assign, initialState, ProgressRank } from '../../../../src/protocol/state.ts';
import { discardedUsdOf } from '../../../../src/protocol/task/discarded-costs.ts';
import { type TaskId, wallMs } from '../../../../src/protocol/values/ids.ts';
import { watchKeyOf } from '../../../../src/protocol/watching/watch.ts';
import { explainWait, isWaitingForUser } from '../../../../src/view/text/placement/wait-reason.ts';
import { peerIdOf } from '../../../sim/world.ts';
import { phaseAt, stateAt } from '../support.ts';
import { minuteMs, repository } from './household.ts';
import { Mornings } from './mornings.ts';

const dayMs = 24 * 60 * minuteMs;

const jsonAt = ({ world }: Mornings, name: string, task: TaskId) =>
  taskJson(world.task(name, task) ?? expect.unreachable());

/** One task waits. The laptop went off first, and is the only PC that is on again. */
function morning(prepare: (home: Mornings) => void = () => {}) {
  const home = new Mornings();
  const task = home.queueOne();
  home.shutAllDown();
  prepare(home);
  home.world.start('laptop');
  return { home, task };
}

/** The desktop has worked for a minute, without the laptop, when the power fails. */
function cutOffAtWork(prepare: (home: Mornings) => void = () => {}) {
  const home = new Mornings(3);
  prepare(home);
  const task = home.queueOne();
  home.shutDown('laptop');
  home.resume('desktop');
  home.wait(1);
  for (const name of ['desktop', 'server']) home.world.kill(name);
  home.world.start('laptop');
  return { home, task };
}

describe('O1: a task whose majority is away', () => {
  it.each([
    [['laptop'], 'laptop'],
    [['laptop', 'attic'], 'attic'],
  ])('is taken over by a PC without its model, and with %j on it runs on the %s', (early, worker) => {
    const home = new Mornings(1, ['attic', 'desktop', 'server', 'cellar']);
    const task = home.submit('desktop', 1, 'opus');
    home.shutAllDown();
    home.world.start('laptop', { agents: [{ name: 'codex', vendor: 'openai' }] });
    if (early.includes('attic')) home.world.start('attic');
    home.wait(4);
    expect([new Set(home.takeovers), home.agents]).toEqual([new Set([task]), worker]);
  });

  it.each([
    ['is taken over by a PC whose clock is stepped forward', 4_000, 1],
    ['is taken over by a PC whose clock is stepped back', -25_000, 1],
    ['is not taken over by a PC that falls asleep', 25_000, 0],
  ])('%s every 30 s', (_, jumpMs, takeovers) => {
    const { home } = morning();
    for (let step = 0; step < 6; step += 1) {
      home.wait(0.5);
      home.world.leap(jumpMs, ['laptop']);
    }
    expect(home.takeovers).toHaveLength(takeovers);
  });

  it('waits for a PC with its model that has come on since the task has stalled', () => {
    const home = new Mornings(1, ['attic', 'desktop', 'server', 'cellar']);
    home.shutDown('attic', 'laptop');
    home.world.start('laptop', { agents: [{ name: 'codex', vendor: 'openai' }] });
    home.world.command('laptop', { type: 'pause' });
    home.wait(1);
    const task = home.submit('desktop', 1, 'opus');
    home.wait(1);
    for (const name of ['desktop', 'server', 'cellar']) home.world.kill(name);
    const start = wallMs(home.world.wallMs('laptop') + 5 * minuteMs);
    const workingPeriodAt = () => ({ start, end: wallMs(start + dayMs) });
    home.world.start('attic', { workingPeriodAt });
    home.wait(2);
    home.resume('laptop');
    home.wait(5);
    expect([new Set(home.takeovers), home.agents]).toEqual([new Set([task]), 'attic']);
  });

  it('goes to no PC without its model that has bid just before the takeover', () => {
    const home = new Mornings(1, ['attic', 'desktop', 'server', 'cellar']);
    home.world.kill('laptop');
    home.world.start('laptop', { agents: [{ name: 'codex', vendor: 'openai' }] });
    home.world.command('laptop', { type: 'pause' });
    home.wait(1);
    const task = home.submit('desktop', 1, 'opus');
    home.watch();
    home.wait(1);
    for (const name of ['attic', 'desktop', 'server', 'cellar']) home.world.kill(name);
    const start = wallMs(home.world.wallMs('laptop') + 5 * minuteMs);
    const workingPeriodAt = () => ({ start, end: wallMs(start + dayMs) });
    home.world.start('attic', { workingPeriodAt });
    home.resume('laptop');
    home.wait(2);
    home.poll('laptop');
    home.wait(5);
    expect([new Set(home.takeovers), home.agents]).toEqual([new Set([task]), 'attic']);
  });

  it('is taken over after a minute, one task for each free slot, in the order of the queue', () => {
    const home = new Mornings();
    const tasks = home.queue(3);
    home.shutAllDown();
    home.world.start('laptop');
    home.wait(0.95);
    expect(home.takeovers).toEqual([]);
    home.wait(0.5);
    expect(home.takeovers).toEqual(tasks.slice(0, 1));
    expect(stateAt(home.world, 'laptop', home.takeovers[0] as TaskId)?.furthest).toBe(ProgressRank.publishing);
    home.wait(4);
    expect(home.takeovers).toEqual(tasks);
    for (const name of ['desktop', 'server']) home.world.start(name);
    home.wait(1);
    for (const name of home.world.names) expect(home.resultsAt(name)).toEqual(['done', 'done', 'done']);
    expect(home.agents).toBe('laptop laptop laptop');
  });

  it('keeps its place before a newer task that has a majority', () => {
    const home = new Mornings(2);
    const older = home.queueOne();
    home.shutAllDown();
    home.world.start('laptop');
    const [first, newer] = [home.submit('laptop', 8), home.submit('laptop', 9)];
    home.wait(6);
    expect(home.world.started.map(({ job }) => job.task.id)).toEqual([first, older, newer]);
  });

  it('is not taken over by a PC that would not start it', () => {
    const { home, task } = morning();
    home.world.command('laptop', { type: 'pause' });
    home.wait(3);
    expect([home.takeovers, home.waitAt('laptop', task)]).toEqual([[], 'free-slot']);
    expect(isWaitingForUser(jsonAt(home, 'laptop', task))).toBe(false);
    home.resume('laptop');
    home.wait(0.2);
    expect(home.agents).toBe('laptop');
  });

  it('waits another minute after a sleep', () => {
    const { home } = morning();
    home.wait(0.9);
    home.world.sleep('laptop');
    home.wait(5);
    home.world.wake('laptop');
    home.wait(0.9);
    expect(home.takeovers).toEqual([]);
    home.wait(0.3);
    expect(home.takeovers).toHaveLength(1);
  });

  it('is taken over by the PC that runs it, which then publishes', () => {
    const home = new Mornings(3);
    const task = home.queueOne();
    home.resume('laptop');
    home.wait(0.5);
    home.leaveHome();
    home.wait(4);
    expect([home.takeovers, home.agents, phaseAt(home.world, 'laptop', task)]).toEqual([[task], 'laptop', 'done']);
  });

  it('is left to the holder of its claim, whose agent goes on when the laptop returns', () => {
    const home = new Mornings(8);
    const task = home.queueOne();
    home.resume('desktop');
    home.wait(0.2);
    home.leaveHome();
    home.resume('laptop');
    home.wait(6.5);
    expect(explainWait(jsonAt(home, 'laptop', task))).toBe(
      'desktop has claimed this work, and cannot be reached from here. If that PC is asleep or off, its claim expires after 5 minutes.',
    );
    home.world.heal();
    home.wait(2);
    expect([home.takeovers, home.world.stopped, home.agents]).toEqual([[], [], 'desktop']);
  });

  it('is not taken over on the strength of an earlier read', () => {
    const home = new Mornings(3);
    home.queueOne();
    home.leaveHome();
    home.wait(2);
    home.readClaims('laptop');
    home.resume('desktop');
    home.world.until('the claim', () => home.server.claims.length > 0);
    home.resume('laptop');
    home.wait(1);
    expect([home.takeovers, home.agents]).toEqual([[], 'desktop']);
  });

  it('is taken over once its claim has expired, and all PCs later show both costs', () => {
    const { home, task } = cutOffAtWork();
    const lostUsd = home.world.observed.findLast((one) => one.type === 'told' && 'costUsd' in one.report);
    home.wait(4.9);
    expect(home.takeovers).toEqual([]);
    home.wait(5);
    expect(phaseAt(home.world, 'laptop', task)).toBe('done');
    const ownUsd = home.costAt('laptop') ?? 0;
    for (const name of ['desktop', 'server']) home.world.start(name);
    home.wait(1);
    const reportedUsd = lostUsd?.type === 'told' && 'costUsd' in lostUsd.report ? (lostUsd.report.costUsd ?? 0) : 0;
    expect(reportedUsd).toBeGreaterThan(0);
    for (const name of home.world.names) expect(home.costAt(name)).toBeCloseTo(ownUsd + reportedUsd);
  });

  it('starts afresh if only absent PCs have its saved work, and says so', () => {
    const home = new Mornings(3);
    const task = home.queueOne();
    home.world.refuseCheckpoints('laptop');
    home.resume('desktop');
    home.world.until('a checkpoint', () => stateAt(home.world, 'laptop', task)?.checkpoint != null, 3 * minuteMs);
    for (const name of ['desktop', 'server']) home.world.kill(name);
    home.resume('laptop');
    home.wait(2);
    expect(home.agents).toBe('desktop laptop');
    expect(home.world.task('laptop', task)?.story.map(({ event }) => event)).toContain(workMissingEvent);
  });

  it('still counts the absent electors as holders of its saved work, so that a retry asks them', () => {
    const home = new Mornings(5);
    const task = home.queueOne();
    home.resume('desktop');
    home.world.until('a checkpoint', () => stateAt(home.world, 'laptop', task)?.checkpoint != null, 3 * minuteMs);
    for (const name of ['laptop', 'server']) home.world.kill(name);
    home.world.until('the takeover', () => stateAt(home.world, 'desktop', task)?.generation != null, 2 * minuteMs);
    const { holders = [] } = savedWorkOf(home.world.task('desktop', task) ?? expect.unreachable()) ?? {};
    expect(holders.map((peer) => home.world.nameOf(peer)).toSorted()).toEqual(['desktop', 'laptop', 'server']);
  });

  it('waits while the git server is unreachable', () => {
    const { home, task } = morning(({ server }) => {
      server.mode = 'down';
    });
    const newer = home.submit('laptop', 8);
    home.wait(3);
    expect([home.takeovers, home.waitAt('laptop', task)]).toEqual([[], 'git-server']);
    expect(phaseAt(home.world, 'laptop', newer)).toBe('done');
    home.server.mode = 'works';
    home.wait(1);
    expect(home.takeovers).toEqual([task]);
  });

  it('waits for a person if the git server refuses claims, and says why', () => {
    const { home, task } = morning(({ server }) => {
      server.mode = 'refuses';
    });
    home.submit('laptop', 8);
    home.wait(4);
    expect(home.takeovers).toEqual([]);
    const json = jsonAt(home, 'laptop', task);
    expect(isWaitingForUser(json)).toBe(true);
    expect(explainWait(json)).toMatch(/claims at the git server do not work.* Start the peer on 2 of .*peer adopt/);
  });

  it('waits for a person if its claim is damaged', () => {
    const { home, task } = cutOffAtWork();
    home.server.damageAll('damaged');
    home.wait(7);
    expect([home.takeovers, home.waitAt('laptop', task)]).toEqual([[], 'unreadable-claim']);
  });

  it("waits for a person if this version cannot read its claim's ends", () => {
    const { home, task } = cutOffAtWork();
    home.server.damageAll({ holder: null, ends: [], hasUnreadableEnds: true });
    home.wait(2);
    expect([home.takeovers, home.waitAt('laptop', task)]).toEqual([[], 'unreadable-claim']);
  });

  it('is left to the one of two electors that is on', () => {
    const home = new Mornings(1, ['desktop']);
    const task = home.queueOne();
    for (const name of home.world.names) home.world.kill(name);
    home.world.start('laptop');
    home.wait(0.9);
    expect([home.takeovers, phaseAt(home.world, 'laptop', task)]).toEqual([[], 'assigned']);
  });
});

describe('O2: a stale PC', () => {
  it('starts no agent for a task whose end is in its claim', () => {
    const home = new Mornings();
    const task = home.queueOne();
    home.shutDown('laptop');
    expect(home.cancel('desktop', task)).toBe('cancelled');
    home.wait(0.5);
    home.shutDown('desktop', 'server');
    home.world.start('laptop');
    home.wait(3);
    expect([home.agents, phaseAt(home.world, 'laptop', task)]).toEqual(['', 'cancelled']);
  });

  it('has not forgotten an end in a power cut', () => {
    const home = new Mornings(1, ['desktop', 'server', 'attic']);
    const task = home.queueOne();
    home.cancel('desktop', task);
    home.wait(0.01);
    for (const name of home.world.names) home.world.kill(name);
    for (const name of home.world.names)
      expect(home.world.stored(name).knowledge).toMatchObject([
        { knowledge: { state: { phase: { name: 'cancelled' } } } },
      ]);
  });

  it('ends a task as a duplicate if another task has done the same request', () => {
    const home = new Mornings();
    home.shutDown('laptop');
    const task = home.queueOne();
    home.shutDown('desktop', 'server');
    home.world.start('laptop');
    home.submit('laptop', 1);
    home.wait(2);
    home.shutDown('laptop');
    home.world.start('desktop');
    home.wait(2);
    expect(stateAt(home.world, 'desktop', task)?.phase).toMatchObject({ name: 'cancelled' });
    expect([home.agents, ...home.resultsAt('desktop')]).toEqual(['laptop', 'done']);
  });

  it.each([
    [13.9, 'laptop', undefined],
    [14, '', 'too-old'],
  ])('takes over a task that is %d days old: agents "%s"', (days, agents, wait) => {
    const { home, task } = morning(({ world }) => world.leap(days * dayMs));
    home.wait(1.5);
    expect([home.agents, home.waitAt('laptop', task)]).toEqual([agents, wait]);
    home.world.command('laptop', { type: 'adopt', task });
    home.wait(2);
    expect(home.resultsAt('laptop')).toEqual(['done']);
  });

  describe('in a watched repository', () => {
    function watchedMorning(...names: readonly string[]) {
      const home = new Mornings(1, ['desktop', 'server', 'attic', 'cellar']);
      home.watch();
      const task = home.queueOne();
      for (const name of home.world.names) home.world.kill(name);
      for (const name of names) home.world.start(name);
      home.wait(2);
      expect([home.takeovers, home.waitAt('laptop', task)]).toEqual([[], 'first-poll']);
      return home;
    }

    it('waits for its first poll', () => {
      const home = watchedMorning('laptop');
      home.poll('laptop');
      home.wait(0.3);
      expect(home.agents).toBe('laptop');
    });

    it('waits for the first poll of another PC on its side', () => {
      const home = watchedMorning('laptop', 'desktop');
      home.world.command('desktop', { type: 'pause' });
      home.world.command('desktop', { type: 'polls', keys: [watchKeyOf(repository)] });
      home.wait(0.5);
      expect(home.takeovers).toEqual([]);
      home.poll('desktop');
      home.wait(0.3);
      expect(home.agents).toBe('laptop');
    });

    it.each(['a sleep', 'an outage'])('does not count a poll from before %s', (gap) => {
      const home = watchedMorning('laptop');
      home.world.command('laptop', { type: 'pause' });
      home.poll('laptop');
      if (gap === 'a sleep') home.world.sleep('laptop');
      else home.server.mode = 'down';
      home.wait(1);
      home.world.wake('laptop');
      home.server.mode = 'works';
      home.resume('laptop');
      home.wait(2);
      expect(home.takeovers).toEqual([]);
    });

    it('does not count a poll that has left the issue to the holder of its claim', () => {
      const { home, task } = cutOffAtWork((one) => one.watch());
      home.wait(1);
      home.poll('laptop');
      home.wait(6);
      expect([home.takeovers, home.waitAt('laptop', task)]).toEqual([[], 'first-poll']);
      home.poll('laptop');
      home.wait(0.3);
      expect(home.takeovers).toEqual([task]);
    });
  });

  it('shows that the claim lacks a cancel, only until it is written', () => {
    const home = new Mornings();
    const [early, late] = home.queue(2) as [TaskId, TaskId];
    home.cancel('desktop', early);
    expect(jsonAt(home, 'desktop', early).isCancelUnclaimed).toBeUndefined();
    home.wait(1);
    home.shutDown('laptop');
    home.server.mode = 'down';
    home.cancel('desktop', late);
    home.wait(0.1);
    expect(jsonAt(home, 'desktop', late).isCancelUnclaimed).toBe(true);
    home.server.mode = 'works';
    home.wait(1);
    for (const name of ['desktop', 'server']) expect(jsonAt(home, name, late).isCancelUnclaimed).toBeUndefined();
  });
});

it('an attempt is not shown as lost if its peer was stopped while no leader was left', () => {
  const home = new Mornings(10);
  const task = home.queueOne();
  home.resume('laptop');
  home.wait(0.5);
  for (const name of ['desktop', 'server']) home.world.kill(name);
  home.shutDown('laptop');
  for (const name of home.world.names) home.world.start(name);
  home.wait(1);
  expect(stateAt(home.world, 'desktop', task)?.attempts[0]?.outcome?.type).toBe('lapsed');
  const { attempts, history } = jsonAt(home, 'desktop', task);
  expect(attempts[0]).toMatchObject({ outcome: 'drained', reason: 'its peer was stopped' });
  expect(history.map(({ event }) => event)).not.toContain('lapsed');
});

it('polls make a complete, idle mesh send no message, and no request to the git server', () => {
  const countMessages = (isPolled: boolean): number => {
    const home = new Mornings();
    home.watch();
    home.queue(2);
    home.world.command('laptop', { type: 'polls', keys: [watchKeyOf(repository)] });
    home.wait(1);
    const before = home.world.sent.length;
    for (let poll = 0; poll < 10; poll += 1) {
      if (isPolled) home.poll('laptop');
      home.wait(0.5);
    }
    expect(home.server.requestCounts).toEqual({ read: 0, write: 0 });
    return home.world.sent.length - before;
  };
  expect(countMessages(true)).toBe(countMessages(false));
});

it("counts a killed attempt's cost, although the surviving history gives its PC the same attempt number", () => {
  const home = new Mornings(3, ['desktop']);
  const task = home.queueOne();
  home.world.kill('laptop');
  home.resume('desktop');
  home.world.until('a cost', () => Boolean(home.world.task('desktop', task)?.progress?.costUsd), 2 * minuteMs);
  const killedUsd = home.world.task('desktop', task)?.progress?.costUsd ?? 0;
  home.world.kill('desktop');
  home.world.start('laptop', { capacity: 0 });
  home.wait(1);
  home.world.start('desktop');
  home.wait(5);
  const { state, story } = home.world.task('laptop', task) ?? expect.unreachable();
  expect(state.attempts[0]?.outcome?.type).toBe('refused');
  expect([state.phase.name, discardedUsdOf({ state, story })]).toEqual(['done', killedUsd]);
});

it.each([
  ['laptop', false],
  ['desktop', true],
])("the desktop's cost counts for the winning history's attempt on the %s: %s", (worker, isCounted) => {
  const home = new Mornings(10);
  const { world } = home;
  const task = home.queueOne();
  home.resume('desktop');
  const hasCost = () => Boolean(world.task('server', task)?.progress?.costUsd);
  world.until('a cost', hasCost, 2 * minuteMs);
  const state = assign(initialState, peerIdOf(worker), world.wallMs(worker));
  const version = { ballot: { number: 99, peer: peerIdOf(worker), incarnation: 1 }, seq: 1 };
  const summary = { task, version, state, leader: null, stalled: null, answers: [], story: [] };
  world.input('server', { type: 'message', from: peerIdOf(worker), message: { type: 'summary', summary } });
  world.until('the other history', () => stateAt(world, 'server', task) === state);
  expect(hasCost()).toBe(isCounted);
});

it('an adopted task ranks as publishing too, so that it never gives way to a twin that has given way to it', () => {
  const { home, task } = morning();
  home.wait(0.5);
  expect(home.world.reply(home.world.command('laptop', { type: 'adopt', task })).type).toBe('adopted');
  expect(stateAt(home.world, 'laptop', task)?.furthest).toBe(ProgressRank.publishing);
});

describe('the last cost of a cancelled agent', () => {
  /** All PCs learn of the cancel. The others then lose power, and the desktop's agent reports a last cost. */
  function cancelAtWork() {
    const home = new Mornings(10);
    const { world } = home;
    const task = home.queueOne();
    home.resume('desktop');
    home.wait(1.5);
    const { run } = world.running('desktop')[0] ?? expect.unreachable();
    world.command('desktop', { type: 'cancel', task, reason: 'a person asked' });
    world.until('the cancel', () => world.names.every((name) => phaseAt(world, name, task) === 'cancelled'));
    for (const name of ['laptop', 'server']) world.kill(name);
    world.report('desktop', run, { type: 'stopped', costUsd: 9 });
    world.runFor(1_000);
    return { home, discardedUsdAt: (name: string) => discardedUsdOf(world.task(name, task) ?? expect.unreachable()) };
  }

  it('survives a power cut right after the cancel', () => {
    const { home, discardedUsdAt } = cancelAtWork();
    home.world.kill('desktop');
    home.world.start('desktop');
    expect(discardedUsdAt('desktop')).toBeGreaterThan(8);
  });

  it('reaches a PC whose advert has come before its connection', () => {
    const { home, discardedUsdAt } = cancelAtWork();
    home.wait(1);
    const cuts = ['server', 'laptop'].map((name) => home.world.cut(['desktop'], [name]));
    for (const name of ['laptop', 'server']) home.world.start(name);
    for (const cut of cuts) {
      home.wait(1);
      home.world.heal(cut);
    }
    home.wait(1);
    expect(discardedUsdAt('laptop')).toBeGreaterThan(8);
  });
});

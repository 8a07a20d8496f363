import { describe, expect, it } from 'vitest';
import { taskJson } from '../../../../src/peer/control/json.ts';
import type { TaskSource } from '../../../../src/protocol/task/source.ts';
import { type TaskId, wallMs } from '../../../../src/protocol/values/ids.ts';
import { pullKey } from '../../../../src/protocol/values/task-key.ts';
import { explainWait } from '../../../../src/view/text/placement/wait-reason.ts';
import { draftOf, endlessAgent } from '../../../sim/pc/script.ts';
import { run } from '../../../sim/run.ts';
import { World } from '../../../sim/world.ts';
import { declinesAt, stateAt, submitted } from '../support.ts';
import { Household, minuteMs, repository } from './household.ts';

const quick = { workMs: [minuteMs, minuteMs] } as const;

function apart(...options: ConstructorParameters<typeof Household>): Household {
  const home = new Household(...options);
  home.leaveHome();
  home.wait(1);
  return home;
}

describe('the git server', () => {
  it.each([[[]], [['desktop']]])('gets no request from a complete mesh of a laptop and %j', (atHome) => {
    const home = new Household(atHome, quick);
    home.submit('laptop');
    home.readClaims('laptop');
    home.wait(3);
    expect(home.resultsAt('laptop')).toEqual(['done']);
    expect(home.server.requestCounts).toEqual({ read: 0, write: 0 });
  });

  it('gets one read for each poll from an idle PC', () => {
    const home = apart(['desktop'], quick);
    home.submit('laptop');
    home.wait(3);
    const { read, write } = home.server.requestCounts;
    expect(write).toBe(2);
    home.wait(10);
    home.readClaims('laptop');
    expect(home.server.requestCounts).toEqual({ read: read + 1, write });
  });

  it.each([[['desktop', 'server']], [['desktop', 'server', 'retired']]])(
    'gets one push for a failover among %j',
    (atHome) => {
      const home = new Household(atHome);
      const { world, server } = home;
      if (atHome.includes('retired')) world.kill('retired');
      home.wait(1);
      home.submit('desktop');
      home.wait(1);
      const [{ write }, killedAt] = [server.requestCounts, world.nowMs];
      world.kill('laptop');
      world.until('the next agent', () => world.started.length === 2);
      expect(server.requestCounts.write).toBe(write + 1);
      const claimedAt = world.observed.findLast(({ type }) => type === 'claim-written')?.at ?? 0;
      expect(claimedAt).toBeGreaterThan(killedAt);
      expect(world.nowMs - killedAt).toBeLessThan(8_000);
    },
  );

  it('loses a claim 30 days after its last write', () => {
    const home = apart(['desktop'], quick);
    home.submit('laptop');
    home.wait(3);
    for (const [days, claimCount] of [
      [29, 1],
      [2, 0],
    ] as const) {
      home.world.leap(days * 24 * 60 * minuteMs);
      home.readClaims('desktop');
      home.wait(1);
      expect(home.server.claims).toHaveLength(claimCount);
    }
  });
});

describe('a laptop that is away', () => {
  it('shares the queue with the desktop', () => {
    const home = new Household(['desktop'], quick);
    for (const number of [1, 2, 3, 4, 5, 6]) home.submit('desktop', number);
    home.leaveHome();
    home.wait(8);
    expect(home.world.started).toHaveLength(6);
    expect(new Set(home.agents.split(' ').slice(2)).size).toBe(2);
    for (const name of home.world.names) expect(home.resultsAt(name)).toEqual(Array(6).fill('done'));
  });

  it.each(['off', 'paused'])('does the work while the desktop is %s', (state) => {
    const home = apart(['desktop'], quick);
    home.world.command('desktop', { type: 'pause' });
    home.submit('desktop');
    if (state === 'off') home.world.leave('desktop');
    home.submit('laptop');
    home.wait(2);
    expect([home.agents, ...home.resultsAt('laptop')]).toEqual(['laptop', 'done']);
  });

  it('keeps its work, and the desktop says who has it', () => {
    const home = new Household();
    const task = home.submit('desktop');
    home.leaveHome();
    home.wait(8);
    expect(declinesAt(home.world, 'desktop', task)).toEqual([[1, { code: 'claimed', by: 'laptop' }]]);
    expect(home.world.task('desktop', task)?.usesClaims).toBe(true);
    home.wait(4);
    expect([home.agents, ...home.resultsAt('desktop')]).toEqual(['laptop', 'done']);
  });

  it('loses its claim after five minutes with a closed lid, and stops when it wakes', () => {
    const home = apart();
    home.submit('laptop');
    home.wait(1);
    home.submit('desktop');
    home.world.sleep('laptop');
    home.wait(4.5);
    expect(home.agents).toBe('laptop');
    home.wait(1.5);
    home.world.wake('laptop');
    home.wait(0.3);
    expect([home.agents, home.world.running('laptop').length, home.world.running('desktop').length]).toEqual([
      'laptop desktop',
      0,
      1,
    ]);
  });

  it("stops when it wakes after the desktop's pull request, and its cost stays", () => {
    const home = new Household();
    home.submit('desktop');
    home.wait(3);
    home.world.sleep('laptop');
    home.leaveHome();
    home.wait(10);
    home.world.wake('laptop');
    home.wait(0.3);
    expect([home.world.running('laptop'), home.resultsAt('laptop')]).toEqual([[], ['done']]);
    home.world.heal();
    home.wait(2);
    expect([home.costAt('laptop'), home.costAt('desktop')]).toEqual([home.spentUsd, home.spentUsd]);
  });

  it('keeps its claim while its peer restarts', () => {
    const home = new Household();
    home.submit('desktop');
    home.leaveHome();
    home.wait(3);
    home.world.leave('laptop', true);
    home.wait(1);
    home.world.start('laptop');
    home.wait(10);
    expect([home.agents, ...home.resultsAt('desktop')]).toEqual(['laptop laptop', 'done']);
  });

  it('writes an end after a restart, if the server was down before', () => {
    const home = apart(['desktop'], { ...quick, questions: 1 });
    home.submit('laptop');
    home.wait(0.1);
    home.server.mode = 'down';
    home.wait(2);
    home.world.kill('laptop');
    home.server.mode = 'works';
    home.world.start('laptop');
    home.wait(1);
    home.readClaims('desktop');
    expect(home.resultsAt('desktop')).toEqual(['failed']);
  });

  it('holds nothing up if it has too few electors to publish', () => {
    const home = new Household(['desktop', 'server']);
    home.submit('desktop');
    home.wait(1);
    home.leaveHome();
    home.wait(11);
    expect([home.world.running('laptop'), home.resultsAt('desktop')]).toEqual([[], ['done']]);
  });

  it('asks no question again that the desktop has asked before it was switched off', () => {
    const home = apart(['desktop'], { ...quick, questions: 1 });
    const asked = home.submit('desktop');
    home.world.until('the question', () => home.resultsAt('desktop')[0] === 'failed', 2 * minuteMs);
    home.world.leave('desktop');
    home.wait(1);
    const twin = home.submit('laptop');
    home.wait(1);
    expect(home.agents).toBe('desktop');
    expect(stateAt(home.world, 'laptop', twin)?.phase).toMatchObject({ duplicateOf: asked });
    home.world.retry('laptop', asked, { answer: 'Euros.' });
    home.wait(5.3);
    expect(home.agents).toBe('desktop laptop');
  });

  it('shows its task as a pending duplicate, from reading the question until the cancellation', () => {
    const home = apart(['desktop'], { ...quick, questions: 1 });
    home.submit('desktop');
    home.wait(2);
    const twin = home.submit('laptop');
    const read = () => home.world.view('laptop')?.task(twin);
    home.world.until('the pending duplicate', () => read()?.isPendingDuplicate === true);
    // The attempt is assigned, and waits for its claim.
    expect(read()?.state.phase.name).toBe('assigned');
    home.world.until('the end of the wait', () => read()?.isPendingDuplicate === undefined);
    expect(read()?.state.phase.name).toBe('cancelled');
  });

  it('shows no pending duplicate if its agent runs, although the desktop has cancelled its own task', () => {
    const home = apart();
    const running = home.submit('laptop');
    home.wait(1);
    const task = home.submit('desktop');
    home.world.reply(home.world.command('desktop', { type: 'cancel', task, reason: '' }));
    home.wait(1);
    expect(home.resultsAt('laptop').toSorted()).toEqual(['assigned', 'cancelled']);
    expect(home.world.view('laptop')?.task(running)?.isPendingDuplicate).toBeUndefined();
    // A summary has no progress, so the desktop cannot tell whether the agent has started.
    home.world.heal();
    const read = () => home.world.view('desktop')?.task(running);
    home.world.until('the task at the desktop', () => read()?.state.phase.name === 'assigned');
    expect(read()).toMatchObject({ progress: null });
    expect(read()?.isPendingDuplicate).toBeUndefined();
  });
});

describe('when the sides meet', () => {
  const note = { key: 'left', by: null, at: wallMs(1), text: 'The left one.' };

  function expectToContinue(home: Household, task: TaskId): void {
    home.world.reply(home.world.command('laptop', { type: 'note', task, note }));
    home.world.heal();
    home.wait(9);
    expect(home.agents).toBe('laptop laptop');
    expect(home.world.started.at(-1)?.job.notes).toEqual([note]);
    expect(home.workers.agentTime.totals.repeatedMs).toBe(0);
    for (const name of home.world.names)
      expect([home.costAt(name), ...home.resultsAt(name)]).toEqual([home.spentUsd, 'done']);
  }

  function runLosingTask(home: Household): TaskId {
    home.world.command('desktop', { type: 'pause' });
    home.submit('desktop');
    home.world.runFor(10);
    const task = home.submit('laptop');
    // The desktop's older task loses the race for the claim, and has then got as far as the laptop's task.
    home.world.until('the claim', () => home.server.claims.length > 0);
    home.world.command('desktop', { type: 'resume' });
    home.wait(4);
    return task;
  }

  it('the holder continues its work if its task loses', () => {
    const home = apart();
    expectToContinue(home, runLosingTask(home));
  });

  it('the work of the losing task outlasts a restart of all PCs', () => {
    const home = apart();
    const { world } = home;
    const task = runLosingTask(home);
    for (const name of world.names) world.command(name, { type: 'pause' });
    world.heal();
    home.wait(1);
    for (const name of world.names) world.kill(name);
    for (const name of world.names) world.start(name);
    home.wait(1);
    expect(world.started.map(({ job }) => job.saved?.task)).toEqual([undefined, task]);
  });

  it('what the holder saves right after the meeting replaces the salvaged work', () => {
    const home = apart();
    const { world } = home;
    runLosingTask(home);
    world.heal();
    world.until('the next attempt', () => world.started.length === 2, minuteMs);
    home.wait(0.1);
    world.leave('laptop', true);
    world.command('desktop', { type: 'pause' });
    home.wait(0.5);
    world.start('laptop');
    home.wait(1);
    const job = world.started[2]?.job;
    expect(job?.saved).toMatchObject({ task: job?.task.id });
  });

  it('a note for a waiting task that loses reaches the agent', () => {
    const home = apart();
    home.world.command('laptop', { type: 'pause' });
    const task = home.submit('laptop');
    home.world.reply(home.world.command('laptop', { type: 'note', task, note }));
    const survivor = home.submit('desktop');
    home.wait(1);
    home.world.heal();
    home.wait(1);
    expect(stateAt(home.world, 'desktop', survivor)?.notes).toMatchObject([note]);
  });

  it('the holder continues its work if its history loses', () => {
    const home = new Household(['desktop', { name: 'server', later: true }]);
    const task = home.submit('desktop');
    home.leaveHome();
    home.wait(2);
    // A new PC makes the desktop's history move on to a later generation.
    home.world.start('server');
    home.wait(2);
    expectToContinue(home, task);
  });
});

describe('a cost that no leader has confirmed stays', () => {
  it('if its PC is switched off without a majority', () => {
    const home = new Household(['desktop', 'server']);
    home.submit('desktop');
    home.wait(1);
    for (const name of ['desktop', 'server']) home.world.kill(name);
    home.wait(1);
    home.world.leave('laptop');
    home.wait(1);
    for (const name of ['desktop', 'server']) home.world.start(name);
    home.wait(11);
    home.world.start('laptop');
    home.wait(1);
    expect(home.costAt('desktop')).toBe(home.spentUsd);
  });

  it('if its agent fails while it is being stopped', () => {
    const failure = { type: 'failed', reason: 'killed', final: false, costUsd: 0.3 } as const;
    const world = new World([{ name: 'laptop' }], { agent: endlessAgent, stop: () => [[500, failure]] });
    const task = submitted(world, world.submit('laptop'));
    world.runFor(1_000);
    world.command('laptop', { type: 'cancel', task, reason: 'not needed' });
    world.runFor(minuteMs);
    expect(world.spend('laptop').meshUsd).toBe(0.3);
  });
});

describe('claims fail open', () => {
  it('if the server refuses them', () => {
    const home = apart(['desktop'], quick);
    home.server.mode = 'refuses';
    for (const number of [1, 2]) home.submit('laptop', number);
    home.wait(4);
    expect(home.resultsAt('laptop')).toEqual(['done', 'done']);
    expect(home.server.requestCounts.write).toBeLessThanOrEqual(4);
    expect(home.world.view('laptop')?.claimFaults()).toMatchObject([
      { repository: 'acme/shop', fault: { type: 'refused' } },
    ]);
  });

  it('only briefly if the server refuses one write', () => {
    const home = apart();
    home.server.mode = 'refuses';
    home.submit('laptop');
    home.wait(0.2);
    home.server.mode = 'works';
    home.wait(1);
    home.submit('desktop');
    home.wait(1);
    expect(home.agents).toBe('laptop');
  });

  it("and a dead holder's claim expires although every fourth minute is an outage", () => {
    const home = apart();
    home.submit('laptop');
    home.wait(0.5);
    home.world.kill('laptop');
    home.submit('desktop');
    for (let minute = 1; minute < 8; minute += 1) {
      home.server.mode = minute % 4 === 0 ? 'down' : 'works';
      home.wait(1);
    }
    expect(home.agents).toBe('laptop desktop');
  });

  it.each(['damaged', 'too-large'] as const)('if one is %s', (type) => {
    const home = apart();
    home.submit('laptop');
    home.wait(1);
    home.server.damageAll(type);
    home.wait(11);
    expect([home.agents, ...home.resultsAt('laptop')]).toEqual(['laptop', 'done']);
    expect(home.world.view('laptop')?.claimFaults()).toMatchObject([{ fault: { type } }]);
  });

  it('in an outage, which stops no agent and expires no claim', () => {
    const home = apart();
    home.submit('laptop');
    home.wait(0.5);
    home.submit('desktop');
    home.wait(0.5);
    home.server.mode = 'down';
    home.wait(7);
    expect([home.agents, home.world.stopped]).toEqual(['laptop', []]);
    home.submit('desktop', 8);
    home.wait(0.2);
    expect(home.agents).toBe('laptop desktop');
    home.server.mode = 'works';
    home.wait(12);
    expect([home.agents, ...home.resultsAt('desktop')]).toEqual(['laptop desktop', 'done', 'done']);
  });
});

it("keeps a watch's tasks on the PCs with its specialty", () => {
  const home = new Household([{ name: 'desktop', specialties: ['work'] }], quick);
  const watch = { owner: 'acme', name: repository.name, label: 'peer', since: wallMs(0), bots: [], budgetUsd: null };
  home.world.command('desktop', { type: 'watch', watch: { ...watch, requires: ['work'] } });
  home.wait(0.1);
  const [, second] = [1, 2].map((number) => home.submit('laptop', number));
  home.wait(0.5);
  expect(second && declinesAt(home.world, 'laptop', second)).toContainEqual([
    1,
    { code: 'requires', missing: ['work'], isByWatch: true },
  ]);
  const waiting = second && home.world.task('laptop', second);
  expect(waiting && explainWait(taskJson(waiting))).toContain("work, which the repository's watch requires");
  expect(home.agents).toBe('desktop');
  home.world.command('desktop', { type: 'watch', watch });
  home.wait(0.1);
  expect(home.agents).toBe('desktop laptop');
});

it.each([2, 3])("gives each request of a commuter's week one agent, with %i PCs", (peers) => {
  expect(run({ profile: 'commuter', seed: 1, peers, tasks: 8, durationMs: 10 * minuteMs }).violations).toEqual([]);
});

it('a PC without a task’s model does not overtake the PC that has it when a claim is released', () => {
  const [claude, codex] = [
    { name: 'claude', vendor: 'anthropic' },
    { name: 'codex', vendor: 'openai' },
  ] as const;
  const pcs = [
    { name: 'desktop', agents: [claude] },
    { name: 'server', agents: [codex] },
  ] as const;
  const home = new Household(pcs);
  home.submit('desktop', 7, 'opus');
  home.wait(0.1);
  home.submit('desktop', 8, 'opus');
  home.leaveHome();
  home.wait(3);
  home.world.leave('laptop');
  home.wait(3);
  expect(home.agents).toBe('laptop desktop');
});

it("a claim carries each PC's last recheck, because another PC's pass answers no rejection", () => {
  const home = apart(['desktop'], quick);
  const { world } = home;
  function recheck(name: string, id: string): TaskId {
    const key = pullKey(repository, 2, { kind: 'recheck', id });
    const source: TaskSource = { type: 'pull', number: 2, url: 'u', branch: 'fix', why: 'recheck', threads: [] };
    return submitted(world, world.submit(name, draftOf({ key, source, repository })));
  }
  world.command('laptop', { type: 'pause' });
  const earlier = recheck('laptop', 'a');
  home.wait(1);
  recheck('desktop', 'b');
  home.wait(3);
  home.readClaims('laptop');
  world.command('laptop', { type: 'resume' });
  home.wait(3);
  home.readClaims('desktop');
  expect(world.task('desktop', earlier)?.state.phase.name).toBe('done');
});

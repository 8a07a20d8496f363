import { describe, expect, it } from 'vitest';
import type { Agent } from '../../../../src/peer/core/step/io.ts';
import type { AgentReport } from '../../../../src/protocol/agent.ts';
import { usageLimitCause } from '../../../../src/protocol/causes.ts';
import type { Draft } from '../../../../src/protocol/task/draft.ts';
import { type TaskId, wallMs } from '../../../../src/protocol/values/ids.ts';
import type { PeerSpec } from '../../../sim/observers/records.ts';
import { endlessAgent, readyToPush } from '../../../sim/pc/script.ts';
import { World } from '../../../sim/world.ts';
import { declinesAt, outcomes, stateAt, submitted } from '../support.ts';

const [minute, hour, day] = [60_000, 3_600_000, 86_400_000];
const claude: Agent = { name: 'claude', vendor: 'anthropic', defaultModel: 'sonnet', account: 'a', isPrepaid: true };
const codex: Agent = { name: 'codex', vendor: 'openai', isPrepaid: true };
const billed: Agent = { name: 'key', vendor: 'anthropic' };
const overloaded = { type: 'quota', until: null, why: { code: 'api-down', said: 'oops' }, costUsd: null } as const;
const status500 = { ...overloaded, mayBeTaskFault: true } as const;

/** Alpha has Claude, unless `changes` says otherwise. Agents work until a test reports for them. */
function start(changes: Partial<PeerSpec> = {}, ...others: readonly PeerSpec[]) {
  const world = new World([{ name: 'alpha', agents: [claude], ...changes }, ...others], {
    agent: endlessAgent,
  });
  world.runFor(100);
  const running = (name = 'alpha'): readonly TaskId[] => world.running(name).map(({ task }) => task.id);
  const inMs = (ms: number) => wallMs(Math.round(world.wallMs('alpha') + ms));
  const submit = (draft: Partial<Draft> = {}, on = 'alpha'): TaskId => {
    const task = submitted(world, world.submit(on, draft));
    world.runFor(7_000);
    return task;
  };
  const report = (task: TaskId, ...reports: readonly AgentReport[]): void => {
    world.until('the task runs', () => running().includes(task), 16 * minute);
    for (const { run } of world.running('alpha').filter((job) => job.task.id === task))
      for (const one of reports) world.report('alpha', run, one);
    world.runFor(20_000);
  };
  return {
    world,
    running,
    inMs,
    submit,
    report,
    finish: (task: TaskId) => report(task, { type: 'turn-finished' }, readyToPush),
    opusLimit: () => ({ type: 'quota', until: inMs(hour), why: usageLimitCause('', 'opus'), costUsd: null }) as const,
    causes: (task: TaskId) => declinesAt(world, 'alpha', task)?.map(([, { code }]) => code),
    advert: () => world.adverts('alpha').find(({ name }) => name === 'alpha'),
    resume: () => world.reply(world.command('alpha', { type: 'resume' })),
  };
}

describe('an outage', () => {
  it('holds a task for 1 to 15 minutes, and fails it at the hundredth 500 in a row', () => {
    const { world, submit, report } = start();
    const task = submit();
    for (let count = 0; count < 99; count += 1) report(task, status500);
    expect(stateAt(world, 'alpha', task)?.failures).toBe(0);
    const gaps = world.started
      .slice(1, 7)
      .map(({ at }, index) => Math.round((at - (world.started[index]?.at ?? 0)) / minute));
    expect(gaps).toEqual([1, 2, 4, 8, 15, 15]);
    report(task, status500);
    expect(stateAt(world, 'alpha', task)?.phase).toMatchObject({
      name: 'failed',
      reason: expect.stringMatching(/oops/),
    });
  });

  it('fails a task after its twentieth 500 only if another task has succeeded since the previous one', () => {
    const { world, submit, report, finish } = start({ capacity: 2 });
    const task = submit();
    report(task, status500);
    finish(submit());
    for (let count = 1; count < 25; count += 1) report(task, status500);
    expect(stateAt(world, 'alpha', task)?.phase.name).toBe('open');
    finish(submit());
    report(task, status500);
    expect(stateAt(world, 'alpha', task)?.phase.name).toBe('failed');
  });

  it('leaves healthy runs alone, counts errors during one pause once, and tells no PC of the account to stop', () => {
    const { submit, report, running, advert, inMs } = start({ capacity: 3 });
    const [first, second, healthy] = [submit(), submit(), submit()];
    report(first, status500);
    report(second, status500);
    expect(running()).toEqual([healthy]);
    expect(advert()?.unavailable?.until).toBeLessThan(inMs(minute));
    expect(advert()?.account?.limit).toBeNull();
  });

  it.each([
    ['500', status500],
    ['529', overloaded],
  ])('puts even an urgent task behind the others until one finishes, and then holds only it after a %s', (_, error) => {
    const { world, submit, report, finish, running, advert } = start();
    const [urgent, second, third] = [submit({ priority: 'high' }), submit(), submit()];
    report(urgent, error);
    finish(second);
    report(urgent, error);
    expect(outcomes(stateAt(world, 'alpha', urgent))).toEqual(['quota', 'quota']);
    expect([running(), advert()?.unavailable]).toEqual([[third], null]);
  });

  it.each([1, 2])(
    'of one task ends that task, delays no other, and starts no billed agent, with %i slots',
    (capacity) => {
      const { world, submit, report, finish, running } = start({ agents: [claude, billed], capacity });
      const [bad, first] = [submit(), submit()];
      report(bad, status500);
      expect(running()).toEqual([first]);
      if (capacity === 1) finish(first);
      for (let count = 2; count < 20; count += 1) {
        report(bad, status500);
        const other = submit();
        expect(running()).toContain(other);
        if (count > 2 || capacity === 1) finish(other);
        else world.command('alpha', { type: 'cancel', task: other, reason: 'a person asked' });
      }
      report(bad, status500);
      expect(stateAt(world, 'alpha', bad)?.phase.name).toBe('failed');
      expect(world.nowMs).toBeGreaterThan(3 * hour);
      expect(new Set(world.started.map(({ job }) => job.agent))).toEqual(new Set(['claude']));
    },
  );

  it.each([
    ['one 529', overloaded, 1],
    ['a 500 for each of two tasks', status500, 2],
  ])('starts the billed fallback after %s', (_, error, taskCount) => {
    const { world, submit, report } = start({ agents: [claude, billed] });
    for (const task of Array.from({ length: taskCount }, () => submit())) report(task, error);
    expect(world.running('alpha').map(({ agent }) => agent)).toEqual(['key']);
  });

  it('starts no billed fallback for the only task, however many 500s it gets', () => {
    const { world, submit, report } = start({ agents: [claude, billed] });
    const task = submit();
    for (let count = 0; count < 100; count += 1) report(task, status500);
    expect(stateAt(world, 'alpha', task)?.phase.name).toBe('failed');
    expect(new Set(world.started.map(({ job }) => job.agent))).toEqual(new Set(['claude']));
  });

  it('hands a task to another subscription at its first 500', () => {
    const { world, submit, report } = start({ agents: [claude, codex] });
    report(submit(), status500);
    expect(world.running('alpha').map(({ agent }) => agent)).toEqual(['codex']);
  });

  it('holds no task any longer after a resume', () => {
    const { world, submit, report, resume, running } = start();
    const task = submit();
    report(task, status500);
    resume();
    world.runFor(1_000);
    expect(running()).toEqual([task]);
  });

  it('keeps a task at the back if only its model stays overloaded', () => {
    const { submit, report, finish, running } = start();
    const [hard, second, third, fourth] = [submit({ model: 'opus' }), submit(), submit(), submit()];
    for (const healthy of [second, third]) {
      report(hard, overloaded);
      finish(healthy);
    }
    expect(running()).toEqual([fourth]);
  });

  it('counts anew once the task has finished a turn of its own', () => {
    const { world, submit, report } = start();
    const task = submit();
    for (let count = 0; count < 99; count += 1) report(task, status500);
    report(task, { type: 'turn-finished' }, status500);
    expect(stateAt(world, 'alpha', task)?.failures).toBe(0);
  });
});

describe('the limit of a family', () => {
  it('stops no other run, blocks no other task, is not advertised, and is shown by each task that it holds', () => {
    const { submit, report, running, opusLimit, causes, advert } = start({ capacity: 2 });
    const [first, second, queued] = [submit({ model: 'opus' }), submit({ model: 'opus' }), submit({ model: 'opus' })];
    const plain = submit();
    expect(causes(queued)).toEqual(['busy']);
    report(first, opusLimit());
    expect(running()).toEqual([second, plain]);
    expect([causes(first), causes(queued)]).toEqual([['model-limit'], ['model-limit']]);
    expect(advert()).toMatchObject({ unavailable: null, account: { limit: null } });
  });

  it('outlasts a restart, and ends at its reset', () => {
    const { world, submit, report, running, opusLimit } = start();
    const task = submit({ model: 'claude-opus-5-6' });
    report(task, opusLimit());
    world.kill('alpha');
    world.start('alpha');
    world.runFor(58 * minute);
    expect(running()).toEqual([]);
    world.runFor(2 * minute);
    expect(running()).toEqual([task]);
  });

  it('holds a task whose specialist has asked for that family', () => {
    const { submit, report, running, opusLimit } = start();
    const [hard, plain] = [submit(), submit()];
    report(hard, opusLimit());
    expect(running()).toEqual([plain]);
  });

  it.each(['reserve', 'budget'])('stops a later run as soon as its specialist’s model meets the %s', (kind) => {
    const { world, submit, report, running, inMs } = start({ capacity: 3, meshDailyUsd: 1 });
    const [earlier, until] = [submit(), inMs(hour)];
    world.command('alpha', { type: 'spend', usd: 2 });
    const reserve = { type: 'reserve', until, why: usageLimitCause('', 'opus') } as const;
    report(earlier, kind === 'reserve' ? reserve : { type: 'extra-usage', until, family: 'opus' });
    const [hard, plain] = [submit(), submit()];
    for (const task of [earlier, hard, plain])
      report(task, { type: 'details', details: { model: task === plain ? 'claude-sonnet-5-6' : 'claude-opus-5-6' } });
    expect(running()).toEqual([earlier, plain]);
  });

  it('stops a run on extra usage for the reserve, and no run that the subscription still covers', () => {
    const { submit, report, running, inMs } = start({ capacity: 2 });
    const [hard, plain] = [submit(), submit()];
    const until = inMs(hour);
    report(
      hard,
      { type: 'extra-usage', until, family: 'opus' },
      { type: 'reserve', until, why: usageLimitCause('', 'opus') },
    );
    expect(running()).toEqual([plain]);
  });
});

describe('a task for Opus beside an idle PC with Codex', () => {
  function waiting() {
    const scene = start({}, { name: 'beta', agents: [codex], capacity: 3 }, { name: 'gamma', capacity: 0 });
    const [first, second] = [scene.submit({ model: 'opus' }), scene.submit({ model: 'opus' })];
    return { ...scene, first, second };
  }

  it('waits while the PC with Claude is busy, limited or restarting', () => {
    const { world, first, second, report, opusLimit, causes } = waiting();
    world.runFor(3 * minute);
    report(first, opusLimit());
    world.kill('alpha');
    world.runFor(30_000);
    world.start('alpha');
    world.runFor(3 * minute);
    expect(world.started.map(({ peer }) => peer)).toEqual(['alpha']);
    expect(causes(second)).toEqual(['model-limit', 'no-model', 'no-capacity']);
  });

  it('waits for a PC that restarts while it runs the task', () => {
    const { world } = waiting();
    world.kill('alpha');
    world.runFor(40_000);
    world.start('alpha');
    world.runFor(3 * minute);
    expect(world.started.map(({ peer }) => peer)).toEqual(['alpha', 'alpha']);
  });

  it('waits again after Codex has been ready to stand in, and the PC with Claude has come back', () => {
    const world = new World(
      [
        { name: 'beta', agents: [codex] },
        { name: 'alpha', agents: [claude] },
      ],
      { agent: endlessAgent },
    );
    world.runFor(100);
    for (const name of world.names) world.command(name, { type: 'pause' });
    submitted(world, world.submit('beta', { model: 'opus' }));
    world.runFor(minute);
    world.command('alpha', { type: 'resume' });
    world.runFor(10_000);
    world.command('beta', { type: 'resume' });
    for (const { run } of world.running('alpha')) world.report('alpha', run, overloaded);
    world.runFor(2 * minute);
    expect(world.started.map(({ peer }) => peer)).toEqual(['alpha', 'alpha']);
  });

  it.each(['paused', 'off'])('runs on Codex once that PC is %s', (how) => {
    const { world, second, running } = waiting();
    if (how === 'off') world.kill('alpha');
    else world.command('alpha', { type: 'pause' });
    world.runFor(2 * minute);
    expect(running('beta')).toContain(second);
  });

  it('waits for the answer of a PC that has just come on', () => {
    const { world, submit } = start({}, { name: 'beta', agents: [codex], capacity: 3 }, { name: 'gamma', capacity: 0 });
    world.kill('alpha');
    world.reply(world.command('beta', { type: 'pause' }));
    world.runFor(5 * minute);
    for (let count = 0; count < 2; count += 1) submit({ model: 'opus' }, 'beta');
    world.start('alpha');
    world.until('beta sees alpha', () => world.peers('beta').includes('alpha'));
    world.command('beta', { type: 'resume' });
    world.runFor(3 * minute);
    expect(world.started.map(({ peer }) => peer)).toEqual(['alpha']);
  });

  it('runs in a mesh that has only Codex', () => {
    const { world, submit } = start({ agents: [codex] }, { name: 'beta', agents: [codex] });
    submit({ model: 'opus' });
    expect(world.started).toHaveLength(1);
  });
});

it('advertises the last reading of a subscription until its reset, and bids whatever it says', () => {
  const { world, submit, report, running, advert, inMs } = start({ capacity: 2 });
  const window = { family: null, minutes: 300, usedPercent: 100, resetsAt: inMs(5 * minute) };
  const readings = [
    { ...window, usedPercent: 5 },
    window,
    { ...window, usedPercent: -1 },
    { ...window, resetsAt: inMs(99 * day) },
  ];
  report(submit(), ...readings.map((one) => ({ type: 'quota-window', window: one }) as const));
  submit();
  expect(running()).toHaveLength(2);
  expect(advert()?.spentToday?.quotas).toMatchObject([{ ...window, agent: 'claude' }]);
  world.runFor(5 * minute);
  expect(advert()?.spentToday?.quotas).toBeUndefined();
});

describe('the lowest budget of the mesh', () => {
  function spent() {
    const scene = start(
      { agents: [{ name: 'key' }], meshDailyUsd: 50 },
      { name: 'beta', capacity: 0, meshDailyUsd: 1 },
    );
    scene.world.command('alpha', { type: 'spend', usd: 2 });
    scene.world.runFor(minute);
    return scene;
  }

  it('binds another PC, also after its restart while the first is off', () => {
    const { world, submit, causes, advert } = spent();
    world.kill('beta');
    world.kill('alpha');
    world.start('alpha');
    world.runFor(5_000);
    expect(causes(submit())).toContain('mesh-budget');
    expect(world.nameOf(world.spend('alpha').meshBudget?.setBy ?? expect.unreachable())).toBe('beta');
    expect(advert()?.spentToday?.meshBudgetUsd).toBe(50);
  });

  it.each(['withdrawn', 'removed', 'off for 30 days'])('ends when it or its PC is %s', (how) => {
    const { world } = spent();
    const peer = world.spend('alpha').meshBudget?.setBy ?? null;
    world.kill('beta');
    if (how === 'withdrawn') world.start('beta', { meshDailyUsd: undefined });
    else if (how === 'removed')
      world.command('alpha', { type: 'remove-member', peer, key: new Uint8Array(32).fill(1) });
    else world.leap(30 * day);
    world.runFor(10_000);
    expect(world.spend('alpha').budgets.meshDailyUsd).toBe(50);
  });
});

describe('working hours', () => {
  /** The PC works in the second of every three stretches of ten minutes. */
  function byDay() {
    const originMs = start().inMs(0);
    const at = (minutes: number) => wallMs(originMs + minutes * minute);
    const workingPeriodAt = (now: number) =>
      now < at(20) ? { start: at(10), end: at(20) } : { start: at(40), end: at(50) };
    return { ...start({ workingPeriodAt, capacity: 2 }), at };
  }

  it('hold new work until they begin, and let a running attempt go on after their end', () => {
    const { world, submit, running, causes } = byDay();
    const task = submit();
    expect(causes(task)).toEqual(['off-hours']);
    world.runFor(21 * minute);
    submit();
    expect(running()).toEqual([task]);
  });

  it('are lifted by a resume only if nothing else blocks', () => {
    const { world, submit, running, resume, at } = byDay();
    world.command('alpha', { type: 'pause' });
    expect(resume()).toEqual({ type: 'resumed', offHoursUntil: at(10) });
    const task = submit();
    expect(running()).toEqual([]);
    expect(resume()).toEqual({ type: 'resumed', worksUntil: at(20) });
    world.runFor(5_000);
    expect(running()).toEqual([task]);
  });

  it('do not hold the one task that a user waits for', () => {
    const { world, submit, running } = byDay();
    const [, task] = [submit(), submit()];
    world.command('alpha', { type: 'ignore-hours', task });
    world.runFor(5_000);
    expect(running()).toEqual([task]);
  });
});

it("the model of a named specialist takes a task to the PC that offers it, although another PC's bid is higher", () => {
  const { submit, running } = start({ agents: [codex], specialties: ['docs'] }, { name: 'beta', agents: [claude] });
  const specialist = { name: 'docs', file: '', model: 'opus' };
  const task = submit({ requires: { specialties: ['docs'], explicit: false, reason: '', specialist } });
  expect(running('beta')).toEqual([task]);
});

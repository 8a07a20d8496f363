import { describe, expect, it } from 'vitest';
import type { MessageOf } from '../../../../src/protocol/messages.ts';
import { enterGeneration, initialState } from '../../../../src/protocol/state.ts';
import { initialVersion } from '../../../../src/protocol/summary.ts';
import type { GenerationId, TaskId } from '../../../../src/protocol/values/ids.ts';
import { type AgentScript, endlessAgent, readyToPush } from '../../../sim/pc/script.ts';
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
  untilPhase,
  workerOf,
} from '../support.ts';

/** Longer than an electorate waits for a lost elector. */
const healedMs = 45_000;

const slowAgent =
  (workMs: number): AgentScript =>
  () => [[workMs, readyToPush]];

const generationAt = (world: World, name: string, task: TaskId): number =>
  world.task(name, task)?.generation.number ?? -1;

describe('an electorate', () => {
  it('is replaced when an elector has been gone for long, and the attempt under way continues', () => {
    const world = new World(five, { agent: endlessAgent });
    const task = firstTask(world);
    const worker = workerOf(world, task);
    const gone = others(world, worker)[0] ?? '';
    world.kill(gone);
    world.until('the next generation', () => generationAt(world, worker, task) === 1, healedMs);
    world.runFor(10_000);
    expect(electorsOf(world, task)).toHaveLength(3);
    expect(electorsOf(world, task)).not.toContain(gone);
    expect(world.started).toHaveLength(1);
    expect(leaderOf(world, task)).not.toBeNull();
  });

  it('stays the same if a lost elector is back in time', () => {
    const world = new World(five, { agent: endlessAgent });
    const task = firstTask(world);
    const worker = workerOf(world, task);
    const gone = others(world, worker)[0] ?? '';
    world.kill(gone);
    world.runFor(20_000);
    world.start(gone);
    world.runFor(healedMs);
    expect(generationAt(world, worker, task)).toBe(0);
  });

  it('grows with the mesh', () => {
    const world = new World([{ name: 'alpha' }, ...names.slice(1).map((name) => ({ name, later: true }))], {
      agent: endlessAgent,
    });
    const task = firstTask(world);
    expect(electorsOf(world, task)).toEqual(['alpha']);
    for (const name of names.slice(1)) world.start(name);
    world.until('five electors', () => electorsOf(world, task).length === 5, healedMs);
    expect(world.started).toHaveLength(1);
  });

  it('of a waiting task is replaced too', () => {
    const world = new World(five);
    world.runFor(100);
    const requires = { specialties: ['rocketry'], explicit: true, reason: 'asked for' };
    const task = submitted(world, world.submit('alpha', { requires }));
    world.runFor(10_000);
    const gone = electorsOf(world, task)[1] ?? '';
    world.kill(gone);
    const [witness = ''] = others(world, gone);
    world.until('the next generation', () => generationAt(world, witness, task) === 1, healedMs);
    expect(electorsOf(world, task)).not.toContain(gone);
    world.until('it waits again', () => declinesAt(world, witness, task)?.[0]?.[1].code === 'requires', 20_000);
  });
});

describe('the electors of a generation', () => {
  it('start from the announced state if the peer that moved the task is gone', () => {
    const world = new World(five, { agent: endlessAgent });
    const task = firstTask(world);
    const [next = '', witness = ''] = others(world, workerOf(world, task));
    const generation = {
      number: 1,
      id: 'f'.repeat(16) as GenerationId,
      electorate: [peerIdOf(next)],
      forced: false,
    };
    const state = enterGeneration(stateAt(world, witness, task) ?? initialState, generation);
    const known = { task, version: initialVersion(generation), state, leader: null, stalled: null };
    const message: MessageOf<'summary'> = { type: 'summary', summary: { ...known, answers: [], story: [] } };
    for (const name of world.names) world.input(name, { type: 'message', from: peerIdOf(witness), message });
    world.until('it leads', () => leaderOf(world, task) === next, 20_000);
    expect(electorsOf(world, task)).toEqual([next]);
  });
});

describe('PCs that are switched off', () => {
  it.each([1, 2, 3, 4, 5])('one after another, a minute apart, leave the task to the last one (seed %i)', (seed) => {
    const world = new World(five, { agent: slowAgent(400_000), seed });
    const task = firstTask(world);
    for (const name of names.slice(0, 4)) {
      world.runFor(60_000);
      world.kill(name);
    }
    world.until('done', () => phaseAt(world, 'epsilon', task) === 'done', 600_000);
  });

  it('properly, one after another, each hand over the task within a second', () => {
    const world = new World(five, { agent: slowAgent(5_000) });
    const task = firstTask(world);
    for (const name of names.slice(0, 4)) {
      const drained = world.command(name, { type: 'drain' });
      const before = world.nowMs;
      expect(world.reply(drained)).toEqual({ type: 'drained' });
      expect(world.nowMs - before).toBeLessThan(1_000);
      world.exit(name);
    }
    world.until('done', () => phaseAt(world, 'epsilon', task) === 'done', 30_000);
    expect(outcomes(stateAt(world, 'epsilon', task)).every((one) => one === 'done' || one === 'drained')).toBe(true);
  });
});

describe('a PC that has handed its task to another one, which is then gone for long', () => {
  it('keeps offering it, but not more and more often, and tells that once', () => {
    const world = new World([{ name: 'alpha' }, { name: 'beta', later: true }]);
    const requires = { specialties: ['rocketry'], explicit: true, reason: 'asked for' };
    const task = submitted(world, world.submit('alpha', { requires }));
    world.start('beta');
    world.runFor(5_000);
    world.pause('beta');
    world.reply(world.command('alpha', { type: 'drain' }));
    world.exit('alpha');
    world.kill('beta');
    world.start('alpha');
    world.runFor(20 * 60_000);
    const from = world.nowMs;
    world.runFor(60_000);
    const offers = world.sent.filter(({ at, message }) => at > from && message.type === 'install');
    expect(offers).toHaveLength(60);
    const story = world.task('alpha', task)?.story ?? [];
    expect(story.filter(({ event }) => event === 'moved')).toHaveLength(2);
    world.start('beta');
    world.until('beta has it', () => leaderOf(world, task) === 'beta', 10_000);
  });
});

const two = five.slice(0, 2);

describe('two PCs', () => {
  it.each(['alpha', 'beta'])('survive the loss of %s', (gone) => {
    const world = new World(two, { agent: slowAgent(3_000) });
    const task = firstTask(world);
    world.runFor(1_000);
    const isWorker = world.running(gone).length > 0;
    world.kill(gone);
    const [left = ''] = others(world, gone);
    if (isWorker) world.until('it works', () => world.running(left).length > 0, 10_000);
    world.until('done', () => phaseAt(world, left, task) === 'done', 20_000);
    expect(world.task(left, task)?.generation).toMatchObject({ number: 1, forced: true });
  });

  it('both continue on two sides of a cut, and one gives way when they meet again', () => {
    const world = new World(two, { agent: endlessAgent });
    const task = firstTask(world);
    world.runFor(1_000);
    world.cut(['alpha'], ['beta']);
    const isForced = (name: string): boolean => world.task(name, task)?.generation.forced === true;
    world.runFor(25_000);
    expect([isForced('alpha'), isForced('beta')]).toEqual([false, false]);
    world.until('both continue', () => isForced('alpha') && isForced('beta'), 15_000);
    world.until('both work', () => world.running('alpha').length + world.running('beta').length === 2, 30_000);
    world.heal();
    world.until('one works', () => world.running('alpha').length + world.running('beta').length === 1, 30_000);
    world.until('both are electors again', () => electorsOf(world, task).length === 2, healedMs);
    expect(world.events.some(({ event }) => event.type === 'fork-met')).toBe(true);
    world.runFor(10_000);
    expect(world.running('alpha').length + world.running('beta').length).toBe(1);
  });
});

describe('an end that only one of two electors has stored', () => {
  it('is announced by that elector if the other is gone for good', () => {
    const world = new World(two, { agent: endlessAgent });
    const task = firstTask(world);
    world.runFor(1_000);
    const leader = leaderOf(world, task) ?? '';
    const [other = ''] = others(world, leader);
    world.command('alpha', { type: 'cancel', task, reason: 'enough' });
    const hasStored = (): boolean =>
      world.stored(other).registers.some(({ register }) => register.accepted?.value.phase.name === 'cancelled');
    world.until('the end is stored', hasStored);
    expect(phaseAt(world, other, task)).not.toBe('cancelled');
    world.kill(leader);
    world.until('it is told', () => phaseAt(world, other, task) === 'cancelled', 90_000);
  });
});

describe('a sealed lease', () => {
  it('is not reported as lost when its leader sleeps before the seal is acknowledged', () => {
    const world = new World(five, { agent: endlessAgent });
    const task = firstTask(world);
    const worker = workerOf(world, task);
    const leader = leaderOf(world, task) ?? '';
    world.kill(others(world, worker, leader)[0] ?? '');
    const changes = (): readonly string[] =>
      world.events.flatMap(({ event }) => (event.type === 'lease' && event.task === task ? [event.change] : []));
    world.until('the seal is sent', () => changes().includes('sealed'), healedMs);
    world.input(leader, { type: 'woke', lostMs: 10_000 });
    world.until('the next generation', () => generationAt(world, worker, task) === 1, healedMs);
    expect(changes().slice(changes().indexOf('sealed'))).not.toContain('lost');
  });
});

describe('adopt', () => {
  it('is refused by a peer that is about to stop if no other peer can take the task', () => {
    const world = new World(five, { agent: endlessAgent });
    const task = firstTask(world);
    for (const name of names.slice(1)) world.kill(name);
    world.runFor(20_000);
    world.command('alpha', { type: 'drain' });
    expect(world.reply(world.command('alpha', { type: 'adopt', task }))).toMatchObject({ type: 'refused' });
  });

  it('is not needed if the missing majority comes back', () => {
    const world = new World(five, { agent: slowAgent(3_000) });
    const task = firstTask(world);
    world.runFor(500);
    const majority = ['alpha', 'beta', 'gamma'];
    for (const name of majority) world.kill(name);
    world.runFor(600_000);
    expect(phaseAt(world, 'delta', task)).not.toBe('done');
    for (const name of majority) world.start(name);
    untilPhase(world, task, 'done');
  });

  it('starts a new generation if a majority is gone for good', () => {
    const world = new World(five, { agent: slowAgent(3_000) });
    const task = firstTask(world);
    world.runFor(500);
    for (const name of ['alpha', 'beta', 'gamma']) world.kill(name);
    world.runFor(60_000);
    expect(world.task('delta', task)?.stalled).toEqual({
      type: 'unreachable',
      unreachable: 3,
      electors: 5,
      takeover: 'no-claims',
    });
    const reply = world.reply(world.command('delta', { type: 'adopt', task }));
    expect(reply).toMatchObject({ type: 'adopted', task });
    world.until(
      'done',
      () => phaseAt(world, 'delta', task) === 'done' && phaseAt(world, 'epsilon', task) === 'done',
      60_000,
    );
    for (const name of ['alpha', 'beta', 'gamma']) world.start(name);
    untilPhase(world, task, 'done');
  });

  it('stops if the peer learns in the meantime that the task has ended', () => {
    const world = new World(five, { agent: slowAgent(20_000), timing: { adoptReadTimeoutMs: 20_000 } });
    const task = firstTask(world);
    world.runFor(500);
    world.cut(['alpha', 'beta'], ['gamma', 'delta', 'epsilon']);
    world.until('done', () => phaseAt(world, 'gamma', task) === 'done', 120_000);
    world.pause('beta');
    const key = world.command('alpha', { type: 'adopt', task });
    world.heal();
    expect(world.reply(key, 40_000)).toEqual({ type: 'ended' });
    world.resume('beta');
    untilPhase(world, task, 'done');
    expect(generationAt(world, 'alpha', task)).toBe(generationAt(world, 'gamma', task));
  });

  it('is refused if enough electors are reachable', () => {
    const world = new World(five, { agent: endlessAgent });
    const task = firstTask(world);
    expect(world.reply(world.command('beta', { type: 'adopt', task }))).toEqual({ type: 'has-quorum' });
  });
});

import { describe, expect, it } from 'vitest';
import { Step } from '../../../../src/peer/core/step/step.ts';
import { Tombstones } from '../../../../src/peer/core/tasks/tombstones.ts';
import { tickIntervalMs } from '../../../../src/peer/core/timers.ts';
import type { Tombstone } from '../../../../src/protocol/tombstone.ts';
import { monoMs, type TaskId, wallMs } from '../../../../src/protocol/values/ids.ts';
import { Limits } from '../../../../src/protocol/values/limits.ts';
import { promptKey } from '../../../../src/protocol/values/task-key.ts';
import { messages } from '../../../protocol/samples.ts';
import { type AgentScript, draftOf, endlessAgent, quickAgent } from '../../../sim/pc/script.ts';
import { peerIdOf, World } from '../../../sim/world.ts';
import { leaderOf, phaseAt, submitted, typesOf, untilPhase, workerOf } from '../support.ts';

const three = ['alpha', 'beta', 'gamma'].map((name) => ({ name }));
const later = { name: 'delta', later: true };
const keptMs = 120_000;
const timing = { endedTaskRetentionMs: keptMs };
const key = promptKey('the same');

/** A smaller number is older. */
const prunedAt = (index: number): Tombstone => ({
  ...messages.tombstone.tombstone,
  task: index.toString(16).padStart(64, '0') as TaskId,
  key: promptKey(`${index % 100}`),
  createdAt: wallMs(1_000 + index),
});

const forgottenBy = (world: World, task: TaskId, name: string): boolean => world.task(name, task) === null;

function untilPruned(world: World, task: TaskId, ...names: readonly string[]): void {
  world.until('pruned', () => names.every((name) => forgottenBy(world, task, name)), 2 * keptMs);
}

/** A world in which the key's first task was done and is pruned. */
function longAfter(world: World): TaskId {
  world.runFor(100);
  const task = submitted(world, world.submit('alpha', { key }));
  untilPhase(world, task, 'done');
  untilPruned(world, task, ...world.names.filter((name) => world.isUp(name)));
  return task;
}

describe('a key whose task was pruned', () => {
  it('returns that task, and continues with the next round if a person asks for it', () => {
    const world = new World(three, { timing });
    const first = longAfter(world);
    expect(world.reply(world.submit('beta', { key }))).toEqual({ type: 'existing', task: first, ended: true });
    const second = submitted(world, world.submit('beta', { key }, true));
    expect(world.task('beta', second)?.task.body.round).toBe(2);
    untilPhase(world, second, 'done');
    untilPruned(world, second, 'beta');
    expect(world.reply(world.submit('gamma', { key }))).toEqual({ type: 'existing', task: second, ended: true });
    const third = submitted(world, world.submit('gamma', { key }, true));
    expect(world.task('gamma', third)?.task.body.round).toBe(3);
  });

  it('still returns that task after a restart, and on a PC that joined later', () => {
    const world = new World([...three, later], { timing });
    const first = longAfter(world);
    for (const { name } of three) world.exit(name);
    world.start('alpha');
    expect(world.reply(world.submit('alpha', { key }))).toEqual({ type: 'existing', task: first, ended: true });
    world.start('delta');
    world.runFor(1_000);
    expect(world.reply(world.submit('delta', { key }))).toEqual({ type: 'existing', task: first, ended: true });
  });

  it('returns that task and its result to a client', () => {
    const world = new World(three, { timing });
    const task = longAfter(world);
    const message = { type: 'submit', request: 'r', draft: draftOf({ key }), again: false } as const;
    const from = world.sent.length;
    world.input('alpha', { type: 'message', from: peerIdOf('beta'), message });
    world.runFor(100);
    const answers = world.sent.slice(from).map(({ message }) => message);
    expect(answers).toContainEqual(expect.objectContaining({ type: 'tombstone' }));
    const reply = { type: 'existing', task, ended: true };
    expect(answers).toContainEqual({ type: 'submit-answer', request: 'r', reply });
  });

  it('does not start again because of a duplicate from the other side of a cut', () => {
    const world = new World([...three, later], {
      timing,
      agent: (job, peer) => (job.task.body.title === 'late' ? [] : quickAgent(job, peer)),
    });
    const first = longAfter(world);
    world.cut(['delta'], ['alpha', 'beta', 'gamma']);
    world.start('delta');
    const twin = submitted(world, world.submit('delta', { key, title: 'late' }));
    world.until('it is under way', () => phaseAt(world, 'delta', twin) === 'assigned');
    world.heal();
    untilPhase(world, twin, 'cancelled');
    expect(world.task('delta', twin)?.state.phase).toMatchObject({ duplicateOf: first });
  });
});

describe('a key whose result is pruned, and whose duplicate gave way', () => {
  it('returns the result, and continues with the next round', () => {
    const agent: AgentScript = (job, peer) => (job.task.body.title === 'late' ? [] : quickAgent(job, peer));
    const world = new World([...three, later], { timing, agent });
    const first = longAfter(world);
    world.cut(['delta'], ['alpha', 'beta', 'gamma']);
    world.start('delta');
    const twin = submitted(world, world.submit('delta', { key, title: 'late' }));
    world.until('under way', () => phaseAt(world, 'delta', twin) === 'assigned');
    world.heal();
    untilPhase(world, twin, 'cancelled');
    expect(world.reply(world.submit('beta', { key }))).toEqual({ type: 'existing', task: first, ended: true });
    const second = submitted(world, world.submit('beta', { key }, true));
    expect(world.task('beta', second)?.task.body.round).toBe(2);
  });
});

describe('a pruned task', () => {
  it('is still shown as done, with its key and result', () => {
    const world = new World(three, { timing });
    const task = longAfter(world);
    for (const { name } of three) {
      expect(world.phase(name, task)).toBe('done');
      const tombstone = world.tombstone(name, task);
      expect(tombstone).toMatchObject({ task, key, round: 1, title: 'Fix the greeting', end: { name: 'done' } });
      expect(tombstone?.createdAt).toBeLessThanOrEqual(world.wallMs(name) - keptMs);
    }
    const said = ['cancel', 'adopt'].map((type) =>
      world.reply(world.command('beta', { type, task, reason: 'enough' } as Parameters<World['command']>[1])),
    );
    expect(said).toEqual([{ type: 'ended' }, { type: 'ended' }]);
  });

  it('is neither sent nor requested again while another PC has not pruned it', () => {
    const aheadMs = keptMs / 2;
    const world = new World([{ name: 'alpha', wallOffsetMs: aheadMs }, { name: 'beta' }], { timing });
    world.runFor(100);
    const task = submitted(world, world.submit('beta', { key }));
    untilPruned(world, task, 'alpha');
    expect(phaseAt(world, 'beta', task)).toBe('done');
    const from = world.sent.length;
    world.runFor(aheadMs - 10_000);
    expect(phaseAt(world, 'beta', task)).toBe('done');
    untilPruned(world, task, 'beta');
    world.runFor(80_000);
    expect([...typesOf(world.sent.slice(from))]).toEqual(['sync-root']);
  });
});

describe('a tombstone', () => {
  const sample = messages.tombstone.tombstone;

  /** Delta has pruned, because of another peer's tombstone, a task that the others know as done. */
  function pruned() {
    const world = new World([{ name: 'alpha' }, { name: 'beta' }, later]);
    world.runFor(100);
    const task = submitted(world, world.submit('alpha', { key }));
    untilPhase(world, task, 'done');
    const record = world.task('alpha', task)?.task;
    world.cut(['delta'], ['alpha', 'beta']);
    world.start('delta');
    const tell = (tombstone: Tombstone): void =>
      world.input('delta', { type: 'message', from: peerIdOf('beta'), message: { type: 'tombstone', tombstone } });
    tell({ ...sample, task, key, round: 1 });
    if (record === undefined) throw new Error('it is not known');
    return { world, task, record, tell };
  }

  it('replaces its task: a peer answers the old record with it, and does not accept that record again', () => {
    const { world, task, record } = pruned();
    const from = world.sent.length;
    world.input('delta', { type: 'message', from: peerIdOf('beta'), message: { type: 'task', task: record } });
    expect(world.task('delta', task)).toBeNull();
    expect(world.sent.slice(from).map(({ message }) => message.type)).toEqual(['tombstone']);
  });

  it('is replaced only by a newer one, in whatever order they arrive', () => {
    const end = { name: 'cancelled', reason: 'enough', duplicateOf: null } as const;
    const less: Tombstone = { ...sample, end, stamp: { ...sample.stamp, ended: 1 } };
    const result = { branch: 'b', commit: null, pullRequest: null };
    const more: Tombstone = { ...sample, end: { name: 'done', result }, stamp: { ...sample.stamp, ended: 2 } };
    for (const order of [
      [less, more],
      [more, less],
    ]) {
      const kept = new Tombstones({ tombstones: [] });
      const step = new Step({ monoMs: monoMs(0), wallMs: wallMs(0) });
      for (const tombstone of order) kept.add(tombstone, step);
      expect(kept.all()).toEqual([more]);
      expect(step.effects.at(-1)).toMatchObject({ record: { kind: 'tombstone', tombstone: more } });
    }
  });

  it('of a task that was done cancels a waiting duplicate at once', () => {
    const world = new World([{ name: 'alpha' }]);
    world.runFor(100);
    const requires = { specialties: ['rocketry'], explicit: true, reason: 'a person said so' };
    const twin = submitted(world, world.submit('alpha', { key, requires }));
    world.until('it only waits', () => world.task('alpha', twin)?.stalled !== null && leaderOf(world, twin) === null);
    // No periodic check is due in this time.
    world.runFor(tickIntervalMs + 1_000 - (world.nowMs % tickIntervalMs));
    const tombstone: Tombstone = {
      ...sample,
      key,
      round: 1,
      stamp: { ...sample.stamp, ended: 2 },
      end: { name: 'done', result: { branch: 'b', commit: null, pullRequest: null } },
    };
    world.input('alpha', { type: 'message', from: peerIdOf('beta'), message: { type: 'tombstone', tombstone } });
    world.until('it gives way', () => phaseAt(world, 'alpha', twin) === 'cancelled', 1_000);
    expect(world.task('alpha', twin)?.state.phase).toMatchObject({ duplicateOf: sample.task });
  });
});

describe('a tombstone of the copy that lost after a fork', () => {
  it('is replaced by the result that other PCs still have', () => {
    const world = new World([{ name: 'alpha' }, { name: 'beta' }, later]);
    world.runFor(100);
    const task = submitted(world, world.submit('alpha', { key }));
    untilPhase(world, task, 'done');
    world.cut(['delta'], ['alpha', 'beta']);
    world.start('delta');
    const sample = messages.tombstone.tombstone;
    const end = { name: 'cancelled', reason: 'enough', duplicateOf: null } as const;
    const tombstone: Tombstone = { ...sample, task, key, round: 1, end, stamp: { ...sample.stamp, ended: 1 } };
    world.input('delta', { type: 'message', from: peerIdOf('beta'), message: { type: 'tombstone', tombstone } });
    expect(world.phase('delta', task)).toBe('cancelled');
    world.heal();
    world.until('it knows better', () => world.phase('delta', task) === 'done', 120_000);
    expect(world.tombstone('delta', task)).toMatchObject({ task, key, round: 1, end: { name: 'done' } });
  });
});

describe('a PC that comes back after a long time', () => {
  it('learns that a task has ended which it knew as open, and stops leading it', () => {
    const world = new World(three, { timing, agent: endlessAgent });
    world.runFor(100);
    const task = submitted(world, world.submit('alpha', { key }));
    world.until('it is under way', () => world.started.length === 1);
    world.kill('gamma');
    world.command('alpha', { type: 'cancel', task, reason: 'enough' });
    untilPruned(world, task, 'alpha', 'beta');
    const from = world.sent.length;
    world.start('gamma');
    world.until('it knows', () => world.phase('gamma', task) === 'cancelled', 1_000);
    expect(forgottenBy(world, task, 'gamma')).toBe(true);
    world.runFor(60_000);
    expect(leaderOf(world, task)).toBeNull();
    expect(world.started).toHaveLength(1);
    const said = world.sent.slice(from).filter(({ at }) => at > world.nowMs - 50_000);
    expect([...typesOf(said)]).toEqual(['sync-root']);
    world.exit('gamma');
    expect(world.stored('gamma')).toMatchObject({ tasks: [], registers: [], tombstones: [{ task }] });
  });

  it('stops its agent if the task has ended in the meantime', () => {
    const world = new World(three, { timing, agent: endlessAgent });
    world.runFor(100);
    const task = submitted(world, world.submit('alpha', { key }));
    const worker = workerOf(world, task);
    const others = world.names.filter((name) => name !== worker);
    const cut = world.cut([worker], others);
    world.until('it continues elsewhere', () => world.started.length === 2);
    world.command(others[0] ?? '', { type: 'cancel', task, reason: 'enough' });
    untilPruned(world, task, ...others);
    expect(world.running(worker)).toHaveLength(1);
    world.heal(cut);
    world.until('it stops', () => world.running(worker).length === 0, 2_000);
    expect(world.phase(worker, task)).toBe('cancelled');
    expect(world.held(worker)).toMatchObject({
      'Worker.#runs': 0,
      'Worker.#lastAcceptedAttempt': 0,
      'Leaders.#candidacies': 0,
      'Seats.#seats': 0,
      'Registers.#registers': 0,
    });
  });
});

describe('with more pruned tasks than the limit', () => {
  const older = Array.from({ length: Limits.tombstones + 1_000 }, (_, index) => prunedAt(index));
  const tasksOf = (stored: Iterable<Tombstone>): readonly TaskId[] => [...stored].map(({ task }) => task).sort();
  const newest = tasksOf(older.slice(-Limits.tombstones));

  /** The tombstones left in memory and on disk after adding these in order. */
  function laid(tombstones: readonly Tombstone[]): { memory: readonly TaskId[]; disk: readonly TaskId[] } {
    const kept = new Tombstones({ tombstones: [] });
    const step = new Step({ monoMs: monoMs(0), wallMs: wallMs(0) });
    for (const tombstone of tombstones) kept.add(tombstone, step);
    const disk = new Map<TaskId, Tombstone>();
    for (const effect of step.effects) {
      if (effect.type !== 'persist') continue;
      if (effect.record.kind === 'tombstone') disk.set(effect.record.tombstone.task, effect.record.tombstone);
      if (effect.record.kind === 'forget-tombstone') disk.delete(effect.record.task);
    }
    return { memory: tasksOf(kept.all()), disk: tasksOf(disk.values()) };
  }

  it('the newest tombstones are kept, in whatever order they arrive', () => {
    for (const order of [older, older.toReversed(), [...older.slice(3_000), ...older.slice(0, 3_000)]])
      expect(laid(order)).toEqual({ memory: newest, disk: newest });
  });
});

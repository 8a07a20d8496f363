import { createHash } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import type { Draft } from '../../../../src/protocol/task/draft.ts';
import type { Tombstone } from '../../../../src/protocol/tombstone.ts';
import { type HostId, type TaskId, wallMs } from '../../../../src/protocol/values/ids.ts';
import { Limits } from '../../../../src/protocol/values/limits.ts';
import { promptKey } from '../../../../src/protocol/values/task-key.ts';
import { messages } from '../../../protocol/samples.ts';
import { type AgentScript, quickAgent } from '../../../sim/pc/script.ts';
import { peerIdOf, World } from '../../../sim/world.ts';
import { phaseAt, submitted, untilPhase } from '../support.ts';

const specs = ['alpha', 'beta', 'gamma'].map((name) => ({ name, endedKept: 3 }));
/** By then, everybody knows that a task has ended, and has looked for tasks to prune. */
const settledMs = 90_000;

function afterTasks(
  count: number,
  agent: AgentScript = quickAgent,
  more: Partial<Draft> = {},
): { world: World; tasks: readonly TaskId[] } {
  const world = new World(specs, { agent });
  world.runFor(100);
  const tasks = Array.from({ length: count }, (_, index) => {
    const task = submitted(world, world.submit('alpha', { title: `${index}`, key: promptKey(`${index}`), ...more }));
    world.until('it has ended', () => ['done', 'failed'].includes(phaseAt(world, 'alpha', task) ?? ''));
    return task;
  });
  world.runFor(settledMs);
  return { world, tasks };
}

describe('with more ended tasks than a peer keeps in full', () => {
  it('only the newest are kept, and the others are still known by their result', () => {
    const { world, tasks } = afterTasks(8);
    for (const { name } of specs) {
      expect(tasks.map((task) => world.task(name, task) !== null)).toEqual([...Array(5).fill(false), true, true, true]);
      expect(tasks.map((task) => world.phase(name, task))).toEqual(tasks.map(() => 'done'));
    }
    const again = world.reply(world.submit('beta', { key: promptKey('0') }));
    expect(again).toEqual({ type: 'existing', task: tasks[0], ended: true });
    const next = submitted(world, world.submit('beta', { key: promptKey('0') }, true));
    expect(world.task('beta', next)?.task.body.round).toBe(2);
  });

  it('one that has left a branch in a folder is not kept, because nobody continues it', () => {
    const repository = { type: 'path', path: '/home/anna/tools', host: 'here' as HostId } as const;
    const { world, tasks } = afterTasks(5, quickAgent, { repository });
    expect(tasks.map((task) => world.task('alpha', task) !== null)).toEqual([false, false, true, true, true]);
  });

  it('one that was cancelled before any PC began it takes no place of those that can be continued', () => {
    const world = new World([{ name: 'alpha', endedKept: 0 }]);
    const requires = { specialties: ['gpu'], explicit: true, reason: 'asked for' };
    const task = submitted(world, world.submit('alpha', { requires }));
    world.runFor(1_000);
    world.command('alpha', { type: 'cancel', task, reason: 'not needed' });
    untilPhase(world, task, 'cancelled');
    world.runFor(settledMs);
    expect(world.task('alpha', task)).toBeNull();
  });

  it('one that a person can retry is kept too', () => {
    const fails: AgentScript = (job, peer) =>
      job.task.body.title === '0'
        ? [[100, { type: 'failed', reason: 'no way', final: true, costUsd: null }]]
        : quickAgent(job, peer);
    const { world, tasks } = afterTasks(8, fails);
    const [failed = '' as TaskId] = tasks;
    const next = submitted(world, world.retry('gamma', failed));
    untilPhase(world, next, 'failed');
    expect(world.task('gamma', next)?.task.body.round).toBe(2);
  });
});

describe('a PC that comes back after thousands of tasks', () => {
  it('learns of all of them at once, although it still has older tombstones than the others', () => {
    const world = new World([{ name: 'alpha' }, { name: 'beta' }]);
    const idOf = (index: number) => createHash('sha256').update(`${index}`).digest('hex') as TaskId;
    const prune = (from: number, count: number): void => {
      for (let index = from; index < from + count; index += 1) {
        const fields = { task: idOf(index), key: promptKey(`${index}`), createdAt: wallMs(1_000 + index) };
        const message = { type: 'tombstone', tombstone: { ...messages.tombstone.tombstone, ...fields } } as const;
        world.input('alpha', { type: 'message', from: peerIdOf('beta'), message });
      }
    };
    prune(0, Limits.tombstones);
    world.runFor(200_000);
    world.exit('beta');
    prune(Limits.tombstones, 1_500);
    world.start('beta');
    world.runFor(2_000);
    const missed = Array.from({ length: 1_500 }, (_, index) => idOf(Limits.tombstones + index));
    expect(missed.filter((task) => world.tombstone('beta', task) === null)).toHaveLength(0);
  });

  it('does not start one again whose result everybody else has forgotten', () => {
    const world = new World([{ name: 'alpha' }, { name: 'beta' }, { name: 'gamma' }], { agent: () => [] });
    world.runFor(100);
    const task = submitted(world, world.submit('alpha'));
    const record = world.task('alpha', task)?.task;

    // Delta joins a mesh that has had as many tasks since as anybody remembers.
    const later = new World([{ name: 'delta', wallOffsetMs: 3_600_000 }]);
    const tell = (message: Parameters<World['input']>[1] & { type: 'message' }): void => later.input('delta', message);
    const sample = messages.tombstone.tombstone;
    for (let index = 0; index < Limits.tombstones; index += 1) {
      const tombstone: Tombstone = {
        ...sample,
        task: index.toString(16).padStart(64, '0') as TaskId,
        key: promptKey(`${index}`),
        createdAt: wallMs(later.wallMs('delta') - 1_000_000 + index),
      };
      tell({ type: 'message', from: peerIdOf('beta'), message: { type: 'tombstone', tombstone } });
    }
    if (record === undefined) throw new Error('it is not known');
    tell({ type: 'message', from: peerIdOf('beta'), message: { type: 'task', task: record } });
    expect(later.task('delta', task)).toBeNull();
    expect(later.started).toEqual([]);
  });
});

// @module-tag slow
// @module-tag ci

import { describe, expect, it } from 'vitest';
import { priorityOf } from '../../../../src/protocol/state.ts';
import type { Draft } from '../../../../src/protocol/task/draft.ts';
import type { TaskId } from '../../../../src/protocol/values/ids.ts';
import type { Priority } from '../../../../src/protocol/values/names.ts';
import type { PeerSpec } from '../../../sim/observers/records.ts';
import { readyToPush } from '../../../sim/pc/script.ts';
import { World } from '../../../sim/world.ts';
import { five, outcomes, stateAt, submitted, untilPhase } from '../support.ts';

const minuteMs = 60_000;
const needing = (specialty: string): Partial<Draft> => ({
  requires: { specialties: [specialty], explicit: false, reason: 'a label' },
});

/** A paused mesh, whose agents work for a minute. */
class Backlog {
  readonly world: World;

  constructor(specs: readonly PeerSpec[], seed = 1) {
    this.world = new World(specs, { seed, agent: () => [[minuteMs, readyToPush]] });
    this.world.runFor(100);
    for (const name of this.world.names) this.world.command(name, { type: 'pause' });
  }

  add(title: string, draft: Partial<Draft> = {}, thenWaitMs = 10_000): TaskId {
    const task = submitted(this.world, this.world.submit('alpha', { title, ...draft }));
    this.world.runFor(thenWaitMs);
    return task;
  }

  prioritize(task: TaskId, priority: Priority, on = 'alpha') {
    return this.world.reply(this.world.command(on, { type: 'prioritize', task, priority }));
  }

  /** Resumes all PCs, and returns what starts within this time. */
  starts(withinMs = 10 * minuteMs): readonly string[] {
    for (const name of this.world.names) this.world.command(name, { type: 'resume' });
    this.world.runFor(withinMs);
    return this.world.started.map(({ peer, job }) => `${job.task.body.title} on ${peer}`);
  }
}

const alone = five.slice(0, 1);
const backend = [{ name: 'alpha', specialties: ['backend'] }];

describe('the queue', () => {
  it('starts an urgent task before a backlog, however long that has waited', () => {
    const backlog = new Backlog(alone);
    backlog.add('low', { priority: 'low' }, 90 * minuteMs);
    backlog.add('normal', {}, 30 * minuteMs);
    backlog.add('urgent', { priority: 'high' });
    expect(backlog.starts()).toEqual(['urgent on alpha', 'normal on alpha', 'low on alpha']);
  });

  it("counts a task of a PC's own specialty as one hour older, within its priority", () => {
    const backlog = new Backlog(backend);
    backlog.add('old', needing('frontend'), 20 * minuteMs);
    backlog.add('recent', needing('frontend'), 50 * minuteMs);
    backlog.add('own', needing('backend'));
    backlog.add('own but low', { ...needing('backend'), priority: 'low' });
    expect(backlog.starts()).toEqual(['old', 'own', 'recent', 'own but low'].map((title) => `${title} on alpha`));
  });

  it('starts replies and follow-ups before older tasks of its priority', () => {
    const backlog = new Backlog(alone);
    const pull = { type: 'pull', number: 3, url: '', branch: 'peer/issue-1', threads: [] as number[] } as const;
    backlog.add('new issue', {}, 90 * minuteMs);
    backlog.add("bot's review", { source: { ...pull, why: 'reviews', isFromBot: true } });
    backlog.add('failed check', { source: { ...pull, why: 'checks' } });
    backlog.add('low answer', { priority: 'low', answers: [{ question: 'Which?', answer: 'This.' }] });
    backlog.add('answer', { answers: [{ question: 'Which?', answer: 'This.' }] });
    backlog.add('review', { source: { ...pull, why: 'reviews' } });
    backlog.add('urgent', { priority: 'high' });
    const order = ['urgent', "bot's review", 'failed check', 'answer', 'review', 'new issue', 'low answer'];
    expect(backlog.starts()).toEqual(order.map((title) => `${title} on alpha`));
  });

  it('gives no head start to the specialty general', () => {
    const backlog = new Backlog(alone);
    backlog.add('first', needing('frontend'));
    backlog.add('second', needing('general'));
    expect(backlog.starts()).toEqual(['first on alpha', 'second on alpha']);
  });

  it('lets PCs that become free together each take their own specialty, and the other one the oldest task', () => {
    const specs = [...backend, { name: 'beta', specialties: ['frontend'] }, { name: 'gamma', specialties: ['devops'] }];
    for (let seed = 1; seed <= 10; seed += 1) {
      const backlog = new Backlog(specs, seed);
      const tasks = [{}, {}, {}, needing('frontend'), needing('backend')].map((draft, index) =>
        backlog.add(`${index}`, draft),
      );
      expect(backlog.starts(5_000).toSorted(), `seed ${seed}`).toEqual(['0 on gamma', '3 on beta', '4 on alpha']);
      expect(tasks.flatMap((task) => outcomes(stateAt(backlog.world, 'alpha', task)))).not.toContain('refused');
    }
  });

  it('gives one of two slots that become free together to the urgent task, whatever their specialties', () => {
    for (let seed = 1; seed <= 10; seed += 1) {
      const backlog = new Backlog([...backend, { name: 'beta', specialties: ['frontend'] }], seed);
      backlog.add('api', needing('backend'));
      backlog.add('css', needing('frontend'));
      backlog.add('urgent', { priority: 'high' });
      expect(backlog.starts(5_000), `seed ${seed}`).toEqual([expect.stringMatching(/^urgent/), expect.any(String)]);
    }
  });
});

describe("a waiting task's priority", () => {
  it('can be changed on any PC, and the task stays the same', () => {
    const backlog = new Backlog([{ name: 'alpha' }, ...five.slice(1, 3).map((spec) => ({ ...spec, capacity: 0 }))]);
    const [first, , last] = ['first', 'second', 'last'].map((title) => backlog.add(title)) as [TaskId, TaskId, TaskId];
    expect(backlog.prioritize(last, 'high', 'gamma')).toEqual({ type: 'prioritized' });
    expect(backlog.prioritize(first, 'low', 'beta')).toEqual({ type: 'prioritized' });
    expect(backlog.starts()).toEqual(['last on alpha', 'second on alpha', 'first on alpha']);
    expect(backlog.world.tasks('beta')).toHaveLength(3);
  });

  it('survives a restart of the only PC', () => {
    const backlog = new Backlog(alone);
    backlog.add('first');
    backlog.prioritize(backlog.add('last'), 'high');
    backlog.world.exit('alpha');
    backlog.world.start('alpha');
    expect(backlog.starts()).toEqual(['last on alpha', 'first on alpha']);
  });

  it('is inherited by the next round', () => {
    const failure = { type: 'failed', reason: 'no idea', final: true, costUsd: null } as const;
    const world = new World(alone, { agent: () => [[minuteMs, failure]] });
    const task = submitted(world, world.submit('alpha'));
    world.reply(world.command('alpha', { type: 'prioritize', task, priority: 'high' }));
    untilPhase(world, task, 'failed', 2 * minuteMs);
    expect(world.reply(world.command('alpha', { type: 'prioritize', task, priority: 'low' }))).toEqual({
      type: 'ended',
    });
    const next = submitted(world, world.retry('alpha', task));
    expect(world.task('alpha', next)?.task.body.priority).toBe('high');
  });

  it('stays as it is without a majority of the electors', () => {
    const backlog = new Backlog(five.slice(0, 3));
    const task = backlog.add('first');
    for (const name of ['beta', 'gamma']) backlog.world.kill(name);
    expect(backlog.prioritize(task, 'high')).toEqual({ type: 'priority-unchanged' });
    backlog.world.runFor(10_000);
    backlog.world.start('beta');
    backlog.world.runFor(10_000);
    const view = backlog.world.task('alpha', task);
    expect(view && priorityOf(view.task.body, view.state)).toBe('normal');
  });
});

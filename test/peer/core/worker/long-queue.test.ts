// @module-tag slow
// @module-tag ci

import { expect, it, vi } from 'vitest';
import { longQueueLength } from '../../../../src/peer/core/worker/bidder.ts';
import { WaitingTasks } from '../../../../src/peer/core/worker/waiting-tasks.ts';
import type { Draft } from '../../../../src/protocol/task/draft.ts';
import { readyToPush } from '../../../sim/pc/script.ts';
import { World } from '../../../sim/world.ts';
import { five, submitted } from '../support.ts';

const taskCount = 3 * longQueueLength;
const forAbsentPc: Partial<Draft> = { requires: { specialties: ['docs'], explicit: true, reason: 'a flag' } };

/** Three PCs with one slot each get all tasks at once. */
function submitBurst(draft: Partial<Draft> = {}, workMs = 60_000): World {
  const specs = five.slice(0, 3).map((spec) => ({ ...spec, specialties: ['backend'] }));
  const world = new World(specs, { seed: 1, agent: () => [[workMs, readyToPush]] });
  world.runFor(100);
  for (let number = 0; number < taskCount; number += 1) world.submit('alpha', { title: `task ${number}`, ...draft });
  return world;
}

it('a burst of tasks does not make a PC sort its long queue for each of them', () => {
  using list = vi.spyOn(WaitingTasks.prototype, 'list');
  const world = submitBurst();
  world.runFor(1_000);
  expect(world.started).toHaveLength(3);
  const answers = world.sent.flatMap(({ from, message }) =>
    message.type === 'answer' ? `${from} ${message.task}` : [],
  );
  expect(new Set(answers).size).toBe(3 * taskCount);
  expect(list.mock.results.filter(({ value }) => value.length > longQueueLength).length).toBeLessThan(taskCount / 10);
});

it('each task of a burst starts once', () => {
  const world = submitBurst({}, 100);
  world.runFor(120_000);
  const ids = world.started.map(({ job }) => job.task.id);
  expect([ids.length, new Set(ids).size]).toEqual([taskCount, taskCount]);
});

it('a PC that will bid for a task behind a long queue does not decline it first', () => {
  const world = submitBurst(forAbsentPc);
  world.runFor(20_000);
  const task = submitted(world, world.submit('beta', { title: 'new' }));
  world.runFor(200);
  const answers = world.sent.flatMap(({ message }) =>
    message.type === 'answer' && message.task === task ? message.answer.type : [],
  );
  expect(new Set(answers)).toEqual(new Set(['bid']));
});

it('a new task starts at once behind a long queue that no PC may take', () => {
  const world = submitBurst(forAbsentPc);
  world.runFor(20_000);
  world.submit('beta', { title: 'new' });
  world.runFor(200);
  expect(world.started.map(({ job }) => job.task.body.title)).toEqual(['new']);
});

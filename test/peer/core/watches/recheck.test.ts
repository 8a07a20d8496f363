import { expect, it } from 'vitest';
import type { Draft } from '../../../../src/protocol/task/draft.ts';
import { pullKey } from '../../../../src/protocol/values/task-key.ts';
import { quickAgent } from '../../../sim/pc/script.ts';
import { World } from '../../../sim/world.ts';
import { phaseAt, submitted } from '../support.ts';

const recheck = (id: string): Partial<Draft> => ({
  key: pullKey({ owner: 'acme', name: 'widgets' }, 2, { kind: 'recheck', id }),
  source: { type: 'pull', number: 2, url: 'u', branch: id, why: 'recheck', threads: [] },
});

function finish(world: World, draft: Partial<Draft>) {
  const task = submitted(world, world.submit('alpha', draft));
  world.until('it is done', () => phaseAt(world, 'alpha', task) === 'done');
  return task;
}

it('a PC whose budget is spent still takes a recheck', () => {
  const world = new World(
    [
      { name: 'alpha', dailyUsd: 0 },
      { name: 'beta', capacity: 0 },
    ],
    { agent: quickAgent },
  );
  world.runFor(100);
  const paid = submitted(world, world.submit('beta', {}));
  finish(world, recheck('a'));
  expect(phaseAt(world, 'alpha', paid)).toBe('open');
});

it('old rechecks are pruned before older work', () => {
  const world = new World([{ name: 'alpha', endedKept: 4 }], { agent: quickAgent });
  world.runFor(100);
  const tasks = [{}, ...['a', 'b', 'c', 'd', 'e'].map(recheck)].map((draft) => {
    world.runFor(1_000);
    return finish(world, draft);
  });
  world.runFor(90_000);
  expect(tasks.map((task) => world.task('alpha', task) !== null)).toEqual([true, false, false, true, true, true]);
});

it('the only recheck of a pull request is pruned before older work too', () => {
  const world = new World([{ name: 'alpha', endedKept: 2 }], { agent: quickAgent });
  world.runFor(100);
  const tasks = [{}, {}, recheck('a')].map((draft) => {
    world.runFor(1_000);
    return finish(world, draft);
  });
  world.runFor(90_000);
  expect(tasks.map((task) => world.task('alpha', task) !== null)).toEqual([true, true, false]);
});

it('the approval of parts is not pruned while its issue is open', () => {
  const world = new World([{ name: 'alpha', endedKept: 1 }], { agent: quickAgent });
  world.runFor(100);
  const repository = { type: 'github', owner: 'acme', name: 'widgets' } as const;
  const source = { type: 'issue', number: 1, url: 'u', author: 'anna' } as const;
  const requires = { specialties: ['nobody'], explicit: true, reason: '' };
  const draft = { order: 'approve', repository, source: { ...source, labels: [] }, requires } satisfies Partial<Draft>;
  const order = submitted(world, world.submit('alpha', draft));
  world.command('alpha', { type: 'cancel', task: order, reason: 'recorded' });
  world.runFor(1_000);
  for (const _ of [1, 2]) finish(world, {});
  world.runFor(90_000);
  expect(world.task('alpha', order)).not.toBeNull();
});

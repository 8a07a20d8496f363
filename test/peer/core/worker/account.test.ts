import { describe, expect, it } from 'vitest';
import { type TaskId, wallMs } from '../../../../src/protocol/values/ids.ts';
import { endlessAgent } from '../../../sim/pc/script.ts';
import { World } from '../../../sim/world.ts';
import { declinesAt, firstTask, runOf, submitted, workerOf } from '../support.ts';

const said = { code: 'usage-limit', said: 'session limit' } as const;
/** Why no peer takes the task, and how many peers give that reason. */
const reasons = (world: World, task: TaskId) =>
  declinesAt(world, 'alpha', task)?.map(([count, why]) => [count, why.code]);

/** Alpha does not work. Beta and gamma share one account, delta has another. */
function limited() {
  const world = new World(
    [
      { name: 'alpha', capacity: 0 },
      { name: 'beta', account: 'ann' },
      { name: 'gamma', account: 'ann' },
      { name: 'delta', account: 'bob', later: true },
    ],
    { agent: endlessAgent },
  );
  const task = firstTask(world);
  const worker = workerOf(world, task);
  const until = wallMs(world.wallMs(worker) + 600_000);
  world.report(worker, runOf(task, 1), { type: 'quota', until, why: said, costUsd: null });
  world.until('nobody takes it', () => declinesAt(world, 'alpha', task) !== null, 20_000);
  return { world, task, worker, twin: worker === 'beta' ? 'gamma' : 'beta' };
}

describe('a usage limit that one peer has reached', () => {
  it('stops every peer with the same account from taking the task, and no other peer', () => {
    const { world, task, worker } = limited();
    expect(world.started.map(({ peer }) => peer)).toEqual([worker]);
    expect(reasons(world, task)).toContainEqual([2, 'usage-limit']);
    world.start('delta');
    world.until('delta takes it', () => world.running('delta').length === 1, 30_000);
  });

  it('does not return to a peer that a person has resumed, although another peer still reports it', () => {
    const { world, task, twin } = limited();
    world.command(twin, { type: 'resume' });
    world.until('it takes the task', () => world.running(twin).length === 1, 10_000);
    world.runFor(60_000);
    expect(world.running(twin).map((job) => job.task.id)).toEqual([task]);
    const waiting = submitted(world, world.submit('alpha'));
    world.runFor(10_000);
    expect(reasons(world, waiting)).toContainEqual([1, 'busy']);
  });

  it('still applies after a restart, unless the peer starts with another account', () => {
    const { world, worker } = limited();
    const restart = (account: string): void => {
      world.exit(worker);
      world.start(worker, { account });
    };
    restart('ann');
    world.runFor(60_000);
    expect(world.started).toHaveLength(1);
    restart('carol');
    world.until('it works again', () => world.running(worker).length === 1, 20_000);
  });

  it('ends on all peers with that account when a person resumes the one that reached it', () => {
    const { world, worker, twin } = limited();
    world.command(worker, { type: 'resume' });
    world.until('it works again', () => world.running(worker).length === 1, 10_000);
    submitted(world, world.submit('alpha'));
    world.until('so does the other', () => world.running(twin).length === 1, 10_000);
  });
});

it('a rejected login on one PC does not stop another PC with the same account from working', () => {
  const world = new World(
    [
      { name: 'alpha', capacity: 0 },
      { name: 'beta', account: 'ann' },
      { name: 'gamma', account: 'ann' },
    ],
    { agent: endlessAgent },
  );
  const task = firstTask(world);
  const worker = workerOf(world, task);
  const why = { code: 'login-rejected', login: 'plan', said: 'please run /login' } as const;
  world.report(worker, runOf(task, 1), { type: 'quota', until: null, why, costUsd: null });
  const twin = worker === 'beta' ? 'gamma' : 'beta';
  world.until('the other takes it', () => world.running(twin).length === 1, 10_000);
});

it('a paused peer finishes its running attempts and accepts no more, until it is resumed', () => {
  const world = new World(
    [
      { name: 'alpha', capacity: 0 },
      { name: 'beta', capacity: 2 },
    ],
    { agent: endlessAgent },
  );
  firstTask(world);
  world.until('it works', () => world.running('beta').length === 1, 10_000);
  world.command('beta', { type: 'pause' });
  const waiting = submitted(world, world.submit('alpha'));
  world.runFor(120_000);
  expect(world.running('beta')).toHaveLength(1);
  expect(reasons(world, waiting)).toContainEqual([1, 'paused']);
  world.command('beta', { type: 'resume' });
  world.until('it takes the other task', () => world.running('beta').length === 2, 10_000);
});

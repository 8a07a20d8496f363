import { describe, expect, it } from 'vitest';
import type { Checkpoint } from '../../../../src/protocol/checkpoint.ts';
import { repositorySchema } from '../../../../src/protocol/task/repository-schema.ts';
import { sourceSchema } from '../../../../src/protocol/task/source.ts';
import { type BlobId, wallMs } from '../../../../src/protocol/values/ids.ts';
import { violations } from '../../../sim/oracles/oracles.ts';
import { readyToPush, someCommit } from '../../../sim/pc/script.ts';
import { World } from '../../../sim/world.ts';
import { declinesAt, firstTask, five, names, others, submitted, untilPhase, workerOf } from '../support.ts';

const handover: Checkpoint = {
  blob: 'b'.repeat(64) as BlobId,
  bytes: 1,
  base: someCommit,
  commit: someCommit,
  attempt: 1,
  number: 1,
  finished: false,
  session: null,
  at: wallMs(1),
};
const fails = { type: 'failed', reason: 'no way', final: true, costUsd: null } as const;

function handOver(world: World, changes: Partial<Checkpoint> = {}, name = 'alpha') {
  world.runFor(100);
  return submitted(world, world.submit(name, { source: { type: 'prompt', handover: { ...handover, ...changes } } }));
}

describe("a task that begins with a person's work", () => {
  it('starts from that work, on another PC than theirs', () => {
    for (let seed = 1; seed <= 10; seed += 1) {
      const world = new World(five.slice(0, 2), { seed, agent: () => [] });
      const task = handOver(world);
      expect(workerOf(world, task), `seed ${seed}`).toBe('beta');
      expect(world.started[0]?.job.saved).toMatchObject({ task, checkpoint: handover });
    }
  });

  it.each(['prompt-handover', 'prompt-continued'])('is still read if it was signed as %s', (type) => {
    expect(sourceSchema.parse({ type, handover })).toEqual({ type: 'prompt', handover });
  });

  it.each(['github-adopted', 'other-forge', 'forge-with'])('is still read with a repository signed as %s', (type) => {
    const name = { owner: 'acme', name: 'tools' };
    expect(repositorySchema.parse({ type, ...name })).toEqual({ type: 'github', ...name });
  });

  it('waits for an agent that can continue its conversation', () => {
    const world = new World(five);
    const task = handOver(world, { session: 'codex' });
    world.until('it waits', () => declinesAt(world, 'alpha', task) !== null, 30_000);
    expect(declinesAt(world, 'alpha', task)).toMatchObject([[5, { code: 'no-executor' }]]);
  });

  it('is retried from that work with new limits, and never without it', () => {
    const world = new World(five, { agent: ({ task }) => (task.body.round === 1 ? [[5, fails]] : []) });
    const task = handOver(world);
    untilPhase(world, task, 'failed');
    const next = submitted(world, world.retry('beta', task, { budgetUsd: 9, timeoutMs: 7_000 }));
    workerOf(world, next);
    const limits = { budgetUsd: 9, wallMs: 7_000 };
    expect(world.started[1]?.job).toMatchObject({ saved: { task, checkpoint: handover }, task: { body: { limits } } });
    world.command('beta', { type: 'cancel', task: next, reason: 'enough' });
    untilPhase(world, next, 'cancelled');
    const third = submitted(world, world.retry('beta', next));
    workerOf(world, third);
    expect(world.started[2]?.job.saved).toMatchObject({ task, checkpoint: handover });
    world.command('beta', { type: 'cancel', task: third, reason: 'enough' });
    untilPhase(world, third, 'cancelled');
    world.leap(15 * 24 * 3_600_000);
    world.runFor(10_000);
    expect(world.reply(world.retry('beta', third))).toMatchObject({ type: 'refused' });
  });
});

describe('a task that a person takes over', () => {
  it('ends with the checkpoint that its agent makes when it stops, and no other agent starts', () => {
    const world = new World(five, {
      agent: () => [],
      stop: () => [
        [5, { type: 'checkpoint', checkpoint: handover }],
        [5, { type: 'stopped' }],
      ],
    });
    const task = firstTask(world);
    const [person = ''] = others(world, workerOf(world, task));
    world.runFor(500);
    world.command(person, { type: 'take', task, by: person });
    untilPhase(world, task, 'failed');
    world.runFor(60_000);
    expect([world.started.length, world.stopped[0]?.reason]).toEqual([1, 'draining']);
    const resolution = { state: 'taken', by: person };
    for (const name of names)
      expect(world.task(name, task)).toMatchObject({ state: { checkpoint: handover }, resolution });
    expect(violations(world)).toEqual([]);
  });

  it('is published as usual if its agent had finished', () => {
    const world = new World(five, { agent: () => [[1_000, readyToPush]] });
    const task = firstTask(world);
    const worker = workerOf(world, task);
    world.until(
      'it asks to publish',
      () => world.sent.some(({ message }) => message.type === 'publish-request'),
      5_000,
    );
    world.command(worker, { type: 'take', task, by: worker });
    untilPhase(world, task, 'done');
    expect(world.stopped).toEqual([]);
  });
});

it('a pause for some time ends by itself', () => {
  const world = new World([{ name: 'alpha', capacity: 2 }], { agent: () => [] });
  const first = firstTask(world);
  workerOf(world, first);
  const until = wallMs((world.task('alpha', first)?.task.body.createdAt ?? 0) + 60_000);
  world.command('alpha', { type: 'pause', until });
  const second = submitted(world, world.submit('alpha'));
  world.runFor(55_000);
  expect(world.task('alpha', second)?.stalled).toMatchObject({ declined: [{ why: { code: 'paused' }, until }] });
  expect(workerOf(world, second, 15_000)).toBe('alpha');
});

import { expect, it } from 'vitest';
import { newestWorkOf } from '../../../../src/peer/core/tasks/saved-work.ts';
import type { Checkpoint } from '../../../../src/protocol/checkpoint.ts';
import { type BlobId, type TaskId, wallMs } from '../../../../src/protocol/values/ids.ts';
import { someCommit as commit } from '../../../sim/pc/script.ts';
import { peerIdOf, World } from '../../../sim/world.ts';
import { five, others, submitted, untilPhase, workerOf } from '../support.ts';

const checkpointOf = (number: number): Checkpoint => ({
  blob: `${number}`.repeat(64) as BlobId,
  bytes: 1,
  base: commit,
  commit,
  attempt: 1,
  number,
  finished: false,
  session: null,
  at: wallMs(number),
});
const last = checkpointOf(2);
const minute = 60_000;

/** The agent works for ever. After a stop, its PC needs `savingMs` to pack the files. */
function startWork(hasCheckpoint: boolean, savingMs = 5) {
  const world = new World(five.slice(0, 3), {
    agent: () => (hasCheckpoint ? [[100, { type: 'checkpoint', checkpoint: checkpointOf(1) }]] : []),
    stop: ({ attempt }) => [
      [savingMs, { type: 'checkpoint', checkpoint: { ...last, attempt } }],
      [5, { type: 'stopped' }],
    ],
  });
  world.runFor(100);
  const task = submitted(world, world.submit('alpha'));
  const worker = workerOf(world, task);
  world.runFor(5_000);
  const cancel = (): void => {
    world.command(worker, { type: 'cancel', task, reason: 'enough' });
    untilPhase(world, task, 'cancelled');
  };
  return { world, task, worker, cancel };
}

const shownBlobOf = (world: World, name: string, task: TaskId) =>
  newestWorkOf(world.task(name, task) ?? expect.unreachable())?.checkpoint.blob;

it.each([
  ['a first checkpoint', false, 5],
  ['a newer checkpoint', true, 5],
  ['a checkpoint that takes a minute', false, minute],
])('%s after a cancel is the work of the task on every PC, for 14 days', (_, hasCheckpoint, savingMs) => {
  const { world, task, cancel } = startWork(hasCheckpoint, savingMs);
  cancel();
  world.runFor(1_000);
  expect(world.stopped).toMatchObject([{ reason: 'cancelled' }]);
  world.runFor(10 * minute);
  for (const name of world.names)
    expect([shownBlobOf(world, name, task), world.hasCheckpoint(name, task, last.blob)]).toEqual([last.blob, true]);
  expect(world.started).toHaveLength(1);
  world.leap(15 * 24 * 60 * minute);
  world.runFor(10 * minute);
  expect(world.names.filter((name) => world.hasCheckpoint(name, task, last.blob))).toEqual([]);
});

it('a PC that was off during the cancel learns of that work', () => {
  const { world, task, worker, cancel } = startWork(true);
  const [absent = ''] = others(world, worker);
  world.kill(absent);
  world.runFor(minute);
  cancel();
  world.runFor(minute);
  world.start(absent);
  world.runFor(minute);
  expect(shownBlobOf(world, absent, task)).toBe(last.blob);
});

it('a PC that wakes after the cancel does not replace the work of the next attempt', () => {
  const { world, task, worker } = startWork(false);
  const [other = ''] = others(world, worker);
  world.sleep(worker);
  world.until('another PC works', () => world.started.length === 2, 5 * minute);
  world.command(other, { type: 'cancel', task, reason: 'enough' });
  world.runFor(minute);
  world.wake(worker);
  world.runFor(minute);
  expect(world.stopped.map(({ peer }) => peer)).toContain(worker);
  for (const name of world.names)
    expect(newestWorkOf(world.task(name, task) ?? expect.unreachable())?.checkpoint.attempt).toBe(2);
});

it.each(['before', 'after'])(
  "a displaced worker's offer that arrives %s the cancel does not replace the work of the next attempt",
  (when) => {
    const { world, task, worker } = startWork(true);
    world.sleep(worker);
    world.until('another PC works', () => world.started.length === 2, 5 * minute);
    const bystander = others(world, worker).find((name) => name !== world.started[1]?.peer) ?? '';
    const from = peerIdOf(worker);
    const receiveOffer = (): void => {
      const { task: record, state } = world.task(bystander, task) ?? expect.unreachable();
      const offer = {
        key: record.body.key,
        round: record.body.round,
        replaces: state.checkpoint?.blob ?? null,
        saved: { task, checkpoint: checkpointOf(3), holders: [from] },
        notes: [],
        // A displaced worker dates its offer ahead.
        asOf: wallMs(world.wallMs(bystander) + 15_000),
      };
      world.input(bystander, { type: 'message', from, message: { type: 'salvaged', ...offer } });
    };
    if (when === 'before') receiveOffer();
    world.command(bystander, { type: 'cancel', task, reason: 'enough' });
    world.runFor(minute);
    if (when === 'after') receiveOffer();
    expect(newestWorkOf(world.task(bystander, task) ?? expect.unreachable())?.checkpoint.attempt).toBe(2);
  },
);

it('a retry continues the checkpoint from after the cancel, and keeps it for longer than 14 days', () => {
  const { world, task, worker, cancel } = startWork(true);
  cancel();
  world.runFor(1_000);
  const [other = ''] = others(world, worker);
  const next = submitted(world, world.retry(other, task));
  world.until('the retry works', () => world.started.length === 2);
  expect(world.started[1]?.job).toMatchObject({ task: { id: next }, saved: { task, checkpoint: last } });
  world.leap(15 * 24 * 60 * minute);
  world.runFor(10 * minute);
  expect(world.hasCheckpoint(worker, task, last.blob)).toBe(true);
});

it('a PC that wakes after the cancel keeps its work if the next attempt has saved nothing', () => {
  const world = new World(five.slice(0, 3), {
    agent: () => [],
    stop: ({ attempt }) =>
      attempt === 1
        ? [
            [5, { type: 'checkpoint', checkpoint: last }],
            [5, { type: 'stopped' }],
          ]
        : [[5, { type: 'stopped' }]],
  });
  world.runFor(100);
  const task = submitted(world, world.submit('alpha'));
  const worker = workerOf(world, task);
  world.runFor(5_000);
  world.sleep(worker);
  world.until('another PC works', () => world.started.length === 2, 5 * minute);
  world.command(others(world, worker)[0] ?? '', { type: 'cancel', task, reason: 'enough' });
  world.runFor(minute);
  world.wake(worker);
  world.runFor(minute);
  for (const name of world.names) expect(shownBlobOf(world, name, task)).toBe(last.blob);
});

it('a cancel keeps the checkpoint of a run that was already stopping for another reason', () => {
  const { world, task, worker, cancel } = startWork(true, 3_000);
  world.command(worker, { type: 'take', task, by: 'laptop' });
  world.until('the agent stops', () => world.stopped.length === 1);
  cancel();
  world.runFor(minute);
  for (const name of world.names) expect(shownBlobOf(world, name, task)).toBe(last.blob);
});

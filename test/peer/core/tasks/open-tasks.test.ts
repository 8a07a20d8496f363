import { describe, expect, it } from 'vitest';
import { signTask, type Task } from '../../../../src/protocol/record.ts';
import type { Draft } from '../../../../src/protocol/task/draft.ts';
import { wallMs } from '../../../../src/protocol/values/ids.ts';
import { promptKey } from '../../../../src/protocol/values/task-key.ts';
import { draftOf } from '../../../sim/pc/script.ts';
import { peerIdOf, World } from '../../../sim/world.ts';
import { five, submitted, untilPhase } from '../support.ts';

const specs = five.map((spec) => ({ ...spec, openTasks: 3 }));
/** No peer can do such a task, so it stays open. */
const waiting: Partial<Draft> = { requires: { specialties: ['juggling'], explicit: true, reason: 'asked for' } };
const refusal = {
  type: 'refused',
  reason:
    '3 tasks that were submitted on alpha are still open, which is the limit: wait until some have ended, or end some with `peer cancel`',
  full: true,
};

function meshOf(): World {
  const world = new World(specs);
  world.runFor(100);
  return world;
}

describe('a PC with as many open tasks as it may have', () => {
  it('refuses the next one, also of a burst, and takes it once another has ended', () => {
    const world = meshOf();
    const burst = Array.from({ length: 5 }, () => world.submit('alpha', waiting)).map((key) => world.reply(key));
    expect(burst.map(({ type }) => type).toSorted()).toEqual(['refused', 'refused', ...Array(3).fill('submitted')]);
    expect(burst).toContainEqual(refusal);
    const [task] = burst.flatMap((reply) => (reply.type === 'submitted' ? [reply.task] : []));
    if (task === undefined) throw new Error('nothing was submitted');
    expect(world.reply(world.command('alpha', { type: 'cancel', task, reason: 'enough' })).type).toBe('cancelled');
    untilPhase(world, task, 'cancelled');
    submitted(world, world.submit('alpha', waiting));
    expect(world.reply(world.submit('alpha', waiting))).toEqual(refusal);
  });

  it('still says which task a known key has, and does not hold up the others', () => {
    const world = meshOf();
    const key = promptKey('known');
    const task = submitted(world, world.submit('alpha', { ...waiting, key }));
    for (let more = 2; more > 0; more -= 1) submitted(world, world.submit('alpha', waiting));
    expect(world.reply(world.submit('alpha', { ...waiting, key }))).toEqual({ type: 'existing', task, ended: false });
    submitted(world, world.submit('beta', waiting));
  });
});

it('a peer stores twice as many open tasks of another PC, and no more', () => {
  const world = meshOf();
  const submitter = peerIdOf('mallory');
  const forged = (number: number): Task =>
    signTask(
      {
        ...draftOf({ ...waiting, key: promptKey(`forged ${number}`) }),
        format: 1,
        round: 1,
        submitter,
        nonce: `${number}`.padStart(16, '0'),
        createdAt: wallMs(world.wallMs('alpha')),
        electorate: [peerIdOf('beta')],
      },
      () => new Uint8Array(64),
    );
  for (let number = 0; number < 10; number += 1)
    world.input('alpha', { type: 'gossip', from: submitter, gossip: { type: 'task', task: forged(number) } });
  expect(world.tasks('alpha')).toHaveLength(6);
  submitted(world, world.submit('alpha'));
});

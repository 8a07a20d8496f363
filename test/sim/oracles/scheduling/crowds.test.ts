import { expect, it } from 'vitest';
import { signTask, type Task } from '../../../../src/protocol/record.ts';
import { endAttempt } from '../../../../src/protocol/state.ts';
import { wallMs } from '../../../../src/protocol/values/ids.ts';
import type { Observation } from '../../observers/observation.ts';
import { assignedTo, found, task } from '../histories.ts';

/** Tasks that alpha has submitted. */
const tasks = Array.from(
  { length: 5 },
  (_, index): Task => signTask({ ...task.body, nonce: `${index}`.repeat(16) }, () => new Uint8Array(64)),
);
const started = (peer: string): Observation => ({
  at: 0,
  peer,
  type: 'peer',
  change: 'started',
  leases: 0,
  openTasks: 2,
});
const stores = (peer: string, count: number): readonly Observation[] =>
  tasks.slice(0, count).map((one) => ({ at: 1, peer, type: 'record', task: one }));
const failed = endAttempt(assignedTo('beta'), { type: 'failed', reason: 'no way', final: true }, wallMs(9));

it('I20 (few open tasks) is violated if a PC submits more than it may have open', () => {
  expect(found(started('alpha'), ...stores('alpha', 2))).toEqual([]);
  expect(found(started('alpha'), ...stores('alpha', 3))).toEqual(['I20']);
});

it('I20 (few open tasks) counts only those that have not ended', () => {
  const [first] = stores('alpha', 1);
  if (first?.type !== 'record') throw new Error('there is no record');
  const ends: Observation = { at: 2, peer: 'alpha', type: 'told-end', task: first.task.id, state: failed };
  const [, ...others] = stores('alpha', 3);
  expect(found(started('alpha'), first, ends, ...others)).toEqual([]);
});

it('I20 (few open tasks) lets other PCs store twice as many, since they may hear later of an end', () => {
  expect(found(started('beta'), ...stores('beta', 4))).toEqual([]);
  expect(found(started('beta'), ...stores('beta', 5))).toEqual(['I20']);
});

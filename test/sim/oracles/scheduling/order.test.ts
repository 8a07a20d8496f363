import { expect, it } from 'vitest';
import { signTask, type Task } from '../../../../src/protocol/record.ts';
import type { CommandId } from '../../../../src/protocol/values/ids.ts';
import type { Observation } from '../../observers/observation.ts';
import { foundInPeace, names, recorded, starts, task } from '../histories.ts';

const later = (priority: 'normal' | 'high', specialties: string[] = []): Task =>
  signTask(
    { ...task.body, priority, requires: { ...task.body.requires, specialties }, nonce: 'fedcba9876543210' },
    () => new Uint8Array(64),
  );

const submitted = (of: Task, at: number): Observation => ({
  at,
  peer: 'alpha',
  type: 'replied',
  id: 'command-1' as CommandId,
  reply: { type: 'submitted', task: of.id },
});

function begins(of: Task, at: number): Observation {
  const start = starts('alpha', 1);
  return start.type === 'agent-started' ? { ...start, at, job: { ...start.job, task: of } } : start;
}

/** All PCs are busy when the two tasks come. */
const found = (other: Task, ...order: readonly Observation[]): readonly string[] =>
  foundInPeace(
    ...names.map(
      (peer): Observation => ({ at: 0, peer, type: 'peer', change: 'started', leases: 0, specialties: ['backend'] }),
    ),
    ...[recorded(task), recorded(other), submitted(task, 1_000), submitted(other, 9_000), ...order],
  );

it('I19 (starts in order) is violated if a task starts long after one that was submitted later', () => {
  const other = later('normal');
  expect(found(other, begins(other, 10_000), begins(task, 30_000))).toContain('I19');
  expect(found(other, begins(other, 10_000), begins(task, 11_000))).not.toContain('I19');
  expect(found(other, begins(task, 10_000), begins(other, 30_000))).not.toContain('I19');
});

it('I19 (starts in order) lets a task of a higher priority start first', () => {
  const other = later('high');
  expect(found(other, begins(other, 10_000), begins(task, 30_000))).not.toContain('I19');
});

it('I19 (starts in order) is violated if a task of a higher priority, or of the own specialty, has to wait', () => {
  for (const other of [later('high'), later('normal', ['backend'])]) {
    expect(found(other, begins(task, 20_000), begins(other, 40_000))).toContain('I19');
    expect(found(other, begins(other, 20_000), begins(task, 40_000))).not.toContain('I19');
  }
});

import { expect, it } from 'vitest';
import type { CommandId } from '../../../../src/protocol/values/ids.ts';
import type { Observation } from '../../observers/observation.ts';
import { foundInPeace, names, recorded, starts, task, taskOf } from '../histories.ts';

const up = names.map((peer): Observation => ({ at: 0, peer, type: 'peer', change: 'started', leases: 0 }));
const submitted = (of = task): Observation => ({
  at: 1_000,
  peer: 'alpha',
  type: 'replied',
  id: 'command-1' as CommandId,
  reply: { type: 'submitted', task: of.id },
});
const startsAt = (at: number, peer = 'alpha'): Observation => ({ ...starts(peer, 1), at });

it('I18 (prompt starts) is violated by a task that waits for as long as a lease although a PC is free', () => {
  expect(foundInPeace(...up, recorded(), submitted(), startsAt(5_500))).toContain('I18');
  expect(foundInPeace(...up, recorded(), submitted(), startsAt(4_500))).not.toContain('I18');
});

it('I18 (prompt starts) does not count the time in which no PC is free', () => {
  const other = taskOf(['beta']);
  const busy = names.map((peer): Observation => ({ ...startsAt(500, peer), ...jobOf(other) }));
  const free = (at: number): Observation => ({
    at,
    peer: 'beta',
    type: 'agent-ended',
    run: 'x/1' as never,
    how: 'done',
  });
  expect(foundInPeace(...up, recorded(), ...busy, submitted(), free(60_000), startsAt(62_000))).not.toContain('I18');
  expect(foundInPeace(...up, recorded(), ...busy, submitted(), free(60_000), startsAt(66_000))).toContain('I18');
});

function jobOf(other: typeof task): object {
  const start = startsAt(0);
  return start.type === 'agent-started' ? { job: { ...start.job, task: other } } : {};
}

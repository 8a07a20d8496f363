import { describe, expect, it } from 'vitest';
import type { Job } from '../../../../src/protocol/agent.ts';
import { startPublishing } from '../../../../src/protocol/state.ts';
import { runIdOf } from '../../../../src/protocol/values/ids.ts';
import type { Observation, ObservationOf } from '../../observers/observation.ts';
import {
  accepts,
  assignedTo,
  found,
  majorityAccepts,
  publication,
  recorded,
  starts,
  task,
  versionOf,
} from '../histories.ts';
import { WithinCapacity } from './attempts.ts';

describe('I6 (a majority of the electors assigns each attempt)', () => {
  it('is violated by an attempt that no majority has assigned', () => {
    const value = assignedTo('gamma');
    expect(found(recorded(), ...majorityAccepts(versionOf(1, 1), value), starts('gamma', 1))).toEqual([]);
    expect(found(recorded(), accepts('alpha', versionOf(1, 1), value), starts('gamma', 1))).toEqual(['I6']);
    expect(found(recorded(), ...majorityAccepts(versionOf(1, 1), value), starts('beta', 1))).toEqual(['I6']);
  });

  it('is violated by a publish grant that no majority knows', () => {
    const assigned = assignedTo('gamma');
    const publishing = startPublishing(assigned, publication);
    const run = runIdOf(task.id, 1);
    const grant: Observation = { at: 0, peer: 'gamma', type: 'granted', run, step: 'push', untilMs: 100 };
    expect(found(recorded(), ...majorityAccepts(versionOf(1, 1), publishing), grant)).toEqual([]);
    expect(found(recorded(), ...majorityAccepts(versionOf(1, 1), assigned), grant)).toEqual(['I6']);
  });

  it('is violated by an attempt that is started twice', () => {
    const value = assignedTo('gamma');
    const history = [...majorityAccepts(versionOf(1, 1), value), starts('gamma', 1), starts('gamma', 1)];
    expect(found(recorded(), ...history)).toEqual(['I6']);
  });
});

describe('I7 (no peer exceeds its capacity)', () => {
  it('is violated by a peer that runs more attempts than its capacity', () => {
    const value = assignedTo('gamma');
    const history = majorityAccepts(versionOf(1, 1), value);
    expect(found(recorded(), ...history, starts('gamma', 1, 2, 2))).toEqual([]);
    expect(found(recorded(), ...history, starts('gamma', 1, 2, 1))).toEqual(['I7']);
  });

  it('allows one recheck or conflict without an agent in the extra slot', () => {
    const violationsOf = (why: 'recheck' | 'conflict' | 'checks', fields: Partial<Job>, used = 1, available = 1) => {
      const start = starts('gamma', 1) as ObservationOf<'agent-started'>;
      const source = { type: 'pull' as const, number: 1, url: 'u', branch: 'b', why, threads: [] };
      const task = { ...start.job.task, body: { ...start.job.task.body, source } };
      const job: Job = { ...start.job, task, isInExtraSlot: true, ...fields };
      const texts: string[] = [];
      new WithinCapacity(({ text }) => texts.push(text)).see({ ...start, job, extraSlots: { used, available } });
      return texts.length;
    };
    const unfunded = { isUnfunded: true, spendableUsd: 0 } as const;
    expect([violationsOf('recheck', {}), violationsOf('conflict', unfunded)]).toEqual([0, 0]);
    expect([violationsOf('recheck', {}, 2), violationsOf('recheck', {}, 1, 0)]).toEqual([1, 1]);
    expect([violationsOf('conflict', { agent: 'codex' }), violationsOf('checks', unfunded)]).toEqual([1, 1]);
  });
});

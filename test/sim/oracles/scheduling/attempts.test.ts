import { describe, expect, it } from 'vitest';
import { startPublishing } from '../../../../src/protocol/state.ts';
import { runIdOf } from '../../../../src/protocol/values/ids.ts';
import type { Observation } from '../../observers/observation.ts';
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
});

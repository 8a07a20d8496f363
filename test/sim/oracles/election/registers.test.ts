import { describe, expect, it } from 'vitest';
import {
  enterGeneration,
  initialState,
  seal,
  startPublishing,
  type TaskState,
} from '../../../../src/protocol/state.ts';
import type { Observation } from '../../observers/observation.ts';
import {
  accepts,
  assignedTo,
  forked,
  found,
  generation,
  majorityAccepts,
  names,
  publication,
  recorded,
  task,
  taskOf,
  versionOf,
} from '../histories.ts';

describe('I1 (one leader at a time)', () => {
  const leads = (leaders: readonly string[]): Observation => ({
    at: 5,
    peer: 'alpha',
    type: 'leads',
    task: task.id,
    leaders,
  });

  it('is violated by two leaders at once', () => {
    expect(found(recorded(), leads(['alpha']), leads(['beta']))).toEqual([]);
    expect(found(recorded(), leads(['alpha', 'beta']))).toEqual(['I1']);
  });

  it('holds for an electorate of two', () => {
    const two = taskOf(['alpha', 'beta']);
    const leaders: Observation = { at: 5, peer: 'alpha', type: 'leads', task: two.id, leaders: ['alpha', 'beta'] };
    expect(found(recorded(two), leaders)).toEqual(['I1']);
  });

  describe('after a forced generation', () => {
    const assigned = assignedTo('alpha');
    const initial = enterGeneration(assigned, generation(['beta', 'gamma'], { forced: true }));
    const campaigns = (peer: string, round: number) => accepts(peer, versionOf(round, 0, peer), initial, { initial });
    const takeover = [recorded(), ...majorityAccepts(versionOf(1, 0), assigned), campaigns('beta', 1)];

    it('holds if that generation has begun with all that was committed', () => {
      expect(found(...takeover, campaigns('gamma', 2), leads(['beta', 'gamma']))).toEqual(['I1']);
    });

    it('is not guaranteed if that generation lacks a committed state', () => {
      expect(found(recorded(), ...forked(), leads(['alpha', 'beta']))).toEqual([]);
    });

    it('is not guaranteed once the former electors renew a lease', () => {
      expect(found(...takeover, leads(['alpha', 'beta']))).toEqual([]);
    });

    it('is not guaranteed once the former electors commit again', () => {
      const later = majorityAccepts(versionOf(1, 1), { ...assigned, priority: 'high' });
      expect(found(...takeover, ...later, campaigns('gamma', 2), leads(['beta', 'gamma']))).toEqual([]);
    });
  });
});

describe('I2 (committed versions only grow)', () => {
  const assigned = assignedTo('alpha');
  const publishing = startPublishing(assigned, publication);

  it('is violated if a peer tells others an older value for a version', () => {
    const version = versionOf(1, 1);
    const history = majorityAccepts(version, publishing);
    const says = (state: TaskState): Observation => ({
      at: 2,
      peer: 'gamma',
      type: 'said',
      task: task.id,
      version,
      state,
    });
    expect(found(recorded(), ...history, says(publishing))).toEqual([]);
    expect(found(recorded(), ...history, says(assigned))).toEqual(['I2']);
  });

  it('holds if a leader starts with the last value, resends or renews', () => {
    const history = [
      ...majorityAccepts(versionOf(1, 0), initialState),
      ...majorityAccepts(versionOf(1, 1), assigned),
      ...majorityAccepts(versionOf(1, 2), assigned, { valueVersion: versionOf(1, 1) }),
      ...majorityAccepts(versionOf(2, 0, 'beta'), assigned),
      ...majorityAccepts(versionOf(2, 1, 'beta'), publishing),
    ];
    expect(found(recorded(), ...history)).toEqual([]);
  });

  it('is violated by an elector whose version decreases', () => {
    const history = [accepts('alpha', versionOf(2, 0), initialState), accepts('alpha', versionOf(1, 3), initialState)];
    expect(found(recorded(), ...history)).toEqual(['I2']);
  });

  it('is violated by one version with two values', () => {
    const history = [accepts('alpha', versionOf(1, 1), assigned), accepts('beta', versionOf(1, 1), publishing)];
    expect(found(recorded(), ...history)).toContain('I2');
  });

  it('is violated by a leader that starts with an older value than the committed one', () => {
    const history = [
      ...majorityAccepts(versionOf(1, 0), initialState),
      ...majorityAccepts(versionOf(1, 1), assigned),
      accepts('gamma', versionOf(2, 0, 'gamma'), initialState),
    ];
    expect(found(recorded(), ...history)).toEqual(['I2']);
  });

  it('is violated by a write that starts from an older value', () => {
    const history = [
      ...majorityAccepts(versionOf(1, 1), publishing),
      ...majorityAccepts(versionOf(1, 2), assignedTo('alpha')),
    ];
    expect(found(recorded(), ...history)).toEqual(['I2']);
  });

  it('is violated by a generation that is installed before its seal is committed', () => {
    const next = generation(names);
    const sealed = seal(assigned, next);
    const initial = enterGeneration(assigned, next);
    const written = [accepts('alpha', versionOf(1, 1), sealed)];
    const installed = accepts('gamma', versionOf(1, 0, 'gamma'), initial, { initial });
    expect(found(recorded(), ...written, installed)).toEqual(['I2']);
    expect(found(recorded(), ...majorityAccepts(versionOf(1, 1), sealed), installed)).toEqual([]);
  });
});

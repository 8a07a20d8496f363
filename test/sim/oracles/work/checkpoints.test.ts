import { describe, expect, it } from 'vitest';
import type { Checkpoint } from '../../../../src/protocol/checkpoint.ts';
import { signTask } from '../../../../src/protocol/record.ts';
import { endAttempt, initialState, recordCheckpoint, type TaskState } from '../../../../src/protocol/state.ts';
import { type BlobId, runIdOf, wallMs } from '../../../../src/protocol/values/ids.ts';
import type { Observation, ObservationOf } from '../../observers/observation.ts';
import { assignedTo, commits, found, majorityAccepts, recorded, starts, task, versionOf } from '../histories.ts';

describe('I10 (an attempt continues from the newest checkpoint)', () => {
  const saved = (number: number): Checkpoint => ({
    blob: `${number}`.repeat(64) as BlobId,
    bytes: 1,
    base: commits[0],
    commit: commits[1],
    attempt: 1,
    number,
    finished: false,
    session: null,
    at: wallMs(5),
  });
  const kept = (peer: string, number: number): Observation => ({
    at: 4,
    peer,
    type: 'checkpoint-kept',
    task: task.id,
    blob: saved(number).blob,
  });
  const lapsed = (state: TaskState): TaskState => endAttempt(state, { type: 'lapsed', reason: 'gone' }, wallMs(6));
  const first = assignedTo('gamma');
  const once = recordCheckpoint(first, saved(1));
  const twice = recordCheckpoint(once, saved(2));
  const states = [first, once, twice, assignedTo('beta', lapsed(twice))];
  const history = (...copies: readonly Observation[]): readonly Observation[] => [
    recorded(),
    ...copies,
    ...states.flatMap((state, index) => majorityAccepts(versionOf(1, index + 1), state)),
  ];
  const copies = [1, 2].flatMap((number) => [kept('alpha', number), kept('gamma', number)]);

  it('holds if an attempt continues from the newest checkpoint', () => {
    expect(found(...history(...copies), starts('beta', 2, 1, 1, saved(2)))).toEqual([]);
  });

  it('is violated by an attempt that continues from an older one, or from none', () => {
    expect(found(...history(...copies), starts('beta', 2, 1, 1, saved(1)))).toEqual(['I10']);
    expect(found(...history(...copies), starts('beta', 2))).toEqual(['I10']);
  });

  it('is violated by an attempt that continues from a checkpoint that no majority ever had', () => {
    expect(found(...history(kept('gamma', 2)), starts('beta', 2, 1, 1, saved(2)))).toEqual(['I10']);
  });

  it('lets a retry continue the checkpoint that only the worker of a cancelled task has, if it has offered it', () => {
    const savedWork = { task: task.id, checkpoint: saved(2), holders: [] };
    const retry = signTask({ ...task.body, round: 2, savedWork }, () => new Uint8Array(64));
    const start = starts('gamma', 1) as ObservationOf<'agent-started'>;
    const job = { ...start.job, run: runIdOf(retry.id, 1), task: retry, saved: savedWork };
    const offered = (state: TaskState): Observation => ({
      at: 7,
      peer: 'gamma',
      type: 'salvage-kept',
      task: task.id,
      state,
      salvaged: { replaces: null, saved: savedWork, notes: [], asOf: wallMs(9) },
    });
    const assigned = [recorded(retry), ...majorityAccepts(versionOf(1, 1), first, { of: retry.id })];
    const retried = (...offers: readonly Observation[]): readonly string[] =>
      found(recorded(), kept('gamma', 2), ...offers, ...assigned, { ...start, job });
    const cancelled: TaskState = { ...first, phase: { name: 'cancelled', reason: 'enough', duplicateOf: null } };
    expect(retried(offered(cancelled))).toEqual([]);
    expect(retried(offered(first))).toEqual(['I10']);
    expect(retried()).toEqual(['I10']);
  });

  it('is violated by salvaged work that the task has already gone on from, but not by the work of another history', () => {
    const offered = (checkpoint: Checkpoint): Observation => ({
      at: 7,
      peer: 'alpha',
      type: 'salvage-kept',
      task: task.id,
      state: twice,
      salvaged: {
        replaces: saved(2).blob,
        saved: { task: task.id, checkpoint, holders: [] },
        notes: [],
        asOf: wallMs(9),
      },
    });
    expect(found(recorded(), offered(saved(1)))).toEqual(['I10']);
    expect(found(recorded(), offered({ ...saved(3), at: wallMs(6) }))).toEqual([]);
  });

  it('is violated by an attempt that starts after too many lapses', () => {
    const afterLapses = (lapses: number): TaskState => {
      const before = Array.from({ length: lapses }).reduce<TaskState>(
        (state) => ({ ...lapsed(assignedTo('gamma', state)), lapses: 0 }),
        initialState,
      );
      return assignedTo('beta', before);
    };
    const begins = (lapses: number): readonly string[] =>
      found(recorded(), ...majorityAccepts(versionOf(1, 1), afterLapses(lapses)), starts('beta', lapses + 1));
    expect(begins(4)).toEqual([]);
    expect(begins(5)).toEqual(['I10']);
  });

  it('does not cover a register that loses a checkpoint, or resets its lapses without one, since I2 does', () => {
    const accepted = (...values: readonly TaskState[]): readonly Observation[] => [
      recorded(),
      ...values.flatMap((value, index) => majorityAccepts(versionOf(1, index + 1), value)),
    ];
    expect(found(...accepted(once, twice))).toEqual([]);
    expect(found(...accepted(twice, once))).toEqual(['I2']);
    expect(found(...accepted(once, first))).toEqual(['I2']);
    expect(found(...accepted(lapsed(first), { ...lapsed(first), lapses: 0 }))).toEqual(['I2']);
  });
});

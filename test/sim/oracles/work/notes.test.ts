import { describe, expect, it } from 'vitest';
import type { Note } from '../../../../src/protocol/values/attempt/notes.ts';
import { type CommandId, runIdOf, wallMs } from '../../../../src/protocol/values/ids.ts';
import type { Observation } from '../../observers/observation.ts';
import {
  assignedTo,
  commits,
  doneWith,
  found,
  majorityAccepts,
  recorded,
  starts,
  task,
  versionOf,
} from '../histories.ts';

const note: Note = { key: 'one', by: 'ann', at: wallMs(1), text: 'Take the left one.' };
const said: readonly Observation[] = [
  { at: 11, peer: 'beta', type: 'asked', id: 'c', command: { type: 'note', task: task.id, note } },
  { at: 12, peer: 'beta', type: 'replied', id: 'c' as CommandId, reply: { type: 'noted' } },
];
const run = runIdOf(task.id, 1);
const told: Observation = { at: 11, peer: 'alpha', type: 'agent-told', run, note };
const hears: Observation = {
  at: 11,
  peer: 'alpha',
  type: 'told',
  run,
  report: { type: 'heard', keys: [note.key] },
  wallMs: 5,
  day: 0,
  dailyUsd: null,
};
const ends: Observation = { at: 20, peer: 'beta', type: 'told-end', task: task.id, state: doneWith(commits[0]) };

describe('I17 (accepted notes are heard)', () => {
  const begun = [recorded(), ...majorityAccepts(versionOf(1, 1), assignedTo('alpha')), starts('alpha', 1)];

  it('is violated by a result whose agent has not heard an accepted note', () => {
    expect(found(...begun, told, hears, ...said, ends)).toEqual([]);
    expect(found(...begun, told, ...said, ends)).toEqual(['I17']);
    expect(found(...begun, told, ends, ...said)).toEqual(['I17']);
  });

  it('is violated by an agent that is told twice', () => {
    expect(found(...begun, told, told)).toEqual(['I17']);
  });
});

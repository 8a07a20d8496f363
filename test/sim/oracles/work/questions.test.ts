import { describe, expect, it } from 'vitest';
import { signTask, type Task } from '../../../../src/protocol/record.ts';
import { endAttempt } from '../../../../src/protocol/state.ts';
import { type CommandId, runIdOf, wallMs } from '../../../../src/protocol/values/ids.ts';
import type { Observation } from '../../observers/observation.ts';
import { assignedTo, found, recorded, task } from '../histories.ts';

const question = 'Which client?';
const failure = { type: 'failed', reason: 'it asks', final: true } as const;
const asks: Observation = {
  at: 5,
  peer: 'alpha',
  type: 'told',
  run: runIdOf(task.id, 1),
  report: { ...failure, costUsd: null, question },
  wallMs: 5,
  day: 0,
  dailyUsd: null,
};
const ends = (shown?: string): Observation => {
  const outcome = { ...failure, ...(shown !== undefined && { question: shown }) };
  return {
    at: 6,
    peer: 'beta',
    type: 'told-end',
    task: task.id,
    state: endAttempt(assignedTo('alpha'), outcome, wallMs(6)),
  };
};

const next = (round: number, answer: string): Task =>
  signTask({ ...task.body, round, answers: [{ question, answer }] }, () => new Uint8Array(64));
const answered = (answer: string, by: Task): readonly Observation[] => [
  {
    at: 7,
    peer: 'beta',
    type: 'asked',
    id: answer,
    command: { type: 'retry', task: task.id, draft: next(2, answer).body, isAnswer: true },
  },
  recorded(by),
  { at: 8, peer: 'beta', type: 'replied', id: answer as CommandId, reply: { type: 'submitted', task: by.id } },
];

describe("I16 (an agent's question is shown and gets one answer)", () => {
  it('is violated by a task that ends without the question of its agent', () => {
    expect(found(recorded(), asks, ends(question))).toEqual([]);
    expect(found(recorded(), asks, ends())).toEqual(['I16']);
  });

  it('is violated by an accepted answer that is not in the record', () => {
    const asked = [recorded(), asks, ends(question)];
    expect(found(...asked, ...answered('new', next(2, 'new')))).toEqual([]);
    expect(found(...asked, ...answered('new', next(2, 'old')))).toEqual(['I16']);
  });

  it('compares the answer with the question on that PC, because the copies of a task may end with different ones', () => {
    const elsewhere = { ...ends('Which server?'), peer: 'alpha' };
    expect(found(recorded(), ends(question), elsewhere, ...answered('new', next(2, 'new')))).not.toContain('I16');
  });

  it('is violated by a second answer that starts another round', () => {
    const asked = [recorded(), asks, ends(question), ...answered('new', next(2, 'new'))];
    expect(found(...asked, ...answered('old', next(2, 'old')))).toEqual([]);
    expect(found(...asked, ...answered('old', next(3, 'old')))).toEqual(['I16']);
  });
});

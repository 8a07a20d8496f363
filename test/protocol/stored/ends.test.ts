import { describe, expect, it } from 'vitest';
import { initialState, type Outcome, type TaskState, type TerminalPhase } from '../../../src/protocol/state.ts';
import { decodeEnd, endOf, type TaskEnd } from '../../../src/protocol/stored/ends.ts';
import { type PeerId, type TaskId, wallMs } from '../../../src/protocol/values/ids.ts';
import { Limits } from '../../../src/protocol/values/limits.ts';

const failed = (reason: string, question?: string): TerminalPhase => ({ name: 'failed', reason, question });
const cancelled = (reason: string, duplicateOf: TaskId | null = null): TerminalPhase => ({
  name: 'cancelled',
  reason,
  duplicateOf,
});

function stateWith(phase: TaskState['phase'], planLength?: number): TaskState {
  const outcome: Outcome = { type: 'failed', reason: '', final: true, planLength };
  const at = wallMs(1);
  const attempt = {
    number: 1,
    worker: 'a' as PeerId,
    startedAt: at,
    endedAt: at,
    outcome,
    costUsd: 0,
    checkpoints: [],
  };
  return { ...initialState, phase, attempts: [attempt], endedAt: at };
}

/** The sentences are those that released versions have stored. They are repeated here, so that an edit fails. */
const storedForms: readonly (readonly [TaskEnd['type'], isResumable: boolean, TerminalPhase, planLength?: number])[] = [
  ['question', true, failed('the agent asks: Which?', 'Which?')],
  ['plan', true, failed('the agent has a plan', 'Do you approve my plan?'), 120],
  ['failure', true, failed('the agent changed nothing; it said: its request was deleted')],
  ['cancel', false, cancelled('stopped by anna on GitHub')],
  ['duplicate', false, cancelled('duplicate of task 12345678', '12345678' as TaskId)],
  ['takeover', true, failed('a person continues the work on laptop')],
  ['takeover', false, cancelled('a person continues the work on laptop')],
  ['withdrawal', true, failed('its request was deleted')],
  ['withdrawal', false, cancelled('its request was deleted')],
  ['request-edited', false, cancelled('a request in it was edited')],
  ['pull-ended', true, failed('its pull request was merged or closed')],
  ['order-recorded', false, cancelled('its parts are issues of their own')],
  ['parent-stopped', false, cancelled('its parent issue is stopped')],
  ['plan-skipped', false, cancelled('an older PC started it without a plan')],
];

describe('the end of a task', () => {
  it.for(storedForms)('is %s (resumable: %s), also in its tombstone', ([type, isResumable, phase, planLength]) => {
    expect(endOf(stateWith(phase, planLength))).toMatchObject({ type, isResumable });
    const reason = phase.name === 'done' ? '' : phase.reason.slice(0, Limits.tombstoneText);
    expect(decodeEnd({ ...phase, reason } as TerminalPhase)).toMatchObject({ type, isResumable });
  });

  it('is a question if the agent has only used the words of a plan’s question', () => {
    expect(endOf(stateWith(failed('the agent asks', 'Do you approve my plan?')))?.type).toBe('question');
  });

  it('is a failure if only a newer version knows it, and null while the task goes on', () => {
    expect(endOf(stateWith({ name: 'newer' }))?.type).toBe('failure');
    expect(endOf({ ...stateWith({ name: 'newer' }), endedAt: null })).toBeNull();
    expect(endOf(initialState)).toBeNull();
  });
});

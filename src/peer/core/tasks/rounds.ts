import type { RetentionStatus } from '../../../protocol/agent.ts';
import type { Task } from '../../../protocol/record.ts';
import { endTimeOf, type TaskState, type TerminalPhase, terminalPhaseOf } from '../../../protocol/state.ts';
import type { TaskId, WallMs } from '../../../protocol/values/ids.ts';

/** One round of a task key. The task may be pruned. */
export interface Round {
  readonly task: TaskId;
  readonly round: number;
  /** Null if the task has not ended. */
  readonly end: TerminalPhase | null;
  /** Null if the task has not ended. */
  readonly endedAt: WallMs | null;
}

export const roundOf = ({ id, body }: Task, state: TaskState): Round => ({
  task: id,
  round: body.round,
  end: terminalPhaseOf(state),
  endedAt: endTimeOf(body, state),
});

/** Links from a task to other rounds of its key. */
export interface RoundLinks {
  /** The previous round. */
  readonly retryOf: TaskId | null;
  /** The newest later round. */
  readonly retriedAs: TaskId | null;
}

export const noRoundLinks: RoundLinks = { retryOf: null, retriedAs: null };

/** Finds the previous and the newest later round. `keyRounds` holds all tasks of the key, including pruned tasks. */
export function findRoundLinks(round: number, keyRounds: readonly Round[]): RoundLinks {
  // A duplicate does not count as a round.
  const sortedRounds = keyRounds.filter(({ end }) => !isDuplicate(end)).toSorted((a, b) => a.round - b.round);
  return {
    retryOf: sortedRounds.findLast((other) => other.round < round)?.task ?? null,
    retriedAs: sortedRounds.findLast((other) => other.round > round)?.task ?? null,
  };
}

/**
 * Classifies a task as unknown, open, failed or settled. A failed task counts as settled once a later round in
 * `keyRounds` is done or cancelled.
 */
export function fateOf(taskRound: Round | null, keyRounds: readonly Round[]): RetentionStatus {
  if (taskRound === null) return 'unknown';
  const { round, end } = taskRound;
  if (end === null) return 'open';
  if (end.name !== 'failed') return 'settled';
  const isSettled = keyRounds.some((other) => other.round > round && isFinal(other.end));
  return isSettled ? 'settled' : 'failed';
}

/** Whether the key needs no further round: it has a result, or a user cancelled it. */
const isFinal = (end: TerminalPhase | null): boolean => end !== null && end.name !== 'failed' && !isDuplicate(end);

const isDuplicate = (end: TerminalPhase | null): boolean => end?.name === 'cancelled' && end.duplicateOf !== null;

import type { RetentionStatus } from '../../../protocol/agent.ts';
import type { Task } from '../../../protocol/record.ts';
import {
  endTimeOf,
  isDuplicate,
  isTerminal,
  type TaskState,
  type TerminalPhase,
  terminalPhaseOf,
} from '../../../protocol/state.ts';
import type { TaskId, WallMs } from '../../../protocol/values/ids.ts';

/** One round of a task. Each retry creates a new task with the same task key and the next round number. */
export interface Round {
  readonly task: TaskId;
  readonly round: number;
  /** How the task ended, or null if it has not ended. */
  readonly end: TerminalPhase | null;
  /** Null if the task has not ended. */
  readonly endedAt: WallMs | null;
  /** Set if a person had dealt with the task before it was pruned. */
  readonly wasResolved?: true;
}

export const roundOf = ({ id, body }: Task, state: TaskState): Round => ({
  task: id,
  round: body.round,
  end: terminalPhaseOf(state),
  endedAt: endTimeOf(body, state),
});

/** Links from a task to the other rounds with the same task key. */
export interface RoundLinks {
  /** The previous round. */
  readonly retryOf: TaskId | null;
  /** The newest later round. */
  readonly retriedAs: TaskId | null;
}

export const noRoundLinks: RoundLinks = { retryOf: null, retriedAs: null };

/**
 * Finds the previous round and the newest later round. `allRounds` holds every task with the same task key, including
 * pruned tasks.
 */
export function findRoundLinks(round: number, allRounds: readonly Round[]): RoundLinks {
  // A duplicate does not count as a round.
  const sortedRounds = allRounds.filter(({ end }) => !isDuplicate(end)).toSorted((a, b) => a.round - b.round);
  return {
    retryOf: sortedRounds.findLast((other) => other.round < round)?.task ?? null,
    retriedAs: sortedRounds.findLast((other) => other.round > round)?.task ?? null,
  };
}

/**
 * Returns the status that decides how long a task's data is kept. A failed task is settled once a later round in
 * `allRounds` is done, unless a stop came first: the round after a stop may begin afresh, without the failed task's work.
 */
export function retentionStatusOf(taskRound: Round | null, allRounds: readonly Round[]): RetentionStatus {
  if (taskRound === null) return 'unknown';
  const { round, end } = taskRound;
  if (end === null) return 'open';
  if (isStop(end)) return 'cancelled';
  if (end.name !== 'failed') return 'settled';
  const later = allRounds.filter((other) => other.round > round);
  const firstStop = Math.min(...later.filter((other) => isStop(other.end)).map((other) => other.round));
  return later.some((other) => other.end?.name === 'done' && other.round <= firstStop) ? 'settled' : 'failed';
}

/** Whether the task was cancelled, other than as a duplicate. */
export const isStop = (end: TerminalPhase | null): boolean => end?.name === 'cancelled' && !isDuplicate(end);

/** Whether the task has ended, and not as the duplicate of another task. */
export const hasOwnEnd = (state: TaskState): boolean => isTerminal(state) && !isDuplicate(terminalPhaseOf(state));

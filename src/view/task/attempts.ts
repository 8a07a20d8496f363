/**
 * The protocol numbers every assignment, also one that a PC refuses because another task has just taken its last slot.
 * JSON and `peer logs --attempt` use those numbers. Texts for people count only the attempts that started.
 */
import type { UnjudgedCheck } from '../../protocol/task/findings.ts';
import type { TaskJson } from '../task-json.ts';

export type Attempt = TaskJson['attempts'][number];
type Attempts = Pick<TaskJson, 'attempts'>;

/** Returns the checks for which the attempt has moved its finished work to another PC. Empty if it has not. */
export const listMovedChecks = ({ why }: Attempt): readonly UnjudgedCheck[] =>
  why?.code === 'work-moved' ? why.checks : [];

export const hasMovedWork = (attempt: Attempt): boolean => listMovedChecks(attempt).length > 0;

/** A moved recheck has neither a cost nor a checkpoint. */
export const wasRefusedBeforeStart = (attempt: Attempt): boolean =>
  attempt.outcome === 'refused' &&
  attempt.costUsd === null &&
  attempt.checkpoints.length === 0 &&
  !hasMovedWork(attempt);

/** Such a refusal is part of every race for a slot or a claim. Any other has a cause that the user may have to fix. */
export const wasRefusedAsBusy = (attempt: Attempt): boolean =>
  wasRefusedBeforeStart(attempt) && (attempt.why?.code === 'busy' || attempt.why?.code === 'claimed');

export const listShownAttempts = ({ attempts }: Attempts): readonly Attempt[] =>
  attempts.filter((attempt) => !wasRefusedAsBusy(attempt));

export const listStartedAttempts = ({ attempts }: Attempts): readonly Attempt[] =>
  attempts.filter((attempt) => !wasRefusedBeforeStart(attempt));

/** Returns the protocol's number of the latest attempt that is shown, or 0 if there is none. */
export const latestShownNumberOf = (task: Pick<TaskJson, 'attempt' | 'attempts'>): number =>
  task.attempts.length === 0 ? task.attempt : (listShownAttempts(task).at(-1)?.number ?? 0);

/** Converts the protocol's number of an attempt into the number that people see. */
export const ordinalOf = ({ attempts }: Attempts, number: number): number =>
  number - attempts.filter((attempt) => attempt.number < number && wasRefusedBeforeStart(attempt)).length;

/** A pruned task has only the protocol's count. */
export const countAttempts = (task: Pick<TaskJson, 'attempt' | 'attempts'>): number =>
  task.attempt - task.attempts.filter(wasRefusedBeforeStart).length;

/** Whether the event is about an assignment that a busy PC refused. */
export const isAboutBusyRefusal = ({ attempt }: TaskJson['history'][number], { attempts }: Attempts): boolean =>
  attempts.some((candidate) => candidate.number === attempt && wasRefusedAsBusy(candidate));

/** Counts how often the work was begun or resumed. Another PC that only tests moved work does not count. */
export const countTries = (task: Pick<TaskJson, 'attempt' | 'attempts'>): number =>
  countAttempts(task) -
  task.attempts.filter((one) => hasMovedWork(one) && one !== listStartedAttempts(task).at(-1)).length;

/** Returns the attempt that has moved the work, while the task waits for another PC to test it, or that PC tests it. */
export function findPendingMove({ attempts }: Attempts): Attempt | undefined {
  // An interruption of the next PC leaves the work as it was.
  const lastEnded = listStartedAttempts({ attempts }).findLast(({ outcome }) =>
    ['done', 'failed', 'refused'].includes(outcome ?? ''),
  );
  return lastEnded && hasMovedWork(lastEnded) ? lastEnded : undefined;
}

/** Returns the task's progress, unless that is the last word of a PC that has since moved the work. */
export function currentProgressOf(task: Pick<TaskJson, 'attempts' | 'progress'>): TaskJson['progress'] {
  const movedAt = findPendingMove(task)?.endedAt;
  return movedAt && task.progress && task.progress.at <= movedAt ? null : task.progress;
}

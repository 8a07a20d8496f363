/**
 * The protocol numbers every assignment, also one that a PC refuses because another task has just taken its last slot.
 * JSON and `peer logs --attempt` use those numbers. Texts for people count only the attempts that started.
 */
import type { TaskJson } from './task-json.ts';

export type Attempt = TaskJson['attempts'][number];
type Attempts = Pick<TaskJson, 'attempts'>;

export const wasRefusedBeforeStart = ({ outcome, costUsd, checkpoints }: Attempt): boolean =>
  outcome === 'refused' && costUsd === null && checkpoints.length === 0;

/** Such a refusal is part of every busy auction. Any other refusal has a cause that the user may have to fix. */
export const wasRefusedAsBusy = (attempt: Attempt): boolean =>
  wasRefusedBeforeStart(attempt) && attempt.why?.code === 'busy';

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

import type { Task } from '../../../protocol/record.ts';
import { endTimeOf, type TaskState } from '../../../protocol/state.ts';
import type { Stamp } from '../../../protocol/summary.ts';
import type { Timing } from '../../../protocol/timing.ts';
import type { Step } from '../step/step.ts';

type Now = Pick<Step, 'wallMs'>;
type Clocks = Pick<Step, 'wallMs' | 'wallMsAt' | 'forgottenBefore'>;

interface TaskWithState {
  readonly task: Task;
  readonly state: TaskState;
}

/**
 * Whether the task is so old that it may have ended and been pruned, tombstone included. Its record alone must not
 * restart it, so peers neither send the record to peers that lack it nor accept it. The task must also be old by the
 * clock of its submitter, which set the date. Otherwise a PC whose clock is ahead would refuse even new tasks.
 */
export function isOld({ body }: Task, step: Clocks, { keepFinishedMs }: Timing): boolean {
  const ageMs = Math.min(step.wallMs, step.wallMsAt(body.submitter)) - body.createdAt;
  return ageMs >= keepFinishedMs || ageMs > step.wallMs - step.forgottenBefore;
}

/** Whether the task ended long enough ago to be pruned. The leader sets the end time, so all peers agree. */
export function isPrunable({ task, state }: TaskWithState, { wallMs }: Now, { keepFinishedMs }: Timing): boolean {
  const endedAt = endTimeOf(task.body, state);
  return endedAt !== null && wallMs - endedAt >= keepFinishedMs;
}

/**
 * Whether the task is old and never had a leader, as far as this peer knows. Peers that lack its record now reject it,
 * so it must not block other tasks.
 */
export const isAbandoned = (
  { task, stamp }: { readonly task: Task; readonly stamp: Stamp | null },
  step: Clocks,
  timing: Timing,
): boolean => stamp === null && isOld(task, step, timing);

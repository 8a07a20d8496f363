import type { Task } from '../../../protocol/record.ts';
import { endTimeOf, type TaskState } from '../../../protocol/state.ts';
import type { Stamp } from '../../../protocol/summary.ts';
import type { Timing } from '../../../protocol/timing.ts';
import type { Step } from '../step/step.ts';

type Now = Pick<Step, 'wallMs'>;
type Clocks = Pick<Step, 'wallMs' | 'wallMsOfPeer' | 'tombstoneHorizon'>;

interface TaskWithState {
  readonly task: Task;
  readonly state: TaskState;
}

/**
 * Whether the task is so old that it may have ended and even its tombstone may be gone. Peers neither send nor accept
 * such a task as new, because that could run it again.
 *
 * The task must be old by both the local clock and the submitter's clock. Otherwise a PC whose clock is ahead would
 * refuse even new tasks.
 */
export function isTooOldToAccept({ body }: Task, step: Clocks, { endedTaskRetentionMs }: Timing): boolean {
  const ageMs = Math.min(step.wallMs, step.wallMsOfPeer(body.submitter)) - body.createdAt;
  return ageMs >= endedTaskRetentionMs || ageMs > step.wallMs - step.tombstoneHorizon;
}

/** Whether the task ended long enough ago to be pruned. The leader sets the end time, so all peers agree. */
export function isPrunable({ task, state }: TaskWithState, { wallMs }: Now, { endedTaskRetentionMs }: Timing): boolean {
  const endedAt = endTimeOf(task.body, state);
  return endedAt !== null && wallMs - endedAt >= endedTaskRetentionMs;
}

/**
 * Whether the task is too old to accept and never had a leader (`stamp` is null). A peer that does not know the task
 * yet would reject it, so the task must not block other tasks.
 */
export const isAbandoned = (
  { task, stamp }: { readonly task: Task; readonly stamp: Stamp | null },
  step: Clocks,
  timing: Timing,
): boolean => stamp === null && isTooOldToAccept(task, step, timing);

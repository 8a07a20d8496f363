import { DecidingEvents } from '../../../protocol/deciding-events.ts';
import { priorityOf, setPriority, type TaskState } from '../../../protocol/state.ts';
import { unexpiredRequests } from '../electors/seats.ts';
import type { Step } from '../step/step.ts';
import type { Tenure } from './tenure.ts';

/**
 * Writes the next requested priority to the register, and answers the requests whose priority is committed. Returns true
 * if a write was started. `state` must be the committed state.
 */
export function tryWritePriority(tenure: Tenure, state: TaskState, step: Step): boolean {
  const { seat, task, deps } = tenure;
  for (const { from, requestId, priority } of unexpiredRequests(
    seat.priorityRequests,
    step.monoMs,
    deps.config.timing,
  )) {
    if (priority !== priorityOf(seat.task.body, state)) {
      tenure.announcer.recordEvent(DecidingEvents.priority, `the priority is now ${priority}`, step);
      tenure.write((previous) => setPriority(previous, priority), step);
      return true;
    }
    step.send(from, { type: 'prioritized', task, request: requestId });
    seat.priorityRequests = seat.priorityRequests.filter((request) => request.requestId !== requestId);
  }
  return false;
}

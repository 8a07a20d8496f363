import type { ResultDetails } from '../../protocol/result-details.ts';
import type { TaskJson } from '../task-json.ts';

type Result = NonNullable<TaskJson['result']>;

/** Returns the task's result as people see it, with all that was shortened for the wire. Rules read `result` itself. */
export const shownResultOf = (task: TaskJson | null | undefined): (Result & ResultDetails) | null =>
  task?.result ? { ...task.result, ...task.result.details } : null;

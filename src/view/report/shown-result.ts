import type { TaskJson } from '../task-json.ts';

/** Returns the task's result as people see it, with all that was shortened for the wire. Rules read `result` itself. */
export const shownResultOf = (task: TaskJson | null): TaskJson['result'] =>
  task?.result ? { ...task.result, ...task.result.details } : null;

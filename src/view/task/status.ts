import { isInParts } from '../parts.ts';
import type { TaskJson } from '../task-json.ts';
import type { Status } from './statuses.ts';

type StatusInput = Pick<
  TaskJson,
  'state' | 'waiting' | 'question' | 'retriedAs' | 'result' | 'dismissed' | 'resolution' | 'parts'
>;

/** Derives a task's user-facing status. `newer` stands for a state that only a newer version of issue-mesh knows. */
export function statusOf(task: StatusInput): Status {
  const { state, waiting, question, retriedAs, dismissed, resolution } = task;
  switch (state) {
    case 'newer':
      return 'newer';
    case 'open':
      return 'waiting';
    case 'assigned':
    case 'publishing':
      return waiting === null ? 'working' : 'waiting';
    case 'done':
      return dismissed || task.result?.nothingToDo ? 'dismissed' : resultStatus(task);
    case 'cancelled':
    case 'failed':
      if (retriedAs !== null || resolution?.state === 'taken' || isInParts(task)) return 'continued';
      if (dismissed) return 'dismissed';
      return question === null ? state : 'needs-answer';
  }
}

/**
 * Returns the status of a task that is done. A known pull request or branch state decides the status even if the task
 * was retried, because a retry gets its own pull request.
 */
function resultStatus({ result, retriedAs }: StatusInput): Status {
  const resultState = result?.pullRequest?.state ?? result?.branchState;
  if (resultState === undefined) return retriedAs === null ? 'in-review' : 'continued';
  return resultState === 'merged' ? 'merged' : resultState === 'open' ? 'in-review' : 'closed';
}

export const withStatus = (task: Omit<TaskJson, 'status'>): TaskJson => ({ ...task, status: statusOf(task) });

import { decodeEnd, type TaskEnd } from '../protocol/task-end.ts';
import type { TaskId } from '../protocol/values/ids.ts';
import { isInParts } from './parts.ts';
import type { Status } from './statuses.ts';
import type { TaskJson } from './task-json.ts';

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

/** Returns null while the task has not ended. The JSON drops the question of a task that is dismissed or pruned. */
export function endTypeOf({ state, reason, duplicateOf, question, answered, plan }: TaskJson): TaskEnd['type'] | null {
  if (state === 'done') return 'result';
  if (reason === null) return null;
  const phase =
    state === 'cancelled'
      ? { name: state, reason, duplicateOf: duplicateOf as TaskId | null }
      : ({ name: 'failed', reason, question: question ?? answered } as const);
  return decodeEnd(phase, plan !== undefined).type;
}

export const withStatus = (task: Omit<TaskJson, 'status'>): TaskJson => ({ ...task, status: statusOf(task) });

/**
 * Adds `status` to every task in an API response that lacks the field. Such responses come from a peer that still runs
 * an older version. Tasks are recognized by their `cancelPending` field.
 */
export function backfillStatuses(response: unknown): unknown {
  if (Array.isArray(response)) return response.map(backfillStatuses);
  if (typeof response !== 'object' || response === null) return response;
  if ('cancelPending' in response)
    return 'status' in response ? response : withStatus(response as Omit<TaskJson, 'status'>);
  return Object.fromEntries(Object.entries(response).map(([name, value]) => [name, backfillStatuses(value)]));
}

import type { Status } from './statuses.ts';
import type { TaskJson } from './task-json.ts';

type Facts = Pick<TaskJson, 'state' | 'waiting' | 'question' | 'retriedAs' | 'result' | 'dismissed' | 'resolution'>;

export function statusOf(task: Facts): Status {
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
      return dismissed ? 'dismissed' : resultStatus(task);
    case 'cancelled':
    case 'failed':
      if (retriedAs !== null || resolution?.state === 'taken') return 'continued';
      if (dismissed) return 'dismissed';
      return question === null ? state : 'needs-answer';
  }
}

/** Each round of an issue has a pull request of its own, which stays open when the issue is worked on again. */
function resultStatus({ result, retriedAs }: Facts): Status {
  const fate = result?.pullRequest?.state ?? result?.branchState;
  if (fate === undefined) return retriedAs === null ? 'in-review' : 'continued';
  return fate === 'merged' ? 'merged' : fate === 'open' ? 'in-review' : 'closed';
}

export const withStatus = (task: Omit<TaskJson, 'status'>): TaskJson => ({ ...task, status: statusOf(task) });

/** Adds `status` to the tasks in an answer of an older peer, which runs on until its restart after an update. */
export function withStatuses(answer: unknown): unknown {
  if (Array.isArray(answer)) return answer.map(withStatuses);
  if (typeof answer !== 'object' || answer === null) return answer;
  if ('cancelPending' in answer) return 'status' in answer ? answer : withStatus(answer as Omit<TaskJson, 'status'>);
  return Object.fromEntries(Object.entries(answer).map(([name, value]) => [name, withStatuses(value)]));
}

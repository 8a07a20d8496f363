import { sanitizeLine } from '../../base/console-text.ts';
import { clip } from '../../base/lines.ts';
import type { ControlClient } from '../../peer/control/client.ts';
import { shortTaskId } from '../../protocol/values/short-ids.ts';
import { formatTaskKey, parseIssueKey } from '../../protocol/values/task-key.ts';
import type { Candidate } from './completion-target.ts';

/** The fields of a task that shell completion needs. `retriedAs` is the id of the task's retry, if any. */
export type TaskCandidate = Readonly<Record<(typeof stringFields)[number], string>> & {
  readonly retriedAs: string | null;
  readonly status?: unknown;
};

const stringFields = ['id', 'key', 'title', 'repository', 'state'] as const;

/** Validates without zod, because loading the schemas would double the completion latency. */
function isTaskCandidate(value: unknown): value is TaskCandidate {
  if (typeof value !== 'object' || value === null) return false;
  const fields = new Map<string, unknown>(Object.entries(value));
  const retriedAs = fields.get('retriedAs');
  return (
    stringFields.every((name) => typeof fields.get(name) === 'string') &&
    (retriedAs === null || typeof retriedAs === 'string')
  );
}

const isEnded = ({ state }: TaskCandidate): boolean => ['done', 'failed', 'cancelled'].includes(state);

/** Selects the tasks to suggest for each command. For any other command, all tasks are suggested. */
const taskFilters: Readonly<Record<string, (task: TaskCandidate) => boolean>> = {
  adopt: (task) => !isEnded(task),
  cancel: (task) => !isEnded(task),
  dismiss: (task) => task.state === 'failed' && task.retriedAs === null,
  merge: (task) => task.status === 'in-review',
  retry: (task) => isEnded(task) && task.retriedAs === null,
};

export async function fetchTaskCandidates(client: ControlClient, command: string): Promise<readonly TaskCandidate[]> {
  const response = await client.requestRaw('/api/tasks');
  const tasks = Array.isArray(response) ? response.filter(isTaskCandidate) : [];
  return tasks.filter(taskFilters[command] ?? (() => true));
}

/**
 * Returns the completion candidates that start with `partialValue`. Uses the shortest notation that has a match: issue
 * numbers (if all issues are in one repository), then references such as `acme/shop#7`, then task ids.
 */
export function taskCompletions(tasks: readonly TaskCandidate[], partialValue: string): readonly Candidate[] {
  const latestTasks = tasks.filter(({ retriedAs }) => retriedAs === null);
  const repositories = new Set(latestTasks.flatMap(({ key }) => parseIssueKey(key)?.repository ?? []));
  const candidateTiers: readonly (readonly Candidate[])[] = [
    repositories.size > 1 ? [] : latestTasks.map((task) => toCandidate(task, issueNumberOf(task))),
    latestTasks.map((task) => toCandidate(task, issueReferenceOf(task))),
    tasks.map((task) => toCandidate(task, undefined)),
  ];
  return (
    candidateTiers
      .map((tier) => tier.filter(({ value }) => value.startsWith(partialValue)))
      .find(({ length }) => length > 0) ?? []
  );
}

const issueNumberOf = ({ key }: TaskCandidate): string | undefined => parseIssueKey(key)?.number.toString();
const issueReferenceOf = ({ key }: TaskCandidate): string | undefined =>
  (parseIssueKey(key) && formatTaskKey(key)) ?? undefined;

const toCandidate = ({ id, title, state }: TaskCandidate, value = shortTaskId(id)): Candidate => ({
  value,
  description: `${clip(sanitizeLine(title), 60)} (${state})`,
});

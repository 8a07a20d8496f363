import { clipText, sanitizeLine } from '../../base/console-text.ts';
import type { ControlClient } from '../../peer/control/client.ts';
import { formatTaskKey, parseIssueKey } from '../../protocol/values/task-key.ts';
import type { Candidate } from './candidate.ts';

export type TaskCandidate = Readonly<Record<(typeof stringFields)[number], string>> & {
  readonly retriedAs: string | null;
};

const stringFields = ['id', 'key', 'title', 'repository', 'state'] as const;

/** Validates by hand: loading the zod schemas would double the completion latency. */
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

/** The tasks that each command accepts. A command that is not listed accepts all tasks. */
const taskFilters: Readonly<Record<string, (task: TaskCandidate) => boolean>> = {
  adopt: (task) => !isEnded(task),
  cancel: (task) => !isEnded(task),
  dismiss: (task) => task.state === 'failed' && task.retriedAs === null,
  retry: (task) => isEnded(task) && task.retriedAs === null,
};

export async function fetchTaskCandidates(client: ControlClient, command: string): Promise<readonly TaskCandidate[]> {
  const response = await client.requestRaw('/api/tasks');
  const tasks = Array.isArray(response) ? response.filter(isTaskCandidate) : [];
  return tasks.filter(taskFilters[command] ?? (() => true));
}

/**
 * Returns a completion candidate for each task. An issue is named by its number, or as `acme/shop#7` if the issues span
 * several repositories. Task ids are offered only if nothing else matches `typed`. Pure.
 */
export function taskCompletions(tasks: readonly TaskCandidate[], typed: string): readonly Candidate[] {
  const latest = tasks.filter(({ retriedAs }) => retriedAs === null);
  const repositories = new Set(latest.flatMap(({ key }) => parseIssueKey(key)?.repository ?? []));
  const candidateTiers: readonly (readonly Candidate[])[] = [
    repositories.size > 1 ? [] : latest.map((task) => toCandidate(task, issueNumberOf(task))),
    latest.map((task) => toCandidate(task, issueReferenceOf(task))),
    tasks.map((task) => toCandidate(task, undefined)),
  ];
  return (
    candidateTiers
      .map((tier) => tier.filter(({ value }) => value.startsWith(typed)))
      .find(({ length }) => length > 0) ?? []
  );
}

const issueNumberOf = ({ key }: TaskCandidate): string | undefined => parseIssueKey(key)?.number.toString();
const issueReferenceOf = ({ key }: TaskCandidate): string | undefined =>
  (parseIssueKey(key) && formatTaskKey(key)) ?? undefined;

const toCandidate = ({ id, title, state }: TaskCandidate, handle = id.slice(0, 8)): Candidate => ({
  value: handle,
  about: `${clipText(sanitizeLine(title), 60)} (${state})`,
});

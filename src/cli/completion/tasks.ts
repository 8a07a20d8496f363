import { clipped, printable } from '../../base/console-text.ts';
import type { ControlClient } from '../../peer/control/client.ts';
import { issueIn, keyText } from '../../protocol/values/task-key.ts';
import type { Candidate } from './candidate.ts';

export type TaskCandidate = Readonly<Record<(typeof texts)[number], string>> & { readonly retriedAs: string | null };

const texts = ['id', 'key', 'title', 'repository', 'state'] as const;

/** Checked by hand, because a person waits for this: loading the schemas would double the time. */
function isTask(value: unknown): value is TaskCandidate {
  if (typeof value !== 'object' || value === null) return false;
  const fields = new Map<string, unknown>(Object.entries(value));
  const retriedAs = fields.get('retriedAs');
  return (
    texts.every((name) => typeof fields.get(name) === 'string') && (retriedAs === null || typeof retriedAs === 'string')
  );
}

const isEnded = ({ state }: TaskCandidate): boolean => ['done', 'failed', 'cancelled'].includes(state);

/** Which tasks a command accepts. A command that is not listed accepts all. */
const accepted: Readonly<Record<string, (task: TaskCandidate) => boolean>> = {
  adopt: (task) => !isEnded(task),
  cancel: (task) => !isEnded(task),
  dismiss: (task) => task.state === 'failed' && task.retriedAs === null,
  retry: (task) => isEnded(task) && task.retriedAs === null,
};

export async function tasksFor(client: ControlClient, command: string): Promise<readonly TaskCandidate[]> {
  const answer = await client.read('/api/tasks');
  const tasks = Array.isArray(answer) ? answer.filter(isTask) : [];
  return tasks.filter(accepted[command] ?? (() => true));
}

/**
 * Names each task as a person would: an issue by its number, or as `acme/shop#7` if there are issues of several
 * repositories. Task ids are offered only if nothing else fits what the person has typed. Pure.
 */
export function handlesOf(tasks: readonly TaskCandidate[], typed: string): readonly Candidate[] {
  const latest = tasks.filter(({ retriedAs }) => retriedAs === null);
  const repositories = new Set(latest.flatMap(({ key }) => issueIn(key)?.repository ?? []));
  const sets: readonly (readonly Candidate[])[] = [
    repositories.size > 1 ? [] : latest.map((task) => named(task, numberOf(task))),
    latest.map((task) => named(task, nameOf(task))),
    tasks.map((task) => named(task, undefined)),
  ];
  return sets.map((set) => set.filter(({ value }) => value.startsWith(typed))).find(({ length }) => length > 0) ?? [];
}

const numberOf = ({ key }: TaskCandidate): string | undefined => issueIn(key)?.number.toString();
const nameOf = ({ key }: TaskCandidate): string | undefined => (issueIn(key) && keyText(key)) ?? undefined;

const named = ({ id, title, state }: TaskCandidate, handle = id.slice(0, 8)): Candidate => ({
  value: handle,
  about: `${clipped(printable(title), 60)} (${state})`,
});

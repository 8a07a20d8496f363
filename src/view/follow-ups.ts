import { formatTaskKey, parsePullKey } from '../protocol/values/task-key.ts';
import type { TaskJson } from './task-json.ts';

const followUpLabels = { review: 'review', checks: 'failed checks', conflict: 'merge conflict' } as const;

/** Returns what a follow-up reacts to, such as `failed checks`. Null for other tasks. */
export function followUpCauseOf({ key }: Pick<TaskJson, 'key'>): string | null {
  const followUp = parsePullKey(key);
  return followUp && followUpLabels[followUp.event.kind];
}

/**
 * Returns what a task is about: an issue (`acme/widgets#7`), a follow-up (`acme/widgets PR #12: failed checks`), or
 * just the repository for a free-text task.
 */
export function taskSubjectOf({ key, repository }: Pick<TaskJson, 'key' | 'repository'>): string {
  const followUp = parsePullKey(key);
  if (followUp === null) return formatTaskKey(key) ?? repository;
  return `${followUp.repository} PR #${followUp.number}: ${followUpLabels[followUp.event.kind]}`;
}

/**
 * Returns the key (`acme/widgets!12`) of the pull request that a task created or works on, or null if there is none.
 */
export function pullKeyOf({ key, repository, result }: TaskJson): string | null {
  const followUp = parsePullKey(key);
  if (followUp !== null) return `${followUp.repository}!${followUp.number}`;
  return result?.pullRequest == null ? null : `${repository.toLowerCase()}!${result.pullRequest.number}`;
}

/**
 * Returns a predicate that tells whether a failed task is obsolete: its pull request is merged or closed, or a later
 * task on that pull request supersedes it.
 */
export function createSupersededCheck(tasks: Iterable<TaskJson>): (task: TaskJson) => boolean {
  const closedPulls = new Set<string>();
  const tasksByPull = new Map<string, TaskJson[]>();
  for (const task of tasks) {
    const pullKey = pullKeyOf(task);
    if (pullKey === null) continue;
    if ((task.result?.pullRequest?.state ?? 'open') !== 'open') closedPulls.add(pullKey);
    if (task.state !== 'cancelled') tasksByPull.set(pullKey, [...(tasksByPull.get(pullKey) ?? []), task]);
  }
  return (task) => {
    const pullKey = pullKeyOf(task);
    if (pullKey === null) return false;
    return (
      closedPulls.has(pullKey) || (tasksByPull.get(pullKey) ?? []).some((laterTask) => supersedes(laterTask, task))
    );
  };
}

/**
 * Whether `laterTask` makes `failedTask` obsolete. Any later task supersedes a follow-up for failed checks or a merge
 * conflict, because GitHub runs the checks and detects conflicts again for each new commit. If `failedTask` is a
 * follow-up for a review or has an open question, `laterTask` must be of the same kind.
 */
function supersedes(laterTask: TaskJson, failedTask: TaskJson): boolean {
  if (laterTask.createdAt <= failedTask.createdAt) return false;
  const followUpKind = parsePullKey(failedTask.key)?.event.kind;
  const anyKindSupersedes = followUpKind !== 'review' && failedTask.question === null;
  return anyKindSupersedes || parsePullKey(laterTask.key)?.event.kind === followUpKind;
}

/**
 * Returns a warning if repeating the task opens another pull request, or null. A follow-up stays on its pull request,
 * and so does the retry of a draft. `--again` repeats a draft too.
 */
export function warnAboutRepeating({ id, key, result, status }: TaskJson, repeatsDraft = false): string | null {
  if (result === null) return null;
  const pull = result.pullRequest;
  if (status === 'merged')
    return `${pull === null ? 'its branch' : `pull request #${pull.number}`} was merged before, so this is new work`;
  const staysOnBranch = parsePullKey(key) !== null || (result.verified === false && !repeatsDraft);
  if (pull === null || status !== 'in-review' || staysOnBranch) return null;
  const alternative = `\`peer answer ${id.slice(0, 8)} TEXT\` continues it instead`;
  return `pull request #${pull.number} stays as it is, and this work opens another one: ${alternative}`;
}

import { formatTaskKey, parsePullKey } from '../protocol/values/task-key.ts';
import type { TaskJson } from './task-json.ts';

/** Display text for each kind of follow-up. */
const followUpLabels = { review: 'review', checks: 'failed checks', conflict: 'merge conflict' } as const;

/**
 * Returns what a task is about: `acme/widgets#7`, `acme/widgets PR #12: failed checks`, or the repository of a prompt.
 */
export function taskSubjectOf({ key, repository }: Pick<TaskJson, 'key' | 'repository'>): string {
  const followUp = parsePullKey(key);
  if (followUp === null) return formatTaskKey(key) ?? repository;
  return `${followUp.repository} PR #${followUp.number}: ${followUpLabels[followUp.event.need]}`;
}

/** Returns the id of the pull request that a task created or works on, or null. */
export function pullKeyOf({ key, repository, result }: TaskJson): string | null {
  const followUp = parsePullKey(key);
  if (followUp !== null) return `${followUp.repository}!${followUp.number}`;
  return result?.pullRequest == null ? null : `${repository.toLowerCase()}!${result.pullRequest.number}`;
}

/**
 * Returns a predicate for failures that no longer need a user: their pull request is merged or closed, or later work on
 * it has superseded them.
 */
export function createSupersededCheck(tasks: Iterable<TaskJson>): (task: TaskJson) => boolean {
  const closedPulls = new Set<string>();
  const followUps = new Map<string, TaskJson[]>();
  for (const task of tasks) {
    const pull = pullKeyOf(task);
    if (pull === null) continue;
    if ((task.result?.pullRequest?.state ?? 'open') !== 'open') closedPulls.add(pull);
    if (task.state !== 'cancelled') followUps.set(pull, [...(followUps.get(pull) ?? []), task]);
  }
  return (task) => {
    const pull = pullKeyOf(task);
    if (pull === null) return false;
    return closedPulls.has(pull) || (followUps.get(pull) ?? []).some((later) => supersedes(later, task));
  };
}

/**
 * Any later follow-up supersedes failed checks or a conflict, because it tests and merges again. A review or an open
 * question is superseded only by a later follow-up of the same kind.
 */
function supersedes(later: TaskJson, failed: TaskJson): boolean {
  if (later.createdAt <= failed.createdAt) return false;
  const need = parsePullKey(failed.key)?.event.need;
  const anyKindSupersedes = need !== 'review' && failed.question === null;
  return anyKindSupersedes || parsePullKey(later.key)?.event.need === need;
}

/**
 * Returns the failed follow-ups of one pull request that still need a user. Failed checks and conflicts count only for
 * the current head commit.
 */
export function openFailures(followUps: readonly TaskJson[], head: string | undefined): readonly TaskJson[] {
  const isSuperseded = createSupersededCheck(followUps);
  return followUps.filter((task) => {
    const isForOldCommit =
      parsePullKey(task.key)?.event.need !== 'review' && head !== undefined && !task.key.endsWith(`:${head}`);
    return task.state === 'failed' && !isForOldCommit && !isSuperseded(task);
  });
}

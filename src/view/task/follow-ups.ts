import { shortTaskId } from '../../protocol/values/short-ids.ts';
import { formatTaskKey, parsePullKey } from '../../protocol/values/task-key.ts';
import type { TaskJson } from '../task-json.ts';
import { findPendingMove } from './attempts.ts';

const followUpLabels = {
  review: 'review',
  checks: 'failed checks',
  conflict: 'merge conflict',
  recheck: 'recheck',
} as const;

const followUpGoals = {
  review: 'answering comments',
  checks: 'fixing failed checks',
  conflict: 'resolving a conflict',
  recheck: 'checking again',
} as const;

/** Returns what a follow-up is for, such as `resolving a conflict`. Null for other tasks. */
export function followUpGoalOf({ key }: Pick<TaskJson, 'key'>): string | null {
  const followUp = parsePullKey(key);
  return followUp && followUpGoals[followUp.event.kind];
}

const followUpWaits = {
  review: 'comments wait for an agent',
  checks: 'failed checks wait for an agent',
  conflict: 'conflict waits for a PC',
  recheck: 'recheck waits for a PC',
} as const;

/** Whether no PC takes the task, and no agent has finished its work. */
export const awaitsAgent = (task: TaskJson): boolean =>
  task.state === 'open' && task.waiting !== null && findPendingMove(task) === undefined;

/** Like `followUpGoalOf`, but does not claim that anything is being done while the follow-up waits. */
export function followUpStateOf(task: TaskJson): string | null {
  const followUp = parsePullKey(task.key);
  return followUp && (awaitsAgent(task) ? followUpWaits : followUpGoals)[followUp.event.kind];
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

/** Like `taskSubjectOf`, for the work that `origin` names. What its first follow-up was for may be long past. */
export function workSubjectOf(origin: Pick<TaskJson, 'key' | 'repository'>): string {
  const followUp = parsePullKey(origin.key);
  return followUp === null ? taskSubjectOf(origin) : `${followUp.repository} PR #${followUp.number}`;
}

/**
 * Returns the title of the work that `origin` names. For somebody else's pull request, that is the pull request's own
 * title, which every version has put after `#5: ` in the title of a follow-up.
 */
export function workTitleOf({ key, title }: Pick<TaskJson, 'key' | 'title'>): string {
  const followUp = parsePullKey(key);
  return followUp === null ? title : title.replace(new RegExp(`^[^#]*#${followUp.number}: `), '');
}

export const recheckHint = 'For a recheck without an agent, comment `/peer retry` on a watched pull request';

/**
 * Returns a warning if repeating the task opens another pull request or leaves saved work aside, or null. A follow-up
 * stays on its pull request, and so does the retry of a draft. With `--again`, `isFromScratch` is true.
 */
export function warnAboutRepeating(task: TaskJson, isFromScratch = false): string | null {
  const { id, key, result, status } = task;
  if (isFromScratch && task.stoppedWorkUntil !== undefined)
    return `--again starts from scratch. Only \`peer retry\` continues the saved work of a cancelled task. To get that work, run \`peer checkout ${shortTaskId(id)}\`.`;
  if (result === null) return null;
  const pull = result.pullRequest;
  if (status === 'merged')
    return `${pull === null ? 'its branch' : `pull request #${pull.number}`} was merged before, so this is new work`;
  const awaitsAuthor = pull?.mergeReason === 'awaits-author' || pull?.mergeReason === 'approved-awaits-author';
  const isDraft = result.verified === false || awaitsAuthor;
  const staysOnBranch = parsePullKey(key) !== null || (isDraft && !isFromScratch);
  if (pull === null || status !== 'in-review' || staysOnBranch) return null;
  const alternative = `\`peer answer ${shortTaskId(id)} TEXT\` continues it instead`;
  return `pull request #${pull.number} stays as it is, and this work opens another one, without its follow-ups: ${alternative}. ${recheckHint}`;
}

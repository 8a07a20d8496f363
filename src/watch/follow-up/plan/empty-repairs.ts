/** If an agent's repair of a bot's pull request ends without a commit, another repair starts only after `/peer`. */

import type { TaskKey, WallMs } from '../../../protocol/values/ids.ts';
import { parsePullKey } from '../../../protocol/values/task-key.ts';
import { isRequested } from '../../../view/work.ts';
import { roleOf } from '../../tasks/agent-task.ts';
import type { FollowUpTask } from '../tracked-pull.ts';
import type { PlanInput } from './input.ts';

/** Whether a repair task pushed nothing: its result has no commit, or a commit that existed before the task. */
export function isEmptyRepair(
  task: FollowUpTask,
  { bot, resumedAt }: PlanInput,
  botCommits: readonly string[] = [],
): boolean {
  const { key, hasEnded, startedAt, cancelledAt, commit } = task;
  if (bot === null || !hasEnded || isRequested(task)) return false;
  if (cancelledAt !== null) return startedAt !== undefined && (resumedAt ?? 0) < cancelledAt;
  return commit === null || commit === parsePullKey(key)?.event.id || botCommits.includes(commit);
}

/** If the repair with this key pushed nothing, returns when a person asked for a retry with `/peer`. Otherwise null. */
export function findRetryTime(input: PlanInput, key: TaskKey): WallMs | null {
  const { tasks, lastPeerComment } = input;
  if (lastPeerComment === null) return null;
  const { at, comment } = lastPeerComment;
  if (tasks.some((task) => roleOf(task, comment) === 'request')) return null;
  return tasks.some((task) => task.key === key && isEmptyRepair(task, input) && (task.endedAt ?? 0) < at) ? at : null;
}

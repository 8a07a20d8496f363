import { compareStrings, type TaskId, type WallMs } from '../../../protocol/values/ids.ts';
import { Limits } from '../../../protocol/values/limits.ts';

interface EndedTask {
  readonly id: TaskId;
  readonly endedAt: WallMs;
}

/**
 * Returns the ended tasks to prune because there are too many. Keeps the newest `keepCount` tasks, plus up to
 * `Limits.endedTasks` older tasks that can still be continued.
 */
export function findSurplusTasks<Task extends EndedTask>(
  ended: readonly Task[],
  keepCount: number,
  isContinuable: (task: Task) => boolean,
): readonly Task[] {
  if (ended.length <= keepCount) return [];
  const older = ended.toSorted((a, b) => b.endedAt - a.endedAt || compareStrings(a.id, b.id)).slice(keepCount);
  const retained = new Set(older.filter(isContinuable).slice(0, Limits.endedTasks));
  return older.filter((task) => !retained.has(task));
}

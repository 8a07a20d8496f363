import { compareStrings } from '../../../protocol/values/compare-strings.ts';
import type { TaskId, WallMs } from '../../../protocol/values/ids.ts';
import { Limits } from '../../../protocol/values/limits.ts';

interface EndedTask {
  readonly id: TaskId;
  readonly endedAt: WallMs;
  /** Such a task goes first, so that rechecks do not push out the work that they are about. */
  readonly isRecheck?: boolean;
}

/**
 * Returns the ended tasks that exceed the retention limit and should be pruned. Keeps the newest `keepCount` tasks,
 * plus up to `Limits.endedTasks` older tasks that can still be continued.
 */
export function findSurplusTasks<Task extends EndedTask>(
  endedTasks: readonly Task[],
  keepCount: number,
  isContinuable: (task: Task) => boolean,
): readonly Task[] {
  if (endedTasks.length <= keepCount) return [];
  const olderTasks = endedTasks
    .toSorted(
      (a, b) =>
        Number(a.isRecheck ?? false) - Number(b.isRecheck ?? false) ||
        b.endedAt - a.endedAt ||
        compareStrings(a.id, b.id),
    )
    .slice(keepCount);
  const keptContinuableTasks = new Set(olderTasks.filter(isContinuable).slice(0, Limits.endedTasks));
  return olderTasks.filter((task) => !keptContinuableTasks.has(task));
}

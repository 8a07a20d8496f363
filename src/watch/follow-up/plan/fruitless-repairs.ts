/** A repair of a bot's pull request that has pushed nothing is repeated only if a person asks. */
import type { TaskKey, WallMs } from '../../../protocol/values/ids.ts';
import { parsePullKey } from '../../../protocol/values/task-key.ts';
import { isRequested } from '../../../view/work.ts';
import type { FollowUpTask } from '../pull-mesh.ts';
import type { PlanInput } from './state.ts';

/** A repair without a change reports the head that it has found, which the bot has pushed. */
export function isFruitless(
  { key, hasEnded, startedAt, cancelledAt, commit }: FollowUpTask,
  { bot, cache, resumedAt }: PlanInput,
): boolean {
  if (bot === null || !hasEnded || isRequested({ key })) return false;
  if (cancelledAt !== null) return startedAt !== undefined && (resumedAt ?? 0) < cancelledAt;
  const isBots = cache.queryResults.pushes?.value?.some((push) => push.commit === commit && push.by === bot);
  return commit === null || commit === parsePullKey(key)?.event.id || isBots === true;
}

/** Returns the time of a bare `/peer` that asks to repeat the repair with this key, or null. */
export function findRetryTime(input: PlanInput, key: TaskKey): WallMs | null {
  const { tasks, goAhead } = input;
  if (goAhead === null || tasks.some(({ commentIds }) => commentIds?.includes(goAhead.comment ?? 0))) return null;
  return tasks.some((task) => task.key === key && isFruitless(task, input) && (task.endedAt ?? 0) < goAhead.at)
    ? goAhead.at
    : null;
}

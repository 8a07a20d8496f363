import { DecidingEvents } from '../../protocol/deciding-events.ts';
import { isTerminal, priorityOf } from '../../protocol/state.ts';
import type { TaskId, TaskKey, WallMs } from '../../protocol/values/ids.ts';
import { Priorities, type Priority } from '../../protocol/values/names.ts';
import { findLatestTask, type TaskLookup } from './known-task.ts';

/** A forge reports times in whole seconds. */
const forgePrecisionMs = 1_000;

/**
 * Returns the open task that must change, because a label from the time `labelledAt` asks for this priority. A newer
 * `peer submit --priority` wins over the label, also when a restarted poller reads the label's event again.
 */
export function findTaskToPrioritize(
  lookup: TaskLookup,
  key: TaskKey,
  priority: Priority,
  labelledAt: WallMs,
): TaskId | null {
  const latest = findLatestTask(lookup, key);
  if (latest === null || isTerminal(latest.state) || priorityOf(latest.task.body, latest.state) === priority)
    return null;
  const { source, createdAt, round } = latest.task.body;
  // A later round may have inherited both its trigger and its priority.
  const triggeredAt = round === 1 && source.type === 'issue' ? source.trigger?.at : undefined;
  const setAt = latest.story.findLast(({ event }) => event === DecidingEvents.priority)?.at ?? triggeredAt ?? createdAt;
  return labelledAt + forgePrecisionMs > setAt ? latest.task.id : null;
}

/** Returns the priority that a person has chosen for an issue, without the step that an answer adds. */
export function findChosenPriority(lookup: TaskLookup, key: TaskKey): Priority | null {
  const rounds = lookup.rounds(key).toSorted((a, b) => a.round - b.round);
  const tasks = rounds.flatMap(({ task }) => lookup.task(task) ?? []);
  const chosen = tasks.findLast(({ task, state }) => state.priority !== undefined || !task.body.answers?.length);
  const { task, state } = chosen ?? tasks[0] ?? {};
  return Priorities.find((known) => known === (state?.priority ?? task?.body.priority)) ?? null;
}

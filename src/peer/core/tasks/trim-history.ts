import type { TaskHistoryEvent } from '../../../protocol/summary.ts';
import { mustReachAll } from './late-events.ts';

/**
 * Keeps the newest events. Checkpoints go first, because a long attempt makes many, and the state has them too. Events
 * that must reach all PCs go last, because nothing else records them: a discarded cost would be missing from the total.
 */
export function trimHistory(events: readonly TaskHistoryEvent[], maxCount: number): TaskHistoryEvent[] {
  if (events.length <= maxCount) return [...events];
  const dropped = new Set(events.toSorted((a, b) => rankOf(a) - rankOf(b)).slice(0, events.length - maxCount));
  return events.filter((event) => !dropped.has(event));
}

function rankOf(event: TaskHistoryEvent): number {
  if (event.event === 'checkpoint') return 0;
  return mustReachAll(event) ? 2 : 1;
}

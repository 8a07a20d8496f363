/**
 * When two histories of a task meet, the state of one is discarded, and its costs with it. Each worker then adds what
 * its own attempts have cost to the task's history, which every version merges and forwards.
 */
import { DecidingEvents } from '../deciding-events.ts';
import { activePhase, type TaskState } from '../state.ts';
import type { TaskHistory, TaskHistoryEvent } from '../summary.ts';
import type { PeerId, WallMs } from '../values/ids.ts';
import { addUsd, remainingUsd } from '../values/money.ts';

export const isDiscardedAttempt = ({ event }: TaskHistoryEvent): boolean => event === DecidingEvents.discarded;

export interface DiscardedCost {
  readonly worker: PeerId;
  readonly attempt: number;
  readonly at: WallMs;
  readonly agent: string | null;
  /** The part of the attempt's cost that the task's state lacks. */
  readonly costUsd: number;
}

export function listDiscardedCosts({ state, story }: TaskHistory): readonly DiscardedCost[] {
  const latest = new Map(story.filter(isDiscardedAttempt).map((event) => [`${event.by} ${event.attempt}`, event]));
  return [...latest.values()].flatMap(({ by: worker, attempt = 0, at, agent = null, costUsd: totalUsd = 0 }) => {
    const costUsd = remainingUsd(totalUsd, recordedCostOf(state, worker, attempt));
    // The cost of the current attempt is in the task's progress.
    const active = activePhase(state);
    const isCurrent = active?.worker === worker && active.attempt === attempt;
    return costUsd > 0 && !isCurrent ? { worker, attempt, at, agent, costUsd } : [];
  });
}

export const discardedUsdOf = (task: TaskHistory): number =>
  listDiscardedCosts(task).reduce((sum, { costUsd }) => addUsd(sum, costUsd), 0);

export const recordedCostOf = ({ attempts }: TaskState, peer: PeerId, attempt: number): number =>
  attempts.find(({ number, worker }) => number === attempt && worker === peer)?.costUsd ?? 0;

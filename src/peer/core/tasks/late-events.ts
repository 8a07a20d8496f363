/** History events that a PC adds without a leader. Sync compares only states, so they need a way of their own. */

import { isAttachedText } from '../../../protocol/stored/texts.ts';
import type { Summary, TaskHistoryEvent } from '../../../protocol/summary.ts';
import { isDiscardedAttempt } from '../../../protocol/task/discarded-costs.ts';
import { interruptedEvent } from '../../../protocol/task/interruptions.ts';
import { isOverruledRequest } from '../../../protocol/task/overruled.ts';
import type { TaskId } from '../../../protocol/values/ids.ts';
import { Limits } from '../../../protocol/values/limits.ts';
import type { Step } from '../step/step.ts';

interface Summaries {
  summaryOf(task: TaskId): Summary | null;
  applySummary(summary: Summary, step: Step): boolean;
}

/** Whether the event must be on disk at once, and be sent to each PC that comes back. */
export const mustReachAll = (event: TaskHistoryEvent): boolean =>
  isDiscardedAttempt(event) || isOverruledRequest(event) || event.event === interruptedEvent;

/** Adds the event here, and tells all live peers. Does nothing before the task's first summary. */
export function shareEvent(catalogue: Summaries, task: TaskId, event: TaskHistoryEvent, step: Step): void {
  const known = catalogue.summaryOf(task);
  if (known === null) return;
  // A peer may learn of the task's end from this summary, and then needs the agent's texts too.
  const texts = known.story.filter(isAttachedText).slice(1 - Limits.historyEventsPerSummary);
  const summary = { ...known, story: [...texts, event] };
  catalogue.applySummary(summary, step);
  step.broadcast({ type: 'summary', summary });
}

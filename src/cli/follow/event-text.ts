import { isAboutBusyRefusal, ordinalOf } from '../../view/task/attempts.ts';
import type { TaskJson } from '../../view/task-json.ts';
import { explainPlacement } from '../../view/text/placement/placement-reason.ts';
import { attemptText, type PeerNameLookup } from '../../view/text/task-text.ts';

/**
 * Formats a task event for `--follow` output. Returns null to hide an event that is internal, or that the task's final
 * status line already reports.
 */
export function formatTaskEvent(
  entry: TaskJson['history'][number],
  task: TaskJson,
  nameOf: PeerNameLookup,
): string | null {
  const { event, detail, attempt: attemptNumber } = entry;
  const attempt = task.attempts.find((candidate) => candidate.number === attemptNumber);
  if (isAboutBusyRefusal(entry, task)) return null;
  switch (event) {
    case 'leader':
    case 'moved':
    case 'cancelled':
    case 'failed':
      return null;
    case 'assigned': {
      // Explain the choice of worker only for the latest assignment: the task stores no bids for earlier assignments.
      const isLatestAssignment =
        (attemptNumber ?? task.attempt) === task.attempt &&
        entry === task.history.findLast((candidate) => candidate.event === 'assigned');
      return `attempt ${ordinalOf(task, attemptNumber ?? task.attempt)} on ${(isLatestAssignment ? explainPlacement(task, nameOf) : null) ?? nameOf(attempt?.worker ?? null)}`;
    }
    case 'checkpoint':
      return "saved the agent's progress";
    case 'publishing':
      return 'publishing the result';
    case 'note':
      return `message for the agent: ${detail}`;
    case 'note-late':
      return `this message came too late for the agent: ${detail}`;
    case 'stalled':
      return `waiting: ${detail}`;
    case 'lapsed':
    case 'ended':
      if (attempt == null || attempt.outcome === null) return detail;
      return attempt.outcome === 'done' ? null : `attempt ${attemptText(attempt, task, nameOf)}`;
    default:
      return `${event}: ${detail}`;
  }
}

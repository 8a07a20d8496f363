import type { TaskJson } from '../../facts/task-json.ts';
import { attemptText, type Names } from '../../facts/task-text.ts';
import { whyThisPc } from '../../facts/why-this-pc.ts';

/**
 * An event of a task in plain words, for somebody who waits for the result. Null if it means nothing to them, or if the
 * last line repeats it. `peer task` shows everything.
 */
export function eventText(entry: TaskJson['history'][number], task: TaskJson, nameOf: Names): string | null {
  const { event, detail, attempt: number } = entry;
  const attempt = task.attempts.find((one) => one.number === number);
  switch (event) {
    case 'leader':
    case 'moved':
    case 'cancelled':
    case 'failed':
      return null;
    case 'assigned': {
      // A task has only the bids of its last auction.
      const isLast = entry === task.history.findLast((one) => one.event === 'assigned');
      return `attempt ${number ?? task.attempt} on ${(isLast ? whyThisPc(task, nameOf) : null) ?? nameOf(attempt?.worker ?? null)}`;
    }
    case 'checkpoint':
      return 'the work so far is saved';
    case 'publishing':
      return 'the result is being published';
    case 'note':
      return `the agent is told: ${detail}`;
    case 'note-late':
      return `too late for the agent: ${detail}`;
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

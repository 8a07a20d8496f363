/**
 * If all PCs stop at once, no leader may be left to commit the end of an attempt. The attempt then lapses later, as if
 * its PC had crashed. So the stopping worker adds an event to the history.
 */
import type { AttemptRecord } from '../state.ts';
import type { TaskHistory } from '../summary.ts';

export const interruptedEvent = 'interrupted';

/** Returns the attempts and the history for display: an attempt whose peer was stopped was not lost. */
export function withInterruptions({ state, story }: TaskHistory) {
  const wasInterrupted = ({ number, worker, outcome }: AttemptRecord): boolean =>
    outcome?.type === 'lapsed' &&
    story.some(({ event, attempt, by }) => event === interruptedEvent && attempt === number && by === worker);
  const numbers = state.attempts.filter(wasInterrupted).map(({ number }) => number);
  const outcome = { type: 'drained', reason: 'its peer was stopped' } as const;
  return {
    attempts: state.attempts.map((attempt) => (numbers.includes(attempt.number) ? { ...attempt, outcome } : attempt)),
    story: story.filter(({ event, attempt = 0 }) => event !== 'lapsed' || !numbers.includes(attempt)),
  };
}

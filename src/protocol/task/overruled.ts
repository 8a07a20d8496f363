/**
 * A cancel or a note can be accepted on a PC whose history of the task then loses (O3). That PC adds an event to the
 * surviving history, which every version merges and forwards.
 */
import { DecidingEvents } from '../deciding-events.ts';
import { notesWithText, type TaskState } from '../state.ts';
import type { TaskHistoryEvent } from '../summary.ts';

export const isOverruledRequest = ({ event }: TaskHistoryEvent): boolean =>
  event === DecidingEvents.cancelOverruled || event === DecidingEvents.noteOverruled;

/** What a person has asked for, and a result ignores. */
export interface OverruledRequests {
  readonly cancel: boolean;
  /** The texts of the notes that no agent has received. */
  readonly notes: string[];
}

/** Returns null unless the task has a result that ignores a request. */
export function findOverruledRequests(state: TaskState, story: readonly TaskHistoryEvent[]): OverruledRequests | null {
  if (state.phase.name !== 'done') return null;
  const cancel = story.some(({ event }) => event === DecidingEvents.cancelOverruled);
  const received = notesWithText(state).map(({ text }) => text);
  const missed = story.filter(
    ({ event, detail }) => event === DecidingEvents.noteOverruled && !received.includes(detail),
  );
  return cancel || missed.length > 0 ? { cancel, notes: [...new Set(missed.map(({ detail }) => detail))] } : null;
}

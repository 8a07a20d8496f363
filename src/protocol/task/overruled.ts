/**
 * A cancel or a note can be accepted on a PC whose history of the task then loses (O3). That PC adds an event to the
 * surviving history, which every version merges and forwards.
 */
import { DecidingEvents } from '../deciding-events.ts';
import { notesWithText } from '../state.ts';
import type { TaskHistory, TaskHistoryEvent } from '../summary.ts';

export const isOverruledRequest = ({ event }: TaskHistoryEvent): boolean =>
  event === DecidingEvents.cancelOverruled || event === DecidingEvents.noteOverruled;

/** Returns what a person has asked for, and the task's result ignores: a cancel, or the texts of notes. Null if nothing. */
export function findOverruledRequests({ state, story }: TaskHistory): { cancel: boolean; notes: string[] } | null {
  if (state.phase.name !== 'done') return null;
  const cancel = story.some(({ event }) => event === DecidingEvents.cancelOverruled);
  const sent = story.flatMap(({ event, detail }) => (event === DecidingEvents.noteOverruled ? detail : []));
  const notes = [...new Set(sent).difference(new Set(notesWithText(state).map(({ text }) => text)))];
  return cancel || notes.length > 0 ? { cancel, notes } : null;
}

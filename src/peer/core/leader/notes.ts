import type { MessageOf } from '../../../protocol/messages.ts';
import {
  activePhase,
  appendNote,
  hasNote,
  isTooLateForNotes,
  type TaskState,
  unacknowledgedNotes,
} from '../../../protocol/state.ts';
import { Limits } from '../../../protocol/values/limits.ts';
import type { Note } from '../../../protocol/values/notes.ts';
import { unexpiredRequests } from '../electors/seats.ts';
import type { Step } from '../step/step.ts';
import type { Tenure } from './tenure.ts';

type NoteResult = MessageOf<'note-answer'>['result'];

/**
 * Writes users' pending notes to the register, one at a time, and answers the requests. `state` is the committed state.
 * `acknowledgedKeys` are the note keys that the worker has reported. Returns true if a write was started.
 *
 * A request is answered only after the worker has acknowledged the note, because the agent may finish before the note
 * reaches it.
 */
export function tryWriteNote(
  tenure: Tenure,
  state: TaskState,
  acknowledgedKeys: readonly string[],
  step: Step,
): boolean {
  const { seat, task, deps } = tenure;
  const unacknowledged = activePhase(state) === null ? [] : unacknowledgedNotes(state, acknowledgedKeys);
  for (const { from, request, note } of unexpiredRequests(seat.notes, step.monoMs, deps.config.timing)) {
    if (unacknowledged.some(({ key }) => key === note.key)) continue;
    const result = hasNote(state, note.key) ? 'noted' : findNoteRefusal(tenure, state);
    if (result === null) {
      tenure.announcer.recordEvent('note', formatNote(note), step);
      tenure.write((previous) => appendNote(previous, note), step);
      return true;
    }
    step.send(from, { type: 'note-answer', task, request, result });
    seat.notes = seat.notes.filter((pending) => pending.request !== request);
  }
  return false;
}

/** Returns why the task accepts no more notes, or null if it does. */
function findNoteRefusal({ generation, deps }: Tenure, state: TaskState): NoteResult | null {
  if (isTooLateForNotes(state)) return 'publishing';
  const worker = activePhase(state)?.worker;
  const involved = worker === undefined ? generation.electorate : [...generation.electorate, worker];
  if (!deps.membership.allSupportNotes(involved)) return 'outdated';
  return (state.notes?.length ?? 0) < Limits.notes ? null : 'full';
}

const formatNote = ({ by, text }: Note): string => (by === null ? text : `${by}: ${text}`);

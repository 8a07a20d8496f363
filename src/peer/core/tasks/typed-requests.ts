/** What people type into a terminal or the web page. Unlike a comment, no poller can find it again on the forge. */

import type { Task } from '../../../protocol/record.ts';
import { isTerminal, notesWithText, type TaskState } from '../../../protocol/state.ts';
import { existingBranchOf } from '../../../protocol/task/source.ts';
import type { Note } from '../../../protocol/values/attempt/notes.ts';
import { isRecheck } from '../../../protocol/values/task-key.ts';
import type { TaskAnnotations } from '../step/stored.ts';

interface NoteSources extends Pick<TaskAnnotations, 'pendingRequests'> {
  readonly state: TaskState;
}

/** Returns the typed notes, both committed and pending. */
export function typedNotesOf({ state, pendingRequests = [] }: NoteSources): readonly Note[] {
  const pending = pendingRequests.flatMap((request) => (request.type === 'note' ? request.note : []));
  return [...notesWithText(state), ...pending].filter(({ by }) => by === null);
}

/** Whether the task has not ended, and a PC that does not know it would overlook what a person has typed (C10). */
export const hasTypedRequest = (entry: NoteSources & { readonly task: Task }): boolean =>
  !isTerminal(entry.state) && (isRequestOnPull(entry.task) || typedNotesOf(entry).length > 0);

/** A record does not say where a retry was typed, so this excludes only the follow-ups that a poller derives itself. */
function isRequestOnPull({ body }: Task): boolean {
  const branch = existingBranchOf(body);
  if (!branch?.pull || isRecheck(body)) return false;
  return branch.followUp === null || body.round > 1;
}

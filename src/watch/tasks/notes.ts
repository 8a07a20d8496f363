/** A note is what a person tells an agent whose task has already been submitted. */
import { createHash } from 'node:crypto';
import { isTerminal } from '../../protocol/state.ts';
import { commentKey, type Note } from '../../protocol/values/attempt/notes.ts';
import type { TaskId, TaskKey, WallMs } from '../../protocol/values/ids.ts';
import { Limits } from '../../protocol/values/limits.ts';
import type { Command } from '../commands/command.ts';
import { toNoteText } from '../commands/syntax/grammar.ts';
import { listRounds } from './issue-rounds.ts';
import { commentIdsToAnswer, listAgentTasks, type TaskLookup } from './known-task.ts';
import { isMissingFromPrompt } from './rounds.ts';

/** The same words get the same key on every PC. The agent need not reply to such a note. */
export function toRemarkNote(id: number, by: string, at: WallMs, text: string): Note {
  const key = createHash('sha256').update(`${id} ${text}`).digest('hex').slice(0, 16);
  return { key, by, at, text: text.slice(0, Limits.answer).toWellFormed() };
}

/** Returns the note for each open task that lacks the request. `keyOrPrefix` is an issue's key, or a pull request's prefix. */
export function listNotesFor(lookup: TaskLookup, keyOrPrefix: string, { by, at, comment, text }: Command) {
  const message = toNoteText(text);
  if (comment === null || message === '') return [];
  const note = { key: commentKey(comment), by: by?.login ?? 'ghost', at, text: message };
  return listAgentTasks(lookup, keyOrPrefix).flatMap(({ task, state }) => {
    const { key, source } = task.body;
    const isUnrelated = keyOrPrefix.endsWith(':')
      ? source.type !== 'pull' || commentIdsToAnswer(source).includes(comment)
      : key !== keyOrPrefix;
    if (isUnrelated || isTerminal(state)) return [];
    const round = listRounds(lookup, key).find((candidate) => candidate.task === task.id);
    return round !== undefined && isMissingFromPrompt({ at, text }, round) ? { task: task.id, note } : [];
  });
}

/** Returns the open tasks with this key that lack the remark. Requests must still find room, so two places stay free. */
export const listTasksToTell = (lookup: TaskLookup, key: TaskKey, remark: Note): readonly TaskId[] =>
  listAgentTasks(lookup, key).flatMap(({ task, state }) => {
    const { notes = [] } = state;
    const isNew = task.body.key === key && !isTerminal(state) && !notes.some((note) => note.key === remark.key);
    return isNew && notes.length < Limits.notes - 2 ? task.id : [];
  });

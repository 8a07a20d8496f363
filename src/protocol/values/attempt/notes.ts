import { z } from 'zod';
import { wallMsSchema } from '../ids.ts';
import { Limits } from '../limits.ts';
import { digestOf, type PassageVersion, passageVersionSchema } from './passage-version.ts';

/** Identifies the event that a note came from, so that the note is deduplicated across peers. */
const noteKeySchema = z
  .string()
  .max(20)
  .regex(/^[a-z0-9-]+$/);

/** A user's message to a running task. */
export const noteSchema = z.object({
  key: noteKeySchema,
  /** The author's GitHub login, or null if the note was sent with an issue-mesh command. */
  by: z.string().min(1).max(100).nullable(),
  at: wallMsSchema,
  text: z.string().min(1).max(Limits.answer),
  /** The comment or description that the note quotes, and its issue. If `isCut`, the worker reads the rest there. */
  about: passageVersionSchema.extend({ issue: z.int().positive(), isCut: z.boolean() }).optional(),
});
export type Note = Readonly<z.infer<typeof noteSchema>>;

/** Notes as stored in a task's state. An entry that was stored beside the first release may be only a key. */
export const storedNotesSchema = z.array(z.union([noteSchema, z.object({ key: noteKeySchema })])).max(Limits.notes);
export const noteKeysSchema = z.array(noteKeySchema).max(Limits.notes);

export const commentKey = (commentId: number): string => `comment-${commentId}`;

/** Returns the id of the comment that a note came from, or null if the note did not come from GitHub. */
export function parseCommentKey(key: string): number | null {
  const [, id] = /^comment-(\d+)$/.exec(key) ?? [];
  return id === undefined ? null : Number(id);
}

export const versionOfNote = ({ key, text, about }: Note): PassageVersion => ({
  id: about?.id ?? key,
  digest: about?.digest ?? digestOf(text),
});

/** A comment that has reached an agent as a note. An older peer does not say on which issue or pull request it is. */
export interface NotedComment {
  readonly id: number;
  readonly issue: number | undefined;
}

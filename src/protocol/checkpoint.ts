import { z } from 'zod';
import { extensible } from './values/bounds.ts';
import { blobIdSchema, commitIdSchema, peerIdSchema, taskIdSchema, wallMsSchema } from './values/ids.ts';
import { Limits } from './values/limits.ts';
import { noteKeysSchema } from './values/notes.ts';

/** Describes a worker's saved progress. `blob` is the hash of the checkpoint data. */
export const checkpointSchema = extensible({
  blob: blobIdSchema,
  bytes: z.int().positive().max(Limits.finishedWork),
  /** The commit that the work started from. Equals `commit`, the latest commit, if no file has changed yet. */
  base: commitIdSchema,
  commit: commitIdSchema,
  attempt: z.int().positive(),
  /** Sequence number of the checkpoint within its attempt. */
  number: z.int().positive(),
  /** Whether the agent had finished, so that only publishing remains. */
  finished: z.boolean(),
  /**
   * The executor whose session is included, or null if there is no session. Other executors continue from the commit
   * alone.
   */
  session: z.string().min(1).max(50).nullable(),
  /** The keys of the notes that the agent has acknowledged. */
  heard: noteKeysSchema.readonly().optional(),
  at: wallMsSchema,
});
export type Checkpoint = z.infer<typeof checkpointSchema>;

export const isNewerCheckpoint = (checkpoint: Checkpoint, other: Checkpoint | null): boolean =>
  other === null ||
  checkpoint.attempt > other.attempt ||
  (checkpoint.attempt === other.attempt && checkpoint.number > other.number);

/** An attempt's saved work, and the peers that have a copy. The next attempt continues from it. */
export const savedWorkSchema = z.object({
  /** The task that the attempt belongs to: the current task, or an earlier round with the same key. */
  task: taskIdSchema,
  checkpoint: checkpointSchema,
  /** The electors of that task, and the worker. */
  holders: z.array(peerIdSchema).max(Limits.electors + 1),
});
export type SavedWork = z.infer<typeof savedWorkSchema>;

/** Work that could not be saved as a checkpoint. It remains in a folder on `peer`, where a retry can continue it. */
export const unsavedWorkSchema = z.object({ task: taskIdSchema, peer: peerIdSchema });
export type UnsavedWork = z.infer<typeof unsavedWorkSchema>;

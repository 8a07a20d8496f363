import { z } from 'zod';
import { noteKeysSchema, noteSchema } from './values/attempt/notes.ts';
import { extensible } from './values/bounds.ts';
import { blobIdSchema, commitIdSchema, peerIdSchema, taskIdSchema, wallMsSchema } from './values/ids.ts';
import { Limits } from './values/limits.ts';
import { openEnum } from './values/newer.ts';
import { otherRepositoryIdsSchema } from './values/schemas.ts';

/** Describes a worker's saved progress. `blob` is the hash of the checkpoint data. */
export const checkpointSchema = extensible({
  blob: blobIdSchema,
  bytes: z.int().positive().max(Limits.finishedCheckpoint),
  /** The commit that the work started from. Equals `commit` if no file has changed yet. */
  base: commitIdSchema,
  /** The latest commit of the saved work. */
  commit: commitIdSchema,
  attempt: z.int().positive(),
  /** Sequence number of the checkpoint within its attempt. */
  number: z.int().positive(),
  /** Whether the agent had finished, so that only publishing remains. */
  finished: z.boolean(),
  /**
   * Set once a turn of the agent has ended, whose result can be delivered without further cost. `checks`: the next step
   * needs no agent. `agent`: a further turn or a review comes next, if the task has budget left.
   */
  awaits: openEnum(['checks', 'agent']).optional(),
  /**
   * Name of the executor whose agent session the checkpoint includes, or null if it includes none. A different executor
   * ignores the session and continues from the commit.
   */
  session: z.string().min(1).max(50).nullable(),
  /** Set if it includes the agent's output folder, which every executor can use. */
  output: z.literal(true).optional(),
  /** Set if an agent of this work had lent files or passed secrets, which its pictures may show. */
  hadSecrets: z.literal(true).optional(),
  /** The other repositories that the agent could read. The work is resumed only while all of them are allowed. */
  with: otherRepositoryIdsSchema.optional(),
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
  /**
   * The task whose attempt saved the work: the current task, or an earlier round of it if the current task is a retry.
   */
  task: taskIdSchema,
  checkpoint: checkpointSchema,
  /** The peers that may hold a copy: the electors of `task`, the worker, and after a takeover the first electors. */
  holders: z.array(peerIdSchema).max(Limits.electors + 1),
});
export type SavedWork = z.infer<typeof savedWorkSchema>;

/** Work that could not be saved as a checkpoint. It remains in a folder on `peer`, where a retry can continue it. */
export const unsavedWorkSchema = z.object({ task: taskIdSchema, peer: peerIdSchema });
export type UnsavedWork = z.infer<typeof unsavedWorkSchema>;

/** Work from a task or history that has lost. It replaces no checkpoint from after `asOf`. */
export const salvagedWorkSchema = z.object({
  /** The survivor's checkpoint when the work was salvaged. */
  replaces: blobIdSchema.nullable(),
  saved: savedWorkSchema,
  notes: z.array(noteSchema).max(Limits.notes).readonly(),
  asOf: wallMsSchema,
});
export type SalvagedWork = z.infer<typeof salvagedWorkSchema>;

/** The event in a task's history for an attempt that has started without the work of the previous round. */
export const workMissingEvent = 'afresh';

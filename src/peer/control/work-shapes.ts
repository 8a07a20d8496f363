import { z } from 'zod';
import { knownRepositorySchema, localDraftSchema } from '../../protocol/record.ts';
import { commitIdSchema } from '../../protocol/values/ids.ts';
import { nameSchema } from '../../protocol/values/schemas.ts';
import { time } from '../../view/task-json.ts';
import { submittedSchema } from './shapes.ts';

/** A task's saved work. The requests in this file contain local paths, so only the control socket serves them. */

const workSchema = z.object({
  /** The branch that contains the work. Null if the work is not published. */
  branch: z.string().nullable(),
  /** The commit that the work started from. Null means the parent of `commit`. */
  base: commitIdSchema.nullable(),
  commit: commitIdSchema,
  at: time,
  /**
   * The local checkpoint file, and the executor whose session it contains. Null if the work exists only on the branch.
   */
  bundle: z.object({ file: z.string(), session: z.string().nullable() }).nullable(),
});
/** `work` is null if nothing was saved or the saved work has been deleted. */
export const workJsonSchema = z.object({ repository: knownRepositorySchema, work: workSchema.nullable() });
export type WorkJson = z.infer<typeof workJsonSchema>;

/**
 * Asks to take over a task. `by` is the name of the user's PC. `cancel` also ends a task without a running agent, which
 * deletes its saved work.
 */
export const takeRequestSchema = z.strictObject({ by: nameSchema, cancel: z.boolean() });

/** `idle`: no agent is working on the task. `finished`: the work is published or being published. */
export const takeReplySchema = z.object({ type: z.enum(['taken', 'idle', 'finished', 'unanswered']) });
export type TakeReply = z.infer<typeof takeReplySchema>;

/** `file` is the path of the checkpoint that the draft's source refers to. */
export const handoverRequestSchema = z.strictObject({ draft: localDraftSchema, again: z.boolean(), file: z.string() });

/** `holders` lists the names of the other PCs that store a copy of the work. */
export const handoverReplySchema = z.object({ reply: submittedSchema, holders: z.array(z.string()) });

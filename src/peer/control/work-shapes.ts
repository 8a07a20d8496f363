import { z } from 'zod';
import { time } from '../../facts/task-json.ts';
import { knownRepositorySchema, ownDraftSchema } from '../../protocol/record.ts';
import { commitIdSchema } from '../../protocol/values/ids.ts';
import { nameSchema } from '../../protocol/values/schemas.ts';
import { submittedSchema } from './shapes.ts';

/** These requests name files of this PC, so only its control socket serves them. */

const workSchema = z.object({
  /** The branch that has the work. Null if it is not published. */
  branch: z.string().nullable(),
  /** The commit that the work started from. Null: the parent of `commit`. */
  base: commitIdSchema.nullable(),
  commit: commitIdSchema,
  at: time,
  /** The checkpoint on this PC, and the executor whose session it contains. Null if only the branch has the work. */
  bundle: z.object({ file: z.string(), session: z.string().nullable() }).nullable(),
});
/** `work` is null if nothing is saved, or not any more. */
export const workJsonSchema = z.object({ repository: knownRepositorySchema, work: workSchema.nullable() });
export type WorkJson = z.infer<typeof workJsonSchema>;

/** `by`: the name of the person's PC. `cancel`: ends a task on which no agent works, which removes its saved work. */
export const takeRequestSchema = z.strictObject({ by: nameSchema, cancel: z.boolean() });

/** `idle`: no agent works on it. `finished`: the work is published, or about to be. */
export const takeReplySchema = z.object({ type: z.enum(['taken', 'idle', 'finished', 'unanswered']) });
export type TakeReply = z.infer<typeof takeReplySchema>;

/** `file` is the checkpoint that the draft's source names. */
export const handoverRequestSchema = z.strictObject({ draft: ownDraftSchema, again: z.boolean(), file: z.string() });

/** `holders`: the names of the other PCs that have the work. */
export const handoverReplySchema = z.object({ reply: submittedSchema, holders: z.array(z.string()) });

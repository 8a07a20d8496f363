import { z } from 'zod';
import { localDraftSchema } from '../../../protocol/task/draft.ts';
import { knownRepositorySchema } from '../../../protocol/task/repository-schema.ts';
import { continuedBranchSchema } from '../../../protocol/task/source.ts';
import { passageVersionSchema } from '../../../protocol/values/attempt/passage-version.ts';
import { commitIdSchema, taskIdSchema } from '../../../protocol/values/ids.ts';
import { nameSchema } from '../../../protocol/values/schemas.ts';
import { timestampSchema } from '../../../view/task-json.ts';
import { submitReplySchema } from './peer.ts';

/** The body of `POST /api/tasks` as the CLI sends it. */
export const submissionSchema = z.strictObject({ draft: localDraftSchema, again: z.boolean().default(false) });

export const workQuerySchema = z.object({
  /** Leaves out the work that later tasks have saved but not published. */
  published: z.literal('true').optional(),
});
export type WorkQuery = z.infer<typeof workQuerySchema>;

/** A task's saved work. */
const workSchema = z.object({
  /** The branch that contains the work. Null if the work is not published. */
  branch: z.string().nullable(),
  /** The commit that the work started from. Null means the parent of `commit`. */
  base: commitIdSchema.nullable(),
  commit: commitIdSchema,
  at: timestampSchema,
  /**
   * The work as a local git bundle, or null if the work exists only on the branch. `session` names the executor whose
   * agent session is stored in the bundle.
   */
  bundle: z.object({ file: z.string(), session: z.string().nullable() }).nullable(),
});

/** What all tasks of one piece of work have in common. */
export const lineageSchema = z.object({
  /** The newest task. */
  task: taskIdSchema,
  /** All tasks, oldest first. */
  tasks: z.array(taskIdSchema),
  /** The branch that the work aims at. Null for the default branch. */
  base: z.string().nullable(),
  /** The branch on which the work goes on. Null if it is not published, or was merged or closed. */
  continues: continuedBranchSchema.nullable(),
  /** The head that a person last handed over, and the branch of their clone that it came from. */
  handover: z.object({ commit: commitIdSchema, localBranch: z.string().nullable() }).nullable(),
  /** The comments and reviews that finished agents have received. `isRequest`: the agent was to act on it. */
  received: z.array(passageVersionSchema.extend({ isRequest: z.boolean() })).optional(),
});
export type LineageJson = z.infer<typeof lineageSchema>;

/** `work` is null if nothing was saved or the saved work has been deleted. */
export const workJsonSchema = z.object({
  repository: knownRepositorySchema,
  work: workSchema.nullable(),
  lineage: lineageSchema,
});
export type WorkJson = z.infer<typeof workJsonSchema>;

/**
 * A user's request to take over a task from the mesh. `by` is the name of the user's PC. `cancel` applies if no agent
 * is working on the task: true cancels the task, and false yields the reply `idle`.
 */
export const takeOverRequestSchema = z.strictObject({ by: nameSchema, cancel: z.boolean() });

/**
 * `taken`: the task has ended, and the user has taken it over.
 * `idle`: no agent is working on the task.
 * `finished`: the work is published or being published.
 * `unanswered`: the task did not end in time.
 */
export const takeOverReplySchema = z.object({ type: z.enum(['taken', 'idle', 'finished', 'unanswered']) });
export type TakeOverReply = z.infer<typeof takeOverReplySchema>;

/**
 * A request to submit a task that continues a user's local work. `file` is the path of the checkpoint that contains the
 * work. With `again`, the task is submitted even if an earlier task with the same key has ended.
 */
export const handoverRequestSchema = z.strictObject({ draft: localDraftSchema, again: z.boolean(), file: z.string() });

/** `holders` lists the names of the other PCs that store a copy of the work. */
export const handoverReplySchema = z.object({ reply: submitReplySchema, holders: z.array(z.string()) });

/** The reply of `GET /api/tasks/{id}/request`. */
export const requestReplySchema = z.object({
  /** Null if the task is about an issue or a pull request, whose text is on the forge. */
  prompt: z.string().nullable(),
  /**
   * The answers, corrections and requests that the task has got, oldest first. `question` may be empty. `by` is absent for a
   * text from a terminal or the page.
   */
  replies: z.array(z.object({ question: z.string(), text: z.string(), by: z.string().exactOptional() })),
});

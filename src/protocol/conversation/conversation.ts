/**
 * A task's conversation is all that people have written about its work. Every version reads the plain texts `prompt`,
 * `source.origin` and `answers`. This record adds their structure, so that the next round can tell what is new.
 */
import { z } from 'zod';
import { passageVersionSchema } from '../values/attempt/passage-version.ts';
import { taskIdSchema, wallMsSchema } from '../values/ids.ts';
import { Limits } from '../values/limits.ts';

/** Whether a text's author has write access. Absent if it has no author, or if an older peer has read it. */
const accessSchema = z.enum(['write', 'none']).optional().catch(undefined);

/** A passage is one description, comment, review or linked issue. */
const outlineEntrySchema = passageVersionSchema.extend({
  /** The length of its text. 0 if a request of this task quotes it. */
  length: z.int().nonnegative(),
  /**
   * `kept`: later rounds copy it, such as a stranger's comment. `request`: it is only for this task and its retries.
   * Any other passage is read anew for each round.
   */
  kind: z.enum(['kept', 'request']).optional().catch('kept'),
  access: accessSchema,
  /** Set if its text is in `source.origin`, and not in `prompt`. */
  isHistory: z.boolean().optional(),
});
export type OutlineEntry = z.infer<typeof outlineEntrySchema>;

/** What a person has said to an agent. Without `text`, it is the passage with the same id. */
const replySchema = passageVersionSchema.extend({
  /** Empty if the agent had asked nothing. */
  question: z.string().max(Limits.question),
  text: z.string().max(Limits.replyTexts).optional(),
  /** The author's login. Absent for a terminal and the page, whose text is trusted. */
  by: z.string().max(100).optional(),
  /** Only users with write access reply, unless this says otherwise. */
  access: accessSchema,
  /** The field of the task's `answers` that has the agent's words. Only the latest plan and message are kept. */
  repliesTo: z.enum(['plan', 'message']).optional().catch(undefined),
});
export type Reply = Readonly<z.infer<typeof replySchema>>;

export const conversationSchema = z.object({
  outline: z.array(outlineEntrySchema).max(Limits.passages).optional(),
  replies: z.array(replySchema).max(Limits.replies).optional(),
  /** The issue and the pull requests that the passages are from. */
  issue: z.int().positive().optional(),
  pulls: z.array(z.int().positive()).max(10).optional(),
  /** When the first request admitted the text of strangers (users without write access). */
  admittedAt: wallMsSchema.optional(),
  /** Set if a stranger may have edited the issue since then, so that the task has the earlier description. */
  hasUnreadEdit: z.boolean().optional(),
  /** Set if the issue's author is a stranger, and has commented since then. The task lacks those comments. */
  hasUnreadReply: z.boolean().optional(),
  /** A digest of those texts. People are told once about each. */
  unreadDigest: z.string().max(64).optional(),
  /** The login of the person whose comment has started a follow-up. */
  requestedBy: z.string().max(100).optional(),
  /** The failed task on the same pull request whose saved work a follow-up continues. */
  resumes: taskIdSchema.optional(),
  /** Why the round before this one has failed. */
  lastFailure: z.string().max(Limits.reason).optional(),
});
export type Conversation = Readonly<z.infer<typeof conversationSchema>>;

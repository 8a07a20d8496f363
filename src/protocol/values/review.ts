import { z } from 'zod';
import { blobIdSchema, commitIdSchema, peerIdSchema, taskIdSchema } from './ids.ts';
import { Limits } from './limits.ts';
import { costSchema } from './schemas.ts';

const duration = z.int().positive().max(Limits.timerMs);

/** Finished work that a PC asks another one to review, because it lacks the agent for it. */
export const reviewRequestSchema = z.object({
  task: taskIdSchema,
  /** The name of the agent. */
  agent: z.string().min(1).max(50),
  /** The checkpoint with the work. The PC that asks has it. */
  work: z.object({ blob: blobIdSchema, base: commitIdSchema, commit: commitIdSchema }),
  prompt: z.string().max(2 * Limits.prompt),
  limits: z.object({ wallMs: duration, idleMs: duration, costUsd: costSchema.nullable() }),
});
/** The PC that reviews adds what is left of its own budget for today, if it has one. */
export type ReviewRequest = z.infer<typeof reviewRequestSchema> & { readonly leftTodayUsd?: number };

/** The answer has one of these every few seconds. The last one has the `end`. */
export const reviewNewsSchema = z.object({
  progress: z.string().max(Limits.line),
  /** The PC that reviews. The one that asks fills it in. */
  by: peerIdSchema.optional(),
  costUsd: costSchema.nullable(),
  end: z
    .object({
      /** The agent's last message. */
      said: z.string().max(Limits.prompt).nullable(),
      /** Why it could not review the work; null if it has. */
      trouble: z.string().max(Limits.reason).nullable(),
    })
    .optional(),
});
export type ReviewNews = z.infer<typeof reviewNewsSchema>;

import { z } from 'zod';
import { blobIdSchema, commitIdSchema, peerIdSchema, taskIdSchema } from '../ids.ts';
import { Limits } from '../limits.ts';
import { costSchema, totalCostSchema } from '../schemas.ts';

const durationSchema = z.int().positive().max(Limits.timerMs);

/** A request to review finished work, sent by a PC that lacks the reviewing agent. */
export const reviewRequestSchema = z.object({
  task: taskIdSchema,
  /** Name of the agent that should do the review. */
  agent: z.string().min(1).max(50),
  /** The checkpoint with the work, available from the requesting PC. */
  work: z.object({ blob: blobIdSchema, base: commitIdSchema, commit: commitIdSchema }),
  prompt: z.string().max(2 * Limits.prompt),
  limits: z.object({ wallMs: durationSchema, idleMs: durationSchema, costUsd: costSchema.nullable() }),
  /** What the task has cost so far. A billed reviewer gets only the rest of the default budget. */
  taskCostUsd: totalCostSchema.exactOptional(),
});
/**
 * A review request. `leftTodayUsd` is the remaining daily budget of the receiving PC, which adds the field if it has
 * such a budget.
 */
export type ReviewRequest = z.infer<typeof reviewRequestSchema> & { readonly leftTodayUsd?: number };

/**
 * A progress update that the reviewing PC sends every few seconds. Only the final update includes `end`, the result.
 */
export const reviewUpdateSchema = z.object({
  progress: z.string().max(Limits.line),
  /** The reviewing PC. Filled in by the requester. */
  by: peerIdSchema.optional(),
  costUsd: costSchema.nullable(),
  end: z
    .object({
      /** The text of the reviewing agent's last message. */
      said: z.string().max(Limits.prompt).nullable(),
      /** The error message if the review failed, or null if it succeeded. */
      trouble: z.string().max(Limits.reason).nullable(),
    })
    .optional(),
});
export type ReviewUpdate = z.infer<typeof reviewUpdateSchema>;

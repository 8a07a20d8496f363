import { z } from 'zod';
import { peerIdSchema } from './ids.ts';
import { costSchema, modelSchema } from './schemas.ts';

/** What a worker says about an attempt besides its cost. Together with `agent`, it fits into `Limits.unknownFields`. */
export const attemptDetailsShape = {
  /** The last model that the agent worked with. Absent: the agent has not said. */
  model: modelSchema.optional().catch(undefined),
  /** The part of the cost that a reviewing agent has caused. `peer` is absent if it ran on the worker's PC. */
  review: z.object({ agent: z.string().max(20), peer: peerIdSchema.optional(), costUsd: costSchema }).optional(),
};
export type AttemptDetails = z.infer<z.ZodObject<typeof attemptDetailsShape>>;

/** Only the details, and only those that are known. */
export const detailsOf = ({ model, review }: AttemptDetails): AttemptDetails => ({
  ...(model !== undefined && { model }),
  ...(review !== undefined && { review }),
});

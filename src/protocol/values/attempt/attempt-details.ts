import { z } from 'zod';
import { peerIdSchema } from '../ids.ts';
import { costSchema, modelSchema } from '../schemas.ts';

/** With their keys and counts, the actions then take at most 215 of the `Limits.unknownFields` bytes. */
export const actionLimits = { count: 3, length: 50, totalBytes: 150 } as const;

/** One line of an agent's progress, such as `Bash npm test`, and how often the run has had that line. */
const agentActionSchema = z.object({ text: z.string().max(actionLimits.length), count: z.int().positive() });
export type AgentAction = z.infer<typeof agentActionSchema>;

/** Optional details that a worker reports about an attempt. New fields must fit in `Limits.unknownFields` bytes. */
export const attemptDetailsShape = {
  /** The last model that the agent used, if it reported one. */
  model: modelSchema.optional().catch(undefined),
  /**
   * The agent that reviewed the work, and its share of the cost. `peer` is absent if the review ran on the worker's PC.
   */
  review: z.object({ agent: z.string().max(20), peer: peerIdSchema.optional(), costUsd: costSchema }).optional(),
  /** Set if the task came with a conversation, and its agent had to start a new one. */
  lostSession: z.literal(true).optional(),
  /** Set if a subscription has billed some calls as extra usage. */
  extraUsage: z.literal(true).optional(),
  /** Set if the agent has ended with a question or a message, and has changed no file. */
  unchanged: z.literal(true).optional(),
  /** Set if the peer has resolved a conflict by itself, and no agent has run. */
  noAgent: z.literal(true).optional(),
  /** Set if the attempt has given its agent no turn, as when it only tests or publishes the work of another attempt. */
  noTurn: z.literal(true).optional(),
  /** Set if the finished work changes only workflows, and so is published only with `--allow-workflows`. */
  onlyWorkflows: z.literal(true).optional(),
  /** How often the agent was started, if more than once. Each repair of failing checks is another run. */
  runs: z.int().positive().optional().catch(undefined),
  /** The tokens that the agents' models have read and written, if they report that. */
  tokens: z.int().nonnegative().optional().catch(undefined),
  /** What the agent did last in a run that has failed, oldest first. */
  lastActions: z.array(agentActionSchema).max(actionLimits.count).optional().catch(undefined),
};
export type AttemptDetails = z.infer<z.ZodObject<typeof attemptDetailsShape>>;

/** Picks the detail fields from a larger object and omits undefined values. */
export const pickAttemptDetails = ({
  model,
  review,
  lostSession,
  extraUsage,
  unchanged,
  noAgent,
  noTurn,
  onlyWorkflows,
  runs,
  tokens,
  lastActions,
}: AttemptDetails): AttemptDetails => ({
  ...(model !== undefined && { model }),
  ...(review !== undefined && { review }),
  ...(lostSession !== undefined && { lostSession }),
  ...(extraUsage !== undefined && { extraUsage }),
  ...(unchanged !== undefined && { unchanged }),
  ...(noAgent !== undefined && { noAgent }),
  ...(noTurn !== undefined && { noTurn }),
  ...(onlyWorkflows !== undefined && { onlyWorkflows }),
  ...(runs !== undefined && { runs }),
  ...(tokens !== undefined && { tokens }),
  ...(lastActions !== undefined && { lastActions }),
});

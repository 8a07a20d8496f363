import { z } from 'zod';

/**
 * One item of a conversation, such as a message or a tool call. The schemas in this file cover only the parts of `codex
 * exec --json` that the peer uses.
 */
const itemSchema = z.object({
  id: z.string().max(200),
  type: z.string(),
  /** Set for `agent_message` and `reasoning` items. */
  text: z.string().optional(),
  /** `final_answer` for a message to the user, also one that a tool sends during the turn, or `commentary`. */
  phase: z.string().nullish(),
  /** Set for `error` items, which are only warnings. */
  message: z.string().optional(),
  status: z.string().optional(),
  /** Set for `command_execution` items. */
  command: z.string().optional(),
  aggregated_output: z.string().optional(),
  exit_code: z.int().nullish(),
  /** Set for `file_change` items. */
  changes: z
    .array(z.object({ path: z.string(), kind: z.string() }))
    .max(10_000)
    .optional(),
  /** Set for `todo_list` items. */
  items: z
    .array(z.object({ text: z.string(), completed: z.boolean() }))
    .max(1_000)
    .optional()
    .catch(undefined),
  /** Set for `mcp_tool_call` items. */
  server: z.string().optional(),
  tool: z.unknown().optional(),
  /** Set for `web_search` items. */
  query: z.string().optional(),
});
export type CodexItem = z.infer<typeof itemSchema>;

const eventSchema = z.discriminatedUnion('type', [
  z.object({ type: z.literal('thread.started'), thread_id: z.string().max(100) }),
  z.object({ type: z.literal('turn.completed') }),
  z.object({ type: z.literal('turn.failed'), error: z.object({ message: z.string() }) }),
  z.object({ type: z.literal('item.started'), item: itemSchema }),
  z.object({ type: z.literal('item.completed'), item: itemSchema }),
  /**
   * An error that the CLI may still recover from by retrying. If it gives up, a `turn.failed` event repeats the
   * message.
   */
  z.object({ type: z.literal('error'), message: z.string() }),
]);
export type CodexEvent = z.infer<typeof eventSchema>;

/** Validates a parsed line. Returns null if it is not an event that the peer uses. */
export const parseEvent = (json: unknown): CodexEvent | null => eventSchema.safeParse(json).data ?? null;

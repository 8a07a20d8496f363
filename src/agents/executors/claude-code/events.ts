import { z } from 'zod';
import { epochSeconds, tokenCount } from '../figures.ts';
import { ownAccountSchema } from '../gate/own-account.ts';

/** The parts of `--output-format stream-json` that the peer uses. Other types and fields are ignored. */
const blockSchema = z.object({
  type: z.string(),
  text: z.string().optional(),
  id: z.string().optional(),
  name: z.string().optional(),
  input: z.record(z.string(), z.unknown()).optional(),
  tool_use_id: z.string().optional(),
  is_error: z.boolean().optional(),
  content: z.unknown().optional(),
});
export type Block = z.infer<typeof blockSchema>;
const blocks = z.array(blockSchema).max(10_000);

const assistantSchema = z.object({
  type: z.literal('assistant'),
  message: z.object({ content: blocks }),
  /** The kind of error, if the API has failed permanently. The CLI then wrote the text itself. */
  error: z.string().nullish(),
});

const userSchema = z.object({
  type: z.literal('user'),
  message: z.object({ content: z.union([z.string(), blocks]) }),
  // Set if the CLI repeats a message from its standard input, because the model gets it now.
  isReplay: z.boolean().optional(),
  uuid: z.string().max(100).optional(),
});

const systemSchema = z.object({
  type: z.literal('system'),
  subtype: z.string(),
  // Fields of `init`.
  session_id: z.string().max(100).optional(),
  model: z.string().max(200).optional(),
  // Fields of `api_retry`.
  attempt: z.int().optional(),
  max_retries: z.int().optional(),
  error_status: z.int().nullish(),
  // Fields of `permission_denied`.
  tool_name: z.string().optional(),
  tool_use_id: z.string().optional(),
  message: z.string().optional(),
});

/** The usage of one call, as the API reports it. */
const callTokensSchema = z.object({
  input_tokens: tokenCount.nullish(),
  output_tokens: tokenCount.nullish(),
  cache_creation_input_tokens: tokenCount.nullish(),
  cache_read_input_tokens: tokenCount.nullish(),
});
export type CallTokens = z.infer<typeof callTokensSchema>;

/** The usage of one model in all calls of a run, as the CLI counts it. */
const modelTokensSchema = z.object({
  inputTokens: tokenCount,
  outputTokens: tokenCount,
  cacheCreationInputTokens: tokenCount,
  cacheReadInputTokens: tokenCount,
});
export type ModelTokens = z.infer<typeof modelTokensSchema>;

const streamSchema = z.object({
  type: z.literal('stream_event'),
  event: z.object({
    type: z.string(),
    message: z.object({ usage: callTokensSchema }).optional().catch(undefined),
    usage: callTokensSchema.optional().catch(undefined),
  }),
});

/** One limit of a plan. `utilization` is 1 when all of it is used. */
const windowSchema = z.object({
  utilization: z.number().min(0).optional().catch(undefined),
  resetsAt: epochSeconds.optional(),
});

const limitSchema = z.object({
  type: z.literal('rate_limit_event'),
  rate_limit_info: windowSchema.extend({
    status: z.string(),
    /** All limits. Older versions describe only the one that is about to be reached. */
    unifiedWindows: z.record(z.string(), windowSchema).catch({}),
    /** The plan's limit is reached, but the person pays for more. */
    isUsingOverage: z.boolean().optional(),
  }),
});

const resultSchema = z.object({
  type: z.literal('result'),
  /** Used only to recognize limits. `success` is unreliable: the CLI also reports it when the API has failed. */
  subtype: z.string(),
  is_error: z.boolean(),
  result: z.string().optional(),
  errors: z.array(z.string()).max(1_000).default([]),
  api_error_status: z.int().nullish(),
  terminal_reason: z.string().nullish(),
  modelUsage: ownAccountSchema.catch({}),
  /** Without the earlier runs of a resumed session. */
  model_usage_since_last_result: z.record(z.string(), modelTokensSchema).optional().catch(undefined),
  permission_denials: z
    .array(
      z.object({
        tool_name: z.string(),
        tool_use_id: z.string().optional(),
        tool_input: z.record(z.string(), z.unknown()).default({}),
      }),
    )
    .max(10_000)
    .default([]),
});
export type ResultEvent = z.infer<typeof resultSchema>;

const eventSchema = z.discriminatedUnion('type', [
  assistantSchema,
  userSchema,
  systemSchema,
  streamSchema,
  limitSchema,
  resultSchema,
]);
export type ClaudeEvent = z.infer<typeof eventSchema>;

/** Parses a line's JSON; null if it is not an event that the peer uses. */
export const parseEvent = (json: unknown): ClaudeEvent | null => eventSchema.safeParse(json).data ?? null;

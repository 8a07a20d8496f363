import { z } from 'zod';
import { cliUsageReportSchema } from '../api-proxy/cli-usage-report.ts';
import { epochSecondsSchema, tokenCountSchema } from '../number-schemas.ts';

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
const blocksSchema = z.array(blockSchema).max(10_000);

const assistantSchema = z.object({
  type: z.literal('assistant'),
  message: z.object({ content: blocksSchema }),
  /** The error type, if the API call failed permanently. The message text then comes from the CLI, not the model. */
  error: z.string().nullish(),
});

const userSchema = z.object({
  type: z.literal('user'),
  message: z.object({ content: z.union([z.string(), blocksSchema]) }),
  // Set when the CLI echoes a message from its stdin, at the moment the model receives it.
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
  input_tokens: tokenCountSchema.nullish(),
  output_tokens: tokenCountSchema.nullish(),
  cache_creation_input_tokens: tokenCountSchema.nullish(),
  cache_read_input_tokens: tokenCountSchema.nullish(),
});
export type CallTokens = z.infer<typeof callTokensSchema>;

/** The usage of one model in all calls of a run, as the CLI counts it. */
const modelTokensSchema = z.object({
  inputTokens: tokenCountSchema,
  outputTokens: tokenCountSchema,
  cacheCreationInputTokens: tokenCountSchema,
  cacheReadInputTokens: tokenCountSchema,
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

/** One usage limit window of a subscription plan. `utilization` is 1 when the window is used up. */
const windowSchema = z.object({
  utilization: z.number().min(0).optional().catch(undefined),
  resetsAt: epochSecondsSchema.optional(),
});

const rateLimitSchema = z.object({
  type: z.literal('rate_limit_event'),
  rate_limit_info: windowSchema.extend({
    status: z.string(),
    /** All limit windows. Older CLI versions report only the window that is closest to its limit. */
    unifiedWindows: z.record(z.string(), windowSchema).catch({}),
    /** True if the plan's limit is reached, but the user pays for overage. */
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
  modelUsage: cliUsageReportSchema.catch({}),
  /** The usage of this run alone, without the earlier runs of a resumed session. */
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
  rateLimitSchema,
  resultSchema,
]);
export type ClaudeEvent = z.infer<typeof eventSchema>;

/** Validates a parsed line. Returns null if it is not an event that the peer uses. */
export const parseEvent = (json: unknown): ClaudeEvent | null => eventSchema.safeParse(json).data ?? null;

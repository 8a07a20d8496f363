import { z } from 'zod';
import { cliUsageReportSchema } from '../../api-proxy/cli-usage-report.ts';
import { epochSecondsSchema, tokenCountSchema } from '../../number-schemas.ts';

/**
 * A content block of a message. The schemas in this file cover only the parts of Claude Code's `--output-format
 * stream-json` that the peer uses.
 */
const contentBlockSchema = z.object({
  type: z.string(),
  text: z.string().optional(),
  /** Newer models say here what they do between tool calls. Empty for hidden reasoning. */
  thinking: z.string().optional(),
  id: z.string().optional(),
  name: z.string().optional(),
  input: z.record(z.string(), z.unknown()).optional(),
  tool_use_id: z.string().optional(),
  is_error: z.boolean().optional(),
  content: z.unknown().optional(),
});
export type ContentBlock = z.infer<typeof contentBlockSchema>;
const contentBlocksSchema = z.array(contentBlockSchema).max(10_000);

const assistantSchema = z.object({
  type: z.literal('assistant'),
  /** Set for the messages of a subagent. */
  parent_tool_use_id: z.string().nullish(),
  /** A streamed message has its `stop_reason` in a later `stream_event`. */
  message: z.object({ id: z.string().nullish(), content: contentBlocksSchema, stop_reason: z.string().nullish() }),
  /** The error type, if the API call failed permanently. The message text then comes from the CLI, not the model. */
  error: z.string().nullish(),
  api_error_params: z.object({ connection_code: z.string().optional() }).optional().catch(undefined),
});

const userSchema = z.object({
  type: z.literal('user'),
  parent_tool_use_id: z.string().nullish(),
  /** A tool's result as data. */
  tool_use_result: z.unknown().optional(),
  message: z.object({ content: z.union([z.string(), contentBlocksSchema]) }),
  // True if this event echoes a message from stdin. The CLI sends the echo when the model receives the message.
  isReplay: z.boolean().optional(),
  uuid: z.string().max(100).optional(),
});

const systemSchema = z.object({
  type: z.literal('system'),
  subtype: z.string(),
  // Set if `subtype` is `init`.
  session_id: z.string().max(100).optional(),
  model: z.string().max(200).optional(),
  // Set if `subtype` is `api_retry`.
  attempt: z.int().optional(),
  max_retries: z.int().optional(),
  error_status: z.int().nullish(),
  // Set if `subtype` is `permission_denied`.
  tool_name: z.string().optional(),
  tool_use_id: z.string().optional(),
  message: z.string().optional(),
  // Set if `subtype` is `hook_response`.
  stderr: z.string().optional(),
});

const permissionRequestSchema = z.object({
  type: z.literal('control_request'),
  request_id: z.string(),
  request: z.object({ subtype: z.literal('can_use_tool'), tool_name: z.string(), input: z.unknown() }),
});

/** The token usage of one API call. */
const callTokensSchema = z.object({
  input_tokens: tokenCountSchema.nullish(),
  output_tokens: tokenCountSchema.nullish(),
  cache_creation_input_tokens: tokenCountSchema.nullish(),
  cache_read_input_tokens: tokenCountSchema.nullish(),
  cache_creation: z.object({ ephemeral_1h_input_tokens: tokenCountSchema.nullish() }).nullish().catch(null),
});
export type CallTokens = z.infer<typeof callTokensSchema>;

/** The total token usage of one model, as the CLI counts it. */
const modelTokensSchema = z.object({
  inputTokens: tokenCountSchema,
  outputTokens: tokenCountSchema,
  cacheCreationInputTokens: tokenCountSchema,
  cacheReadInputTokens: tokenCountSchema,
  cacheCreationEphemeral1hInputTokens: tokenCountSchema.default(0),
});
export type ModelTokens = z.infer<typeof modelTokensSchema>;

const streamSchema = z.object({
  type: z.literal('stream_event'),
  parent_tool_use_id: z.string().nullish(),
  event: z.object({
    type: z.string(),
    message: z
      .object({ model: z.string().max(200).optional(), usage: callTokensSchema })
      .optional()
      .catch(undefined),
    delta: z.object({ stop_reason: z.string().nullish() }).optional().catch(undefined),
    usage: callTokensSchema.optional().catch(undefined),
  }),
});

/** One usage limit window of a subscription plan. `utilization` is 1 when the window is used up. */
const limitWindowSchema = z.object({
  utilization: z.number().min(0).optional().catch(undefined),
  resetsAt: epochSecondsSchema.optional(),
});

/** The API's code for a call that only paid usage credits would cover. */
export const creditsRequiredCode = 'credits_required';

const rateLimitSchema = z.object({
  type: z.literal('rate_limit_event'),
  rate_limit_info: limitWindowSchema
    .extend({
      status: z.string(),
      /** The window that `status` is about. */
      rateLimitType: z.string().optional().catch(undefined),
      errorCode: z.string().optional().catch(undefined),
      /** All limit windows. Older CLI versions report only the window that is closest to its limit. */
      unifiedWindows: z.record(z.string(), limitWindowSchema).catch({}),
      /** True if the plan's limit is reached, but the user pays for overage. */
      isUsingOverage: z.boolean().optional(),
      /** True if the call is billed, which some logins and models are without reaching a limit. */
      overageInUse: z.boolean().optional(),
    })
    .transform(({ isUsingOverage, overageInUse, ...info }) => ({
      ...info,
      // The CLI also calls a throttle `rejected`, and a model outside the plan, whose reset ends the billing month.
      isAtLimit:
        info.status === 'rejected' &&
        (info.rateLimitType !== undefined || (info.resetsAt !== undefined && info.errorCode !== creditsRequiredCode)),
      isBilled: isUsingOverage === true || overageInUse === true,
    })),
});

const resultSchema = z.object({
  type: z.literal('result'),
  /**
   * Identifies which limit ended the run, such as `error_max_turns`. Do not trust the value `success`: the CLI also
   * reports it after an API failure.
   */
  subtype: z.string(),
  is_error: z.boolean(),
  result: z.string().optional(),
  errors: z.array(z.string()).max(1_000).default([]),
  api_error: z.string().nullish().catch(null),
  api_error_status: z.int().nullish(),
  api_error_code: z.string().nullish().catch(null),
  resume_failed: z.boolean().nullish().catch(null),
  terminal_reason: z.string().nullish(),
  stop_reason: z.string().nullish(),
  num_turns: z.int().nullish(),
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
  permissionRequestSchema,
  streamSchema,
  rateLimitSchema,
  resultSchema,
]);
export type ClaudeEvent = z.infer<typeof eventSchema>;

/** Validates a parsed line. Returns null if it is not an event that the peer uses. */
export const parseEvent = (json: unknown): ClaudeEvent | null => eventSchema.safeParse(json).data ?? null;

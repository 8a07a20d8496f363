import { z } from 'zod';
import { parseJsonAs } from '../../../base/parse-json.ts';
import type { UpstreamWatcher } from '../api-proxy/api-call.ts';
import type { ApiDialect } from '../api-proxy/api-proxy.ts';
import { createSseReader, type ResponseObserver, type UsageCallbacks } from '../api-proxy/response-usage.ts';
import { epochSecondsSchema, tokenCountSchema } from '../number-schemas.ts';

/** An error response from OpenAI's API. */
export interface OpenAiError {
  readonly status: number;
  /** For example, `insufficient_quota`. Null if the response has no code. */
  readonly code: string | null;
  readonly message: string;
  /** The `retry-after` header in seconds, or null if it is absent. */
  readonly retryAfterSeconds: number | null;
  /**
   * When a subscription plan's limit resets, in seconds since the epoch. A gateway may make its calls on such a plan.
   */
  readonly resetsAtSeconds: number | null;
}

/** Generous, because the last event repeats the model's entire output. */
const maxEventLength = 16 * 1024 * 1024;

const completedSchema = z.object({
  response: z.object({
    model: z.string().max(200).catch(''),
    usage: z.object({
      input_tokens: tokenCountSchema,
      output_tokens: tokenCountSchema,
      input_tokens_details: z
        .object({ cached_tokens: tokenCountSchema.catch(0), cache_write_tokens: tokenCountSchema.catch(0) })
        .catch({ cached_tokens: 0, cache_write_tokens: 0 }),
    }),
  }),
});
const errorSchema = z.object({
  error: z.object({
    message: z.string().catch(''),
    code: z.string().nullish(),
    type: z.string().nullish(),
    resets_at: epochSecondsSchema.nullish().catch(null),
  }),
});

const failedSchema = z.object({ response: errorSchema });

/**
 * Maps transient mid-stream errors, which have only a code, to HTTP statuses. Codex retries these immediately, for a
 * few seconds.
 */
const transientErrorStatuses: ReadonlyMap<string, number> = new Map([
  ['rate_limit_exceeded', 429],
  ['slow_down', 429],
  ['server_error', 500],
  ['server_is_overloaded', 503],
]);

/** The API proxy's dialect for OpenAI's Responses API. Each run has its own instance. */
export class ResponsesApi implements ApiDialect {
  readonly allowedPaths = /^\/responses$/;
  readonly allowedHeaders =
    /^(?:accept|content-type|user-agent|originator|version|session-id|thread-id|openai-beta|x-c[\w-]*)$/;
  /** The last API error since the last successful response, or null. */
  lastError: OpenAiError | null = null;

  readonly watch: UpstreamWatcher = ({ status, headers: { 'retry-after': retryAfter }, text }) => {
    if (status < 400) return;
    const retryAfterSeconds =
      typeof retryAfter === 'string' && /^\d{1,9}$/.test(retryAfter) ? Number(retryAfter) : null;
    const { code, type, message = '', resets_at: resetsAtS = null } = parseJsonAs(errorSchema, text)?.error ?? {};
    this.lastError = { status, code: code ?? type ?? null, message, retryAfterSeconds, resetsAtSeconds: resetsAtS };
  };

  /** Reads the usage from the last event of a stream. If that event is missing, the usage is estimated. */
  readonly listen = (_: string, { report, usageOf, estimate }: UsageCallbacks): ResponseObserver => {
    let isReported = false;
    const onChunk = createSseReader(maxEventLength, ({ event, data }) => {
      if (event === 'response.failed') {
        const { code = null, message = '' } = parseJsonAs(failedSchema, data)?.response.error ?? {};
        this.lastError = {
          status: transientErrorStatuses.get(code ?? '') ?? 400,
          code,
          message,
          retryAfterSeconds: null,
          resetsAtSeconds: null,
        };
        // The API bills a failed response only for the usage that it reports, so do not estimate.
        isReported = true;
      } else if (event !== undefined && event !== 'response.completed' && event !== 'response.incomplete') return;
      const { model = '', usage } = parseJsonAs(completedSchema, data)?.response ?? {};
      if (usage === undefined) return;
      if (event !== 'response.failed') this.lastError = null;
      isReported = true;
      const { cached_tokens: cache_read_input_tokens, cache_write_tokens: cache_creation_input_tokens } =
        usage.input_tokens_details;
      const input_tokens = Math.max(0, usage.input_tokens - cache_read_input_tokens - cache_creation_input_tokens);
      report(
        usageOf(model, {
          input_tokens,
          cache_read_input_tokens,
          cache_creation_input_tokens,
          output_tokens: usage.output_tokens,
        }),
      );
    });
    return { onChunk, end: (maxOutputTokens) => (isReported ? undefined : report(estimate(maxOutputTokens))) };
  };
}

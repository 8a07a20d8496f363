import { z } from 'zod';
import { parseJsonAs } from '../../../base/parse-json.ts';
import type { UpstreamResponseListener } from '../api-proxy/api-call.ts';
import type { ApiDialect } from '../api-proxy/api-proxy.ts';
import { speedOfTier } from '../api-proxy/api-usage.ts';
import { isJsonObject, type RequestRules } from '../api-proxy/request-filter.ts';
import { createSseReader, type ResponseObserver, type UsageCallbacks } from '../api-proxy/response-usage.ts';
import { epochSecondsSchema, tokenCountSchema } from '../number-schemas.ts';
import { codexFamilyOf } from '../usage-windows.ts';

/** An error response from OpenAI's API. */
export interface OpenAiError {
  readonly status: number;
  /** For example, `insufficient_quota`. Null if the response has no code. */
  readonly code: string | null;
  readonly message: string;
  /** The `retry-after` header in seconds, or null if it is absent. */
  readonly retryAfterSeconds: number | null;
  /**
   * When the usage limit resets, in seconds since the epoch. Set if the server is a gateway that uses a subscription
   * plan.
   */
  readonly resetsAtSeconds: number | null;
  /** Set if that limit covers only this model family. */
  readonly family?: string;
}

/** Maximum length of a server-sent event. It is large because the last event repeats the model's entire output. */
const maxEventLength = 16 * 1024 * 1024;

const completedSchema = z.object({
  response: z.object({
    model: z.string().max(200).catch(''),
    service_tier: z.string().nullish().catch(null),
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
 * Maps the codes of transient mid-stream errors to HTTP statuses, because those errors have no status of their own.
 * Codex itself retries them without delay, and only for a few seconds.
 */
const transientErrorStatuses: ReadonlyMap<string, number> = new Map([
  ['rate_limit_exceeded', 429],
  ['slow_down', 429],
  ['server_error', 500],
  ['server_is_overloaded', 503],
]);

const clientToolTypes: readonly unknown[] = [
  'function',
  'custom',
  'namespace',
  'tool_search',
  'local_shell',
  'apply_patch',
];

const requestRules: RequestRules = {
  // `web_search_preview` ignores `external_web_access`.
  allowsTool: ({ type, external_web_access }) =>
    clientToolTypes.includes(type) ||
    (typeof type === 'string' && /^web_search(?:_[\d_]+)?$/.test(type) && external_web_access === false),
  findFetch(key, value) {
    const url = isJsonObject(value) ? value.url : value;
    return key.endsWith('_url') && !(typeof url === 'string' && url.startsWith('data:')) ? `the URL in ${key}` : null;
  },
  isData: (key) => ['parameters', 'output_schema', 'schema', 'arguments', 'metadata', 'client_metadata'].includes(key),
};

/**
 * Adapts the API proxy to OpenAI's Responses API: restricts paths and headers, and extracts usage and errors. Each run
 * has its own instance.
 */
export class ResponsesApi implements ApiDialect {
  readonly allowedPaths = /^\/(?:responses|alpha\/search)$/;
  readonly webSearchPath = '/alpha/search';
  readonly allowedHeaders =
    /^(?:accept|content-type|user-agent|originator|version|session-id|thread-id|openai-beta|x-openai-(?:subagent|internal-codex-responses-lite)|x-c[\w-]*)$/;
  readonly requestRules = requestRules;
  /** The last API error since the last successful response, or null. */
  lastError: OpenAiError | null = null;

  /** Records an HTTP error response in `lastError`. */
  readonly recordError: UpstreamResponseListener = ({ status, headers, errorBody }) => {
    if (status < 400) return;
    const { 'retry-after': retryAfter, 'x-codex-active-limit': limitId = 'codex' } = headers;
    const family = codexFamilyOf(headers[`x-${String(limitId).replaceAll('_', '-')}-limit-name`]);
    const retryAfterSeconds =
      typeof retryAfter === 'string' && /^\d{1,9}$/.test(retryAfter) ? Number(retryAfter) : null;
    const {
      code,
      type,
      message = '',
      resets_at: resetsAtSeconds = null,
    } = parseJsonAs(errorSchema, errorBody)?.error ?? {};
    this.lastError = {
      status,
      code: code ?? type ?? null,
      message,
      retryAfterSeconds,
      resetsAtSeconds,
      ...(family && { family }),
    };
  };

  /**
   * Returns an observer that reads the token usage from the last event of a response stream. If that event is missing,
   * the observer reports an estimate.
   */
  readonly createObserver = (_: string, { report, priceUsage, estimateUsage }: UsageCallbacks): ResponseObserver => {
    let isUsageSettled = false;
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
        isUsageSettled = true;
      } else if (event !== undefined && event !== 'response.completed' && event !== 'response.incomplete') return;
      const { model = '', usage, service_tier: tier } = parseJsonAs(completedSchema, data)?.response ?? {};
      if (usage === undefined) return;
      if (event !== 'response.failed') this.lastError = null;
      isUsageSettled = true;
      const { cached_tokens: cache_read_input_tokens, cache_write_tokens: cache_creation_input_tokens } =
        usage.input_tokens_details;
      const input_tokens = Math.max(0, usage.input_tokens - cache_read_input_tokens - cache_creation_input_tokens);
      report(
        priceUsage(model, {
          input_tokens,
          cache_read_input_tokens,
          cache_creation_input_tokens,
          output_tokens: usage.output_tokens,
          speed: tier == null ? null : speedOfTier(tier),
        }),
      );
    });
    return { onChunk, end: (maxOutputTokens) => (isUsageSettled ? undefined : report(estimateUsage(maxOutputTokens))) };
  };
}

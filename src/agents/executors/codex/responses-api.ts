import { z } from 'zod';
import { parseAs } from '../../../base/parse-json.ts';
import { epochSeconds, tokenCount } from '../figures.ts';
import { eventReader, type ResponseObserver, type Telling } from '../gate/answer-usage.ts';
import type { GateWatch } from '../gate/api-call.ts';
import type { Dialect } from '../gate/key-gate.ts';

/** An answer of OpenAI's API that is an error. */
export interface ApiAnswer {
  readonly status: number;
  /** Such as `insufficient_quota`; null if it names none. */
  readonly code: string | null;
  readonly message: string;
  /** From `retry-after`, in seconds; null if the API does not say when to try again. */
  readonly retryAfterS: number | null;
  /** When a plan's limit ends, in seconds since the epoch. A gateway may use a plan for its calls. */
  readonly resetsAtS: number | null;
}

/** In characters. The last event repeats everything that the model has written. */
const maxEvent = 16 * 1024 * 1024;

const completedSchema = z.object({
  response: z.object({
    model: z.string().max(200).catch(''),
    usage: z.object({
      input_tokens: tokenCount,
      output_tokens: tokenCount,
      input_tokens_details: z
        .object({ cached_tokens: tokenCount.catch(0), cache_write_tokens: tokenCount.catch(0) })
        .catch({ cached_tokens: 0, cache_write_tokens: 0 }),
    }),
  }),
});
const errorSchema = z.object({
  error: z.object({
    message: z.string().catch(''),
    code: z.string().nullish(),
    type: z.string().nullish(),
    resets_at: epochSeconds.nullish().catch(null),
  }),
});

const failedSchema = z.object({ response: errorSchema });

/** Errors in the middle of an answer have no status, only a code. These pass; Codex tries again at once, for some seconds. */
const passing: ReadonlyMap<string, number> = new Map([
  ['rate_limit_exceeded', 429],
  ['slow_down', 429],
  ['server_error', 500],
  ['server_is_overloaded', 503],
]);

/** OpenAI's Responses API, as the gate sees it during one run. */
export class ResponsesApi implements Dialect {
  readonly openPaths = /^\/responses$/;
  readonly passedOn =
    /^(?:accept|content-type|user-agent|originator|version|session-id|thread-id|openai-beta|x-c[\w-]*)$/;
  /** The last error that the API has answered since its last good answer; null if there is none. */
  refusal: ApiAnswer | null = null;

  readonly watch: GateWatch = ({ status, headers: { 'retry-after': wait }, text }) => {
    if (status < 400) return;
    const retryAfterS = typeof wait === 'string' && /^\d{1,9}$/.test(wait) ? Number(wait) : null;
    const { code, type, message = '', resets_at: resetsAtS = null } = parseAs(errorSchema, text)?.error ?? {};
    this.refusal = { status, code: code ?? type ?? null, message, retryAfterS, resetsAtS };
  };

  /** A stream reports its usage only in its last event. Any other answer is estimated. */
  readonly listen = (_: string, { tell, usageOf, estimate }: Telling): ResponseObserver => {
    let isTold = false;
    const hear = eventReader(maxEvent, ({ event, data }) => {
      if (event === 'response.failed') {
        const { code = null, message = '' } = parseAs(failedSchema, data)?.response.error ?? {};
        this.refusal = { status: passing.get(code ?? '') ?? 400, code, message, retryAfterS: null, resetsAtS: null };
        // The API has given up, and bills only what it reports.
        isTold = true;
      } else if (event !== undefined && event !== 'response.completed' && event !== 'response.incomplete') return;
      const { model = '', usage } = parseAs(completedSchema, data)?.response ?? {};
      if (usage === undefined) return;
      if (event !== 'response.failed') this.refusal = null;
      isTold = true;
      const { cached_tokens: cache_read_input_tokens, cache_write_tokens: cache_creation_input_tokens } =
        usage.input_tokens_details;
      const input_tokens = Math.max(0, usage.input_tokens - cache_read_input_tokens - cache_creation_input_tokens);
      tell(
        usageOf(model, {
          input_tokens,
          cache_read_input_tokens,
          cache_creation_input_tokens,
          output_tokens: usage.output_tokens,
        }),
      );
    });
    return { hear, end: (mostOutput) => (isTold ? undefined : tell(estimate(mostOutput))) };
  };
}

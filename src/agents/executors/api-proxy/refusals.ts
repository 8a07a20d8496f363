import { z } from 'zod';
import { oneLine } from '../../../base/lines.ts';
import { parseJsonAs } from '../../../base/parse-json.ts';
import { usageLimitCause } from '../../../protocol/causes.ts';
import { type WallMs, wallMs } from '../../../protocol/values/ids.ts';
import type { ExecutorOutcome } from '../executor.ts';
import { isOutageStatus, outageOutcome } from '../outages.ts';
import { claudeWindowOf } from '../usage-windows.ts';
import type { UpstreamResponse, UpstreamResponseListener } from './api-call.ts';

type QuotaOutcome = Extract<ExecutorOutcome, { type: 'quota' }>;
type FailedOutcome = Extract<ExecutorOutcome, { type: 'failed' }>;

/**
 * A call that the API refused because of this PC's login, credit or rate limit. `resetsAt` is null if the API gave no
 * reset time.
 */
export interface RefusedCall {
  readonly resetsAt: WallMs | null;
  /** Set if the limit covers only this model family. */
  readonly family?: string;
}

/** Maximum time that the peer pauses if the agent reports a reset time that the API has not confirmed. */
const maxUnconfirmedPauseMs = 10 * 60_000;

/** Reset times further ahead than this are ignored. 32 days is enough for a monthly limit. */
const maxPauseMs = 32 * 24 * 60 * 60_000;

/**
 * The API reports exhausted credit or a reached spending limit only as text. These patterns match the whole message,
 * because an error about an invalid request can quote text from the agent.
 */
const noCreditPatterns = [
  /^Your credit balance is too low to access the (?:Anthropic|Claude) API\.(?: Please go to Plans & Billing to upgrade or purchase credits\.)?$/,
  /^You're out of extra usage\. (?:Add more at claude\.ai\/settings\/usage and|Ask your workspace admin to add more so you can) keep going\.$/,
  /^You have reached your API usage limits: your organization has crossed [^.]+\. You will regain access on (\d{4}-\d\d-\d\d) at (\d\d:\d\d) UTC\.$/,
  /^You have reached your specified (?:[\w-]+ ){0,3}usage limits\. You will regain access on (\d{4}-\d\d-\d\d) at (\d\d:\d\d) UTC\.$/,
];

/**
 * Recognizes the error message of an account that is out of credit or at its limit. Returns null for any other message.
 */
export function parseCreditRefusal(message: string, now: WallMs): RefusedCall | null {
  const match = noCreditPatterns.flatMap((pattern) => pattern.exec(message) ?? []);
  if (match.length === 0) return null;
  const [, day, time] = match;
  return { resetsAt: day === undefined ? null : toResetTime(Date.parse(`${day}T${time}:00Z`), now) };
}

/** The owner can raise a spending limit at any time, so the peer does not wait for the date that the API names. */
const maxSpendingPauseMs = 60 * 60_000;

/** Returns the wait for an account that is out of credit or at its spending limit, or null for any other message. */
export function findSpendingOutcome(message: string, now: WallMs): QuotaOutcome | null {
  const refusal = parseCreditRefusal(message, now);
  if (refusal === null) return null;
  const said = oneLine(message, 300);
  if (refusal.resetsAt === null) return { type: 'quota', until: null, why: { code: 'no-credit', said } };
  const until = wallMs(Math.min(refusal.resetsAt, now + maxSpendingPauseMs));
  return { type: 'quota', until, why: { code: 'usage-limit', said } };
}

/** Returns null for an invalid time or one too far in the future. */
const toResetTime = (atMs: number, now: WallMs): WallMs | null => (atMs <= now + maxPauseMs ? wallMs(atMs) : null);

const errorSchema = z.object({
  type: z.literal('error'),
  error: z.object({
    type: z.string(),
    message: z.string(),
    details: z.object({ error_code: z.string() }).optional().catch(undefined),
  }),
});

/**
 * Parses an error body of the API. Returns null for any other text, such as an error page from an intermediate proxy.
 */
const parseApiError = (text: string) => parseJsonAs(errorSchema, text);

/** Returns null if the response is not a refusal. */
export function detectRefusal({ status, headers, errorBody }: UpstreamResponse, now: WallMs): RefusedCall | null {
  switch (status) {
    case 400:
      return parseCreditRefusal(parseApiError(errorBody)?.error.message ?? '', now);
    case 401:
    case 402:
      return { resetsAt: null };
    case 403:
      return parseApiError(errorBody) === null ? null : { resetsAt: null };
    case 429: {
      const { family } = claudeWindowOf(headers['anthropic-ratelimit-unified-representative-claim']);
      return { resetsAt: rateLimitResetOf(headers, now), ...(family && { family }) };
    }
    default:
      return null;
  }
}

/**
 * Detects two refusals that agent CLIs misinterpret. Depending on its status, a CLI treats a spending limit as a rate
 * limit or as a bad request. It also treats a missing workspace id as a bad request.
 */
function detectNonRetryableRefusal({ status, errorBody }: UpstreamResponse, now: WallMs): QuotaOutcome | null {
  const { message = '', details } = parseApiError(errorBody)?.error ?? {};
  const excerpt = oneLine(message, 300);
  const spendingOutcome = findSpendingOutcome(message, now);
  if (spendingOutcome !== null) return spendingOutcome;
  if (details?.error_code === 'enforced_spend_limit_reached')
    return { type: 'quota', until: null, why: { code: 'usage-limit', said: excerpt } };
  if (status !== 400 || !message.startsWith('anthropic-workspace-id is required')) return null;
  const why = { code: 'login-rejected', login: 'api-key', said: `set ANTHROPIC_WORKSPACE_ID: ${excerpt}` } as const;
  return { type: 'quota', until: null, why };
}

/** Returns when the limit behind a 429 response resets. */
function rateLimitResetOf(headers: UpstreamResponse['headers'], now: WallMs): WallMs | null {
  const resetSeconds = parseSeconds(headers['anthropic-ratelimit-unified-reset']);
  if (headers['anthropic-ratelimit-unified-status'] === 'rejected' && resetSeconds !== null)
    return toResetTime(resetSeconds * 1_000, now);
  const waitSeconds = parseSeconds(headers['retry-after']);
  return waitSeconds === null ? null : toResetTime(now + waitSeconds * 1_000, now);
}

function parseSeconds(header: UpstreamResponse['headers'][string]): number | null {
  return typeof header === 'string' && /^\d{1,10}$/.test(header) ? Number(header) : null;
}

/**
 * Records the API's refusals during one run, as seen by the API proxy.
 *
 * The agent's own report of a usage limit is not trusted, because any of its child processes can write to its stdout. A
 * usage limit pauses the peer and does not count as a failed attempt, so one task with a forged report could pause
 * every peer in turn.
 */
export class RefusalTracker {
  #lastRefusal: RefusedCall | null = null;
  #lastStatus = 0;
  #nonRetryableRefusal: QuotaOutcome | null = null;
  readonly #abortController = new AbortController();

  /** Aborted when further retries by the agent would be futile. */
  get signal(): AbortSignal {
    return this.#abortController.signal;
  }

  readonly onResponse: UpstreamResponseListener = (response) => {
    this.#nonRetryableRefusal ??= detectNonRetryableRefusal(response, wallNow());
    if (this.#nonRetryableRefusal !== null) this.#abortController.abort();
    this.#lastRefusal = detectRefusal(response, wallNow()) ?? this.#lastRefusal;
    this.#lastStatus = response.status;
  };

  /** When the limit behind the last refusal resets. Null if unknown, or if nothing was refused. */
  get resetsAt(): WallMs | null {
    return this.#lastRefusal?.resetsAt ?? null;
  }

  /** Corrects the outcome of an unfinished run to match the API's actual responses. */
  adjustOutcome<Outcome extends { readonly type: string }>(
    outcome: Outcome | QuotaOutcome | FailedOutcome,
  ): Outcome | ExecutorOutcome {
    if (this.#nonRetryableRefusal !== null && outcome.type !== 'finished') return this.#nonRetryableRefusal;
    if (isFailed(outcome))
      return isOutageStatus(this.#lastStatus) && !outcome.isFinal
        ? outageOutcome(outcome.reason, this.#lastStatus)
        : outcome;
    // `no-executor` means that the agent's CLI is unusable. That cause does not involve the API, so it needs no
    // confirmation.
    if (!isQuota(outcome) || outcome.why.code === 'no-executor') return outcome;
    const { until, why } = outcome;
    if (this.#lastRefusal === null)
      return { type: 'failed', reason: `${'said' in why ? why.said : why.code}; but the API has refused nothing` };
    const { resetsAt, family = null } = this.#lastRefusal;
    const isUsageLimit = why.code === 'usage-limit' || (why.code === 'model-limit' && !why.needsCredits);
    const confirmed = { ...outcome, why: isUsageLimit ? usageLimitCause(why.said, family) : why };
    if (resetsAt !== null || until === null) return { ...confirmed, until: resetsAt };
    return { ...confirmed, until: wallMs(Math.min(until, wallNow() + maxUnconfirmedPauseMs)) };
  }
}

const isFailed = (outcome: { readonly type: string }): outcome is FailedOutcome => outcome.type === 'failed';
const isQuota = (outcome: { readonly type: string }): outcome is QuotaOutcome => outcome.type === 'quota';
const wallNow = (): WallMs => wallMs(Date.now());

import { z } from 'zod';
import { oneLine } from '../../../base/lines.ts';
import { parseAs } from '../../../base/parse-json.ts';
import { type WallMs, wallMs } from '../../../protocol/values/ids.ts';
import type { ExecutorOutcome } from '../executor.ts';
import type { GateAnswer, GateWatch } from './api-call.ts';

type Quota = Extract<ExecutorOutcome, { type: 'quota' }>;
type Failed = Extract<ExecutorOutcome, { type: 'failed' }>;

/**
 * The API is overloaded, in maintenance or out of reach, whatever the agent asks. 500 and 504 are not among them: an agent
 * can cause them by its request, and they would then come again with every attempt.
 */
const down: ReadonlySet<number> = new Set([502, 503, 529]);
export const isDown = (status: number | null): boolean => status !== null && down.has(status);

/** The task is not at fault: another agent or PC takes it, or this one later. */
export const outage = (reason: string): Quota => ({
  type: 'quota',
  until: null,
  why: { code: 'api-down', said: oneLine(reason, 300) },
});

/**
 * The API has refused a call because of this PC's login, credit or rate limit. `until` is null if the API does not say
 * when that ends.
 */
export interface RefusedCall {
  readonly until: WallMs | null;
}

/** The longest pause if the API does not say when its refusal ends. After that, the agent is tried again. */
const guessedPauseMs = 10 * 60_000;

/** End times further ahead than this are ignored. A monthly limit ends within this time. */
const longestPauseMs = 32 * 24 * 60 * 60_000;

/**
 * The API reports an empty account, or one that has reached its own spending limit, only in words. These patterns match
 * the whole message, because an error about an invalid request can contain the agent's own words.
 */
const noMoney = [
  /^Your credit balance is too low to access the (?:Anthropic|Claude) API\.(?: Please go to Plans & Billing to upgrade or purchase credits\.)?$/,
  /^You're out of extra usage\. (?:Add more at claude\.ai\/settings\/usage and|Ask your workspace admin to add more so you can) keep going\.$/,
  /^You have reached your API usage limits: your organization has crossed [^.]+\. You will regain access on (\d{4}-\d\d-\d\d) at (\d\d:\d\d) UTC\.$/,
  /^You have reached your specified (?:[\w-]+ ){0,3}usage limits\. You will regain access on (\d{4}-\d\d-\d\d) at (\d\d:\d\d) UTC\.$/,
];

/** Recognizes the error message of an account that is out of credit or at its limit; null for any other message. */
export function creditRefusal(message: string, now: WallMs): RefusedCall | null {
  const told = noMoney.flatMap((one) => one.exec(message) ?? []);
  if (told.length === 0) return null;
  const [, day, time] = told;
  return { until: day === undefined ? null : within(Date.parse(`${day}T${time}:00Z`), now) };
}

/** Null for an invalid time or one too far in the future. */
const within = (atMs: number, now: WallMs): WallMs | null => (atMs <= now + longestPauseMs ? wallMs(atMs) : null);

const errorSchema = z.object({
  type: z.literal('error'),
  error: z.object({
    type: z.string(),
    message: z.string(),
    details: z.object({ error_code: z.string() }).optional().catch(undefined),
  }),
});

/** The API's own error; null for any other text. A proxy in front of the API does not produce errors in this format. */
const errorIn = (text: string) => parseAs(errorSchema, text);

/** Null if the answer is not a refusal. */
export function refusalOf({ status, headers, text }: GateAnswer, now: WallMs): RefusedCall | null {
  switch (status) {
    case 400:
      return creditRefusal(errorIn(text)?.error.message ?? '', now);
    case 401:
    case 402:
      return { until: null };
    case 403:
      return errorIn(text) === null ? null : { until: null };
    case 429:
      return { until: limitEnd(headers, now) };
    default:
      return null;
  }
}

/**
 * A refusal that agents misread: they take a monthly cap for a rate limit and keep trying, and a key that lacks its
 * workspace for a bad request.
 */
function misreadRefusal({ status, text }: GateAnswer, now: WallMs): Quota | null {
  const { message = '', details } = errorIn(text)?.error ?? {};
  const said = oneLine(message, 300);
  const cap = status === 429 ? creditRefusal(message, now) : null;
  if (cap !== null || details?.error_code === 'enforced_spend_limit_reached')
    return { type: 'quota', until: cap?.until ?? null, why: { code: 'usage-limit', said } };
  if (status !== 400 || !message.startsWith('anthropic-workspace-id is required')) return null;
  const why = { code: 'login-rejected', login: 'api-key', said: `set ANTHROPIC_WORKSPACE_ID: ${said}` } as const;
  return { type: 'quota', until: null, why };
}

/** When the limit behind a 429 answer ends. */
function limitEnd(headers: GateAnswer['headers'], now: WallMs): WallMs | null {
  const reset = secondsIn(headers['anthropic-ratelimit-unified-reset']);
  if (headers['anthropic-ratelimit-unified-status'] === 'rejected' && reset !== null) return within(reset * 1_000, now);
  const wait = secondsIn(headers['retry-after']);
  return wait === null ? null : within(now + wait * 1_000, now);
}

function secondsIn(header: GateAnswer['headers'][string]): number | null {
  return typeof header === 'string' && /^\d{1,10}$/.test(header) ? Number(header) : null;
}

/**
 * Records what the API has refused during one run, as seen by the gate. The agent's own report is not enough, because
 * anything that it starts can write to its standard output. Running out of quota does not count as a failed attempt, so
 * a single task could otherwise put every peer out of service in turn.
 */
export class Refusals {
  #last: RefusedCall | null = null;
  /** Whether the last answer was that the API is out of service. */
  #isDown = false;

  #misread: Quota | null = null;
  readonly #hopeless = new AbortController();

  /** Aborted when the agent would only go on trying in vain. */
  get signal(): AbortSignal {
    return this.#hopeless.signal;
  }

  readonly watch: GateWatch = (answer) => {
    this.#misread ??= misreadRefusal(answer, wallNow());
    if (this.#misread !== null) this.#hopeless.abort();
    this.#last = refusalOf(answer, wallNow()) ?? this.#last;
    this.#isDown = isDown(answer.status);
  };

  /** When the last refusal ends; null if unknown or if nothing was refused. */
  get until(): WallMs | null {
    return this.#last?.until ?? null;
  }

  /** Corrects the reason of a run that did not finish by what the API has actually answered. */
  check<Outcome extends { readonly type: string }>(outcome: Outcome | Quota | Failed): Outcome | ExecutorOutcome {
    if (this.#misread !== null && outcome.type !== 'finished') return this.#misread;
    if (isFailed(outcome)) return this.#isDown ? outage(outcome.reason) : outcome;
    // An error of the program says nothing about the API.
    if (!isQuota(outcome) || outcome.why.code === 'no-executor') return outcome;
    const { until, why } = outcome;
    if (this.#last === null)
      return { type: 'failed', reason: `${'said' in why ? why.said : why.code}; but the API has refused nothing` };
    if (this.#last.until !== null || until === null) return { ...outcome, until: this.#last.until };
    return { ...outcome, until: wallMs(Math.min(until, wallNow() + guessedPauseMs)) };
  }
}

const isFailed = (outcome: { readonly type: string }): outcome is Failed => outcome.type === 'failed';
const isQuota = (outcome: { readonly type: string }): outcome is Quota => outcome.type === 'quota';
const wallNow = (): WallMs => wallMs(Date.now());

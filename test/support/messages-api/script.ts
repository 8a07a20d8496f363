import type { Messages } from '@anthropic-ai/sdk/resources/messages';
import type { Call } from './call.ts';

/** What the model does in one turn of the scripted conversation. */
export interface Turn {
  readonly type: 'turn';
  readonly blocks: readonly Block[];
  /** A progress update. Its thinking block has this text only if the request asks for it. */
  readonly narration?: string;
  readonly usage?: Partial<TurnUsage>;
  /** Other usage data returned by the API. */
  readonly moreUsage?: Partial<Messages.Usage>;
  /** Follows from the blocks if left out: `tool_use` or `end_turn`. */
  readonly stopReason?: Messages.StopReason;
  readonly headers?: Headers;
}

export type Block =
  | { readonly type: 'text'; readonly text: string }
  | { readonly type: 'tool_use'; readonly name: string; readonly input: Readonly<Record<string, unknown>> };

/** In tokens. */
export interface TurnUsage {
  readonly input: number;
  readonly output: number;
  readonly cacheWrite: number;
  readonly cacheRead: number;
}

type Headers = Readonly<Record<string, string>>;

/** An answer that is not a message. */
export interface Refusal {
  readonly type: 'refusal';
  readonly status: number;
  readonly headers?: Headers;
  /** The complete body. */
  readonly body: unknown;
}

/** A stream that starts normally and then breaks in the middle of an event, or is silent forever. */
export interface Broken {
  readonly type: 'broken';
  readonly turn: Turn;
  /** The number of complete events sent before. */
  readonly afterEvents: number;
  readonly ends: 'cut' | 'silence';
}

export type Reply = Turn | Refusal | Broken;

/** Plays the model. The call is answered when the promise resolves. */
export type Script = (call: Call) => Reply | Promise<Reply>;

// ── turns ────────────────────────────────────────────────────────────────────────────────────────────────────────────

export const says = (text: string): Block => ({ type: 'text', text });
export const uses = (name: string, input: Readonly<Record<string, unknown>>): Block => ({
  type: 'tool_use',
  name,
  input,
});
export const turn = (blocks: readonly Block[], more: Omit<Partial<Turn>, 'type' | 'blocks'> = {}): Turn => ({
  type: 'turn',
  blocks,
  ...more,
});

/**
 * A conversation with these turns. The next turn follows from the history in the call, so a resumed conversation
 * continues where it was. A call without tools is not part of the conversation (for example the title of a session) and
 * is answered with `ok`.
 */
export const conversation =
  (turns: readonly Turn[]): Script =>
  (call) =>
    call.tools.length === 0 ? turn([says('ok')]) : (turns[call.turnsSoFar] ?? turn([says('There is nothing left.')]));

// ── errors ───────────────────────────────────────────────────────────────────────────────────────────────────────────

export const refusal = (status: number, type: string, message: string, headers: Headers = {}): Refusal => ({
  type: 'refusal',
  status,
  headers,
  body: { type: 'error', error: { type, message }, request_id: 'req_refused' },
});

export const badKey = (): Refusal => refusal(401, 'authentication_error', 'invalid x-api-key');
export const forbidden = (): Refusal =>
  refusal(403, 'permission_error', 'Your API key does not have permission to use the specified resource');
export const rateLimited = (retryAfterSeconds: number, headers: Headers = {}): Refusal =>
  refusal(429, 'rate_limit_error', 'This request would exceed your organization’s rate limit', {
    'retry-after': String(retryAfterSeconds),
    ...headers,
  });
/** A short throttle. It names no usage limit and no reset. */
export const throttled = (): Refusal => refusal(429, 'rate_limit_error', 'Rate limited');
export const overloaded = (): Refusal => refusal(529, 'overloaded_error', 'Overloaded');
export const broken = (): Refusal => refusal(500, 'api_error', 'Internal server error');
export const policy = (): Turn => turn([], { stopReason: 'refusal' });
export const noCredit = (): Refusal =>
  refusal(
    400,
    'invalid_request_error',
    'Your credit balance is too low to access the Anthropic API. Please go to Plans & Billing to upgrade or purchase credits.',
  );
export const monthlyCap = (): Refusal => {
  const day = new Date(Date.now() + 9 * 86_400_000).toISOString().slice(0, 10);
  const message = `You have reached your API usage limits: your organization has crossed its monthly API usage threshold, set based on your organization's API tier. You will regain access on ${day} at 00:00 UTC.`;
  const error = { type: 'rate_limit_error', message, details: { error_code: 'enforced_spend_limit_reached' } };
  return { type: 'refusal', status: 429, body: { type: 'error', error } };
};
export const promptTooLong = (): Refusal =>
  refusal(400, 'invalid_request_error', 'prompt is too long: 215000 tokens > 200000 maximum');

/** An error for a plan's usage limit, as a subscriber gets it. `resetsAtSeconds` counts from the epoch. */
export const usageLimit = (resetsAtSeconds: number): Refusal =>
  refusal(429, 'rate_limit_error', 'This request would exceed your account’s rate limit. Please try again later.', {
    'anthropic-ratelimit-unified-status': 'rejected',
    'anthropic-ratelimit-unified-reset': String(resetsAtSeconds),
    'anthropic-ratelimit-unified-representative-claim': 'five_hour',
    'anthropic-ratelimit-unified-5h-status': 'rejected',
    'anthropic-ratelimit-unified-5h-reset': String(resetsAtSeconds),
    'retry-after': String(Math.max(1, resetsAtSeconds - Math.floor(Date.now() / 1_000))),
  });
export const familyLimit = (resetsAtSeconds: number): Refusal =>
  refusal(429, 'rate_limit_error', 'This request would exceed your account’s rate limit. Please try again later.', {
    'anthropic-ratelimit-unified-status': 'rejected',
    'anthropic-ratelimit-unified-reset': String(resetsAtSeconds),
    'anthropic-ratelimit-unified-representative-claim': 'seven_day_opus',
    'anthropic-ratelimit-unified-7d-status': 'allowed',
    'anthropic-ratelimit-unified-7d-utilization': '0.5',
    'anthropic-ratelimit-unified-7d-reset': String(resetsAtSeconds),
  });
/** The plan does not include the model. The reset is the end of the billing month. */
export function creditsRequired(resetsAtSeconds: number, headers: Headers = {}): Refusal {
  const details = {
    error_code: 'credits_required',
    disabled_reason: 'org_level_disabled',
    exhausted_included_allowance: false,
  };
  const error = { type: 'rate_limit_error', message: 'Usage credits are required for this model.', details };
  const limit = {
    'anthropic-ratelimit-unified-reset': String(resetsAtSeconds),
    'anthropic-ratelimit-unified-overage-disabled-reason': 'org_level_disabled',
  };
  return {
    type: 'refusal',
    status: 429,
    headers: { ...limit, 'x-should-retry': 'false', ...headers },
    body: { type: 'error', error },
  };
}

const someTurn = turn([says('Let me have a look at the files of this repository first.')]);
/** The events of a message's start, its first block and some text. */
const someEvents = 4;

export const cutStream = (whole: Turn = someTurn, afterEvents = someEvents): Broken => ({
  type: 'broken',
  turn: whole,
  afterEvents,
  ends: 'cut',
});
export const stalledStream = (whole: Turn = someTurn, afterEvents = someEvents): Broken => ({
  type: 'broken',
  turn: whole,
  afterEvents,
  ends: 'silence',
});

/** Returns these replies first, one per call of the conversation, and then follows the script. */
export function first(replies: readonly Reply[], script: Script): Script {
  const left = [...replies];
  return (call) => (call.tools.length === 0 ? undefined : left.shift()) ?? script(call);
}

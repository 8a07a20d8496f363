import type { Refusals } from '../agents/scripted-api.ts';
import type { Refusal } from '../messages-api/script.ts';

const refusal = (
  status: number,
  error: Readonly<Record<string, unknown>>,
  headers: Readonly<Record<string, string>> = {},
): Refusal => ({ type: 'refusal', status, headers, body: { error: { param: null, code: null, ...error } } });

/** Errors of OpenAI's API, and of ChatGPT's for the limit of a plan. */
export const openAiRefusals: Refusals = {
  badKey: () =>
    refusal(401, {
      message: 'Incorrect API key provided: sk-***.',
      type: 'invalid_request_error',
      code: 'invalid_api_key',
    }),
  forbidden: () =>
    refusal(403, { message: 'You have insufficient permissions for this operation.', type: 'invalid_request_error' }),
  noCredit: () =>
    refusal(429, {
      message: 'You exceeded your current quota, please check your plan and billing details.',
      type: 'insufficient_quota',
      code: 'insufficient_quota',
    }),
  monthlyCap: () =>
    refusal(429, {
      message: 'Your organization has reached its spend limit.',
      code: 'organization_spend_limit_exceeded',
    }),
  rateLimited: (retryAfterSeconds) =>
    refusal(
      429,
      { message: 'Rate limit reached for requests', type: 'requests', code: 'rate_limit_exceeded' },
      { 'retry-after': String(retryAfterSeconds) },
    ),
  throttled: () =>
    refusal(429, { message: 'Rate limit reached for requests', type: 'requests', code: 'rate_limit_exceeded' }),
  overloaded: () =>
    refusal(503, {
      message: 'The engine is currently overloaded, please try again later',
      type: 'service_unavailable_error',
      code: 'server_is_overloaded',
    }),
  broken: () =>
    refusal(500, { message: 'The server had an error while processing your request', type: 'server_error' }),
  policy: () =>
    refusal(400, { message: 'This request was flagged.', type: 'invalid_request_error', code: 'cyber_policy' }),
  familyLimit: (resetsAtSeconds) => ({
    ...openAiRefusals.usageLimit(resetsAtSeconds),
    headers: {
      'x-codex-active-limit': 'codex_bengalfox',
      'x-codex-bengalfox-limit-name': 'GPT-5.3-Codex-Spark',
      'x-codex-bengalfox-primary-used-percent': '100',
      'x-codex-bengalfox-primary-window-minutes': '300',
      'x-codex-bengalfox-primary-reset-at': String(resetsAtSeconds),
    },
  }),
  usageLimit: (resetsAtSeconds) =>
    refusal(
      429,
      {
        type: 'usage_limit_reached',
        message: 'The usage limit has been reached',
        plan_type: 'plus',
        resets_at: resetsAtSeconds,
        resets_in_seconds: resetsAtSeconds - Math.floor(Date.now() / 1_000),
      },
      {
        // With this header, Codex logs no windows.
        'x-codex-active-limit': 'premium',
        'x-codex-plan-type': 'plus',
        'x-codex-primary-used-percent': '100',
        'x-codex-primary-window-minutes': '300',
        'x-codex-primary-reset-at': String(resetsAtSeconds),
        'x-codex-secondary-used-percent': '40',
        'x-codex-secondary-window-minutes': '10080',
        'x-codex-secondary-reset-at': String(resetsAtSeconds + 400_000),
      },
    ),
};

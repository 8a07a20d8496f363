import { APIConnectionError, APIError } from '@anthropic-ai/sdk';
import { expect, test } from 'vitest';
import { classifyFailure } from '../../../../src/agents/executors/anthropic/failures.ts';
import { proxyMarkerHeader } from '../../../../src/agents/executors/api-proxy/headers.ts';
import { wallMs } from '../../../../src/protocol/values/ids.ts';

const now = wallMs(Date.parse('2026-11-30T12:00:00Z'));
const inMs = (ms: number): number => now + ms;

/** The error that the SDK creates from a response. */
const refused = (status: number, type: string, message: string, headers: Record<string, string> = {}): APIError =>
  APIError.generate(status, { type: 'error', error: { type, message } }, undefined, new Headers(headers));
/** The error that the SDK creates from an event in the middle of a stream. */
const inStream = (type: string): APIError =>
  new APIError(undefined, { type: 'error', error: { type, message: 'Oh' } }, undefined, new Headers(), type as never);

const rejected = { code: 'login-rejected', login: 'api-key' };

test.each<[string, unknown, object]>([
  ['a bad key', refused(401, 'authentication_error', 'invalid'), { type: 'quota', why: rejected, until: null }],
  ['a missing permission', refused(403, 'permission_error', 'no'), { type: 'quota', why: rejected, until: null }],
  [
    'a lack of credit',
    refused(400, 'invalid_request_error', 'Your credit balance is too low to access the Anthropic API.'),
    { type: 'quota', why: { code: 'no-credit' }, until: null },
  ],
  ['an unpaid bill', refused(402, 'billing_error', 'pay'), { type: 'quota', why: { code: 'no-credit' }, until: null }],
  [
    'a spending limit that the user has set',
    refused(
      400,
      'invalid_request_error',
      'You have reached your specified API usage limits. You will regain access on 2026-12-01 at 00:00 UTC.',
    ),
    { type: 'quota', why: { code: 'usage-limit' }, until: Date.parse('2026-12-01T00:00:00Z') },
  ],
  [
    'a short rate limit',
    refused(429, 'rate_limit_error', 'x', { 'retry-after': '7' }),
    { type: 'passing', waitMs: 7_000 },
  ],
  ['a rate limit without a time', refused(429, 'rate_limit_error', 'x'), { type: 'passing', waitMs: null }],
  [
    'a long rate limit',
    refused(429, 'rate_limit_error', 'x', { 'retry-after': '3600' }),
    { type: 'quota', why: { code: 'usage-limit' }, until: inMs(3_600_000) },
  ],
  [
    'a rate limit until a date',
    refused(429, 'rate_limit_error', 'x', { 'retry-after': 'Mon, 30 Nov 2026 12:30:00 GMT' }),
    { type: 'quota', until: inMs(1_800_000) },
  ],
  [
    'a plan’s limit, even if it suggests to retry soon',
    refused(429, 'rate_limit_error', 'x', {
      'retry-after': '5',
      'anthropic-ratelimit-unified-status': 'rejected',
      'anthropic-ratelimit-unified-reset': String(inMs(60_000) / 1_000),
    }),
    { type: 'quota', until: inMs(60_000) },
  ],
  ['a long prompt', refused(400, 'invalid_request_error', 'prompt is too long: 2 > 1'), { type: 'too-long' }],
  ['a large request', refused(413, 'request_too_large', 'too large'), { type: 'too-long' }],
  [
    'a bad request that mentions credit',
    refused(400, 'invalid_request_error', 'Your credit balance is too low: Extra inputs are not permitted'),
    { type: 'refused' },
  ],
  ['a bad request', refused(400, 'invalid_request_error', 'messages.1: no'), { type: 'refused' }],
  [
    'a call that the gate does not let through',
    refused(400, 'invalid_request_error', 'the budget is spent', { [proxyMarkerHeader]: 'refused' }),
    { type: 'final' },
  ],
  ['an unknown model', refused(404, 'not_found_error', 'model: x'), { type: 'final' }],
  ['an overload', refused(529, 'overloaded_error', 'x', { 'retry-after': '2' }), { type: 'passing', waitMs: 2_000 }],
  ['an API in maintenance', refused(503, 'api_error', 'x', { 'retry-after': '3600' }), { type: 'final' }],
  ['a server error', refused(500, 'api_error', 'x'), { type: 'passing', waitMs: null }],
  ['an overload in a stream', inStream('overloaded_error'), { type: 'passing' }],
  ['a timeout in a stream', inStream('timeout_error'), { type: 'passing' }],
  ['a rate limit in a stream', inStream('rate_limit_error'), { type: 'passing', waitMs: null }],
  ['a bad request in a stream', inStream('invalid_request_error'), { type: 'final' }],
  ['a missing connection', new APIConnectionError({ message: 'x' }), { type: 'passing' }],
  ['a stream that was cut', new Error('terminated'), { type: 'passing' }],
])('classifies %s', (_, error, failure) => {
  expect(classifyFailure(error, now)).toMatchObject(failure);
});

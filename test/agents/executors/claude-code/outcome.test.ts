import { expect, test } from 'vitest';
import { type EndedClaudeLaunch, toClaudeOutcome } from '../../../../src/agents/executors/claude-code/outcome.ts';
import type { LaunchOutcome } from '../../../../src/agents/executors/cli/driver.ts';
import { wallMs } from '../../../../src/protocol/values/ids.ts';
import type { TimedCommandExit } from '../../../../src/sandbox/limits/time-limits.ts';
import { hear, recorded } from './support.ts';

const exited = (code: number | null, signal: string | null = null): TimedCommandExit => ({
  type: 'exited',
  code,
  signal,
  ranMs: 1_000,
});
const now = wallMs(1_000_000);

const outcomeIn = (
  lines: readonly string[],
  exit: TimedCommandExit,
  more: Partial<EndedClaudeLaunch> = {},
): LaunchOutcome =>
  toClaudeOutcome({
    exit,
    transcript: hear(lines).transcript,
    stderrTail: [],
    limits: { wallMs: 60_000, idleMs: 30_000, billedUsd: 15, turns: 2, costUsd: null },
    login: { type: 'api-key', key: 'a key' },
    rateLimitResetsAt: null,
    hasProxyRefused: false,
    isModelChosen: false,
    now,
    ...more,
  });

test('a finished run has its last message as the summary', () => {
  expect(outcomeIn(recorded('finished'), exited(0))).toEqual({
    type: 'finished',
    summary: 'All done.\nTwo files were written.',
    messageBeforeLast: 'I shall write it.',
    createdPaths: ['/clone/b.txt'],
  });
});

test.each([{ resume_failed: true }, { api_error: 'stored_login_refused' }])(
  'a conversation that the CLI refuses with %j is replaced',
  (facts) => {
    const result = { type: 'result', subtype: 'success', is_error: true, result: 'Another provider', ...facts };
    expect(outcomeIn([JSON.stringify(result)], exited(1))).toEqual({
      type: 'rejected',
      reason: 'Claude Code has refused the conversation (Another provider)',
    });
  },
);

const limited = (said: RegExp) => ({ code: 'usage-limit', said: expect.stringMatching(said) });

test.each<[string, object]>([
  [
    'bad-key',
    { type: 'quota', until: null, why: { code: 'login-rejected', login: 'api-key', said: expect.any(String) } },
  ],
  ['no-credit', { type: 'quota', until: null, why: { code: 'no-credit', said: expect.stringMatching(/credit/i) } }],
  ['plan-limit', { type: 'quota', until: 1_800_000_000_000, why: limited(/5-hour limit/) }],
  ['overloaded', { type: 'failed', reason: expect.stringMatching(/529/) }],
  ['max-turns', { type: 'failed', reason: expect.stringMatching(/2 turns/), isFinal: true }],
  ['budget', { type: 'failed', reason: expect.stringMatching(/budget.*0\.015/), isAtCostLimit: true }],
  ['no-conversation', { type: 'no-session' }],
])('the transcript "%s" of the real CLI is understood', (name, outcome) => {
  // Most of these end with the subtype `success`.
  expect(outcomeIn(recorded(name), exited(1))).toEqual(outcome);
});

const down = (said: RegExp) => ({
  type: 'quota',
  until: null,
  why: { code: 'api-down', said: expect.stringMatching(said) },
});
const fableLimit = { code: 'model-limit', family: 'fable', said: expect.stringMatching(/Fable/) };

test.each<[string, boolean, object]>([
  ['throttled', false, down(/not your usage limit/)],
  ['dead-proxy', false, down(/ERR_PROXY_TUNNEL/)],
  ['credits-required', false, { type: 'quota', until: null, why: { ...fableLimit, needsCredits: true } }],
  [
    'credits-required',
    true,
    { type: 'failed', isFinal: true, reason: expect.stringMatching(/requires usage credits.*retry --model sonnet/) },
  ],
  ['credits-required-in-window', true, { type: 'quota', until: 1_800_000_000_000, why: fableLimit }],
])(
  'the transcript "%s" of a subscription is understood (the task chose the model: %s)',
  (name, isModelChosen, outcome) => {
    expect(outcomeIn(recorded(name), exited(1), { login: { type: 'plan' }, isModelChosen })).toEqual(outcome);
  },
);

test('an older CLI names a failed connection only in its message', () => {
  const lines = recorded('dead-proxy').map((line) => line.replace('"connection_code"', '"absent"'));
  expect(outcomeIn(lines, exited(1), { login: { type: 'plan' } })).toEqual(down(/ERR_PROXY_TUNNEL/));
});

test('a conversation that is too long for the model cannot be resumed', () => {
  // The end of the real CLI's transcript with llama.cpp's server.
  const result = {
    type: 'result',
    subtype: 'success',
    is_error: true,
    num_turns: 1,
    total_cost_usd: 0,
    modelUsage: {},
    session_id: '51fbbb79-32ff-4379-b432-4d01aba3c3af',
    permission_denials: [],
    api_error_status: 400,
    terminal_reason: 'prompt_too_long',
    result: 'Prompt is too long · the provider said: request (50038 tokens)',
  };
  const expected = { type: 'no-session', reason: expect.stringMatching(/^Prompt is too long/) };
  expect(outcomeIn([JSON.stringify(result)], exited(1))).toEqual(expected);
});

/** As the real CLI ends after such an answer. */
const apiError = (fields: object) => [
  JSON.stringify({ type: 'result', subtype: 'success', is_error: true, terminal_reason: 'api_error', ...fields }),
];

test.each([
  ['rejected', { api_error_status: 400, result: 'API Error: 400 too odd' }],
  ['refused', { api_error_status: 400, result: 'API Error: 400 Output blocked by content filtering policy' }],
  ['refused', { stop_reason: 'refusal', result: 'API Error: safeguards flagged this message' }],
  ['failed', { api_error_status: 404, result: 'API Error: 404 no such model' }],
])('a run ends as %s after %j', (type, fields) => {
  expect(outcomeIn(apiError(fields), exited(1))).toEqual({ type, reason: fields.result });
});

test('a call that the API proxy has refused says nothing about the conversation', () => {
  const lines = apiError({ api_error_status: 400, result: 'API Error: 400 the budget is spent' });
  expect(outcomeIn(lines, exited(1), { hasProxyRefused: true })).toMatchObject({ type: 'failed' });
});

test('with a plan, a run that ends because the API is overloaded does not count', () => {
  const why = { code: 'api-down', said: expect.stringMatching(/529/) };
  const outcome = outcomeIn(recorded('overloaded'), exited(1), { login: { type: 'plan' } });
  expect(outcome).toEqual({ type: 'quota', until: null, why });
});

test('a plan’s limit is no limit while extra usage pays for the calls', () => {
  const limit = { status: 'rejected', resetsAt: 1_800_000_000, rateLimitType: 'five_hour', overageStatus: 'allowed' };
  const told = JSON.stringify({ type: 'rate_limit_event', rate_limit_info: { ...limit, isUsingOverage: true } });
  const failed = { type: 'failed', reason: expect.stringMatching(/2 turns/), isFinal: true };
  expect(outcomeIn([told, ...recorded('max-turns')], exited(1), { login: { type: 'plan' } })).toEqual(failed);
});

test('a usage limit lasts until the time that the API gave', () => {
  const limitEnd = wallMs(5_000_000);
  expect(outcomeIn(recorded('rate-limited'), exited(1), { rateLimitResetsAt: limitEnd })).toMatchObject({
    until: limitEnd,
  });
});

test('a rejected plan login is tried again after ten minutes, because the user may log in again', () => {
  const outcome = outcomeIn(recorded('bad-key'), exited(1), { login: { type: 'plan' } });
  expect(outcome).toMatchObject({ until: now + 600_000, why: { code: 'login-rejected', login: 'plan' } });
});

test('a denied tool call does not fail the run', () => {
  expect(outcomeIn(recorded('denied'), exited(0))).toMatchObject({ type: 'finished' });
});

test('a stream that broke off once does not fail the run', () => {
  expect(outcomeIn(recorded('cut-once'), exited(0))).toMatchObject({ type: 'finished' });
});

test('a run without a result has failed, even with exit code 0', () => {
  const lines = recorded('finished').slice(0, -1);
  expect(outcomeIn(lines, exited(0), { stderrTail: ['out of memory'] })).toEqual({
    type: 'failed',
    reason: 'Claude Code ended with exit code 0 without a result; its last output: out of memory',
  });
  expect(outcomeIn(lines, exited(null, 'SIGKILL'))).toMatchObject({ reason: expect.stringContaining('SIGKILL') });
});

test('a run that has reported its result is finished, even if the program hangs afterwards', () => {
  expect(outcomeIn(recorded('finished'), { type: 'silent' })).toMatchObject({ type: 'finished' });
  expect(outcomeIn(recorded('finished').slice(0, -1), { type: 'silent' })).toEqual({
    type: 'failed',
    reason: 'the agent was stopped after 30 s without output',
  });
});

test('an interrupted run is reported as interrupted, whatever it has printed', () => {
  expect(outcomeIn(recorded('finished').slice(0, 10), { type: 'interrupted' })).toEqual({ type: 'interrupted' });
});

test('a program that cannot be started fails the run', () => {
  expect(outcomeIn([], { type: 'not-started', reason: 'ENOENT' })).toMatchObject({
    type: 'failed',
    reason: expect.stringContaining('ENOENT'),
  });
});

import { expect, test } from 'vitest';
import { PriceList } from '../../../../src/agents/executors/api-proxy/prices.ts';
import { parseEvent } from '../../../../src/agents/executors/claude-code/output/events.ts';
import { PlanUsageCounter } from '../../../../src/agents/executors/claude-code/output/plan-usage.ts';
import { ofType } from './support.ts';

const model = 'a-model';
/** Each call costs $1. */
const call = (stop_reason = 'tool_use') => [
  { type: 'stream_event', event: { type: 'message_start', message: { model, usage: { input_tokens: 500_000 } } } },
  { type: 'stream_event', event: { type: 'message_delta', delta: { stop_reason }, usage: { output_tokens: 250_000 } } },
];
const limit = (isUsingOverage: boolean, status = 'allowed') => ({
  type: 'rate_limit_event',
  rate_limit_info: { status, resetsAt: 9, isUsingOverage },
});
const result = (callCount: number) => ({
  type: 'result',
  subtype: 'success',
  is_error: false,
  model_usage_since_last_result: {
    [model]: {
      inputTokens: 500_000 * callCount,
      outputTokens: 250_000 * callCount,
      cacheReadInputTokens: 0,
      cacheCreationInputTokens: 0,
    },
  },
});

function count(...lines: readonly object[]) {
  const counter = new PlanUsageCounter(new PriceList({ [model]: { input: 1, output: 2 } }));
  const events = lines.flatMap((line) => parseEvent(line) ?? []).flatMap((event) => counter.handle(event));
  return { counter, events, costUsd: ofType(events, 'usage').at(-1)?.costUsd };
}

test('calls that the subscription covers have no cost', () => {
  const { events, costUsd } = count(...call(), limit(false), ...call(), result(2));
  expect([costUsd, ofType(events, 'extra-usage')]).toEqual([null, []]);
});

test.each(['allowed', 'rejected'])('extra usage costs from the call that reports it, with the status %s', (status) => {
  const { events, costUsd } = count(...call(), ...call(), limit(true, status), ...call(), result(3));
  expect(costUsd).toBeCloseTo(2);
  expect(ofType(events, 'extra-usage')).toEqual([{ type: 'extra-usage', resetsAt: 9_000 }]);
});

test('calls cost nothing again after the limit has reset', () => {
  expect(count(...call(), limit(true), ...call(), limit(false), ...call(), result(3)).costUsd).toBeCloseTo(2);
});

test('the calls of subagents count at the end', () => {
  expect(count(...call(), limit(true), ...call(), result(5)).costUsd).toBeCloseTo(5);
});

test('a spent budget stops the next call, but not a run that has finished', () => {
  expect(count(...call(), limit(true)).counter.isAboutToExceed(1.5)).toBe(false);
  expect(count(...call(), limit(true), ...call()).counter.isAboutToExceed(1.5)).toBe(true);
  expect(count(...call(), limit(true), ...call('end_turn')).counter.isAboutToExceed(1.5)).toBe(false);
});

test('a login that is billed without reaching a limit costs from its first call', () => {
  const billed = { ...limit(false), rate_limit_info: { ...limit(false).rate_limit_info, overageInUse: true } };
  expect(count(...call(), billed, ...call(), result(2)).costUsd).toBeCloseTo(2);
});

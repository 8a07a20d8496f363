import { constants } from 'node:buffer';
import { describe, expect, test } from 'vitest';
import { priceApiUsage } from '../../../../src/agents/executors/api-proxy/api-usage.ts';
import { PriceList } from '../../../../src/agents/executors/api-proxy/prices.ts';
import { createUsageObserver } from '../../../../src/agents/executors/api-proxy/response-usage.ts';
import type { Usage } from '../../../../src/agents/executors/api-proxy/usage.ts';
import { eventsOf, messageOf, sse } from '../../../support/messages-api/events.ts';
import { says, turn } from '../../../support/messages-api/script.ts';

const prices = new PriceList();
const model = 'claude-sonnet-5-5';
const answer = messageOf(
  turn([says('It says hello now. '.repeat(20))], {
    usage: { input: 1_000, output: 100, cacheWrite: 300, cacheRead: 200 },
  }),
  model,
);
const used = { inputTokens: 1_500, outputTokens: 100 };
const costUsd = (1_000 * 2 + 100 * 10 + 300 * 2.5 + 200 * 0.1) / 1_000_000;
const events = eventsOf(answer).map(sse);
const type = { stream: 'text/event-stream; charset=utf-8', json: 'application/json' };

/** The usage that is assumed for an answer that reports none. */
const estimate = (outputTokens: number): Usage => ({ inputTokens: 77, outputTokens, costUsd: 7, guessedUsd: 0 });
const mostOutput = 40;
const estimated = estimate(mostOutput);

/** The usage that is reported for an answer in these pieces. The last report is final. */
function heard(contentType: string, pieces: Iterable<string | Buffer>): readonly Usage[] {
  const told: Usage[] = [];
  const listener = createUsageObserver(contentType, {
    report: (usage) => void told.push(usage),
    priceUsage: (name, told) => priceApiUsage(prices, name, told),
    estimateUsage: estimate,
  });
  for (const piece of pieces) listener.onChunk(typeof piece === 'string' ? Buffer.from(piece) : piece);
  listener.end(mostOutput);
  return told;
}
const event = (name: string, data: unknown): string => `event: ${name}\ndata: ${JSON.stringify(data)}\n\n`;
const started = (usage: unknown): string => event('message_start', { message: { model, usage } });
const ended = (usage: unknown): string => event('message_delta', { delta: {}, usage });
const lastOf = (...pieces: readonly string[]): Usage | undefined => heard(type.stream, pieces).at(-1);

describe('a stream', () => {
  test('reports the input at its beginning and the output at its end', () => {
    const told = heard(type.stream, events);
    expect(told).toHaveLength(2);
    expect(told[0]).toMatchObject({ inputTokens: 1_500, outputTokens: 1 });
    expect(told[1]).toMatchObject(used);
    expect(told[1]?.costUsd).toBeCloseTo(costUsd, 10);
  });

  test.each([1, 7, 64])('may come in pieces of %s bytes', (length) => {
    const whole = Buffer.from(events.join(''));
    const pieces = Array.from({ length: Math.ceil(whole.length / length) }, (_, i) =>
      whole.subarray(i * length, (i + 1) * length),
    );
    expect(heard(type.stream, pieces).at(-1)).toMatchObject(used);
  });

  test('may have Windows line breaks', () => {
    expect(heard(type.stream, [events.join('').replaceAll('\n', '\r\n')]).at(-1)).toMatchObject(used);
  });

  test('that breaks off costs what it has reported, and what can have been written since', () => {
    expect(lastOf(...events.slice(0, -2), 'event: message_del')).toMatchObject({
      inputTokens: 1_500,
      outputTokens: mostOutput,
    });
    expect(lastOf(started({ output_tokens: 50 }))).toMatchObject({ outputTokens: 50 });
    expect(lastOf('event: message_sta')).toEqual(estimated);
  });

  test('that the API ends with an error costs only what it has reported', () => {
    const failure = event('error', { type: 'error', error: { type: 'overloaded_error', message: 'Overloaded' } });
    expect(lastOf(failure)).toBeUndefined();
    expect(lastOf(...events.slice(0, -2), failure)).toMatchObject({ inputTokens: 1_500, outputTokens: 1 });
  });

  test.each([
    ['omits it', { output_tokens: 70 }],
    ['reports it as zero', { output_tokens: 70, input_tokens: 0, cache_read_input_tokens: null }],
  ])('keeps the input reported at its beginning if its end %s', (_, usage) => {
    const told = lastOf(started({ input_tokens: 900, cache_read_input_tokens: 50, output_tokens: 1 }), ended(usage));
    expect(told).toMatchObject({ inputTokens: 950, outputTokens: 70 });
  });

  test.each([
    ['no events', 'what is this\n\n\u0000{]}\n\ndata\n\n'],
    ['no JSON', 'event: message_start\ndata: {"message":\n\n'],
    ['no usage', event('message_start', { message: { model } })],
    ['an invalid usage', started({ input_tokens: -1, output_tokens: 'many' })],
    ['an end without a beginning', ended({ output_tokens: 5 })],
  ])('costs the estimate until it has a valid event: %s', (_, odd) => {
    expect(lastOf(odd)).toEqual(estimated);
    expect(lastOf(odd, ...events)).toMatchObject(used);
  });

  test('with an event that no string can hold is skipped, and its next events are read', () => {
    const piece = Buffer.alloc(1024 * 1024, 'a');
    function* pieces(): Generator<string | Buffer> {
      yield events[0] ?? '';
      yield 'event: content_block_delta\ndata: ';
      for (let i = 0; i <= constants.MAX_STRING_LENGTH / piece.length; i++) yield piece;
      yield `\n\n${events.slice(1).join('')}`;
    }
    expect(heard(type.stream, pieces()).at(-1)).toMatchObject(used);
  });
});

describe('an answer in one piece', () => {
  test('reports its usage at its end', () => {
    const text = JSON.stringify(answer);
    const [told, ...more] = heard(type.json, [text.slice(0, 99), text.slice(99)]);
    expect(more).toEqual([]);
    expect(told).toMatchObject(used);
    expect(told?.costUsd).toBeCloseTo(costUsd, 10);
  });

  test('costs the estimate if it breaks off, is invalid or is too long', () => {
    const text = JSON.stringify(answer);
    for (const odd of [[text.slice(0, -9)], ['no JSON'], ['{"type":"error"}'], [' '.repeat(17 * 2 ** 20), text]]) {
      expect(heard(type.json, odd)).toEqual([estimated]);
    }
  });
});

test.each(['text/html', 'undefined'])('an answer of another content type (%s) costs the estimate', (contentType) => {
  expect(heard(contentType, events)).toEqual([estimated]);
});

describe('the price includes', () => {
  const costOf = (usage: unknown): number => heard(type.stream, [started(usage)])[0]?.costUsd ?? Number.NaN;
  test.each([
    [
      'the surcharge for a cache of one hour',
      { cache_creation_input_tokens: 1e6, cache_creation: { ephemeral_1h_input_tokens: 1e6 } },
      4,
    ],
    ['web searches by the API', { input_tokens: 1e6, server_tool_use: { web_search_requests: 3 } }, 2.03],
    ['the surcharge for inference in the US', { input_tokens: 1e6, inference_geo: 'us' }, 2.2],
    ['the surcharge for the fast mode', { input_tokens: 1e6, speed: 'fast' }, 4],
    [
      'advice from a more expensive model',
      {
        input_tokens: 1e6,
        iterations: [{ input_tokens: 1e6 }, { input_tokens: 1e6, model: 'claude-opus-4-1' }],
      },
      2 + 15,
    ],
    [
      'iterations by the same model only once',
      { input_tokens: 1e6, iterations: [{ input_tokens: 5e5 }, { input_tokens: 5e5 }] },
      2,
    ],
  ])('%s', (_, usage, usd) => {
    expect(costOf(usage)).toBeCloseTo(usd, 10);
  });
});

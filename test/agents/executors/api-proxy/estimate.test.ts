import { expect, test } from 'vitest';
import { estimateCall } from '../../../../src/agents/executors/api-proxy/estimate.ts';
import { PriceList } from '../../../../src/agents/executors/api-proxy/prices.ts';

const prices = new PriceList();
const asking = (asked: object) => estimateCall(Buffer.from(JSON.stringify(asked)), prices);
const asked = {
  model: 'claude-sonnet-5-5',
  max_tokens: 100_000,
  messages: [{ role: 'user', content: 'x'.repeat(3e6) }],
};
const inputTokens = Math.ceil(JSON.stringify(asked).length / 3);

test('the estimate covers the whole request and all the output that it allows, at the prices of its model', () => {
  const { worstCase } = asking(asked);
  expect(worstCase).toMatchObject({ inputTokens, outputTokens: 100_000 });
  expect(worstCase.costUsd).toBeCloseTo((inputTokens * 2 + 100_000 * 10) / 1e6, 10);
});

test('the fast mode and a region cost more', () => {
  const [usual, dear] = [asking(asked), asking({ ...asked, speed: 'fast', inference_geo: 'us' })];
  expect(dear.worstCase.costUsd / usual.worstCase.costUsd).toBeCloseTo(2.2, 2);
});

test('an answer is priced by the model that it names, or by the one that was asked for', () => {
  const told = { input_tokens: 1_000_000 };
  const { priceUsage } = asking(asked);
  expect(priceUsage('claude-opus-5-6', told)).toMatchObject({ costUsd: 4, guessedUsd: 0 });
  expect(priceUsage('our-best-model', told)).toMatchObject({ costUsd: 2, guessedUsd: 0 });
  expect(asking({ ...asked, model: 'claude-sonnet-7' }).priceUsage('our-best-model', told)).toMatchObject({
    guessedUsd: 2,
  });
});

test('a stream is assumed to have written for as long as it was open, and a single answer to its end', () => {
  expect(asking(asked).maxTokensWithin(1_000)).toBe(100_000);
  const stream = asking({ ...asked, stream: true });
  expect(stream.maxTokensWithin(1_000)).toBe(250);
  expect(stream.maxTokensWithin(3_600_000)).toBe(100_000);
  expect(stream.estimateUsage(250)).toMatchObject({ outputTokens: 250 });
});

test.each([
  ['is not JSON', Buffer.from('{"model":')],
  ['has no valid model and length', Buffer.from('{"model":1,"max_tokens":"all"}')],
  ['is too long to be parsed', Buffer.from(`{"model":"claude-haiku-5-5","max_tokens":1,"x":"${'x'.repeat(2 ** 24)}"}`)],
])('a request that %s gets the highest estimate', (_, body) => {
  const { worstCase } = estimateCall(body, prices);
  expect(worstCase.outputTokens).toBe(128_000);
  expect(worstCase.costUsd).toBeGreaterThanOrEqual(16);
});

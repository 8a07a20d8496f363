import { describe, expect, test } from 'vitest';
import { PriceList } from '../../../../src/agents/executors/api-proxy/prices.ts';

const million = { input: 1_000_000, output: 1_000_000, cacheWrite: 1_000_000, cacheWriteLong: 0, cacheRead: 1_000_000 };
const short = { input: 10_000, output: 10_000, cacheWrite: 0, cacheWriteLong: 0, cacheRead: 0 };
const unusual: string[] = [];
const prices = new PriceList({}, (model) => unusual.push(model));

test.each([
  ['claude-opus-5-6', 4 + 20 + 5 + 0.2],
  ['claude-opus-5-5', 4 + 20 + 5 + 0.2],
  ['claude-opus-5', 5 + 25 + 6.25 + 0.5],
  ['claude-opus-4-8', 5 + 25 + 6.25 + 0.5],
  ['claude-opus-4-0', 15 + 75 + 18.75 + 1.5],
  ['claude-opus-4-20250514', 15 + 75 + 18.75 + 1.5],
  ['claude-opus-4-1-20250805', 15 + 75 + 18.75 + 1.5],
  ['claude-sonnet-5-6', 2 + 10 + 2.5 + 0.1],
  ['claude-sonnet-5-5', 2 + 10 + 2.5 + 0.1],
  ['claude-sonnet-5', 2 + 10 + 2.5 + 0.2],
  ['claude-sonnet-4-6', 3 + 15 + 3.75 + 0.3],
  ['claude-3-7-sonnet-20250219', 3 + 15 + 3.75 + 0.3],
  ['claude-haiku-4-5-20251001', 1 + 5 + 1.25 + 0.1],
  ['claude-fable-5-2', 8 + 40 + 10 + 0.2],
  ['claude-fable-5', 10 + 50 + 12.5 + 1],
  ['claude-mythos-preview', 25 + 125 + 31.25 + 2.5],
  // A long prompt.
  ['claude-haiku-5-5', 0.5 + 2.5 + 0.625 + 0.05],
])('the price of a million tokens of each kind for %s', (model, usd) => {
  expect(prices.costOf(model, million)).toBeCloseTo(usd, 10);
  expect(prices.hasPrice(model)).toBe(true);
});

test('a short prompt for claude-haiku-5-5 costs a fifth', () => {
  expect(prices.costOf('claude-haiku-5-5', short)).toBeCloseTo(0.006, 10);
});

test.each([
  ['anthropic/claude-opus-5.6', 1],
  ['claude-opus-5-6[1m]', 1],
  ['claude-opus-5-6-20261221', 1],
  ['claude-opus-5-6@20261221', 1],
  ['projects/p/locations/global/publishers/anthropic/models/claude-opus-5-6', 1],
  ['anthropic.claude-opus-5-6-v1:0', 1],
  ['global.anthropic.claude-opus-5-6', 1],
  // Regional endpoints cost a tenth more.
  ['us.anthropic.claude-opus-5-6', 1.1],
  ['bedrock/eu.anthropic.claude-opus-5-6-v1:0', 1.1],
])('%s costs %s times as much as claude-opus-5-6', (model, factor) => {
  expect(prices.costOf(model, million)).toBeCloseTo(29.2 * factor, 10);
});

test.each([
  ['claude-opus-5-6', 2],
  ['claude-opus-4-6', 6],
])('in fast mode, %s costs %s times as much', (model, factor) => {
  const cost = prices.costOf(model, short, { isFast: true, isInUs: false });
  expect(cost / prices.costOf(model, short)).toBeCloseTo(factor, 10);
});

describe('a model without a known price', () => {
  test('costs as much as the dearer of the two newest of its kind', () => {
    expect(prices.costOf('claude-opus-6', short)).toBe(prices.costOf('claude-opus-5-6', short));
    expect(prices.costOf('claude-opus-5-50', short)).toBe(prices.costOf('claude-opus-5-6', short));
    expect(prices.costOf('claude-haiku-6', short)).toBe(prices.costOf('claude-haiku-4-5', short));
  });

  test('costs as much as the dearest one if it is of another kind', () => {
    for (const known of ['claude-opus-5-6', 'claude-opus-4-1', 'claude-fable-5-1', 'claude-mythos-preview']) {
      expect(prices.costOf('claude-next-7', million)).toBeGreaterThanOrEqual(prices.costOf(known, million));
    }
  });

  test('is named once', () => {
    expect(unusual).toEqual(['claude-opus-6', 'claude-opus-5-50', 'claude-haiku-6', 'claude-next-7']);
  });

  test('gets one from the settings', () => {
    const own = new PriceList({
      'our-model': { input: 1, output: 2 },
      'claude-opus-5-6': { input: 3, output: 4, cacheRead: 0 },
    });
    expect(own.costOf('our-model', million)).toBeCloseTo(1 + 2 + 1.25 + 0.1, 10);
    expect(own.costOf('claude-opus-5-6', million)).toBeCloseTo(3 + 4 + 3.75, 10);
    expect(own.hasPrice('our-model')).toBe(true);
  });
});

const ofCodex = { input: 40_000, cacheRead: 40_000, cacheWrite: 20_000, cacheWriteLong: 0, output: 10_000 };

test.each([
  // 40,000 at $2, 20,000 written at $2.50, 40,000 read at $0.10, 10,000 at $10
  ['gpt-6.2-sol', ofCodex, 0.08 + 0.05 + 0.004 + 0.1],
  ['openai/gpt-6.2-sol-2026-11-17', ofCodex, 0.234],
  // Above 272,000 tokens of input, it costs twice as much, and output 1.5 times.
  ['gpt-6.2-sol', { ...ofCodex, input: 300_000, cacheRead: 0, cacheWrite: 0 }, 1.2 + 0.15],
  // 40,000 at $5, 20,000 written at $6.25, 40,000 read at $0.50, 10,000 at $30
  ['gpt-5.6', ofCodex, 0.2 + 0.125 + 0.02 + 0.3],
  // A new one costs as much as its kind, and one of a new kind as much as the largest.
  ['gpt-7-sol', ofCodex, 0.234],
  ['gpt-7-nova', ofCodex, 0.32 + 0.2 + 0.016 + 0.4],
])('%s of OpenAI with %j costs %s', (model, used, costUsd) => {
  expect(new PriceList().costOf(model, used)).toBeCloseTo(costUsd, 9);
});

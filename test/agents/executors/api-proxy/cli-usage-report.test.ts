import { expect, test } from 'vitest';
import {
  type CliUsageReport,
  priceCorrectionFactor,
} from '../../../../src/agents/executors/api-proxy/cli-usage-report.ts';
import { PriceList } from '../../../../src/agents/executors/api-proxy/prices.ts';

const used = {
  inputTokens: 1_000_000,
  outputTokens: 0,
  cacheReadInputTokens: 0,
  cacheCreationInputTokens: 0,
  cacheCreationEphemeral1hInputTokens: 0,
};
const factor = (account: CliUsageReport) => priceCorrectionFactor(account, new PriceList());

test('Claude Code knows the price of a model that is new to the peer', () => {
  // The peer guesses $4.
  expect(factor({ 'claude-opus-7': { ...used, costUSD: 3, costBasis: 'list' } })).toBe(0.75);
});

test.each([
  ['does not know it either', { 'claude-opus-7': { ...used, costUSD: 3, costBasis: 'unknown' } }],
  ['has used only known models', { 'claude-opus-5-6': { ...used, costUSD: 3, costBasis: 'list' } }],
  ['has used nothing', {}],
])('it changes nothing if it %s', (_, account) => {
  expect(factor(account)).toBeNull();
});

/** JUDGE_CHANGES sets the number of generated changes, and PROPERTY_SEED chooses others. */
import { expect, test } from 'vitest';
import { isLongRun } from '../../../support/vitest/long-run.ts';
import { findFaults, generate, layoutScenarios, pastFaults } from './search.ts';

const numRuns = Number(process.env.JUDGE_CHANGES ?? (isLongRun ? 10_000 : 200));

test('slow jobs and importers get their due', async () => {
  expect(await Array.fromAsync(findFaults(layoutScenarios))).toEqual([]);
});

test('changes that have once fooled the judge get their due', async () => {
  expect(await Array.fromAsync(findFaults(pastFaults))).toEqual([]);
});

const batches = Map.groupBy(await generate({ numRuns }), (_, at) => Math.floor(at / 100) + 1);

test.for([...batches])('changes of two or three kinds get their due, batch %i', async ([, scenarios]) => {
  expect(await Array.fromAsync(findFaults(scenarios))).toEqual([]);
});

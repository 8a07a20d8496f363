// @module-tag longest

import { describe, expect, it } from 'vitest';
import { messages } from '../protocol/samples.ts';
import { Storm } from './storm.ts';

const inputsPerStorm = 1_000;
const stormsPerTest = 20;
const storms = Math.ceil(Number(process.env.FUZZ_INPUTS ?? 1_000) / inputsPerStorm);
const firstSeed = Number(process.env.FUZZ_SEED ?? 1);

/** The seeds of each test. */
const ranges = Array.from({ length: Math.ceil(storms / stormsPerTest) }, (_, index) => {
  const from = firstSeed + index * stormsPerTest;
  return [from, Math.min(from + stormsPerTest, firstSeed + storms) - 1] as const;
});

async function endure(seed: number): Promise<Storm> {
  const storm = new Storm(seed);
  try {
    storm.rage(inputsPerStorm);
    await storm.settle();
    return storm;
  } catch (cause) {
    const again = `FUZZ_SEED=${seed} FUZZ_INPUTS=1 npx vitest run test/fuzz`;
    throw new Error(`seed ${seed}, after ${storm.made} inputs; to see it again: ${again}`, { cause });
  }
}

describe(`after ${inputsPerStorm} forged inputs, the peers of a mesh still run and finish a new task`, () => {
  it.each(ranges)('with the seeds %i to %i', async (from, to) => {
    const taken = new Set<string>();
    for (let seed = from; seed <= to; seed += 1) for (const type of (await endure(seed)).taken.keys()) taken.add(type);
    // The core does not handle logs. Fewer storms may miss other messages too.
    const missed = Object.keys(messages).filter((type) => !taken.has(type));
    if (to - from + 1 === stormsPerTest) expect(missed).toEqual(['log-query', 'log-piece']);
  });
});

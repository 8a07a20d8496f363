// @module-tag slow

import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { expect, test } from 'vitest';
import { mutants } from './mutants.ts';

test.for(mutants)('the oracle catches a judge for which $mistake', async (mutant) => {
  await using worker = new Worker(new URL('hunt.ts', import.meta.url), { workerData: mutant });
  const [fault] = await once(worker, 'message');
  expect(fault).not.toBeNull();
});

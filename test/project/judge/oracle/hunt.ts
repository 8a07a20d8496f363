/** A thread that loads one mutant, and posts the first fault that the oracle finds, or null. */
import { parentPort, workerData } from 'node:worker_threads';
import { mutate } from '../../../../scripts/simulate/mutants/apply.ts';
import type { JudgeMutant } from './mutants.ts';

const mutant: JudgeMutant = workerData;
mutate([mutant]);
const { findFaults, generate, layoutScenarios, table } = await import('./search.ts');

const scenarios = [...layoutScenarios, ...table, ...(await generate({ numRuns: 2_000, seed: 1 }))];
const { value = null } = await findFaults(
  scenarios.filter(({ runner }) => runner.name === (mutant.runner ?? 'pytest')),
).next();
parentPort?.postMessage(value);

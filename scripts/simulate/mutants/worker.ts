/** A thread with mutated code: runs what it is sent, and sends back the result. */
import { parentPort, workerData } from 'node:worker_threads';
import { mutate } from './apply.ts';
import { answerRuns } from './thread.ts';

const missing = mutate(workerData.edits);
const { run } = await import('../../../test/sim/run.ts');
const { load } = await import('../../../test/sim/pc/programs.ts');
if (missing().length > 0) throw new Error(`${missing().join(', ')}: not part of the simulation`);
answerRuns(parentPort, async (options) => {
  await load(options.beside);
  return run(options);
});

/** One thread of a swarm: runs each seed that it is sent, and sends back the result. */
import { parentPort, workerData } from 'node:worker_threads';
import { load } from '../../test/sim/pc/programs.ts';
import { run } from '../../test/sim/run.ts';
import { answerSeeds } from './swarm-thread.ts';

await load(workerData.beside);
answerSeeds(parentPort, workerData, run);

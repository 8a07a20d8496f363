/** A process that keeps the PC awake until a test kills it. */
import { keepAwake } from '../../../src/sandbox/processes/keep-awake.ts';

keepAwake(() => console.log('unable'));
setInterval(() => {}, 60_000);

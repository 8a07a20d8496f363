import { writeFileSync } from 'node:fs';

/**
 * Loaded into a process with `node --expose-gc --import`. It writes the process's id to HEAP_FILE, and after each
 * SIGUSR2 how many bytes the objects take that are still in use.
 */
const tell = (number) => writeFileSync(process.env.HEAP_FILE, `${number}\n`);

process.on('SIGUSR2', () => {
  globalThis.gc();
  tell(process.memoryUsage().heapUsed);
});
tell(process.pid);

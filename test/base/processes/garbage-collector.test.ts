import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';

const moduleUrl = new URL('../../../src/base/processes/garbage-collector.ts', import.meta.url).href;

/**
 * Calls the function between the memory reducer's two collections, as a peer does that is slow to start. The first of
 * them comes about 8 s after the heap has grown. The script ends by itself if there is none.
 */
const script = `
  import { constants, PerformanceObserver } from 'node:perf_hooks';
  import { skipIdleCollections } from '${moduleUrl}';
  globalThis.kept = Array.from({ length: 100_000 }, (_, index) => ({ index }));
  const deadline = setTimeout(() => {}, 30_000);
  const observer = new PerformanceObserver((list) => {
    const isIdleCollection = ({ detail }) => detail.kind === constants.NODE_PERFORMANCE_GC_MAJOR && process.uptime() > 8;
    if (!list.getEntries().some(isIdleCollection)) return;
    observer.disconnect();
    skipIdleCollections();
    clearTimeout(deadline);
    setTimeout(() => {}, 2_000);
  });
  observer.observe({ entryTypes: ['gc'] });
  setInterval(() => {}, 50).unref();
  process.on('exit', () => console.log('survived'));
`;

test('a process that calls it while the memory reducer is at work does not crash', async () => {
  const { stdout } = await promisify(execFile)(process.execPath, ['--input-type=module', '--eval', script]);
  expect(stdout).toBe('survived\n');
});

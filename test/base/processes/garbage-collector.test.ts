import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';

const moduleUrl = new URL('../../../src/base/processes/garbage-collector.ts', import.meta.url).href;

/**
 * Calls the function between the memory reducer's two collections, as a peer does that is slow to start. The first of
 * them comes about 8 s after the heap has grown.
 */
const script = `
  import { constants, PerformanceObserver } from 'node:perf_hooks';
  import { skipIdleCollections } from '${moduleUrl}';
  globalThis.kept = Array.from({ length: 100_000 }, (_, index) => ({ index }));
  // The reducer's next step is due 0.6 s after its first collection.
  const pastNextStepMs = 2_000;
  const keepAlive = setInterval(() => {}, 50);
  const observer = new PerformanceObserver((list) => {
    const isIdleCollection = ({ detail }) => detail.kind === constants.NODE_PERFORMANCE_GC_MAJOR && process.uptime() > 8;
    if (!list.getEntries().some(isIdleCollection)) return;
    observer.disconnect();
    skipIdleCollections();
    setTimeout(() => {
      clearInterval(keepAlive);
      console.log('survived');
    }, pastNextStepMs);
  });
  observer.observe({ entryTypes: ['gc'] });
`;

test('a process that calls skipIdleCollections while the memory reducer is at work does not crash', async ({
  signal,
}) => {
  const { stdout } = await promisify(execFile)(process.execPath, ['--input-type=module', '--eval', script], { signal });
  expect(stdout).toBe('survived\n');
});

// @module-tag slow

import { expect, test } from 'vitest';
import { VirtualClock } from '../../watch/intake/virtual-clock.ts';
import { startBusyMesh } from './busy-mesh.ts';

/** Returns the pause between two polls of a repository, and the requests that all PCs send in that time. */
async function measure(repositoryCount: number, pcCount: number) {
  const clock = new VirtualClock();
  // Tasks count as recent by the real clock.
  await clock.pass(Date.now() - clock.now());
  await using mesh = await startBusyMesh(clock, repositoryCount, pcCount);
  const { requests } = mesh.github;
  await clock.pass(61_000);
  const passUntilPoll = async (): Promise<number> => {
    const [before, start] = [requests.length, clock.now()];
    while (!requests.slice(before).some(({ path }) => path.endsWith('/app0/pulls/2'))) await clock.pass(100);
    return clock.now() - start;
  };
  await passUntilPoll();
  const before = requests.length;
  const pauseMs = await passUntilPoll();
  return { pauseMs, requestCount: requests.length - before };
}

test.each([1, 3])('nine repositories with running CI send at most 300 requests a minute from %i PCs', async (pcs) => {
  const { pauseMs, requestCount } = await measure(9, pcs);
  expect((60_000 * requestCount) / pauseMs).toBeLessThanOrEqual(300);
  expect(pauseMs).toBeLessThan(30_000);
});

test.each([
  [1, 5_000],
  [14, 30_000],
])('with %i such repositories, the pause is %i ms', async (repositoryCount, pauseMs) => {
  expect(await measure(repositoryCount, 1)).toMatchObject({ pauseMs });
});

import { expect, it } from 'vitest';
import { SchedulePoller } from '../../../src/watch/schedule/schedule-poller.ts';
import { pollingForge } from '../../forge/polling.ts';
import { WatchedWorld } from '../intake/watched-world.ts';

it('spends no quota in an idle hour', async () => {
  await using world = await WatchedWorld.start();
  const { github, clock } = world;
  const env = { GITHUB_API_URL: github.apiUrl, GITHUB_SERVER_URL: github.serverUrl, GITHUB_TOKEN: 'writer' };
  const server = pollingForge(env, clock.now);
  const watch = { owner: 'acme', name: 'widgets', label: 'peer', since: clock.now(), bots: [], budgetUsd: null };
  const poller = new SchedulePoller(server.repository(watch), { listRuns: () => [], submitRun: async () => {} });
  const pollFor = async (seconds: number): Promise<void> => {
    for (let passed = 0; passed < seconds; passed += 10) {
      await poller.poll({ ...watch, id: github.idOf('acme/widgets') }, clock.now());
      await clock.pass(10_000);
    }
  };
  await pollFor(10);
  const [requestCount, remaining] = [github.requests.length, server.quota?.latestRateLimit?.remaining];
  await pollFor(3_000);
  expect(github.requests.length - requestCount).toBe(20);
  expect(server.quota?.latestRateLimit).toMatchObject({ remaining });
});

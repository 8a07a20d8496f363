import { expect, it, vi } from 'vitest';
import type { ForgeRepository } from '../../../src/forge/server.ts';
import { wallMs } from '../../../src/protocol/values/ids.ts';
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

const start = Date.UTC(2026, 5, 1, 9, 25);
const watch = { owner: 'acme', name: 'widgets', id: 1, label: 'peer', since: wallMs(start), bots: [], budgetUsd: null };

/** A repository whose folder has the same schedule under each name. */
function forgeWith(...names: readonly string[]): ForgeRepository {
  const content = { bytes: Buffer.from('---\ncron: 26 * * * *\n---\nUpdate.'), changedAt: start };
  return {
    host: {
      fetchInfo: async () => ({ id: 1, defaultBranch: 'main' }),
      findBranch: async () => ({ name: 'main', commit: 'a' }),
      listFolder: async () => names.map((name) => ({ name, read: async () => content })),
    },
    reviews: { listOpenPulls: async () => [], listPullsFrom: async () => [] },
  } as unknown as ForgeRepository;
}

it('says why a file does not run', async () => {
  const listRuns = () =>
    ['1', '2', '3'].map((slot) => ({ slot, createdAt: start, isOpen: false, problem: 'failed' as const }));
  const poller = new SchedulePoller(forgeWith('.gitkeep', 'deps.md', 'tidy.yml'), { listRuns, submitRun: vi.fn() });
  expect(await poller.list(watch, start)).toEqual([
    { name: 'tidy.yml', mistake: 'end its name in .md' },
    { name: 'deps', mistake: expect.stringContaining('its last 3 tasks have failed') },
  ]);
});

it('starts a slot at its minute, also between two polls', async () => {
  const submitRun = vi.fn();
  const poller = new SchedulePoller(forgeWith('deps.md'), { listRuns: () => [], submitRun });
  const counts: number[] = [];
  for (const seconds of [0, 50, 60, 70]) {
    await poller.poll(watch, start + seconds * 1_000);
    counts.push(submitRun.mock.calls.length);
  }
  expect(counts).toEqual([0, 0, 1, 1]);
});

it('runs nothing for a watch with --only-from, and makes up for no slot once that is lifted', async () => {
  const submitRun = vi.fn();
  const poller = new SchedulePoller(forgeWith('deps.md'), { listRuns: () => [], submitRun });
  const restricted = { ...watch, from: [['anna', wallMs(0)] as const] };
  const minute = (count: number) => wallMs(start + count * 60_000);
  await poller.poll(restricted, minute(2));
  expect(await poller.list(restricted, minute(2))).toEqual([
    { name: 'deps', mistake: expect.stringContaining('--only-from') },
  ]);
  await poller.poll({ ...restricted, liftedAt: minute(3) }, minute(10));
  expect(submitRun).not.toHaveBeenCalled();
  await poller.poll({ ...restricted, liftedAt: minute(3) }, minute(61));
  expect(submitRun).toHaveBeenCalledOnce();
});

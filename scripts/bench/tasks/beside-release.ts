/** Compares this build with the latest release. They take turns, so that both meet the same machine. Linux only. */
import { loadavg } from 'node:os';
import { setTimeout as delay } from 'node:timers/promises';
import { cliPath } from '../../../test/support/cli.ts';
import { releasedProgram } from '../../../test/support/programs/other-programs.ts';
import { latestRelease } from '../../../test/support/programs/releases.ts';
import { type Figure, figure, quantile } from '../figures.ts';
import { afterWorkMs, type Cost, Side, type SideOptions } from '../support/side.ts';

/** Longer than a peer keeps its helper processes, as before most real tasks. */
const pauseMs = 17_000;

type Pair<T> = readonly [now: T, released: T];

async function withSides(options: SideOptions, measure: (sides: Pair<Side>) => Promise<readonly Figure[]>) {
  await using now = new Side(cliPath, options);
  await using released = new Side(releasedProgram(latestRelease), options);
  for (const side of [now, released]) await side.start();
  return [...(await measure([now, released])), figure('the load of this machine', loadavg()[0] ?? 0, '')];
}

const medianOf = (costs: readonly Cost[]): Cost => ({
  ms: quantile(
    costs.map(({ ms }) => ms),
    0.5,
  ),
  cpuMs: quantile(
    costs.map(({ cpuMs }) => cpuMs),
    0.5,
  ),
});

/** Returns the medians. */
async function inTurns(sides: Pair<Side>, runs: number, run: (side: Side) => Promise<Cost>): Promise<Pair<Cost>> {
  const [now, released]: Pair<Cost[]> = [[], []];
  for (let count = 0; count < runs; count += 1) {
    // The side that runs second may find the disk and the caches in another state.
    if (count % 2 === 1) released.push(await run(sides[1]));
    now.push(await run(sides[0]));
    if (count % 2 === 0) released.push(await run(sides[1]));
  }
  return [medianOf(now), medianOf(released)];
}

/** The aim is always to be no slower than the release. */
const compare = (name: string, [now, released]: Pair<Cost>, field: keyof Cost): readonly Figure[] => [
  figure(name, now[field], 'ms'),
  figure(`${name}, the release`, released[field], 'ms'),
  figure(`${name}, compared`, now[field] / released[field], '×', 1),
];

const compareBoth = (name: string, costs: Pair<Cost>): readonly Figure[] => [
  ...compare(name, costs, 'ms'),
  ...compare(`${name}: CPU`, costs, 'cpuMs'),
];

/** The first task clones the repository. */
const warmUp = (sides: Pair<Side>): Promise<unknown> => inTurns(sides, 1, (side) => side.byApi());

export const taskBesideRelease = (runs: number, executor: 'command' | 'claude-code'): Promise<readonly Figure[]> =>
  withSides({ executor }, async (sides) => {
    await warmUp(sides);
    const byApi = await inTurns(sides, runs, (side) => side.byApi());
    const byCommand = await inTurns(sides, runs, (side) => side.byCommand());
    const prefix = executor === 'claude-code' ? 'Claude Code: ' : '';
    return [
      ...compareBoth(`${prefix}a task right after another`, byApi),
      ...compare(`${prefix}peer submit --follow`, byCommand, 'ms'),
      ...compare(`${prefix}its CPU with the task`, byCommand, 'cpuMs'),
    ];
  });

export const pauseBesideRelease = (runs: number): Promise<readonly Figure[]> =>
  withSides({}, async (sides) => {
    await warmUp(sides);
    const costs = await inTurns(sides, runs, (side) => delay(pauseMs).then(() => side.byApi()));
    return compareBoth('a task after a pause', costs);
  });

export const manyFilesBesideRelease = (runs: number): Promise<readonly Figure[]> =>
  withSides({ fileCount: 50_000 }, async (sides) => {
    await warmUp(sides);
    return [
      ...compareBoth('a task with 50,000 files', await inTurns(sides, runs, (side) => side.byApi())),
      figure('the most memory', sides[0].peakMb, 'MB'),
      figure('the most memory, the release', sides[1].peakMb, 'MB'),
    ];
  });

/** Each run has new peers, which have never seen the repository. */
export async function firstTasksBesideRelease(runs: number): Promise<readonly Figure[]> {
  const [first, second]: Pair<Pair<Cost>[]> = [[], []];
  for (let count = 0; count < runs; count += 1) {
    await withSides({ fileCount: 50_000 }, async (sides) => {
      for (const costs of [first, second]) costs.push(await inTurns(sides, 1, (side) => side.byApi()));
      return [];
    });
  }
  const mediansOf = (pairs: readonly Pair<Cost>[]): Pair<Cost> => [
    medianOf(pairs.map(([now]) => now)),
    medianOf(pairs.map(([, released]) => released)),
  ];
  return [
    ...compareBoth('the first task with 50,000 files', mediansOf(first)),
    ...compareBoth('the second task', mediansOf(second)),
  ];
}

export const burstBesideRelease = (runs: number): Promise<readonly Figure[]> =>
  withSides({ capacity: 20 }, async (sides) => {
    await warmUp(sides);
    return compareBoth('20 tasks at once', await inTurns(sides, runs, (side) => side.byApi(20)));
  });

/** How the cost of a task grows with the files of its repository, in this build alone. */
export async function tenfoldFiles(runs: number, fileCount: number): Promise<readonly Figure[]> {
  await using large = new Side(cliPath, { fileCount: 10 * fileCount });
  await using small = new Side(cliPath, { fileCount });
  for (const side of [large, small]) await side.start();
  await warmUp([large, small]);
  const [more, fewer] = await inTurns([large, small], runs, (side) => side.byApi());
  const name = `${(10 * fileCount).toLocaleString('en')} files`;
  return [
    figure(`${name}: a task`, more.ms, 'ms'),
    figure(`${name}: its time, compared with a tenth`, more.ms / fewer.ms, '×', 12),
    figure(`${name}: its CPU, compared with a tenth`, more.cpuMs / fewer.cpuMs, '×', 12),
    figure(`${name}: the most memory`, large.peakMb, 'MB'),
    figure(`${name}: the most memory, compared with a tenth`, large.peakMb / small.peakMb, '×', 12),
    figure(`${name}: lost attempts`, large.lostAttemptCount, '', 0),
  ];
}

/** Three connected peers, right after their last task, and from a minute after it on. */
export const idleBesideRelease = (tasks: number, seconds: number): Promise<readonly Figure[]> =>
  withSides({ peerCount: 3 }, async (sides) => {
    const costs = await inTurns(sides, tasks, (side) => side.byApi());
    const pending = [await sides[0].afterWork(), await sides[1].afterWork()] as const;
    const afterWork = await Promise.all([pending[0].cost, pending[1].cost]);
    await delay(60_000 - afterWorkMs);
    const before = sides.map(({ cpuMs }) => cpuMs);
    await delay(seconds * 1_000);
    const [now = 0, released = 0] = sides.map(({ cpuMs }, index) => (cpuMs - (before[index] ?? 0)) / 3 / seconds / 10);
    return [
      ...compare('a task among three', costs, 'ms'),
      ...compare('its CPU on all three', costs, 'cpuMs'),
      ...compare('their CPU in the 20 s after the last task', afterWork, 'cpuMs'),
      figure('each of them idle', now, '% of a core'),
      figure('each of them idle, the release', released, '% of a core'),
      figure('each of them idle, compared', now / released, '×', 1),
    ];
  });

export const failoverBesideRelease = (runs: number): Promise<readonly Figure[]> =>
  withSides({ peerCount: 3 }, async (sides) =>
    compare('kill -9 → next attempt', await inTurns(sides, runs, (side) => side.failover()), 'ms'),
  );

import { once } from 'node:events';
import { closeSync, fsyncSync, mkdtempSync, openSync, rmSync, writeSync } from 'node:fs';
import { type AddressInfo, connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { type BenchPeer, Fleet } from './support/fleet.ts';

/**
 * One measured figure. `aim` is its upper limit, in the same unit. A time depends on the machine, so only counts, sizes and
 * ratios within one run have an aim.
 */
export interface Figure {
  readonly name: string;
  readonly value: number;
  readonly unit: string;
  readonly aim: number | null;
}

export const figure = (name: string, value: number, unit: string, aim: number | null = null): Figure => ({
  name,
  value: Math.round(value * 100) / 100,
  unit,
  aim,
});

export function formatFigure({ name, value, unit, aim }: Figure): string {
  const verdict = aim === null ? '' : `   (aim ${aim}${value <= aim ? '' : ', missed'})`;
  return `${name.padEnd(76)} ${String(value).padStart(9)} ${unit}${verdict}`;
}

export const quantile = (values: readonly number[], share: number): number =>
  [...values].sort((a, b) => a - b)[Math.min(values.length - 1, Math.floor(values.length * share))] ?? Number.NaN;

const size = 5;

/** The limits of this machine, measured in the same run, for comparison with all other figures. */
export async function baseline(): Promise<readonly Figure[]> {
  const server = createServer((socket) => void socket.pipe(socket)).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const socket = connect((server.address() as AddressInfo).port, '127.0.0.1').setNoDelay(true);
  await once(socket, 'connect');
  const roundTrips: number[] = [];
  for (let count = 0; count < 500; count += 1) {
    const begun = performance.now();
    socket.write('ping');
    await once(socket, 'data');
    roundTrips.push(performance.now() - begun);
  }
  socket.destroy();
  server.close();

  const folder = mkdtempSync(join(tmpdir(), 'fsync-'));
  const file = openSync(join(folder, 'log'), 'a');
  const syncs: number[] = [];
  for (let count = 0; count < 200; count += 1) {
    const begun = performance.now();
    writeSync(file, Buffer.alloc(512));
    fsyncSync(file);
    syncs.push(performance.now() - begun);
  }
  closeSync(file);
  rmSync(folder, { recursive: true });
  return [
    figure('one round trip over plain TCP, p50', quantile(roundTrips, 0.5), 'ms'),
    figure('one write and fsync, p50', quantile(syncs, 0.5), 'ms'),
  ];
}

/** One task at a time, submitted to each peer in turn. */
export async function latencies(tasks: number): Promise<readonly Figure[]> {
  await using fleet = await Fleet.start(size, { capacity: 4, workMs: 0 });
  await delay(2_000);
  const before = await usageOf(fleet);
  for (let count = 0; count < tasks; count += 1) {
    fleet.submit(at(fleet, count), `latency-${count}`);
    await fleet.until('the task to end', () => fleet.submitted.size > count && fleet.done.size > count);
  }
  const after = await usageOf(fleet);
  const asked = [...fleet.submitted.values()];
  const acknowledged = asked.map(({ askedNs, answeredNs }) => (answeredNs - askedNs) / 1e6);
  const started = startsOf(fleet).map((ns) => ns / 1e6);
  return [
    figure('submit → acknowledged, p50', quantile(acknowledged, 0.5), 'ms'),
    figure('submit → acknowledged, p99', quantile(acknowledged, 0.99), 'ms'),
    figure('submit → assign accepted, p50', quantile(started, 0.5), 'ms'),
    figure('submit → assign accepted, p99', quantile(started, 0.99), 'ms'),
    figure('CPU for one task, all five peers', (after.cpuMs - before.cpuMs) / tasks, 'ms'),
    // What one peer sends, another one receives.
    figure('traffic for one task, all five peers', (after.bytes - before.bytes) / 2 / tasks / 1_000, 'kB', 25),
  ];
}

/** Of all peers together, since their start. */
async function usageOf(fleet: Fleet): Promise<{ readonly cpuMs: number; readonly bytes: number }> {
  const all = await Promise.all(fleet.peers.map((peer) => fleet.usage(peer)));
  return {
    cpuMs: all.reduce((sum, { cpuMs }) => sum + cpuMs, 0),
    bytes: all.reduce((sum, { bytes }) => sum + bytes, 0),
  };
}

/** All tasks submitted at once: first as many as the peers can work on at the same time, then more. */
export async function throughput(tasks: number): Promise<readonly Figure[]> {
  await using fleet = await Fleet.start(size, { capacity: 20, workMs: 0 });
  await delay(2_000);
  const few = 100;
  await burst(fleet, 'few', few);
  const starts = startsOf(fleet);
  const begun = performance.now();
  await burst(fleet, 'burst', tasks);
  const rate = (tasks * 1_000) / (performance.now() - begun);
  return [
    figure(`${few} tasks at once: the slowest start`, quantile(starts, 1) / quantile(starts, 0.5), '× the median', 3),
    figure('no-op tasks per second', rate, '/s'),
  ];
}

/** How long each task has waited for its first attempt, in nanoseconds. */
function startsOf(fleet: Fleet): readonly number[] {
  const first = new Map(fleet.started.toReversed().map(({ message }) => [message.task, message.atNs]));
  return [...fleet.submitted.values()].map(({ task, askedNs }) => (first.get(task) ?? Number.NaN) - askedNs);
}

/** Resolves once all tasks have ended. */
async function burst(fleet: Fleet, name: string, tasks: number): Promise<void> {
  const ended = fleet.done.size + tasks;
  for (let count = 0; count < tasks; count += 1) fleet.submit(at(fleet, count), `${name}-${count}`);
  await fleet.until('all tasks to end', () => fleet.done.size >= ended && fleet.submitted.size >= ended, 120_000);
}

/** The time from the signal to the worker until the next attempt starts on another peer. */
export async function failover(
  signal: 'SIGKILL' | 'SIGSTOP',
  runs: number,
  peers: 2 | typeof size = size,
): Promise<readonly Figure[]> {
  const gaps: number[] = [];
  for (let run = 0; run < runs; run += 1) {
    await using fleet = await Fleet.start(peers, { capacity: 1, workMs: null });
    await delay(500);
    fleet.submit(at(fleet, run), `failover-${run}`);
    await fleet.until('the work to start', () => fleet.started.length > 0);
    // Real work takes longer than the first heartbeats, so this waits until they are over.
    await delay(1_500);
    const worker = fleet.started[0]?.by;
    const begun = Number(process.hrtime.bigint());
    worker?.child.kill(signal);
    await fleet.until('the next attempt', () => fleet.started.length > 1);
    gaps.push(((fleet.started[1]?.message.atNs ?? Number.NaN) - begun) / 1e6);
  }
  const name = `${peers} PCs: worker ${signal === 'SIGKILL' ? 'kill -9' : 'kill -STOP'} → next attempt`;
  return [
    figure(`${name}, p50`, quantile(gaps, 0.5), 'ms'),
    figure(`${name}, worst of ${runs}`, quantile(gaps, 1), 'ms'),
  ];
}

export async function idleTraffic(seconds: number): Promise<readonly Figure[]> {
  await using fleet = await Fleet.start(size, { capacity: 1, workMs: null });
  await delay(5_000);
  const before = await usageOf(fleet);
  await delay(seconds * 1_000);
  const after = await usageOf(fleet);
  return [figure('idle peer: network', (after.bytes - before.bytes) / size / seconds / 1_000, 'kB/s', 1)];
}

function at(fleet: Fleet, index: number): BenchPeer {
  const peer = fleet.peers[index % fleet.peers.length];
  if (peer === undefined) throw new Error('a fleet without peers');
  return peer;
}

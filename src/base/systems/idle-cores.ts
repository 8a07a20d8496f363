import { execFile } from 'node:child_process';
import { readdir, readFile } from 'node:fs/promises';
import { availableParallelism, cpus, loadavg } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { spawnJob } from '../supervisor.ts';
import { isMac } from './macos.ts';

/** Returns the number of idle cores, such as 1.5. */
export type IdleCoresMeter = () => number;

/**
 * Measures the time since the meter's last call. The scheduler of checks needs this short window, because the load
 * average would show a job that has just started or ended only a minute later.
 */
export function createIdleCoresSampler(): IdleCoresMeter {
  const sample = () => ({ atMs: performance.now(), idleMs: cpus().reduce((sum, { times }) => sum + times.idle, 0) });
  let last = sample();
  return () => {
    const before = last;
    last = sample();
    return (last.idleMs - before.idleMs) / (last.atMs - before.atMs);
  };
}

const batteryMaxAgeMs = 60_000;

/**
 * Measures the last minute, for bids, and is accurate from a peer's start. Gives 0 on battery. The
 * meter uses the last reading of the battery, and starts the next one if that is old.
 */
export function createIdleCoresMeter(readIsOnBattery = isOnBattery): IdleCoresMeter {
  let isDischarging = false;
  let readAtMs = -Infinity;
  const meter = (): number => {
    if (performance.now() - readAtMs >= batteryMaxAgeMs) {
      readAtMs = performance.now();
      spawnJob('reading the battery', async () => {
        isDischarging = await readIsOnBattery();
      });
    }
    return isDischarging ? 0 : Math.max(0, availableParallelism() - (loadavg()[0] ?? 0));
  };
  meter();
  return meter;
}

const isOnBattery = (): Promise<boolean> => (isMac ? isMacOnBattery() : hasDischargingBattery());

/** The first line of `pmset -g batt` is `Now drawing from 'Battery Power'` or `Now drawing from 'AC Power'`. */
const isMacOnBattery = (): Promise<boolean> =>
  promisify(execFile)('/usr/bin/pmset', ['-g', 'batt'], { timeout: 5_000 }).then(
    ({ stdout }) => stdout.includes("'Battery Power'"),
    () => false,
  );

/**
 * Reads Linux's power supply class. The battery of a mouse or a keyboard has the scope `Device`. A battery can
 * report `Discharging` on mains, for example above its charge limit, so an adapter that is `online` decides.
 */
export async function hasDischargingBattery(root = '/sys/class/power_supply'): Promise<boolean> {
  const supplies = await readdir(root).catch(() => []);
  const states = supplies.map(async (supply) => {
    const read = async (name: string) => (await readFile(join(root, supply, name), 'utf8').catch(() => '')).trim();
    const [type, status, scope, online] = await Promise.all(['type', 'status', 'scope', 'online'].map(read));
    return { isBattery: type === 'Battery', status, scope, isOnline: Number(online) > 0 };
  });
  const ofPc = (await Promise.all(states)).filter(({ scope }) => scope !== 'Device');
  const isOnMains = ofPc.some(({ isBattery, isOnline }) => !isBattery && isOnline);
  return !isOnMains && ofPc.some(({ isBattery, status }) => isBattery && status === 'Discharging');
}

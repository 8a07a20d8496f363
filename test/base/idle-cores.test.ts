import { mkdirSync, writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { createIdleCoresMeter, hasDischargingBattery } from '../../src/base/systems/idle-cores.ts';
import { useFolder } from '../agents/support.ts';
import { waitFor } from '../support/wait.ts';

const folder = useFolder();

test.each<[string, Record<string, string>, boolean]>([
  ['an unplugged laptop', { type: 'Battery', status: 'Discharging' }, true],
  ['a laptop at its charge limit', { type: 'Battery', status: 'Not charging' }, false],
  ['a desktop with a wireless mouse', { type: 'Battery', status: 'Discharging', scope: 'Device' }, false],
  ['a power adapter', { type: 'Mains' }, false],
])('%s is on battery: %j, %s', async (_, files, expected) => {
  mkdirSync(join(folder.path, 'supply'));
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder.path, 'supply', name), `${text}\n`);
  expect(await hasDischargingBattery(folder.path)).toBe(expected);
});

test.each([
  ['Mains', '1', false],
  ['USB', '2', false],
  ['Mains', '0', true],
])('a discharging battery beside a %s adapter with online=%s counts: %s', async (type, online, expected) => {
  for (const supply of ['AC', 'BAT0']) mkdirSync(join(folder.path, supply));
  const files = { 'AC/type': type, 'AC/online': online, 'BAT0/type': 'Battery', 'BAT0/status': 'Discharging' };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder.path, name), `${text}\n`);
  expect(await hasDischargingBattery(folder.path)).toBe(expected);
});

test('a system without power supplies is not on battery', async () => {
  expect(await hasDischargingBattery(join(folder.path, 'missing'))).toBe(false);
});

test('a PC has at most as many idle cores as cores, and none on battery', async () => {
  expect(createIdleCoresMeter(async () => false)()).toBeLessThanOrEqual(availableParallelism());
  const onBattery = createIdleCoresMeter(async () => true);
  await waitFor('the battery is read', () => onBattery() === 0);
});

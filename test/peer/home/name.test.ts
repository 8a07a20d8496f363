import { syncBuiltinESMExports } from 'node:module';
import os, { hostname } from 'node:os';
import { expect, onTestFinished, test, vi } from 'vitest';
import { defaultPeerName, readSavedName, saveName, saveNameAfterConflict } from '../../../src/peer/home/name.ts';
import { nameSchema } from '../../../src/protocol/values/schemas.ts';
import { useTemporaryHome } from './temporary.ts';

const temporary = useTemporaryHome();

function callThisPc(name: string): void {
  vi.spyOn(os, 'hostname').mockReturnValue(name);
  syncBuiltinESMExports();
  onTestFinished(() => {
    vi.restoreAllMocks();
    syncBuiltinESMExports();
  });
}

test('a peer is named after its PC', () => {
  expect(hostname().startsWith(defaultPeerName()) || defaultPeerName() === 'peer').toBe(true);
  expect(nameSchema.parse(defaultPeerName())).not.toContain('.');
});

test('a peer that was called `ubuntu-2` beside another `ubuntu` follows when a person renames its PC', async () => {
  callThisPc('ubuntu');
  await saveNameAfterConflict(temporary.home, 'ubuntu-2');
  expect(await readSavedName(temporary.home)).toBe('ubuntu-2');
  callThisPc('office.lan');
  expect(await readSavedName(temporary.home)).toBe(null);
});

test('a name that a person has given stays when the PC is renamed, even if another PC has it too', async () => {
  callThisPc('ubuntu');
  await saveName(temporary.home, 'desk');
  callThisPc('office');
  expect(await readSavedName(temporary.home)).toBe('desk');
  await saveNameAfterConflict(temporary.home, 'desk-2');
  callThisPc('attic');
  expect(await readSavedName(temporary.home)).toBe('desk-2');
});

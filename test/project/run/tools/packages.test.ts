// @module-tag slow

import { execFileSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, renameSync, symlinkSync, utimesSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { beforeEach, expect, test, vi } from 'vitest';
import { findMicromamba } from '../../../../src/project/run/tools/micromamba.ts';
import { Packages } from '../../../../src/project/run/tools/packages.ts';
import { useFolder } from '../../../agents/support.ts';
import { writeTree } from '../../support.ts';
import { quietly, useRealMicromamba } from './support.ts';

const folder = useFolder();
useRealMicromamba();
const at = (...names: string[]) => join(folder.path, ...names);
const open = (name = 'tools', isEnabled = true) => new Packages({ folder: at(name), isEnabled });
const server = (range: string | null) => [{ name: 'server', range }];
const channel = 'mirror/conda-forge/noarch';

function pack(name: string, version: string, depends: string[] = []) {
  const index = { name, version, depends, build: '0', build_number: 0, subdir: 'noarch' };
  const file = `${name}-${version}-0.tar.bz2`;
  writeTree(at(file), {
    'info/index.json': JSON.stringify(index),
    'info/files': `bin/${name}\n`,
    [`bin/${name}`]: version,
  });
  execFileSync('tar', ['-cjf', at(channel, file), '-C', at(file), 'info', 'bin']);
  return [file, { ...index, sha256: hash('sha256', readFileSync(at(channel, file))) }];
}

// The real micromamba, with a folder as the user's mirror of conda-forge.
beforeEach(async ({ skip }) => {
  skip((await findMicromamba()) === null, 'it needs micromamba');
  writeTree(at(channel), {});
  const servers = ['15.1', '15.2', '17.0', '18.0rc1'].map((version) => pack('server', version));
  const packages = Object.fromEntries([...servers, pack('plugin', '1.0', ['server >=17'])]);
  writeTree(folder.path, {
    [`${channel}/repodata.json`]: JSON.stringify({ packages }),
    '.condarc': `channel_alias: file://${at('mirror')}`,
  });
  vi.stubEnv('HOME', folder.path);
  return () => vi.unstubAllEnvs();
});

test.each([
  ['15', '15.2', false],
  [null, '17.0', false],
  ['16', '17.0', true],
])('%s installs %s, and finds it again without micromamba', async (range, version, isNearest) => {
  const onProgress = vi.fn();
  const installed = await open().install(server(range), { ...quietly, onProgress });
  expect(installed).toMatchObject({ version, isNearest });
  expect(readFileSync(join(installed.prefix, 'bin/server'), 'utf8')).toBe(version);
  expect(onProgress).toHaveBeenCalledWith(expect.stringContaining('Total download'));
  expect(onProgress).not.toHaveBeenCalledWith(expect.stringContaining('Linking'));
  vi.stubEnv('PATH', '');
  expect(await open().install(server(range), quietly)).toEqual(installed);
});

test('the first package gives way to what the others need', async () => {
  const installed = await open().install([...server('15'), { name: 'plugin', range: null }], quietly);
  expect(installed).toMatchObject({ version: '17.0', isNearest: true });
});

test('tasks share one install, also if the first of them is stopped', async () => {
  const stop = new AbortController();
  const others: Promise<unknown>[] = [];
  const onProgress = () => {
    others.push(open().install(server('15'), quietly), open().install(server('15'), quietly));
    stop.abort(new Error('stopped'));
  };
  await expect(open().install(server('15'), { signal: stop.signal, onProgress })).rejects.toThrow('stopped');
  expect(await others[0]).toEqual(await others[1]);
  expect(readdirSync(at('tools'))).toHaveLength(1);
});

test('installs that do not know of each other, as in two processes, both work', async () => {
  writeTree(at('tools'), {});
  symlinkSync(at('tools'), at('alias'));
  const both = await Promise.all(['tools', 'alias'].map((name) => open(name).install(server('15'), quietly)));
  expect(both.map(({ prefix }) => existsSync(join(prefix, 'bin/server')))).toEqual([true, true]);
  expect(both).toContainEqual(await open().install(server('15'), quietly));
});

test('a failed install has the end of its log, leaves nothing, and is tried again', async () => {
  const file = at(channel, 'server-17.0-0.tar.bz2');
  renameSync(file, at('away'));
  const error = { name: 'InstallError', tail: expect.stringContaining('server-17.0') };
  await expect(open().install(server('17'), quietly)).rejects.toMatchObject(error);
  expect(readdirSync(at('tools'))).toEqual([]);
  renameSync(at('away'), file);
  expect(await open().install(server('17'), quietly)).toMatchObject({ version: '17.0' });
});

test('an unused install expires, and so does what a kill has left', async () => {
  writeTree(at('tools'), { 'server-killed/prefix/bin/server': '' });
  for (const range of ['15', '17']) await open().install(server(range), quietly);
  for (const name of readdirSync(at('tools'))) utimesSync(at('tools', name), 0, 0);
  const { prefix } = await open().install(server('17'), quietly);
  await open().prune();
  expect(readdirSync(at('tools'))).toEqual([basename(dirname(prefix))]);
});

test('the error says why nothing can be installed', async () => {
  await expect(open().install([{ name: 'other', range: null }], quietly)).rejects.toThrow('conda-forge has no other');
  await expect(open('tools', false).install(server(null), quietly)).rejects.toThrow('installTools is off');
  vi.stubEnv('PATH', '');
  await expect(open().install(server(null), quietly)).rejects.toThrow('micromamba is not on the PATH');
});

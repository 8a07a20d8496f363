import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ClassicLevel } from 'classic-level';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { encodeKeyJoinCode } from '../../../src/peer/home/join-code.ts';
import { git, makeBareRepository } from '../git/repository.ts';
import { OwnProcesses } from '../system/own-processes.ts';
import { findLeaks, secretsOf } from './leaks.ts';

const token = 'ghp_0123456789abcdef';
const meshKey = 'fedcba9876543210'.repeat(4);

let folder = '';
let home = '';
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'leaks-'));
  home = join(folder, 'alpha');
  mkdirSync(home);
  writeFileSync(join(home, 'mesh.json'), JSON.stringify({ version: 1, key: meshKey }, null, 2));
  writeFileSync(join(home, 'api-token'), 'the token of the API\n');
});
afterEach(() => rmSync(folder, { recursive: true }));

const find = (texts: Readonly<Record<string, string>> = {}): Promise<readonly string[]> =>
  findLeaks(folder, secretsOf([{ home, env: { GITHUB_TOKEN: token, GITHUB_API_URL: 'http://127.0.0.1' } }]), texts);

/** A clone whose only trace of the token is in the objects of a commit. */
function cloneWithToken(): string {
  const clone = join(home, 'clone');
  git(home, 'clone', '--quiet', makeBareRepository(join(folder, 'r.git'), { 'a.txt': 'a\n' }), clone);
  writeFileSync(join(clone, 'a.txt'), token);
  git(clone, 'commit', '--quiet', '--all', '--message', 'Leak it');
  rmSync(join(clone, 'a.txt'));
  return clone;
}

const plants: readonly (readonly [leak: string, plant: () => unknown])[] = [
  [
    'GITHUB_TOKEN in alpha/1.log',
    () => writeFileSync(join(home, '1.log'), `https://x-access-token:${token}@github.com`),
  ],
  [
    'GITHUB_TOKEN in alpha/clone/.git/config',
    () => {
      git(home, 'init', '--quiet', 'clone');
      const login = Buffer.from(`x-access-token:${token}`).toString('base64');
      git(join(home, 'clone'), 'config', 'http.extraHeader', `Authorization: Basic ${login}`);
    },
  ],
  [
    'GITHUB_TOKEN in alpha/store, unpacked',
    async () => {
      const store = new ClassicLevel(join(home, 'store'));
      // The second time, the file only refers to the first.
      await store.put('key', `${token.slice(0, -1)} ${token.slice(1)} ${token}`);
      await store.compactRange('a', 'z');
      await store.close();
    },
  ],
  ['GITHUB_TOKEN in git objects', cloneWithToken],
  [
    'GITHUB_TOKEN in git objects',
    () => {
      const clone = cloneWithToken();
      git(clone, 'bundle', 'create', '--quiet', join(home, 'checkpoint'), 'main', '^origin/main');
      rmSync(clone, { recursive: true });
    },
  ],
  [
    'mesh.json in alpha/2.log',
    () => {
      const mesh = { name: 'home', key: Buffer.from(meshKey, 'hex'), addresses: [] };
      writeFileSync(join(home, '2.log'), `run peer join ${encodeKeyJoinCode(mesh)}`);
    },
  ],
  ['api-token in beta', () => writeFileSync(join(folder, 'beta'), 'the token of the API')],
];

test.each(plants)('finds %s', async (leak, plant) => {
  expect(await find()).toEqual([]);
  await plant();
  expect(await find()).toEqual([leak]);
});

test('finds what a peer has printed', async () => {
  expect(await find({ 'what alpha has printed': `Bearer ${token}` })).toEqual([
    'GITHUB_TOKEN in what alpha has printed',
  ]);
});

test.skipIf(process.platform !== 'linux')('finds a command line', async () => {
  const seen = new OwnProcesses();
  const child = spawn('sh', ['-c', 'sleep 0.3; exit', token]);
  await once(child, 'exit');
  expect(await find({ 'command lines': seen.stop() })).toEqual(['GITHUB_TOKEN in command lines']);
});

import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, test, vi } from 'vitest';
import { findToolRequests } from '../../../../src/project/read/tools/requests.ts';
import { tools } from '../../../../src/project/read/tools/table.ts';
import { groupByDistance } from '../../../../src/project/read/tools/versions.ts';
import { activate } from '../../../../src/project/run/tools/activate.ts';
import { InstallError, type Packages } from '../../../../src/project/run/tools/packages.ts';
import { provideTools } from '../../../../src/project/run/tools/toolchain.ts';
import { type Files, useFolder } from '../../../agents/support.ts';
import { writeTree } from '../../support.ts';
import { quietly, sourceOf } from './support.ts';

const folder = useFolder();
const printing = (text: string) => `#!/bin/sh\necho '${text}'`;

beforeEach(() => {
  vi.stubEnv('HOME', folder.path);
  vi.stubEnv('PATH', join(folder.path, 'bin'));
  writeTree(folder.path, { 'bin/node': printing('v24.1.0') });
  return () => vi.unstubAllEnvs();
});

/** Without `available` versions, every install fails. */
async function provide(files: Files, available: readonly string[] = []) {
  const install: Packages['install'] = async ([first]) => {
    const [version] = groupByDistance(available, first?.range ?? null).flat();
    if (version === undefined) throw new InstallError('no luck', 'the log');
    return { prefix: join(folder.path, 'prefix'), version, isNearest: false };
  };
  return provideTools(await findToolRequests(sourceOf(files), [''], []), { install }, quietly);
}

test('the JAVA_HOME of a package exists, also if its files lie at its top as those of Java 8 do', async () => {
  writeTree(folder.path, { 'old/bin/javac': '', 'new/lib/jvm/bin/javac': '' });
  const homeOf = async (name: string) => (await activate(tools.java, join(folder.path, name))).variables.JAVA_HOME;
  expect([await homeOf('old'), await homeOf('new')]).toEqual(
    ['old', 'new/lib/jvm'].map((one) => join(folder.path, one)),
  );
});

test('a program on the PATH that fits changes nothing', async () => {
  const tools = [{ version: '24.1.0', source: 'pc', fits: true }];
  expect(await provide({ '.nvmrc': '24.0.0' })).toMatchObject({ tools, binFolders: [], readablePaths: [] });
});

test("a version manager's program of the same line fits, and the exact version is preferred", async () => {
  for (const bin of ['.nvm/versions/node/v20.18.0/bin', '.local/share/fnm/node-versions/v20.11.0/installation/bin']) {
    writeTree(join(folder.path, bin), { node: '' });
    expect((await provide({ '.nvmrc': '20.11.0' })).binFolders).toEqual([join(folder.path, bin)]);
  }
});

test('a failed install is a problem of that tool, and what the PC has stays in use', async () => {
  writeTree(folder.path, { 'bin/bun': '#!/bin/sh\nexit 127' });
  const problem = { message: 'no luck', tail: 'the log' };
  expect((await provide({ '.nvmrc': '18', 'bun.lock': '' })).tools).toMatchObject([
    { version: '24.1.0', source: 'pc', fits: false, problem },
    { version: null, source: null, fits: false, problem },
  ]);
});

test.each([
  ['19', '20.1.0'],
  ['25', '24.1.0'],
])('the nearest to Node %s is %s', async (pin, version) => {
  expect((await provide({ '.nvmrc': pin }, ['20.1.0'])).tools).toMatchObject([{ version, fits: false, problem: null }]);
});

test.each([
  ['>=3.9', '3.12.9'],
  ['>=3.14', '3.14.2'],
  ['<3.12', '3.11.1'],
])('Python %s is installed as %s', async (range, version) => {
  const files = { 'pyproject.toml': `project.requires-python = "${range}"` };
  const { tools } = await provide(files, ['3.11.1', '3.12.9', '3.14.2', '3.15.0']);
  expect(tools).toMatchObject([{ version, source: 'installed', fits: true }]);
});

test("this PC's libpq counts only with its headers", async () => {
  const pgConfig = `#!/bin/sh\n[ $1 = --version ] && echo 15.1 || echo '${folder.path}/include'`;
  writeTree(folder.path, { 'bin/pg_config': pgConfig, 'prefix/bin/pg_config': '' });
  const provideLibpq = async () => (await provide({ 'requirements/base.txt': 'psycopg2' }, ['17.0.0'])).tools;
  expect(await provideLibpq()).toMatchObject([{ source: 'installed' }]);
  writeTree(folder.path, { 'include/libpq-fe.h': '' });
  expect(await provideLibpq()).toMatchObject([{ source: 'pc' }]);
});

test.each([
  [['17.0.0', '3.11.9', '3.12.9'], { version: '3.11.9', source: 'installed' }],
  [['17.0.0'], { version: '3.11.2', source: 'pc' }],
])('an installed libpq gets an installed Python of the same line, if %j has one', async (available, python) => {
  writeTree(folder.path, { 'bin/python3': printing('Python 3.11.2'), 'prefix/bin/pg_config': '' });
  const { tools } = await provide({ 'requirements.txt': 'psycopg2' }, available);
  expect(tools).toMatchObject([{ ...python, fits: true, problem: null }, { source: 'installed' }]);
});

test('the Node that comes with pnpm stays off the PATH', async () => {
  writeTree(folder.path, { 'prefix/bin/pnpm': '', 'prefix/bin/node': '' });
  const { binFolders, readablePaths } = await provide({ 'pnpm-lock.yaml': '' }, ['10.0.0']);
  expect(binFolders.flatMap((bin) => readdirSync(bin))).toEqual(['pnpm']);
  expect(readablePaths).toEqual([join(folder.path, 'prefix')]);
});

import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { detectInstalls } from '../../../src/project/setup/installs.ts';
import { useFolder } from '../../agents/support.ts';

const folder = useFolder();
const write = (names: readonly string[]): void => {
  for (const name of names) {
    mkdirSync(dirname(join(folder.path, name)), { recursive: true });
    writeFileSync(join(folder.path, name), name.endsWith('package.json') ? '{}' : '');
  }
};
const found = async (path = '.') =>
  (await detectInstalls(folder.path, join(folder.path, path))).map(({ name, program }) => [program, name]);

test.each<[readonly string[], ...string[]]>([
  [['package.json', 'package-lock.json'], 'npm', 'npm ci'],
  [['package.json', 'pnpm-lock.yaml'], 'pnpm', 'pnpm install --frozen-lockfile'],
  [['package.json', 'yarn.lock'], 'yarn', 'yarn install'],
  [['package.json', 'bun.lock'], 'bun', 'bun install --frozen-lockfile'],
  [['uv.lock', 'pyproject.toml'], 'uv', 'uv sync'],
  [['poetry.lock', 'pyproject.toml'], 'poetry', 'poetry install'],
  [['requirements.txt', 'requirements-dev.txt'], 'uv', 'pip install -r requirements-dev.txt -r requirements.txt'],
  [['pyproject.toml', 'pytest.ini'], 'uv', 'pip install -e .'],
  [['Gemfile.lock'], 'bundle', 'bundle install'],
  [['composer.lock'], 'composer', 'composer install'],
  [['go.mod'], 'go', 'go mod download'],
  [['Cargo.lock'], 'cargo', 'cargo fetch'],
])('%j is installed by %s: %s', async (names, ...command) => {
  write(names);
  expect(await found()).toEqual([command]);
});

test('of several lock files, that of the package manager counts that `package.json` names', async () => {
  write(['package-lock.json', 'pnpm-lock.yaml', 'packages/web/package.json']);
  const save = (manifest: object): void => writeFileSync(join(folder.path, 'package.json'), JSON.stringify(manifest));
  save({});
  expect(await found()).toEqual([['npm', 'npm ci']]);
  save({ packageManager: 'pnpm@10.4.1+sha512.abc' });
  for (const path of ['.', 'packages/web'])
    expect(await found(path)).toEqual([['pnpm', 'pnpm install --frozen-lockfile']]);
});

test('a project without dependencies needs nothing', async () => {
  write(['package.json', 'pyproject.toml', 'Cargo.toml', 'Makefile']);
  expect(await found()).toEqual([]);
});

test('a project in several languages needs several', async () => {
  write(['package.json', 'package-lock.json', 'go.mod', 'api/requirements.txt', 'api/package.json']);
  expect((await found()).map(([program]) => program)).toEqual(['npm', 'go']);
  expect((await found('api')).map(([program]) => program)).toEqual(['npm', 'uv', 'go']);
});

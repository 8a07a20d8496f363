import { expect, test } from 'vitest';
import { findToolRequests } from '../../../src/project/read/tools/requests.ts';
import { groupByDistance, satisfies } from '../../../src/project/read/tools/versions.ts';
import type { Files } from '../../agents/support.ts';
import { sourceOf } from '../run/tools/support.ts';

const uses = (action: string, inputs = {}) => ({ action, inputs, declaredIn: 'ci.yml' });
const setupNode = (version: string) => uses('actions/setup-node', { 'node-version': version });
const find = (files: Files, ...actions: ReturnType<typeof uses>[]) =>
  findToolRequests(sourceOf(files), ['web', ''], actions);

test.each([
  ['node', '.nvmrc', '\uFEFF# pinned\r\nv20.11.0 # for now\r\n', '20.18.0', '22.0.0'],
  ['node', '.nvmrc', 'lts/iron', '20.1.0', '22.0.0'],
  ['node', 'mise.toml', '[tools]\nnode = [{ version = "18" }, "20"]', '18.2.0', '20.0.0'],
  ['node', '.tool-versions', 'ruby 3.3.0\r\nnodejs 18.1.0 system', '18.2.0', '20.0.0'],
  ['node', 'package.json', '{"volta": {"node": "18.1.0"}, "engines": {"node": ">=16"}}', '18.2.0', '20.0.0'],
  ['node', 'package.json', '{"engines": {"node": "18 || >= 22.5"}}', '24.0.0', '22.4.0'],
  ['python', '.python-version', '3.12.4\n3.11', '3.12.1', '3.11.0'],
  ['python', 'pyproject.toml', '[project]\nrequires-python = ">=3.10,!=3.10.1,<3.13"', '3.12.9', '3.13.0'],
  ['python', 'pyproject.toml', '[project]\nrequires-python = "~=3.10"', '3.14.0', '3.9.0'],
  ['python', 'pyproject.toml', '[project]\nrequires-python = "~=3.10.2"', '3.10.9', '3.11.0'],
  ['python', 'pyproject.toml', '[project]\nrequires-python = "==3.12.*"', '3.12.9', '3.13.0'],
  ['python', 'pyproject.toml', '[tool.poetry.dependencies]\npython = "^3.11"', '3.12.9', '3.10.0'],
  ['go', 'go.mod', 'module a\n\ngo 1.22.5\n', '1.26.0', '1.22.4'],
  ['ruby', '.ruby-version', 'ruby-3.3.0', '3.3.6', '3.4.0'],
  ['ruby', 'Gemfile', 'ruby "3.3.0"', '3.3.0', '3.3.6'],
  ['ruby', 'Gemfile', "ruby '~> 3.2'", '3.4.0', '4.0.0'],
  ['java', '.tool-versions', 'java temurin-21.0.2+13.0.LTS', '21.0.9.1', '17.0.1'],
  ['java', '.java-version', '1.8', '8.0.412', '11.0.1'],
  ['java', 'pom.xml', '<java.version>17</java.version>', '21.0.1', '11.0.1'],
  ['pnpm', 'package.json', '{"packageManager": "pnpm@9.1.0+sha512.ab"}', '9.15.0', '10.0.0'],
  ['pnpm', 'pnpm-lock.yaml', "lockfileVersion: '6.0'", '8.1.0', '10.0.0'],
  ['yarn', 'yarn.lock', '__metadata:\n  version: 8', '4.1.0', '1.22.0'],
  ['uv', 'uv.toml', 'required-version = ">=0.9"', '0.12.0', '0.8.0'],
])('%s in %s with %j accepts %s, and not %s', async (name, path, text, good, bad) => {
  const { declaredIn, range = null } = (await find({ [path]: text })).find((one) => one.name === name) ?? {};
  expect([declaredIn, satisfies(good, range), satisfies(bad, range)]).toEqual([path, true, false]);
});

test.each<[string, Files]>([
  ['ruby', { '.ruby-version': 'ruby-3.3.0', Gemfile: 'ruby file: ".ruby-version"' }],
  ['node', { 'package.json': '{"engines": {"node": "3.3.0"}}', 'yarn.lock': '# yarn lockfile v1' }],
])('no other patch release of %s fits %j', async (name, files) => {
  expect((await find(files)).find((one) => one.name === name)?.range).toBe('3.3.0');
});

test.each<[string, Files]>([
  ['pdm', { 'pdm.lock': '' }],
  ['node', { 'package.json': '{broken' }],
  ['node', { '.nvmrc': 'lts/*' }],
  ['node', { '.nvmrc': '--channel other' }],
  ['python', { 'pyproject.toml': '[broken', 'mise.toml': '[tools]\nterraform = "1"' }],
  ['yarn', { 'yarn.lock': '__metadata:', '.yarnrc.yml': 'yarnPath: .yarn/yarn.cjs' }],
])('any version of %s fits %j', async (name, files) => {
  expect(await find(files)).toMatchObject([{ name, range: null }]);
});

test.each<[Files, string[]]>([
  [{ 'requirements/base.txt': 'Django\r\npsycopg2==2.9.10\r\n' }, ['libpq']],
  [{ 'pyproject.toml': '[project]\ndependencies = ["django", "mysqlclient>=2"]' }, ['libmysqlclient']],
  [{ Gemfile: 'gem "pg", "~> 1.1"\n  gem \'mysql2\'' }, ['libpq', 'libmysqlclient']],
  [{ 'requirements.txt': 'psycopg2-binary\ntypes-psycopg2\n# mysqlclient', Gemfile: 'gem "pg_search"' }, []],
])('the drivers of %j compile against %j', async (files, libraries) => {
  expect((await find(files)).map(({ name }) => name).filter((name) => name.startsWith('lib'))).toEqual(libraries);
});

test('a setup action wins over the project, and the project over the root', async () => {
  const files = { 'web/.nvmrc': '20.11.0', '.nvmrc': '18' };
  expect(await find(files)).toMatchObject([{ version: '20.11.0', declaredIn: 'web/.nvmrc' }]);
  expect(await find(files, setupNode('22.x'))).toMatchObject([{ version: '22.x', declaredIn: 'ci.yml' }]);
  expect(await find(files, setupNode('20'), setupNode('22'))).toMatchObject([{ version: '20.11.0' }]);
});

test('any entry of a matrix fits, as far as the manifest allows', async () => {
  const [request] = await find(
    { 'package.json': '{"engines": {"node": ">=20.5"}}' },
    ...['20', '24', '20'].map(setupNode),
  );
  expect(request?.version).toBe('20 or 24');
  expect(['20.1', '20.9', '22', '24'].filter((one) => satisfies(one, request?.range ?? null))).toEqual(['20.9', '24']);
});

test('a setup action may name a file, or the version of another tool', async () => {
  const requests = await find(
    { 'ci/node': '18', 'api/go.mod': 'go 1.24' },
    uses('actions/setup-node', { 'node-version-file': './ci/node' }),
    uses('actions/setup-go', { 'go-version-file': 'api/go.mod' }),
    uses('astral-sh/setup-uv', { 'python-version': '3.14' }),
  );
  expect(requests.map(({ name, version }) => `${name} ${version}`)).toEqual([
    'node 18',
    'python 3.14',
    'go >=1.24',
    'uv null',
  ]);
});

test('the nearest version is of the same line, then of the next, then of the one before', () => {
  const groups = groupByDistance(['4.0.2', '3.2.2', '3.3.3', '3.3.6', '3.4.1'], '3.3.0');
  expect(groups).toEqual([['3.3.6', '3.3.3'], ['3.4.1'], ['3.2.2'], ['4.0.2']]);
});

test('`pnpm/setup` names pnpm and one runtime, or leaves both to `devEngines`', async () => {
  const versions = async (files: Files, inputs = {}) =>
    (await find(files, uses('pnpm/setup', inputs))).map(({ name, version }) => `${name} ${version}`);
  expect(await versions({}, { version: '12', runtime: 'node@24' })).toEqual(['node 24', 'pnpm 12']);
  expect(await versions({}, { runtime: 'bun' })).toEqual(['bun null', 'pnpm null']);
  const devEngines = { runtime: [{ name: 'node', version: '^22' }], packageManager: { name: 'pnpm', version: '11' } };
  expect(await versions({ 'package.json': JSON.stringify({ devEngines }) })).toEqual(['node ^22', 'pnpm 11']);
});

import { execFileSync } from 'node:child_process';
import { symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, describe, expect, test, vi } from 'vitest';
import { Tree } from '../../../src/ecosystems/tree.ts';
import { findOwnCommands } from '../../../src/project/read/own-commands.ts';
import { findProjects, findProjectsForFolder } from '../../../src/project/read/projects.ts';
import { type Files, useFolder } from '../../agents/support.ts';
import { writeTree } from '../support.ts';

const folder = useFolder();
beforeEach(() => {
  for (const name of ['VIRTUAL_ENV', 'CONDA_PREFIX']) vi.stubEnv(name, undefined);
  return () => vi.unstubAllEnvs();
});

const treeOf = (files: Files): Tree => Tree.of(folder.path, writeTree(folder.path, files));
const named = ({ name, folder }: { readonly name: string; readonly folder: string }) =>
  folder ? `${folder}: ${name}` : name;
const manifest = (scripts: object, more: object = {}): string => JSON.stringify({ scripts, ...more });
const tested = manifest({ test: 'node test.js' });

/** The builds and tests for a change to these files. */
async function commands(files: Files, ...changed: readonly string[]): Promise<readonly string[]> {
  const changedPaths = changed.length === 0 ? ['/'] : changed;
  const { lints, tests } = await findOwnCommands(await findProjects(treeOf(files), '', changedPaths), changedPaths);
  const checks = [...lints, ...tests];
  return [...new Set(checks.flatMap(({ command }) => [...(command.build ? [command.build] : []), command]).map(named))];
}

/** The source files among these for which no project's tests vouch. */
async function untested(files: Files, ...changedPaths: readonly string[]): Promise<readonly string[]> {
  const { tests, sources } = await findOwnCommands(await findProjects(treeOf(files), '', changedPaths), changedPaths);
  const tested = tests.map(({ project }) => project?.id);
  return sources.filter(({ testedBy }) => !testedBy.some((id) => tested.includes(id))).map(({ path }) => path);
}

const installs = async (files: Files, within = '') =>
  findProjectsForFolder(await findProjects(treeOf(files), within), within).flatMap(({ install }) => install ?? []);

describe('the tests of a repository', () => {
  const pytest = { 'pyproject.toml': '[tool.pytest.ini_options]' };
  const unittest = { 'setup.py': '', 'tests/test_a.py': 'import unittest' };
  test.each<[string, Files]>([
    ['npm test', { 'package.json': `\uFEFF${tested}` }],
    ['pnpm test', { 'package.json': tested, 'pnpm-lock.yaml': '' }],
    ['yarn test', { 'package.json': tested, 'yarn.lock': '' }],
    ['bun run test', { 'package.json': tested, 'bun.lock': '' }],
    ['npm run test:unit', { 'package.json': manifest({ 'test:unit': 'vitest' }) }],
    ['npm test', { 'package.json': tested, Makefile: 'test:\n' }],
    ['pytest', pytest],
    ['pytest', { 'setup.cfg': '[tool:pytest]' }],
    ['pytest', { 'tests/test_a.py': 'def test_a(): pass' }],
    ['uv run pytest', { ...pytest, 'uv.lock': '' }],
    [
      'api: uv run pytest',
      {
        'pyproject.toml': 'tool.uv.workspace.members = ["api"]',
        'uv.lock': '',
        'api/pyproject.toml': '',
        'api/test_a.py': '',
      },
    ],
    ['python3 -m unittest discover -s tests', unittest],
    ['python3 -m unittest', { ...unittest, 'tests/__init__.py': '' }],
    ['python3 -m unittest && python3 -m unittest discover -s tests', { ...unittest, 'test_b.py': 'import unittest' }],
    ['python3 -m unittest discover -s tests', { ...unittest, 'test_login.py': 'log_in()' }],
    [
      'uv run python3 -m unittest && uv run python3 -m unittest discover -s tests',
      { ...unittest, 'pyproject.toml': '', 'uv.lock': '', 'test_b.py': 'import unittest' },
    ],
    ['skills/a: python3 -m unittest discover -s tests', { 'skills/a/tests/test_a.py': 'import unittest' }],
    ['a: pytest', { 'a/test/test_a.py': 'def test_a(): pass', 'examples/b/tests/test_b.py': 'def test_b(): pass' }],
    ['make test', { 'bindings/tests/test_a.py': 'def test_a(): pass', Makefile: 'test:\n' }],
    ['a/b: pytest', { 'a/tests/test_a.py': '', 'a/b/requirements.txt': '', 'a/b/test_b.py': '' }],
    ['make test', { ...unittest, Makefile: 'test:\n' }],
    ['python3 manage.py test', { 'manage.py': '', 'shop/tests.py': '' }],
    ['python3 tests/runtests.py', { ...unittest, 'tests/runtests.py': '' }],
    ['cargo test --workspace', { 'Cargo.toml': '[workspace]', 'core/Cargo.toml': '' }],
    ['go test ./...', { 'go.mod': '', 'a_test.go': '' }],
    ['mvn test', { 'pom.xml': '', 'build.gradle': '', 'a/pom.xml': '', 'a/src/test/java/A.java': '' }],
    ['./mvnw test', { 'pom.xml': '', mvnw: '', 'src/test/java/A.java': '' }],
    ['./gradlew test', { 'settings.gradle.kts': '', gradlew: '', 'a/build.gradle.kts': '', 'a/src/jvmTest/A.kt': '' }],
    ['bundle exec rspec', { Gemfile: '', 'spec/a_spec.rb': '' }],
    ['bundle exec rake test', { Gemfile: '', Rakefile: '', 'test/a_test.rb': '' }],
    ['composer test', { 'composer.json': '{"scripts": {"test": ["phpunit"]}}' }],
    ['phpunit', { 'composer.json': '{}', 'phpunit.xml.dist': '' }],
    ['dotnet test', { 'A.sln': '', 'test/A.Tests/A.Tests.csproj': 'Microsoft.NET.Test.Sdk' }],
    ['mix test', { 'mix.exs': '', 'test/a_test.exs': '' }],
    ['make test', { Makefile: 'app:\n\nother test: app\n\ttrue\n' }],
    ['make check', { GNUmakefile: 'check:\n' }],
  ])('are `%s` with %j', async (name, files) => {
    expect(await commands(files)).toEqual([name]);
  });

  test.each<[string, Files]>([
    ['nothing', {}],
    ['npm’s placeholder', { 'package.json': manifest({ test: 'echo "Error: no test specified" && exit 1' }) }],
    ['a damaged manifest', { 'package.json': '[' }],
    ['a project without Python tests', { 'pyproject.toml': '[', 'tests/a.txt': '' }],
    ['a makefile without the target', { Makefile: 'test := x\nall:\n\ttest -e x\n' }],
    ['CMake without tests', { 'CMakeLists.txt': 'project(a)' }],
    ['a manifest among the fixtures', { 'test/fixtures/a/package.json': tested }],
  ])('are not found with %s', async (_, files) => {
    expect(await commands(files)).toEqual([]);
  });

  test('are not read through a link or from a pipe', async () => {
    writeTree(folder.path, { 'real.json': tested });
    symlinkSync('real.json', join(folder.path, 'package.json'));
    execFileSync('mkfifo', [join(folder.path, 'Makefile')]);
    const tree = Tree.of(
      folder.path,
      ['package.json', 'Makefile'].map((path) => ({ path, modeAndId: '' })),
    );
    expect((await findOwnCommands(await findProjects(tree), ['/'])).tests).toEqual([]);
  });
});

describe('a change runs', () => {
  const stack = { 'api/pyproject.toml': '[tool.pytest]', 'web/package.json': tested };
  test.each([
    ['api/a.py', ['api: pytest']],
    ['web/a.css', ['web: npm test']],
    ['schema.json', ['web: npm test', 'api: pytest']],
  ])('the tests that it touches: %s', async (path, expected) => {
    expect(await commands(stack, path)).toEqual(expected);
  });

  test('the Makefile for a language that has no manifest', async () => {
    expect(await commands({ 'package.json': tested, Makefile: 'test:\n' }, 'a.c')).toEqual(['npm test', 'make test']);
  });

  test('no test of a language that has none, and says so', async () => {
    expect(await untested({ 'package.json': tested }, 'a.rb', 'a.js', 'a.md', 'docs/conf.py')).toEqual(['a.rb']);
    expect(await untested({ 'package.json': tested }, 'src/com/example/A.java')).toHaveLength(1);
  });

  test('the checks that a project declares first, except those that its tests run', async () => {
    const scripts = { lint: 'x', typecheck: 'x', 'format:check': 'x', deploy: 'x', test: 'npm run typecheck && x' };
    expect(await commands({ 'package.json': manifest(scripts), Makefile: 'lint:\n' }, 'a.js')).toEqual([
      'npm run format:check',
      'npm run lint',
      'make lint',
      'npm test',
    ]);
  });

  test('the tests of a website only if it touches that', async () => {
    const files = { 'package.json': tested, 'website/package.json': tested };
    expect(await commands(files, 'a.js')).toEqual(['npm test']);
    expect(await commands(files, 'website/src/a.js')).toEqual(['npm test', 'website: npm test']);
  });

  test.each<[string, Files, string]>([
    [
      'JavaScript',
      {
        'lib/package.json': '{"name": "lib"}',
        'app/package.json': manifest({ test: 'x' }, { dependencies: { lib: 'file:../lib' } }),
        'library/package.json': tested,
      },
      'lib/a.js',
    ],
    [
      'Rust',
      {
        'lib/Cargo.toml': '',
        'app/Cargo.toml': 'lib = { path = "../lib" }',
        'other/Cargo.toml': 'x = { path = "../library" }',
      },
      'lib/a.rs',
    ],
    ['Python', { 'lib/setup.py': '', 'app/requirements.txt': '-e ../lib\r\n', 'app/pytest.ini': '' }, 'lib/a.py'],
  ])('the tests of a project that depends on the changed one without a workspace: %s', async (_, files, path) => {
    const folders = (await commands(files, path)).map((name) => name.split(':')[0]);
    expect(folders.filter((name) => name !== 'lib')).toEqual(['app']);
    expect(await untested(files, path)).toEqual([]);
  });

  test('no test that vouches for a project without tests', async () => {
    const files = {
      'package.json': tested,
      'tool/package.json': '{"name": "tool"}',
      'esm/package.json': '{"type": "module"}',
    };
    expect(await untested(files, 'tool/a.js', 'esm/a.js', 'test/fixtures/a.js')).toEqual(['tool/a.js']);
  });

  test('no test that vouches for a member of a workspace that nothing tests', async () => {
    const names = ['alone', 'used', 'spec', 'imported'];
    const files = {
      'package.json': manifest({ test: 'x' }, { workspaces: ['packages/*'] }),
      ...Object.fromEntries(names.map((name) => [`packages/${name}/package.json`, JSON.stringify({ name })])),
      'packages/user/package.json': manifest({ test: 'x' }, { dependencies: { used: '*' } }),
      'packages/spec/a.test.js': '',
      'test/a.js': "require('imported')",
    };
    expect(await untested(files, ...names.map((name) => `packages/${name}/a.js`))).toEqual(['packages/alone/a.js']);
  });

  test('the Makefile for C, although Python may compile such files too', async () => {
    const files = { 'tests/test_a.py': 'def test_a(): pass', Makefile: 'test:\n' };
    expect(await commands(files, 'src/a.c')).toEqual(['pytest', 'make test']);
  });

  test('a crate that its workspace excludes', async () => {
    const files = { 'Cargo.toml': '[workspace]\nexclude = ["tool"]', 'tool/Cargo.toml': '' };
    expect(await commands(files, 'tool/a.rs')).toContain('tool: cargo test --workspace');
  });

  test('all modules of Go', async () => {
    const files = { 'go.mod': '', 'a_test.go': '', 'exp/go.mod': '', 'exp/b_test.go': '' };
    expect(await commands(files, 'a.go')).toEqual(['go test ./...', 'exp: go test ./...']);
  });

  const member = (name: string, more: object = {}) => ({
    [`packages/${name}/package.json`]: manifest({ test: 'x' }, { name, ...more }),
  });
  const members = { ...member('core'), ...member('app', { dependencies: { core: '*' } }), ...member('other') };

  test('the changed members of a workspace, and those that depend on them', async () => {
    const files = { ...members, 'package.json': '{}', 'pnpm-workspace.yaml': "packages: ['packages/*']" };
    expect(await commands(files, 'packages/core/a.js')).toEqual([
      'packages/core: pnpm test',
      'packages/app: pnpm test',
    ]);
    expect(await commands(files, 'tsconfig.json')).toHaveLength(3);
  });

  test('the members too if only the root’s runner is recursive', async () => {
    const root = manifest({ test: 'mocha --recursive' }, { workspaces: ['packages/*'] });
    expect(await commands({ ...members, 'package.json': root }, 'packages/other/a.js')).toEqual([
      'npm test',
      'packages/other: npm test',
    ]);
  });

  test('only the root of a workspace if that runs its members', async () => {
    const root = manifest({ test: 'turbo run test' }, { workspaces: ['packages/**'] });
    expect(await commands({ ...members, 'package.json': root }, 'packages/core/a.js')).toEqual(['npm test']);
  });
});

test.each([
  ['# yarn lockfile v1', 'yarn test'],
  ['__metadata:', 'yarn run pretest && yarn test'],
])('`pretest` runs once with the Yarn of %j', async (lockFile, line) => {
  const files = { 'package.json': manifest({ pretest: 'a', test: 'b' }), 'yarn.lock': lockFile };
  expect((await findProjects(treeOf(files)))[0]?.suites[0]?.line).toBe(line);
});

describe('the build runs before the tests', () => {
  const scripts = { build: 'tsc', test: 'node test.js' };
  const built = ['npm run build', 'npm test'];
  test.each<[string, Files, readonly string[]]>([
    ['if tests import its output', { 'test/a.js': "import '../dist/a.js'" }, built],
    [
      'if tests import the package',
      { 'package.json': manifest(scripts, { name: 'a', main: 'lib/a.js' }), 'a.test.js': "require('a')" },
      built,
    ],
    ['not if the install builds', { 'package.json': manifest({ ...scripts, prepare: 'npm run build' }) }, ['npm test']],
    ['as a check of its own if nothing needs it', { 'test/a.js': "import '../src/a.js'" }, built],
    ['not twice', { 'package.json': manifest({ ...scripts, pretest: 'npm run build' }) }, ['npm test']],
  ])('%s', async (_, files, expected) => {
    expect(await commands({ 'package.json': manifest(scripts), ...files })).toEqual(expected);
  });
});

describe('the install', () => {
  test.each<[Files, string]>([
    [{ 'package-lock.json': '' }, 'npm ci'],
    [{ 'package.json': '{"dependencies": {"a": "1"}}' }, 'npm install --no-package-lock'],
    [{ 'pnpm-lock.yaml': '' }, 'pnpm install --frozen-lockfile'],
    [
      { 'package.json': '{"packageManager": "pnpm@10.4.1"}', 'package-lock.json': '', 'pnpm-lock.yaml': '' },
      'pnpm install --frozen-lockfile',
    ],
    [{ 'yarn.lock': '# yarn lockfile v1' }, 'yarn install --frozen-lockfile'],
    [{ 'yarn.lock': '__metadata:' }, 'yarn install --immutable'],
    [{ 'bun.lock': '' }, 'bun install --frozen-lockfile'],
    [{ 'pyproject.toml': '', 'poetry.lock': '' }, 'poetry install'],
    [{ 'pyproject.toml': '', 'pdm.lock': '' }, 'pdm install --check'],
    [{ Gemfile: '' }, 'bundle install'],
    [{ 'composer.json': '' }, 'composer install'],
  ])('for %j is `%s`', async (files, name) => {
    expect((await installs({ 'package.json': '{}', ...files })).map(named)).toEqual([name]);
  });

  test('is not needed without dependencies', async () => {
    expect(await installs({ 'package.json': '{}', 'pyproject.toml': '', Makefile: '', 'mix.exs': '' })).toEqual([]);
  });

  test('of a package without dependencies is expected to make no `node_modules`', async () => {
    expect((await installs({ 'package.json': '{}', 'package-lock.json': '' }))[0]).not.toHaveProperty('outputPath');
  });

  test('repeats the install scripts of a workspace and its members, whatever they call', async () => {
    const [install] = await installs({
      'package.json': manifest({ prepare: 'node a.js' }, { workspaces: ['lib'] }),
      'lib/package.json': manifest({ postinstall: 'node b.js' }),
    });
    expect(install?.ownScripts?.command.name).toBe('npm rebuild && npm run prepare');
  });

  test('covers the projects around the task’s folder', async () => {
    const files = { 'package.json': '{}', 'package-lock.json': '', 'go.mod': '', 'api/requirements.txt': '' };
    expect((await installs(files)).map(named)).toEqual(['npm ci', 'go mod download']);
    expect((await installs(files, 'api')).map(named)).toEqual(['npm ci', 'api: pip install', 'go mod download']);
  });

  test('downloads nothing for a Go module that has its dependencies in `vendor/`', async () => {
    const [install] = await installs({ 'go.mod': '', 'vendor/modules.txt': '' });
    expect(install?.line).toContain('go list');
    expect(install?.line).not.toContain('download');
  });

  const pyproject = `[project]\nname = "a"\noptional-dependencies = { tests = ["b"], docs = ["c"] }
    [dependency-groups]\ntest = ["d>=1; x", { include-group = "base" }]\nbase = ["e"]\ndev = ["f"]`;
  test.each<[Files, string]>([
    [{ 'pyproject.toml': pyproject }, `'d>=1; x' e -e '.[tests]'`],
    [{ 'pyproject.toml': pyproject, 'uv.lock': '' }, 'uv sync --locked --compile-bytecode --extra tests --group test'],
    [{ 'pyproject.toml': '[tool.poetry.group.test]\noptional = true', 'poetry.lock': '' }, '--with test'],
    [
      { 'manage.py': '', 'requirements/local.txt': '', 'requirements/production.txt': '' },
      '-r requirements/local.txt;',
    ],
    [{ 'setup.py': 'setup(extras_require={"dev": [], "test": []})' }, `-e '.[test]'`],
    [
      { 'requirements.txt': '', 'requirements-docs.txt': '', 'tests/requirements.txt': '' },
      '--compile-bytecode -r requirements.txt -r tests/requirements.txt;',
    ],
  ])('of Python has what the tests need: %j', async (files, part) => {
    expect((await installs(files))[0]?.line).toContain(part);
  });

  test('of Ruby makes no `vendor` folder, which would break a Go module beside it', async () => {
    expect((await installs({ Gemfile: '' }))[0]?.line).toBe('bundle config set --local path .bundle && bundle install');
  });

  test.each([
    ['base', ['pip install']],
    ['shop', ['the activated Python environment']],
  ])("in conda's environment %s is %j", async (name, expected) => {
    vi.stubEnv('CONDA_PREFIX', '/opt/conda');
    vi.stubEnv('CONDA_DEFAULT_ENV', name);
    expect((await installs({ 'requirements.txt': '' })).map(named)).toEqual(expected);
  });

  test('is the same in each member of a uv workspace, because they share one environment', async () => {
    const files = {
      'py/pyproject.toml': '[tool.uv.workspace]\nmembers = ["libs/*"]\nexclude = ["libs/old"]',
      'py/uv.lock': '',
      'py/libs/a/pyproject.toml': pyproject,
      'py/libs/b/pyproject.toml': '[dependency-groups]\ndev = ["pytest"]',
      'py/libs/old/pyproject.toml': '[dependency-groups]\ntesting = ["nose"]',
    };
    const line = 'uv sync --locked --compile-bytecode --all-packages --extra tests --group test --group dev';
    expect((await findProjects(treeOf(files))).map(({ install }) => install?.line)).toEqual([
      line,
      line,
      line,
      expect.stringContaining('pip install'),
    ]);
  });
});

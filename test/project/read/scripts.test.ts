import { execSync } from 'node:child_process';
import { describe, expect, test } from 'vitest';
import { findOwnCommands } from '../../../src/project/read/own-commands.ts';
import { findProjects } from '../../../src/project/read/projects.ts';
import { useFolder } from '../../agents/support.ts';
import { type Texts, treeOf, writeTree } from '../support.ts';

type Scripts = Readonly<Record<string, string>>;

const filesOf = (scripts: Scripts, fields: object = {}): Texts => ({
  'package.json': JSON.stringify({ scripts, ...fields }),
});

async function readProject(files: Texts) {
  const [project] = await findProjects(treeOf(files));
  return { suite: project?.suites[0], lints: project?.lints.map(({ name }) => name) };
}

describe('a runner that waits for changes', () => {
  const folder = useFolder();
  const program = '#!/bin/sh\necho "$(basename "$0") $*$([ -z "$ZONE" ] || echo " in $ZONE")"';
  const programs = {
    'node_modules/.bin/ng': program,
    'node_modules/.bin/npm': program,
    'node_modules/.bin/c8': '#!/bin/sh\necho c8; exec "$@"',
  };

  test.each([
    ['run-s lint unit', ['npm run lint', 'ng test --watch=false']],
    [
      "npm-run-all --parallel 'l*' 'unit -- --code-coverage'",
      ['npm run lint', 'ng test --code-coverage --watch=false'],
    ],
    ['concurrently npm:lint "npm run unit"', ['npm run lint', 'ng test --watch=false']],
    ['cross-env ZONE=UTC npm run unit', ['ng test --watch=false in UTC']],
    ['ZONE="New York" npm run unit', ['ng test --watch=false in New York']],
    ['npm run lint; npm run unit', ['npm run lint', 'ng test --watch=false']],
    ['npm run unit -- --code-coverage', ['ng test --code-coverage --watch=false']],
    ['c8 npm run -s unit | cat', ['c8', 'ng test --watch=false']],
    ['(node --run unit > log) && cat log # all', ['ng test --watch=false']],
    ['yarn unit && ng test other', ['ng test --watch=false', 'ng test other --watch=false']],
  ])('ends after one run behind `%s`', async (script, calls) => {
    const files = filesOf({ test: script, lint: 'ng lint', unit: 'ng test' });
    writeTree(folder.path, { ...files, ...programs });
    const output = execSync((await readProject(files)).suite?.line ?? '', { cwd: folder.path, encoding: 'utf8' });
    expect(output.trim().split('\n')).toEqual(calls);
  });

  test.each(['npm run unit -- --watch=false', 'echo ng test, or npm run unit', 'run-p --race serve unit'])(
    'leaves `%s` as it is',
    async (script) => {
      const { suite } = await readProject(filesOf({ test: script, unit: 'ng test', serve: 'ng serve' }));
      expect(suite?.line).toBe('npm test');
    },
  );
});

test.each<[boolean, Scripts]>([
  [true, { test: 'npm run unit', unit: 'node --test dist/' }],
  [true, { 'test:ci': 'node --test dist/' }],
  [true, { test: 'echo "run npm run build first" && node --test dist/' }],
  [false, { test: 'npm run unit', preunit: 'npm run build', unit: 'node --test dist/' }],
  [false, { test: 'run-s build unit', unit: 'node --test dist/' }],
  [false, { test: 'npm run clean && node --test', clean: 'rm -rf dist/' }],
])('it is %s that the peer builds before the tests of %j', async (expected, scripts) => {
  const { suite } = await readProject(filesOf({ ...scripts, build: 'tsc' }));
  expect(suite?.build !== undefined).toBe(expected);
});

test.each<[boolean, string, Record<string, string>]>([
  [true, 'a test starts it', { 'cli.test.js': 'execFileSync("node", [join(__dirname, "bin", "shop.js")])' }],
  [true, 'a test imports it', { 'test/cli.js': "require('../bin/shop')" }],
  [false, 'no test names it', { 'cli.test.js': "require('./workshop.js')" }],
  [false, 'it is committed', { 'cli.test.js': "require('./bin/shop.js')", 'bin/shop.js': '' }],
])('it is %s that the peer builds a `bin` before the tests if %s', async (expected, _, files) => {
  const manifest = JSON.stringify({ bin: './bin/shop.js', scripts: { test: 'node --test', build: 'tsc' } });
  const { suite } = await readProject({ 'package.json': manifest, ...files });
  expect(suite?.build !== undefined).toBe(expected);
});

test.each<[boolean, Scripts, object?]>([
  [false, { test: 'npm run all', all: 'npm run lint && node --test' }],
  [false, { test: 'npm-run-all l* && node --test' }],
  [false, { test: 'npm run style && node --test', lint: 'npm run style', style: 'eslint .' }],
  [false, { test: 'yarn unit', preunit: 'yarn lint', unit: 'node --test' }],
  [true, { test: 'yarn unit', preunit: 'yarn lint', unit: 'node --test' }, { packageManager: 'yarn@4.1.0' }],
  [true, { test: 'echo no lint here && node --test' }],
  [true, { test: 'npm run lint; node --test' }],
  [true, { test: 'npm run lint || true && node --test' }],
  [true, { test: 'npm run lint -- --fix && node --test' }],
])('it is %s that the linter runs apart from the tests of %j', async (expected, scripts, fields) => {
  const { lints } = await readProject(filesOf({ lint: 'eslint .', ...scripts }, fields));
  expect(lints).toHaveLength(Number(expected));
});

test.each<[boolean, Scripts]>([
  [false, { test: 'npm run all', all: 'npm test --workspaces' }],
  [false, { test: '(cd cart && npm test -- --run)' }],
  [false, { test: 'npx turbo test' }],
  [true, { test: 'echo "use npm test --workspaces"' }],
  [true, { test: 'echo use turbo test' }],
  [true, { test: 'npm test --workspaces || true' }],
  [true, { test: 'npm test --workspaces; echo done' }],
  [true, { test: 'npm test --workspaces | tee log' }],
  [true, { test: 'cd cart && npm test -- smoke' }],
])("it is %s that a member's tests run apart from the root's %j", async (expected, scripts) => {
  const cart = { 'cart/package.json': JSON.stringify({ name: 'cart', scripts: { test: 'vitest' } }) };
  const projects = await findProjects(treeOf({ ...filesOf(scripts, { workspaces: ['cart'] }), ...cart }));
  const { tests } = await findOwnCommands(projects, ['cart/a.js']);
  expect(tests.map(({ command }) => command.folder)).toEqual(expected ? ['', 'cart'] : ['']);
});

test('scripts that call each other very often are read to an end', async () => {
  const chain = Array.from({ length: 40 }, (_, index) => [`s${index}`, `run-s s${index + 1} s${index + 1}`]);
  const { suite } = await readProject(filesOf({ test: 'npm run s0', ...Object.fromEntries(chain), s40: 'npm test' }));
  expect(suite?.line).toBe('npm test');
});

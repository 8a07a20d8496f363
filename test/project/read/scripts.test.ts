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
    'node_modules/.bin/tsx': program,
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
    ['tsx --watch --test a.ts', ['tsx --test a.ts']],
    ['tsx --test --watch && ng test', ['tsx --test', 'ng test --watch=false']],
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

test.each<[string, Scripts]>([
  ['builds', { test: 'npm run unit', unit: 'node --test dist/' }],
  ['builds', { 'test:ci': 'node --test dist/' }],
  ['builds', { test: 'echo "run npm run build first" && node --test dist/' }],
  ['does not build', { test: 'npm run unit', preunit: 'npm run build', unit: 'node --test dist/' }],
  ['does not build', { test: 'run-s build unit', unit: 'node --test dist/' }],
  ['does not build', { test: 'npm run clean && node --test', clean: 'rm -rf dist/' }],
])('the peer %s before the tests of %j', async (expected, scripts) => {
  const { suite } = await readProject(filesOf({ ...scripts, build: 'tsc' }));
  expect(suite?.build !== undefined).toBe(expected === 'builds');
});

test.each<[string, string, Record<string, string>]>([
  ['builds', 'a test starts it', { 'cli.test.js': 'execFileSync("node", [join(__dirname, "bin", "shop.js")])' }],
  ['builds', 'a test imports it', { 'test/cli.js': "require('../bin/shop')" }],
  ['does not build', 'no test names it', { 'cli.test.js': "require('./workshop.js')" }],
  ['does not build', 'it is committed', { 'cli.test.js': "require('./bin/shop.js')", 'bin/shop.js': '' }],
])('the peer %s a `bin` before the tests if %s', async (expected, _, files) => {
  const manifest = JSON.stringify({ bin: './bin/shop.js', scripts: { test: 'node --test', build: 'tsc' } });
  const { suite } = await readProject({ 'package.json': manifest, ...files });
  expect(suite?.build !== undefined).toBe(expected === 'builds');
});

test.each<[string, Scripts, object?]>([
  ['only within', { test: 'npm run all', all: 'npm run lint && node --test' }],
  ['only within', { test: 'npm-run-all l* && node --test' }],
  ['only within', { test: 'npm run style && node --test', lint: 'npm run style', style: 'eslint .' }],
  ['only within', { test: 'yarn unit', preunit: 'yarn lint', unit: 'node --test' }],
  ['apart from', { test: 'yarn unit', preunit: 'yarn lint', unit: 'node --test' }, { packageManager: 'yarn@4.1.0' }],
  ['apart from', { test: 'echo no lint here && node --test' }],
  ['apart from', { test: 'npm run lint; node --test' }],
  ['apart from', { test: 'npm run lint || true && node --test' }],
  ['apart from', { test: 'npm run lint -- --fix && node --test' }],
])('the linter runs %s the tests of %j', async (expected, scripts, fields) => {
  const { lints } = await readProject(filesOf({ lint: 'eslint .', ...scripts }, fields));
  expect(lints).toHaveLength(expected === 'apart from' ? 1 : 0);
});

test.each<[string, Scripts]>([
  ['only within', { test: 'npm run all', all: 'npm test --workspaces' }],
  ['only within', { test: '(cd cart && npm test -- --run)' }],
  ['only within', { test: 'npx turbo test' }],
  ['apart from', { test: 'echo "use npm test --workspaces"' }],
  ['apart from', { test: 'echo use turbo test' }],
  ['apart from', { test: 'npm test --workspaces || true' }],
  ['apart from', { test: 'npm test --workspaces; echo done' }],
  ['apart from', { test: 'npm test --workspaces | tee log' }],
  ['apart from', { test: 'cd cart && npm test -- smoke' }],
])("a member's tests run %s the root's %j", async (expected, scripts) => {
  const cart = { 'cart/package.json': JSON.stringify({ name: 'cart', scripts: { test: 'vitest' } }) };
  const projects = await findProjects(treeOf({ ...filesOf(scripts, { workspaces: ['cart'] }), ...cart }));
  const { tests } = await findOwnCommands(projects, ['cart/a.js']);
  expect(tests.map(({ command }) => command.folder)).toEqual(expected === 'apart from' ? ['', 'cart'] : ['']);
});

test('scripts that call each other very often are read to an end', async () => {
  const chain = Array.from({ length: 40 }, (_, index) => [`s${index}`, `run-s s${index + 1} s${index + 1}`]);
  const { suite } = await readProject(filesOf({ test: 'npm run s0', ...Object.fromEntries(chain), s40: 'npm test' }));
  expect(suite?.line).toBe('npm test');
});

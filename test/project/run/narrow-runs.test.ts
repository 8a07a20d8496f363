// @module-tag slow

import { spawnSync } from 'node:child_process';
import { symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { readNarrowStepsOfChange } from '../../../src/project/read/commands/narrow-steps.ts';
import { findCheckEdits } from '../../../src/project/read/test-edits.ts';
import { OutputReader } from '../../../src/project/run/output/output-reader.ts';
import { useToolchains } from '../../support/vitest/toolchains.ts';
import { pipelineOf, type Texts, treeOf, writeTree } from '../support.ts';
import { useRepository } from './repository.ts';

const repository = useRepository();
useToolchains();

describe('a verdict with `node --test`', () => {
  const spec = (check: string, options = '{}') =>
    `const mill = require('../mill.js');\nrequire('node:test')('grinds', ${options}, () => require('node:assert')(${check}));`;
  const toMill = (flour: string) => `exports.flour = () => ${flour};\nexports.bran = () => {\n  return 2;\n};\n`;
  const toProject = (script = 'node --test', path = 'test/flour.test.js') => ({
    'package.json': JSON.stringify({ scripts: { test: script } }),
    'mill.js': toMill('7'),
    [path]: spec('mill.flour() === 7'),
    'test/bran.test.js': spec('mill.bran() === 2'),
  });
  const toChange = (path = 'test/flour.test.js') => ({ 'mill.js': toMill('8'), [path]: spec('mill.flour() === 8') });
  const harmlessChange = { 'mill.js': toMill('3 + 4'), 'test/flour.test.js': spec('7 === mill.flour()') };
  const narrow = 'npm test (changed test files)';
  const withControl = (place: string) => [narrow, 'swap the test files', narrow].map((name) => `${place}: ${name}`);
  const firstRuns = ['change: npm test', `change: ${narrow}`, 'start: npm test'];

  test('warns and proves with only the edited file, which may have a space and a leading dash', async () => {
    const path = 'test/-fine flour.test.js';
    const { type, oldTests, proof, ran } = await repository.verify(toProject(undefined, path), toChange(path));
    expect([type, oldTests?.result, proof]).toEqual(['passed', 'fail', 'fails-without']);
    expect(ran).toEqual([...firstRuns, ...withControl('old tests'), ...withControl('proof')]);
  });

  test('takes a missed coverage threshold for no failed test', async () => {
    const project = toProject('node --test --experimental-test-coverage --test-coverage-lines=100');
    const { type, oldTests, proof, addsTests, ran } = await repository.verify(project, harmlessChange);
    expect([type, oldTests?.result, proof, addsTests]).toEqual(['passed', 'pass', 'passes-without', undefined]);
    expect(ran).toEqual([...firstRuns, ...withControl('old tests'), `proof: ${narrow}`]);
  });

  test('runs the whole suite if the edited file passes only after another one', async () => {
    const project = {
      ...toProject('node --test --test-concurrency=1'),
      'test/bran.test.js': spec("!require('node:fs').writeFileSync('sack', '')"),
    };
    const edits = { ...harmlessChange, 'test/flour.test.js': spec("!require('node:fs').unlinkSync('sack')") };
    const { oldTests, ran } = await repository.verify(project, edits);
    expect([oldTests?.result, ran.slice(-2)]).toEqual(['pass', ['old tests: npm test', 'proof: npm test']]);
  });

  const needsSack = "require('node:fs').existsSync('sack')";
  test.each([
    { version: 'the old', before: needsSack, edits: harmlessChange },
    { version: 'the new', before: 'true', edits: { ...harmlessChange, 'test/flour.test.js': spec(needsSack) } },
    { version: 'an added', before: 'true', edits: { ...harmlessChange, 'test/sack.test.js': spec(needsSack) } },
  ])('neither warns nor proves if $version test needs what another file leaves behind', async ({ before, edits }) => {
    const project = {
      ...toProject('node --test --test-concurrency=1'),
      'test/bran.test.js': spec("!require('node:fs').writeFileSync('sack', '')"),
      'test/flour.test.js': spec(before),
      'test/oats.test.js': spec('true'),
      'test/rye.test.js': spec('true'),
    };
    const { oldTests, proof } = await repository.verify(project, edits);
    expect([oldTests?.result, proof]).toEqual(['pass', 'passes-without']);
  });

  test('does not verify an edited test that is skipped', async () => {
    const project = { ...toProject(), 'test/flour.test.js': spec('mill.flour() === 7', '{ skip: true }') };
    const edits = { ...toChange(), 'test/flour.test.js': spec('mill.flour() === 8', '{ skip: true }') };
    const { type, problem } = await repository.verify(project, edits);
    expect([type, problem?.code]).toEqual(['not-run', 'own-tests-skipped']);
  });
});

/** Runs the narrow form of the test command for a change of `paths`, and returns its counts. */
async function runNarrowly(files: Texts, paths: readonly string[]) {
  const [start, tree] = [treeOf({ ...files, ...Object.fromEntries(paths.map((path) => [path, ''])) }), treeOf(files)];
  const pipeline = await pipelineOf(tree, { start, changedPaths: paths });
  const [step] = (await readNarrowStepsOfChange(pipeline, tree, await findCheckEdits(start, tree, paths))).values();
  if (step?.type !== 'command') throw new Error('the test command has no narrow form');
  const cwd = join(repository.folder.path, 'clone');
  writeTree(cwd, files);
  symlinkSync(join(import.meta.dirname, '../../../node_modules'), join(cwd, 'node_modules'));
  const env = { PATH: process.env.PATH, CI: 'true', TMPDIR: repository.folder.path };
  const { stdout } = spawnSync('sh', ['-c', `exec 2>&1\n${step.command.line}`], { cwd, env, encoding: 'utf8' });
  const reader = new OutputReader([cwd], () => {});
  for (const line of stdout.split('\n')) reader.push(line);
  const { tests } = reader.end();
  return [tests?.passed, tests?.failed ?? 0, tests?.skipped];
}

const lacks = (program: string): boolean => spawnSync(program, ['--version']).status !== 0;

describe.skipIf(lacks('pytest'))('pytest', () => {
  const [passing, failing] = ['def test_a(): pass\n', 'def test_a(): assert False\n'];

  test('runs the changed files, but none that the suite ignores, and no doctest', async () => {
    const files = {
      'pytest.ini': '[pytest]\naddopts = --ignore=tests/test_ignored.py --doctest-modules\n',
      'mill.py': '"""\n>>> 1\n1\n"""\n',
      '-fine flour_test.py': passing,
      'tests/test_ignored.py': failing,
      'tests/test_other.py': 'import missing\n',
    };
    expect(await runNarrowly(files, ['-fine flour_test.py', 'tests/test_ignored.py'])).toEqual([1, 0, 0]);
  });

  test('runs nothing if the suite is split into groups, whose tests depend on the other files', async () => {
    const files = {
      'pytest.ini': '[pytest]\naddopts = --splits 2\n',
      'conftest.py': 'def pytest_addoption(parser): parser.addoption("--splits", type=int)\n',
      'test_a.py': passing,
    };
    expect(await runNarrowly(files, ['test_a.py'])).toEqual([undefined, 0, undefined]);
  });

  const skips = 'import pytest\npytest.importorskip("missing")\n';

  test('counts no skip of a file that the settings name', async () => {
    const files = {
      'pytest.ini': '[pytest]\ntestpaths = tests test_named.py\n',
      'test_named.py': skips,
      'tests/test_a.py': passing,
    };
    expect(await runNarrowly(files, ['tests/test_a.py'])).toEqual([1, 0, 0]);
  });

  test('counts no skip of another folder', async ({ skip }) => {
    const version = spawnSync('pytest', ['--version'], { encoding: 'utf8' }).stdout;
    skip(version.startsWith('pytest 7.'), 'pytest 7 skips the whole suite if one conftest.py skips');
    const files = {
      'pytest.ini': '[pytest]\ntestpaths = tests\n',
      'tests/gpu/conftest.py': skips,
      'tests/gpu/test_gpu.py': failing,
      'tests/test_a.py': passing,
    };
    expect(await runNarrowly(files, ['tests/test_a.py'])).toEqual([1, 0, 0]);
  });

  test('counts a module that skips at import as skipped', async () => {
    const files = {
      'pytest.ini': '',
      'test_gpu.py': `import pytest\npytest.importorskip("missing")\n${failing}`,
      'test_other.py': passing,
    };
    expect(await runNarrowly(files, ['test_gpu.py'])).toEqual([0, 0, 1]);
  });
});

test.for([
  { runner: 'vitest', options: 'run --globals --exclude "**/ignored*"' },
  { runner: 'jest', options: 'flour other ignored --testPathIgnorePatterns ignored' },
])('$runner runs the changed files behind two scripts, but none that the suite ignores', async (row, { skip }) => {
  skip(row.runner === 'jest' && lacks('jest'));
  const failing = "test('a', () => expect(1).toBe(2));";
  const files = {
    'package.json': JSON.stringify({ scripts: { test: 'npm run unit', unit: `${row.runner} ${row.options}` } }),
    '-fine flour.test.js': "test('a', () => {});",
    'ignored.test.js': failing,
    'other.test.js': failing,
  };
  expect(await runNarrowly(files, ['-fine flour.test.js', 'ignored.test.js'])).toEqual([1, 0, 0]);
});

test('Jest has no narrow run if that would replace the filter of its settings', async () => {
  const files = {
    'package.json': JSON.stringify({ scripts: { test: 'jest' } }),
    'jest.config.js': "module.exports = { filter: './filter.js' };",
    'a.test.js': "test('a', () => {});",
  };
  await expect(runNarrowly(files, ['a.test.js'])).rejects.toThrow('no narrow form');
});

import { expect, test } from 'vitest';
import { readNarrowStepsOfChange } from '../../../src/project/read/commands/narrow-steps.ts';
import { findCheckEdits } from '../../../src/project/read/test-edits.ts';
import { type RepositoryCase, readCase } from '../cases.ts';

async function listNarrowLines(repository: RepositoryCase): Promise<readonly string[]> {
  const { pipeline, start, tree } = await readCase(repository);
  const edits = await findCheckEdits(start, tree, tree.changedSince(start));
  const steps = await readNarrowStepsOfChange(pipeline, tree, edits);
  return [...steps.values()].map((step) => (step.type === 'script' ? step.script : step.command.line));
}

const withScript = (script: string, files = {}, change: RepositoryCase['change'] = { 'test/milk.test.js': 'new' }) =>
  listNarrowLines({
    files: { 'package.json': { scripts: { test: script } }, 'test/milk.test.js': '', 'test/b.test.js': '', ...files },
    change,
  });

test.each([
  ['node --test', "node --test './test/milk.test.js')"],
  ['node --import tsx --test test/*.test.js', "node --import tsx --test './test/milk.test.js')"],
  ['node --test "**/*.test.js"', "node --test './test/milk.test.js')"],
  ['tsc && TZ=UTC npx vitest run --config a.ts', "tsc && TZ=UTC npx vitest run './test/milk.test.js' --config a.ts)"],
  ['eslint . && jest --coverage', 'eslint . && jest --coverage --filter="$PEER_NARROW_DIR/filter.cjs")'],
])('`%s` has a narrow form', async (script, line) => {
  expect(await withScript(script)).toEqual([expect.stringContaining(line)]);
});

test.each([
  'mocha',
  'node --test dist/*.test.js',
  'node --test test/b.test.js',
  'node --test $FILES',
  'vitest run unit',
  'vitest run --shard=1/2',
  'jest --filter ./own.js',
  'jest && tsc --noEmit',
  'mocha && jest',
  './e2e.sh && jest',
])('`%s` runs as a whole', async (script) => {
  expect(await withScript(script)).toEqual([]);
});

test('a file that the shell leaves out of `**` is not given to Node', async () => {
  expect(await withScript('node --test test/**/*.test.js', { 'test/unit/c.test.js': '' })).toEqual([]);
});

test('Vitest runs as a whole if the path of a changed file is part of another', async () => {
  expect(await withScript('vitest', { 'web/test/milk.test.js': '' })).toEqual([]);
});

test.each(["require('./milk.test.js')", "import { costs } from '../test/milk.test';"])(
  'the suite runs as a whole if another file has `%s`',
  async (text) => {
    expect(await withScript('jest', { 'support/cheese.js': text })).toEqual([]);
  },
);

test.each([
  [0, 'from tests.test_milk import costs'],
  [0, 'from . import (\n  test_milk,\n)'],
  [0, 'runpy.run_path("tests/test_milk.py")'],
  [1, '"""See ``test_milk.py::test_price``."""'],
  [1, 'def test_milk(): pass\ndef test_milk_price(): pass'],
])('pytest has %i narrow steps beside %j', async (count, text) => {
  const files = { 'pytest.ini': '', 'tests/test_milk.py': '', 'tests/test_cheese.py': text };
  expect(await listNarrowLines({ files, change: { 'tests/test_milk.py': 'new' } })).toHaveLength(count);
});

test.each(['test/helper.js', 'test/data.json', 'test/fixtures/a.test.js', 'test/b.test.js.snap', 'jest.config.js'])(
  'the suite runs as a whole if %s changes too',
  async (path) => {
    expect(await withScript('jest', {}, { 'test/milk.test.js': 'new', [path]: 'new' })).toEqual([]);
  },
);

test.each([
  [200, 1],
  [2_000, 0],
])('%i changed test files have %i narrow steps', async (length, count) => {
  const change = Object.fromEntries(Array.from({ length }, (_, index) => [`test/case-${index}.test.js`, '']));
  expect(await withScript('node --test', {}, change)).toHaveLength(count);
});

test("a step of CI keeps its other commands, and pytest is found in a Make target's recipe", async () => {
  const lines = await listNarrowLines({
    files: { 'pytest.ini': '', 'test_a.py': '', Makefile: 'test:\n\tcoverage run -m pytest -m unit\n\tcoverage xml\n' },
    ci: { ci: { steps: ['export TZ=UTC\nmake test'] } },
    change: { 'test_a.py': 'new' },
  });
  expect(lines).toEqual([expect.stringMatching(/pytest$/), expect.stringMatching(/\nexport TZ=UTC\nmake test$/)]);
});

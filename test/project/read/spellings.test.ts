import { describe, expect, test } from 'vitest';
import { type RepositoryCase, readCase } from '../cases.ts';

async function listTests(scripts: object, step: string | object, change: RepositoryCase['change'] = { 'a.js': '' }) {
  const { pipeline } = await readCase({
    files: { 'package.json': { scripts } },
    ci: { ci: { steps: [step] } },
    change,
  });
  return pipeline.jobs
    .flatMap(({ steps }) => steps)
    .map((one) => (one.type === 'script' ? one.script : one.command.line));
}

test.each([
  ['vitest', 'npm test -- --run'],
  ['vitest', 'CI=true npm run test -- --watch=false'],
  ['vitest', 'npm test run'],
  ['vitest', 'npx vitest run'],
  ['vitest', 'npm run test:run'],
  ['tsc && vitest', 'npm test -- --run'],
  ['npm run test:run', 'npx vitest'],
  ['react-scripts test', 'npm test -- --watchAll=false'],
  ['jest', 'npx jest --ci'],
  ['jest', 'npm test -- --ci --testLocationInResults'],
  ['jest', 'npx cross-env CI=true npm test'],
])('`%s` runs once if CI has `%s`', async (script, step) => {
  expect(await listTests({ test: script, 'test:run': 'vitest run' }, step)).toEqual(['npm test']);
});

test('the other commands of the step stay', async () => {
  const steps = await listTests({ test: 'vitest' }, 'npm run lint\nTZ=UTC npm test -- --run\nnpm run build');
  expect(steps).toEqual(['npm run lint\nTZ=UTC npm test\nnpm run build']);
});

test('the own command keeps the option that ends its runner', async () => {
  expect(await listTests({ test: 'ng test' }, 'npm test -- --watch=false')).toEqual(['npm test -- --watch=false']);
});

test.each<[object, string | object]>([
  [{ test: 'node run.js' }, 'npm test -- --run'],
  [{ test: 'vitest' }, 'npm test -- --run cart'],
  [{ test: 'vitest' }, 'npm test -- --run --update'],
  [{ test: 'jest' }, 'npm test run'],
  [{ test: 'vitest', pretest: 'tsc' }, 'npx vitest run'],
  [{ test: 'TZ=UTC vitest' }, 'npx vitest run'],
  [{ test: 'vitest', 'test:run': 'vitest run || true' }, 'npm run test:run'],
  [{ test: 'react-scripts test' }, { run: 'npm test -- --watchAll=false', env: { CI: false } }],
])('both commands run for %j and %j', async (scripts, step) => {
  expect(await listTests(scripts, step)).toHaveLength(2);
});

test.each([
  { test: 'vitest && ./more', 'test:run': 'vitest run' },
  { test: 'vitest', 'test:run': 'vitest run && ./more' },
])('both commands run if the change makes them differ: %j', async (scripts) => {
  const before = { test: 'vitest', 'test:run': 'vitest run' };
  const steps = await listTests(before, 'npm run test:run', { 'package.json': { scripts } });
  expect(steps).toEqual(['npm test', 'npm run test:run']);
});

describe('`make test` in a Python project', () => {
  async function readMake(Makefile: string, step: string | object = 'make test', change = {}) {
    const { pipeline } = await readCase({
      files: { 'pytest.ini': '', 'test_a.py': '', 'shop/a.py': '', Makefile },
      ci: { ci: { steps: [step] } },
      change: { 'shop/a.py': 'new', ...change },
    });
    return { names: pipeline.jobs.flatMap(({ steps }) => steps).map(({ name }) => name), suites: pipeline.suites };
  }
  const rule = 'test:\n\tpoetry run pytest\n';

  test.each([
    rule,
    'test: ## Run the tests\n\t@python -m pytest -v\n\n# Another rule\nlint:\n\truff check\n',
    `.PHONY: test\nJOBS ?= 1\nNAME := shop\n%.html: %.md\n\tpandoc $<\n${rule}`,
  ])('runs once if the Makefile is %j', async (Makefile) => {
    expect((await readMake(Makefile)).names).toEqual(['pytest']);
  });

  test('may stand in for the own command if it adds coverage', async () => {
    const { suites } = await readMake('test:\n\tpoetry run pytest --cov shop -v\n');
    expect(suites).toMatchObject([{ standIn: { obstacle: null } }]);
  });

  test.each([
    'test: lint\n\tpytest\n',
    'test:\n\tpytest\n\tmypy shop\n',
    'test:\n\tpytest && mypy shop\n',
    'test:\n\t-pytest\n',
    'test:\n\tpytest shop\n',
    'test:\n\tpytest $(ARGS)\n',
    'test:\n\tpytest \\\n\t--doctest-modules\n',
    `test: TZ = Asia/Tokyo\n${rule}`,
    `%: TZ = Asia/Tokyo\n${rule}`,
    `export PYTHONWARNINGS = error\n${rule}`,
    `.EXPORT_ALL_VARIABLES:\n${rule}`,
    `PATH := bin:$(PATH)\n${rule}`,
    `include common.mk\n${rule}`,
    `${rule}ifdef CI\n\tmypy shop\nendif\n`,
  ])('runs beside `pytest` if the Makefile is %j', async (Makefile) => {
    expect((await readMake(Makefile)).names).toEqual(['pytest', 'make test']);
  });

  test.each([{ run: 'make test', env: { MODE: 'fast' } }, 'make test MODE=slow'])(
    'runs beside `pytest` if CI has %j',
    async (step) => {
      const { names } = await readMake(`MODE = full\n${rule}`, step);
      expect(names).toEqual(['pytest', expect.stringMatching(/^make test/)]);
    },
  );

  test('runs beside `pytest` if the change edits the Makefile', async () => {
    const { names } = await readMake(rule, 'make test', { Makefile: `${rule}lint:\n\truff check\n` });
    expect(names).toEqual(['pytest', 'make test']);
  });
});

describe('an argument that selects no other tests', () => {
  const crate = { 'Cargo.toml': '[package]', 'src/lib.rs': '' };
  const python = { 'requirements.txt': 'pytest', 'tests/test_a.py': '' };
  const withSettings = (text: string) => ({ ...python, 'pytest.ini': `[pytest]\n${text}\n` });

  async function listTestNames(files: RepositoryCase['files'], step: string, edits: RepositoryCase['change'] = {}) {
    const change = { ['Cargo.toml' in files ? 'src/a.rs' : 'a.py']: '', ...edits };
    const { pipeline } = await readCase({ files, ci: { ci: { steps: [step] } }, change });
    return pipeline.jobs.flatMap(({ steps }) => steps.flatMap(({ role, name }) => (role === 'test' ? [name] : [])));
  }

  test.each([
    ['cargo test', crate],
    ['cargo test --all --verbose', crate],
    ['cargo test --locked', { ...crate, 'Cargo.toml': '[workspace]\nmembers = ["a"]' }],
    ['pytest tests/', python],
    ['python -m pytest -v ./tests', withSettings('testpaths = tests')],
    ['pytest tests --cov=shop', { ...python, 'pyproject.toml': '[tool.pytest.ini_options]\ntestpaths = ["tests"]' }],
  ])('does not make `%s` repeat the tests', async (step, files) => {
    expect(await listTestNames(files, step)).toHaveLength(1);
  });

  test.each([
    ['cargo test', { ...crate, 'Cargo.toml': '[package]\n[workspace]\nmembers = ["a"]' }],
    ['cargo test', { ...crate, 'Cargo.toml': '[workspace]\ndefault-members = ["a"]' }],
    ['cargo test --all-features', crate],
    ['cargo test --', crate],
    ['pytest tests/', { ...python, 'examples/test_b.py': '' }],
    ['pytest tests/', withSettings('testpaths = tests/unit')],
    ['pytest tests/', withSettings('testpaths = tests\n  docs')],
    ['pytest tests/', withSettings('addopts = --doctest-modules')],
    ['pytest tests/', { ...python, 'tests/pytest.ini': '' }],
    ['pytest -k tests', python],
  ])('is not assumed for `%s` in %j', async (step, files) => {
    expect(await listTestNames(files, step)).toEqual([expect.any(String), step]);
  });

  test('counts again if the change makes it select others', async () => {
    const names = await listTestNames(python, 'pytest tests/', { 'pytest.ini': '[pytest]\ntestpaths = tests/unit' });
    expect(names).toEqual(['pytest', 'pytest tests/']);
  });
});

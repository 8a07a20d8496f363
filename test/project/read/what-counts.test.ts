import { describe, expect, test } from 'vitest';
import { jobsOf, usualStrategyOf } from '../../../src/project/pipeline.ts';
import { type RepositoryCase, readCase } from '../cases.ts';
import { $ } from '../support.ts';

type Files = RepositoryCase['files'];

const read = async (files: Files, changedPath: string, ci?: RepositoryCase['ci']) =>
  (await readCase({ files, ...(ci && { ci }), change: { [changedPath]: 'changed' } })).pipeline;
const withScripts = (scripts: object): Files => ({ 'package.json': { scripts } });

describe('a detected command must print a test count', () => {
  const doubtsOf = async (files: Files) => (await read(files, 'a.js')).suites.map(({ doubt }) => doubt);

  test.each<[Files]>([
    [withScripts({ test: 'eslint . && tsc --noEmit' })],
    [withScripts({ test: 'npm run lint && yarn types', lint: 'npx prettier --check .', types: 'tsc' })],
    [withScripts({ test: 'run-s lint:*', 'lint:js': 'standard', 'lint:css': 'stylelint .' })],
    [withScripts({ test: 'echo "No tests yet" && exit 0' })],
    [{ Makefile: 'check:\n\t@echo Checking\n\tpoetry run ruff check .\n\t-python3 -m mypy src\n' }],
    [
      {
        Makefile:
          'RUFF ?= uv run ruff\ntest: lint\n\t$(MAKE) syntax\nlint:\n\t$(RUFF) check\nsyntax:\n\tnode --check a.js',
      },
    ],
    [{ Makefile: 'check:\n\tgo vet ./...\n\tcargo fmt --check\n\tsh -n run.sh\n' }],
  ])('if it runs only linters: %j', async (files) => {
    expect(await doubtsOf({ ...files, 'test/a.test.js': '' })).toEqual(['only-linters']);
  });

  test('if its project has no test files', async () => {
    const files = { ...withScripts({ test: 'node a.js' }), '.github/test.yml': '', 'test/README.md': '' };
    expect(await doubtsOf(files)).toEqual(['no-test-files']);
  });

  test.each<[Files]>([
    [withScripts({ test: 'eslint . && node test/lint.js' })],
    [withScripts({ test: 'eslint .', posttest: 'node all.js' })],
    [withScripts({ test: 'npm run test --workspaces' })],
    [{ Makefile: 'check: lint unit\nlint:\n\truff check\nunit:\n\t./check\n' }],
    [{ Makefile: 'test: $(CASES)\n\techo done\n' }],
    [{ Makefile: 'include rules.mk\ntest: unit\n\tshellcheck run.sh\n' }],
    [{ Makefile: 'test:\n\techo "$$(./all)"\n' }],
    [{ Makefile: 'test:\n\techo 1 + 1 | ./calculator\n' }],
  ])('not if it may run the test files: %j', async (files) => {
    expect(await doubtsOf({ ...files, 'test.sh': '' })).toEqual([undefined]);
  });

  test('not if the repository or the user has named it as the tests', async () => {
    const files = withScripts({ test: 'eslint .' });
    const checks = { jobs: { test: { steps: [{ run: 'npm test' }] } } };
    expect(await doubtsOf({ ...files, '.peer/checks.yml': checks })).toEqual([undefined]);
    const pc = { settings: { setup: null, verify: 'npm test', lend: {} } };
    const { pipeline } = await readCase({ files, change: { 'a.js': '' }, pc });
    expect(pipeline.suites.map(({ doubt }) => doubt)).toEqual([undefined]);
  });
});

describe('a manifest or a lock file', () => {
  const python = { 'api/requirements.txt': 'pytest', 'api/test_a.py': '' };
  const web = { 'web/package.json': { name: 'web' }, 'web/yarn.lock': '' };
  const findTests = async (...args: Parameters<typeof read>) =>
    (await read(...args)).sources.map(({ suiteIds }) => suiteIds);

  test.each<[string, Files, readonly string[]]>([
    ['web/yarn.lock', { ...web, ...python }, []],
    ['web/yarn.lock', { ...web, ...withScripts({ test: 'jest' }) }, []],
    ['web/yarn.lock', { ...web, ...python, Makefile: 'test:\n\tcd api && uv run pytest' }, []],
    ['web/yarn.lock', { ...web, ...python, Makefile: 'test:\n\t./test-all.sh' }, [' make test']],
    ['api/requirements.txt', { ...web, ...python }, ['api pytest']],
    ['tool/Pipfile.lock', { ...python, 'tool/pyproject.toml': '' }, []],
    ['uv.lock', { ...withScripts({ test: 'jest' }), 'pyproject.toml': '' }, []],
  ])('needs the tests of its own project: %s in %j', async (path, files, suiteIds) => {
    expect(await findTests(files, path)).toEqual([suiteIds]);
  });

  test('may get those tests from CI', async () => {
    const ci = { web: { steps: ['cd web && npx jest'] } };
    expect(await findTests({ ...web, ...python }, 'web/yarn.lock', ci)).toEqual([['JavaScript web']]);
  });

  test('among the fixtures needs none', async () => {
    expect(await findTests(python, 'api/fixtures/package.json')).toEqual([]);
  });
});

describe('the time limit of the tests', () => {
  const step = (minutes: unknown) => ({ run: 'make test', 'timeout-minutes': minutes });
  test.each<[object, number | undefined]>([
    [{ steps: ['make test'] }, undefined],
    [{ steps: [step(40)] }, 40],
    [{ steps: ['make test'], 'timeout-minutes': 30 }, 30],
    [{ steps: [step(60)], 'timeout-minutes': 45 }, 45],
    [{ steps: ['./run-tests.sh'], 'timeout-minutes': 30 }, 30],
    [{ steps: [step($('matrix.minutes'))], strategy: { matrix: { minutes: [25] } } }, 25],
    [{ steps: [step($('vars.MINUTES'))] }, undefined],
  ])('is that of CI: %j', async (job, minutes) => {
    const pipeline = await read({ Makefile: 'test:' }, 'a.c', { test: { steps: [], ...job } });
    const [first] = jobsOf(pipeline, pipeline.suites.flatMap(usualStrategyOf));
    expect(first?.steps.map(({ timeoutMs }) => timeoutMs)).toEqual([minutes && minutes * 60_000]);
  });
});

describe('a job installs each project in which one of its steps runs', () => {
  const files = { 'app/package.json': { dependencies: { a: '*' } }, 'api/requirements.txt': 'a' };
  test.each<[string | object, readonly string[]]>([
    [{ run: 'bun test', 'working-directory': 'app' }, ['JavaScript app']],
    ['cd app/src && ./check.sh', ['JavaScript app']],
    ['npm --prefix app run lint', ['JavaScript app']],
    ['make -C api check', ['Python api']],
    ['cd app && python3 check.py', []],
    ['./check.sh', []],
  ])('%j', async (step, projectIds) => {
    const checks = { jobs: { test: { steps: [typeof step === 'string' ? { run: step } : step] } } };
    expect((await read({ ...files, '.peer/checks.yml': checks }, 'a.txt')).jobs).toMatchObject([{ projectIds }]);
    expect((await read(files, 'a.txt', { check: { steps: [step] } })).jobs).toMatchObject([{ projectIds }]);
  });
});

describe('test files without a script', () => {
  const importing = (name: string): string => `import { test } from '${name}';`;
  const linesOf = async (...args: Parameters<typeof read>) => {
    const pipeline = await read(...args);
    return jobsOf(pipeline, pipeline.suites.flatMap(usualStrategyOf))
      .flatMap(({ steps }) => steps)
      .map((step) => `${step.folder}: ${step.type === 'command' ? step.command.line : step.script}`);
  };
  const withVitest = { 'package.json': { devDependencies: { vitest: '*' } }, 'a.spec.ts': importing('vitest') };

  test.each<[Files, readonly string[]]>([
    [{ 'package.json': {}, 'src/a.test.ts': importing('bun:test') }, [': bun test']],
    [withVitest, [': npx vitest run']],
    [{ ...withVitest, 'pnpm-lock.yaml': '' }, [': pnpm exec vitest run']],
    [
      { 'package.json': {}, 'my a.spec.js': "require('node:test')", 'test/helper.js': '' },
      [": node --test './my a.spec.js'"],
    ],
    [{ 'test/a.mjs': importing('node:test') }, [": node --test './test/a.mjs'"]],
    [
      { ...withVitest, 'b.test.js': importing('node:test'), 'test/fixtures/c.test.js': importing('node:test') },
      [": node --test './b.test.js'", ": npx vitest run './a.spec.ts'"],
    ],
    [
      {
        'package.json': { workspaces: ['packages/*'] },
        'packages/a/package.json': { name: 'a' },
        'packages/a/a.test.ts': importing('bun:test'),
      },
      ['packages/a: bun test'],
    ],
    [
      { ...withVitest, 'package.json': { scripts: { 'test:ui': 'vitest --ui', unit: 'vitest run --dir src' } } },
      [': npm run unit'],
    ],
  ])('run with the runner that they import: %j', async (files, lines) => {
    expect(await linesOf(files, 'a.js')).toEqual(lines);
  });

  test('do not include tests of types', async () => {
    const files = { 'package.json': withVitest['package.json'], 'a.test-d.ts': importing('vitest') };
    expect(await linesOf(files, 'a.js')).toEqual([]);
  });

  test('get Bun although no manifest declares it', async () => {
    const { tools } = await read({ 'package.json': {}, 'a.test.ts': importing('bun:test') }, 'a.js');
    expect(tools.map(({ name }) => name)).toEqual(['node', 'bun']);
  });

  test('are left to whatever else runs them', async () => {
    expect(await linesOf({ ...withVitest, ...withScripts({ test: './all' }) }, 'a.js')).toEqual([': npm test']);
    expect(await linesOf({ ...withVitest, Makefile: 'test:\n\tnpx vitest' }, 'a.js')).toEqual([': make test']);
    const ci = { unit: { steps: ['npx vitest run unit'] } };
    expect(await linesOf(withVitest, 'a.js', ci)).toEqual([': npx vitest run unit']);
  });

  test('are not left to a Makefile that tests another language', async () => {
    expect(await linesOf({ ...withVitest, Makefile: 'test:\n\tpytest' }, 'a.js')).toEqual([': npx vitest run']);
  });
});

test.each<[scripts: object, isBuilt: boolean]>([
  [{ build: 'vite build', lint: 'eslint .' }, true],
  [{ build: 'vite build', test: 'vitest' }, false],
])('beside CI, the detected build is a check only if there are no tests: %j', async (scripts, isBuilt) => {
  const files = {
    ...withScripts(scripts),
    '.github/workflows/ci.yml':
      'on: pull_request\njobs:\n  build:\n    runs-on: ubuntu-latest\n    steps:\n      - run: npm ci\n      - run: npm run build\n',
  };
  const names = (await read(files, 'package-lock.json')).jobs.map(({ name }) => name);
  expect([names.includes('npm run build'), names.includes('npm run lint')]).toEqual([isBuilt, false]);
});

test.each([
  ['package-lock.json', true],
  ['tools/package-lock.json', false],
  ['Dockerfile', false],
  ['requirements.txt', false],
])('the build of the root is evidence for an update of %s: %s', async (path, isEvidence) => {
  const files = {
    ...withScripts({ build: 'vite build' }),
    'tools/package.json': { dependencies: { a: '1' } },
    'tools/package-lock.json': '{}',
  };
  expect((await read(files, path)).updateBuildIds).toEqual(isEvidence ? [' npm run build'] : undefined);
});

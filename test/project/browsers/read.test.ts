import { describe, expect, test } from 'vitest';
import { toInstallName } from '../../../src/project/browser-kinds.ts';
import { hasOwnTime, jobsOf, type Pipeline, type TestRun, usualStrategyOf } from '../../../src/project/pipeline.ts';
import { printChecksFile } from '../../../src/project/read/print-checks-file.ts';
import { type RepositoryCase, readCase } from '../cases.ts';

type Steps = readonly (string | object)[];

const withScripts = (scripts: object, devDependencies: object = { '@playwright/test': '1.56.1' }) => ({
  'package.json': { scripts, devDependencies },
  'playwright.config.ts': '',
  'e2e/cart.spec.ts': "import { test } from '@playwright/test';",
});
const shop = withScripts({ test: 'jest', e2e: 'playwright test', browsers: 'playwright install firefox --with-deps' });

async function read(files: RepositoryCase['files'], steps?: Steps, more = {}): Promise<Pipeline> {
  const ci = steps && { pages: { steps } };
  return (await readCase({ files, ...(ci && { ci }), change: { 'cart.ts': '' } }, more)).pipeline;
}

const downloadsOf = ({ browsers = [] }: Pipeline) =>
  browsers.map((one) => `${one.folder} ${toInstallName(one)}`.trim());
const stepsOf = ({ jobs }: Pipeline) => jobs.flatMap(({ steps }) => steps);
const scriptsOf = (pipeline: Pipeline) => stepsOf(pipeline).map((step) => ('script' in step ? step.script : step.name));
const namesOf = (pipeline: Pipeline, strategy: readonly TestRun[]) =>
  jobsOf(pipeline, strategy).flatMap(({ steps }) =>
    steps.filter(({ id }) => strategy.some(({ stepIds }) => stepIds.includes(id))).map(({ name }) => name),
  );
const testsOf = (pipeline: Pipeline) => namesOf(pipeline, pipeline.suites.flatMap(usualStrategyOf));

describe('the install step of CI', () => {
  test.each([
    ['npx playwright install --with-deps', 'chromium firefox webkit'],
    ['npx --yes playwright@1.56 install chromium --with-deps', 'chromium'],
    ['pnpm --filter web exec playwright install --with-deps \\\n  webkit "firefox"', 'firefox webkit'],
    ['yarn playwright install --only-shell chromium', '--only-shell chromium'],
    ['DEBUG=pw:install ./node_modules/.bin/playwright install chromium-headless-shell', '--only-shell chromium'],
    ['uv run python -m playwright install firefox', 'firefox'],
    ['npx playwright install $BROWSER', 'chromium firefox webkit'],
    ['npx playwright install-deps', 'chromium'],
    ['npx playwright install chrome msedge', 'chromium'],
    ['npm run browsers', 'firefox'],
  ])('`%s` is left to the setup, which downloads %s', async (step, names) => {
    const pipeline = await read(shop, [step, 'npx playwright test']);
    expect(downloadsOf(pipeline)).toEqual([`playwright install ${names}`]);
    expect(scriptsOf(pipeline)).toEqual(['npm test', 'npx playwright test']);
  });

  test('is cut out of a longer script', async () => {
    const script = 'if [ -d c ]; then npx playwright install-deps; else npx playwright install --with-deps 2>&1; fi';
    expect(scriptsOf(await read(shop, [`${script} && npx playwright test`]))).toContain(
      'if [ -d c ]; then :; else : 2>&1; fi && npx playwright test',
    );
  });

  test('does not move the tests to a folder without browsers', async () => {
    const env = { PLAYWRIGHT_BROWSERS_PATH: '0', PORT: '1' };
    const pipeline = await read(shop, [
      'echo "PLAYWRIGHT_BROWSERS_PATH=b" >> $GITHUB_ENV',
      { run: 'npm run e2e', env },
    ]);
    expect(scriptsOf(pipeline).join()).not.toMatch(/\bPLAYWRIGHT_BROWSERS_PATH=/);
    expect(stepsOf(pipeline).at(-1)?.env).toEqual({ PORT: '1' });
  });

  test('asks for no root in a project that does not declare Playwright', async () => {
    const steps = ['npx playwright install-deps', 'npx playwright install --with-deps chromium', 'npx playwright test'];
    const pipeline = await read(withScripts({ test: 'jest' }, { jest: '30' }), steps);
    expect(pipeline.browsers).toBeUndefined();
    expect(scriptsOf(pipeline)).toEqual(['npm test', 'npx playwright install chromium', 'npx playwright test']);
  });

  test('stays in a printed checks file', async () => {
    const pipeline = await read(shop, ['npx playwright install webkit', 'npx playwright test']);
    const file = printChecksFile({ pipeline, strategy: pipeline.suites.flatMap(usualStrategyOf), failingIds: [] });
    expect(downloadsOf(await read(shop, undefined, { '.peer/checks.yml': file }))).toEqual(downloadsOf(pipeline));
  });
});

test.each([
  [{ 'package.json': { devDependencies: { playwright: '1', vitest: '4' } } }, ['playwright install chromium']],
  [{ 'package.json': { devDependencies: { '@playwright/browser-webkit': '1' } } }, ['playwright install webkit']],
  [withScripts({ postinstall: 'playwright install firefox' }), ['playwright install firefox']],
  [
    { 'package.json': { workspaces: ['web'] }, 'web/package.json': { devDependencies: { '@playwright/test': '1' } } },
    ['web playwright install chromium'],
  ],
  [{ 'requirements-dev.txt': 'flask\r\npytest-playwright\r\n' }, ['playwright install chromium']],
  [{ 'pyproject.toml': '[dependency-groups]\ndev = ["playwright>=1.50"]' }, ['playwright install chromium']],
  [{ 'pyproject.toml': '[project]\ndescription = "Quotes of a playwright"' }, []],
  [{ 'package.json': { devDependencies: { 'playwright-core': '1', 'eslint-plugin-playwright': '2' } } }, []],
])('without CI, %j needs %j', async (files, expected) => {
  expect(downloadsOf(await read(files))).toEqual(expected);
});

describe('browser tests', () => {
  test.each([
    [{}, undefined, 'npx playwright test'],
    [{ ui: 'playwright test --ui', e2e: 'playwright test' }, undefined, 'npm run e2e'],
    [{}, ['npm ci', 'npx playwright install', 'npx playwright test'], 'npx playwright test'],
    [{ e2e: 'playwright test' }, ['npm run e2e'], 'npm run e2e'],
  ])('are the tests of a project with the scripts %j and the steps %j', async (scripts, steps, expected) => {
    const pipeline = await read(withScripts(scripts), steps);
    expect(testsOf(pipeline)).toEqual([expected]);
    expect(pipeline.sources).toEqual([{ path: 'cart.ts', suiteIds: pipeline.suites.map(({ id }) => id) }]);
  });

  test.each([[undefined], [['npx playwright test']]])(
    'do not stand in for tests whose command is not known (%j)',
    async (steps) => {
      expect(testsOf(await read({ ...withScripts({}), 'src/cart.test.ts': 'it()' }, steps))).toEqual([]);
    },
  );

  test.each(['npx playwright test', 'npm run e2e', 'npm run test:e2e'])(
    'such as `%s` are one more check beside other tests, with their own time',
    async (step) => {
      const pipeline = await read(shop, ['npx playwright install', step]);
      expect(testsOf(pipeline)).toEqual(['npm test']);
      expect(pipeline.suites[0]?.fallbackStrategy).toEqual([]);
      expect(stepsOf(pipeline).filter(hasOwnTime)).toMatchObject([{ name: step }]);
    },
  );

  test.each(['npx playwright test', 'npm run e2e', 'npm test'])(
    'run once if they are the test script, and CI has `%s`',
    async (step) => {
      const files = withScripts({ test: 'playwright test', e2e: 'playwright test' });
      expect(scriptsOf(await read(files, ['npm ci', 'npx playwright install', step]))).toEqual(['npm test']);
    },
  );

  test.each([
    ['web/cart.ts', ['pytest', 'npx playwright test']],
    ['shop.py', ['pytest']],
  ])('of one project run for a change of %s only if it is theirs', async (path, expected) => {
    const web = Object.entries(withScripts({})).map(([name, text]) => [`web/${name}`, text]);
    const files = { ...Object.fromEntries(web), 'pytest.ini': '', 'test_shop.py': '' };
    expect(testsOf((await readCase({ files, change: { [path]: '' } })).pipeline)).toEqual(expected);
  });

  test('in a script with other tests leave that script the test command of CI', async () => {
    const files = { ...withScripts({ 'test:all': 'jest && playwright test' }), 'src/cart.test.ts': 'it()' };
    expect(testsOf(await read(files, ['npm run test:all']))).toEqual(['npm run test:all']);
  });

  test('run in both ways if CI selects other tests', async () => {
    const pipeline = await read(withScripts({ test: 'playwright test' }), ['npx playwright test -c other.config.ts']);
    expect(scriptsOf(pipeline)).toEqual(['npm test', 'npx playwright test -c other.config.ts']);
  });
});

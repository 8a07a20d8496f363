import { describe, expect, test } from 'vitest';
import { type RepositoryCase, readCase } from '../cases.ts';

async function hasStandIn(files: RepositoryCase['files'], step: string | object, change: RepositoryCase['change']) {
  const { pipeline } = await readCase({ files, ci: { ci: { steps: [step] } }, change });
  return pipeline.suites.some(({ standIn }) => standIn !== undefined);
}

const withScripts = (own: string, ofCi: string) => ({ 'package.json': { scripts: { test: own, 'test:ci': ofCi } } });

test.each([
  [true, 'node --test', 'node --experimental-test-coverage --test'],
  [true, 'mocha test/', 'nyc --exclude examples --reporter=text npm test'],
  [true, 'mocha test/', 'c8 mocha --reporter dot test/'],
  [true, 'eslint . && jest', 'npm test -- --ci --coverage'],
  [false, 'jest', 'jest --coverage --maxWorkers 2'],
  [false, 'mocha', 'mocha --timeout 60000'],
  [true, 'TZ=UTC vitest', 'TZ=UTC vitest run --coverage.provider=v8'],
  [false, 'eslint . && jest', 'jest --coverage'],
  [false, 'eslint . && jest', 'eslint .; jest --coverage'],
  [false, 'vitest --typecheck', 'vitest --coverage'],
  [false, 'jest', 'jest --coverage || true'],
  [false, 'jest', 'UPDATE=1 jest'],
  [false, 'jest', 'jest -u'],
  [false, 'jest', 'jest --coverage cart'],
  [false, 'jest', 'jest --config other.js'],
  [false, 'mocha', 'mocha --retries=2'],
  [false, 'go test -v', 'go test -v -run=Unit'],
  [false, 'mocha', 'mocha --retries 2'],
  [false, 'mocha', 'nyc --require ./mocks.js mocha'],
  [false, 'node --test', 'node --test --test-skip-pattern=slow'],
])('it is %s that for `%s`, `%s` may stand in', async (expected, own, ofCi) => {
  expect(await hasStandIn(withScripts(own, ofCi), 'npm run test:ci', { 'a.js': '' })).toBe(expected);
});

test('a script that the change edits does not stand in', async () => {
  expect(await hasStandIn(withScripts('jest', 'jest -v'), 'npm run test:ci', withScripts('jest', 'jest --ci'))).toBe(
    false,
  );
});

test.each([
  [true, 'pytest --cov shop', 'tests/test_b.py'],
  [true, 'coverage run -m pytest\ncoverage report', 'shop/test_b.py'],
  [false, 'pytest --cov shop tests/test_a.py', 'shop/test_b.py'],
  [false, 'pytest -m "not slow"', 'a.py'],
  [false, 'pytest --cov shop $OPTIONS', 'a.py'],
  [false, 'pytest --cov shop | tee log', 'a.py'],
  [false, 'pytest --cov shop &', 'a.py'],
  [false, './update-snapshots\npytest --cov shop', 'a.py'],
  [false, { run: 'pytest --cov shop', 'continue-on-error': true }, 'a.py'],
])('it is %s that %j may stand in for pytest after a change of %s', async (expected, step, path) => {
  const files = { 'pytest.ini': '', 'shop/cart.py': '', 'tests/test_a.py': '' };
  expect(await hasStandIn(files, step, { [path]: '' })).toBe(expected);
});

test('the own command runs too if CI uses more workers', async () => {
  const ci = { ci: { steps: ['pytest -n auto'] } };
  const { pipeline } = await readCase({ files: { 'pytest.ini': '' }, ci, change: { 'a.py': '' } });
  expect(pipeline.jobs.flatMap(({ steps }) => steps.map(({ name }) => name))).toEqual(['pytest', 'pytest -n auto']);
  expect(pipeline.suites[0]?.standIn).toBeUndefined();
});

describe('a script that CI calls', () => {
  const read = async (verify: string, step = 'npm run verify', changed = verify) => {
    const toFiles = (line: string) => ({
      'package.json': { scripts: { test: 'jest', lint: 'eslint .', 'test:types': 'tsc --noEmit', verify: line } },
    });
    const ci = { ci: { steps: [step] } };
    const { pipeline } = await readCase({ files: toFiles(verify), ci, change: { ...toFiles(changed), 'a.js': '' } });
    const standIn = pipeline.suites[0]?.standIn;
    return standIn ? (standIn.isSure ? 'replaces' : 'is counted') : pipeline.jobs.at(-1)?.steps.at(-1)?.role;
  };

  test.each([
    ['npm run lint && npm test', 'replaces'],
    ['eslint . && jest && npm run test:types', 'replaces'],
    ['run-s lint test', 'replaces'],
    ['node generate.js && npm test', 'is counted'],
    ['npm test; npm run lint', 'check'],
    ['npm run lint || npm test', 'check'],
    ['npm run lint && npm test -- cart', 'check'],
    ['npm run lint && ONLY=cart npm test', 'check'],
    ['export ONLY=cart && npm test', 'check'],
  ])('with `%s`: %s', async (verify, expected) => {
    expect(await read(verify)).toBe(expected);
  });

  test('replaces the test command after an install in the same step', async () => {
    expect(await read('npm run lint && npm test', 'npm ci\nnpm run verify')).toBe('replaces');
  });

  test('does not replace it if the change takes the tests out', async () => {
    expect(await read('npm run lint && npm test', 'npm run verify', 'npm run lint')).toBe('test');
  });

  test('is no test because of its name, if it only lints', async () => {
    expect(await read('', 'npm run test:types')).toBe('check');
  });
});

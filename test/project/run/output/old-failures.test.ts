// @module-tag slow

import { expect, test } from 'vitest';
import { withVerdict } from '../../../../src/agents/testing/with-verdict.ts';
import { buildFixPrompt } from '../../../../src/cli/dry-run/fix-prompt.ts';
import { job, workflow } from '../../support.ts';
import { suite, useRepository } from '../repository.ts';

const { verify } = useRepository();
/** Both commits print this and fail. */
const printing = (lines: readonly string[]) =>
  verify({ ...suite, 'run.sh': 'cat output; exit 1', output: lines.join('\n') }, { 'a.c': 'int a;' });

test.each([
  [
    'pytest without its summary',
    ['____ test_proxy[trio] ____', '    error: Exception | None = None', '_ _ _ _', 'E   httpx.ConnectError: no host'],
    '1 failed, 19 passed in 0.1s',
    ['test_proxy[trio]', 'httpx.ConnectError: no host'],
  ],
  [
    'node:test, after a passing test has logged an error',
    ['Error: expected', '✔ logs (1ms)', '✖ fetches the rates (2ms)', '  TypeError: fetch failed'],
    'ℹ pass 19\nℹ fail 1',
    ['fetches the rates', 'TypeError: fetch failed'],
  ],
  [
    'cargo',
    ['test net::get ... FAILED', "thread 'net::get' panicked at src/net.rs:3:5:", 'no route', 'error: test failed'],
    'test result: FAILED. 19 passed; 1 failed; 0 ignored',
    ['net::get', "thread 'net::get' panicked at src/net.rs:3:5: no route"],
  ],
  [
    'go test -v',
    [...Array.from({ length: 19 }, (_, index) => `--- PASS: Test${index} (0.00s)`), '    s3_test.go:9: no MinIO'],
    '--- FAIL: TestUpload (0.00s)\nFAIL\tshop\t0.1s',
    ['TestUpload', 's3_test.go:9: no MinIO'],
  ],
  [
    'unittest, with a module that does not load',
    ['ERROR: test_a (unittest.loader._FailedTest)', 'ImportError: Failed to import test module: test_a', 'KeyError: 1'],
    'Ran 20 tests in 0.1s\nFAILED (errors=1)',
    ['test_a (unittest.loader._FailedTest)', 'KeyError: 1'],
  ],
  [
    'unittest, after a passing test has logged an exception',
    ['ERROR:shop:retrying', 'ConnectError: expected', 'ERROR: test_a (test_shop.Cart)', 'KeyError: 1'],
    'Ran 20 tests in 0.1s\nFAILED (errors=1)',
    ['test_a (test_shop.Cart)', 'KeyError: 1'],
  ],
  [
    'Maven',
    ['[ERROR] shop.RateTest.loads -- Time elapsed: 0.1 s <<< ERROR!', 'java.net.UnknownHostException: rates.test'],
    '[ERROR] Tests run: 20, Failures: 0, Errors: 1, Skipped: 0',
    ['shop.RateTest.loads', 'java.net.UnknownHostException: rates.test'],
  ],
])('the old failure of %s has its counts, name and error', async (_, lines, summary, [name, error]) => {
  expect(await printing([...lines, summary])).toMatchObject({
    problem: { code: 'fails-on-base' },
    oldFailures: { passed: 19, failed: 1, names: [name], errors: [error] },
  });
});

test("CMake's error is its message, and not its call stack", async () => {
  const { oldFailures } = await printing([
    'not ok 1 - configures',
    'CMake Error at CMakeLists.txt:3 (message):',
    '  Could NOT find ZLIB',
    'Call Stack (most recent call first):',
    '  FetchContent.cmake:1756:EVAL:2 (populate)',
  ]);
  expect(oldFailures?.errors).toEqual(['CMake Error at CMakeLists.txt:3 (message): Could NOT find ZLIB']);
});

test('failures that cannot be compared show their first error, such as a missing browser', async () => {
  const error = "Error: browserType.launch: Executable doesn't exist";
  const { problem, text } = await printing([
    'RUN v4',
    error,
    ...Array.from({ length: 2_000 }, (_, at) => `line ${at}`),
  ]);
  expect([problem?.code, text]).toEqual(['not-comparable', expect.stringContaining(`- First error: \`${error}\``)]);
  expect(text).not.toContain('/peer merge');
});

test('the first error is that of the tests, although a step that they can do without has failed before', async () => {
  const tests = 'echo ok 1; echo not ok 2 - rates; echo Error: offline; exit 1';
  const files = { ...suite, 'run.sh': tests, ...workflow({ ci: job(['sh docs.sh', 'make test']) }) };
  const { oldFailures } = await verify({ ...files, 'docs.sh': 'echo Error: no theme; exit 1' }, { 'a.c': 'int a;' });
  expect(oldFailures?.errors).toEqual(['Error: offline']);
});

test('a result has the first ten of many names, and the agent of --fix gets them all with their errors', async () => {
  const names = Array.from({ length: 40 }, (_, index) => `test_s3.py::test_${index}`);
  const lines = names.map((name, index) => `FAILED ${name} - OSError: no bucket ${index % 3}`);
  const verdict = await printing([...lines, '40 failed, 5 passed in 0.1s']);
  const result = { branch: 'b', commit: null, pullRequest: null, verified: false };
  expect(withVerdict({ type: 'done', result, costUsd: null }, verdict)).toMatchObject({
    oldFailures: { passed: 5, failed: 40, names: names.slice(0, 10), omittedNames: 30, firstError: lines[0] },
  });
  expect(verdict.text).toContain('`test_s3.py::test_9`, and 30 more.');
  const prompt = buildFixPrompt([], verdict, null);
  expect(prompt).toContain(`These tests fail:\n\n\`\`\`text\n${names.join('\n')}\n`);
  expect(prompt).toContain(`Their errors:\n\n\`\`\`text\n${lines[0]}\n`);
  expect(prompt).toContain('Leave out only tests that cannot run in the sandbox');
});

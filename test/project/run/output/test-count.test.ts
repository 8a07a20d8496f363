import { expect, test } from 'vitest';
import { compareSummaries } from '../../../../src/project/judge/failures.ts';
import { OutputReader } from '../../../../src/project/run/output/output-reader.ts';

function read(output: string) {
  const reader = new OutputReader(['/code/widgets'], () => {});
  for (const line of output.split('\n')) reader.push(line);
  return reader.end();
}
const count = (output: string) => read(output).tests;
const compare = (before: string, after: string) => compareSummaries(read(after).summary, read(before).summary);

test.each<[string, string, number | null]>([
  ['JavaScript', 'ok 1 - file\n# pass 0\n# skipped 1', 0],
  ['JavaScript', 'ℹ pass 3', 3],
  ['JavaScript', '12 passing (8ms)\n2 pending', 12],
  ['JavaScript', '1 test passed', 1],
  ['JavaScript', 'Running 3 tests using 1 worker\n  3 passed (1.2s)', 3],
  ['JavaScript', 'Test Suites: 2 passed, 2 total\nTests: 1 failed, 2 skipped, 5 passed, 8 total', 5],
  ['JavaScript', 'Tests: 2 skipped, 2 total', 0],
  ['JavaScript', 'a test: Tests 1 failed | 4 passed (5)\nb test: Tests 2 passed (2)', 6],
  ['JavaScript', 'Tests 3 skipped (3)', 0],
  ['Python', '==== 1 failed, 7 passed, 2 skipped in 0.12s ====', 7],
  ['Python', '2 skipped, 1 warning in 0.01s', 0],
  ['Python', 'Ran 5 tests in 0.001s\nFAILED (failures=1, skipped=2)', 2],
  ['Python', 'Ran 2 tests in 0.001s\nOK (skipped=2)', 0],
  ['Rust', 'test result: ok. 0 passed; 0 failed; 1 ignored\ntest result: FAILED. 4 passed; 1 failed', 4],
  ['Go', 'ok example.org/a 0.002s\n? example.org/b [no test files]', null],
  ['Go', '--- SKIP: TestA (0.00s)\nPASS\nok example.org/a 0.002s', 0],
  ['Go', '--- PASS: TestA (0.00s)\nok example.org/a (cached)', 1],
  [
    'Maven',
    'Tests run: 9, Failures: 1, Errors: 0, Skipped: 2, Time elapsed: 1 s\n[ERROR] Tests run: 9, Failures: 1, Errors: 0, Skipped: 2',
    6,
  ],
  ['CMake', '50% tests passed, 1 tests failed out of 2', 1],
  ['PHP', 'OK (1 test, 1 assertion)', 1],
  ['PHP', 'Tests: 2, Assertions: 0, Skipped: 2.', 0],
  ['Gradle', ':testClasses\n:test\nBUILD SUCCESSFUL', null],
  ['Ruby', '3 examples, 0 failures, 3 pending', 0],
])('%s: %j means that %s passed', (ecosystem, output, passed) => {
  expect(count(output)).toMatchObject({ ecosystems: [ecosystem], passed });
});

test.each<[string, number | undefined]>([
  ['ok 1 - a # SKIP\n# pass 1\n# skipped 1', 1],
  ['﹣ database (0.4ms) # no server\nℹ pass 3\nℹ skipped 0', 1],
  ['12 passing (8ms)', 0],
  ['12 passing (8ms)\n2 pending', 2],
  ['1 test passed\n2 tests skipped', 2],
  ['2 tests skipped:\n1 pass\n2 skip', 2],
  ['Test Suites: 1 skipped, 1 total\nTests: 1 failed, 2 skipped, 5 passed, 8 total', 2],
  ['Test Files 1 skipped (1)\nTests 4 passed | 3 skipped (7)', 3],
  ['==== 1 failed, 7 passed, 12 skipped, 1 warning in 0.12s ====', 12],
  ['Ran 5 tests in 0.001s\nOK (skipped=2)', 2],
  ['test result: ok. 3 passed; 0 failed; 11 ignored; 0 measured', 11],
  ['Summary [ 0.1s] 3 tests run: 3 passed, 2 skipped', 2],
  ['--- SKIP: TestA (0.00s)\nok example.org/a 0.002s', 1],
  ['ok example.org/a 0.002s\nℹ pass 3\nℹ skipped 0', undefined],
  ['Tests run: 9, Failures: 0, Errors: 0, Skipped: 2', 2],
  ['> Task :test', undefined],
  ['100% tests passed, 0 tests failed out of 2\n2 - database (Skipped)', 1],
  ['3 examples, 0 failures, 2 pending', 2],
  ['3 runs, 1 assertions, 0 failures, 0 errors, 2 skips', 2],
  ['Tests: 3, Assertions: 1, Skipped: 2.', 2],
  ['Passed! - Failed: 0, Passed: 1, Skipped: 2, Total: 3', 2],
])('%j means that %s were skipped', (output, skipped) => {
  expect(count(output)).toHaveProperty('skipped', skipped);
});

test('lines of TAP count if there is no summary, and other output says nothing', () => {
  expect(count('ok 1\nnot ok 2\nok 3 # SKIP')).toEqual({ ecosystems: [], passed: 1, skipped: 1, failed: 1 });
  expect(count('ok example.org/a 0.002s [no tests to run]')).toBeNull();
  expect(count('All checks passed!\nFound 2 errors')).toBeNull();
});

const notRunByCtest = '\n\nThe following tests did not run:\n\t  3 - db (Skipped)\n\t  4 - off (Disabled)';

test.each<[string, string, [passed: number, skipped: number, failed?: number]]>([
  // These are lines of real runs.
  ['ctest 4.4', `100% tests passed out of 2${notRunByCtest}`, [1, 2]],
  ['ctest 4.4 with a failure', `67% tests passed, 1 tests failed out of 3${notRunByCtest}`, [1, 2, 1]],
  ['Jasmine 7', 'Ran 1 of 3 specs\n1 spec, 0 failures', [1, 0]],
  ['Jasmine 7 with a failure', '3 specs, 1 failure, 1 pending spec\nFinished in 0.025 seconds', [1, 1, 1]],
  ['pytest 9 -qq', '.Fsx                [100%]\nFAILED test_a.py::test_ipv6 - assert 0', [1, 2, 1]],
  ['pytest 9', '.Fsx   [100%]\n=== 1 failed, 1 passed, 1 skipped, 1 xfailed in 0.06s ===', [1, 2, 1]],
  ['Nx 24', '> nx run @acme/ui:test\nℹ pass 1\nℹ fail 0\n> nx run @acme/sum:test\nℹ pass 1\nℹ fail 0', [2, 0]],
  ['Turborepo', '@acme/sum:test: ℹ pass 1\n@acme/ui:test: ℹ pass 1\n Tasks:    2 successful, 2 total', [2, 0]],
  // These have the form that the runner's source gives them.
  ['PHPUnit', 'Tests: 12, Assertions: 9, Errors: 1, Failures: 2, Warnings: 1, Skipped: 3, Incomplete: 1.', [5, 4, 3]],
  ['Surefire with flakes', '[WARNING] Tests run: 4, Failures: 0, Errors: 0, Skipped: 1, Flakes: 1', [3, 1]],
])('the output of %s is counted', (_, output, [passed, skipped, failed]) => {
  expect({ ...count(output), deselected: undefined }).toEqual({
    ecosystems: [expect.any(String)],
    passed,
    skipped,
    failed,
  });
});

test.each<[string, number | undefined]>([
  ['ℹ pass 3\nℹ fail 2', 2],
  ['3 passing (8ms)\n2 failing', 2],
  ['Tests: 2 failed, 5 passed, 7 total', 2],
  ['=== 1 failed, 7 passed, 12 errors in 0.12s ===', 13],
  ['test result: FAILED. 4 passed; 12 failed; 0 ignored', 12],
  ['--- FAIL: TestA (0.00s)\nFAIL\texample.org/a\t0.002s', 1],
  ['Ran 2 tests in 0.001s\nOK (expected failures=1)', undefined],
  ['=== 7 passed, 1 xfailed in 0.12s ===', undefined],
  ['ok 1\nnot ok 2 # TODO', undefined],
  ['✔ prints Tests: 2 failed\nexpected: 2 failing\nℹ pass 1\nℹ fail 0', undefined],
])('%j means that %s have failed', (output, failed) => {
  expect(count(output)?.failed).toBe(failed);
});

test.each([
  '@acme/sum:test:unit: ',
  'packages/sum test: ',
  '@acme/sum: ',
  'sum: ',
  '➤ YN0000: [sum]: ',
  'web-1  | ',
  'sum:test: [0] ',
])('the prefix %j hides neither a count nor a new failure', (prefix) => {
  const print = (...lines: string[]) => ['> sum@1.0.0 test', ...lines].map((line) => prefix + line).join('\n');
  const after = print('✖ old (2ms)', '  ✖ adds (1ms)', 'ℹ pass 1', 'ℹ fail 2');
  expect(count(after)).toMatchObject({ passed: 1, failed: 2 });
  expect(compare(print('✖ old (1ms)'), after)).toEqual({ type: 'worse', added: [expect.stringContaining('✖ adds')] });
});

test.each([
  ['worse', 'FAILED test_a.py::test_ipv4 - assert 0', 'FAILED test_a.py::test_ipv6 - assert 0'],
  ['worse', 'test net::ipv4 ... FAILED', 'test net::ipv6 ... FAILED'],
  ['worse', 'FAILED a.py::test_ip[4]', 'FAILED a.py::test_ip[6]'],
  ['worse', 'not ok 1 - returns 404', 'not ok 1 - returns 500'],
  ['worse', 'sum:test: ✖ works', 'ui:test: ✖ works'],
  ['worse', '[warn] a.js', '[warn] b.js'],
  ['same', 'not ok 1 - returns 404', 'not ok 2 - returns 404'],
  ['same', 'a.c:3:1: error: no', 'a.c:14:2: error: no'],
  ['same', 'FAILED a.py::test_a - <A at 0x7f3a> on port 40001', 'FAILED a.py::test_a - <A at 0x7fb2> on port 40002'],
  ['same', '✖ 3 problems (3 errors, 0 warnings)', '✖ 2 problems (2 errors, 0 warnings)'],
])('it is %s if %j becomes %j', (type, before, after) => {
  expect(compare(before, after).type).toBe(type);
});

import { expect, test } from 'vitest';
import { TestCounter } from '../../../src/project/shell/test-count.ts';

function count(output: string) {
  const counter = new TestCounter();
  for (const line of output.split('\n')) counter.push(line);
  return counter.end();
}

test.each<[string, string, number | null]>([
  ['JavaScript', 'ok 1 - file\n# pass 0\n# skipped 1', 0],
  ['JavaScript', 'ℹ pass 3', 3],
  ['JavaScript', '12 passing (8ms)\n2 pending', 12],
  ['JavaScript', '1 test passed', 1],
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
  ['ok example.org/a 0.002s\ngo test: 3 passed, 2 skipped', 2],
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
  expect(count('ok 1\nnot ok 2\nok 3 # SKIP')).toEqual({ ecosystems: [], passed: 1, skipped: 1 });
  expect(count('ok example.org/a 0.002s [no tests to run]')).toBeNull();
  expect(count('All checks passed!\nFound 2 errors')).toBeNull();
});

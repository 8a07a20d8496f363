/**
 * Each output has the deciding lines of a real run. That run had one test that passes, one that fails and one that is skipped,
 * and as far as the runner has such cases, one that crashes, one that times out, an expected failure and a test to do.
 */
import { mkdirSync, utimesSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { listTestNames } from '../../../../src/project/failure-lines.ts';
import { OutputReader } from '../../../../src/project/run/output/output-reader.ts';
import { useFolder } from '../../../agents/support.ts';

const folder = useFolder();

function read(lines: readonly string[], startedAtMs = 0) {
  const reader = new OutputReader([folder.path], () => {});
  for (const line of lines) reader.push(line);
  reader.readReports(folder.path, startedAtMs);
  return reader.end();
}

const nodeSummary = ['tests 7', 'pass 2', 'fail 2', 'cancelled 1', 'skipped 1', 'todo 1'];
const goEvent = (Action: string, Package: string, Test?: string) => JSON.stringify({ Action, Package, Test });
const ctest = [
  '29% tests passed, 5 tests failed out of 7',
  '\t  3 - skips (Skipped)',
  '\t  4 - off (Disabled)',
  '\t  2 - fails (Failed)                                    fast unit',
  '\t  5 - aborts (Subprocess aborted)',
  '\t  6 - crashes (SEGFAULT)',
  '\t  7 - hangs (Timeout)',
  '\t  8 - lost (Not Run)',
];
const nextest = [
  '    Starting 4 tests across 1 binary (2 tests skipped)',
  '        FAIL [   0.124s] (1/4) a fails',
  '    test result: FAILED. 0 passed; 1 failed; 0 ignored; 0 measured; 5 filtered out; finished in 0.12s',
  '     Summary [   1.129s] 4 tests run: 1 passed, 2 failed, 1 timed out, 2 skipped',
  '     SIGABRT [   0.307s] (2/4) a crashes',
  '     TIMEOUT [   1.002s] (4/4) a hangs',
];

test.each<[string, readonly string[], [passed: number, skipped: number, failed?: number]]>([
  ['node:test 26', ['✔ known (0.6ms) # EXPECTED FAILURE', ...nodeSummary.map((line) => `ℹ ${line}`)], [1, 3, 3]],
  [
    'node:test 26 as TAP',
    ['not ok 6 - later # TODO', 'ok 7 - known # EXPECTED FAILURE', ...nodeSummary.map((line) => `# ${line}`)],
    [1, 3, 3],
  ],
  [
    'tape 5',
    ['ok 3 skips # SKIP', 'not ok 4 later # TODO', '# tests 5', '# pass  3', '# skip  1', '# todo  1', '# fail  2'],
    [1, 2, 2],
  ],
  [
    'QUnit 3, which marks its skipped tests as tape does',
    ['ok 1 a', 'ok 2 b', 'ok 3 c # SKIP', 'not ok 4 d # TODO', '1..4', '# pass 2', '# skip 1', '# todo 1', '# fail 0'],
    [2, 2],
  ],
  ['mocha 12', ['  1 passing (107ms)', '  2 pending', '  3 failing'], [1, 2, 3]],
  [
    'ava 8',
    ['✔ passes', '✔ [expected fail] known', '3 tests failed', '1 known failure', '1 test skipped', '1 test todo'],
    [1, 3, 3],
  ],
  ['ava 8 after its own timeout', ['✔ passes', '1 test passed', '1 test remained pending after a timeout'], [1, 0, 1]],
  ['Vitest 5', ['Tests  3 failed | 1 passed | 1 expected fail | 1 skipped | 1 todo (7)'], [1, 3, 3]],
  ['Jasmine 7', ['5 specs, 3 failures, 1 pending spec'], [1, 1, 3]],
  // These three report an expected failure as a pass.
  ['Jest 30', ['Tests:       3 failed, 1 skipped, 1 todo, 2 passed, 7 total'], [2, 2, 3]],
  ['Bun', [' 2 pass', ' 1 skip', ' 1 todo', ' 3 fail'], [2, 2, 3]],
  ['Playwright 1.66', ['  4 failed', '  2 skipped', '  1 did not run', '  2 passed (3.4s)'], [2, 3, 4]],
  ['pytest 9', ['= 2 failed, 1 passed, 1 skipped, 1 deselected, 1 xfailed, 1 xpassed, 1 error in 0.28s ='], [1, 3, 3]],
  ['pytest 9 -qq', ['.FsEFxX        [100%]'], [1, 3, 3]],
  ['pytest 9 without a pass', ['=== 1 skipped, 6 deselected, 1 xfailed in 0.08s ==='], [0, 2]],
  ['pytest 9 with subtests', ['4 failed, 2 passed, 2 subtests passed in 0.04s'], [2, 0, 4]],
  [
    'unittest',
    ['Ran 6 tests in 0.006s', 'FAILED (failures=1, errors=1, skipped=1, expected failures=1, unexpected successes=1)'],
    [1, 2, 3],
  ],
  ['cargo 1.100', ['test result: FAILED. 1 passed; 1 failed; 1 ignored; 0 measured; 3 filtered out'], [1, 1, 1]],
  [
    'cargo 1.100, if a second program aborts',
    [
      'test result: ok. 1 passed; 0 failed; 1 ignored; 0 measured; 0 filtered out',
      "  process didn't exit successfully: `target/debug/build/a/3e79/out/a-3e79` (signal: 6, SIGABRT: process abort signal)",
    ],
    [1, 1, 1],
  ],
  ['cargo-nextest 0.9', nextest, [1, 2, 3]],
  [
    'go 1.27',
    [
      ...['pass', 'fail', 'skip'].flatMap((result) => [goEvent('run', 'a', result), goEvent(result, 'a', result)]),
      ...['TestCrashes', 'TestHangs'].flatMap((name) => [goEvent('run', name, name), goEvent('fail', name)]),
    ],
    [1, 1, 3],
  ],
  [
    'go 1.27 -v',
    ['--- PASS: TestA (0.00s)', '--- FAIL: TestB (0.00s)', '--- SKIP: TestC (0.00s)', 'panic: test timed out after 1s'],
    [1, 1, 2],
  ],
  ['Maven 3.10', ['[ERROR] Tests run: 6, Failures: 1, Errors: 2, Skipped: 2'], [1, 2, 3]],
  ['ctest 4.4', ctest, [1, 2, 5]],
  ['RSpec 3', ['6 examples, 3 failures, 2 pending'], [1, 2, 3]],
  ['minitest 5', ['5 runs, 1 assertions, 1 failures, 2 errors, 1 skips'], [1, 1, 3]],
  [
    'PHPUnit 9',
    [
      'Execution aborted after 1 second',
      'Tests: 6, Assertions: 3, Errors: 1, Failures: 1, Skipped: 1, Incomplete: 1, Risky: 1.',
    ],
    [1, 2, 3],
  ],
  ['Mix 1.14', ['7 tests, 3 failures, 1 excluded, 1 invalid, 1 skipped'], [1, 2, 4]],
  ['Mix 1.19', ['6 tests, 3 failures, 1 invalid, 1 skipped (1 excluded)'], [1, 2, 4]],
  ['Mix 1.19 if all are excluded', ['0 tests, 0 failures (7 excluded)'], [0, 7]],
  // These have the form that Elixir's source gives them.
  ['Mix 1.19 with doctests', ['2 doctests, 1 property, 4 tests, 0 failures'], [7, 0]],
  ['Mix 1.20', ['Result: 1/4 passed, 1 invalid, 1 skipped, 1 excluded', 'Failed: 2 tests, 1 property'], [1, 2, 4]],
  ['Mix 1.20 without a failure', ['Result: 7 passed (2 doctests, 5 tests), 1 excluded'], [7, 1]],
])('every test of %s is passed, skipped or failed', (_, lines, [passed, skipped, failed]) => {
  expect({ ...read(lines).tests, deselected: undefined }).toEqual({
    ecosystems: [expect.any(String)],
    passed,
    skipped,
    failed,
  });
});

test.each([
  ['✔ no problems found'],
  ['Result: 3 files'],
  ['Failed: 2 downloads'],
  ['2 files, 0 failures'],
  ['0 tests failed'],
])('%j is no count', (line) => {
  expect(read([line])).toMatchObject({ tests: null, endsInFailure: false });
});

test.each([
  ['Vitest', true, ['Test Files 1 failed | 1 passed (2)', 'Tests 1 passed (1)']],
  ['Vitest without a test', true, ['Test Files 1 failed (1)', 'Tests no tests']],
  ['Jest', true, ['Test Suites: 1 failed, 1 passed, 2 total', 'Tests: 1 passed, 1 total']],
  ['pytest', true, ['=== 1 warning, 1 error in 0.10s ===']],
  ['Cargo', true, ['test result: ok. 1 passed; 0 failed; 0 ignored', 'error: 1 target failed:']],
  [
    'a test of Vitest itself',
    false,
    ['Test Files 1 failed (1)', 'Tests no tests', '', 'Test Files 1 passed (1)', 'Tests 1 passed (1)'],
  ],
  ['a test of pytest itself', false, ['=== 1 error in 0.10s ===', '.', '=== 1 passed in 0.50s ===']],
])('whether a failed file in the output of %s fails the run: %s', (_, fails, lines) => {
  expect(read(lines).endsInFailure).toBe(fails);
});

test.each([
  ['pytest', 2, ['=== 1 passed, 2 deselected, 1 warning in 0.1s ===']],
  ['pytest without a filter', 0, ['1 passed in 0.1s']],
  ['a shard', undefined, ['[pytest-split] Running group 1/2', '1 passed, 2 deselected in 0.1s']],
  ['two runs that divide the suite', undefined, ['1 passed, 2 deselected in 0.1s', '2 passed, 1 deselected in 0.1s']],
])('the deselected tests of %s are %s', (_, deselected, lines) => {
  const { tests } = read(lines);
  expect([tests?.skipped, tests?.deselected]).toEqual([0, deselected]);
});

test.each([
  ['subtests of unittest', [2, 4], ['..ssss', 'Ran 3 tests in 0.1s', 'OK (skipped=4)']],
  ['those with `-v`', [1, 2], ['test_a (A.test_a) ... ok', 'Ran 2 tests in 0.1s', 'OK (skipped=2)']],
  ['a test that prints dots', [1, 1], ['.....', 's', 'Ran 2 tests in 0.1s', 'OK (skipped=1)']],
  [
    'a suite of Node beside a test to do',
    [1, 2],
    ['﹣ gpu (1ms) # SKIP', 'ℹ tests 2', 'ℹ pass 1', 'ℹ skipped 0', 'ℹ todo 1'],
  ],
  ['a table of `go test -v`', [0, 2], ['--- PASS: TestA (0s)', '    --- SKIP: TestA/a/b (0s)', 'ok  \tshop\t0.1s']],
  [
    'a table with a passed case',
    [2, 1],
    ['--- PASS: TestA (0s)', '  --- SKIP: TestA/a (0s)', '  --- PASS: TestA/b (0s)', 'ok shop 0.1s'],
  ],
])('the passed and skipped tests of %s are %j', (_, counts, lines) => {
  const { tests } = read(lines);
  expect([tests?.passed, tests?.skipped]).toEqual(counts);
});

test("unittest's summary is no failure, although its numbers change", () => {
  expect(read(['FAIL: test_a (A.test_a)', 'FAILED (failures=1, skipped=1)']).summary.failureLines.size).toBe(1);
});

test('a test that Node has cancelled fails the run, whatever the exit code', () => {
  expect(read(['ℹ pass 2', 'ℹ fail 0', 'ℹ cancelled 1']).endsInFailure).toBe(true);
  expect(read(['ℹ pass 2', 'ℹ fail 0', 'ℹ cancelled 0']).endsInFailure).toBe(false);
});

test.each([
  ['ctest', ctest, ['fails', 'aborts', 'crashes', 'hangs', 'lost']],
  ['cargo-nextest', nextest, ['fails', 'crashes', 'hangs']],
  [
    'pytest',
    ['SUBFAILED[size] (n=2) test_a.py::test_sizes - assert 2 == 1', 'SUBFAILED(n=3) test_a.py::A::test_units - no'],
    ['test_a.py::test_sizes', 'test_a.py::A::test_units'],
  ],
  ['TAP', ['not ok 1 - later # TODO', 'not ok 2 - fails'], ['fails']],
])('the failed tests of %s have names', (_, lines, names) => {
  expect(listTestNames([...read(lines).summary.failureLines.values()].flat())).toEqual(names);
});

test("Gradle's counts come from the reports that the command has written", () => {
  const write = (module: string, counts: string, atSeconds: number): void => {
    const path = join(folder.path, module, 'build/test-results/test/TEST-ATest.xml');
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, `<?xml version="1.0"?>\n<testsuite name="a > b" ${counts} errors="0" time="1.1">\n`);
    utimesSync(path, atSeconds, atSeconds);
  };
  write('', 'tests="6" skipped="2" failures="3"', 20);
  write('libs/cart', 'tests="4" skipped="0" failures="0"', 20);
  write('earlier', 'tests="9" skipped="0" failures="0"', 5);
  expect(read(['> Task :test'], 10_000).tests).toEqual({ ecosystems: ['Gradle'], passed: 5, skipped: 2, failed: 3 });
  expect(read(['> Task :test UP-TO-DATE'], 30_000).tests).toMatchObject({ passed: null });
  expect(read(['> Task :jar'], 10_000).tests).toBeNull();
});

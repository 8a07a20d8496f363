/**
 * `recorded/` has the real output of five runners in a tiny project. In `red`, one test fails, and a passing one logs an
 * error. The other files add a passing test that logs, a failing test, and a file that does not load.
 */
import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { failureLinesOf, listErrors } from '../../../../src/project/failure-lines.ts';
import { compareSummaries } from '../../../../src/project/judge/failures.ts';
import type { CommandFailure } from '../../../../src/project/results.ts';
import { OutputReader } from '../../../../src/project/run/output/output-reader.ts';

const recorded = (name: string): readonly string[] =>
  readFileSync(new URL(`recorded/${name}.txt`, import.meta.url), 'utf8').split('\n');

function read(lines: readonly string[]): CommandFailure {
  const reader = new OutputReader(['/code/shop'], () => {});
  for (const line of lines) reader.push(line);
  const { summary, excerpt } = reader.end();
  return { summary, tail: excerpt } as CommandFailure;
}

const panic = /^thread 'cart_adds_the_tax' .*panicked at \S+ assertion `left == right` failed$/;

describe.each([
  ['vitest', /^AssertionError: expected 5 to be 6/, /honks/, /horn\.test\.js/],
  ['jest', /^expect\(received\)\.toBe\(expected\)/, /honks/, /horn\.test\.js/],
  ['pytest', /^assert 5 == 6$/, /test_honks/, /ERROR test_horn\.py/],
  ['pytest-s', /^assert 5 == 6$/, null, null],
  ['go', /^cart_test\.go:6: got 5, want 6$/, /TestHonks/, /undefined: speaker/],
  ['cargo', panic, /horn_honks/, /cannot find value `SPEAKER`/],
  ['cargo-nocapture', panic, /horn_honks/, null],
])('the output of %s', (runner, firstError, newFailure, loadError) => {
  describe.each([
    ['alone', (line: string) => [line]],
    ['between the lines of another package', (line: string) => [`@acme/shop:test: ${line}`, '@acme/ui:test: Building']],
  ])('%s', (_, print) => {
    const run = (name: string): CommandFailure => read(recorded(`${runner}-${name}`).flatMap(print));
    const compare = (name: string) => compareSummaries(run(name).summary, run('red').summary);

    it('has the error of the failed test first', () => {
      expect(listErrors(run('red'))[0]).toMatch(firstError);
      expect(listErrors(run('new-log')).join('\n')).not.toMatch(/speaker|voucher|volume|could not play/);
    });

    it('does not blame a new test that passes and logs an error', () => {
      expect(compare('new-log')).toEqual({ type: 'same' });
    });

    for (const [name, line] of [
      ['new-failure', newFailure],
      ['new-load-error', loadError],
    ] as const)
      if (line !== null)
        it(`blames a ${name} beside the old failure`, () => {
          expect(compare(name)).toEqual({
            type: 'worse',
            added: expect.arrayContaining([expect.stringMatching(line)]),
          });
        });
  });
});

it.each<[string, readonly string[]]>([
  [
    'a Go test that ends the process',
    ['=== RUN   TestA', '    a_test.go:3: error: boom', 'FAIL\tshop\t0.1s', '--- PASS: TestA (0.00s)'],
  ],
  [
    'a compiler, while a Go test passes',
    ['=== RUN   TestA', '# shop/b', 'b.go:3:1: error: boom', '--- PASS: TestA (0.00s)'],
  ],
  [
    'one of several parallel Go tests',
    ['=== CONT  TestA', '=== CONT  TestB', 'error: boom', '--- PASS: TestB (0.00s)'],
  ],
  ['a test that is cut off', ['test_a.py::test_a', 'error: boom']],
  ['a section of passes that never ends', ['==== PASSES ====', 'error: boom']],
  ['a linter after Jest', ['PASS ./a.test.js', '', 'src/a.js', '  3:1  error  boom']],
  ['a failed file of Jest', ['FAIL ./a.test.js', '  ● Console', '    error: boom']],
  [
    'another package',
    ['@acme/a:test: === RUN   TestA', '@acme/b:test: error: boom', '@acme/a:test: --- PASS: TestA (0.00s)'],
  ],
  [
    'one of two Vitest tests with one title',
    [
      'stderr | a.test.js > b > works',
      'error: boom',
      '',
      ' ❯ a.test.js (2 tests | 1 failed) 3ms',
      '   ✓ works 1ms',
      '   × works 1ms',
      '',
    ],
  ],
  ['a runner’s own report', ['=== RUN   TestA', 'not ok 1 - boom', '--- PASS: TestA (0.00s)']],
  [
    'a test with too much output to hold back',
    [
      '=== RUN   TestA',
      '    a_test.go:3: boom',
      ...Array<string>(100).fill('.'.repeat(50_000)),
      '--- PASS: TestA (0.00s)',
    ],
  ],
])('a line still counts as a failure if it may come from %s', (_, lines) => {
  expect(failureLinesOf(read(lines))).toContainEqual(expect.stringContaining('boom'));
});

it('a failure counts after more logs of passing tests than the limit of failure lines', () => {
  const passing = ['=== RUN   TestA', '    a_test.go:3: a log', '--- PASS: TestA (0.00s)'];
  const lines = [...Array<readonly string[]>(5_001).fill(passing).flat(), '--- FAIL: TestB (0.00s)'];
  expect(failureLinesOf(read(lines))).toEqual(['--- FAIL: TestB (0.00s)']);
});

it('the first error of parallel Rust tests is not the panic that a test expects', () => {
  const panicOf = (name: string) => [`thread '${name}' panicked at src/lib.rs:9:5:`, `message of ${name}`];
  const lines = [...panicOf('a'), ...panicOf('b'), 'test a - should panic ... ok', 'test b ... FAILED'];
  expect(listErrors(read(lines))).toEqual([expect.stringContaining('message of b')]);
});

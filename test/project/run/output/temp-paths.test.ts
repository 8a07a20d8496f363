import { expect, test } from 'vitest';
import { compareSummaries } from '../../../../src/project/judge/failures.ts';
import { OutputReader } from '../../../../src/project/run/output/output-reader.ts';

function summarize(path: string) {
  const reader = new OutputReader(['/code/shop'], () => {});
  reader.push(`FAILED tests/test_x.py::test_a - FileNotFoundError: '${path}'`);
  reader.push('1 failed, 4 passed in 0.1s');
  return reader.end().summary;
}

test.each([
  ['/tmp', 'same'],
  ['/code/shop/tmp', 'same'],
  ['/code/shop/data', 'worse'],
])('a failure that names another folder in %s compares as %s', (folder, comparison) => {
  expect(compareSummaries(summarize(`${folder}/run-kxqzwp/a`), summarize(`${folder}/run-mnrtuv/a`)).type).toBe(
    comparison,
  );
});

function summarizeLine(line: string) {
  const reader = new OutputReader(['/code/shop'], () => {});
  reader.push(line);
  return reader.end().summary;
}

test.each([
  ['FAILED tests/test_x.py::test_ignored[tmp/%]', 'a.log', 'keep.txt', 'worse'],
  ['FAILED tests/test_x.py::test_ignored[./tmp/%]', 'a.log', 'keep.txt', 'worse'],
  ['--- FAIL: TestIgnored/tmp/% (0.00s)', 'a.log', 'keep.txt', 'worse'],
  ["not ok 3 Error: ENOENT: open '/code/shop/tmp/%/a'", 'run-kxqzwp', 'run-mnrtuv', 'same'],
  ["not ok 3 Error: ENOENT: open '/var/tmp/%'", 'kxqzwp', 'mnrtuv', 'same'],
  ['✖ reads tmp/test-%.json', '1736051234', '1736051299', 'same'],
])('the name %s with %s, and then with %s, compares as %s', (line, before, after, comparison) => {
  const summaryOf = (part: string) => summarizeLine(line.replace('%', part));
  expect(compareSummaries(summaryOf(before), summaryOf(after)).type).toBe(comparison);
});

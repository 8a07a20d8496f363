import { expect, test } from 'vitest';
import { compareSummaries } from '../../../../src/project/judge/failures.ts';
import { OutputReader } from '../../../../src/project/run/output/output-reader.ts';

function summarize(path: string, name = 'test_a') {
  const reader = new OutputReader(['/code/shop'], () => {});
  reader.push(`FAILED tests/test_x.py::${name} - FileNotFoundError: '${path}'`);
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

test('a temporary path in the name of a test tells two tests apart', () => {
  const [before, after] = [summarize('a', 'test_ignored[tmp/a.log]'), summarize('a', 'test_ignored[tmp/keep.txt]')];
  expect(compareSummaries(before, after).type).toBe('worse');
});

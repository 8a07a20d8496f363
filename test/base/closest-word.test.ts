import { expect, test } from 'vitest';
import { findClosestWord } from '../../src/base/text/closest-word.ts';

test.each([
  ['nme', ['mdns', 'name'], 'name'],
  ['cancle', ['cancel', 'doctor'], 'cancel'],
  ['Status', ['status'], 'status'],
  ['statuses', ['status'], 'status'],
  ['bogus', ['logs', 'stop'], null],
  ['x', ['y'], null],
  ['', ['init'], null],
  ['z'.repeat(1_000_000), ['init'], null],
])('the suggestion for "%.20s" among %j is: %s', (word, words, meant) => {
  expect(findClosestWord(word, words)).toBe(meant);
});

import { expect, test } from 'vitest';
import type { CheckRow } from '../../../src/protocol/result-details.ts';
import { packCheck, unpackChecks } from '../../../src/protocol/stored/result.ts';
import { formatCheckTable } from '../../../src/view/report/check-table.ts';
import { foldChecks } from '../../../src/view/text/checks/check-text.ts';

const rows = (count: number, result: string): CheckRow[] =>
  Array.from({ length: count }, (_, index) => ({ command: `${result} ${index}`, result, reason: null }));

test('the table has the tests with their number, each job that ran, and one folded line for the rest', () => {
  const checks = [
    packCheck('a | b', 'failed'),
    packCheck('npm test', 'passed'),
    packCheck('docs', 'passed', 'action'),
    packCheck('fuzz', 'not-run', 'too-slow'),
  ];
  expect(
    formatCheckTable({ checks: unpackChecks({ checks, testCounts: [0, 212] }), omittedChecks: 2 }, false).split('\n'),
  ).toEqual([
    '| check | result |',
    '| --- | --- |',
    '| `a \\| b` | **fails** |',
    '| `npm test` | 212 tests pass |',
    '| `docs` | passes, and some steps are left to CI |',
    '',
    'Checks not run: `fuzz` (it takes too long) · 2 more.',
    '',
    '<details><summary>Details</summary>',
    '',
    '- `fuzz`: not run: it takes too long',
    "- 2 more in the task's log",
    '',
    '</details>',
  ]);
  expect(formatCheckTable({}, false)).toBe('');
});

test('a verified result folds what has passed, and shows a warning and a changed manifest', () => {
  const checks = unpackChecks({ checks: [packCheck('npm test', 'passed')], testCounts: [212] });
  const notableChanges = { dependencies: { first: 'package.json', count: 2 } };
  const text = formatCheckTable({ checks, proof: 'passes-without', notableChanges }, true);
  const [shown, folded] = text.split('<details><summary>Checks · 212 tests</summary>');
  expect(shown).toMatch(/pass on the old code too.*dependencies, in `package.json` and 1 other file/s);
  expect(folded).toContain('| `npm test` | 212 tests pass |');
});

test.each([true, false])(
  'a result has one table, also with rows inside and outside the fold (verified: %s)',
  (isVerified) => {
    const checks = unpackChecks({ checks: [packCheck('npm test', isVerified ? 'passed' : 'failed')] });
    const text = formatCheckTable({ checks, oldTests: 'pass', hasEmptyDatabase: true }, isVerified);
    expect(text).toMatch(/empty database.*<details>.*breaks no old test/s);
    expect(text.match(/\| check \| result \|/g)).toHaveLength(1);
  },
);

test('no more than ten rows show before the fold, and a failure is among them', () => {
  const { shown, folded, summary } = foldChecks([...rows(20, 'passed'), ...rows(1, 'failed'), ...rows(22, 'ci-only')]);
  expect([shown.length, shown[0]?.result, folded.length, summary]).toEqual([9, 'failed', 34, '34 more']);
});

test('tests that two commands may both have run are not added up', () => {
  const checks = [packCheck('npm test', 'passed'), packCheck('coverage', 'passed')];
  const text = formatCheckTable({ checks: unpackChecks({ checks, testCounts: [22, 22] }) }, true);
  expect(text).toContain('<summary>Checks · at least 22 tests</summary>');
});

import { expect, test } from 'vitest';
import { type CheckRow, packCheck, unpackChecks } from '../../../src/protocol/checks.ts';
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
    formatCheckTable({ checks: unpackChecks({ checks, testCounts: [0, 212] }), omittedChecks: 2 }).split('\n'),
  ).toEqual([
    '| check | result |',
    '| --- | --- |',
    '| `a \\| b` | **fails** |',
    '| `npm test` | 212 tests pass |',
    '| `docs` | passes, and some steps are left to CI |',
    '',
    '<details><summary>3 not run</summary>',
    '',
    '- `fuzz`: not run: it takes too long',
    "- 2 more in the task's log",
    '',
    '</details>',
  ]);
  expect(formatCheckTable({})).toBe('');
});

test('no more than ten rows show before the fold, and a failure is among them', () => {
  const { shown, folded, summary } = foldChecks([...rows(20, 'passed'), ...rows(1, 'failed'), ...rows(22, 'ci-only')]);
  expect([shown.length, shown[0]?.result, folded.length, summary]).toEqual([9, 'failed', 34, '34 more']);
});

import { expect, test } from 'vitest';
import { extractStepLog, maxLogLength, maxWholeLogLength } from '../../../src/forge/text/step-log.ts';

const log = `\uFEFF2026-01-02T03:04:01.1000000Z Download action repository
2026-01-02T03:04:05.1234567Z ##[group]Run npm test
2026-01-02T03:04:09.1234567Z \u001b[31mexpected 1 to be 2\u001b[0m
    at a line without a time
2026-01-02T03:04:10.5000000Z ##[error]Process completed with exit code 1.
2026-01-02T03:04:10.7000000Z Post job cleanup.
2026-01-02T03:04:11.7000000Z database system is ready
`;
const step = {
  name: 'Run npm test',
  conclusion: 'failure',
  started_at: '2026-01-02T03:04:05Z',
  completed_at: '2026-01-02T03:04:10Z',
};

test('the log of a step has neither the times nor the other steps', () => {
  expect(extractStepLog(log, step)).toBe(
    '##[group]Run npm test\nexpected 1 to be 2\n    at a line without a time\n##[error]Process completed with exit code 1.',
  );
});

test('if the step is not known, the log ends where it ends', () => {
  expect(extractStepLog(log, null)).toMatch(/^Download[\s\S]*database system is ready$/);
  expect(extractStepLog('no times here\n', { name: 'test' })).toBe('no times here');
});

test.each([
  'not ok 2 - rounds vouchers',
  '--- FAIL: TestVouchers (0.00s)',
  ' FAIL  test/cart.test.ts > rounds vouchers',
  'test rounds_vouchers ... FAILED',
  'src/cart.ts(3,1): error TS2304: Cannot find name',
  'java.lang.IllegalStateException: vouchers',
])('a long log keeps its end, and the lines around `%s`', (failure) => {
  const passing = Array.from({ length: 1_000 }, (_, index) => `ok ${index} - reports an error for item ${index}`);
  const whole = [...passing, failure, '  expected: 2', ...passing, 'exit code 1'].join('\n');
  const text = extractStepLog(whole, null);
  expect(text).toContain(`${failure}\n  expected: 2`);
  expect(text).toMatch(/^\[\d+ lines left out\.].*exit code 1$/s);
  expect(text.length).toBeLessThanOrEqual(maxLogLength);
  expect(extractStepLog(whole, null, maxWholeLogLength)).toBe(whole);
});

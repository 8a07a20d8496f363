import { expect, test } from 'vitest';
import { extractStepLog } from '../../../src/forge/text/step-log.ts';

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

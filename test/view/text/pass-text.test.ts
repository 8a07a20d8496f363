import { expect, test } from 'vitest';
import { passText } from '../../../src/view/text/checks/check-text.ts';
import { unverifiedWord } from '../../../src/view/text/task-text.ts';

test('a verified result does not say that the checks pass if one fails on both commits', () => {
  expect(passText([{ result: 'passed' }, { result: 'ci-only' }])).toBe('checks pass');
  expect(passText([{ result: 'passed' }, { result: 'fails-on-base' }])).toBe(
    'tests pass, and no other check has started to fail',
  );
});

test('"not tested" means that no tests have run', () => {
  const check = { command: 'make check', result: 'passed', reason: null };
  expect(unverifiedWord({ checks: [check] })).toBe('not tested');
  expect(unverifiedWord({ checks: [{ ...check, tests: 2 }] })).toBe('not verified');
  expect(unverifiedWord({ checks: [check], untestedFile: 'example/a.js' })).toBe('not verified');
});

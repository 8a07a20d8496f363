import { expect, test } from 'vitest';
import { passText } from '../../../src/view/text/checks/check-text.ts';

const passed = { result: 'passed', reason: null };

test('a verified result does not say that the checks pass if one fails on both commits', () => {
  expect(passText([passed, { result: 'ci-only', reason: 'secret' }])).toBe('checks pass');
  expect(passText([passed, { result: 'fails-on-base', reason: null }])).toBe(
    'tests pass, and no other check shows a new failure',
  );
});

test('a verified result names each program that a check lacks, once', () => {
  const unrun = { result: 'not-run', reason: 'missing-program' };
  const lacking = (missingProgram: string) => ({ ...unrun, missingProgram });
  expect(passText([passed, unrun])).toBe('tests pass, but another check lacks a program');
  expect(passText([passed, ...['docker', 'just', 'docker'].map(lacking)])).toBe(
    'tests pass, but other checks lack `docker` and `just`',
  );
});

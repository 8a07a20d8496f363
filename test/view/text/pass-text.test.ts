import { expect, test } from 'vitest';
import { passText } from '../../../src/view/text/checks/check-text.ts';
import { unverifiedWord } from '../../../src/view/text/task-text.ts';

const passed = { result: 'passed', reason: null };

test('a verified result does not say that the checks pass if one fails on both commits', () => {
  expect(passText([passed, { result: 'ci-only', reason: 'secret' }])).toBe('checks pass');
  expect(passText([passed, { result: 'fails-on-base', reason: null }])).toBe(
    'tests pass, and no other check has started to fail',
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

test('"not tested" means that no tests have run', () => {
  const check = { command: 'make check', result: 'passed', reason: null };
  expect(unverifiedWord({ checks: [check] })).toBe('not tested');
  expect(unverifiedWord({ checks: [{ ...check, tests: 2 }] })).toBe('not verified');
  expect(unverifiedWord({ checks: [check], untestedFile: 'example/a.js' })).toBe('not verified');
});

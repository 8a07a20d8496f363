import { expect, test } from 'vitest';
import { withVerdict } from '../../src/agents/testing/with-verdict.ts';
import { listUnjudged } from '../../src/project/judge/retest.ts';
import { createVerdict, verdictSchema } from '../../src/project/judge/verdict.ts';
import { CheckReasons } from '../../src/protocol/checks.ts';
import { resultSchema } from '../../src/protocol/stored/result.ts';
import { testProblemText } from '../../src/view/text/checks/test-problem-text.ts';

const withCause = (code: string) =>
  verdictSchema.parse({
    ...createVerdict('not-run'),
    problem: { code, subject: 'x' },
    checks: [{ name: 'npm test', folder: '', result: 'not-run', cause: { code, subject: 'x' } }],
  });

test.each(CheckReasons)('this version has words for %s', (code) => {
  expect(testProblemText({ code, subject: 'x' })).not.toContain('later version');
});

test('work moves because of a missing program, and not because of a rule of the sandbox', () => {
  expect(listUnjudged(withCause('missing-program'))).toHaveLength(1);
  expect(listUnjudged(withCause('blocked-host'))).toEqual([]);
});

test.each(['no-gpu', 'constructor'])('a saved verdict with the unknown cause %s can be published', (code) => {
  const verdict = withCause(code);
  const done = withVerdict(
    { type: 'done', result: { branch: 'b', commit: null, pullRequest: null }, costUsd: null },
    verdict,
  );
  expect(resultSchema.parse(done.type === 'done' && done.result).testProblem?.code).toBe(code);
  expect(listUnjudged(verdict)).toEqual([]);
  expect(testProblemText({ code, subject: 'x' })).toContain('later version');
});

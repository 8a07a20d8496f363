import { toTestProblem, type Verdict } from '../../project/testing/verdict.ts';
import { type AttemptResult, cannotTestCause } from '../attempt-result.ts';

/**
 * Adds the reason why the tests did not pass to an attempt's result. If the tests need an executable that this PC
 * lacks, also sets `cannotTest`, so that this PC leaves similar tasks to other PCs.
 */
export function withTestProblem(attemptResult: AttemptResult, verdict: Verdict): AttemptResult {
  const testProblem = toTestProblem(verdict);
  if (attemptResult.type !== 'done' || testProblem === null) return attemptResult;
  const annotatedResult = { ...attemptResult, result: { ...attemptResult.result, testProblem } };
  return testProblem.code === 'missing-program'
    ? { ...annotatedResult, cannotTest: cannotTestCause(testProblem.subject) }
    : annotatedResult;
}

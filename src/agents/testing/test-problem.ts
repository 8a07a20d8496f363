import { problemOf, type Verdict } from '../../project/testing/verdict.ts';
import { cannotTest, type Ending } from '../ending.ts';

/** Adds to a result why its tests did not pass. After a missing program, this PC leaves such tasks to others. */
export function withTestProblem(ending: Ending, verdict: Verdict): Ending {
  const testProblem = problemOf(verdict);
  if (ending.type !== 'done' || testProblem === null) return ending;
  const done = { ...ending, result: { ...ending.result, testProblem } };
  return testProblem.code === 'missing-program' ? { ...done, cannotTest: cannotTest(testProblem.subject) } : done;
}

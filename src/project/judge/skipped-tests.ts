/**
 * Tests that need a GPU, Docker or a key usually skip themselves. If that happens to all tests of a change, the suite passes
 * whatever the change does. So such a pass verifies nothing, although it has found no fault either.
 */
import type { CheckProblem } from '../../protocol/check-causes.ts';
import { formatWithFolder, stepIdsOf, type TestRun, usualStrategyOf } from '../pipeline.ts';
import { hasPassed, type StepResult } from '../results.ts';
import { countGain, type SuiteInput, type SuiteJudgement, skipsMore, stepsOf } from './suite.ts';
import { toProblemSubject } from './verdict.ts';

const cause = { code: 'own-tests-skipped', subject: '' } as const;

/** Whether more tests are skipped than on the base commit, and no more pass. */
export const skipsNewTests = (strategy: readonly TestRun[], input: SuiteInput): boolean =>
  countGain(strategy, input) <= 0 && skipsMore(strategy, input);

/**
 * Lists the passed steps that may run the same tests as `strategy` under other conditions, such as a job with a database. The
 * tests of another project are not among them.
 */
export function listOtherTestRuns(strategy: readonly TestRun[], { pipeline, change }: SuiteInput): readonly TestRun[] {
  const ownSuites = pipeline.suites.filter(({ borrowed }) => borrowed === undefined);
  const excludedIds = stepIdsOf([...strategy, ...ownSuites.flatMap(usualStrategyOf)]);
  const ecosystems = stepsOf(strategy, change).flatMap(({ tests }) => tests?.ecosystems ?? []);
  const isAlike = ({ id, tests }: StepResult): boolean =>
    !excludedIds.includes(id) && tests?.ecosystems.some((name) => ecosystems.includes(name)) === true;
  return Object.entries(change).flatMap(([jobId, { steps }]) =>
    steps
      .filter((step) => hasPassed(step) && isAlike(step))
      .map(({ id }) => ({ jobId, stepIds: [id], obstacle: null })),
  );
}

function skipsOwnTests(strategy: readonly TestRun[], input: SuiteInput): boolean {
  const hasRunThem = (run: TestRun): boolean => countGain([run], input) > 0 && !skipsMore([run], input);
  return skipsNewTests(strategy, input) && !listOtherTestRuns(strategy, input).some(hasRunThem);
}

/** Marks the row of a suite that has passed without the change's own tests. */
export function withSkippedOwnTests(judgement: SuiteJudgement, input: SuiteInput): SuiteJudgement {
  const [row, ...others] = judgement.rows;
  if (row === undefined || !judgement.hasPassed || !skipsOwnTests(judgement.strategy, input)) return judgement;
  return { ...judgement, rows: [{ ...row, cause }, ...others] };
}

export function findSkipProblem(suites: readonly SuiteJudgement[]): CheckProblem | undefined {
  const row = suites.flatMap(({ rows }) => rows).find((one) => one.cause?.code === cause.code);
  return row && { ...cause, subject: toProblemSubject(formatWithFolder(row.name, row.folder)) };
}

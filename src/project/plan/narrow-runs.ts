/**
 * The old tests and the proof differ from an earlier run only in the changed test files. So they run only those, if the same
 * narrow command has worked on the change. Whenever a narrow run shows nothing certain, the whole suite runs.
 */
import { stepIdsOf } from '../pipeline.ts';
import {
  failsTests,
  findStep,
  hasPassed,
  isTimeout,
  lacksInstall,
  passesAnyTest,
  type Results,
  type StepResult,
} from '../results.ts';
import { findEnded, type PlannedStrategy, type PlanState, toKey } from './state.ts';

export const hasPassedNarrowly = (step: StepResult | undefined): boolean =>
  step?.narrowRun !== undefined &&
  passesAnyTest(step.narrowRun) &&
  !failsTests(step.narrowRun) &&
  !isTimeout(step.narrowRun);

/**
 * A coverage threshold fails a narrow run on every commit. An exit code that the change's narrow run does not have, or one more
 * error, has another cause, such as an exception outside of the tests.
 */
function passesAllTests(step: StepResult, onChange: StepResult | undefined): boolean {
  if (!passesAnyTest(step) || failsTests(step)) return false;
  if (step.type !== 'failed' || onChange?.type !== 'failed') return hasPassed(step);
  const [now, usual] = [step.failure, onChange.failure];
  return now.exitCode === usual.exitCode && now.summary.errors.length <= usual.summary.errors.length;
}

/** The whole suite would time out too, and would lack the same install. */
function isConclusive(narrowIds: readonly string[], results: Results, { change }: PlanState): boolean {
  const steps = narrowIds.map((id) => findStep(results, id));
  return (
    steps.some((step) => step && failsTests(step)) ||
    steps.every(
      (step) =>
        step && (isTimeout(step) || lacksInstall(step) || passesAllTests(step, findStep(change, step.id)?.narrowRun)),
    )
  );
}

/** Returns the run that is due or has decided: the narrow one, or `whole`. Null while the change's own run must still tell. */
export function chooseWidth(whole: PlannedStrategy, state: PlanState): PlannedStrategy | null {
  const ids = stepIdsOf(whole.strategy).filter((id) => state.narrowableIds.includes(id));
  if (ids.some((id) => !findStep(state.change, id))) return null;
  const narrowIds = ids.filter((id) => hasPassedNarrowly(findStep(state.change, id)));
  if (narrowIds.length === 0) return whole;
  const run = { ...whole, key: toKey('narrow', whole.key, narrowIds), narrowIds };
  const results = findEnded(state, run)?.results;
  return results === undefined || isConclusive(narrowIds, results, state) ? run : whole;
}

/** Adds the counts of the files that have not run, as the change's run has them. */
function widen(step: StepResult, onChange: StepResult | undefined): StepResult {
  const [whole, narrow] = [onChange?.tests, onChange?.narrowRun?.tests];
  if (!whole || !narrow || isTimeout(step) || lacksInstall(step)) return step;
  const add = (key: 'passed' | 'skipped'): number => (step.tests?.[key] ?? 0) + (whole[key] ?? 0) - (narrow[key] ?? 0);
  const widened = { ...step, tests: { ...whole, ...step.tests, passed: add('passed'), skipped: add('skipped') } };
  return passesAllTests(step, onChange?.narrowRun) ? { ...widened, type: 'passed' } : widened;
}

/** Returns the results of a run as the whole suite would have them. Undefined until it has ended. */
export function findWholeResults(run: PlannedStrategy, state: PlanState): Results | undefined {
  const results = findEnded(state, run)?.results;
  const toWhole = (step: StepResult) =>
    run.narrowIds?.includes(step.id) ? widen(step, findStep(state.change, step.id)) : step;
  return (
    results &&
    Object.fromEntries(Object.entries(results).map(([id, job]) => [id, { ...job, steps: job.steps.map(toWhole) }]))
  );
}

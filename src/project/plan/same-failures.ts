/** Spares runs of a suite whose failures are known already. A repository with an old failure would have them in every task. */
import { compareFailures } from '../judge/failures.ts';
import { findStep, listSteps, type Results, type StepResult } from '../results.ts';
import { areEqual, compareSteps } from '../tally.ts';
import type { PlanInput } from './state.ts';

const hasFailuresOf = (step: StepResult, other: StepResult | undefined): boolean =>
  step.type === 'failed' && other?.type === 'failed' && compareFailures(step, other).type === 'same';

/** Whether the step's failures have also shown in a run that had the PC to itself, on either commit. */
export const hasFailedAlone = (step: StepResult, { history }: PlanInput): boolean =>
  history.some(
    ({ results, hasOverlapped }) => !hasOverlapped && listSteps(results).some((one) => hasFailuresOf(step, one)),
  );

/** The errors tell a test that lacks its database in one job from the same test that finds a bug in the other. */
function failAlike(a: StepResult, b: StepResult | undefined): boolean {
  if (a.type !== 'failed' || b?.type !== 'failed' || !a.tests?.failed || a.folder !== b.folder) return false;
  const [errors, otherErrors] = [a, b].map(({ failure }) => failure.summary.errors.toSorted().join('\n'));
  return errors !== '' && errors === otherErrors && areEqual(compareSteps(a, b)) && hasFailuresOf(a, b);
}

/**
 * CI often runs the project's tests with one more option. If both commands fail alike on the change, the run of one on the base
 * commit answers for both. This adds that answer, for each job in which nothing else has failed.
 */
export function withSameFailures(start: Results, change: Results): Results {
  const answers = Object.entries(change).flatMap(([jobId, job]) => {
    const [step, ...others] = job.steps.filter(({ type }) => type === 'failed');
    if (step === undefined || others.length > 0 || jobId in start) return [];
    const old = listSteps(start).find(({ id, type }) => type === 'failed' && failAlike(step, findStep(change, id)));
    return old && hasFailuresOf(step, old) ? [[jobId, { ...job, steps: [{ ...old, id: step.id }] }] as const] : [];
  });
  return { ...start, ...Object.fromEntries(answers) };
}

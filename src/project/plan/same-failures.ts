/** Spares runs of a suite whose failures are known already. A repository with an old failure would have them in every task. */

import { areEqual } from '../../protocol/tally.ts';
import { compareFailures } from '../judge/failures.ts';
import { type Pipeline, stepIdsOf } from '../pipeline.ts';
import { findStep, listSteps, type Results, type StepResult } from '../results.ts';
import { compareSteps } from '../tally.ts';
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

/** Returns the step that runs the same tests under the same conditions: a suite's own command, or its stand-in. */
function findTwinId({ suites }: Pipeline, id: string): string | undefined {
  const pairs = suites.map(({ primaryStrategy, standIn }) => (standIn ? stepIdsOf([...primaryStrategy, standIn]) : []));
  return pairs.find((ids) => ids.includes(id))?.find((other) => other !== id);
}

/**
 * CI often runs the project's tests with an option that only adds a report. If both commands fail alike on the change, the run of
 * one on the base commit answers for both. This adds that answer, for each job in which nothing else has failed.
 */
export function withSameFailures({ pipeline, start, baseEndings }: PlanInput, change: Results): Results {
  const answers = Object.entries(change).flatMap(([jobId, job]) => {
    const [step, ...others] = job.steps.filter(({ type }) => type === 'failed');
    if (step === undefined || others.length > 0 || jobId in start) return [];
    const twinId = findTwinId(pipeline, step.id);
    const hasPassedOnBase = (baseEndings[step.id] ?? 'failed') !== 'failed';
    if (twinId === undefined || hasPassedOnBase || !failAlike(step, findStep(change, twinId))) return [];
    const old = findStep(start, twinId);
    return old && hasFailuresOf(step, old) ? [[jobId, { ...job, steps: [{ ...old, id: step.id }] }] as const] : [];
  });
  return { ...start, ...Object.fromEntries(answers) };
}

/**
 * A step that the allowance cuts off has no result, but it may have named a failed test by then. That test counts if it
 * fails again in a retry, and not on the base commit.
 */

import { listFailedTestKeys } from '../failure-lines.ts';
import type { Job, Step } from '../pipeline.ts';
import { type FailedStep, findStep, isTimeout, type StepResult } from '../results.ts';
import { listEnded, type PlanInput } from './state.ts';

export interface CutOffFailure {
  /** It has only the failure lines that may still count. */
  readonly step: FailedStep;
  readonly stage: 'needs-retry' | 'needs-base' | 'confirmed';
}

const keysOf = (step: StepResult | undefined): readonly string[] =>
  step?.type === 'failed' ? listFailedTestKeys(step.failure) : [];

export const listCutOffFailures = (job: Job, input: PlanInput): readonly CutOffFailure[] =>
  job.steps.flatMap((step) => (step.mayFail ? [] : (findCutOffFailure(job, step, input) ?? [])));

/** Whether any run of the job on the change was cut off after a failed test, even if its retry has finished. */
export const hadCutOffFailure = (job: Job, input: PlanInput): boolean =>
  job.steps.some((step) => listEndings(job, step, input).some((one) => one.isCutOff && keysOf(one.step).length > 0));

const listEndings = (job: Job, { id }: Step, input: PlanInput) =>
  listEnded(input, job, 'check', 'retry').flatMap(({ run, results }) => {
    const step = findStep(results, id);
    if (step === undefined) return [];
    const isCutOff = isTimeout(step) && results[job.id]?.cause !== null && !run.testIds.includes(id);
    return [{ step, isCutOff, isRetry: run.type === 'retry' }];
  });

function findCutOffFailure(job: Job, planned: Step, input: PlanInput): CutOffFailure | null {
  const endings = listEndings(job, planned, input);
  const firstIndex = endings.findIndex(({ step }) => keysOf(step).length > 0);
  const first = endings[firstIndex]?.step;
  if (first?.type !== 'failed' || !endings.every(({ isCutOff }) => isCutOff)) return null;

  const retry = endings.slice(firstIndex + 1).find(({ isRetry }) => isRetry)?.step;
  const before = findStep(input.start, planned.id);
  const [repeatedKeys, oldKeys] = [new Set(keysOf(retry ?? first)), new Set(keysOf(before))];
  const lines = [...first.failure.summary.failureLines].filter(([key]) => repeatedKeys.has(key) && !oldKeys.has(key));
  if (lines.length === 0) return null;

  const failure = {
    ...first.failure,
    exitDescription: `reported a failed test, and ${first.failure.exitDescription}`,
    summary: { ...first.failure.summary, failureLines: new Map(lines), failedTestKeys: lines.map(([key]) => key) },
  };
  const step = { ...first, failure };
  if (retry === undefined) return { step, stage: 'needs-retry' };
  // A baseline run has had only one allowance, and may have been cut off before that test.
  const wasCompared = listEnded(input, job, 'compare').some(({ results }) => findStep(results, planned.id));
  return { step, stage: wasCompared || (before && !isTimeout(before)) ? 'confirmed' : 'needs-base' };
}

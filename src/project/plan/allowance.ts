/**
 * The time for steps that do not decide, such as linters. Each job gets one allowance, and no further job starts once all
 * together have used one.
 */

import type { CheckCause } from '../../protocol/check-causes.ts';
import { hasOwnTime, type Job, jobsOf, type Pipeline, usualStrategyOf } from '../pipeline.ts';
import { isTimeout, type JobResult } from '../results.ts';
import { listCutOffFailures } from './cut-off.ts';
import { type BaseFacts, type KnownJob, listEnded, type PlanInput } from './state.ts';

export const tooSlow: CheckCause = { code: 'too-slow', subject: '' };
const leftToCiMs = 24 * 60 * 60_000;

/** A job that takes this many times as long as usual hangs, and the change may be the reason. */
export const hangFactor = 12;
const assumedDurationMs = 60_000;

export const allowanceMsFor = (testsMs: number): number => Math.max(testsMs, 2 * 60_000);

const sumMs = ({ history }: PlanInput, key: 'testsMs' | 'restMs'): number =>
  history.filter(({ run }) => run.type === 'check').reduce((sum, ended) => sum + (ended[key] ?? 0), 0);

export const allowanceMsOf = (input: PlanInput): number => allowanceMsFor(sumMs(input, 'testsMs'));

export const hasTimeFor = (job: Job, input: PlanInput): boolean =>
  job.steps.some(hasOwnTime) || sumMs(input, 'restMs') < allowanceMsOf(input);

/** A job that has ever finished here may only have met a busy PC, so it keeps its turn. */
export function isKnownTooSlow(job: Job, { knownJobs, nowMs }: BaseFacts): boolean {
  const { durationMs, cutOffAtMs = -Infinity } = knownJobs[job.id] ?? {};
  return durationMs === undefined && Math.abs(nowMs - cutOffAtMs) < leftToCiMs && !job.steps.some(hasOwnTime);
}

export function hangs(job: Job, { steps }: JobResult, restMs: number | null, input: PlanInput): boolean {
  const timed = listEnded(input, job, 'time').find(({ results }) => results[job.id]?.cause === null);
  const usualMs = input.knownJobs[job.id]?.durationMs ?? timed?.restMs;
  return steps.some(isTimeout) && hangFactor * (usualMs || Infinity) < (restMs ?? 0);
}

/** The tests, then the other checks, then the jobs that only repeat the tests. In each group the quickest comes first. */
export function orderJobs(pipeline: Pipeline, { knownJobs }: BaseFacts): readonly Job[] {
  const testJobs = jobsOf(pipeline, pipeline.suites.flatMap(usualStrategyOf));
  const durationOf = ({ id }: Job): number =>
    knownJobs[id]?.cutOffAtMs === undefined ? (knownJobs[id]?.durationMs ?? assumedDurationMs) : Number.MAX_VALUE;
  const groupOf = ({ purpose }: Job): number => Number(purpose === 'tests');
  const others = pipeline.jobs
    .filter((job) => !testJobs.includes(job))
    .toSorted((a, b) => groupOf(a) - groupOf(b) || durationOf(a) - durationOf(b));
  return [...testJobs, ...others].filter(({ steps }) => steps.length > 0);
}

/**
 * Returns what the PC should remember of a job's time on the change. One change may hang a quick job, so the job counts as
 * too slow only if it is cut off on the base commit too, or in a second task. `taskId` is null for work on a pull request,
 * whose change an earlier task may have tested.
 */
export function learnDuration(job: Job, input: PlanInput, taskId: string | null): KnownJob | null {
  const last = listEnded(input, job, 'check').at(-1);
  const result = last?.results[job.id];
  if (last === undefined || result === undefined || last.restMs === null) return null;
  if (result.cause === null) return { durationMs: last.restMs, cutOffAtMs: undefined, cutOffInTask: undefined };
  const hasFinishedRetry = listEnded(input, job, 'retry').some(
    ({ results, restMs }) => restMs !== null && results[job.id]?.cause === null,
  );
  if (hasFinishedRetry) return null;
  // The job must also run on the agent's repair.
  if (listCutOffFailures(job, input).some(({ stage }) => stage === 'confirmed')) return null;
  const hadWholeAllowance = last.run.restMs >= allowanceMsOf(input);
  if (!hadWholeAllowance || hangs(job, result, last.restMs, input)) return null;
  if (input.start[job.id]?.steps.some(isTimeout)) return { cutOffAtMs: input.nowMs };
  if (taskId === null) return null;
  const firstTaskId = input.knownJobs[job.id]?.cutOffInTask ?? taskId;
  return firstTaskId === taskId ? { cutOffInTask: taskId } : { cutOffAtMs: input.nowMs };
}

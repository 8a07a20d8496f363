/** Runs jobs on the starting commit: to count the tests, to learn which jobs fit and work here, and to fill caches. */
import { type JudgeInput, judge } from '../judge/judge.ts';
import { findNeededRuns } from '../judge/suite.ts';
import type { Verdict } from '../judge/verdict.ts';
import { isBrowserStep, type Job, type Pipeline, stepIdsOf, usualWayOf } from '../pipeline.ts';
import { isTimeout } from '../results.ts';
import type { Target } from './job.ts';
import type { Deadline } from './shell/shell.ts';
import type { StartingCommit } from './starting-commit.ts';
import { allowanceMsFor, quickestFirst } from './verify.ts';

/** The first run of a job is cold, and has low priority. It may take this many times the allowance, and all jobs twice that. */
const coldFactor = 3;

/** A harmless change behaves like the starting commit, so the results are compared with themselves. */
const toJudgeInput = (pipeline: Pipeline, { results }: StartingCommit): JudgeInput => ({
  pipeline,
  change: results,
  start: results,
  counts: {},
  deletesTestFiles: false,
  addedTestFiles: [],
  deletedTestFiles: [],
  changedPaths: [],
  startTools: pipeline.tools,
  failedSuiteIds: [],
});

/** With `forVerdict`, also the jobs that have failed before: a verdict will want to compare them. */
export function listUnknownJobs(pipeline: Pipeline, start: StartingCommit, forVerdict: boolean): readonly Job[] {
  const testIds = stepIdsOf(pipeline.suites.flatMap((suite) => start.recallWay(pipeline, suite) ?? usualWayOf(suite)));
  const counts = start.countsFor(pipeline);
  return quickestFirst(pipeline, start).filter((job) => {
    const { isGreen, whyUnable } = start.recall(job);
    const decides = pipeline.suites.some((suite) => usualWayOf(suite).some(({ jobId }) => jobId === job.id));
    if (job.id in start.results || (whyUnable && !decides)) return false;
    if (isGreen === false) return forVerdict;
    return !isGreen || job.steps.some(({ id, role }) => role === 'test' && testIds.includes(id) && !(id in counts));
  });
}

/** Called when a job's turn has come. The first has the number 1. */
export type JobListener = (job: Job, number: number, count: number) => void;

export async function rehearse(
  target: Target,
  start: StartingCommit,
  jobs: readonly Job[],
  deadline: Deadline,
  onJob?: JobListener,
) {
  const { pipeline } = target;
  let [testsMs, usedMs] = [0, 0];
  for (const [index, job] of jobs.entries()) {
    onJob?.(job, index + 1, jobs.length);
    const input = toJudgeInput(pipeline, start);
    const testIds = stepIdsOf(pipeline.suites.flatMap((suite) => findNeededRuns(suite, input)));
    const limitMs = coldFactor * allowanceMsFor(testsMs);
    const restMs = usedMs < 2 * limitMs || job.steps.some(isBrowserStep) ? limitMs : 0;
    if (restMs === 0 && !job.steps.some(({ id }) => testIds.includes(id))) {
      start.results[job.id] = {
        tools: [],
        services: [],
        variables: [],
        steps: [],
        cause: { code: 'too-slow', subject: '' },
      };
      continue;
    }
    const run = await start.run(target, job, { testIds, restMs, deadline, isRehearsal: true });
    [testsMs, usedMs] = [testsMs + run.testsMs, usedMs + (run.restMs ?? 0)];
    const { steps, cause } = run.result;
    const isGreen = steps.every((step) => step.type !== 'failed' || (cause !== null && isTimeout(step)));
    const wasCold = cause === null && start.recall(job).durationMs === undefined;
    start.remember(job, { isGreen, durationMs: (run.restMs ?? 0) / (wasCold ? coldFactor : 1) });
  }
}

/** Returns the verdict of a harmless change, and why a change to some other source file would not be verified. */
export async function predict(target: Target, start: StartingCommit, deadline: Deadline, onJob?: JobListener) {
  const { pipeline } = target;
  await rehearse(target, start, quickestFirst(pipeline, start), deadline, onJob);
  const input = toJudgeInput(pipeline, start);
  const verdict: Verdict = judge({ ...input, pipeline: { ...pipeline, sources: [] } });
  return { verdict, input, gap: verdict.type === 'passed' ? judge(input).reason : null };
}

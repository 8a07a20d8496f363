/** What one job still needs: its run on the change, the comparison with the base commit, and a retry. */
import { listFailedDownloads } from '../judge/browsers.ts';
import { compareSummaries, withoutRandomNumbers } from '../judge/failures.ts';
import { commandNotFoundCode, findFailedService, isBlamed, isFailedDownload } from '../judge/step.ts';
import { chooseStrategy, findNeededRuns, type SuiteInput } from '../judge/suite.ts';
import { dependencyJobsOf, hasOwnTime, type Job, type Step, stepIdsOf, stepsThrough } from '../pipeline.ts';
import {
  blockedHostsOf,
  findStep,
  isOutage,
  isTimeout,
  type JobResult,
  lacksInstall,
  type Results,
  type StepResult,
} from '../results.ts';
import { allowanceMsOf, hangFactor, hangs, hasTimeFor, isKnownTooSlow, tooSlow } from './allowance.ts';
import { type CutOffFailure, hadCutOffFailure, listCutOffFailures } from './cut-off.ts';
import { isLintOrBuild, keepCommands, mergeResults, narrowJob, toRunnableIds, withoutTests } from './job-parts.ts';
import { hasFailedAlone } from './same-failures.ts';
import { findEnded, listEnded, type PlanInput, type PlannedJob, type PlanState, toKey } from './state.ts';

/** The steps that decide, as far as the results so far tell. */
export const listTestIds = (input: SuiteInput): readonly string[] => [
  ...stepIdsOf(input.pipeline.suites.flatMap((suite) => findNeededRuns(suite, input))),
  ...dependencyJobsOf(input.pipeline).flatMap(({ steps }) =>
    steps.filter(({ role }) => role === 'test').map(({ id }) => id),
  ),
];

export const hasAnyStep = ({ steps }: Job, ids: readonly string[]): boolean => steps.some(({ id }) => ids.includes(id));

/** Returns the cut-off steps at this stage, except those that hang and so have a result. */
const listCutOffSteps = (job: Job, stage: CutOffFailure['stage'], result: JobResult | undefined, input: PlanInput) =>
  listCutOffFailures(job, input)
    .filter((one) => one.stage === stage && !result?.steps.some(({ id }) => id === one.step.id))
    .map(({ step }) => step);

/** A retry whose install has failed shows no flaky step, and so must not replace the first failure. */
const isRetryWithoutInstall = ({ failedIds = [] }: PlannedJob, { steps }: JobResult): boolean =>
  steps.some((step) => failedIds.includes(step.id) && lacksInstall(step));

/**
 * A linter or a build that loses an error without the tests may be flaky, but it may also stumble over a file that they
 * write. Only a retry with the tests tells which, and "verified" depends on it.
 */
function needsTests({ job, skipsTests, failedIds = [] }: PlannedJob, results: Results, input: PlanInput): boolean {
  const failsAlike = (id: string): boolean => {
    const retried = findStep(results, id);
    if (retried?.type !== 'failed') return false;
    return listEnded(input, job, 'check')
      .map((check) => findStep(check.results, id))
      .every(
        (first) =>
          first?.type !== 'failed' || compareSummaries(first.failure.summary, retried.failure.summary).type === 'same',
      );
  };
  return skipsTests === true && !failedIds.every(failsAlike);
}

const mayDependOnTests = (job: Job, input: PlanInput): boolean =>
  listEnded(input, job, 'retry').some(({ run, results }) => needsTests(run, results, input));

/**
 * Adds up the runs of a job on the change. A step that the allowance has cut off has no result, unless it hangs or the
 * change fails one of its tests.
 */
export function collectResult(job: Job, input: PlanInput): JobResult | undefined {
  let collected: JobResult | undefined;
  for (const { run, results, restMs } of listEnded(input, job, 'check', 'retry')) {
    const result = results[job.id];
    if (result === undefined || isRetryWithoutInstall(run, result) || needsTests(run, results, input)) continue;
    const isCutOff = result.cause !== null && !hangs(job, result, restMs, input);
    const steps = result.steps
      .filter((step) => !(isCutOff && isTimeout(step)) || run.testIds.includes(step.id))
      .map((step) =>
        withoutRandomNumbers(
          step,
          collected?.steps.find(({ id }) => id === step.id),
        ),
      );
    const lacksRest = run.restMs === 0 && stepsThrough(run.part, run.testIds).length < run.part.steps.length;
    collected = mergeResults(collected, { ...result, steps, cause: lacksRest ? tooSlow : result.cause });
  }
  const failed = listCutOffSteps(job, 'confirmed', collected, input);
  return collected && { ...collected, steps: [...collected.steps, ...failed] };
}

/** All jobs run on the change before a failure is looked into. */
export function planJobs(jobs: readonly Job[], state: PlanState): readonly PlannedJob[] {
  const testIds = listTestIds(state);
  const runs = jobs.flatMap(
    (job) =>
      [planCheck, planComparison, planRetry, planTiming]
        .map((plan) => plan(job, testIds, state))
        .find((run) => run !== null && !findEnded(state, run)) ?? [],
  );
  return runs.toSorted((a, b) => Number(a.type !== 'check') - Number(b.type !== 'check'));
}

function planCheck(job: Job, testIds: readonly string[], state: PlanState): PlannedJob | null {
  const { change, knownJobs } = state;
  const isOpen = (id: string): boolean => !findStep(change, id);
  const openTestIds = testIds.filter((id) => isOpen(id) && hasAnyStep(job, [id]));
  const restMs = isKnownTooSlow(job, state) ? 0 : allowanceMsOf(state);
  const last = listEnded(state, job, 'check').at(-1);
  const isDue = last
    ? canGetFurther(last.run, { testIds, restMs }, state)
    : restMs > 0 && !knownJobs[job.id]?.whyUnable && hasTimeFor(job, state);
  if (openTestIds.length === 0 && !isDue) return null;
  const key = toKey('check', job.id, openTestIds, last === undefined);
  // After failed tests CI runs nothing, so what they write cannot matter.
  const part = withoutTests(keepCommands(job, isOpen), (id) => findStep(change, id)?.type !== 'failed');
  return { type: 'check', key, job, part, testIds, restMs };
}

/** Whether a job that does not decide has ended early, for a reason that no longer holds. */
function canGetFurther(last: PlannedJob, now: Pick<PlannedJob, 'testIds' | 'restMs'>, { change }: PlanState): boolean {
  const { job } = last;
  if (hasAnyStep(job, now.testIds)) return false;
  // It has started beside the tests, before their time was known.
  if (change[job.id]?.cause) return last.restMs < now.restMs;
  // Its tests have failed while they stood in for the own command, and so its later checks have not run.
  return job.steps.some(({ id }) => !findStep(change, id));
}

/** Whether the base commit could excuse how a step has ended. */
export function needsComparison(step: StepResult, mustPass: boolean): boolean {
  if (step.type !== 'failed') return !['passed', 'skipped'].includes(step.type) && !(mustPass && step.role === 'test');
  const { obstacle, exitCode, exceededLimit } = step.failure;
  // A registry that is out of order is never the change's fault.
  if (lacksInstall(step) && isFailedDownload(step) && isOutage(step.failure)) return false;
  const mayBeFaultOfPc = obstacle !== null || exitCode === commandNotFoundCode || exceededLimit !== undefined;
  return !(mustPass && step.role === 'test') || mayBeFaultOfPc;
}

function planComparison(changedJob: Job, testIds: readonly string[], state: PlanState): PlannedJob | null {
  const { basePipeline, change, start, counts, baseEndings, mustPass } = state;
  const job = basePipeline.jobs.find(({ id }) => id === changedJob.id);
  const result = change[changedJob.id];
  if (job === undefined || result === undefined) return null;
  // The base commit must show whether the tests need a service that has failed, or a host that the sandbox has blocked.
  const isKnownToPass = (id: string): boolean => {
    const step = findStep(change, id);
    if (baseEndings[id] !== 'just-passed' || step?.type !== 'failed' || findFailedService(result)) return false;
    // Tests may have passed there after a failed build.
    if (result.steps.some(({ builtForId }) => builtForId === id) && !state.knownJobs[job.id]?.isGreen) return false;
    return blockedHostsOf(step).length === 0 || isBlamed(step, state);
  };
  const failed = result.steps.filter((step) => needsComparison(step, mustPass));
  // If a step fails only after the tests, the base commit must show whether it does so there too.
  const keepsTests = mayDependOnTests(job, state);
  const hasRetriedWithTests = keepsTests && !listEnded(state, job, 'retry').at(-1)?.run.skipsTests;
  const isOutdated = hasRetriedWithTests && listEnded(state, job, 'compare').every(({ run }) => run.skipsTests);
  const unknownIds = [
    ...toRunnableIds(failed).filter((id) => (isOutdated || !findStep(start, id)) && !isKnownToPass(id)),
    ...listCutOffSteps(changedJob, 'needs-base', result, state).map(({ id }) => id),
  ];
  // A setup that works has no result of its own.
  if (unknownIds.length === 0 || (job.id in start && !hasAnyStep(job, unknownIds))) return null;
  // Tests that are not counted yet must run anyway, and here they share the working copy.
  const lacksCount = (id: string): boolean => testIds.includes(id) && !(id in counts) && !findStep(start, id);
  const whole = narrowJob(job, unknownIds);
  const part = withoutTests(whole, (id) => keepsTests || unknownIds.includes(id) || lacksCount(id));
  return {
    type: 'compare',
    key: toKey('compare', job.id, listEnded(state, job, 'check', 'retry').length),
    job,
    part,
    skipsTests: part.steps.length < whole.steps.length,
    testIds: stepsThrough(job, testIds).map(({ id }) => id),
    // The base commit must reach the failed test, even if it is slower.
    restMs: allowanceMsOf(state) * (hadCutOffFailure(changedJob, state) ? 2 : 1),
  };
}

/** Retries each failed step once. Does not retry a step whose install failed or that timed out, because it would fail again. */
function planRetry(job: Job, testIds: readonly string[], state: PlanState): PlannedJob | null {
  const { change } = state;
  const replacedIds = stepIdsOf(
    state.pipeline.suites.flatMap((suite) =>
      chooseStrategy(suite, state) === suite.primaryStrategy ? [] : suite.primaryStrategy,
    ),
  );
  // Tests that compete for the cores can fail on both commits. That no longer matters once CI's own jobs have passed.
  const mayLackCores = (step: StepResult) =>
    step.tests?.failed && testIds.includes(step.id) && !replacedIds.includes(step.id) && !hasFailedAlone(step, state);
  const failed = (change[job.id]?.steps ?? [])
    .filter((step) => step.type === 'failed' && !lacksInstall(step) && !isTimeout(step))
    .filter((step) => isBlamed(step, state) || mayLackCores(step));
  const cutOff = listCutOffSteps(job, 'needs-retry', change[job.id], state);
  const failedIds = toRunnableIds([...failed, ...cutOff]);
  const retriedIds = listEnded(state, job, 'retry').flatMap(({ run, results }) =>
    needsTests(run, results, state) ? [] : (run.failedIds ?? []),
  );
  if (failedIds.every((id) => retriedIds.includes(id))) return null;
  const keepsTests = mayDependOnTests(job, state);
  return {
    type: 'retry',
    key: toKey('retry', job.id, failedIds, keepsTests),
    job,
    part: keepCommands(job, (id) => failedIds.includes(id) || !findStep(change, id)),
    testIds,
    ...(!keepsTests && narrowRetry(job, failedIds, state)),
    restMs: allowanceMsOf(state),
    failedIds,
    awaitedFailures: Object.fromEntries(
      cutOff.map(({ id, failure }) => [id, [...failure.summary.failureLines.keys()]]),
    ),
  };
}

/** The baseline run leaves out tests that do not decide. If they are cut off, a short run shows whether the change hangs. */
function planTiming(changedJob: Job, testIds: readonly string[], state: PlanState): PlannedJob | null {
  const job = state.basePipeline.jobs.find(({ id }) => id === changedJob.id);
  const last = listEnded(state, changedJob, 'check').at(-1);
  if (!job || !last?.restMs || !last.results[job.id]?.steps.some(isTimeout) || job.id in state.start) return null;
  const { durationMs, isGreen } = state.knownJobs[job.id] ?? {};
  const isUntried = durationMs === undefined && isGreen === undefined && job.steps.some(({ role }) => role === 'test');
  if (!isUntried || hasAnyStep(job, testIds) || job.steps.some(hasOwnTime)) return null;
  return { type: 'time', key: toKey('time', job.id), job, part: job, testIds, restMs: last.restMs / hangFactor };
}

/** Returns a shorter run, if only linters and builds have failed, and every step of the job has a result. */
function narrowRetry(job: Job, failedIds: readonly string[], { change }: PlanState) {
  const isDone = (step: Step) => findStep(change, step.id) && (isLintOrBuild(step) || !failedIds.includes(step.id));
  if (change[job.id]?.cause !== null || !job.steps.every(isDone)) return null;
  const endIds = job.steps.filter(({ id }) => findStep(change, id)?.type === 'failed').map(({ id }) => id);
  const whole = { ...job, steps: stepsThrough(job, [...failedIds, ...endIds]) };
  const part = withoutTests(whole, () => false);
  if (part.steps.length === job.steps.length) return null;
  // The steps before the tests keep the time that they have had.
  const testIds = part.steps.slice(-1).map(({ id }) => id);
  return { part, testIds, skipsTests: part.steps.length < whole.steps.length };
}

/** If the change lacks a browser, a setup of the base commit must show whether that lacks the same. */
export function planBrowserComparisons({ basePipeline, change, start }: PlanState): readonly PlannedJob[] {
  const known = listFailedDownloads(start).flatMap(({ missingBuilds }) => missingBuilds);
  const lacksNewBrowser = ({ id }: Job) =>
    change[id]?.browsers?.some(({ missingBuilds }) => missingBuilds.some((build) => !known.includes(build)));
  return basePipeline.jobs.filter((job) => !(job.id in start) && lacksNewBrowser(job)).map((job) => toCount(job, []));
}

export function toCount(job: Job, stepIds: readonly string[]): PlannedJob {
  const testIds = job.steps.map(({ id }) => id).filter((id) => stepIds.includes(id));
  const key = toKey('count', job.id, testIds);
  return { type: 'count', key, job, part: narrowJob(job, testIds), testIds, restMs: 0 };
}

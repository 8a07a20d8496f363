/** Runs jobs on the starting commit: to count the tests, to learn which jobs fit and work here, and to fill caches. */

import { setImmediate as nextTurn } from 'node:timers/promises';
import { messageOf } from '../../base/exit.ts';
import { ecosystems } from '../../ecosystems/table.ts';
import { awakeTime } from '../../sandbox/limits/awake-clock.ts';
import { type JudgeInput, judge } from '../judge/judge.ts';
import type { Verdict } from '../judge/verdict.ts';
import { hasOwnTime, isChecking, type Job, type Pipeline, stepIdsOf, usualStrategyOf } from '../pipeline.ts';
import { allowanceMsFor, orderJobs, tooSlow } from '../plan/allowance.ts';
import { hasAnyStep, listTestIds } from '../plan/jobs.ts';
import { createEmptyResult, isTimeout } from '../results.ts';
import type { Target } from './checkouts/target.ts';
import { createDownloader } from './downloads.ts';
import type { JobRequest, LastCall } from './job.ts';
import type { StartingCommit } from './starting-commit.ts';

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

const listStandInIds = ({ suites }: Pipeline): readonly string[] =>
  suites.flatMap(({ standIn }) => standIn?.stepIds ?? []);

/** Includes the jobs that have failed before, because a verdict will compare them. */
export function listUnknownJobs(pipeline: Pipeline, start: StartingCommit): readonly Job[] {
  const strategies = pipeline.suites.flatMap(
    (suite) => start.recallStrategy(pipeline, suite) ?? usualStrategyOf(suite),
  );
  const facts = start.factsFor(pipeline);
  const uncountedIds = [...stepIdsOf(strategies), ...listStandInIds(pipeline)].filter((id) => !(id in facts.counts));
  return orderJobs(pipeline, facts).filter((job) => {
    const { isGreen, whyUnable } = start.recall(job);
    const decides = pipeline.suites.some((suite) => usualStrategyOf(suite).some(({ jobId }) => jobId === job.id));
    if (job.id in start.results || (whyUnable && !decides)) return false;
    return !isGreen || job.steps.some(({ id, role }) => role === 'test' && uncountedIds.includes(id));
  });
}

/** Called when a job's turn has come. The first has the number 1. */
export type JobListener = (job: Job, number: number, count: number) => void;

export interface RehearsalRequest extends Pick<JobRequest, 'checkouts' | 'deadline' | 'lastCall'> {
  readonly onJob?: JobListener;
  /** Set for `peer doctor`, which reports on every job. */
  readonly runsAll?: true;
}

/**
 * Tests that do not decide need no run here if they pass on the change. Such a run would still fill some languages' caches, and
 * spare the wait for a comparison if the job has needed one before.
 */
const canWait = (job: Job, { tree }: Target, start: StartingCommit): boolean =>
  job.steps.some(({ role }) => role === 'test') &&
  start.recall(job).redStepIds === undefined &&
  !ecosystems.some(({ jobsFillCaches, sources }) => jobsFillCaches && tree.pathsMatching(sources).length > 0);

function endUnlessWanted(job: Job, signal: AbortSignal, lastCall: LastCall | undefined): AbortSignal {
  const controller = new AbortController();
  lastCall?.signal.addEventListener('abort', () => hasAnyStep(job, lastCall.wantedIds) || controller.abort());
  return AbortSignal.any([signal, controller.signal]);
}

export async function rehearse(target: Target, start: StartingCommit, jobs: readonly Job[], request: RehearsalRequest) {
  const { pipeline } = target;
  const { checkouts, lastCall, onJob, runsAll } = request;
  const downloader = createDownloader(target, checkouts);
  let [testsMs, usedMs] = [0, 0];
  for (const [index, job] of jobs.entries()) {
    if (lastCall?.signal.aborted) return;
    onJob?.(job, index + 1, jobs.length);
    const testIds = [...listTestIds(toJudgeInput(pipeline, start)), ...listStandInIds(pipeline)];
    if (!runsAll && !hasAnyStep(job, testIds) && canWait(job, target, start)) continue;
    const restMs = allowanceMsFor(testsMs);
    if (usedMs >= restMs && !hasAnyStep(job, testIds) && !job.steps.some(hasOwnTime)) {
      start.results[job.id] = createEmptyResult(tooSlow);
      continue;
    }
    const deadline = { ...request.deadline, signal: endUnlessWanted(job, request.deadline.signal, lastCall) };
    const limits = { testIds, restMs, deadline, lastCall };
    // The checks may come to wait for the tests, and an ordinary user cannot raise a priority again.
    const place = hasAnyStep(job, testIds) ? { ...target, hasLowPriority: false } : target;
    const run = await start.run(place, job, { ...limits, checkouts, downloader, keepsCaches: true });
    if (lastCall?.signal.aborted && start.results[job.id]?.cause !== null) return;
    [testsMs, usedMs] = [testsMs + run.testsMs, usedMs + (run.restMs ?? 0)];
    const { steps, cause } = run.result;
    const isGreen = steps.every((step) => step.type !== 'failed' || (cause !== null && isTimeout(step)));
    // This run is cold and shares the PC with an agent, so a lack of time says nothing about the job.
    start.remember(job, { isGreen, ...(cause === null && { durationMs: run.restMs ?? 0, cutOffAtMs: undefined }) });
  }
}

/** A verdict needs such a job only if a stand-in fails. */
const isReplaced = ({ steps }: Job, { suites }: Pipeline): boolean => {
  const ids = stepIdsOf(suites.flatMap(({ standIn, primaryStrategy }) => (standIn?.isSure ? primaryStrategy : [])));
  return steps.some(({ id }) => ids.includes(id)) && steps.filter(isChecking).every(({ id }) => ids.includes(id));
};

/** A rehearsal in the background. What it has learned stays, however it ends. */
export class Rehearsal {
  readonly start: StartingCommit;
  readonly ended: Promise<void>;
  isRunning = true;
  readonly #stop = new AbortController();
  readonly #lastCall = new AbortController();
  readonly #wantedIds: string[] = [];

  constructor(target: Target, start: StartingCommit, request: RehearsalRequest, log: (line: string) => void) {
    const signal = AbortSignal.any([request.deadline.signal, this.#stop.signal]);
    const deadline = { ...request.deadline, signal };
    const lastCall = { signal: this.#lastCall.signal, wantedIds: this.#wantedIds };
    const jobs = listUnknownJobs(target.pipeline, start).filter((job) => !isReplaced(job, target.pipeline));
    const run = async (): Promise<void> => {
      if (jobs.length === 0) return;
      // The attempt first prepares the working copy that the checks will use. The rehearsal uses the same one.
      await nextTurn();
      log('has started');
      await rehearse(target, start, jobs, { ...request, deadline, lastCall });
      log(signal.aborted ? 'was stopped' : 'has ended');
    };
    this.start = start;
    this.ended = run()
      .catch((error: unknown) =>
        log(signal.aborted || lastCall.signal.aborted ? 'was stopped' : `has failed: ${messageOf(error)}`),
      )
      .then(() => {
        this.isRunning = false;
      });
  }

  /** Lets the running job go on to these tests, and starts nothing else. Only the steps that pass are kept. */
  finishTests(wantedIds: readonly string[]): void {
    this.#wantedIds.push(...wantedIds);
    this.#lastCall.abort();
  }

  stopAfter(delayMs: number): void {
    awakeTime.after(delayMs, () => this.#stop.abort());
  }

  stop(): Promise<void> {
    this.#stop.abort();
    return this.ended;
  }
}

/** Returns the verdict of a harmless change, and why a change to some other source file would not be verified. */
export async function predict(target: Target, start: StartingCommit, request: RehearsalRequest) {
  const { pipeline } = target;
  await rehearse(target, start, orderJobs(pipeline, start.factsFor(pipeline)), { ...request, runsAll: true });
  const input = toJudgeInput(pipeline, start);
  const verdict: Verdict = judge({ ...input, pipeline: { ...pipeline, sources: [] } });
  return { verdict, input, gap: verdict.type === 'passed' ? judge(input).reason : null };
}

import { posix } from 'node:path';
import { writeFreshFile } from '../../base/files/fresh-file.ts';
import { clearWayInside } from '../../base/files/inside.ts';
import { createCommand } from '../../ecosystems/ecosystem.ts';
import { awakeTime } from '../../sandbox/limits/awake-clock.ts';
import {
  hasOwnTime,
  isBuildStep,
  type Job,
  jobsOf,
  type RunnerValues,
  type Step,
  stepIdsOf,
  stepsThrough,
  type TestRun,
} from '../pipeline.ts';
import { tooSlow } from '../plan/allowance.ts';
import { lacksDownload } from '../plan/downloads.ts';
import { narrowJob, narrowToTests } from '../plan/job-parts.ts';
import type { PlannedJob } from '../plan/state.ts';
import type { NarrowSteps } from '../read/commands/narrow-steps.ts';
import {
  hasPassed,
  type InstallTimes,
  isTimeout,
  type JobResult,
  type Results,
  type StepResult,
  toSetupStep,
} from '../results.ts';
import type { Checkout } from './checkouts/checkout.ts';
import { type Checkouts, retryCold } from './checkouts/checkouts.ts';
import type { LogPlace, Target } from './checkouts/target.ts';
import type { InstallNeeds } from './setup/setup.ts';
import { runnerFolder } from './shell/runner-folders.ts';
import { type Deadline, limitDeadline, setupTimeoutMs } from './shell/shell.ts';
import { StepRunner } from './step.ts';
import { findTimeoutMs } from './time-limit.ts';

/** `commit` is where the job has failed. Returns whether the job should run again. */
export type Downloader = (jobId: string, commit: string, request: JobRequest) => Promise<boolean>;

/** Tells a baseline run that the checks have begun. From then on, a job that is stopped still returns the steps that have ended. */
export interface LastCall {
  readonly signal: AbortSignal;
  /** The tests that may still start once `signal` is aborted. */
  readonly wantedIds: readonly string[];
}

export interface JobRequest
  extends Pick<PlannedJob, 'testIds' | 'restMs' | 'awaitedFailures'>,
    Pick<InstallNeeds, 'isLastJob'>,
    Pick<LogPlace, 'label'> {
  readonly checkouts: Checkouts;
  /** Lets the trusted branch download what the job lacks. */
  readonly downloader?: Downloader | undefined;
  /** The starting commit. */
  readonly base: string;
  /** By step id, how long the steps have taken to pass on the starting commit. */
  readonly baseDurationsMs?: Readonly<Record<string, number | undefined>>;
  readonly deadline: Deadline;
  /** Whether the warm checkout keeps what the job has downloaded and compiled, if the commit is trusted. */
  readonly keepsCaches?: boolean;
  readonly lastCall?: LastCall | undefined;
  /** The job ends after one of `testIds` for which this is true. */
  readonly endsAfter?: (step: StepResult) => boolean;
  /** Once all steps have ended, each of these runs too if its step has passed. */
  readonly narrowSteps?: NarrowSteps;
  /** By path, the texts that replace the test files before those steps, which then run after a failure too. */
  readonly controlFiles?: ReadonlyMap<string, string>;
  readonly onSetUp?: () => void;
  /** An install without a lock file that is older than this runs again. */
  readonly renewedSince?: InstallTimes;
}

export interface JobRun {
  readonly result: JobResult;
  readonly testsMs: number;
  /** Null if the steps after the tests have not started. */
  readonly restMs: number | null;
  /** By step id. */
  readonly durationsMs: Readonly<Record<string, number>>;
}

/** These only say that CI runs the tests, or how to print their output. */
const unremarkableVariablePattern =
  /^(?:CI$|SHELL$|TERM$|GITHUB_|RUST_BACKTRACE$)|(?:^|_)(?:CLI)?COLORS?(?:_FORCE)?$|TELEMETRY/;

const controlFolder = posix.join(runnerFolder, 'control');

const isTimedApart = (step: Step): boolean => isBuildStep(step) || hasOwnTime(step);

export async function runJob(target: Target, job: Job, request: JobRequest): Promise<JobRun> {
  const runOnce = () => retryCold((isCold) => runInCheckout(target, job, request, isCold));
  const run = await runOnce();
  if (request.lastCall?.signal.aborted || !lacksDownload(job, run.result)) return run;
  return (await request.downloader?.(job.id, target.commit, request)) ? runOnce() : run;
}

/** Runs one step within a deadline. */
type RunStep = (step: Step, deadline: Deadline) => Promise<StepResult>;

/** A job whose checkout is ready for its steps. */
interface OpenedJob {
  readonly job: Job;
  readonly request: JobRequest;
  readonly checkout: Checkout;
  readonly runStep: RunStep;
  /** By step id, how long the steps have taken so far. */
  readonly durationsMs: Readonly<Record<string, number>>;
}

/** Goes on after a failed step, so that a broken one hides no later one. Only a change's failed tests end it early. */
async function runInCheckout(target: Target, job: Job, request: JobRequest, isCold: boolean): Promise<JobRun> {
  const { checkouts, testIds, deadline, label, base, renewedSince, isLastJob } = request;
  const setupDeadline = { ...deadline, remainingLimits: () => deadline.remainingLimits(setupTimeoutMs) };
  const needs = { ...job, renewedSince, isLastJob };
  await using opened = await checkouts.openForJob(target, needs, { isCold, label, deadline: setupDeadline });
  const { checkout } = opened;
  request.onSetUp?.();
  // Later, a server of the job could put a link in the way.
  for (const [path, text] of request.controlFiles ?? [])
    await writeFreshFile(clearWayInside(checkout.tree.clone, posix.join(controlFolder, path)), text);
  const runner = await openJob(checkout, job, target.changedPaths, { head: target.commit, base }, setupDeadline);
  const { runStep, durationsMs } = timeSteps(runner, target, job, request);
  const openedJob = { job, request, checkout, runStep, durationsMs };

  const testSteps = stepsThrough(job, testIds);
  const startedAt = awakeTime.now();
  const tests = await runTests(openedJob, testSteps);
  const testsMs = awakeTime.now() - startedAt;
  const lacksTests = request.lastCall?.signal.aborted === true && tests.length < testSteps.length;

  const haveFailed = target.commit !== base && tests.some(({ id, type }) => type === 'failed' && testIds.includes(id));
  const restSteps = haveFailed || request.restMs <= 0 ? [] : job.steps.slice(testSteps.length);
  const rest = await runRest(openedJob, restSteps, tests);

  const steps = [...checkout.failedBuilds, ...tests, ...rest.results];
  steps.push(...listSetupResults(opened, steps));
  const cause = lacksTests || rest.isOver ? tooSlow : null;
  const described = await describeJob(checkout, runner, job, testIds);
  const isDue = request.controlFiles ? await swapTestFiles(checkout, runner, deadline) : !haveFailed;
  const result = { ...described, steps: isDue ? await withNarrowRuns(steps, runner, request) : steps, cause };
  // A save would conflict with the working copy that downloads for this job, which would then start again.
  if (request.keepsCaches && !deadline.signal.aborted && !lacksDownload(job, result)) await checkout.keepCaches();
  return { result, testsMs, restMs: rest.usedMs, durationsMs };
}

async function swapTestFiles(checkout: Checkout, runner: StepRunner, deadline: Deadline): Promise<boolean> {
  await runner.restoreSources(deadline);
  const command = createCommand({ folder: '' }, 'swap the test files', `cp -R ${controlFolder}/. .`);
  return (await checkout.shell.run('prepare', command, deadline)) === null;
}

/** They come last, so that nothing they write can change a check's result. The project is built by then. */
async function withNarrowRuns(steps: readonly StepResult[], runner: StepRunner, request: JobRequest) {
  const { narrowSteps, controlFiles, deadline } = request;
  const results: StepResult[] = [];
  for (const step of steps) {
    const narrow = controlFiles || hasPassed(step) ? narrowSteps?.get(step.id) : undefined;
    results.push(narrow ? { ...step, narrowRun: await runner.run({ ...narrow, builds: [] }, deadline, false) } : step);
  }
  return results;
}

/** Gives each step its time limit, and records how long the step takes. */
function timeSteps(
  runner: StepRunner,
  { pipeline }: Target,
  job: Job,
  { baseDurationsMs, awaitedFailures }: JobRequest,
): Pick<OpenedJob, 'runStep' | 'durationsMs'> {
  const whole = pipeline.jobs.find(({ id }) => id === job.id)?.steps ?? [];
  const throughTests = whole.slice(0, whole.findLastIndex(({ role }) => role === 'test') + 1);
  const durationsMs: Record<string, number> = {};
  const runStep: RunStep = async (step, deadline) => {
    const timeoutMs = findTimeoutMs(step.timeoutMs, baseDurationsMs?.[step.id]);
    const stepDeadline = {
      ...deadline,
      remainingLimits: () => deadline.remainingLimits(timeoutMs),
      awaitedFailures: awaitedFailures?.[step.id],
    };
    const startedAt = awakeTime.now();
    const result = await runner.run(step, stepDeadline, throughTests.includes(step));
    durationsMs[step.id] = awakeTime.now() - startedAt;
    return result;
  };
  return { runStep, durationsMs };
}

/** Runs the tests, and the steps before them. After the last call, only the wanted tests still start. */
async function runTests({ job, request, runStep }: OpenedJob, steps: readonly Step[]): Promise<readonly StepResult[]> {
  const { testIds, deadline, lastCall, endsAfter } = request;
  const isWanted = (step: Step): boolean =>
    !lastCall?.signal.aborted || narrowJob(job, lastCall.wantedIds).steps.includes(step);
  const results: StepResult[] = [];
  try {
    for (const step of steps) {
      if (!isWanted(step)) continue;
      const result = await runStep(step, deadline);
      results.push(result);
      if (testIds.includes(step.id) && endsAfter?.(result)) break;
    }
  } catch (error) {
    if (!lastCall?.signal.aborted) throw error;
  }
  return results;
}

/** Runs the steps after the tests until `restMs` is used up, or the last call comes. */
async function runRest(
  { request, checkout, runStep, durationsMs }: OpenedJob,
  steps: readonly Step[],
  tests: readonly StepResult[],
): Promise<{ readonly results: readonly StepResult[]; readonly usedMs: number | null; readonly isOver: boolean }> {
  if (steps.length === 0) return { results: [], usedMs: null, isOver: false };
  const { deadline, restMs, awaitedFailures } = request;
  const lastCall = request.lastCall?.signal;
  // Every job builds from the start, which must not cost it the time for its checks.
  const buildMs = () =>
    steps.filter(isTimedApart).reduce((sum, { id }) => sum + (durationsMs[id] ?? 0), checkout.buildMs);
  const startedAt = awakeTime.now() - buildMs();
  const usedMs = (): number => awakeTime.now() - buildMs() - startedAt;
  const untilLastCall = { ...deadline, signal: AbortSignal.any([deadline.signal, ...(lastCall ? [lastCall] : [])]) };
  const limited: Deadline = {
    ...untilLastCall,
    remainingLimits: (timeoutMs) => limitDeadline(deadline, restMs - usedMs()).remainingLimits(timeoutMs),
  };
  const results: StepResult[] = [];
  const isCutOffAgain = (step: StepResult) => isTimeout(step) && awaitedFailures?.[step.id] !== undefined;
  const isOver = (): boolean =>
    lastCall?.aborted || [...tests, ...results].some(isCutOffAgain) || limited.remainingLimits().wallMs <= 1;
  const mayStart = (step: Step): boolean => !isOver() || (step.isPackageBuild === true && !lastCall?.aborted);
  try {
    for (const step of steps)
      if (mayStart(step)) results.push(await runStep(step, isTimedApart(step) ? untilLastCall : limited));
  } catch (error) {
    // The tests have ended, and their result must not be lost with a later step.
    if (!lastCall?.aborted) throw error;
  }
  return { results, isOver: isOver(), usedMs: usedMs() };
}

/** Reports an install that has rewritten files, and each failure of the setup that none of `steps` shows. */
function listSetupResults(
  { checkout, setup }: Awaited<ReturnType<Checkouts['openForJob']>>,
  steps: readonly StepResult[],
): readonly StepResult[] {
  const results: StepResult[] = [];
  const install = setup.steps.find(({ type }) => type !== 'lacks-program')?.command;
  if (install && setup.rewrittenPaths.length > 0)
    results.push({ ...toSetupStep(install), type: 'rewrote', paths: setup.rewrittenPaths });
  for (const [failure, command] of checkout.setupFailures)
    if (!steps.some((step) => 'failure' in step && step.failure === failure))
      results.push({ ...toSetupStep(command), type: 'failed', failure });
  return results;
}

/** Installs the job's projects, and starts its services. */
export async function openJob(
  checkout: Checkout,
  job: Job,
  changedPaths: readonly string[],
  commits: Pick<RunnerValues, 'head' | 'base'>,
  deadline: Deadline,
): Promise<StepRunner> {
  for (const id of job.projectIds) await checkout.ensureInstalled(id, deadline);
  await checkout.services.start(job.services, deadline.signal);
  return new StepRunner(checkout, job, changedPaths, commits, deadline);
}

export async function describeJob(checkout: Checkout, runner: StepRunner, job: Job, testIds: readonly string[]) {
  const test = job.steps.find(({ id, role }) => role === 'test' && testIds.includes(id));
  const names = test === undefined ? [] : Object.keys((await runner.shellOf(test)).variables);
  const cachedSkips = Object.values(checkout.setup.record.installs).flatMap((one) => one.skippedScripts ?? []);
  return {
    tools: checkout.toolchain.tools,
    toleratedHosts: [...checkout.shell.toleratedHosts],
    skippedScripts: [...cachedSkips, ...checkout.shell.skippedScripts],
    unlockedInstalls: checkout.setup.unlockedInstalls,
    hasEarlierInstall: checkout.setup.hasEarlierInstall,
    partialInstalls: await checkout.setup.listPartialInstalls(job.projectIds),
    browsers: checkout.browsers.provided,
    services: checkout.services.statusesOf(job.services, checkout.shell.hasServers),
    variables: names.filter((name) => !unremarkableVariablePattern.test(name)),
  };
}

/** Runs only these tests, and what comes before them. `replacements` take the places of the steps with their ids. */
export async function runStrategy(
  target: Target,
  strategy: readonly TestRun[],
  options: Pick<JobRequest, 'checkouts' | 'base' | 'deadline' | 'label' | 'endsAfter' | 'narrowSteps' | 'controlFiles'>,
  replacements: NarrowSteps = new Map(),
): Promise<Results> {
  const results: Record<string, JobResult> = {};
  const request = { ...options, testIds: stepIdsOf(strategy), restMs: 0 };
  for (const job of jobsOf(target.pipeline, strategy)) {
    const steps = narrowToTests(job, request.testIds).steps.map((step) => replacements.get(step.id) ?? step);
    const { result } = await runJob(target, { ...job, steps }, request);
    results[job.id] = result;
    if (result.steps.some((step) => request.testIds.includes(step.id) && options.endsAfter?.(step))) break;
  }
  return results;
}

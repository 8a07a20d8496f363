/**
 * Runs what the judge needs to know about a change.
 *
 * 1. The tests run first. The other jobs follow, quickest first, or run beside them where a core is idle.
 * 2. What fails also runs on the starting commit, unless those tests have passed there on this PC within the last
 *    hour, and with packages as new as the change's. If only the change fails, it runs once more, alone.
 * 3. Failing tests end it at once.
 * 4. The old tests and the proof come last.
 */

import { mayHoldTests } from '../../ecosystems/table.ts';
import { listFailedDownloads } from '../judge/browsers.ts';
import { type JudgeInput, judge } from '../judge/judge.ts';
import { judgeOldTests, noResult, requireCount, seemsWeakened } from '../judge/old-tests.ts';
import { withCheckErrors } from '../judge/retest.ts';
import { commandNotFoundCode, findFailedService, isBlamed } from '../judge/step.ts';
import { chooseWay, countBefore, countOf, findNeededRuns, hidesLostTests, skipsMore, stepsOf } from '../judge/suite.ts';
import { isChangeAtFault, type Verdict } from '../judge/verdict.ts';
import {
  isBrowserStep,
  type Job,
  jobsOf,
  type Pipeline,
  type Suite,
  stepIdsOf,
  stepsThrough,
  type TestRun,
  usualWayOf,
} from '../pipeline.ts';
import { listEditedPaths, type TestEdit } from '../read/test-edits.ts';
import { findStep, isTimeout, type JobResult, type StepResult } from '../results.ts';
import { keepCommands, mergeResults, narrowJob, runJob, runWay, type Target, toRunnableIds } from './job.ts';
import { type IdleMeter, JobQueue, type QueuedTask } from './job-queue.ts';
import { findProof, type ProofRequest } from './proof.ts';
import type { StartingCommit } from './starting-commit.ts';

export interface VerifyRequest extends ProofRequest {
  /** Returns the change without these edits. */
  readonly withoutEdits: (edits: readonly TestEdit[]) => Promise<Target>;
  /** Set if the task has its own test command, which is expected to fail before the change. */
  readonly mustPass: boolean;
  /** The suites in which an earlier commit of this attempt has failed a test. */
  readonly failedSuiteIds: Set<string>;
  /** Null if two jobs would share their ports or their database. */
  readonly idleMeter: IdleMeter | null;
  readonly onNotice: (text: string) => void;
}

/** The steps that do not decide may take as long as the tests, and at least two minutes. */
export const allowanceMsFor = (testsMs: number): number => Math.max(testsMs, 2 * 60_000);

/** The jobs of the tests come first. */
export function quickestFirst(pipeline: Pipeline, start: StartingCommit): readonly Job[] {
  const testJobs = jobsOf(pipeline, pipeline.suites.flatMap(usualWayOf));
  const durationOf = (job: Job): number => (testJobs.includes(job) ? -1 : (start.recall(job).durationMs ?? 60_000));
  return pipeline.jobs.filter(({ steps }) => steps.length > 0).toSorted((a, b) => durationOf(a) - durationOf(b));
}

export const verifyChange = (request: VerifyRequest): Promise<Verdict> => new Verification(request).run();

class Verification {
  readonly #request: VerifyRequest;
  readonly #pipeline: Pipeline;
  readonly #queue: JobQueue;
  readonly #results: Record<string, JobResult> = {};
  /** Each job on the change, and each suite on the starting commit for its count. */
  readonly #tasks = new Map<Job | Suite, QueuedTask>();
  /** The allowance at the start of each job. It grows while the tests run. */
  readonly #allowancesMs = new Map<Job, number>();
  readonly #repeatedIds = new Set<string>();
  #isSetUp = false;
  #testsMs = 0;
  #usedMs = 0;

  constructor(request: VerifyRequest) {
    this.#request = request;
    this.#pipeline = request.change.pipeline;
    const { deadline, idleMeter } = request;
    // An install leaves cores idle too. The other jobs get its result if they wait.
    const afterSetup = (isIdle: () => boolean) => () => isIdle() && this.#isSetUp;
    this.#queue = new JobQueue(deadline.signal, idleMeter && (() => afterSetup(idleMeter())));
  }

  async run(): Promise<Verdict> {
    const { edits, failedSuiteIds, deadline } = this.#request;
    await this.#runJobs().finally(() => this.#queue.stop());
    const input = this.#input;
    const verdict = {
      ...withCheckErrors(judge(input), this.#pipeline, this.#results),
      lintSettings: edits.lintSettings,
    };
    for (const suite of this.#pipeline.suites) if (this.#hasFailedTest(suite)) failedSuiteIds.add(suite.id);
    if (isChangeAtFault(verdict)) return verdict;
    // Neither decides, so an error in their views must not cost the verdict.
    const orElse =
      <T>(fallback: T) =>
      (): T => {
        deadline.signal.throwIfAborted();
        return fallback;
      };
    const way = this.#pipeline.suites.flatMap((suite) => chooseWay(suite, input));
    const paths = listEditedPaths(edits);
    const needsOldTests = this.#hadTests(way) && (paths.length > 0 || seemsWeakened(way, input));
    const oldTests = needsOldTests && { ...(await this.#runOldTests(way).catch(orElse(noResult))), paths };
    const limitMs = this.#leftMs > this.#testsMs ? this.#leftMs : 0;
    const withOldTests = { ...verdict, ...(oldTests && { oldTests }) };
    const final = edits.editsTestSettings ? requireCount(withOldTests, input) : withOldTests;
    const proof = final.type === 'passed' && (await findProof(this.#request, way, input, limitMs).catch(orElse(null)));
    return { ...final, ...(proof && { proof }) };
  }

  get #input(): JudgeInput {
    const { change, before, start, edits, failedSuiteIds } = this.#request;
    return {
      pipeline: this.#pipeline,
      change: this.#results,
      start: start.results,
      counts: start.countsFor(before.pipeline),
      deletesTestFiles: edits.deletesTestFiles,
      addedTestFiles: edits.addedTestFiles,
      deletedTestFiles: edits.deletedTestFiles,
      changedPaths: change.changedPaths,
      startTools: before.pipeline.tools,
      failedSuiteIds: [...failedSuiteIds],
    };
  }

  get #testIds(): readonly string[] {
    const input = this.#input;
    return stepIdsOf(this.#pipeline.suites.flatMap((suite) => findNeededRuns(suite, input)));
  }

  get #leftMs(): number {
    return allowanceMsFor(this.#testsMs) - this.#usedMs;
  }

  async #runJobs(): Promise<void> {
    const { suites } = this.#pipeline;
    const jobs = quickestFirst(this.#pipeline, this.#request.start);
    for (const job of jobs) this.#tasks.set(job, (signal) => this.#runOnChange(job, signal));
    for (const suite of suites) this.#tasks.set(suite, (signal) => this.#count(suite, signal));
    this.#queue.add([...this.#tasks.values()]);
    const decided = new Set<Job>();
    const listOpen = () =>
      jobs.filter((job) => !decided.has(job) && job.steps.some(({ id }) => this.#testIds.includes(id)));
    for (let open = listOpen(); open.length > 0; open = listOpen()) {
      await this.#settle(open);
      for (const job of open) decided.add(job);
      if (this.#breaksTests(open)) return this.#forgetOthers(decided);
    }
    await this.#finish(suites);
    // A count that was taken early does not know how many tests the change has, nor which way decides.
    await this.#queue.finish(suites.map((suite) => (signal) => this.#count(suite, signal)));
    await this.#settle(jobs.filter((job) => !decided.has(job)));
    await this.#queue.finish([(signal) => this.#compareBrowsers(signal)]);
  }

  /** If the change lacks a browser, a setup of the starting commit must show whether that lacks the same. */
  async #compareBrowsers(signal: AbortSignal): Promise<void> {
    const { before, start, deadline } = this.#request;
    for (const job of before.pipeline.jobs) {
      const known = listFailedDownloads(start.results).flatMap(({ missingBuilds }) => missingBuilds);
      const missing = this.#results[job.id]?.browsers?.flatMap(({ missingBuilds }) => missingBuilds) ?? [];
      if (job.id in start.results || missing.every((build) => known.includes(build))) continue;
      await start.run(before, job, { testIds: [], restMs: 0, deadline: { ...deadline, signal } }, narrowJob(job, []));
    }
  }

  #finish(keys: readonly (Job | Suite)[]): Promise<void> {
    return this.#queue.finish(keys.flatMap((key) => this.#tasks.get(key) ?? []));
  }

  /** Only settled jobs can tell. Every job would fail in the same way if the install does. */
  #breaksTests(settled: readonly Job[]): boolean {
    const [input, testIds] = [this.#input, this.#testIds];
    const decides = (step: StepResult) =>
      testIds.includes(step.id) || (step.type === 'failed' && step.failure.stage === 'install');
    return settled.some(({ id }) => this.#results[id]?.steps.some((step) => decides(step) && isBlamed(step, input)));
  }

  /** Nobody has compared the results of the jobs that ran beside the tests. */
  async #forgetOthers(decided: ReadonlySet<Job>): Promise<void> {
    await this.#queue.stop();
    for (const job of this.#pipeline.jobs) if (!decided.has(job)) delete this.#results[job.id];
  }

  /** Runs the jobs, compares what fails with the starting commit, and repeats what only the change fails. */
  async #settle(jobs: readonly Job[]): Promise<void> {
    await this.#finish(jobs);
    for (const job of jobs) {
      const [testIds, cause] = [this.#testIds, this.#results[job.id]?.cause];
      // It was left out or cut off before its tests turned out to decide, or before it was known how long it may take.
      const hasMoreTime =
        cause?.code === 'too-slow' && allowanceMsFor(this.#testsMs) > (this.#allowancesMs.get(job) ?? 0);
      const isOpen = (id: string) => testIds.includes(id) && !findStep(this.#results, id);
      if (hasMoreTime || (cause && job.steps.some(({ id }) => isOpen(id))))
        await this.#queue.finish([(signal) => this.#runOnChange(job, signal)]);
      do await this.#compare(job);
      while (await this.#repeat(job));
    }
  }

  async #runOnChange(job: Job, signal: AbortSignal, part = job): Promise<void> {
    const { change, start, deadline, idleMeter } = this.#request;
    const testIds = this.#testIds;
    const decides = job.steps.some(({ id }) => testIds.includes(id));
    this.#allowancesMs.set(job, decides ? Infinity : allowanceMsFor(this.#testsMs));
    const { durationMs: knownMs = 0, whyUnable, skipCount = 0 } = start.recall(job);
    const sharesTime = part === job && !job.steps.some(isBrowserStep);
    const isTooSlow = !testIds.includes(job.steps.at(-1)?.id ?? '') && knownMs >= this.#leftMs && sharesTime;
    const cause = (!decides && whyUnable) || (isTooSlow ? ({ code: 'too-slow', subject: '' } as const) : null);
    // The time may be that of a busy PC. So the job is rehearsed again, with exponential backoff.
    if (isTooSlow)
      start.remember(job, {
        skipCount: skipCount + 1,
        ...(Number.isInteger(Math.log2(skipCount + 1)) && { isGreen: undefined }),
      });
    if (cause !== null && !decides) {
      this.#results[job.id] = { tools: [], services: [], variables: [], steps: [], cause };
      return;
    }
    const limitMs = isTooSlow ? 0 : sharesTime ? this.#leftMs : allowanceMsFor(this.#testsMs);
    const label = idleMeter === null || decides ? undefined : job.name;
    const request = { testIds, restMs: limitMs, base: start.commit, deadline: { ...deadline, signal }, label };
    const baseDurationsMs = start.recallDurationsMs(job);
    const onSetUp = (): void => {
      this.#isSetUp = true;
    };
    const { result, testsMs, restMs } = await runJob(change, part, { ...request, baseDurationsMs, onSetUp });
    // A job that takes many times as long as usual hangs, and the change may be the reason.
    const hangs = result.steps.some(isTimeout) && knownMs > 0 && 12 * knownMs < (restMs ?? 0);
    const steps = result.steps.filter(
      (step) => result.cause === null || hangs || testIds.includes(step.id) || !isTimeout(step),
    );
    this.#results[job.id] = mergeResults(part === job ? undefined : this.#results[job.id], {
      ...result,
      steps,
      cause: cause ?? result.cause,
    });
    if (part !== job) return;
    this.#testsMs += testsMs;
    this.#usedMs += restMs ?? 0;
    // Nothing says how much longer a job takes that was cut off. Doubling finds that out in a few tasks.
    if (restMs !== null && !hangs)
      start.remember(job, result.cause ? { durationMs: 2 * restMs } : { durationMs: restMs, skipCount: 0 });
  }

  async #compare(changedJob: Job): Promise<void> {
    const { id } = changedJob;
    const { before, start, mustPass, deadline } = this.#request;
    const job = before.pipeline.jobs.find((one) => one.id === id);
    const mayFailBefore = (step: StepResult): boolean =>
      mustPass && step.role === 'test'
        ? step.type === 'failed' && (step.failure.obstacle !== null || step.failure.exitCode === commandNotFoundCode)
        : step.type !== 'passed' && step.type !== 'skipped';
    const failedIds = toRunnableIds(changedJob, (this.#results[id]?.steps ?? []).filter(mayFailBefore));
    if (failedIds.length > 0) await this.#finishRunningCounts(id);
    const result = this.#results[id];
    if (job && result?.steps.some((step) => step.type === 'failed' && failedIds.includes(step.id) && !isTimeout(step)))
      start.requirePackagesOf(id, result);
    // Without its service, the base commit must show whether the tests need that service.
    const hasPassedBefore = (stepId: string): boolean =>
      findStep(this.#results, stepId)?.type === 'failed' &&
      !findFailedService(this.#results[id]) &&
      start.hasPassedRecently(before.pipeline, stepId);
    const unknownIds = failedIds.filter((stepId) => !findStep(start.results, stepId) && !hasPassedBefore(stepId));
    // Setups that work have no result.
    const isKnown = id in start.results && !job?.steps.some((step) => unknownIds.includes(step.id));
    if (job === undefined || unknownIds.length === 0 || isKnown) return;
    const testIds = stepsThrough(job, this.#testIds).map((step) => step.id);
    const request = { testIds, restMs: allowanceMsFor(this.#testsMs) };
    const run: QueuedTask = async (signal) => {
      await start.run(before, job, { ...request, deadline: { ...deadline, signal } }, narrowJob(job, unknownIds));
    };
    await this.#queue.finish([run]);
  }

  /** A count runs the job on the starting commit too, so a comparison can use its results. */
  #finishRunningCounts(jobId: string): Promise<void> {
    const suites = this.#pipeline.suites.filter((suite) => usualWayOf(suite).some((run) => run.jobId === jobId));
    const counts = suites.flatMap((suite) => this.#tasks.get(suite) ?? []);
    return this.#queue.finish(counts.filter((count) => this.#queue.isRunning(count)));
  }

  /** Returns false if there is nothing to repeat. A failed install or a lack of time would only come back. */
  async #repeat(job: Job): Promise<boolean> {
    const { start, deadline, onNotice } = this.#request;
    const input = this.#input;
    const { steps = [] } = this.#results[job.id] ?? {};
    const blamed = steps.filter((step) => isBlamed(step, input));
    if (blamed.length > 0) start.remember(job, { whyUnable: undefined });
    // Tests that compete for the cores can fail on both commits.
    const crowdedIds = this.#queue.hasOverlapped ? this.#testIds : [];
    const failed = steps
      .filter((step) => blamed.includes(step) || (crowdedIds.includes(step.id) && step.tests?.failed))
      .filter((step) => step.type === 'failed' && step.failure.stage !== 'install' && !isTimeout(step));
    const ids = toRunnableIds(job, failed);
    if (ids.every((id) => this.#repeatedIds.has(id))) return false;
    for (const id of ids) this.#repeatedIds.add(id);
    await this.#queue.stop();
    onNotice(`${job.name} failed; running ${job.name} again, to rule out a flaky failure`);
    const isOpen = (id: string) => ids.includes(id) || !steps.some((step) => step.id === id);
    await this.#runOnChange(job, deadline.signal, keepCommands(job, isOpen));
    return true;
  }

  /** Counts the tests of the starting commit, unless memory has a count that the change reaches. */
  async #count(suite: Suite, signal: AbortSignal): Promise<void> {
    const { before, start, edits, mustPass, deadline, idleMeter } = this.#request;
    const input = this.#input;
    const way = chooseWay(suite, input);
    const steps = stepsOf(way, this.#results);
    const testIds = jobsOf(before.pipeline, way)
      .flatMap((job) => job.steps.filter(({ id }) => stepIdsOf(way).includes(id)))
      .filter(({ id, role }) => role === 'test' || findStep(this.#results, id)?.tests)
      .map(({ id }) => id);
    const mayHaveFewer =
      steps.length > 0 &&
      ((countOf(steps, 'passed') ?? 0) < (countBefore(way, input, 'passed') ?? 0) ||
        skipsMore(way, input) ||
        hidesLostTests(way, input));
    const isNeeded = mustPass
      ? edits.tests.some(({ editsOldTests }) => editsOldTests)
      : mayHaveFewer || testIds.some((id) => !(id in input.counts));
    if (
      !isNeeded ||
      testIds.every((id) => findStep(start.results, id)) ||
      steps.some(({ type }) => type === 'failed' || type === 'lacks-program')
    )
      return;
    // One view counts for all suites that share its job.
    const ids = this.#pipeline.suites
      .flatMap((one) => stepIdsOf(chooseWay(one, input)))
      .filter((id) => testIds.includes(id) || !(id in input.counts));
    const request = {
      testIds: ids,
      restMs: 0,
      deadline: { ...deadline, signal },
      label: idleMeter ? 'without the change' : undefined,
    };
    for (const job of jobsOf(before.pipeline, way)) await start.run(before, job, request, narrowJob(job, ids));
  }

  /** A test command may also run a linter. Its failure is a test's only if the runner says so, or never counts. */
  #hasFailedTest(suite: Suite): boolean {
    const input = this.#input;
    const way = chooseWay(suite, input);
    return stepsOf(way, this.#results).some(
      (step) =>
        step.type === 'failed' &&
        step.failure.stage === 'test' &&
        isBlamed(step, input) &&
        (step.tests?.failed !== undefined || !countBefore(way, input, 'passed')),
    );
  }

  #hadTests(way: readonly TestRun[]): boolean {
    const { before, start } = this.#request;
    return (
      before.tree.paths.some(mayHoldTests) ||
      stepIdsOf(way).some((id) => start.hasPassedHere(before.pipeline, [id]) || id in this.#input.counts)
    );
  }

  async #runOldTests(way: readonly TestRun[]) {
    const { edits, withoutEdits, before, start, deadline } = this.#request;
    if (edits.tests.length === 0 || way.length === 0) return noResult;
    const target = await withoutEdits(edits.tests);
    // The change may have renamed a test command, or added a project.
    const oldWay = target.pipeline.suites
      .filter(({ id }) => before.pipeline.suites.some((suite) => suite.id === id))
      .flatMap((suite) => {
        if (!this.#pipeline.suites.some(({ id }) => id === suite.id)) return usualWayOf(suite);
        const chosen = chooseWay(suite, this.#input);
        const vouching = findNeededRuns(suite, this.#input).filter((run) => suite.serviceRuns.includes(run));
        return [...chosen, ...vouching.filter((run) => chosen.every(({ jobId }) => jobId !== run.jobId))];
      });
    return judgeOldTests(oldWay, await runWay(target, oldWay, start.commit, deadline), this.#input);
  }
}

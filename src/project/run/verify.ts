/** Performs the runs that `plan/plan.ts` asks for. */

import { once } from 'node:events';
import { memoize } from '../../base/memoize.ts';
import type { IdleCoresMeter } from '../../base/systems/idle-cores.ts';
import { findInstallInputs } from '../../ecosystems/install-inputs.ts';
import { ecosystems, isTestFile, mayHoldTests } from '../../ecosystems/table.ts';
import { awakeTime } from '../../sandbox/limits/awake-clock.ts';
import { blamesChange, hasPassedChecks, type Verdict } from '../judge/verdict.ts';
import { jobsOf, withDependencyJobs } from '../pipeline.ts';
import { learnDuration } from '../plan/allowance.ts';
import { listCountedIds } from '../plan/counts.ts';
import { collectResult, hasAnyStep, needsComparison } from '../plan/jobs.ts';
import { conclude, planRuns } from '../plan/plan.ts';
import { provesChange } from '../plan/proof.ts';
import { extendBackoff, listLackingJobs, shouldReinstall } from '../plan/reinstall.ts';
import type { EndedRun, PlanInput, PlannedControl, PlannedJob, PlannedStrategy, Run } from '../plan/state.ts';
import {
  listCaseFiles,
  type NarrowSteps,
  readNarrowSteps,
  readNarrowStepsOfChange,
} from '../read/commands/narrow-steps.ts';
import type { CheckEdits, TestEdit } from '../read/test-edits.ts';
import {
  type Comparison,
  failsTests,
  hasPassed,
  isTimeout,
  type JobResult,
  lacksInstall,
  listSteps,
  type StepResult,
} from '../results.ts';
import type { Checkouts } from './checkouts/checkouts.ts';
import type { Target } from './checkouts/target.ts';
import { createDownloader } from './downloads.ts';
import { type JobRequest, runJob, runStrategy } from './job.ts';
import type { Rehearsal } from './rehearse.ts';
import { type ScheduledTask, schedule } from './scheduler.ts';
import { type Deadline, limitDeadline } from './shell/shell.ts';
import type { StartingCommit } from './starting-commit.ts';
import { withWaitNotice } from './wait-notice.ts';

const hasTestFiles = memoize((paths: readonly string[]) => paths.some(mayHoldTests));

export interface VerifyRequest extends Pick<PlanInput, 'mustPass'> {
  /** Null for work on a pull request. */
  readonly taskId: string | null;
  readonly checkouts: Checkouts;
  readonly change: Target;
  /** The base commit, with its pipeline for the same paths. */
  readonly before: Target;
  readonly start: StartingCommit;
  /** The baseline run beside the agent. If it is testing the same base commit, its pass spares a count. */
  readonly rehearsal: Rehearsal | null;
  readonly edits: CheckEdits;
  /** Returns the base commit with only these paths of the change. */
  readonly withOnlyPaths: (paths: readonly string[]) => Promise<Target>;
  /** Returns the change without these edits. */
  readonly withoutEdits: (edits: readonly TestEdit[]) => Promise<Target>;
  /** The suites in which an earlier commit of this attempt has failed a test. */
  readonly failedSuiteIds: Set<string>;
  /** Null if two jobs would share their ports or their database. */
  readonly idleMeter: (() => IdleCoresMeter) | null;
  readonly deadline: Deadline;
  readonly onNotice: (text: string) => void;
}

export async function verifyChange(request: VerifyRequest): Promise<Verdict> {
  const { checkouts, before, change, start, rehearsal, edits } = request;
  if (rehearsal?.start === start) rehearsal.finishTests(listCountedIds(change.pipeline));
  else await rehearsal?.stop();
  const oldTests = edits.tests.length === 0 ? null : await openOldTests(request).catch(() => null);
  const pipeline = withDependencyJobs(before.pipeline, change.pipeline);
  const runner = { checkouts, downloader: createDownloader(before, checkouts) };
  const narrowSteps = await readNarrowStepsOfChange(change.pipeline, change.tree, edits);
  const verify = (changes?: Partial<VerifyRequest>) =>
    new Verification({ ...request, before: { ...before, pipeline }, ...changes }, oldTests, narrowSteps, runner).run();
  const first = await verify().finally(() => rehearsal?.stop());
  if (!needsReinstall(first, start)) return first.verdict;

  request.onNotice('a program or module is missing, even without the change; installing the packages again');
  checkouts.discardEarlierInstalls();
  start.forgetRuns([...pipeline.jobs, ...change.pipeline.jobs]);
  const second = await verify({ rehearsal: null });
  const hasHelped = hasPassedChecks(second.verdict) || listLackingJobs(second.runs).length === 0;
  start.memory.reinstallBackoff = hasHelped ? undefined : extendBackoff(start.memory.reinstallBackoff, Date.now());
  return second.verdict;
}

interface Outcome {
  readonly verdict: Verdict;
  readonly runs: Pick<Comparison, 'change' | 'start'>;
}

/** Many repositories have a job of CI that lacks a program. That is worth an install only if it costs the verdict. */
const needsReinstall = ({ verdict, runs }: Outcome, { memory }: StartingCommit): boolean =>
  !hasPassedChecks(verdict) && !blamesChange(verdict) && shouldReinstall(runs, memory.reinstallBackoff, Date.now());

/** The old tests share the change's install, unless that may read a file that differs. A `setup` command may read any. */
async function openOldTests({ checkouts, change, edits, withoutEdits }: VerifyRequest): Promise<Target> {
  const target = await withoutEdits(edits.tests);
  if (typeof checkouts.settings.setup === 'string') return target;
  const inputs = await Promise.all(ecosystems.map((ecosystem) => findInstallInputs(ecosystem, change.tree)));
  const differs = edits.tests.some(({ path }) => inputs.some((isInput) => isInput(path)));
  return differs ? target : { ...target, installFrom: change.commit };
}

type Runner = Pick<JobRequest, 'checkouts' | 'downloader'>;

const isOnBase = ({ type }: Run): boolean => type === 'compare' || type === 'count' || type === 'time';
const usesInstallOfChange = (run: Run): boolean => !isOnBase(run) && run.type !== 'proof';

class Verification {
  readonly #request: VerifyRequest;
  readonly #oldTests: Target | null;
  readonly #narrowSteps: NarrowSteps;
  readonly #runner: Runner;
  readonly #history: EndedRun[] = [];
  /** By job id, its last result on the change, if the base commit could excuse a failure in it. */
  readonly #failures = new Map<string, JobResult>();
  #isInstalled = false;
  /** The runs that are under way. */
  readonly #running = new Set<{ hasOverlapped: boolean }>();

  constructor(request: VerifyRequest, oldTests: Target | null, narrowSteps: NarrowSteps, runner: Runner) {
    this.#narrowSteps = narrowSteps;
    this.#runner = runner;
    this.#request = request;
    this.#oldTests = oldTests;
  }

  async run(): Promise<Outcome> {
    const { checkouts, change, start, failedSuiteIds, idleMeter, deadline } = this.#request;
    const idleCores = idleMeter?.();
    await schedule({
      plan: () => planRuns(this.#input).map((run) => this.#toTask(run)),
      // An install leaves cores idle too. The other jobs get its result if they wait.
      hasIdleCore: idleCores ? () => idleCores() > 0.5 && this.#isInstalled : null,
      estimateCopyMs: () => checkouts.estimateCopyMs(),
      signal: deadline.signal,
    });
    const input = this.#input;
    const conclusion = conclude(input);
    const treeHash = change.tree.hash();
    for (const job of input.pipeline.jobs) {
      const [news, result] = [learnDuration(job, input, this.#request.taskId), collectResult(job, input)];
      if (news !== null) start.remember(job, news);
      if (result && hasPassedChecks(conclusion.verdict)) start.rememberCounts(job, result, treeHash);
    }
    for (const id of conclusion.failedSuiteIds) failedSuiteIds.add(id);
    return { verdict: conclusion.verdict, runs: { change: Object.fromEntries(this.#failures), start: start.results } };
  }

  get #input(): PlanInput {
    const { change, before, start, edits, mustPass, failedSuiteIds } = this.#request;
    return {
      ...start.factsFor(before.pipeline, change.pipeline),
      pipeline: change.pipeline,
      basePipeline: before.pipeline,
      oldTestsPipeline: this.#oldTests?.pipeline ?? null,
      changedPaths: change.changedPaths,
      hadTestFiles: hasTestFiles(before.tree.paths),
      edits,
      narrowableIds: [...this.#narrowSteps.keys()],
      mustPass,
      failedSuiteIds: [...failedSuiteIds],
      history: this.#history,
    };
  }

  #toTask(run: Run): ScheduledTask {
    return {
      // A comparison waits for a count of the same job, whose results may serve it.
      slot: 'job' in run ? `${isOnBase(run) ? 'base' : 'change'} ${run.job.id}` : run.type,
      isExclusive: 'job' in run ? run.type === 'retry' : run.isRetry === true,
      run: async (signal) => {
        const { rehearsal, onNotice } = this.#request;
        // The plan is asked again afterwards, and has the base commit's result by then, or asks for it once more.
        if (rehearsal?.isRunning && isOnBase(run)) {
          const ending = Promise.race([rehearsal.ended, once(signal, 'abort')]);
          await withWaitNotice('waiting for the baseline run to count the tests', onNotice, ending);
          return;
        }
        // The baseline run may have ended since the plan was made, while this run waited for an idle core.
        if (isOnBase(run) && planRuns(this.#input).every(({ key }) => key !== run.key)) return;
        await this.#perform(run, { ...this.#request.deadline, signal });
      },
    };
  }

  async #perform(run: Run, deadline: Deadline): Promise<void> {
    const load = { hasOverlapped: this.#request.rehearsal?.isRunning === true };
    this.#running.add(load);
    if (this.#running.size > 1) for (const one of this.#running) one.hasOverlapped = true;
    try {
      const ended = await ('job' in run ? this.#runJob(run, deadline) : this.#runStrategy(run, deadline));
      this.#history.push({ ...ended, ...load });
    } finally {
      this.#running.delete(load);
    }
  }

  async #runJob(run: PlannedJob, deadline: Deadline): Promise<EndedRun> {
    const { before, start, idleMeter, mustPass } = this.#request;
    const { job, part, testIds } = run;
    // A step that this short run cuts off must not excuse a later failure, so the base commit does not keep its result.
    if (run.type === 'time') {
      const request = { ...this.#runner, testIds, restMs: run.restMs, deadline, base: start.commit };
      const { result, testsMs, restMs } = await runJob(before, part, request);
      return { run, results: { [job.id]: result }, testsMs, restMs };
    }
    const label = run.type === 'count' ? this.#toLabel('without the change') : undefined;
    // After a baseline run that was cut short, each working copy would compile the dependencies again, as for
    // `go test -race`.
    const keepsCaches = idleMeter !== null && !mustPass && start.recall(job).isGreen === undefined;
    const { result, testsMs, restMs } = isOnBase(run)
      ? await start.run(
          before,
          job,
          { ...this.#runner, testIds, restMs: run.restMs, deadline, label, keepsCaches },
          part,
        )
      : await this.#runOnChange(run, deadline);
    const failure = this.#failures.get(job.id);
    if (failure && run.type !== 'compare') start.requirePackagesOf(job.id, failure);
    return { run, results: { [job.id]: result }, testsMs, restMs };
  }

  async #runOnChange({ type, job, part, testIds, restMs, awaitedFailures, failedIds }: PlannedJob, deadline: Deadline) {
    const { change, start, rehearsal, mustPass, onNotice } = this.#request;
    if (type === 'retry') {
      const names = job.steps.filter(({ id }) => failedIds?.includes(id)).map(({ name }) => name);
      onNotice(`running ${names.join(', ') || job.name} again, to rule out a flaky failure`);
      // A retry needs the whole PC.
      await rehearsal?.stop();
      start.remember(job, { whyUnable: undefined });
    }
    const startedAt = awakeTime.now();
    const run = await runJob(change, part, {
      ...this.#runner,
      testIds,
      restMs,
      awaitedFailures,
      narrowSteps: this.#narrowSteps,
      deadline,
      // The old tests are not planned until this run has shown whether they can be narrow.
      isLastJob: planRuns({ ...this.#input, narrowableIds: [] }).filter(usesInstallOfChange).length <= 1,
      base: start.commit,
      baseDurationsMs: start.recallDurationsMs(job),
      label: hasAnyStep(job, testIds) ? undefined : this.#toLabel(job.name),
      onSetUp: () => {
        this.#isInstalled = true;
      },
    });
    // It may hang, or have started with all projects of the repository. So it gets only as long as a new count would take.
    if (hasAnyStep(job, testIds)) rehearsal?.stopAfter(awakeTime.now() - startedAt);
    // Failed tests need a comparison, and no count. After any other failure, such as a linter's, the count is still due.
    const breaksTests = (step: StepResult) => testIds.includes(step.id) && !hasPassed(step) && step.type !== 'skipped';
    if (run.result.steps.some(breaksTests)) await rehearsal?.stop();
    const failed = run.result.steps.filter((step) => step.type === 'failed' && !isTimeout(step));
    if (failed.some((step) => needsComparison(step, mustPass))) this.#failures.set(job.id, run.result);
    else this.#failures.delete(job.id);
    return run;
  }

  async #findTarget(run: PlannedStrategy | PlannedControl): Promise<Target | null> {
    const { before, change, withOnlyPaths } = this.#request;
    if (run.type === 'control') return run.of === 'proof' ? change : before;
    return run.type === 'proof' ? withOnlyPaths(change.changedPaths.filter(isTestFile)) : this.#oldTests;
  }

  async #readNarrowSteps({ pipeline, tree }: Target, ids: readonly string[]): Promise<NarrowSteps> {
    const all = await readNarrowSteps(pipeline, tree, ids.length > 0 ? listCaseFiles(this.#request.edits) : []);
    return new Map([...all].filter(([id]) => ids.includes(id)));
  }

  /** Returns what runs the changed test files of `target` in another checkout with the same code. */
  async #readControl(target: Target, ids: readonly string[]) {
    const controlFiles = new Map<string, string>();
    for (const path of listCaseFiles(this.#request.edits)) {
      const text = await target.tree.read(path);
      if (text !== null) controlFiles.set(path, text);
    }
    return { controlFiles, narrowSteps: await this.#readNarrowSteps(target, ids) };
  }

  async #runStrategy(run: PlannedStrategy | PlannedControl, deadline: Deadline): Promise<EndedRun> {
    const { checkouts, before, change, start, onNotice } = this.#request;
    const { narrowIds = [] } = run;
    if (run.isRetry) onNotice('the old tests failed; running them again, to rule out a flaky failure');
    const ended = { run, results: {}, testsMs: 0, restMs: null };
    try {
      const target = await this.#findTarget(run);
      const label = this.#toLabel(run.type.replace('-', ' '));
      const request = {
        checkouts,
        base: start.commit,
        deadline: limitDeadline(deadline, run.limitMs),
        label,
        ...(run.addsControl && (await this.#readControl(run.type === 'proof' ? before : change, narrowIds))),
        ...(run.type === 'proof' && {
          endsAfter: (step: StepResult) => provesChange(step) && (!narrowIds.includes(step.id) || failsTests(step)),
        }),
      };
      if (target === null) return ended;
      const narrowSteps = await this.#readNarrowSteps(target, narrowIds);
      // Without a result, the planner asks for the whole suite.
      if (narrowSteps.size < narrowIds.length) return ended;
      // A repair that leaves the tests alone has the same proof.
      const jobs = jobsOf(target.pipeline, run.strategy);
      const key = JSON.stringify([run.type, target.tree.hash(), run.strategy, jobs, narrowIds]);
      const results = start.proofs.get(key) ?? (await runStrategy(target, run.strategy, request, narrowSteps));
      const isWhole = !listSteps(results).some((step) => isTimeout(step) || lacksInstall(step));
      if (run.type === 'proof' && isWhole) start.proofs.set(key, results);
      return { ...ended, results };
    } catch {
      // An error in such a working copy must not cost the verdict, which says that the run has no result.
      deadline.signal.throwIfAborted();
      return ended;
    }
  }

  #toLabel(name: string): string | undefined {
    return this.#request.idleMeter === null ? undefined : name;
  }
}

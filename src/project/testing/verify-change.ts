/**
 * Checks fail closed. Running a repository's CI on a PC is an approximation, so a misreading may cost time or miss a
 * lint. It must never vouch for a change, and never spoil a good one.
 *
 * 1. The projects' own tests run first, in a fresh view with the environment of CI's test job. They verify a change.
 * 2. Jobs follow, quickest first, each in a clean view, as long as the allowance lasts. They can only add a failure.
 * 3. A failure counts if the starting commit does not have it, and if it comes back in a clean view.
 * 4. Fewer tests than the starting commit has are never verified, nor are tests that skip for lack of a service.
 * 5. If the change edits tests, the old tests run on it too. They never fail it, but a person must hear of them.
 * 6. The proof gets what is left of the allowance.
 */
import { ecosystems, mayHoldTests } from '../../ecosystems/table.ts';
import { isChangeAtFault, type Verdict } from '../judge/verdict.ts';
import { type Deadline, testTimeoutMs } from '../run/shell/shell.ts';
import type { Check, CheckRun, SkippedCheck } from './check.ts';
import { findNeededSteps } from './ci-tests.ts';
import { computeVerdict, type VerdictInput } from './compute-verdict.ts';
import type { CheckJob, JobRun } from './job.ts';
import { commandNotFoundCode, judge } from './judge.ts';
import { askOldTests, type OldTestsRequest } from './old-tests/old-tests.ts';
import { canRunCi, type JobRequest, planJobs } from './plan-jobs.ts';
import { findProof, type ProofRequest } from './proof.ts';
import { runJob, runTests, type TestedView } from './run-checks.ts';
import { isTimeout, type Revision, type StartingCommit } from './starting-commit.ts';
import { withUnrunFiles } from './unrun-files.ts';

export interface Change extends Revision, JobRequest, ProofRequest, OldTestsRequest {
  /** Checks that run like jobs, besides those of the repository. */
  readonly extraLints: readonly Check[];
  /** Set if the task has its own test command, which is expected to fail before the change. */
  readonly mustPass: boolean;
  /** The checks that an earlier commit of this attempt has failed. They run even if they are known as broken. */
  readonly blamedIds: Set<string>;
}

/** The jobs may take as long as the tests, and at least two minutes. Repeating the tests for coverage comes on top. */
export const allowanceMsFor = (testsMs: number, jobs: readonly CheckJob[]): number =>
  Math.max(testsMs, 2 * 60_000) + (jobs.some((job) => job.checksCoverage) ? testsMs : 0);

export const verifyChange = (change: Change, start: StartingCommit, deadline: Deadline): Promise<Verdict> =>
  new Verification(change, start, deadline).run();

/** Whether the starting commit has meanwhile shown that the tests must run in another way. */
const isOutdatedBy = ({ runs }: TestedView, { droppedSteps, ciSuiteIds }: StartingCommit['findings']): boolean =>
  runs.some(
    ({ check: { id, ciCommand } }) =>
      droppedSteps[id] === 'rewrites' || (ciCommand === 'spare' && ciSuiteIds.includes(id)),
  );

class Verification {
  readonly #change: Change;
  readonly #start: StartingCommit;
  readonly #deadline: Deadline;

  constructor(change: Change, start: StartingCommit, deadline: Deadline) {
    this.#change = change;
    this.#start = start;
    this.#deadline = deadline;
  }

  async run(): Promise<Verdict> {
    const change = this.#change;
    const view = await this.#runTests();
    const blamed = view.runs.filter((run) => this.#isBlamed(run, view));
    const doneTests = view.runs
      .filter(
        (run) => run.check.kind === 'test' && (run.type === 'passed' || run.check.testJob || blamed.includes(run)),
      )
      .map(({ check }) => check);
    const lints = canRunCi(change) ? [] : view.plan.checks.filter(({ kind }) => kind === 'lint');
    const { jobs, skipped } = planJobs(change, this.#start.environment, [...lints, ...change.extraLints], doneTests);
    // Every job would fail in the same way.
    const cannotInstall = blamed.some((run) => run.type === 'failed' && run.failure.stage === 'install');
    const allowance = { totalMs: allowanceMsFor(view.durationMs, jobs), usedMs: 0 };
    const jobRuns: JobRun[] = [];
    const durationOf = (job: CheckJob): number => this.#start.recallJob(job).durationMs ?? Number.MAX_VALUE;
    for (const job of cannotInstall ? [] : jobs.toSorted((a, b) => durationOf(a) - durationOf(b))) {
      const result = await this.#runJob(job, view, allowance);
      if ('runs' in result) jobRuns.push(result);
      else skipped.push(result);
    }
    const input: VerdictInput = {
      ...view,
      plan: { ...view.plan, skipped: [...skipped, ...view.plan.skipped] },
      jobRuns,
      baseRuns: this.#start.runs,
      deletesTestFiles: change.edits.deletesTestFiles,
    };
    for (const run of blamed) if (this.#hasFailedTest(run)) change.failedSuiteIds.add(run.check.id);
    const verdict = { ...this.#decide(input), lintSettings: change.edits.lintSettings };
    if (isChangeAtFault(verdict)) return verdict;
    const oldTests = await askOldTests(change, view, this.#start, this.#deadline);
    return this.#withProof({ ...verdict, ...(oldTests && { oldTests }) }, view, allowance.totalMs - allowance.usedMs);
  }

  #decide(input: VerdictInput): Verdict {
    const { failedSuiteIds, mustPass, changedPaths } = this.#change;
    const verdict = computeVerdict(input);
    // A failure that was seen does not go away with its test.
    if (input.runs.some((run) => failedSuiteIds.has(run.check.id) && judge(run, input).result === 'removed'))
      return { ...verdict, type: 'failed' };
    const runs = [...input.runs, ...input.jobRuns.flatMap((one) => one.runs)];
    return mustPass ? verdict : withUnrunFiles(verdict, changedPaths, runs);
  }

  /** A test command may also run a linter. Its failure is a test's only if the runner says so, or never counts. */
  #hasFailedTest(run: CheckRun): boolean {
    if (run.type !== 'failed' || run.failure.stage !== 'test') return false;
    return run.tests?.failed !== undefined || !this.#start.recall(run.check.id)?.tests?.passed;
  }

  async #withProof(verdict: Verdict, view: TestedView, limitMs: number): Promise<Verdict> {
    if (verdict.type !== 'passed') return verdict;
    const proof = await findProof(this.#change, view, this.#start, this.#deadline, limitMs).catch(() => {
      this.#deadline.signal.throwIfAborted();
      return null;
    });
    return proof === null ? verdict : { ...verdict, proof };
  }

  async #runTests(): Promise<TestedView> {
    const { changedPaths, withCheckout } = this.#change;
    const { findings } = this.#start;
    const request = { changedPaths, findings, deadline: this.#deadline };
    const view = await withCheckout(this.#deadline, (checkout) => runTests(checkout, request));
    // A preparing step runs only for the sake of a suite.
    const idsOf = (runs: readonly CheckRun[]) =>
      (runs.some(({ check }) => check.kind === 'step') ? view.runs : runs).map(({ check }) => check.id);
    const unknown = view.runs.filter((run) => this.#needsComparison(run) || this.#needsCount(run));
    if (unknown.length > 0) await this.#start.runTests({ ...request, ids: idsOf(unknown) });
    if (isOutdatedBy(view, this.#start.findings)) return this.#runTests();
    const ids = idsOf(view.runs.filter((run) => this.#mayBeChance(run, view)));
    if (ids.length === 0) return view;
    const again = await withCheckout(this.#deadline, (checkout) => {
      checkout.onNotice('the tests have failed, and run once more');
      return runTests(checkout, { ...request, ids });
    });
    // A preparing step that passes has no run.
    const latestOf = (run: CheckRun) =>
      again.runs.find(({ check }) => check.id === run.check.id) ??
      (run.check.kind === 'step' && ids.includes(run.check.id) ? [] : run);
    return { ...view, runs: view.runs.flatMap(latestOf) };
  }

  async #runJob(
    job: CheckJob,
    view: TestedView,
    allowance: { readonly totalMs: number; usedMs: number },
  ): Promise<JobRun | SkippedCheck> {
    const [change, start, deadline] = [this.#change, this.#start, this.#deadline];
    const { durationMs: knownMs, brokenSteps } = start.recallJob(job);
    const broken = Object.entries(brokenSteps).filter(([id]) => !change.blamedIds.has(id));
    const [brokenIds, cause] = [broken.map(([id]) => id), broken[0]?.[1]];
    const isNeeded = view.runs.some((one) => one.check.testJob?.job.id === job.id && findNeededSteps(one).length > 0);
    const limitMs = isNeeded ? testTimeoutMs : allowance.totalMs - allowance.usedMs;
    const notRun = { name: job.name, folder: job.folder, result: 'not-run' } as const;
    if (cause !== undefined && job.checkIds.every((id) => brokenIds.includes(id))) return { ...notRun, cause };
    if ((knownMs ?? 0) >= limitMs) {
      start.rememberSkip(job);
      return { ...notRun, cause: { code: 'too-slow', subject: '' } };
    }
    const options = { deadline, brokenIds, commits: { head: change.commit, base: start.revision.commit } };
    const run = async (): Promise<JobRun> => {
      const ended = await change.withCheckout(deadline, (checkout) => runJob(checkout, job, options, limitMs));
      // A job that takes four times as long as usual hangs, and the change may be the reason.
      const hangs = knownMs !== undefined && 4 * knownMs < ended.durationMs;
      return ended.isCutOff && !hangs ? { ...ended, runs: ended.runs.filter((one) => !isTimeout(one)) } : ended;
    };
    let jobRun = await run();
    allowance.usedMs += jobRun.durationMs;
    // Tests that the change is known to break fail in a job too. That needs no second look.
    const breaksTests = view.runs.some((one) => this.#isBlamed(one, view));
    const open = jobRun.runs.filter((one) => !(breaksTests && one.tests && start.recall(one.check.id)?.hasPassed));
    const onStart = open.some((one) => this.#needsComparison(one)) ? await start.runJob(job, deadline, limitMs) : null;
    if (open.some((one) => this.#mayBeChance(one, view))) jobRun = await run();
    const blamed = jobRun.runs.filter((one) => this.#isBlamed(one, view));
    for (const { check } of blamed) change.blamedIds.add(check.id);
    const timed = blamed.length > 0 ? onStart : jobRun;
    if (timed !== null) start.rememberDuration(timed);
    if (!jobRun.isCutOff) start.rememberJob(job, { skipCount: 0 });
    return { ...jobRun, ...(cause && { brokenCause: cause }) };
  }

  #needsComparison(run: CheckRun): boolean {
    const mayNeedCi = run.type !== 'passed' && run.check.ciCommand === 'spare';
    if (run.type !== 'failed') return (run.type === 'rewrote' || mayNeedCi) && !this.#start.runs.has(run.check.id);
    if (this.#start.knows(run)) return false;
    const { stage, exitCode, obstacle } = run.failure;
    if (stage === 'install') return !(run.check.isRequired && obstacle?.code === 'blocked-host');
    return !this.#change.mustPass || stage === 'prepare' || obstacle !== null || exitCode === commandNotFoundCode;
  }

  /** Whether only a run on the starting commit can show that the change has as many tests. */
  #needsCount({ check, type, tests }: CheckRun): boolean {
    if (check.kind !== 'test' || type === 'failed' || type === 'lacks-program' || this.#start.knows({ check }))
      return false;
    const known = this.#start.recall(check.id);
    if (known === undefined) return !this.#change.mustPass || this.#editsTests;
    const mayHaveFewer = (known.tests?.passed ?? 0) > (tests?.passed ?? 0);
    const maySkipMore = (tests?.skipped ?? 0) > (known.tests?.skipped ?? 0);
    return mayHaveFewer || maySkipMore || (!known.isCurrent && this.#editsTests);
  }

  /** Whether the change edits or deletes a test, or a file that may select tests. An older count is then not enough. */
  get #editsTests(): boolean {
    const isSource = (path: string): boolean =>
      !mayHoldTests(path) && ecosystems.some(({ sources }) => sources.test(path));
    return this.#change.changedPaths.some((path) => this.#start.revision.tree.has(path) && !isSource(path));
  }

  #isBlamed(run: CheckRun, view: TestedView): boolean {
    return judge(run, { ...view, baseRuns: this.#start.runs }).result === 'failed';
  }

  /** A command that has used up its time would do so again. */
  #mayBeChance(run: CheckRun, view: TestedView): boolean {
    return run.type === 'failed' && run.failure.stage !== 'install' && !isTimeout(run) && this.#isBlamed(run, view);
  }
}

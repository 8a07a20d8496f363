/**
 * "Verified" means: the named tests passed on the merge, no fewer than before, some of the change's own tests have run, and
 * nothing else newly failed. `test/project/judge/oracle/` tests that against changes whose truth is known.
 * Two rules act earlier: `run/shell/shell.ts` fails a step whose last summary has a failure, whatever its exit code, and
 * `findImportingTests` adds the tests of projects that import changed code, as jobs that can only fail the change.
 */
import { pluralize } from '../../base/console-text.ts';
import { inlineCode } from '../../base/lines.ts';
import { findCauseRow } from '../../protocol/check-causes.ts';
import { CheckResults } from '../../protocol/checks.ts';
import { formatWithFolder, isChecking, isProse, type Job, jobsOf, stepIdsOf, type ToolRequest } from '../pipeline.ts';
import {
  findStep,
  hasNotStarted,
  hasPassed,
  isTimeout,
  listSteps,
  type PartialInstall,
  type Results,
  type StepResult,
  stepsOf,
} from '../results.ts';
import { collectBlockedHosts, findBlockedSetup } from './blocked-hosts.ts';
import { excuseUnstartedSuites, withBorrowedChecks, withoutWaits } from './borrowed.ts';
import { listDownloadRows, withBrowserLacks } from './browsers.ts';
import { listEnvironment } from './environment.ts';
import { findUncountedTestFiles } from './new-tests.ts';
import { collectOldFailures, listFailingOnBoth } from './old-failures.ts';
import { countUnrunTests, findSkipProblem, withSkippedOwnTests } from './skipped-tests.ts';
import { type Judgement, judgeStep } from './step.ts';
import {
  isLeftToCi,
  isOrdinaryCheck,
  judgeSuite,
  type SuiteInput,
  type SuiteJudgement,
  toRowCounts,
  toSetupFields,
  toTestCounts,
} from './suite.ts';
import { type CheckReport, createVerdict, type FailureReport, toProblemSubject, type Verdict } from './verdict.ts';

export interface JudgeInput extends SuiteInput {
  /** What the starting commit asks for. */
  readonly startTools: readonly ToolRequest[];
  /** The suites in which an earlier commit of this attempt has failed a test. */
  readonly failedSuiteIds: readonly string[];
  /** The test files that have a new `.only`. */
  readonly focusedFiles?: readonly string[];
}

export function judge(input: JudgeInput): Verdict {
  const { pipeline, change, focusedFiles = [] } = input;
  const suites = pipeline.suites.map((suite) => withSkippedOwnTests(judgeSuite(suite, input), input));
  const strategies = suites.flatMap(({ suite, strategy }) => [...suite.primaryStrategy, ...strategy]);
  const decideOn = (some: readonly SuiteJudgement[]): Verdict =>
    withBrowserLacks(decide(some, input), stepIdsOf(strategies), input);
  const verdict = decideOn(excuseUnstartedSuites(suites, input));
  const uncounted = verdict.type === 'passed' ? findUncountedTestFiles(suites, input) : null;
  const checks = [
    ...suites.flatMap(({ rows }) => rows),
    ...focusedFiles.map((path): CheckReport => ({ name: `.only in ${path}`, folder: '', result: 'failed' })),
    ...(uncounted?.rows ?? []),
    ...pipeline.jobs.flatMap((job) => listJobRows(job, stepIdsOf(strategies), input, verdict)),
    ...listDownloadRows(verdict, change),
    ...listPartialInstalls(change).map(toInstallRow),
    ...pipeline.jobs.flatMap(listLeftOut),
    ...pipeline.untouched.map((command): CheckReport => ({ ...command, result: 'untouched' })),
  ];
  const decidingRuns = suites.flatMap(({ strategy }) => strategy);
  const testJobs = jobsOf(pipeline, decidingRuns);
  const environment = listEnvironment(testJobs, change);
  const hasDatabase = testJobs.some(({ id }) => change[id]?.services.some(({ type }) => type === 'running'));
  const oldFailure = suites.find(({ hold }) => hold?.problem === verdict.problem)?.hold?.failures[0];
  const testCounts = toTestCounts(suites, input);
  const unrunTests = countUnrunTests(suites, input);
  const detailed: Verdict = {
    ...verdict,
    ...(uncounted && { uncountedTestFiles: uncounted.paths }),
    ...(oldFailure && { oldFailures: collectOldFailures(suites, oldFailure, input) }),
    checks: withoutRepeats(checks),
    ...collectBlockedHosts(input),
    ...(testCounts && { testCounts }),
    ...(unrunTests > 0 && { unrunTests }),
    ...(environment.length > 0 && { environment }),
    ...(hasDatabase && { hasEmptyDatabase: true }),
  };
  const afterWaits = pipeline.suites.some(({ borrowed }) => borrowed) ? decideOn(withoutWaits(suites, input)) : verdict;
  return withBorrowedChecks(detailed, suites, input, afterWaits.removedTests);
}

const rankOf = ({ result }: Pick<Judgement, 'result'>): number => CheckResults.indexOf(result);

/** Jobs share their setup, and the entries of a matrix leave the same steps to CI. A failed setup keeps its worst row. */
function withoutRepeats(rows: readonly CheckReport[]): readonly CheckReport[] {
  const groups = Map.groupBy(rows, ({ setupCommand, name, folder, result }) =>
    JSON.stringify(setupCommand === undefined ? [name, folder, result] : [setupCommand, folder]),
  );
  return [...groups.values()].flatMap((group) =>
    group[0]?.setupCommand === undefined
      ? group.slice(-1)
      : group.toSorted((a, b) => rankOf(a) - rankOf(b)).slice(0, 1),
  );
}

const listPartialInstalls = (results: Results): readonly PartialInstall[] =>
  Object.values(results).flatMap(({ partialInstalls = [] }) => partialInstalls);

const toInstallRow = ({ name, folder, skipsChange }: PartialInstall): CheckReport => ({
  name,
  folder,
  result: skipsChange ? 'not-run' : 'passed',
  isInstall: true,
});

const describeSkippedInstall = ({ isReplaced }: PartialInstall): string =>
  isReplaced
    ? "the tests ran in the activated environment, without the change's packages; deactivate it before you start the peer"
    : "the tests ran with this PC's packages, and not with the change's";

const toFocusFailure = (path: string): FailureReport => ({
  command: path,
  folder: '',
  exitDescription: 'has a new focused test, such as `it.only`, which keeps other tests from running',
  output: '',
});

function decide(suites: readonly SuiteJudgement[], input: JudgeInput): Verdict {
  const { pipeline, change, startTools, failedSuiteIds, focusedFiles = [] } = input;
  const judged = listSteps(change).map((step) => judgeStep(step, input));
  const blamed = judged
    .flatMap(({ result, failure }) => (result === 'failed' && failure ? [failure] : []))
    .concat(focusedFiles.map(toFocusFailure));
  const failures = [...new Map(blamed.map((one) => [`${one.folder} ${one.command}`, one])).values()];
  const isNew = ({ name, range }: ToolRequest): boolean =>
    !startTools.some((old) => old.name === name && old.range === range);
  const tools = Object.values(change).flatMap((job) => job.tools);
  const holds = suites.flatMap(({ hold }) => hold ?? []);
  const failedHold = holds.find(({ type }) => type === 'failed');
  const missing = tools.find(({ request, problem }) => problem !== null && isNew(request))?.request;
  if (missing !== undefined) {
    const subject = toProblemSubject(`${missing.name} ${missing.version ?? ''}`);
    const problem = { code: 'missing-version', subject } as const;
    return createVerdict(failures.length > 0 || failedHold ? 'failed' : 'not-run', { failures, problem });
  }
  if (failures.length > 0) return createVerdict('failed', { failures });
  const removals = suites.filter(({ hold }) => hold?.problem.code === 'removed');
  // A failure that was seen does not go away with its test.
  const hiding = removals.find(({ suite }) => failedSuiteIds.includes(suite.id));
  if (hiding?.hold) return createVerdict('failed', { problem: hiding.hold.problem });
  const [removal] = removals;
  const hold = failedHold ?? removal?.hold ?? holds[0];
  if (pipeline.problem !== null && removal === undefined)
    return createVerdict(hold?.type ?? 'not-run', { problem: pipeline.problem });
  // Later steps have run without what the limit has kept from them, so their failures say nothing.
  const limit = judged.find(({ cause }) => cause?.code === 'over-limit')?.cause;
  if (limit !== undefined && removal === undefined) return createVerdict('not-run', { problem: limit });
  const unfinished = pipeline.jobs.find((job) => isUnfinished(job, input));
  const timeout = unfinished && ({ code: 'too-slow', subject: toProblemSubject(unfinished.name) } as const);
  // A person may accept old failures or a removal, but must not accept a job without a result along with them.
  if (timeout && hold && (failedHold || removal)) return createVerdict(hold.type, { problem: timeout });
  if (hold !== undefined) {
    const isAcceptable = pipeline.problem === null && holds.every((one) => one.removedTests);
    const total = holds.reduce((sum, one) => sum + (one.removedTests ?? 0), 0);
    return createVerdict(hold.type, { ...hold, removedTests: isAcceptable ? total : undefined });
  }
  const setupHost = findBlockedSetup(input);
  if (setupHost !== null) return createVerdict('not-run', { problem: setupHost });
  const passedIds = suites.filter((one) => one.hasPassed).map(({ suite }) => suite.id);
  if (passedIds.length === 0) {
    const isBuilt = pipeline.updateBuildIds?.every((id) => hasPassed(findStep(change, id)));
    return { ...describeNoTests(suites, input), ...(isBuilt && { isUpdateBuilt: true }) };
  }
  const unbuilt = listSteps(change).find(({ id }) => pipeline.neededBuildIds?.includes(id));
  if (unbuilt !== undefined) {
    const subject = toProblemSubject(formatWithFolder(unbuilt.name, unbuilt.folder));
    const failures = [judgeStep(unbuilt, input).failure ?? []].flat();
    return createVerdict('not-run', { problem: { code: 'not-built', subject }, failures });
  }
  // Tests of one project do not vouch for another.
  const untestedPaths = pipeline.sources
    .filter(({ suiteIds }) => !suiteIds.some((id) => passedIds.includes(id)))
    .map(({ path }) => path);
  const [untested, ...others] = untestedPaths;
  if (untested !== undefined) {
    const more = others.length > 0 ? ` and ${pluralize(others.length, 'other file')}` : '';
    return createVerdict('not-run', {
      untestedPaths,
      reason: `no tests were found for ${inlineCode(untested)}${more}`,
    });
  }
  const skippedInstall = listPartialInstalls(change).find(({ skipsChange }) => skipsChange);
  if (skippedInstall !== undefined) return createVerdict('not-run', { reason: describeSkippedInstall(skippedInstall) });
  if (pipeline.jobs.some((job) => lacksDependencyProof(job, input)))
    return createVerdict('not-run', { reason: 'the tests could not run with only the packages that CI installs' });
  if (timeout) return createVerdict('not-run', { problem: timeout });
  const unrun = judgeUnrunFiles(input);
  const problem = unrun.problem === null ? findSkipProblem(suites, input) : undefined;
  const replaced = suites.flatMap(({ suite, strategy }) => (strategy === suite.primaryStrategy ? [] : suite));
  const leftRuns = replaced.flatMap(({ fallbackStrategy }) => fallbackStrategy).filter((run) => isLeftToCi(run, input));
  const testsLeftToCi = jobsOf(pipeline, leftRuns).map(({ name }) => name);
  const replacedSteps = replaced.flatMap(({ primaryStrategy }) => stepsOf(primaryStrategy, change));
  const failingOnBoth = listFailingOnBoth(replacedSteps, input.start);
  return {
    ...unrun,
    ...(problem && { type: 'not-run', problem }),
    ...(testsLeftToCi.length > 0 && { testsLeftToCi }),
    ...(failingOnBoth.length > 0 && { failingOnBoth }),
  };
}

/** A timeout on both commits is no old failure: the tests after it have not run, and no CI will run them. */
const isUnfinished = ({ id, steps }: Job, { change }: JudgeInput): boolean =>
  (change[id]?.steps ?? []).some(
    (ended) => isTimeout(ended) && steps.some((step) => step.id === ended.id && step.mustFinish),
  );

/** Whether the run with CI's own install has failed on the change, and not on the base commit. */
function lacksDependencyProof({ id, purpose }: Job, { change, start }: JudgeInput): boolean {
  const hasFailed = (results: Results): boolean => results[id]?.steps.some(({ type }) => type === 'failed') === true;
  return purpose === 'dependencies' && hasFailed(change) && !hasFailed(start);
}

function describeNoTests(suites: readonly SuiteJudgement[], input: JudgeInput): Verdict {
  const row = suites.flatMap(({ rows }) => rows).find(({ result }) => result === 'no-tests');
  if (row !== undefined)
    return createVerdict('not-run', { problem: { code: 'no-tests', subject: toProblemSubject(row.name) } });
  const check = suites.find(({ suite }) => isOrdinaryCheck(suite, input))?.rows[0];
  const reason =
    check === undefined
      ? 'no test command was given, and none was found in the repository'
      : `${inlineCode(check.name)} does not report any tests, and no other test command was found`;
  return createVerdict('not-run', { reason });
}

/** Names the files of a change that no check has run. If the change has nothing else, it is not verified. */
function judgeUnrunFiles({ pipeline, change, changedPaths }: JudgeInput): Verdict {
  const unrunPaths = changedPaths.filter(
    (path) =>
      listSteps(change).some(({ overwrittenPaths }) => overwrittenPaths?.includes(path)) ||
      pipeline.deploymentFiles.some(
        (file) => file.path === path && !file.stepIds.some((id) => hasPassed(findStep(change, id))),
      ),
  );
  const [first] = unrunPaths;
  if (first === undefined) return createVerdict('passed');
  if (changedPaths.some((path) => !unrunPaths.includes(path) && !isProse(path)))
    return createVerdict('passed', { unrunPaths });
  return createVerdict('not-run', { problem: { code: 'unrun-file', subject: toProblemSubject(first) } });
}

/** A step that fails on both commits has run, even if its output gives nothing to compare. */
const toRowResult = ({ result, cause }: Judgement): Pick<CheckReport, 'result' | 'cause'> =>
  cause?.code === 'fails-on-base' ? { result: cause.code } : { result, cause };

function nameStep(step: StepResult): Pick<CheckReport, 'name' | 'folder' | 'setupCommand'> {
  const setup = toSetupFields(step);
  return { name: setup?.setupCommand ?? step.name, folder: step.folder, ...setup };
}

/**
 * A job has the result of its worst step. What prepares the tests, or sets up a working copy, gets its own row if it
 * fails. The steps that have not started because of that get none.
 */
function listJobRows(
  job: Job,
  testIds: readonly string[],
  input: JudgeInput,
  verdict: Verdict,
): readonly CheckReport[] {
  const ended = input.change[job.id];
  if (ended === undefined) return [];
  const hasTests = job.steps.some(({ id }) => testIds.includes(id));
  const own = job.steps.filter((step) => !testIds.includes(step.id) && (isChecking(step) || !hasTests));
  // The install of a job with only CI's packages is a step of that job.
  const isBehindSetup = (step: StepResult): boolean => hasNotStarted(step) && job.purpose !== 'dependencies';
  const isOwn = (step: StepResult): boolean => own.some(({ id }) => id === step.id) && !isBehindSetup(step);
  const judged = ended.steps
    .filter(({ id }) => !testIds.includes(id))
    .map((step) => ({ step, ...judgeStep(step, input) }));
  const stepRows = judged
    .filter(({ step, result }) => !isOwn(step) && result !== 'passed')
    .map((one): CheckReport => ({ ...nameStep(one.step), ...toRowResult(one) }));
  const ran = judged.filter(({ step }) => isOwn(step) && step.type !== 'skipped');
  const [worst] = ran.toSorted((a, b) => rankOf(a) - rankOf(b));
  const row = { name: job.name, folder: '' };
  // The steps of a job with only CI's packages repeat its long name.
  const withStep = (step = '') => job.purpose !== 'dependencies' && !job.name.startsWith(step) && { step };
  // If CI's own install does not work on either commit, the result with the peer's packages stands.
  const isUnjudged = worst?.result !== 'failed' && worst?.result !== 'passed';
  if (job.purpose === 'dependencies' && isUnjudged && !lacksDependencyProof(job, input)) return [];
  if (ended.cause !== null && worst?.result !== 'failed') {
    const { code, subject } = ended.cause;
    const unfinished = own.filter((step) => isChecking(step) && !ended.steps.some(({ id }) => id === step.id));
    const step = code === 'too-slow' ? unfinished.map(({ name }) => name).join(', ') : ended.cause.step;
    return [...stepRows, { ...row, result: 'not-run', cause: { code, subject }, ...withStep(step) }];
  }
  // A job whose tests fail has not passed, whatever its other steps do.
  const haveTestsFailed = ended.steps.some(({ id, type }) => type === 'failed' && testIds.includes(id));
  const lacksSteps = ended.steps.some((step) => isBehindSetup(step) && own.some(({ id }) => id === step.id));
  const mayPass =
    !haveTestsFailed && !lacksSteps && job.purpose !== 'outputs' && ran.some(({ step }) => isChecking(step));
  if (worst === undefined || (worst.result === 'passed' && !mayPass)) return stepRows;
  const steps = ran.map(({ step }) => step);
  const checkNames = steps.filter(isChecking).map(({ name }) => name);
  const passed = {
    cause: job.leftOut[0]?.cause,
    ...toRowCounts(steps),
    // `test: passes` would mislead if the row is only about that job's linter.
    ...((hasTests || verdict.problem !== null) && withStep(checkNames.join(', '))),
  };
  const failed = { ...toRowResult(worst), ...withStep(worst.step.name) };
  return [...stepRows, { ...row, result: worst.result, ...(worst.result === 'passed' ? passed : failed) }];
}

const listLeftOut = ({ leftOut }: Job): readonly CheckReport[] =>
  leftOut.map(({ name, cause }) => ({
    name,
    folder: '',
    cause,
    result: findCauseRow(cause.code)?.mayMove ? 'not-run' : 'ci-only',
  }));

/**
 * Judges the tests of one project: which strategy decides, and whether it has passed with no fewer tests than before.
 */

import { posix } from 'node:path';
import { ecosystems, mayHoldTests } from '../../ecosystems/table.ts';
import { type CheckProblem, findCauseRow } from '../../protocol/check-causes.ts';
import { addUp, compareCounts, isNoLoss, listSilentFiles, type Totals } from '../../protocol/tally.ts';
import { bareLinesOf, findTestName, listTestNames, namesFailedTest } from '../failure-lines.ts';
import { formatWithFolder, type Pipeline, type Suite, stepIdsOf, type TestRun } from '../pipeline.ts';
import {
  type Comparison,
  type FailedStep,
  findStep,
  hasNotStarted,
  hasPassed,
  jobOf,
  lacksInstall,
  listFailedBuilds,
  nameService,
  type Results,
  runsTests,
  type StepResult,
  stepsOf,
} from '../results.ts';
import {
  compareSteps,
  countsOf,
  findLargestRun,
  listCountsBefore,
  type TallyInput,
  tallyOf,
  totalsOf,
} from '../tally.ts';
import { compareFailures } from './failures.ts';
import { findFailedService, findMissingProgram, isBlamed, type Judgement, judgeStep } from './step.ts';
import { type CheckReport, type ShownCounts, toProblemSubject, type Verdict } from './verdict.ts';

export interface SuiteInput extends Comparison, TallyInput {
  readonly pipeline: Pipeline;
  /** It decides only where the counts cannot. */
  readonly deletesTestFiles: boolean;
  readonly addedTestFiles: readonly string[];
  readonly deletedTestFiles: readonly string[];
  readonly changedPaths: readonly string[];
  /** The suites in which the proof fails a test, and skips no fewer than the change does. */
  readonly provenSuiteIds?: readonly string[] | undefined;
}

export interface SuiteJudgement {
  readonly suite: Suite;
  /** The strategy that decides. */
  readonly strategy: readonly TestRun[];
  readonly rows: readonly CheckReport[];
  readonly hasPassed: boolean;
  /** Set if it keeps the change from being verified, although the change breaks nothing. */
  readonly hold?: Pick<Verdict, 'failures' | 'missingProgram' | 'removedTests'> & {
    readonly type: 'failed' | 'not-run';
    readonly problem: CheckProblem;
  };
}

const toShownCounts = ({ passed, skipped, deselected }: Totals): ShownCounts => ({
  passed: passed ?? 0,
  skipped: skipped ?? 0,
  ...(deselected && { deselected }),
});

export function toRowCounts(steps: readonly StepResult[]): Partial<CheckReport> {
  const { passed: passedCount, skipped: skippedCount } = toShownCounts(totalsOf(steps));
  const runs = steps.filter(({ tests }) => tests);
  const largest = runs.length > 1 && findLargestRun(runs);
  return { passedCount, skippedCount, ...(largest && { largestRun: toShownCounts(totalsOf([largest])) }) };
}

/** Whether tests are lost, even if files that report no test hide that in the total. */
export const hidesLostTests = (strategy: readonly TestRun[], input: SuiteInput): boolean =>
  tallyOf(strategy, input).reported === 'fewer' || endsBeforeTests(strategy, input);

/**
 * A file that reports no test may be a plain script of assertions. But if it had tests before the change, it now ends
 * before they run.
 */
function endsBeforeTests(strategy: readonly TestRun[], input: SuiteInput): boolean {
  const { before, after } = tallyOf(strategy, input);
  if (after.passed === null || !before.passed) return false;
  // The runner may name the compiled file, in another folder.
  const addedNames = new Set(input.addedTestFiles.map((path) => posix.parse(path).name));
  const oldFiles = new Set(listSilentFiles(listCountsBefore(strategy, input)));
  // A script that fails is reported under its path too.
  const oldFailures = stepsOf(strategy, input.start).flatMap((step) =>
    step.type === 'failed' ? bareLinesOf(step.failure) : [],
  );
  const hadTests = (path: string): boolean =>
    !oldFiles.has(path) &&
    !addedNames.has(posix.parse(path).name) &&
    !oldFailures.some((line) => findTestName([line]) === path);
  return listSilentFiles(countsOf(stepsOf(strategy, input.change))).some(hadTests);
}

const hasEnded = (step: StepResult | undefined): boolean =>
  hasPassed(step) || step?.type === 'no-tests' || step?.type === 'skipped';

function passes(strategy: readonly TestRun[], results: Results): boolean {
  const steps = stepsOf(strategy, results);
  const hasRunAll = strategy.every(({ obstacle }) => obstacle === null) && steps.length === stepIdsOf(strategy).length;
  return hasRunAll && steps.every(hasEnded) && steps.some((step) => step.role === 'test' && hasPassed(step));
}

/** Whether the primary strategy has run to its end, and has turned out to be an ordinary check and not the tests. */
export function isOrdinaryCheck({ primaryStrategy, doubt }: Suite, input: SuiteInput): boolean {
  // Tests that crash print no count either. A linter's failure points to a line of the sources.
  const isFinding = (step: FailedStep): boolean =>
    step.failure.stage === 'test' &&
    (doubt === 'only-linters' || step.failure.summary.hasLocation) &&
    judgeStep(step, input).cause === undefined;
  const steps = stepsOf(primaryStrategy, input.change);
  return (
    doubt !== undefined &&
    steps.length > 0 &&
    steps.every((step) => step.tests === null && (step.type === 'failed' ? isFinding(step) : hasPassed(step))) &&
    listCountsBefore(primaryStrategy, input).every((count) => !count)
  );
}

/** Whether the primary strategy cannot decide: it runs no tests, or fails on both commits. */
const needsFallback = (suite: Suite, input: SuiteInput): boolean =>
  failsOnBoth(suite, input) || (isOrdinaryCheck(suite, input) && passes(suite.primaryStrategy, input.change));

function failsOnBoth({ primaryStrategy }: Suite, input: SuiteInput): boolean {
  const fails = (results: Results): boolean =>
    stepsOf(primaryStrategy, results).length > 0 && !passes(primaryStrategy, results);
  const isExcused = (step: StepResult): boolean =>
    isBlamed(step, input) || findCauseRow(judgeStep(step, input).cause?.code)?.isTransient === true;
  return (
    primaryStrategy.length === 0 ||
    (fails(input.change) && fails(input.start) && !stepsOf(primaryStrategy, input.change).some(isExcused))
  );
}

/** Whether a test job cannot run here, or fails on the starting commit before any test runs. */
export function isLeftToCi(run: TestRun, { start }: Pick<SuiteInput, 'start'>): boolean {
  const steps = stepsOf([run], start);
  const hasRunNone = (step: StepResult): boolean =>
    !(step.tests?.passed || step.tests?.failed) &&
    step.type === 'failed' &&
    findTestName(bareLinesOf(step.failure)) === undefined &&
    !namesFailedTest(step.failure);
  return run.obstacle !== null || (steps.length > 0 && steps.every(hasRunNone));
}

/**
 * A script's name does not prove that it runs tests of this project, and a strategy that leaves some out is no better,
 * unless the primary one shows that the change harms none of those.
 */
function hasEnoughTests(strategy: readonly TestRun[], suite: Suite, input: SuiteInput): boolean {
  const { primaryStrategy, ecosystem } = suite;
  const counts = stepsOf(strategy, input.change)
    .flatMap(({ tests }) => tests ?? [])
    .filter(({ ecosystems }) => ecosystem === null || ecosystems.length === 0 || ecosystems.includes(ecosystem));
  if (counts.length === 0 || addUp(counts).passed === 0) return false;
  const covers = (results: Results) =>
    compareCounts(countsOf(stepsOf(primaryStrategy, results)), counts).confirmsPasses;
  return [input.change, input.start].every(covers) || harmsNoTest(suite, input);
}

/** Whether the primary strategy has run all tests on both commits, fails the same ones, and passes no fewer. */
function harmsNoTest({ primaryStrategy, isOneWholeRun }: Suite, input: SuiteInput): boolean {
  const [[now], [before]] = [stepsOf(primaryStrategy, input.change), stepsOf(primaryStrategy, input.start)];
  if (!isOneWholeRun || now?.type !== 'failed' || before?.type !== 'failed') return false;
  const [names, oldNames] = [now, before].map(({ failure }) =>
    listTestNames(bareLinesOf(failure)).toSorted().join('\n'),
  );
  const haveEnded = [now, before].every(({ failure, tests }) => failure.exitCode !== null && tests?.failed);
  const failsSameTests = names !== '' && names === oldNames && compareSteps(before, now).failed === 'same';
  return (
    haveEnded &&
    failsSameTests &&
    compareFailures(now, before).type === 'same' &&
    !hidesLostTests(primaryStrategy, input)
  );
}

/** If neither strategy passes, the first is judged. */
export function chooseStrategy(suite: Suite, input: SuiteInput): readonly TestRun[] {
  const { primaryStrategy, fallbackStrategy } = suite;
  if (!needsFallback(suite, input)) return primaryStrategy;
  const strategy = fallbackStrategy.filter((run) => !isLeftToCi(run, input));
  if (passes(strategy, input.change) && hasEnoughTests(strategy, suite, input)) return strategy;
  if (primaryStrategy.length > 0) return primaryStrategy;
  return strategy.length > 0 ? strategy : fallbackStrategy.filter(({ obstacle }) => obstacle === null);
}

export const chooseStrategies = (input: SuiteInput): readonly TestRun[] =>
  input.pipeline.suites.flatMap((suite) => chooseStrategy(suite, input));

/** An unknown number of skipped tests is not zero if a service has failed. */
function maySkip(strategy: readonly TestRun[], { change }: SuiteInput): boolean {
  const { skipped } = totalsOf(stepsOf(strategy, change));
  return skipped === null ? strategy.some(({ jobId }) => findFailedService(change[jobId])) : skipped !== 0;
}

/** Returns what must run to its end before the suite can be judged, as far as the results so far tell. */
export function findNeededRuns(suite: Suite, input: SuiteInput): readonly TestRun[] {
  const strategy = chooseStrategy(suite, input);
  const needsServices = stepsOf(strategy, input.change).every(hasEnded) && maySkip(strategy, input);
  const runs = [
    suite.primaryStrategy,
    needsFallback(suite, input) ? suite.fallbackStrategy : [],
    needsServices ? suite.serviceRuns : [],
  ];
  return runs.flat().filter(({ stepIds }) => stepIds.length > 0);
}

function toRow(
  strategy: readonly TestRun[],
  input: SuiteInput,
  { result, cause, step }: Judgement & { step?: StepResult },
): readonly CheckReport[] {
  const steps = stepsOf(strategy, input.change);
  const tests = step && step.role !== 'test' ? [step] : steps.filter(runsTests);
  const { folder } = tests[0] ?? {};
  if (folder === undefined) return [];
  const hasOneFolder = tests.every((one) => one.folder === folder);
  const names = tests.map((one) => (hasOneFolder ? one.name : formatWithFolder(one.name, one.folder)));
  const place = { name: [...new Set(names)].join(' && '), folder: hasOneFolder ? folder : '' };
  return [{ ...place, result, cause, ...toRowCounts(steps), ...(step && toSetupFields(step)) }];
}

/** The row of a step that has not started shows the install or the build that has failed. */
export const toSetupFields = (step: StepResult): Pick<CheckReport, 'setupCommand' | 'folder'> | null =>
  step.type === 'failed' && hasNotStarted(step)
    ? { setupCommand: step.failure.command, folder: step.failure.folder ?? step.folder }
    : null;

interface JudgedStep extends Judgement {
  readonly step: StepResult;
}

function findFailure(strategy: readonly TestRun[], input: SuiteInput): JudgedStep | undefined {
  const judged = stepsOf(strategy, input.change).map((step) => ({ step, ...judgeStep(step, input) }));
  return judged.find(({ result }) => result === 'failed') ?? judged.find(({ step }) => !hasEnded(step));
}

/** The result of the strategy that decides. */
interface StrategyJudgement {
  readonly judgement: Judgement;
  readonly hold?: SuiteJudgement['hold'] | undefined;
}

export function judgeSuite(suite: Suite, input: SuiteInput): SuiteJudgement {
  const strategy = chooseStrategy(suite, input);
  const isPrimary = strategy === suite.primaryStrategy;
  const isOnlyCheck = isPrimary && isOrdinaryCheck(suite, input) && !input.deletesTestFiles;
  const { judgement, hold } = isOnlyCheck ? judgeCheck(strategy, input) : judgeTests(strategy, suite, input);
  return {
    suite,
    strategy,
    rows: [...toRow(strategy, input, judgement), ...(isPrimary ? [] : toReplacedRow(suite, input))],
    hasPassed: !isOnlyCheck && judgement.result === 'passed',
    ...(hold && { hold }),
  };
}

/** Shows why the fallback strategy has replaced the primary one. */
function toReplacedRow(suite: Suite, input: SuiteInput): readonly CheckReport[] {
  const { primaryStrategy } = suite;
  const failure = findFailure(primaryStrategy, input);
  if (failure === undefined)
    return toRow(primaryStrategy, input, { result: isOrdinaryCheck(suite, input) ? 'passed' : 'no-tests' });
  return toRow(primaryStrategy, input, failure.result === 'not-comparable' ? { result: 'fails-on-base' } : failure);
}

/** Judges a test command that is only a check, such as a linter. */
function judgeCheck(strategy: readonly TestRun[], input: SuiteInput): StrategyJudgement {
  const failure = findFailure(strategy, input);
  if (failure === undefined) return { judgement: { result: 'passed' } };
  return { judgement: failure.result === 'not-comparable' ? { ...failure, result: 'fails-on-base' } : failure };
}

const holdFor = (problem: CheckProblem) => ({ type: 'not-run', problem, failures: [] }) as const;

function judgeTests(strategy: readonly TestRun[], suite: Suite, input: SuiteInput): StrategyJudgement {
  const failure = findTestFailure(strategy, input);
  if (failure?.result === 'failed') return { judgement: failure };
  const build = findStoppingBuild(strategy, input);
  if (build !== undefined) return { judgement: build, hold: explain(build, suite, input) };
  if (failure !== undefined) return { judgement: failure, hold: explain(failure, suite, input) };
  const obstacle = strategy.find((run) => run.obstacle)?.obstacle;
  if (obstacle)
    return { judgement: { result: 'not-run', cause: obstacle }, hold: holdFor({ code: 'test-job', subject: 'test' }) };
  return judgeCounts(strategy, suite, input);
}

/** If no test has passed after a failed build, the build's error tells more than theirs. */
function findStoppingBuild(strategy: readonly TestRun[], input: SuiteInput): JudgedStep | undefined {
  const [step] = listFailedBuilds(strategy, input.change);
  const hasNoPass = !passes(strategy, input.change) && !tallyOf(strategy, input).after.passed;
  return step && hasNoPass ? { step, ...judgeStep(step, input) } : undefined;
}

/** Like `findFailure`, but qualifies a failure that the base commit has too. */
function findTestFailure(strategy: readonly TestRun[], input: SuiteInput): JudgedStep | undefined {
  const failure = findFailure(strategy, input);
  if (failure?.result !== 'fails-on-base' && failure?.result !== 'not-comparable') return failure;
  // Equal failures say nothing if other tests have stopped running.
  const result = hidesLostTests(strategy, input) ? 'not-comparable' : failure.result;
  const mayNeedLfsFiles = input.pipeline.lacksLfsFiles && !lacksInstall(failure.step);
  if (!mayNeedLfsFiles) return { ...failure, result };
  return { ...failure, result, cause: failure.cause ?? { code: 'ci-step', subject: 'git lfs pull' } };
}

/** Judges a strategy in which no step has failed: its tests must have run, and none may be lost. */
function judgeCounts(strategy: readonly TestRun[], suite: Suite, input: SuiteInput): StrategyJudgement {
  const [row] = toRow(strategy, input, { result: 'passed' });
  const subject = toProblemSubject(formatWithFolder(row?.name ?? '', row?.folder ?? ''));
  const gap = maySkip(strategy, input) ? findSkipGap(suite, input) : undefined;
  if (row && hasLostTests(strategy, suite, input)) {
    const removedTests = gap === undefined && isOrdinaryRemoval(strategy, input) && countRemovedTests(strategy, input);
    const hold = { ...holdFor({ code: 'removed', subject }), ...(removedTests && { removedTests }) };
    return { judgement: { result: 'removed' }, hold };
  }
  const hasRun = passes(strategy, input.change);
  if (suite.borrowed && !hasRun)
    return { judgement: { result: 'no-tests' }, hold: holdFor({ code: 'no-tests', subject }) };
  const isCounted = strategy === suite.primaryStrategy || hasEnoughTests(strategy, suite, input);
  if (!hasRun || !isCounted) return { judgement: { result: 'no-tests' }, hold: gap && holdFor(gap) };
  if (hasLostCount(strategy, input))
    return { judgement: { result: 'passed' }, hold: holdFor({ code: 'no-count', subject }) };
  return { judgement: { result: 'passed' }, hold: gap && holdFor(gap) };
}

/** The tests do not work on the starting commit. This names the step that failed first, and calls nothing the cause. */
function explain(
  { step, result, cause, failure }: JudgedStep,
  { isRequired }: Suite,
  input: SuiteInput,
): SuiteJudgement['hold'] {
  const isPcAtFault = cause !== undefined && !findCauseRow(cause.code)?.isGuess;
  const isNewHost = cause?.code === 'blocked-host' && findStep(input.start, step.id)?.type !== 'failed';
  if (!isRequired && result === 'not-run' && !isNewHost) return undefined;
  const haveTestsFailed = result !== 'not-run' && step.tests !== null;
  const type = isRequired && (haveTestsFailed || !isPcAtFault) ? 'failed' : 'not-run';
  const { steps = [] } = jobOf(input.change, step) ?? {};
  // The install comes before every step.
  const earlierSteps = lacksInstall(step) ? [] : steps.slice(0, steps.indexOf(step));
  const earlier = earlierSteps.find((one) => one.type === 'failed' && one.role === 'prepare');
  const earlierFailure = cause?.code === 'ci-service' ? undefined : earlier && judgeStep(earlier, input).failure;
  const failures = [earlierFailure, failure].flatMap((one) => one ?? []);
  const { command = step.name, folder = step.folder } = failures[0] ?? {};
  const subject = toProblemSubject(formatWithFolder(command, folder));
  const missingProgram = findMissingProgram(earlier && earlierFailure ? earlier : step);
  const hold = { type, failures, ...(missingProgram && { missingProgram }) } as const;
  if ((earlierFailure && !isNewHost) || cause?.code === 'fails-on-base')
    return { ...hold, problem: { code: 'fails-on-base', subject } };
  // In a problem, these two name the command.
  if (cause?.code === 'no-route') return { ...hold, problem: { ...cause, subject } };
  if (cause?.code === 'missing-program')
    return { ...hold, problem: { ...cause, subject: toProblemSubject(step.name) } };
  return { ...hold, problem: cause ?? { code: result === 'not-comparable' ? result : 'fails-on-base', subject } };
}

function hasLostTests(strategy: readonly TestRun[], { serviceRuns }: Suite, input: SuiteInput): boolean {
  const { before, passed, skipped, listed } = tallyOf(strategy, input);
  const passedSteps = stepsOf(strategy, input.change).filter((step) => step.role === 'test' && hasPassed(step));
  if (passedSteps.length === 0 && before.passed) return true;
  const isCounted = passedSteps.length > 0 && passedSteps.every(({ tests }) => tests?.passed);
  if (input.deletesTestFiles && !isCounted) return true;
  if (passed === 'fewer' || hidesLostTests(strategy, input)) return true;
  // A test that skips itself here is one that a job with a service runs.
  if (serviceRuns.length > 0 && listed === 'fewer') return true;
  // A failing test that was fixed adds to the count. One that was deleted or skipped does not.
  const wasRed = stepsOf(strategy, input.start).some(({ type }) => type === 'failed');
  return wasRed && passed === 'same' && (input.deletesTestFiles || skipped === 'more');
}

/** Whether a person can see which tests are lost: the diff removes them, or the runner reports them as skipped. */
function isOrdinaryRemoval(strategy: readonly TestRun[], input: SuiteInput): boolean {
  const { change, changedPaths, addedTestFiles } = input;
  const { skipped, listed } = tallyOf(strategy, input);
  const editsTests = changedPaths.some((path) => mayHoldTests(path) && !addedTestFiles.includes(path));
  const isVisible = editsTests || (skipped === 'more' && isNoLoss(listed));
  return isVisible && passes(strategy, change) && !endsBeforeTests(strategy, input) && !hasLostCount(strategy, input);
}

/** Without counts, each deleted file stands for one test. */
const countRemovedTests = (strategy: readonly TestRun[], input: SuiteInput): number =>
  tallyOf(strategy, input).lostCount || input.deletedTestFiles.length || 1;

/** Adds up the suites that lose tests, or else those that pass while more tests do not run. */
export function toTestCounts(suites: readonly SuiteJudgement[], input: SuiteInput): Verdict['testCounts'] {
  const losing = suites.filter(({ hold }) => hold?.problem.code === 'removed');
  const skipping = suites.filter((one) => one.hasPassed && tallyOf(one.strategy, input).unrun === 'more');
  const strategy = (losing.length > 0 ? losing : skipping).flatMap((one) => one.strategy);
  const { before, after, passed, unrun } = tallyOf(strategy, input);
  // The loss may lie with a runner that counts nothing.
  const showsDifference = passed === 'fewer' || unrun === 'more' || unrun === 'fewer';
  if (passed === 'unknown' || !showsDifference) return undefined;
  return { before: toShownCounts(before), after: toShownCounts(after) };
}

/** Some tools and scripts print a count only if a test fails. Behind a pipe, though, the count is all that there is. */
const mayPassQuietly = (step: StepResult): boolean =>
  step.type === 'failed' &&
  step.failure.exitCode !== 0 &&
  ecosystems.every((row) => row.mayPassQuietly || !step.tests?.ecosystems.includes(row.name));

/** Whether a strategy has stopped printing its count. It may have another reporter now, end early, or run nothing. */
export const hasLostCount = (strategy: readonly TestRun[], input: SuiteInput, results = input.change): boolean =>
  stepsOf(strategy, results).every(({ tests }) => tests === null) &&
  !stepsOf(strategy, input.start).some(mayPassQuietly) &&
  Boolean(tallyOf(strategy, input).before.passed);

/** Skipped is not passed: every job of the project that has a service must have passed here, with all that CI gives it. */
function findSkipGap({ serviceRuns }: Suite, { pipeline, change }: SuiteInput): CheckProblem | undefined {
  for (const run of serviceRuns) {
    const { obstacle, jobId, stepIds } = run;
    const missing = change[jobId]?.services.find(
      (one) => !(one.type === 'running' || ('hasServer' in one && one.hasServer)),
    );
    if (missing !== undefined) return { code: 'ci-service', subject: toProblemSubject(nameService(missing)) };
    if (obstacle?.code === 'ci-service' || obstacle?.code === 'ci-variable')
      return { ...obstacle, subject: toProblemSubject(obstacle.subject) };
    const isOpen = (id: string): boolean =>
      !hasPassed(findStep(change, id)) && findStep(change, id)?.type !== 'skipped';
    if (
      obstacle !== null ||
      stepIds.some(isOpen) ||
      !stepsOf([run], change).some((one) => one.role === 'test' && hasPassed(one))
    )
      return { code: 'test-job', subject: toProblemSubject(pipeline.jobs.find(({ id }) => id === jobId)?.name ?? '') };
  }
  return undefined;
}

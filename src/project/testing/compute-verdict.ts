import { inlineCode } from '../../base/lines.ts';
import type { TestProblem } from '../../protocol/causes.ts';
import type { CheckResult } from '../../protocol/checks.ts';
import type { SourceFile } from '../projects.ts';
import { compareFailures } from '../shell/failures.ts';
import type { CommandFailure, CommandStage } from '../shell/shell.ts';
import type { CheckCause, CheckRun } from './check.ts';
import type { CheckPlan } from './plan.ts';
import { type CheckReport, createVerdict, type FailureReport, toProblemSubject, type Verdict } from './verdict.ts';
import type { Weakening } from './weakened-checks.ts';

export const commandNotFoundCode = 127;

const stageOrder: readonly CommandStage[] = ['install', 'build', 'check', 'test'];

export interface VerdictInput {
  readonly plan: Pick<CheckPlan, 'skipped' | 'sources'>;
  readonly runs: readonly CheckRun[];
  /** The runs on the base, by check id, as far as they are known. */
  readonly baseRuns: ReadonlyMap<string, CheckRun>;
  /** By check id, how the change may have weakened it. */
  readonly weakenings?: ReadonlyMap<string, Weakening>;
  /** A problem of this PC that the output does not mention, but that may explain failures. */
  readonly suspectedObstacle: CheckCause | null;
}

interface Judgement {
  readonly result: CheckResult;
  readonly cause?: CheckCause | undefined;
  readonly failure?: FailureReport;
  /** Set if the check counts and has not passed. */
  readonly verdict?: 'failed' | 'not-run';
}

/**
 * The repository's CI says what to run, and the base says what counts. A change is verified if every check that counts
 * has passed, if tests have run for each of its source files, and if it has taken no check away.
 */
export function computeVerdict(input: VerdictInput): Verdict {
  const { plan, runs } = input;
  const judged = runs.map((run) => ({ ...run.check.command, ...judge(run, input) }));
  const checks: readonly CheckReport[] = [
    ...judged.map(({ name, folder, result, cause }) => ({ name, folder, result, cause })),
    ...plan.skipped,
  ];
  const blamed = judged.flatMap(({ result, failure }) => (result === 'failed' && failure ? [failure] : []));
  // Checks that share an install or a build share its failure.
  const failures = [...new Map(blamed.map((one) => [`${one.folder} ${one.command}`, one])).values()];
  if (failures.length > 0) return createVerdict('failed', { checks, failures });
  const deciding = judged.find(({ verdict }) => verdict === 'failed') ?? judged.find(({ verdict }) => verdict);
  if (deciding?.verdict !== undefined) {
    const { verdict, result, cause, failure, name } = deciding;
    const problem: TestProblem = cause ?? { code: result, subject: failure?.command ?? name };
    const subject = result === 'not-run' ? problem.subject : toProblemSubject(problem.subject);
    return createVerdict(verdict, { checks, failures: failure ? [failure] : [], problem: { ...problem, subject } });
  }
  const testRuns = runs.filter(({ check, tests }) => check.kind === 'test' || check.isRequired || tests !== null);
  const passedRuns = testRuns.filter(({ type }) => type === 'passed' || type === 'rewrote');
  const untested = plan.sources.find((source) => !passedRuns.some((run) => coversSource(run, source)));
  if (passedRuns.length > 0 && untested === undefined) return createVerdict('passed', { checks });
  if (untested !== undefined && passedRuns.length > 0)
    return createVerdict('not-run', { checks, reason: `no tests were found for ${inlineCode(untested.path)}` });
  const skipping = testRuns.find(({ tests }) => tests?.passed === 0)?.check;
  if (skipping !== undefined) {
    const { code, subject } = skipping.lacks ?? { code: 'no-tests', subject: skipping.command.name };
    return createVerdict('not-run', { checks, problem: { code, subject: toProblemSubject(subject) } });
  }
  const reason = testRuns.length > 0 ? 'there are no tests' : noCommandReason;
  return createVerdict('not-run', { checks, reason });
}

const noCommandReason = 'no test command was given, and none was found in the repository';

/** Tests of one project do not vouch for another. */
const coversSource = ({ check, tests }: CheckRun, { testedBy, ecosystem, folder }: SourceFile): boolean =>
  testedBy.includes(check.project?.id ?? '') ||
  (check.kind === 'step' &&
    !check.isPartial &&
    check.command.folder === folder &&
    tests?.ecosystems.includes(ecosystem) === true);

function judge(run: CheckRun, input: VerdictInput): Judgement {
  const { id, command, isRequired } = run.check;
  const baseRun = input.baseRuns.get(id);
  switch (run.type) {
    case 'lacks-program': {
      const cause = { code: 'missing-program', subject: toProblemSubject(command.name) } as const;
      return { result: 'not-run', cause, ...(isRequired && { verdict: 'not-run' }) };
    }
    case 'failed':
      return judgeFailure(run, baseRun, input);
    case 'rewrote': {
      // A step that stamps a version into a file does so on the base too.
      const paths = run.paths.filter((path) => baseRun?.type !== 'rewrote' || !baseRun.paths.includes(path));
      if (paths.length === 0) break;
      const exitDescription = 'has rewritten files of the change: run it, and commit what it writes';
      const failure = { command: command.name, folder: command.folder, exitDescription, output: paths.join('\n') };
      return { result: 'failed', failure };
    }
  }
  const weakening = input.weakenings?.get(id);
  if (weakening === 'script' || hasLostTests(run, baseRun, weakening === 'tests'))
    return { result: 'removed', verdict: 'not-run' };
  return { result: run.type === 'no-tests' ? 'no-tests' : 'passed' };
}

function hasLostTests({ tests }: CheckRun, baseRun: CheckRun | undefined, isSuspect: boolean): boolean {
  if (baseRun === undefined || baseRun.type === 'no-tests') return false;
  const before = baseRun.tests?.passed ?? null;
  return before === null ? isSuspect : (tests?.passed ?? 0) < before;
}

type FailedRun = Extract<CheckRun, { type: 'failed' }>;

function judgeFailure(run: FailedRun, baseRun: CheckRun | undefined, input: VerdictInput): Judgement {
  const { check, failure } = run;
  const report = toFailureReport(failure, check.command.folder);
  const notRun = (cause: CheckCause): Judgement => ({
    result: 'not-run',
    cause,
    failure: report,
    ...(check.isRequired && { verdict: 'not-run' }),
  });
  // The change may legitimately need a dependency from a blocked host.
  if (failure.stage === 'install' && failure.obstacle?.code === 'blocked-host')
    return { ...notRun(failure.obstacle), ...(baseRun?.type !== 'failed' && { verdict: 'not-run' }) };
  if (baseRun?.type !== 'failed' || stageOrder.indexOf(failure.stage) < stageOrder.indexOf(baseRun.failure.stage))
    return { result: 'failed', failure: report };
  const comparison = compareRuns(run, baseRun);
  // Output that names neither a test nor a line of the sources comes from a tool that does not work here.
  const isBrokenTool = !check.isRequired && run.tests === null && !failure.summary.hasLocation;
  // `gofmt -l` only lists files.
  const namesChangedFile = input.plan.sources.some(
    ({ path }) => failure.tail.includes(path) && !baseRun.failure.tail.includes(path),
  );
  if (isBrokenTool && namesChangedFile) return { result: 'failed', failure: report };
  if (comparison.type === 'worse' && !(isBrokenTool && baseRun.tests === null))
    return { result: 'failed', failure: { ...report, newFailures: comparison.added } };
  const isProgramMissing = [failure, baseRun.failure].every(({ exitCode }) => exitCode === commandNotFoundCode);
  const obstacle: CheckCause | null =
    failure.obstacle ??
    baseRun.failure.obstacle ??
    baseRun.failure.suspectedObstacle ??
    (isProgramMissing ? { code: 'missing-program', subject: toProblemSubject(check.command.name) } : null) ??
    (check.isRequired ? input.suspectedObstacle : null);
  if (obstacle !== null) return notRun(obstacle);
  if (isBrokenTool) return notRun(check.lacks ?? { code: 'fails-on-base', subject: check.command.name });
  return {
    result: comparison.type === 'same' ? 'fails-on-base' : 'not-comparable',
    cause: check.lacks ?? findFailedPreparation(run, input) ?? baseRun.failure.missingRoute ?? undefined,
    failure: report,
    verdict: check.isRequired ? 'failed' : 'not-run',
  };
}

/**
 * Equal failures prove nothing about tests that did not run. A test program may have aborted earlier, or a linter before
 * it may have failed. So tests are comparable only if both runs say how far they came.
 */
function compareRuns(run: FailedRun, baseRun: FailedRun): ReturnType<typeof compareFailures> {
  if (run.failure.stage !== baseRun.failure.stage) return { type: 'unclear' };
  const comparison = compareFailures(run.failure.summary, baseRun.failure.summary);
  if (comparison.type !== 'same' || run.failure.stage === 'install' || run.failure.stage === 'build') return comparison;
  if (!run.check.isRequired && baseRun.tests === null) return comparison;
  const hasComeAsFar = run.tests !== null && (run.tests.passed ?? 0) >= (baseRun.tests?.passed ?? 0);
  return hasComeAsFar ? comparison : { type: 'unclear' };
}

/** Finds an earlier step of the same job that does not work here. */
function findFailedPreparation(run: CheckRun, { runs }: VerdictInput): CheckCause | undefined {
  const step = runs
    .slice(0, runs.indexOf(run))
    .find((other) => other.check.job === (run.check.job ?? null) && other.type === 'failed' && other.tests === null);
  return step?.type === 'failed' && !step.failure.summary.hasLocation
    ? { code: 'ci-step', subject: step.check.command.name }
    : undefined;
}

const maxEarlierLines = 20;

/** A table of coverage can push the failing test out of the end of the output. */
export function toFailureReport(failure: CommandFailure, folder: string, tail = failure.tail): FailureReport {
  const { command, exitDescription, summary } = failure;
  const shownText = tail.replaceAll(/\s+/g, ' ');
  const earlierLines = [...summary.failureLines.values()].flat().filter((line) => !shownText.includes(line));
  const output = earlierLines.length === 0 ? tail : [...earlierLines.slice(0, maxEarlierLines), '…', tail].join('\n');
  return { command, folder, exitDescription, output };
}

/** Whether two runs have failed in the same way. */
export const isSameFailure = (run: CheckRun, other: CheckRun | undefined): boolean =>
  run.type === 'failed' &&
  other?.type === 'failed' &&
  compareFailures(run.failure.summary, other.failure.summary).type === 'same';

import type { Tree } from '../../ecosystems/tree.ts';
import type { CheckResult } from '../../protocol/checks.ts';
import { nameService } from '../environment/report.ts';
import { type FailureReport, toProblemSubject } from '../judge/verdict.ts';
import { compareFailures, findTestName } from '../run/shell/failures.ts';
import type { CommandFailure, CommandStage } from '../run/shell/shell.ts';
import type { CheckCause, CheckRun } from './check.ts';
import type { CheckPlan } from './plan.ts';

export const commandNotFoundCode = 127;

/** `make` ends with an exit code of its own, and prints that of its command. */
const lacksProgram = ({ exitCode, tail }: CommandFailure): boolean =>
  exitCode === commandNotFoundCode ||
  /(?:\] Error 127|: command not found|executable file not found in \$PATH)(?: .*)?$/.test(tail);

const stageOrder: readonly CommandStage[] = ['install', 'prepare', 'build', 'check', 'test'];

export interface JudgeInput {
  readonly plan: Pick<CheckPlan, 'sources'>;
  /** The runs on the starting commit, by check id, as far as they are known. */
  readonly baseRuns: ReadonlyMap<string, CheckRun>;
  /** Whether the change deletes test files. It decides only where the counts cannot. */
  readonly deletesTestFiles?: boolean | undefined;
}

export interface Judgement {
  readonly result: CheckResult;
  readonly cause?: CheckCause | undefined;
  readonly failure?: FailureReport;
  /** Set if the result keeps the change from being verified, although the change breaks nothing. */
  readonly verdict?: 'failed' | 'not-run';
}

/** Judges one run by the same check's run on the starting commit. */
export function judge(run: CheckRun, input: JudgeInput): Judgement {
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
      // A step that stamps a version into a file does so without the change too.
      const paths = run.paths.filter((path) => baseRun?.type !== 'rewrote' || !baseRun.paths.includes(path));
      if (paths.length === 0) break;
      const exitDescription = 'has rewritten files of the change: run it, and commit what it writes';
      const failure = { command: command.name, folder: command.folder, exitDescription, output: paths.join('\n') };
      return { result: 'failed', failure };
    }
  }
  if (run.check.kind === 'test' && hasLostTests(run, input)) return { result: 'removed', verdict: 'not-run' };
  return { result: run.type === 'no-tests' ? 'no-tests' : 'passed' };
}

function hasLostTests({ check, type, tests }: CheckRun, { baseRuns, deletesTestFiles = false }: JudgeInput): boolean {
  const baseRun = baseRuns.get(check.id);
  const [before = null, after = null] = [baseRun?.tests?.passed, type === 'no-tests' ? 0 : tests?.passed];
  if (before === null || after === null) return !after && deletesTestFiles;
  // A failing test that was fixed adds to the count. One that was deleted or skipped does not.
  const skipsMore = (tests?.skipped ?? NaN) > (baseRun?.tests?.skipped ?? NaN);
  return after < before || (after === before && baseRun?.type === 'failed' && (deletesTestFiles || skipsMore));
}

/**
 * Whether a suite that prints its count when it passes has stopped doing so. It may have another reporter now, or run
 * nothing. A failed run on the starting commit shows nothing: some tools print only what fails.
 */
export const hasLostCount = ({ type, tests }: CheckRun, baseRun: CheckRun | undefined): boolean =>
  type === 'passed' && tests === null && baseRun?.type === 'passed' && Boolean(baseRun.tests?.passed);

type FailedRun = Extract<CheckRun, { type: 'failed' }>;

/** Tests may print such lines too, and so may a linter that has found something. */
const isFailedDownload = ({ failure: { summary, stage }, tests }: FailedRun): boolean =>
  summary.hasFailedDownload === true && !summary.hasLocation && (stage === 'test' ? tests === null : !tests?.passed);

/** Whether the failure may be gone in the next task, so that it is not worth remembering. */
export const isTransient = (run: CheckRun): boolean =>
  run.type === 'failed' &&
  (run.missingService?.type === 'failed' || (isFailedDownload(run) && run.failure.obstacle === null));

const failedTestsOf = ({ tests, failure }: FailedRun, lines = failureLinesOf(failure)): FailureReport['failedTests'] =>
  tests?.failed === undefined ? undefined : { count: tests.failed, name: findTestName(lines) };

const failureLinesOf = ({ summary }: CommandFailure): readonly string[] => [
  ...new Set([...summary.failureLines.values()].flat()),
];

function judgeFailure(run: FailedRun, baseRun: CheckRun | undefined, input: JudgeInput): Judgement {
  const { check, failure } = run;
  const report = { ...toFailureReport(failure, check.command.folder), failedTests: failedTestsOf(run) };
  const notRun = (cause: CheckCause): Judgement => ({
    result: 'not-run',
    cause,
    failure: report,
    ...(check.isRequired && { verdict: 'not-run' }),
  });
  // The change may legitimately need a dependency from a blocked host.
  if (failure.stage === 'install' && failure.obstacle?.code === 'blocked-host')
    return { ...notRun(failure.obstacle), ...(baseRun?.type !== 'failed' && { verdict: 'not-run' }) };
  if (isFailedDownload(run))
    return notRun(failure.obstacle ?? { code: 'download', subject: toProblemSubject(check.command.name) });
  // Unless the check is known to do without the service, nobody can tell whether the change has a fault.
  const { missingService } = run;
  if (missingService?.type === 'failed' && !(baseRun?.type === 'passed' && baseRun.missingService?.type === 'failed')) {
    const { message, tail } = missingService.problem;
    const output = [report.output, `${nameService(missingService)}: ${message}`, tail].filter(Boolean).join('\n\n');
    const cause = { code: 'ci-service', subject: toProblemSubject(nameService(missingService)) } as const;
    return { ...notRun(cause), failure: { ...report, output }, ...(check.isRequired && { verdict: 'failed' }) };
  }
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
    return {
      result: 'failed',
      failure: { ...report, newFailures: comparison.added, failedTests: failedTestsOf(run, comparison.added) },
    };
  const isProgramMissing = [failure, baseRun.failure].every(lacksProgram);
  const obstacle: CheckCause | null =
    failure.obstacle ??
    baseRun.failure.obstacle ??
    (isProgramMissing ? { code: 'missing-program', subject: toProblemSubject(check.command.name) } : null);
  if (obstacle !== null) return notRun(obstacle);
  if (isBrokenTool) return notRun({ code: 'fails-on-base', subject: check.command.name });
  return {
    result: comparison.type === 'same' ? 'fails-on-base' : 'not-comparable',
    cause: baseRun.failure.missingRoute ?? undefined,
    failure: report,
    ...(check.kind === 'test' && { verdict: check.isRequired ? 'failed' : 'not-run' }),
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

const maxEarlierLines = 20;

/** A table of coverage can push the failing test out of the end of the output. */
export function toFailureReport(failure: CommandFailure, folder: string, tail = failure.tail): FailureReport {
  const { command, exitDescription } = failure;
  const shownText = tail.replaceAll(/\s+/g, ' ');
  const earlierLines = failureLinesOf(failure).filter((line) => !shownText.includes(line));
  const output = earlierLines.length === 0 ? tail : [...earlierLines.slice(0, maxEarlierLines), '…', tail].join('\n');
  return { command, folder, exitDescription, output };
}

/**
 * Returns why a step that has failed on the starting commit cannot work on this PC. Returns null if it may have found a
 * fault, which the next commit can fix: it is silent, or it names a test or a file of the repository.
 */
export function findWhyBroken(run: CheckRun, tree: Tree): CheckCause | null {
  if (run.type !== 'failed' || run.failure.exitCode === null || isTransient(run)) return null;
  const { obstacle, summary, tail } = run.failure;
  const subject = toProblemSubject(run.check.command.name);
  // Tests that need a blocked host leave the others working.
  if (obstacle !== null && !run.tests?.passed) return obstacle;
  if (lacksProgram(run.failure)) return { code: 'missing-program', subject };
  if (run.tests !== null || summary.hasLocation) return null;
  const names = new Set(tree.paths.map((path) => path.slice(path.lastIndexOf('/') + 1)));
  const namesFile = tail.match(/[\w-]*\.[\w.-]*\w/g)?.some((word) => names.has(word));
  return tail === '' || namesFile ? null : { code: 'fails-on-base', subject };
}

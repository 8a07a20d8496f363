/** One rule judges a step: a failure counts if the starting commit does not have it. */

import { pluralize } from '../../base/console-text.ts';
import type { CheckCause } from '../../protocol/check-causes.ts';
import type { CheckResult } from '../../protocol/checks.ts';
import {
  bareLinesOf,
  failureLinesOf,
  listFailedTestKeys,
  listTestNames,
  namesFailedTest,
  withoutOldFailures,
} from '../failure-lines.ts';
import { stepIdsOf } from '../pipeline.ts';
import {
  type CommandFailure,
  type CommandStage,
  type Comparison,
  exceededLimitOf,
  type FailedStep,
  findStep,
  type JobResult,
  jobOf,
  lacksInstall,
  nameService,
  type StepResult,
} from '../results.ts';
import { findNeededHost, findNewlyBlockedHost, isIncidentalDownload } from './blocked-hosts.ts';
import { findBrowserCause } from './browsers.ts';
import { compareFailures, toFailureReport } from './failures.ts';
import { type FailureReport, toProblemSubject } from './verdict.ts';

export interface Judgement {
  /** `failed` means that the change is at fault. */
  readonly result: CheckResult;
  readonly cause?: CheckCause | undefined;
  readonly failure?: FailureReport;
}

export const commandNotFoundCode = 127;

/** `make` ends with an exit code of its own, and prints that of its command. */
export const lacksProgram = ({ exitCode, tail }: CommandFailure): boolean =>
  exitCode === commandNotFoundCode ||
  /(?:\] Error 127|: command not found|executable file not found in \$PATH)(?: .*)?$/.test(tail);

export function findMissingProgram(step: StepResult): string | undefined {
  if (step.type === 'failed') return step.failure.summary.missingProgram ?? undefined;
  return step.type === 'lacks-program' ? (step.program ?? undefined) : undefined;
}

export const toMissingProgram = (step: StepResult): CheckCause => ({
  code: 'missing-program',
  subject: toProblemSubject(findMissingProgram(step) ?? step.name),
});

export const hasRunTests = ({ tests, failure }: FailedStep): boolean =>
  tests !== null || namesFailedTest(failure) || (failure.exitCode === null && listFailedTestKeys(failure).length > 0);

/** Tests may print such lines too, and so may a linter that has found something. */
export function isFailedDownload(step: FailedStep): boolean {
  const { summary, stage } = step.failure;
  const hasRunNone = stage === 'test' ? !hasRunTests(step) : !step.tests?.passed;
  return summary.hasFailedDownload && !summary.hasLocation && hasRunNone;
}

export const findFailedService = (job: JobResult | undefined) => job?.services.find((one) => one.type === 'failed');

export function judgeStep(step: StepResult, comparison: Comparison): Judgement {
  const before = findStep(comparison.start, step.id);
  switch (step.type) {
    case 'lacks-program':
      return { result: 'not-run', cause: toMissingProgram(step) };
    case 'failed':
      return judgeFailure(step, before, comparison);
    case 'rewrote': {
      // A step that stamps a version into a file does so without the change too.
      const paths = step.paths.filter((path) => before?.type !== 'rewrote' || !before.paths.includes(path));
      const exitDescription = 'has rewritten files of the change: run it, and commit what it writes';
      const failure = { command: step.name, folder: step.folder, exitDescription, output: paths.join('\n') };
      return paths.length === 0 ? { result: 'passed' } : { result: 'failed', failure };
    }
    default:
      return { result: step.type === 'no-tests' ? 'no-tests' : 'passed' };
  }
}

export const isBlamed = (step: StepResult, comparison: Comparison): boolean =>
  judgeStep(step, comparison).result === 'failed';

const stageOrder: readonly CommandStage[] = ['install', 'build', 'prepare', 'check', 'test'];

/** Counts the failed tests, and names the first that `lines` report. */
const failedTestsOf = ({ tests, failure }: FailedStep, lines: readonly string[]): FailureReport['failedTests'] =>
  tests?.failed === undefined
    ? undefined
    : { count: tests.failed, name: listTestNames(bareLinesOf(failure, lines))[0] };

const reportOf = (step: FailedStep): FailureReport => ({
  ...toFailureReport(step.failure, step.folder),
  failedTests: failedTestsOf(step, failureLinesOf(step.failure)),
});

function judgeFailure(step: FailedStep, before: StepResult | undefined, comparison: Comparison): Judgement {
  const limit = exceededLimitOf(step);
  // A limit that only the change exceeds stays its failure, or a larger PC would verify a real leak.
  if (limit) return { result: exceededLimitOf(before) ? 'not-run' : 'failed', cause: limit, failure: reportOf(step) };
  const missingResource = findMissingResource(step, comparison);
  if (missingResource) return { result: 'not-run', cause: missingResource, failure: reportOf(step) };
  const withoutService = judgeFailedService(step, before, comparison);
  if (withoutService) return withoutService;
  if (before?.type !== 'failed' || failsEarlier(step, before)) return { result: 'failed', failure: reportOf(step) };
  return judgeFailureOnBoth(step, before, comparison);
}

const failsEarlier = (step: FailedStep, before: FailedStep): boolean =>
  stageOrder.indexOf(step.failure.stage) < stageOrder.indexOf(before.failure.stage);

/** Returns the variable, toolchain, host, browser or download that this PC could not give to the step. */
function findMissingResource(step: FailedStep, comparison: Comparison): CheckCause | undefined {
  const { failure } = step;
  if (failure.missingVariable) return { code: 'missing-variable', subject: toProblemSubject(failure.missingVariable) };
  const { missingRust, failedHost, hasLocation } = failure.summary;
  if (missingRust && !hasRunTests(step) && !hasLocation)
    return { code: 'missing-version', subject: `rust ${missingRust}` };
  const neededHost = findNeededHost(step, comparison);
  // The change may rightly need a dependency from a blocked host.
  if (lacksInstall(step) && neededHost) return neededHost;
  const newHost = findNewlyBlockedHost(step, comparison);
  if (newHost) return newHost;
  const browserCause = findBrowserCause(step, comparison);
  if (browserCause) return browserCause;
  if (!isFailedDownload(step) || isIncidentalDownload(step, comparison)) return undefined;
  const subject = lacksInstall(step) && failedHost ? `${failure.command}, from ${failedHost}` : step.name;
  return neededHost ?? failure.obstacle ?? { code: 'download', subject: toProblemSubject(subject) };
}

/** If a service of the job has failed, nobody can tell whether the change has a fault. */
function judgeFailedService(
  step: FailedStep,
  before: StepResult | undefined,
  { change, start }: Comparison,
): Judgement | undefined {
  const service = step.role === 'check' ? undefined : findFailedService(jobOf(change, step));
  if (!service) return undefined;
  const hasPassedWithoutService = before?.type === 'passed' && findFailedService(jobOf(start, before));
  if (hasPassedWithoutService) return undefined;
  const report = reportOf(step);
  const { message, tail } = service.problem;
  const output = [report.output, `${nameService(service)}: ${message}`, tail].filter(Boolean).join('\n\n');
  const cause = { code: 'ci-service', subject: toProblemSubject(nameService(service)) } as const;
  return { result: 'not-run', cause, failure: { ...report, output } };
}

function reportNewFailures(step: FailedStep, before: FailedStep, added: readonly string[]): FailureReport {
  const report = { ...reportOf(step), failedTests: failedTestsOf(step, added) };
  if (added.length > 0)
    return { ...report, output: withoutOldFailures(step.failure, report.output, added), newFailures: added };
  const [now, earlier] = [step.tests?.failed ?? 0, before.tests?.failed ?? 0];
  return { ...report, exitDescription: `fails ${pluralize(now, 'test')}, instead of ${earlier} without the change` };
}

/** Judges a step that also fails on the base commit, in the same stage or an earlier one. */
function judgeFailureOnBoth(step: FailedStep, before: FailedStep, { pipeline }: Comparison): Judgement {
  const { failure } = step;
  const report = reportOf(step);
  const difference = compareFailures(step, before);
  const isPrimary = pipeline.suites.some(({ primaryStrategy }) => stepIdsOf(primaryStrategy).includes(step.id));
  // Output that names neither a test nor a line of the sources comes from a tool that does not work here.
  const namesNothing = !isPrimary && !hasRunTests(step) && !failure.summary.hasLocation;
  const isProgramMissing = [failure, before.failure].every(lacksProgram);

  // `gofmt -l` only lists files. But `make` also prints the file that it has tried to give to a missing compiler.
  const isNewlyNamed = (path: string) => failure.tail.includes(path) && !before.failure.tail.includes(path);
  const listsNewFile = namesNothing && !isProgramMissing && pipeline.sources.some(({ path }) => isNewlyNamed(path));
  if (listsNewFile) return { result: 'failed', failure: report };

  const isBrokenOnBoth = namesNothing && before.tests === null;
  if (difference.type === 'worse' && !isBrokenOnBoth)
    return { result: 'failed', failure: reportNewFailures(step, before, difference.added) };

  const obstacle = failure.obstacle ?? before.failure.obstacle ?? (isProgramMissing ? toMissingProgram(step) : null);
  // A test command without a count may have run its tests all the same, and one of them may need the blocked host.
  const isTestCommand = isPrimary && failure.stage === 'test' && !isProgramMissing;
  const mayHaveRunTests = hasRunTests(step) || isTestCommand;
  if (!mayHaveRunTests && obstacle !== null) return { result: 'not-run', cause: obstacle, failure: report };
  if (!mayHaveRunTests && namesNothing)
    return { result: 'not-run', cause: { code: 'fails-on-base', subject: step.name }, failure: report };

  return {
    result: difference.type === 'same' ? 'fails-on-base' : 'not-comparable',
    cause: obstacle ?? before.failure.missingRoute ?? undefined,
    failure: report,
  };
}

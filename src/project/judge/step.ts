/** One rule judges a step: a failure counts if the starting commit does not have it. */
import type { CheckResult } from '../../protocol/checks.ts';
import { type Cause, isChecking, stepIdsOf } from '../pipeline.ts';
import {
  blockedHostsOf,
  browserFaultsOf,
  type CommandFailure,
  type CommandStage,
  type Comparison,
  type FailedStep,
  findStep,
  type JobResult,
  lacksInstall,
  nameService,
  type Results,
  type StepResult,
} from '../results.ts';
import { findNeededHost, findNewlyBlockedHost, isIncidentalDownload } from './blocked-hosts.ts';
import { findBrowserCause } from './browsers.ts';
import {
  compareFailures,
  failureLinesOf,
  listErrors,
  listFailedTestKeys,
  listTestNames,
  namesFailedTest,
  toFailureReport,
} from './failures.ts';
import { type FailureReport, toProblemSubject } from './verdict.ts';

export interface Judgement {
  /** `failed` means that the change is at fault. */
  readonly result: CheckResult;
  readonly cause?: Cause | undefined;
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

const toMissingProgram = (step: StepResult): Cause => ({
  code: 'missing-program',
  subject: toProblemSubject(findMissingProgram(step) ?? step.name),
});

const hasRunTests = ({ tests, failure }: FailedStep): boolean =>
  tests !== null || namesFailedTest(failure) || (failure.exitCode === null && listFailedTestKeys(failure).length > 0);

/** Tests may print such lines too, and so may a linter that has found something. */
export function isFailedDownload(step: FailedStep): boolean {
  const { summary, stage } = step.failure;
  const hasRunNone = stage === 'test' ? !hasRunTests(step) : !step.tests?.passed;
  return summary.hasFailedDownload && !summary.hasLocation && hasRunNone;
}

const jobOf = (results: Results, step: StepResult): JobResult | undefined =>
  Object.values(results).find(({ steps }) => steps.includes(step));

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

function judgeFailure(step: FailedStep, before: StepResult | undefined, comparison: Comparison): Judgement {
  const { failure, tests, role, name } = step;
  const failedTestsOf = (lines: readonly string[]) =>
    tests?.failed === undefined ? undefined : { count: tests.failed, name: listTestNames(lines)[0] };
  const report = { ...toFailureReport(failure, step.folder), failedTests: failedTestsOf(failureLinesOf(failure)) };
  const notRun = (cause: Cause): Judgement => ({ result: 'not-run', cause, failure: report });
  const { missingRust, failedHost } = failure.summary;
  if (missingRust && !hasRunTests(step) && !failure.summary.hasLocation)
    return notRun({ code: 'missing-version', subject: `rust ${missingRust}` });
  const neededHost = findNeededHost(step, comparison);
  // The change may rightly need a dependency from a blocked host.
  if (lacksInstall(step) && neededHost) return notRun(neededHost);
  const newHost = findNewlyBlockedHost(step, comparison);
  if (newHost) return notRun(newHost);
  const browserCause = findBrowserCause(step, comparison);
  if (browserCause) return notRun(browserCause);
  if (isFailedDownload(step) && !isIncidentalDownload(step, comparison)) {
    const subject = lacksInstall(step) && failedHost ? `${failure.command}, from ${failedHost}` : name;
    return notRun(neededHost ?? failure.obstacle ?? { code: 'download', subject: toProblemSubject(subject) });
  }
  // Unless the step is known to do without the service, nobody can tell whether the change has a fault.
  const service = role === 'check' ? undefined : findFailedService(jobOf(comparison.change, step));
  if (service && !(before?.type === 'passed' && findFailedService(jobOf(comparison.start, before)))) {
    const { message, tail } = service.problem;
    const output = [report.output, `${nameService(service)}: ${message}`, tail].filter(Boolean).join('\n\n');
    const cause = { code: 'ci-service', subject: toProblemSubject(nameService(service)) } as const;
    return { ...notRun(cause), failure: { ...report, output } };
  }
  if (before?.type !== 'failed' || stageOrder.indexOf(failure.stage) < stageOrder.indexOf(before.failure.stage))
    return { result: 'failed', failure: report };
  const difference = compareFailures(step, before);
  // Output that names neither a test nor a line of the sources comes from a tool that does not work here.
  const isPrimary = comparison.pipeline.suites.some(({ primaryStrategy }) =>
    stepIdsOf(primaryStrategy).includes(step.id),
  );
  const namesNothing = !isPrimary && !hasRunTests(step) && !failure.summary.hasLocation;
  const isProgramMissing = [failure, before.failure].every(lacksProgram);
  // `gofmt -l` only lists files. But `make` also prints the file that it has tried to give to a missing compiler.
  const isNewlyNamed = (path: string) => failure.tail.includes(path) && !before.failure.tail.includes(path);
  if (namesNothing && !isProgramMissing && comparison.pipeline.sources.some(({ path }) => isNewlyNamed(path)))
    return { result: 'failed', failure: report };
  if (difference.type === 'worse' && !(namesNothing && before.tests === null)) {
    const { added } = difference;
    return { result: 'failed', failure: { ...report, newFailures: added, failedTests: failedTestsOf(added) } };
  }
  const obstacle: Cause | null =
    failure.obstacle ?? before.failure.obstacle ?? (isProgramMissing ? toMissingProgram(step) : null);
  // A test command without a count may have run its tests all the same, and one of them may need the blocked host.
  const mayHaveRunTests = hasRunTests(step) || (isPrimary && failure.stage === 'test' && !isProgramMissing);
  if (!mayHaveRunTests && (obstacle !== null || namesNothing))
    return notRun(obstacle ?? { code: 'fails-on-base', subject: name });
  return {
    result: difference.type === 'same' ? 'fails-on-base' : 'not-comparable',
    cause: obstacle ?? before.failure.missingRoute ?? undefined,
    failure: report,
  };
}

/**
 * Returns why a job cannot work on this PC, by its result on the starting commit. Returns null if it has checked
 * anything, or may have found a fault that the next commit can fix: it is silent, or names a file of the repository.
 */
export function findWhyUnable(job: JobResult, paths: readonly string[]): Cause | null {
  const first = job.steps.find((step) => step.type === 'failed');
  const hasChecked = job.steps.some((step) => (step.type === 'passed' && isChecking(step)) || step.tests?.passed);
  if (first === undefined || hasChecked || first.failure.exitCode === null || findFailedService(job)) return null;
  // The job has cost no time, and the install may work tomorrow.
  if (lacksInstall(first)) return null;
  // So may the download of a browser.
  if (job.steps.some((step) => browserFaultsOf(step).length > 0)) return null;
  const { obstacle, summary, tail } = first.failure;
  const subject = toProblemSubject(first.name);
  const [error] = listErrors(first.failure);
  if (obstacle !== null) return { ...obstacle, step: first.name };
  // Each result must name such a host, and nothing shows that it is the cause.
  if (blockedHostsOf(first).length > 0 || summary.missingRust) return null;
  if (lacksProgram(first.failure)) return { ...toMissingProgram(first), step: first.name, error };
  if (first.tests !== null || summary.hasLocation || isFailedDownload(first)) return null;
  const names = new Set(paths.map((path) => path.slice(path.lastIndexOf('/') + 1)));
  const namesFile = tail.match(/[\w-]*\.[\w.-]*\w/g)?.some((word) => names.has(word));
  return tail === '' || namesFile ? null : { code: 'fails-on-base', subject, step: first.name, error };
}

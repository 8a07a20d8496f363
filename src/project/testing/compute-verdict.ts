import { inlineCode, oneLine } from '../../base/lines.ts';
import { checksFile } from '../../git/commit/workflows.ts';
import { maxSubjectBytes, type TestProblem } from '../../protocol/causes.ts';
import { CheckResults } from '../../protocol/checks.ts';
import { nameService } from '../environment/report.ts';
import type { EnvironmentReport } from '../environment/view-environment.ts';
import { type CheckReport, createVerdict, toProblemSubject, type Verdict } from '../judge/verdict.ts';
import type { RunStep, WorkflowJob } from '../read/workflows/workflow.ts';
import type { ProvidedTool } from '../run/tools/toolchain.ts';
import { type CheckRun, formatWithFolder } from './check.ts';
import { findNeededSteps } from './ci-tests.ts';
import type { JobRun } from './job.ts';
import { hasLostCount, type JudgeInput, type Judgement, judge } from './judge.ts';
import type { CheckPlan } from './plan.ts';
import { stepIdOf } from './plan-jobs.ts';

export interface VerdictInput extends JudgeInput {
  readonly plan: Pick<CheckPlan, 'skipped' | 'sources'>;
  /** The runs of the projects' own tests, and of a setup that has failed. */
  readonly runs: readonly CheckRun[];
  readonly jobRuns: readonly JobRun[];
  readonly environment?: EnvironmentReport;
  readonly missingNewTool?: ProvidedTool | undefined;
}

type Row = Judgement & CheckReport;

const countTests = (runs: readonly CheckRun[]) => ({
  passedCount: runs.reduce((sum, { tests }) => sum + (tests?.passed ?? 0), 0),
  skippedCount: runs.reduce((sum, { tests }) => sum + (tests?.skipped ?? 0), 0),
});
const hasPassed = ({ check, type }: CheckRun): boolean =>
  check.kind === 'test' && (type === 'passed' || type === 'rewrote');

/**
 * A change is verified if tests have passed for each of its source files, if they are no fewer than before, and if no
 * check has a failure that the starting commit does not have.
 */
export const computeVerdict = (input: VerdictInput): Verdict => ({
  ...decide(input),
  ...(input.environment && { environment: input.environment }),
});

function decide(input: VerdictInput): Verdict {
  const { plan, runs, jobRuns } = input;
  const testRows = runs.map((run): Row => ({ ...run.check.command, ...judge(run, input), ...countTests([run]) }));
  const jobRows = jobRuns.map((jobRun) => judgeJob(jobRun, input));
  const skipped = [...jobRuns.flatMap(({ leftToCi }) => leftToCi), ...plan.skipped];
  const checks: readonly CheckReport[] = [
    ...[...testRows, ...jobRows].map(({ name, folder, result, cause, passedCount, skippedCount }) => ({
      name,
      folder,
      result,
      cause,
      passedCount,
      skippedCount,
    })),
    // The entries of a matrix leave the same steps to CI.
    ...new Map(skipped.map((one) => [`${one.folder} ${one.name}`, one])).values(),
  ];
  const blamed = [...runs, ...jobRuns.flatMap((one) => one.runs)]
    .map((run) => judge(run, input))
    .flatMap(({ result, failure }) => (result === 'failed' && failure ? [failure] : []));
  // Checks that share an install or a build share its failure.
  const failures = [...new Map(blamed.map((one) => [`${one.folder} ${one.command}`, one])).values()];
  if (input.missingNewTool !== undefined) {
    const { name, version } = input.missingNewTool.request;
    const problem = { code: 'missing-version', subject: toProblemSubject(`${name} ${version ?? ''}`) };
    return createVerdict(failures.length > 0 ? 'failed' : 'not-run', { checks, failures, problem });
  }
  if (failures.length > 0) return createVerdict('failed', { checks, failures });
  const mistake = input.environment?.mistake;
  const removal = testRows.find(({ result }) => result === 'removed');
  if (mistake && removal === undefined) {
    const subject = oneLine(`${checksFile}, ${mistake}`.replaceAll(/[^ -~]/g, '?'), maxSubjectBytes - 40);
    const type = testRows.some(({ verdict }) => verdict === 'failed') ? 'failed' : 'not-run';
    return createVerdict(type, { checks, problem: { code: 'unreadable', subject } });
  }
  const rows = [...testRows, ...jobRows];
  const deciding = rows.find(({ verdict }) => verdict === 'failed') ?? removal ?? rows.find(({ verdict }) => verdict);
  if (deciding?.verdict !== undefined) {
    const { verdict, result, cause, failure, name, folder } = deciding;
    const problem: TestProblem = cause ?? { code: result, subject: formatWithFolder(failure?.command ?? name, folder) };
    const subject = result === 'not-run' ? problem.subject : toProblemSubject(problem.subject);
    return createVerdict(verdict, { checks, failures: failure ? [failure] : [], problem: { ...problem, subject } });
  }
  const [gap] = runs.flatMap((run) => findGap(run, input) ?? []);
  if (gap !== undefined)
    return createVerdict('not-run', { checks, problem: { ...gap, subject: toProblemSubject(gap.subject) } });
  const passedRuns = runs.filter(hasPassed);
  if (passedRuns.length > 0) {
    // Tests of one project do not vouch for another.
    const untested = plan.sources.find(
      ({ testedBy }) => !passedRuns.some(({ check }) => testedBy.includes(check.project?.id ?? '')),
    );
    const reason = untested && `no tests were found for ${inlineCode(untested.path)}`;
    return reason === undefined ? createVerdict('passed', { checks }) : createVerdict('not-run', { checks, reason });
  }
  const skipping = runs.find(({ tests }) => tests?.passed === 0)?.check;
  if (skipping !== undefined)
    return createVerdict('not-run', {
      checks,
      problem: { code: 'no-tests', subject: toProblemSubject(skipping.command.name) },
    });
  const hasSuite = runs.some(({ check }) => check.kind === 'test');
  return createVerdict('not-run', { checks, reason: hasSuite ? 'there are no tests' : noCommandReason });
}

const noCommandReason = 'no test command was given, and none was found in the repository';

/** A job has the result of its worst step. It has passed only if a step that checks something has run. */
function judgeJob({ job, runs, leftToCi, isCutOff, brokenCause }: JobRun, input: VerdictInput): Row {
  const row = { name: job.name, folder: job.folder };
  const rank = ({ result }: Judgement): number => CheckResults.indexOf(result);
  const [worst] = runs.map((run) => judge(run, input)).toSorted((a, b) => rank(a) - rank(b));
  if (isCutOff && worst?.result !== 'failed')
    return { ...row, result: 'not-run', cause: { code: 'too-slow', subject: '' } };
  if (worst !== undefined && worst.result !== 'passed') return { ...row, ...worst };
  if (brokenCause !== undefined) return { ...row, result: 'not-run', cause: brokenCause };
  const cause = leftToCi[0]?.cause;
  if (!runs.some(({ check }) => job.checkIds.includes(check.id)))
    return { ...row, result: cause ? 'ci-only' : 'untouched', cause };
  return { ...row, result: 'passed', cause, ...countTests(runs) };
}

/** Skipped is not passed. Returns why a suite without a failure has not tested what CI does. */
function findGap(run: CheckRun, input: VerdictInput): TestProblem | undefined {
  const { check, tests, missingService } = run;
  if (check.kind !== 'test') return undefined;
  if (hasLostCount(run, input.baseRuns.get(check.id))) return { code: 'no-count', subject: check.command.name };
  // An unknown number of skipped tests is not zero.
  const mayHaveSkipped = tests?.skipped === undefined ? missingService?.type === 'failed' : tests.skipped > 0;
  if (missingService !== undefined && mayHaveSkipped)
    return { code: 'ci-service', subject: nameService(missingService) };
  const { testJob, otherService } = check;
  if (testJob === undefined) return undefined;
  if (otherService !== undefined && mayHaveSkipped)
    return { code: 'ci-service', subject: nameService({ service: otherService }) };
  const address = testJob.step.missingEnv.find((name) => /DATABASE|DB_|_DB|DSN|POSTGRES|MYSQL|MONGO|REDIS/.test(name));
  if (address !== undefined && mayHaveSkipped) return { code: 'ci-variable', subject: address };
  return findNeededSteps(run)
    .map((step) => findWhyNotPassed(testJob.job, step, input))
    .find(Boolean);
}

function findWhyNotPassed(job: WorkflowJob, step: RunStep, { jobRuns, plan }: VerdictInput): TestProblem | undefined {
  const id = stepIdOf(job, step);
  const jobRun = jobRuns.find((one) => one.job.id === job.id);
  const isSkipped = plan.skipped.some(
    ({ name, result }) => result === 'not-run' && [job.name, job.group].includes(name),
  );
  // Otherwise the step has run with the tests, or the job's filter of paths leaves this change out.
  if (!(jobRun?.job.checkIds.includes(id) ?? isSkipped)) return undefined;
  const run = jobRun?.runs.find(({ check }) => check.id === id);
  if (run?.type === 'passed' && run.missingService?.type !== 'failed') return undefined;
  return (run?.type === 'failed' && run.failure.obstacle) || { code: 'test-job', subject: job.name };
}

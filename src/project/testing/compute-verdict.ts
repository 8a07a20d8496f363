import { inlineCode } from '../../base/lines.ts';
import type { TestProblem } from '../../protocol/causes.ts';
import { CheckResults } from '../../protocol/checks.ts';
import type { SourceFile } from '../projects.ts';
import { type CheckRun, formatWithFolder } from './check.ts';
import type { JobRun } from './job.ts';
import { hasLostTests, type JudgeInput, type Judgement, judge } from './judge.ts';
import type { CheckPlan } from './plan.ts';
import { type CheckReport, createVerdict, toProblemSubject, type Verdict } from './verdict.ts';

export interface VerdictInput extends JudgeInput {
  readonly plan: Pick<CheckPlan, 'skipped' | 'sources'>;
  /** The runs of the projects' own tests, and of a setup that has failed. */
  readonly runs: readonly CheckRun[];
  readonly jobRuns: readonly JobRun[];
  /** A change cannot vouch for itself with a job that it has written. */
  readonly editsWorkflows?: boolean;
}

type Row = Judgement & CheckReport;

const countPassed = (runs: readonly CheckRun[]): number =>
  runs.reduce((sum, { tests }) => sum + (tests?.passed ?? 0), 0);
const hasPassed = ({ check, type }: CheckRun): boolean =>
  check.kind === 'test' && (type === 'passed' || type === 'rewrote');

/**
 * A change is verified if tests have passed for each of its source files, if they are no fewer than before, and if no
 * check has a failure that the starting commit does not have.
 */
export function computeVerdict(input: VerdictInput): Verdict {
  const { plan, runs, jobRuns } = input;
  const standIns = findStandIns(input);
  const testRows = runs.map(
    (run): Row => ({ ...run.check.command, ...judge(run, input), passedCount: countPassed([run]) }),
  );
  const jobRows = jobRuns.map((jobRun) => judgeJob(jobRun, standIns.includes(jobRun), input));
  const skipped = [...jobRuns.flatMap(({ leftToCi }) => leftToCi), ...plan.skipped];
  const checks: readonly CheckReport[] = [
    ...[...testRows, ...jobRows].map(({ name, folder, result, cause, passedCount }) => ({
      name,
      folder,
      result,
      cause,
      passedCount,
    })),
    // The entries of a matrix leave the same steps to CI.
    ...new Map(skipped.map((one) => [`${one.folder} ${one.name}`, one])).values(),
  ];
  const blamed = [...runs, ...jobRuns.flatMap((one) => one.runs)]
    .map((run) => judge(run, input))
    .flatMap(({ result, failure }) => (result === 'failed' && failure ? [failure] : []));
  // Checks that share an install or a build share its failure.
  const failures = [...new Map(blamed.map((one) => [`${one.folder} ${one.command}`, one])).values()];
  if (failures.length > 0) return createVerdict('failed', { checks, failures });
  const rows = [...testRows.filter(({ result }) => standIns.length === 0 || result === 'removed'), ...jobRows];
  const deciding = rows.find(({ verdict }) => verdict === 'failed') ?? rows.find(({ verdict }) => verdict);
  if (deciding?.verdict !== undefined) {
    const { verdict, result, cause, failure, name, folder } = deciding;
    const problem: TestProblem = cause ?? { code: result, subject: formatWithFolder(failure?.command ?? name, folder) };
    const subject = result === 'not-run' ? problem.subject : toProblemSubject(problem.subject);
    return createVerdict(verdict, { checks, failures: failure ? [failure] : [], problem: { ...problem, subject } });
  }
  if (standIns.length > 0) return createVerdict('passed', { checks });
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
  if (skipping !== undefined) {
    const { code, subject } = skipping.lacks ?? { code: 'no-tests', subject: skipping.command.name };
    return createVerdict('not-run', { checks, problem: { code, subject: toProblemSubject(subject) } });
  }
  const hasSuite = runs.some(({ check }) => check.kind === 'test');
  return createVerdict('not-run', { checks, reason: hasSuite ? 'there are no tests' : noCommandReason });
}

const noCommandReason = 'no test command was given, and none was found in the repository';

/** A job has the result of its worst step. It has passed only if a step that checks something has run. */
function judgeJob(
  { job, runs, leftToCi, isCutOff, brokenCause }: JobRun,
  isStandIn: boolean,
  input: VerdictInput,
): Row {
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
  if (
    isStandIn &&
    runs.some((run) => hasLostTests(run, { ...input, seemsToDropTests: run.tests !== null && input.seemsToDropTests }))
  )
    return { ...row, result: 'removed', verdict: 'not-run' };
  return { ...row, result: 'passed', cause, passedCount: countPassed(runs) };
}

/**
 * Returns the jobs whose tests verify the change, or none. They stand in only where no test command of a project works
 * here, only if they pass more tests than such a command, and only if no part of them was left out.
 */
export function findStandIns(input: VerdictInput): readonly JobRun[] {
  const { plan, runs, jobRuns } = input;
  if (input.editsWorkflows || runs.some(hasPassed) || plan.skipped.some(({ result }) => result === 'untouched'))
    return [];
  const groups = jobRuns.filter((one) => one.runs.some(({ tests }) => tests !== null)).map(({ job }) => job.group);
  const mayHaveTests = (name: string): boolean => /test/i.test(name) || groups.some((group) => name.startsWith(group));
  const standIns = jobRuns.filter(({ job }) => groups.includes(job.group) || mayHaveTests(job.name));
  const steps = standIns.flatMap((one) => one.runs);
  const isWhole =
    standIns.every((one) => one.leftToCi.length === 0 && judgeJob(one, false, input).result === 'passed') &&
    !plan.skipped.some(({ name, cause }) => cause?.code !== 'other-system' && mayHaveTests(name));
  const covers = ({ folder, ecosystem }: SourceFile): boolean =>
    steps.some(({ check, tests }) => check.command.folder === folder && tests?.ecosystems.includes(ecosystem));
  const hasMoreTests =
    countPassed(steps) > countPassed(runs) || (runs.length === 0 && steps.some(({ tests }) => tests?.passed === null));
  return isWhole && hasMoreTests && plan.sources.every(covers) ? standIns : [];
}

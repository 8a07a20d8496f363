import { lstat } from 'node:fs/promises';
import { join } from 'node:path';
import { hashFile, isInsideClone } from '../../base/files/inspect.ts';
import type { TestSuite } from '../../ecosystems/ecosystem.ts';
import { type Findings, noFindings } from '../environment/environment.ts';
import type { PreparingRun } from '../environment/preparation.ts';
import { type EnvironmentReport, listOverwrittenPaths } from '../environment/view-environment.ts';
import type { Checkout, SetupResult } from '../run/checkout.ts';
import { type CommandFailure, type CommandResult, type Deadline, limitDeadline } from '../run/shell/shell.ts';
import { toActivationScript } from '../run/variables.ts';
import { type Check, type CheckRun, checkIdOf } from './check.ts';
import { hasRunProjectTests } from './ci-tests.ts';
import type { CheckJob, JobOptions, JobRun } from './job.ts';
import { type CheckPlan, type PlanRequest, toCheck } from './plan.ts';

/** Exit code that the generated test script uses for "no tests found". No test runner uses this value. */
export const noTestsExitCode = 93;

export interface TestRequest extends Pick<PlanRequest, 'changedPaths' | 'findings'> {
  readonly deadline: Deadline;
  /** The suites to run. The default is all that the change affects. */
  readonly ids?: readonly string[];
}

export interface TestedView {
  readonly environment: EnvironmentReport;
  readonly missingNewTool: Checkout['missingNewTool'];
  readonly setup: SetupResult;
  readonly plan: CheckPlan;
  readonly runs: readonly CheckRun[];
  readonly durationMs: number;
}

/** A view of the starting commit may become the warm checkout. In any other view, the checks build what they need. */
const setUp = (checkout: Checkout, deadline: Deadline): Promise<SetupResult> =>
  checkout.setUp(deadline, { shouldBuild: checkout.canBecomeBase });

/** Sets up a view that nothing has run in, and runs the projects' tests. A setup that fails is reported like a check. */
export async function runTests(checkout: Checkout, request: TestRequest): Promise<TestedView> {
  const { changedPaths, deadline, ids } = request;
  const findRewrittenPaths = await watchFiles(checkout.tree.clone, changedPaths);
  const setup = await setUp(checkout, deadline);
  const paths = await findRewrittenPaths();
  const setupRuns = setup.steps.flatMap((step): readonly CheckRun[] => {
    const run = { check: toCheck('lint', step.command), tests: null };
    if (step.type === 'failed') return [{ ...run, type: 'failed', failure: step.failure }];
    return step.type !== 'lacks-program' && paths.length > 0 ? [{ ...run, type: 'rewrote', paths }] : [];
  });
  const plan = (await checkout.planChecks(request)) ?? { checks: [], skipped: [], sources: [] };
  const suites = plan.checks.filter(({ id, kind }) => kind === 'test' && (ids?.includes(id) ?? true));
  const startedAt = performance.now();
  const runs = await runChecks(checkout, suites, changedPaths, deadline, request.findings);
  const failures = runs.flatMap((run) => (run.type === 'failed' ? [run.failure] : []));
  const ownRuns = setupRuns.filter((run) => run.type !== 'failed' || !failures.includes(run.failure));
  const durationMs = performance.now() - startedAt;
  const environment = checkout.environment.report;
  const missingService = environment.services.find(({ type }) => type === 'failed');
  const preparingRuns = environment.steps.flatMap(toCheckRun).map((run) => ({ ...run, missingService }));
  return {
    setup,
    plan,
    runs: [...ownRuns, ...preparingRuns, ...runs],
    durationMs,
    environment,
    missingNewTool: checkout.missingNewTool,
  };
}

/** A preparing step that does not pass is judged like a step of a job: the change may have broken a migration. */
function toCheckRun(run: PreparingRun): readonly CheckRun[] {
  if (run.type === 'passed' || run.type === 'dropped') return [];
  return [{ ...run, check: toCheck('step', run.command, { id: run.id }), tests: null }];
}

/** Sets up a view that nothing has run in, and runs a job for at most `limitMs`. */
export async function runJob(checkout: Checkout, job: CheckJob, options: JobOptions, limitMs: number): Promise<JobRun> {
  await setUp(checkout, options.deadline);
  const startedAt = performance.now();
  const deadline = limitDeadline(options.deadline, limitMs);
  const result = await job.run(checkout, { ...options, deadline });
  const isCutOff = deadline.remainingLimits().wallMs <= 1;
  return { ...result, job, durationMs: performance.now() - startedAt, isCutOff };
}

/** Does not stop at a failure, so that the agent learns of all of them at once. */
export async function runChecks(
  checkout: Checkout,
  checks: readonly Check[],
  changedPaths: readonly string[],
  deadline: Deadline,
  findings = noFindings,
): Promise<readonly CheckRun[]> {
  const findRewrittenPaths = await watchFiles(checkout.tree.clone, changedPaths);
  const runs: CheckRun[] = [];
  const builds = new Map<string, CommandFailure | null>();
  for (const check of checks) {
    const ended = await runCheck(checkout, check, builds, findings, deadline);
    const [missingService] = check.testJob ? checkout.environment.findMissingServices(check.testJob.job) : [];
    const run = { ...ended, missingService };
    const overwrittenPaths = listOverwrittenPaths(checkout.environment.report);
    const paths = (await findRewrittenPaths()).filter((path) => !overwrittenPaths.includes(path));
    runs.push(run.type === 'passed' && paths.length > 0 ? { ...run, type: 'rewrote', paths } : run);
  }
  return runs;
}

async function runCheck(
  checkout: Checkout,
  check: Check,
  builds: Map<string, CommandFailure | null>,
  findings: Findings,
  deadline: Deadline,
): Promise<CheckRun> {
  const { command, project, kind, testJob } = check;
  const asCi = check.ciCommand === 'used';
  const { build } = command;
  if (!(await checkout.canRun(command))) return { check, type: 'lacks-program', tests: null };
  const installFailure = project && (await checkout.ensureInstalled(project, deadline));
  // CI's steps may install in a way that works.
  let failure = asCi ? null : installFailure;
  const preparation =
    failure === null && testJob && (await checkout.environment.prepare(testJob, asCi, findings, deadline));
  const activate = (one: TestSuite): TestSuite =>
    preparation ? { ...one, line: toActivationScript(preparation) + one.line } : one;
  const script =
    asCi && preparation ? { ...command, line: preparation.ciLine, folder: '' } : activate(toScript(command));
  if (failure === null && build !== undefined) {
    const key = checkIdOf({ folder: build.folder, name: build.line });
    if (!builds.has(key)) builds.set(key, await checkout.shell.run('build', activate(build), deadline));
    failure = builds.get(key) ?? null;
  }
  const result: CommandResult =
    failure !== null
      ? { failure, tests: null }
      : await checkout.shell.runCheck(kind === 'test' ? 'test' : 'check', script, deadline);
  const { tests } = result;
  const hasRunTests = tests?.passed !== 0 && (!asCi || hasRunProjectTests({ check, tests }));
  if (result.failure === null) return { check, tests, type: hasRunTests ? 'passed' : 'no-tests' };
  const hasNoTests = result.failure.exitCode === noTestsExitCode && command.noTestsCheck !== undefined;
  return hasNoTests ? { check, tests, type: 'no-tests' } : { check, tests, type: 'failed', failure: result.failure };
}

const toScript = (suite: TestSuite): TestSuite =>
  suite.noTestsCheck === undefined
    ? suite
    : {
        ...suite,
        line: `(${suite.line}\n)\ncode=$?\nif ${suite.noTestsCheck}; then exit ${noTestsExitCode}; fi\nexit $code`,
      };

/** Bounds the work for a change that touches thousands of files. */
const maxWatchedFiles = 500;

/** Remembers the content of the change's files, and returns a function that lists those rewritten since its last call. */
async function watchFiles(clone: string, paths: readonly string[]): Promise<() => Promise<readonly string[]>> {
  const hashOf = async (path: string): Promise<string | null> => {
    const file = join(clone, path);
    const isFile = (await lstat(file).catch(() => null))?.isFile() && (await isInsideClone(clone, file));
    return isFile ? hashFile(file).catch(() => null) : null;
  };
  const hashAll = () => Promise.all(paths.slice(0, maxWatchedFiles).map(hashOf));
  let hashes = await hashAll();
  return async () => {
    const before = hashes;
    hashes = await hashAll();
    return paths.filter((_, index) => before[index] !== hashes[index]);
  };
}

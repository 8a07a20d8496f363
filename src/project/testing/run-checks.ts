import { lstat } from 'node:fs/promises';
import { join } from 'node:path';
import { hashFile } from '../../base/files/inspect.ts';
import { isInsideClone } from '../../git/folders.ts';
import type { Checkout, SetupResult } from '../checkout.ts';
import type { TestSuite } from '../ecosystems/ecosystem.ts';
import type { CommandFailure, CommandResult, Deadline } from '../shell/shell.ts';
import { type Check, type CheckRun, checkIdOf } from './check.ts';
import type { VerdictInput } from './compute-verdict.ts';
import { type PlanRequest, toCheck } from './plan.ts';
import { testsPattern } from './workflow-checks.ts';

/** Exit code that the generated test script uses for "no tests found". No test runner uses this value. */
export const noTestsExitCode = 93;

export interface CheckRequest extends Pick<PlanRequest, 'changedPaths' | 'jobs'> {
  readonly deadline: Deadline;
  readonly selectChecks: (planned: readonly Check[]) => readonly Check[];
  /** Whether a failure has been seen before. Any other failure runs once more, because it may be chance. */
  readonly isKnownFailure: (run: CheckRun) => boolean;
}

export type CheckedView = Pick<VerdictInput, 'plan' | 'runs' | 'suspectedObstacle'> & { readonly setup: SetupResult };

interface RunOptions extends Pick<CheckRequest, 'deadline' | 'isKnownFailure'> {
  /** Returns the files of the change that were rewritten since it was last called. */
  readonly findRewrittenPaths: () => Promise<readonly string[]>;
}

/** Sets up a view that nothing has run in, and runs its checks. A setup that fails is reported like a check. */
export async function checkView(checkout: Checkout, request: CheckRequest): Promise<CheckedView> {
  const findRewrittenPaths = await watchFiles(checkout.tree.clone, request.changedPaths);
  // A view of the base may become the base. In any other view, the checks build what they need.
  const setup = await checkout.setUp(request.deadline, { shouldBuild: checkout.canBecomeBase });
  const paths = await findRewrittenPaths();
  const setupRuns = setup.steps.flatMap((step): readonly CheckRun[] => {
    const run = { check: toCheck('lint', step.command), tests: null };
    if (step.type === 'failed') return [{ ...run, type: 'failed', failure: step.failure }];
    return step.type === 'ran' && paths.length > 0 ? [{ ...run, type: 'rewrote', paths }] : [];
  });
  const plan = (await checkout.planChecks(request)) ?? { checks: [], skipped: [], sources: [] };
  const runs = await runChecks(checkout, request.selectChecks(plan.checks), { ...request, findRewrittenPaths });
  const failures = runs.flatMap((run) => (run.type === 'failed' ? [run.failure] : []));
  const ownRuns = setupRuns.filter((run) => run.type !== 'failed' || !failures.includes(run.failure));
  return { setup, plan, runs: [...ownRuns, ...runs], suspectedObstacle: checkout.suspectedObstacle };
}

/** Does not stop at a failure, so that the agent learns of all of them at once. */
export async function runChecks(
  checkout: Checkout,
  checks: readonly Check[],
  options: RunOptions,
): Promise<readonly CheckRun[]> {
  const runs: CheckRun[] = [];
  const builds = new Map<string, CommandFailure | null>();
  for (const check of checks) {
    const standIn = check.kind === 'step' ? undefined : findStandIn(runs, check);
    if (standIn !== undefined) {
      if (check.kind === 'test') {
        const isRequired = check.isRequired || standIn.check.isRequired;
        const tested = { ...standIn.check, project: check.project, isRequired };
        runs[runs.indexOf(standIn)] = { ...standIn, check: tested };
      }
      continue;
    }
    let run = await runCheck(checkout, check, builds, options);
    // A command that has used up its time would do so again. A formatter would pass on the files that it has rewritten.
    if (run.type === 'failed' && run.failure.exitCode !== null && !options.isKnownFailure(run)) {
      const rewrittenPaths = await options.findRewrittenPaths();
      if (rewrittenPaths.length === 0 && run.failure.stage !== 'install') {
        checkout.onNotice(`\`${run.failure.command}\` has failed, and runs once more`);
        for (const [key, failure] of builds) if (failure === run.failure) builds.delete(key);
        run = await runCheck(checkout, check, builds, options);
      }
    }
    const paths = await options.findRewrittenPaths();
    runs.push(run.type === 'passed' && paths.length > 0 ? { ...run, type: 'rewrote', paths } : run);
  }
  return runs;
}

/** Finds the step of CI that has done what a project's check would do. */
function findStandIn(runs: readonly CheckRun[], { command, project }: Check): CheckRun | undefined {
  const steps = runs.filter(({ check }) => check.kind === 'step' && check.command.folder === command.folder);
  const withoutRun = (name: string): string => name.replace(' run ', ' ');
  const hasBrokenTestStep = steps.some(
    ({ type, tests, check }) => type === 'failed' && tests === null && testsPattern.test(check.command.name),
  );
  const hasRunTests = ({ type, tests, check }: CheckRun): boolean =>
    type === 'passed' && !check.isPartial && tests?.ecosystems.includes(project?.ecosystem.name ?? '') === true;
  return (
    (hasBrokenTestStep ? undefined : steps.find(hasRunTests)) ??
    steps.find(({ check }) => withoutRun(check.command.name) === withoutRun(command.name))
  );
}

async function runCheck(
  checkout: Checkout,
  check: Check,
  builds: Map<string, CommandFailure | null>,
  { deadline }: RunOptions,
): Promise<CheckRun> {
  const { command, project, kind } = check;
  const { build } = command;
  if (!(await checkout.canRun(command))) return { check, type: 'lacks-program', tests: null };
  let failure = project && (await checkout.ensureInstalled(project, deadline));
  if (failure === null && build !== undefined) {
    const key = checkIdOf({ folder: build.folder, name: build.line });
    if (!builds.has(key)) builds.set(key, await checkout.shell.run('build', build, deadline));
    failure = builds.get(key) ?? null;
  }
  const result: CommandResult =
    failure !== null || command.line === ''
      ? { failure, tests: null }
      : await checkout.shell.runCheck(kind === 'test' ? 'test' : 'check', toScript(command), deadline);
  const { tests } = result;
  if (result.failure === null) return { check, tests, type: tests?.passed === 0 ? 'no-tests' : 'passed' };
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

/** Remembers the content of the change's files, and returns `RunOptions.findRewrittenPaths`. */
async function watchFiles(clone: string, paths: readonly string[]): Promise<RunOptions['findRewrittenPaths']> {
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

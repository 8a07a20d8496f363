/**
 * Joins the projects' tests with CI's test jobs. The project's own command comes first, in the job's environment. CI's
 * command takes its place only where there is none, or where the starting commit has shown that it does not work.
 */
import { oneLine } from '../../base/lines.ts';
import { make } from '../../ecosystems/table.ts';
import { isInFolder, type Tree } from '../../ecosystems/tree.ts';
import { canPrepare, type Environment, noFindings } from '../environment/environment.ts';
import { plainInstallPattern } from '../environment/step-runner.ts';
import {
  findOtherService,
  findTestJob,
  isSameCommand,
  isWhole,
  isWrittenDown,
  listCiCommands,
  listPreparingCommands,
  runStepsOf,
  type TestJob,
} from '../environment/test-job.ts';
import type { Project } from '../read/projects.ts';
import type { RunStep } from '../read/workflows/workflow.ts';
import type { Check, CheckRun } from './check.ts';
import { type CheckPlan, type PlanRequest, toCheck } from './plan.ts';

interface Request extends PlanRequest {
  readonly environment: Environment;
  readonly projects: readonly Project[];
  readonly tree: Tree;
}

export function withTestJobs(plan: CheckPlan, request: Request): CheckPlan {
  const { environment, projects, tree, changedPaths } = request;
  if (environment.testJobs.length === 0) return plan;
  const checks = plan.checks.map((check) => withTestJob(check, request));
  if (checks.some(({ kind }) => kind === 'test')) return { ...plan, checks };
  const touched = projects.filter((one) => changedPaths.some((path) => isInFolder(path, one.tree.folder)));
  const root: Project = { id: 'CI', ecosystem: make, tree, install: null, suites: [], lints: [] };
  const added = (touched.length > 0 ? touched : [root]).flatMap((project) => {
    const testJob = findTestJob(environment.testJobs, project);
    if (testJob === undefined || !mayReplace(testJob, project, environment)) return [];
    const more = { project, testJob, ciCommand: 'used', isRequired: isWrittenDown(testJob) } as const;
    return [toCheck('test', toCiCommand(testJob, environment), more)];
  });
  const unique = [...new Map(added.toReversed().map((check) => [check.id, check])).values()];
  // A person has said that this job tests the repository, in whatever language.
  const vouching = unique.flatMap(({ isRequired, project }) => (isRequired && project ? [project.id] : []));
  const sources = plan.sources.map((source) => ({ ...source, testedBy: [...source.testedBy, ...vouching] }));
  return { ...plan, checks: [...checks, ...unique], sources };
}

function withTestJob(check: Check, { environment, findings = noFindings }: Request): Check {
  const { kind, project, command, id } = check;
  if (kind !== 'test' || project === null) return check;
  // The suite of a workspace's member has a folder of its own.
  const subject = { ...project, tree: project.tree.root.subtree(command.folder), suites: [command] };
  const testJob = findTestJob(environment.testJobs, subject);
  if (testJob === undefined) return check;
  const otherTestSteps = listCiCommands(environment.testJobs, testJob)
    .filter((one) => one !== testJob || !isSameCommand(one.command, command))
    .map(({ step }) => step);
  const joined = {
    ...check,
    testJob,
    otherTestSteps,
    otherService: findOtherService(environment.testJobs, testJob, subject),
  };
  if (!mayReplace(testJob, subject, environment)) return joined;
  if (findings.ciSuiteIds.includes(id))
    return { ...joined, otherTestSteps: [], command: toCiCommand(testJob, environment), ciCommand: 'used' };
  const countSteps = (asCi: boolean): number =>
    listPreparingCommands(testJob, asCi).filter(({ text }) => !plainInstallPattern.test(text)).length;
  const differs = !isSameCommand(testJob.command, command) || countSteps(true) > countSteps(false);
  return { ...joined, ...(differs && { ciCommand: 'spare' }) };
}

const mayReplace = (testJob: TestJob, project: Project, environment: Environment): boolean =>
  canPrepare(environment, testJob) && isWhole(environment.testJobs, testJob, project);

/** The line that really runs is known only after the preparation. */
function toCiCommand(testJob: TestJob, { testJobs }: Environment): Check['command'] {
  const line = listCiCommands(testJobs, testJob)
    .map(({ command }) => command.text)
    .join(' && ');
  return { name: oneLine(line, 200), line, promptLine: line, folder: testJob.command.folder, program: null };
}

/** Whether CI's command has shown that it runs tests of the check's project. A script's name does not prove that. */
export function hasRunProjectTests({ check: { testJob, project }, tests }: Pick<CheckRun, 'check' | 'tests'>): boolean {
  if (testJob !== undefined && isWrittenDown(testJob)) return true;
  const { ecosystem = make } = project ?? {};
  return (
    tests !== null && (ecosystem === make || tests.ecosystems.length === 0 || tests.ecosystems.includes(ecosystem.name))
  );
}

/** Both runs are of the starting commit. A command that only leaves out the failing tests is no better. */
export function worksBetter(ciRun: CheckRun, ownRun: CheckRun): boolean {
  const { testJob } = ciRun.check;
  if (ciRun.type !== 'passed' || testJob === undefined) return false;
  return isWrittenDown(testJob) || (ciRun.tests?.passed ?? 1) > (ownRun.tests?.passed ?? 0);
}

/** Whether the check has done just what the job's test command does. */
export const repeatsTestJob = ({ testJob, ciCommand, command }: Check): boolean =>
  testJob?.shardVariables.length === 0 &&
  !testJob.isShard &&
  (ciCommand === 'used' || isSameCommand(testJob.command, command));

/**
 * Returns the steps of the test job that must pass too, before these tests verify a change. Tests that skip themselves although their
 * services run may be the very ones that the job's own command switches on.
 */
export function findNeededSteps({ check, tests, type }: CheckRun): readonly RunStep[] {
  const { testJob, project, otherTestSteps = [] } = check;
  if (testJob === undefined || project === null || type === 'failed') return [];
  const steps = runStepsOf(testJob.job);
  if (isWrittenDown(testJob)) return steps.slice(steps.indexOf(testJob.step)).filter(({ mayFail }) => !mayFail);
  return testJob.job.services.length > 0 && (tests?.skipped ?? 0) > 0 ? otherTestSteps : [];
}

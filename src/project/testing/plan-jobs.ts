import { canPrepare, type Environment, wouldReachPc } from '../environment/environment.ts';
import {
  nameOf,
  plainInstallPattern,
  readCommandFiles,
  runnerDirsOf,
  toShellLine,
} from '../environment/step-runner.ts';
import {
  hasVariables,
  isSameCommand,
  listCiCommands,
  listPreparingCommands,
  runStepsOf,
} from '../environment/test-job.ts';
import { checksCoverage, findRole, onlyInstalls } from '../read/commands.ts';
import { type ScriptCommand, withoutCommands } from '../read/script.ts';
import type { RunStep, StepRunner, WorkflowJob, WorkflowStep } from '../read/workflows/workflow.ts';
import type { Checkout } from '../run/checkout.ts';
import type { CommandFailure, CommandResult, Deadline } from '../run/shell/shell.ts';
import type { Check, CheckCause, CheckRun, SkippedCheck } from './check.ts';
import { repeatsTestJob } from './ci-tests.ts';
import type { CheckJob, JobOptions, JobRun } from './job.ts';
import { toCheck } from './plan.ts';
import { runChecks } from './run-checks.ts';

export interface JobRequest {
  readonly workflowJobs: readonly WorkflowJob[];
  readonly changedPaths: readonly string[];
  /** The steps of CI assume a machine that is thrown away, so they run only in a sandbox. */
  readonly isConfined: boolean;
}

/** Whether the jobs of CI run here. If not, the checks that the projects declare, such as `lint`, take their place. */
export const canRunCi = ({ workflowJobs, isConfined }: Pick<JobRequest, 'workflowJobs' | 'isConfined'>): boolean =>
  isConfined && workflowJobs.some((job) => runStepsOf(job).length > 0);

/** Returns the jobs to run after the tests, and what is left to CI. `doneTests` have run, so no step repeats them. */
export function planJobs(
  request: JobRequest,
  environment: Environment,
  lints: readonly Check[],
  doneTests: readonly Check[],
) {
  const jobs = lints.map((check) => toLintJob(check, request.changedPaths));
  const skipped: SkippedCheck[] = [];
  for (const job of request.workflowJobs) {
    const done = findDoneCommands(job, doneTests, environment);
    const checkIds = runStepsOf(job)
      .filter(
        (step) => !onlyInstalls(step.script) && !step.isBackground && !isDone(step, [...done.tests, ...done.preparing]),
      )
      .map((step) => stepIdOf(job, step));
    const cause = findWhyNotHere(job, environment, request.isConfined);
    if (checkIds.length === 0) skipped.push(...listLeftToCi(job, job.steps));
    else if (cause === null) jobs.push(toCiJob(job, checkIds, done.tests));
    else skipped.push({ name: job.group, folder: '', result: 'not-run', cause });
  }
  return { jobs, skipped };
}

export const stepIdOf = (job: WorkflowJob, step: RunStep): string => `${job.id} ${step.id}`;

function findWhyNotHere(job: WorkflowJob, environment: Environment, isConfined: boolean): CheckCause | null {
  if (!isConfined) return { code: 'no-sandbox', subject: '' };
  if (wouldReachPc(environment, job))
    return { code: 'ci-service', subject: job.services.map(({ name }) => name).join(', ') };
  const roles = runStepsOf(job).flatMap(({ commands }) => commands.map(findRole));
  const needsDocker = roles.includes('docker') || job.services.some(({ image }) => image === '');
  const checksOutside = roles.includes('lint') || roles.includes('test');
  return needsDocker && !checksOutside ? { code: 'missing-program', subject: 'docker' } : null;
}

/** Names a command of a job, the same in a plan and in a run. */
const placeOf = (step: RunStep, command: ScriptCommand): string => `${step.id} ${step.commands.indexOf(command)}`;

function findPlaces(job: WorkflowJob, matches: (command: ScriptCommand, step: RunStep) => boolean): readonly string[] {
  return runStepsOf(job).flatMap((step) =>
    step.commands.filter((one) => matches(one, step)).map((one) => placeOf(step, one)),
  );
}

/** Returns the places of the job's commands that have run with the projects' tests. */
function findDoneCommands(job: WorkflowJob, doneTests: readonly Check[], environment: Environment) {
  const [tests, preparing]: [string[], string[]] = [[], []];
  for (const check of doneTests) {
    const { testJob, command: own, ciCommand } = check;
    const isPrepared = testJob !== undefined && canPrepare(environment, testJob);
    if (isPrepared && testJob.job.id === job.id && JSON.stringify(testJob.job.steps) === JSON.stringify(job.steps)) {
      const asCi = ciCommand === 'used';
      const prepared = listPreparingCommands(testJob, asCi);
      preparing.push(...findPlaces(testJob.job, (command) => prepared.includes(command)));
      const repeated = asCi ? listCiCommands(environment.testJobs, testJob) : [testJob];
      if (repeatsTestJob(check)) tests.push(...repeated.map(({ step, command }) => placeOf(step, command)));
    } else if (job.services.length === 0 && !(isPrepared && hasVariables(testJob.step, testJob.command))) {
      const isAlone = ({ commands }: RunStep): boolean => commands.length === 1;
      tests.push(
        ...findPlaces(job, (one, step) => isAlone(step) && isSameCommand(one, own) && !hasVariables(step, one)),
      );
    }
  }
  const needsTests = findPlaces(job, checksCoverage).some((place) => !tests.includes(place));
  return { tests: needsTests ? [] : tests, preparing };
}

function isDone(step: RunStep, places: readonly string[]): boolean {
  const others = step.commands.filter((command) => !places.includes(placeOf(step, command)));
  return others.length < step.commands.length && others.every((one) => ['shell', 'install'].includes(findRole(one)));
}

const listLeftToCi = ({ group }: WorkflowJob, steps: readonly WorkflowStep[]): readonly SkippedCheck[] =>
  steps
    .filter((step) => step.type === 'ci-only')
    .map(({ name, reason, subject }) => ({
      name: name === '' ? group : `${group}: ${name}`,
      folder: '',
      result: 'ci-only',
      cause: { code: reason, subject },
    }));

const toLintJob = (check: Check, changedPaths: readonly string[]): CheckJob => ({
  ...check.command,
  id: check.id,
  group: check.id,
  definition: check.command.line,
  checkIds: [check.id],
  run: async (checkout, { deadline }) => {
    // The project of a check belongs to the view that it was planned in.
    const planned = check.project === null ? [check] : ((await checkout.planChecks({ changedPaths }))?.checks ?? []);
    const checks = planned.filter(({ id }) => id === check.id);
    return { runs: await runChecks(checkout, checks, changedPaths, deadline), leftToCi: [] };
  },
});

const toCiJob = (job: WorkflowJob, checkIds: readonly string[], doneTests: readonly string[]): CheckJob => ({
  id: job.id,
  name: job.name,
  folder: '',
  group: job.group,
  definition: JSON.stringify([job.services, job.steps]),
  checkIds,
  checksCoverage: findPlaces(job, checksCoverage).length > 0,
  run: (checkout, options) => runCiJob(job, checkIds, doneTests, checkout, options),
});

/** Goes on after a failure, so that the agent learns of all of them at once, and a broken step hides no later one. */
async function runCiJob(
  job: WorkflowJob,
  checkIds: readonly string[],
  doneTests: readonly string[],
  checkout: Checkout,
  { deadline, commits, brokenIds }: JobOptions,
): Promise<Pick<JobRun, 'runs' | 'leftToCi'>> {
  const { environment, shell } = checkout;
  const plannedIds = runStepsOf(job).map((step) => stepIdOf(job, step));
  const needlessIds = plannedIds.slice(plannedIds.indexOf(checkIds.at(-1) ?? '') + 1);
  const runs: CheckRun[] = [];
  let toleratedFailure: CommandFailure | null = null;
  const run: StepRunner['run'] = async (step) => {
    const id = stepIdOf(job, step);
    if (brokenIds.includes(id) || deadline.remainingLimits().wallMs <= 1) return null;
    const repeated = step.commands.filter((one) => doneTests.includes(placeOf(step, one)));
    if (needlessIds.includes(id) || repeated.length === step.commands.length)
      return { hasPassed: true, env: '', path: '', output: '' };
    const line = toShellLine({ ...step, script: withoutCommands(step.script, repeated) }, checkout);
    const command = { name: nameOf(step), line, folder: '', program: null };
    await environment.services.start(job.services, deadline.signal);
    const { failure, tests } =
      (await reuseInstall(step, checkout, deadline)) ?? (await shell.runCheck('check', command, deadline, true));
    const onlyLints = step.commands.every((one) => findRole(one) === 'lint');
    const [missingService] = onlyLints ? [] : environment.findMissingServices(job);
    const ended = { check: toCheck('step', { ...command, folder: step.folder }, { id }), tests, missingService };
    if (failure === null) runs.push({ ...ended, type: 'passed' });
    else if (step.mayFail && failure.exitCode !== null) toleratedFailure = failure;
    // A step that only fails the job for an earlier one has nothing to say itself.
    else runs.push({ ...ended, type: 'failed', failure: (step.isGate ? toleratedFailure : null) ?? failure });
    return { hasPassed: failure === null, ...(await readCommandFiles(checkout, step)) };
  };
  const steps = await job.run({ ...runnerDirsOf(checkout), commits, run });
  return { runs, leftToCi: listLeftToCi(job, steps) };
}

async function reuseInstall(
  { script, folder }: RunStep,
  checkout: Checkout,
  deadline: Deadline,
): Promise<CommandResult | null> {
  if (!plainInstallPattern.test(script.trim())) return null;
  const [program] = script.trim().split(' ');
  const project = checkout.projects.find(({ tree, install }) => tree.folder === folder && install?.program === program);
  if (!project?.install || !(await checkout.canRun(project.install))) return null;
  return { failure: await checkout.ensureInstalled(project, deadline), tests: null };
}

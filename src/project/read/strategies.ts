/**
 * Says how each project is tested.
 *
 * - With `.peer/checks.yml`, its job `test` is the only strategy, for all projects.
 * - Otherwise the primary strategy is the project's own whole command, after the earlier steps of CI's test job. If a
 *   step of that job contains the command, it is the job as written.
 * - The fallback strategy is all of CI's test jobs for the project, as written.
 */
import { withMemberBuilds } from '../../ecosystems/ecosystem.ts';
import { make } from '../../ecosystems/languages/make.ts';
import { checksFile } from '../../protocol/checks.ts';
import {
  type CommandStep,
  formatWithFolder,
  isChecking,
  type Job,
  laterRunner,
  type Step,
  type Suite,
  type Variables,
} from '../pipeline.ts';
import { canRun, isFileTestJob, type RoledJob, type RoledStep, toJob, toScriptStep } from './ci-jobs.ts';
import { changesScheduling, findRole, isSameCommand, plainInstallPattern } from './commands/commands.ts';
import { mayStopEarly } from './commands/whole-run.ts';
import { commandIdOf, type OwnCommand } from './own-commands.ts';
import type { Project } from './projects.ts';
import {
  findDifferences,
  findTestStep,
  inlineVariablesOf,
  listTestSteps,
  type Subject,
  type TestStep,
  toServiceRuns,
  toTestRuns,
  variablesOf,
} from './test-job.ts';

export interface Strategies {
  /** Each suite, with the projects that it tests. Null stands for all. */
  readonly suites: readonly (Suite & { readonly projectIds: readonly string[] | null })[];
  /** The jobs of CI, and those that run the projects' own commands. */
  readonly jobs: readonly Job[];
}

export interface StrategyRules {
  /** Whether the variables and steps of a test job apply. */
  readonly usesSteps: boolean;
  /** Set for the user's own command, which replaces all other tests. */
  readonly isOnlyStrategy: boolean;
}

export const toSubject = ({ command, project }: OwnCommand): Subject => ({
  ecosystem: (project?.ecosystem ?? make).name,
  folder: command.folder,
  command,
});

/** A test command needs the build of its own suite. A linter or a type check may read the output of all. */
const listBuilds = ({ id }: Project, commands: readonly OwnCommand['command'][]): Step['builds'] =>
  [...new Set(commands.map(({ folder }) => folder))].map((folder) => ({ projectId: id, folder }));

const toCommandStep = (
  { command, project }: Pick<OwnCommand, 'command' | 'project'>,
  role: Step['role'],
  env: Variables = {},
  timeoutMs?: number,
): CommandStep => ({
  type: 'command',
  id: commandIdOf(command),
  name: command.name,
  folder: command.folder,
  role,
  env,
  mayFail: false,
  timeoutMs,
  builds: project ? listBuilds(project, role === 'test' ? [command] : [command, ...project.suites]) : [],
  command,
});

const createJob = (id: string, name: string, steps: readonly Step[], projectIds: readonly string[] = []): Job => ({
  id,
  name,
  declaredIn: '',
  services: [],
  env: {},
  missingEnv: [],
  checkoutPath: '.',
  projectIds,
  steps,
  leftOut: [],
});

/** No suite has such a job, so it can fail a change, but not verify it. */
export function toExtraJob(own: Pick<OwnCommand, 'command' | 'project'>, role: 'check' | 'test'): Job {
  const step = toCommandStep(own, role);
  return createJob(step.id, formatWithFolder(step.name, step.folder), [step], own.project ? [own.project.id] : []);
}

const projectIdsOf = (commands: readonly OwnCommand[]): readonly string[] => [
  ...new Set(commands.flatMap(({ project }) => project?.id ?? [])),
];

/** Whether the step does nothing but run this command. The peer's own line for it also builds and counts. */
const isOnly = ({ step, command }: Pick<TestStep, 'step' | 'command'>, own: OwnCommand): boolean =>
  step.commands.length === 1 &&
  step.conditions.length === 0 &&
  !/[|&;<>$]/.test(step.script) &&
  isSameCommand(command, own.command);

/** The job `test` vouches for all projects, and each of its steps must pass. */
export function readFileStrategies(
  jobs: readonly RoledJob[],
  affected: readonly OwnCommand[],
  all: readonly OwnCommand[],
): Strategies {
  const buildsBefore = (step: RoledStep) => {
    // A plain `make all` would compile the changed files before `make test CFLAGS=-Werror` could.
    const callsMake = step.commands.some(({ words }) => words[0] === 'make');
    return affected
      .filter(({ project }) => step.role === 'test' && !(callsMake && project?.ecosystem === make))
      .flatMap((own) => toCommandStep(own, 'test').builds);
  };
  const toTestJob = (ciJob: RoledJob): Job => {
    const job = toJob(ciJob);
    // A project's own command needs the peer's install, which may fail where the job's own works.
    const hasOwnInstall = ciJob.steps.some(({ commands }) =>
      commands.some(({ text }) => plainInstallPattern.test(text)),
    );
    const steps = ciJob.steps
      .filter((step) => canRun(step) && job.steps.length > 0)
      .map((step): Step => {
        const [command] = step.commands;
        const own = all.find((one) => command && step.name === one.command.name && isOnly({ step, command }, one));
        if (own === undefined || hasOwnInstall) return { ...toScriptStep(step), builds: buildsBefore(step) };
        return {
          ...toCommandStep(own, 'test', { ...signsOfCi(job), ...step.env }, step.timeoutMs),
          id: step.id,
          mayFail: step.mayFail,
        };
      });
    return { ...job, steps, projectIds: [...new Set([...job.projectIds, ...projectIdsOf(affected)])] };
  };
  const testSteps = listTestSteps(jobs, { ecosystem: make.name, folder: '' });
  const testRuns = toTestRuns(testSteps.filter(({ job }) => isFileTestJob(job)));
  const fileJobs = jobs.map((job) => (isFileTestJob(job) ? toTestJob(job) : toJob(job)));
  const primaryStrategy = testRuns.map((run) => {
    const steps = fileJobs.find(({ id }) => id === run.jobId)?.steps ?? [];
    return { ...run, stepIds: steps.filter(({ mayFail }) => !mayFail).map(({ id }) => id) };
  });
  const suite = {
    id: checksFile,
    isRequired: true,
    primaryStrategy,
    fallbackStrategy: [],
    ecosystem: null,
    projectIds: null,
  };
  return { suites: [{ ...suite, serviceRuns: toServiceRuns(testSteps) }], jobs: fileJobs };
}

interface Choice {
  readonly own: OwnCommand;
  readonly testSteps: readonly TestStep[];
  /** Where its environment comes from. */
  readonly chosen: TestStep | undefined;
  readonly isAsWritten: boolean;
}

/** A step that may be skipped, or that swallows the exit code, cannot stand for the command. */
export const failsWithCommand = ({ step, command }: TestStep): boolean =>
  canRun(step) &&
  !step.mayFail &&
  step.conditions.length === 0 &&
  !command.text.includes('|') &&
  !/\bset \+e/.test(step.script);

function choose(jobs: readonly RoledJob[], own: OwnCommand, rules: StrategyRules): Choice {
  const testSteps = listTestSteps(jobs, toSubject(own));
  const chosen = findTestStep(jobs, toSubject(own));
  if (!chosen?.isOwn || rules.isOnlyStrategy) return { own, testSteps, chosen, isAsWritten: false };
  const { names, steps } = findDifferences(chosen, testSteps);
  const works = usesStepsOf(chosen, rules) && failsWithCommand(chosen) && !changesScheduling(chosen.command);
  return { own, testSteps, chosen, isAsWritten: works && names.length + steps.length === 0 };
}

/** An install that compiles does so for the step of CI that runs in place of the project's own command. */
export function findInstallLines(jobs: readonly RoledJob[], tests: readonly OwnCommand[], rules: StrategyRules) {
  return tests.flatMap((own) => {
    const { id = '', install } = own.project ?? {};
    if (install?.findLineFor === undefined) return [];
    const { chosen, isAsWritten } = choose(jobs, own, rules);
    const line = chosen && isAsWritten ? install.findLineFor(chosen.command.words) : undefined;
    return line === undefined ? [] : [[id, line] as const];
  });
}

export function readStrategies(
  jobs: readonly RoledJob[],
  tests: readonly OwnCommand[],
  rules: StrategyRules,
): Strategies {
  const choices = tests.map((own) => choose(jobs, own, rules));
  const ownJobs = Map.groupBy(
    choices.filter(({ isAsWritten }) => !isAsWritten),
    (one) => ownJobIdOf(one, rules),
  );
  return {
    suites: choices.map((choice) => toSuite(choice, rules)),
    jobs: [
      ...[...ownJobs].map(([id, group]) => toOwnJob(id, group, rules)),
      ...(rules.isOnlyStrategy ? [] : jobs.map((job) => toCiJob(job, choices))),
    ],
  };
}

/** For projects without a command of their own. `folder` is that of the project, or of the repository. */
export function readCiOnlyStrategies(
  jobs: readonly RoledJob[],
  project: Project | null,
  isBrowserOnly: boolean,
): Strategies['suites'] {
  const subject = { ecosystem: (project?.ecosystem ?? make).name, folder: project?.tree.folder ?? '' };
  const plainSteps = listTestSteps(jobs, subject);
  const allowsBrowser = plainSteps.length === 0 && isBrowserOnly;
  const testSteps = allowsBrowser ? listTestSteps(jobs, { ...subject, allowsBrowser }) : plainSteps;
  const strategies = {
    primaryStrategy: [],
    ...toCiStrategies(testSteps, subject),
    projectIds: project ? [project.id] : [],
  };
  return strategies.fallbackStrategy.length === 0
    ? []
    : [{ id: project?.id ?? 'CI', isRequired: false, ...strategies }];
}

const toCiStrategies = (testSteps: readonly TestStep[], { ecosystem, folder }: Subject) => ({
  fallbackStrategy: toTestRuns(testSteps.filter(({ command }) => command.folder === folder)),
  ecosystem: ecosystem === make.name ? null : ecosystem,
  serviceRuns: toServiceRuns(testSteps),
});

const usesStepsOf = ({ job }: TestStep, { usesSteps }: StrategyRules): boolean => usesSteps && job.obstacle === null;

/** Commands with the same environment share a job, and so a working copy. */
const ownJobIdOf = ({ chosen }: Choice, rules: StrategyRules): string =>
  chosen && (chosen.job.services.length > 0 || usesStepsOf(chosen, rules)) ? `tests ${chosen.job.id}` : 'tests';

function toSuite(choice: Choice, rules: StrategyRules): Strategies['suites'][number] {
  const { own, testSteps, chosen, isAsWritten } = choice;
  const id = commandIdOf(own.command);
  const [jobId, stepId] = chosen && isAsWritten ? [chosen.job.id, chosen.step.id] : [ownJobIdOf(choice, rules), id];
  const primaryStrategy = [{ jobId, stepIds: [stepId], obstacle: null }];
  const ciStrategies = toCiStrategies(testSteps, toSubject(own));
  const hasFallback =
    rules.usesSteps &&
    !rules.isOnlyStrategy &&
    ciStrategies.fallbackStrategy.some((run) => run.stepIds.join() !== stepId);
  const ownServiceRuns = chosen?.job.services.length ? primaryStrategy : [];
  const otherRuns = ciStrategies.serviceRuns.filter(({ jobId }) => jobId !== chosen?.job.id);
  return {
    id,
    isRequired: own.isRequired,
    doubt: own.doubt,
    isOneWholeRun: own.isOneWholeRun && !(chosen && mayStopEarly(Object.entries(variablesOf(chosen)).flat().join(' '))),
    primaryStrategy,
    fallbackStrategy: hasFallback ? ciStrategies.fallbackStrategy : [],
    ecosystem: ciStrategies.ecosystem,
    serviceRuns: rules.isOnlyStrategy
      ? ownServiceRuns
      : rules.usesSteps
        ? ciStrategies.serviceRuns
        : [...ownServiceRuns, ...otherRuns],
    projectIds: projectIdsOf([own]),
  };
}

/** Settings look for these to find out that they run in CI. Its other variables would describe a run that does not exist. */
export const signsOfCi = (job: Pick<Job, 'services' | 'declaredIn'>): Variables =>
  job.services.length === 0
    ? {}
    : {
        CI: 'true',
        SHELL: '/bin/bash',
        GITHUB_ACTIONS: 'true',
        GITHUB_WORKFLOW: job.declaredIn,
        GITHUB_WORKSPACE: laterRunner.workspace,
      };

/** Runs the projects' own commands in the places of a job's tests, after only the steps that prepare those. */
function toOwnJob(id: string, choices: readonly Choice[], rules: StrategyRules): Job {
  const commands = choices.map(({ own }) => own);
  const bare = createJob(
    id,
    'tests',
    choices.map(({ own, chosen }) => toCommandStep(own, 'test', {}, chosen?.step.timeoutMs)),
    projectIdsOf(commands),
  );
  const [{ chosen: first, testSteps = [] } = {}] = choices;
  if (first === undefined || id === 'tests') return bare;
  const { job } = first;
  const served = { ...bare, declaredIn: job.declaredIn, services: job.services };
  if (!usesStepsOf(first, rules)) return served;
  const differences = findDifferences(first, testSteps);
  const shared = (env: Variables) =>
    Object.fromEntries(Object.entries(env).filter(([name]) => !differences.names.includes(name)));
  const replaced = choices.map(({ chosen }) => chosen?.step);
  const lastIndex = job.steps.findLastIndex((step) => replaced.includes(step));
  const steps = job.steps.slice(0, lastIndex + 1).flatMap((step): readonly Step[] => {
    const prepares = step.role === 'prepare' && canRun(step) && !differences.steps.includes(step);
    if (prepares && step.commands.some((command) => findRole(command) !== 'shell' || command.words[0] === 'sleep'))
      return [{ ...toScriptStep(step), id: `tests ${step.id}` }];
    return choices.flatMap(({ own, chosen }) => {
      if (chosen?.step !== step) return [];
      const env = shared({ ...signsOfCi(chosen.job), ...step.env, ...inlineVariablesOf(chosen) });
      return [toCommandStep(own, 'test', env, step.timeoutMs)];
    });
  });
  const leftOut = toJob({ ...job, obstacle: null, steps: job.steps.slice(0, lastIndex) }).leftOut;
  const projectIds = [...new Set([...job.projectIds, ...bare.projectIds])];
  return {
    ...served,
    env: shared(job.env),
    missingEnv: first.step.missingEnv,
    checkoutPath: job.checkoutPath,
    projectIds,
    steps,
    leftOut,
  };
}

/** Any variable but one for colours may change what the tests do. */
export const describeRun = (one: TestStep): string =>
  JSON.stringify([one.job.services, Object.entries(variablesOf(one)).filter(([name]) => !/COLOR|^CI$/.test(name))]);

function toCiJob(ciJob: RoledJob, choices: readonly Choice[]): Job {
  const written = choices.filter(({ chosen, isAsWritten }) => isAsWritten && chosen?.job === ciJob);
  const lastStep = ciJob.steps.findLast((step) => canRun(step) && isChecking(step));
  const repeatsPrimary = ({ own, testSteps, chosen }: Choice): boolean =>
    testSteps.some(
      (one) => one.step === lastStep && isOnly(one, own) && chosen && describeRun(one) === describeRun(chosen),
    );
  const isPlain =
    written.length === 0 && ciJob.services.length === 0 && !ciJob.steps.some(({ role }) => role === 'prepare');
  if (isPlain && choices.some(repeatsPrimary))
    return toJob({ ...ciJob, steps: ciJob.steps.filter((step) => step !== lastStep) });
  const job = toJob(ciJob);
  const steps = job.steps.map((step): Step => {
    const { own, chosen } = written.find((one) => one.chosen?.step.id === step.id) ?? {};
    if (own === undefined || chosen === undefined) return step;
    const inlineEnv = inlineVariablesOf(chosen);
    const env = { ...signsOfCi(chosen.job), ...step.env, ...inlineEnv };
    const ownStep = toCommandStep(own, 'test', env, step.timeoutMs);
    // CI shows that such a step has what it needs, but committed output may be old.
    const mayBeOld = withMemberBuilds(own.command.build).some(({ hasImportedOutput }) => hasImportedOutput);
    if (!isOnly(chosen, own))
      return { ...toScriptStep(chosen.step), inlineEnv, builds: mayBeOld ? ownStep.builds : [] };
    return { ...ownStep, id: step.id, ...(own.command.buildsItself && !mayBeOld && { builds: [] }) };
  });
  return {
    ...job,
    steps,
    projectIds: [...new Set([...job.projectIds, ...projectIdsOf(written.map(({ own }) => own))])],
  };
}

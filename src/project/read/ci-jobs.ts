/** Gives each step of CI its role, and leaves out what cannot run on this PC or what the warm checkout has done. */

import { make } from '../../ecosystems/languages/make.ts';
import { findWorkFolder, listCommands, type ScriptCommand, withoutCommands } from '../../ecosystems/script.ts';
import { isInFolder } from '../../ecosystems/tree.ts';
import type { CheckCause } from '../../protocol/check-causes.ts';
import { checksFile } from '../../protocol/checks.ts';
import { isChecking, type Job, type Pipeline, type ScriptStep, type StepRole } from '../pipeline.ts';
import { nameService } from '../results.ts';
import {
  ecosystemOf,
  findRole,
  isBuild,
  isOwnInstall,
  mayRunTests,
  plainInstallPattern,
  toolInstallPattern,
} from './commands/commands.ts';
import { hasOnlyKnownOptions } from './install-options.ts';
import type { Project } from './projects.ts';
import { adaptPythonSteps } from './python/python-steps.ts';
import { findSandboxNeed } from './workflows/plain-job.ts';
import type { CiJob, CiStep } from './workflows/workflow.ts';

export interface RoledStep extends CiStep {
  readonly role: StepRole;
}

export interface RoledJob extends CiJob, Pick<Job, 'projectIds'> {
  readonly steps: readonly RoledStep[];
  /** Set if no command looks like tests, and only a name or the job's services suggest that its last step runs them. */
  readonly isGuess: boolean;
  /** Why none of it can run on this PC. */
  readonly obstacle: CheckCause | null;
}

export interface PcFacts extends Pick<Pipeline, 'servicesStartedBy'> {
  /** The steps of CI assume a machine that is thrown away, so they need a sandbox. A plain job `test` does not. */
  readonly isConfined: boolean;
}

export const isFileTestJob = ({ id }: Pick<CiJob, 'id'>): boolean =>
  id.startsWith(`${checksFile}:`) && /:test(?:$|[ /])/.test(id);

export const canRun = ({ leftOut }: CiStep): boolean => leftOut === null;

const hasRole = ({ commands }: CiStep, ...roles: readonly string[]): boolean =>
  commands.some((command) => roles.includes(findRole(command)));

export function assignRoles(ciJob: CiJob, projects: readonly Project[], pc: PcFacts): RoledJob {
  // The file is written for the mesh, so an option that the peer's own install would lose is meant.
  const findReplaced = (command: ScriptCommand) =>
    ciJob.declaredIn === checksFile && !hasOnlyKnownOptions(command) ? undefined : findInstalled(command, projects);
  const installed = ciJob.steps.flatMap(({ commands }) => commands.flatMap((one) => findReplaced(one) ?? []));
  const remaining = ciJob.steps
    .flatMap((step) => withoutInstalls(step, findReplaced))
    .filter((step, index, all) => !waitsForServices(step, all.slice(0, index), ciJob));
  const usedBy = ({ commands }: CiStep) => commands.flatMap((command) => findUsedProjects(command, projects));
  const used = remaining.filter(canRun).flatMap(usedBy);
  const { steps, repeated } = adaptPythonSteps(ciJob, remaining, used, projects);
  // Without the install scripts, the job's own install may work where the peer's fails.
  const needed = ciJob.steps.some(({ script }) => script.includes('--ignore-scripts')) ? [] : installed;
  const installIdsOf = (step: CiStep) => usedBy(step).flatMap((one) => (needed.includes(one) ? one.id : []));
  const byWords = steps.filter((step) => !step.isBackground && (hasRole(step, 'test') || step.browserTests?.length));
  const testSteps = byWords.length > 0 ? byWords : guessTestStep(ciJob, steps);
  const firstTestIndex = steps.findIndex((step) => testSteps.includes(step));
  const roleOf = (step: CiStep, index: number): StepRole => {
    if (testSteps.includes(step)) return 'test';
    const commands = step.commands.filter((command) => findRole(command) !== 'shell');
    const comesBeforeTests = index < firstTestIndex;
    // An application may migrate with what it has built. A library's own command builds what it needs.
    const leavesBuild = comesBeforeTests && ciJob.services.length === 0;
    const isWarm = (command: ScriptCommand) => isOwnInstall(command) || (leavesBuild && isBuild(command));
    if (commands.length > 0 && commands.every(isWarm) && !isFileTestJob(ciJob)) return 'install';
    if (step.isBackground || (commands.length > 0 && commands.every((one) => findRole(one) === 'install')))
      return 'prepare';
    if (step.commands.every(onlyPrints)) return 'prepare';
    return comesBeforeTests && (hasRole(step, 'other') || !hasRole(step, 'lint')) ? 'prepare' : 'check';
  };
  // Such a job needs only the packages that it installs itself.
  const isBare = ciJob.hasOutputs && onlyWritesOutputs(steps.filter(canRun));
  return {
    ...ciJob,
    steps: steps.map((step, index) => ({
      ...withMakeLine(step, projects),
      role: roleOf(step, index),
      installIds: installIdsOf(step),
    })),
    projectIds: [...new Set([...installed, ...(isBare ? [] : used), ...repeated].map(({ id }) => id))],
    isGuess: byWords.length === 0,
    obstacle: pc.isConfined ? findObstacle(ciJob, pc) : findLackOfSandbox({ ...ciJob, steps: remaining }),
  };
}

/** Such a command cannot fail, so it checks nothing. */
const onlyPrints = (command: ScriptCommand): boolean => command.words[0] === 'echo' && findRole(command) === 'shell';

/** Returns the project whose install the warm checkout has done in place of this command. */
function findInstalled({ text, words, folder }: ScriptCommand, projects: readonly Project[]): Project | undefined {
  if (!plainInstallPattern.test(text)) return undefined;
  return projects.find(
    ({ tree, install, ecosystem }) =>
      tree.folder === folder && (install ? install.program === words[0] : ecosystem.name === 'JavaScript'),
  );
}

/** Returns the projects whose packages the command may need: for each ecosystem, the innermost around its folder. */
function findUsedProjects(command: ScriptCommand, projects: readonly Project[]): readonly Project[] {
  if (['shell', 'docker', 'install'].includes(findRole(command))) return [];
  const folder = `${findWorkFolder(command)}/`;
  const enclosing = projects.filter(
    ({ tree, install, ecosystem }) =>
      install !== null &&
      isInFolder(folder, tree.folder) &&
      (ecosystemOf(command) ?? ecosystem.name) === ecosystem.name,
  );
  // An inner project comes after those around it.
  return [...new Map(enclosing.map((project) => [project.ecosystem, project])).values()];
}

function withoutInstalls(
  step: CiStep,
  findReplaced: (command: ScriptCommand) => Project | undefined,
): readonly CiStep[] {
  const installs = step.commands.filter((one) => findReplaced(one) || toolInstallPattern.test(one.text));
  if (installs.length === 0 || !canRun(step)) return [step];
  const script = withoutCommands(step.script, installs);
  const commands = listCommands(script, step.folder).map((one) => ({
    ...one,
    knownRole: step.commands.find(({ text, folder }) => text === one.text && folder === one.folder)?.knownRole,
  }));
  return commands.every((command) => findRole(command) === 'shell') ? [] : [{ ...step, script, commands }];
}

/** The project's own line for a target of Make is sure to run it. It is the last edit, as it outdates the commands' offsets. */
function withMakeLine(step: CiStep, projects: readonly Project[]): CiStep {
  const suites = projects.flatMap(({ ecosystem, suites }) => (ecosystem === make ? suites : []));
  const own = suites.find(({ name, folder }) => name === step.script.trim() && folder === step.folder);
  return own === undefined ? step : { ...step, script: own.line };
}

/** The peer's services are ready before the first step. A server of an earlier step may not be. */
const waitsForServices = ({ script }: CiStep, earlier: readonly CiStep[], { services }: CiJob): boolean =>
  services.length > 0 &&
  /^sleep \S+$/.test(script.trim()) &&
  !earlier.some((step) => step.isBackground || /(?<![&>|])&(?![&>])/.test(step.script));

const saysTests = (name: string): boolean => /^(?:run )?(?:the |unit |all )?tests?(?:$| with | suite)/i.test(name);

/** Such a step comes before or after the tests, as "Apply migrations" and "Capture the server's log" do. */
const choreTitlePattern =
  /\b(?:logs?|reports?|results?|summary|upload|clean ?up|stop|tear ?down|migrat\w*|seed|install|set ?up|wait)\b/i;

/** "Migrate and run tests" does more than a chore. */
const isChoreTitle = (title: string): boolean =>
  choreTitlePattern.test(title) &&
  !/\b(?:and|then) (?:run )?tests?\b(?! (?:result|report|log|output|artifact|data))/i.test(title);

/** No command of the job is known to run tests. */
function guessTestStep(job: CiJob, steps: readonly CiStep[]): readonly CiStep[] {
  // This job only prepares the machine of GitHub's own agent.
  if (job.id.endsWith(':copilot-setup-steps')) return [];
  const mayTest = ({ title, script, commands }: CiStep): boolean =>
    isFileTestJob(job) ||
    saysTests(title) ||
    (commands.some(mayRunTests) && (script.startsWith(title) || !isChoreTitle(title)));
  const isForTests = isFileTestJob(job) || job.services.length > 0;
  const candidates = steps.filter(
    (step) =>
      mayTest(step) &&
      !step.isBackground &&
      step.leftOut?.code !== 'publishes' &&
      (isForTests ? hasRole(step, 'other', 'lint', 'docker') : hasRole(step, 'other')),
  );
  const named = candidates.filter(({ title }) => saysTests(title));
  return (
    named.length === 0 && (isForTests || saysTests(job.group) || /:tests?$/.test(job.id)) ? candidates : named
  ).slice(-1);
}

function findLackOfSandbox(job: CiJob): CheckCause | null {
  const subject = isFileTestJob(job) ? findSandboxNeed(job) : '';
  return subject === null ? null : { code: 'no-sandbox', subject };
}

function findObstacle({ services, steps }: CiJob, { servicesStartedBy }: PcFacts): CheckCause | null {
  if (servicesStartedBy === 'nobody' && services.length > 0)
    return { code: 'ci-service', subject: services.map((service) => nameService({ service })).join(', ') };
  const needsDocker = steps.some((step) => !canRun(step) && hasRole(step, 'docker'));
  const checksOutside = steps.some((step) => canRun(step) && hasRole(step, 'lint', 'test'));
  const isInDocker = (needsDocker || services.some(({ image }) => image === '')) && !checksOutside;
  return isInDocker ? { code: 'missing-program', subject: 'docker' } : null;
}

export function toScriptStep({
  commands: _,
  browserTests: _browserTests,
  missingEnv: __,
  leftOut: ___,
  title: ____,
  ...step
}: RoledStep): ScriptStep {
  return { ...step, builds: [] };
}

/** A runner of tasks may start a linter by such a name, as in `tox -e typing` or `npm run test:types`. */
export const checkNamePattern =
  /lint|mypy|pyright|ruff|flake|style|format|pre-commit|\b(?:typ(?:es?|ing|echeck)|tsc|prek|docs?)\b/i;

function findPurpose(steps: readonly RoledStep[], hasOutputs = false): Job['purpose'] {
  if (hasOutputs && onlyWritesOutputs(steps)) return 'outputs';
  const checks = steps.filter(isChecking);
  const isPlainTest = ({ role, script, env, usesBrowser }: RoledStep): boolean =>
    role === 'test' && !usesBrowser && !checkNamePattern.test([script, ...Object.values(env)].join(' '));
  const isReport = ({ commands }: RoledStep): boolean =>
    commands.every((command) => findRole(command) === 'shell' || /\b(?:coverage|lcov|cover)\b/.test(command.text));
  return checks.some(isPlainTest) && checks.every((step) => isPlainTest(step) || isReport(step)) ? 'tests' : undefined;
}

const onlyWritesOutputs = (steps: readonly CiStep[]): boolean =>
  steps.every(
    (step) =>
      !hasRole(step, 'test', 'lint') && (/GITHUB_OUTPUT|::set-output/.test(step.script) || !hasRole(step, 'other')),
  );

/** Keeps the steps up to the last one that checks something. */
export function toJob({ id, name, group, declaredIn, services, env, checkoutPath, ...job }: RoledJob): Job {
  const runnable = job.steps.filter(canRun);
  const steps = runnable.slice(0, runnable.findLastIndex(isChecking) + 1).map(toScriptStep);
  const leftOut = job.steps.flatMap((step) =>
    step.leftOut ? [{ name: step.title === '' ? group : `${group}: ${step.title}`, cause: step.leftOut }] : [],
  );
  const missingEnv = [...new Set(job.steps.flatMap((step) => (step.role === 'test' ? step.missingEnv : [])))];
  const whole = { id, name, declaredIn, services, env, missingEnv, checkoutPath, projectIds: job.projectIds };
  return job.obstacle !== null && (steps.length > 0 || job.obstacle.subject === 'docker')
    ? { ...whole, steps: [], leftOut: [{ name: group, cause: job.obstacle }] }
    : { ...whole, steps, leftOut, purpose: findPurpose(runnable, job.hasOutputs) };
}

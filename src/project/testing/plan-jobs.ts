import { join, posix } from 'node:path';
import { shellQuote } from '../../base/console-text.ts';
import { isInsideClone } from '../../base/files/inspect.ts';
import { readRegularFile } from '../../base/files/regular-file.ts';
import { oneLine } from '../../base/lines.ts';
import type { Checkout } from '../checkout.ts';
import type { CommandFailure, CommandResult, Deadline } from '../shell/shell.ts';
import { onlyInstalls } from '../workflows/commands.ts';
import type { RunStep, StepResult, StepRunner, WorkflowJob, WorkflowStep } from '../workflows/workflow.ts';
import type { Check, CheckCause, CheckRun, SkippedCheck } from './check.ts';
import type { Job, JobOptions, JobRun } from './job.ts';
import { runChecks } from './run-checks.ts';

export interface JobRequest {
  readonly workflowJobs: readonly WorkflowJob[];
  readonly changedPaths: readonly string[];
  /** The steps of CI assume a machine that is thrown away, so they run only in a sandbox. */
  readonly isConfined: boolean;
}

const scriptsOf = (steps: readonly WorkflowStep[]): readonly RunStep[] => steps.filter((step) => step.type === 'run');

/** Whether the jobs of CI run here. If not, the checks that the projects declare, such as `lint`, take their place. */
export const canRunCi = ({ workflowJobs, isConfined }: Omit<JobRequest, 'changedPaths'>): boolean =>
  isConfined && workflowJobs.some(({ steps }) => scriptsOf(steps).length > 0);

/** Returns the jobs to run after the tests, and what is left to CI. `doneTests` have run, so no step repeats them. */
export function planJobs(request: JobRequest, lints: readonly Check[], doneTests: readonly Check[]) {
  const jobs = lints.map((check) => toLintJob(check, request.changedPaths));
  const skipped: SkippedCheck[] = [];
  for (const job of request.workflowJobs) {
    const checkIds = scriptsOf(job.steps)
      .filter((step) => !onlyInstalls(step.script) && !repeatsTests(step, doneTests))
      .map((step) => `${job.id} ${step.id}`);
    if (checkIds.length > 0 && request.isConfined) jobs.push(toCiJob(job, checkIds, doneTests));
    else if (checkIds.length === 0) skipped.push(...listLeftToCi(job, job.steps));
    else skipped.push({ name: job.group, folder: '', result: 'not-run', cause: { code: 'no-sandbox', subject: '' } });
  }
  return { jobs, skipped };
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

const withoutRun = (line: string): string => line.trim().replace(' run ', ' ');

/** Any variable but one for colours may change what the tests do. */
const repeatsTests = ({ script, folder, env }: RunStep, tests: readonly Check[]): boolean =>
  Object.keys(env).every((name) => /COLOR|^CI$/.test(name)) &&
  tests.some(({ command }) => command.folder === folder && withoutRun(command.name) === withoutRun(script));

const toLintJob = (check: Check, changedPaths: readonly string[]): Job => ({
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

const toCiJob = (job: WorkflowJob, checkIds: readonly string[], doneTests: readonly Check[]): Job => ({
  id: job.id,
  name: job.name,
  folder: '',
  group: job.group,
  definition: JSON.stringify(job.steps),
  checkIds,
  run: (checkout, options) => runCiJob(job, doneTests, checkout, options),
});

/** Goes on after a failure, so that the agent learns of all of them at once, and a broken step hides no later one. */
async function runCiJob(
  job: WorkflowJob,
  doneTests: readonly Check[],
  checkout: Checkout,
  { deadline, commits, brokenIds }: JobOptions,
): Promise<Pick<JobRun, 'runs' | 'leftToCi'>> {
  const cloneDir = checkout.commandsCloneDir;
  const tempDir = checkout.sandbox.isInPlace ? posix.join(cloneDir, runnerFolder, 'temp') : '/tmp/runner';
  const runs: CheckRun[] = [];
  let toleratedFailure: CommandFailure | null = null;
  const run: StepRunner['run'] = async (step) => {
    const id = `${job.id} ${step.id}`;
    if (brokenIds.includes(id) || deadline.remainingLimits().wallMs <= 1) return null;
    if (repeatsTests(step, doneTests)) return { hasPassed: true, env: '', path: '', output: '' };
    const command = { name: nameOf(step), line: toShellLine(step, cloneDir), folder: '', program: null };
    const { failure, tests } =
      (await reuseInstall(step, checkout, deadline)) ??
      (await checkout.shell.runCheck('check', command, deadline, true));
    const lacks = findLack(job, step.id, true);
    const check: Check = {
      id,
      kind: 'step',
      command: { ...command, folder: step.folder },
      project: null,
      isRequired: false,
      lacks,
    };
    if (failure === null) runs.push({ check, tests, type: 'passed' });
    else if (step.mayFail && failure.exitCode !== null) toleratedFailure = failure;
    // A step that only fails the job for an earlier one has nothing to say itself.
    else runs.push({ check, tests, type: 'failed', failure: (step.isGate ? toleratedFailure : null) ?? failure });
    return { hasPassed: failure === null, ...(await readCommandFiles(checkout.tree.clone, step)) };
  };
  const steps = await job.run({ cloneDir, tempDir, commits, run });
  return { runs, leftToCi: listLeftToCi(job, steps) };
}

/** A script of one line is its own name. */
const nameOf = ({ name, script }: RunStep): string => oneLine(script.trim().includes('\n') ? name : script, 200);

/** An install that does what the warm checkout has done, and would do all of it again. */
const plainInstallPattern =
  /^(?:npm (?:ci|i|install|clean-install)|yarn(?: install)?|(?:pnpm|bun) (?:i|install)|(?:bundle|composer) install)(?: +(?!-g|--global|--prefix)-\S+)*$/;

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

/** Returns what CI gives its tests, and this PC does not. It only explains a failure. */
export function findLackOfTests(jobs: readonly WorkflowJob[], isConfined: boolean): CheckCause | undefined {
  const lacks = jobs.map((job) => {
    const step = scriptsOf(job.steps).find(({ script }) => /tests?\b|\b[tn]ox\b/i.test(script));
    return step && findLack(job, step.id, isConfined);
  });
  return lacks.find((lack) => lack !== undefined);
}

function findLack({ services, steps }: WorkflowJob, stepId: string, isConfined: boolean): CheckCause | undefined {
  const step = scriptsOf(steps).find(({ id }) => id === stepId);
  if (services.length > 0) return { code: 'ci-service', subject: services.join(', ') };
  if (step === undefined) return undefined;
  if (step.missingEnv.length > 0) return { code: 'ci-variable', subject: step.missingEnv.join(', ') };
  const notRun = steps
    .slice(0, steps.indexOf(step))
    .findLast((other) => other.type === 'ci-only' || !(isConfined || onlyInstalls(other.script)));
  return notRun && { code: 'ci-step', subject: notRun.type === 'run' ? nameOf(notRun) : notRun.name };
}

/** Holds each step's script and command files. Every sandbox can write there, and no linter looks there. */
const runnerFolder = '.git/runner';
/** Linux's limit for one argument is 128 KiB, and all variables of a step are passed in one. */
const maxCommandFileBytes = 100 * 1024;

async function readCommandFiles(clone: string, { id }: RunStep): Promise<Omit<StepResult, 'hasPassed'>> {
  const folder = join(clone, runnerFolder, id);
  const read = async (name: string) =>
    (await isInsideClone(clone, folder))
      ? ((await readRegularFile(join(folder, name), maxCommandFileBytes)) ?? '')
      : '';
  return { env: await read('ENV'), path: await read('PATH'), output: await read('OUTPUT') };
}

/** In CI, `actions/setup-python` gives a job a Python that it can install into. Here, that is the clone's `.venv`. */
const pythonSetup = `export VIRTUAL_ENV="$PWD/.venv"
[ -x "$VIRTUAL_ENV/bin/pip" ] || {
  { [ -d "$VIRTUAL_ENV" ] || python3 -m venv --without-pip "$VIRTUAL_ENV"; } &&
  { uv pip install pip || "$VIRTUAL_ENV/bin/python" -m ensurepip --default-pip; }
} > /dev/null 2>&1`;

/** Runs a step from a file, as GitHub's runner does. The line starts at the top of the clone. */
function toShellLine(step: RunStep, cloneDir: string): string {
  const folder = posix.join(cloneDir, runnerFolder, step.id);
  const scriptFile = posix.join(folder, 'script');
  const files = ['ENV', 'PATH', 'OUTPUT', 'STEP_SUMMARY'].map((name) => [`GITHUB_${name}`, posix.join(folder, name)]);
  const variables = Object.entries({ ...step.runnerEnv, ...Object.fromEntries(files), ...step.env });
  const quoteAll = (...words: readonly string[]): string => words.map(shellQuote).join(' ');
  return [
    `mkdir -p ${quoteAll(folder, step.runnerEnv.RUNNER_TEMP ?? folder, posix.dirname(step.checkoutDir))}`,
    `[ -e ${shellQuote(step.checkoutDir)} ] || ln -s "$PWD" ${shellQuote(step.checkoutDir)}`,
    `touch ${quoteAll(...files.map(([, path = '']) => path))}`,
    `printf '%s\\n' ${shellQuote(step.script)} > ${shellQuote(scriptFile)}`,
    ...(step.hasPython ? [pythonSetup] : []),
    `PATH=${step.pathDirs.map((dir) => `${shellQuote(dir)}:`).join('')}"$PWD/.venv/bin:$HOME/.local/bin:$HOME/go/bin:$PATH:$HOME/.cargo/bin"`,
    `cd ${shellQuote(step.dir)} || exit`,
    `exec env -- ${quoteAll(...variables.map(([name, value]) => `${name}=${value}`), ...step.shell.map((word) => word.replace('{0}', () => scriptFile)))}`,
  ].join('\n');
}

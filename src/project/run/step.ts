/** Runs the steps of one job in a working copy, as GitHub's runner does. */

import { randomUUID } from 'node:crypto';
import { join, posix } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { shellQuote } from '../../base/console-text.ts';
import { enforceLimit, LimitError, orLimitError } from '../../base/evidence-limits.ts';
import { readWholeFile } from '../../base/files/regular-file.ts';
import { createCommand, type TestSuite } from '../../ecosystems/ecosystem.ts';
import type { CommandStep, Job, RunnerValues, ScriptStep, Step, Variables } from '../pipeline.ts';
import { type CommandFailure, type CommandStage, type StepResult, toLimitCause } from '../results.ts';
import { namesService } from '../service-kinds.ts';
import type { Checkout } from './checkouts/checkout.ts';
import { decidesTests, guardLine, listRestoreLines, watchFiles } from './rewrites.ts';
import { runnerFolder, runnerTempOf } from './shell/runner-folders.ts';
import type { CommandResult, Deadline } from './shell/shell.ts';
import { parseVariables, type TestShell, toActivationScript } from './variables.ts';

/** Exit code that the generated test script uses for "no tests found". No test runner uses this value. */
export const noTestsExitCode = 93;

/** In CI, `actions/setup-python` gives a job a Python that it can install into. Here, that is the project's `.venv`. */
const pythonSetup = `export VIRTUAL_ENV="$venv"
[ -x "$VIRTUAL_ENV/bin/pip" ] || {
  { [ -d "$VIRTUAL_ENV" ] || python3 -m venv --without-pip "$VIRTUAL_ENV"; } &&
  { uv pip install pip || "$VIRTUAL_ENV/bin/python" -m ensurepip --default-pip; }
} > /dev/null 2>&1`;

const stages: Readonly<Record<Step['role'], CommandStage>> = {
  install: 'prepare',
  prepare: 'prepare',
  check: 'check',
  test: 'test',
};

const quoteAll = (...words: readonly string[]): string => words.map(shellQuote).join(' ');

const prefixWith =
  (script: string) =>
  (command: TestSuite): TestSuite => ({ ...command, line: script + command.line });

/** The library for expressions is slow to load, and a repository without workflows has none. */
const loadExpressions = async () => ({
  ...(await import('../read/workflows/expression.ts')),
  ...(await import('../read/workflows/events.ts')),
});

export class StepRunner {
  readonly #checkout: Checkout;
  readonly #job: Job;
  readonly #changedPaths: readonly string[];
  readonly #values: RunnerValues;
  /** A detected build does not use up the time of the step that needs it. */
  readonly #buildDeadline: Deadline;
  /** What earlier steps have written to `GITHUB_ENV` and `GITHUB_PATH`, and the context `steps`. */
  #env: Variables = {};
  #pathDirs: readonly string[] = [];
  readonly #outcomes: Record<
    string,
    { readonly outcome: string; readonly conclusion: string; readonly outputs: Variables }
  > = {};
  /** They undo what earlier steps have done to sources, newest first. Until the tests, a check may want to see that. */
  #restoreLines: readonly string[] = [];
  #previousStep: Step | null = null;
  #toleratedFailure: CommandResult['failure'] = null;

  constructor(
    checkout: Checkout,
    job: Job,
    changedPaths: readonly string[],
    commits: Pick<RunnerValues, 'head' | 'base'>,
    buildDeadline: Deadline,
  ) {
    this.#buildDeadline = buildDeadline;
    this.#checkout = checkout;
    this.#job = job;
    this.#changedPaths = changedPaths;
    const { commandsCloneDir: cloneDir, sandbox } = checkout;
    const temp = runnerTempOf(sandbox, cloneDir);
    this.#values = { ...commits, temp, workspace: job.checkoutPath === '.' ? cloneDir : posix.join(temp, 'workspace') };
  }

  /** With `keepsSources`, later tests see the commit's sources, whatever this one does to them. */
  async run(step: Step, deadline: Deadline, keepsSources: boolean): Promise<StepResult> {
    const { id, name, folder, role } = step;
    if (role === 'test') await this.restoreSources(deadline);
    const ended =
      step.type === 'command' ? this.#runCommand(step, deadline) : this.#runScript(step, deadline, keepsSources);
    const ending = await orLimitError<Awaited<typeof ended>>(ended);
    const outcome = ending instanceof LimitError ? toLimitFailure(step, ending) : ending;
    const result = { id, name, folder, role, tests: null, ...outcome };
    this.#previousStep = step;
    return result;
  }

  async restoreSources(deadline: Deadline): Promise<void> {
    const lines = this.#restoreLines;
    this.#restoreLines = [];
    for (const line of lines)
      await this.#checkout.shell.run('prepare', createCommand({ folder: '' }, 'git restore', line), deadline);
  }

  /** Returns the shell that a step would get now. */
  async shellOf(step: Step): Promise<TestShell> {
    const declared = { ...this.#job.env, ...this.#env, ...step.env };
    const hasExpressions = Object.values(declared).some((value) => value.includes('${{'));
    const variables = hasExpressions ? (await this.#evaluate(step)).env : declared;
    const services = this.#checkout.services.areOwn ? this.#job.services : [];
    const leadsToService = ([, value]: readonly string[]): boolean =>
      services.length > 0 && (namesService(value ?? '', services) || /localhost|127\.0\.0\.1/.test(value ?? ''));
    return {
      variables,
      serviceNames: Object.entries(variables)
        .filter(leadsToService)
        .map(([name]) => name),
      pathDirs: this.#pathDirs,
    };
  }

  /** Gives the step the values that only a run has. A variable whose value only CI knows is left out. */
  async #evaluate(step: Step) {
    const { resolveText, resolveCondition, withRunner, listRunnerVariables, formatEvent, unknown } =
      await loadExpressions();
    const steps = { '*': unknown, ...this.#outcomes };
    const known = { ...withRunner(step.type === 'script' ? step.contexts : {}, this.#values), steps };
    const fill = (values: Variables, env: Variables): Variables =>
      Object.fromEntries(
        Object.entries(values)
          .map(([name, text]) => [name, resolveText(text, { ...known, env })])
          .filter(([, text]) => typeof text === 'string'),
      );
    // A condition may use an output of any size.
    const texts = [...Object.values(step.env), step.type === 'script' ? step.script : ''].join();
    for (const [name, value] of Object.values(this.#outcomes).flatMap(({ outputs }) => Object.entries(outputs)))
      if (texts.includes(`outputs.${name}`)) enforceLimit('stepValue', Buffer.byteLength(value), name);
    const outer = { ...fill(this.#job.env, {}), ...this.#env };
    const env = { ...outer, ...fill(step.env, outer) };
    const conditions = step.type === 'script' ? step.conditions : [];
    return {
      env,
      texts: step.type === 'script' ? fill({ script: step.script, dir: step.dir }, env) : {},
      isSkipped: conditions.some((condition) => resolveCondition(condition, { ...known, env }) === false),
      runnerEnv: fill(listRunnerVariables(known), {}),
      event: formatEvent(known),
    };
  }

  async #runCommand(step: CommandStep, deadline: Deadline) {
    const checkout = this.#checkout;
    const { command, role } = step;
    if (!(await checkout.canRun(command))) return { type: 'lacks-program', program: command.program } as const;
    const activation = toActivationScript(await this.shellOf(step));
    const lackOfVariable = await this.#checkVariables(command, activation, deadline);
    if (lackOfVariable !== null) return { type: 'failed', failure: lackOfVariable } as const;
    if (role === 'test') await checkout.browsers.provide(this.#job.projectIds, this.#buildDeadline);
    const activate = prefixWith(activation);
    const findRewrittenPaths = await watchFiles(checkout.tree.clone, this.#changedPaths);
    const installFailure = await checkout.build(step, this.#buildDeadline, activate);
    const { failure, tests } = installFailure
      ? { failure: installFailure, tests: null }
      : await checkout.shell.runCheck(stages[role], activate(withNoTestsCheck(command)), deadline);
    if (
      failure &&
      !installFailure &&
      (await checkout.buildMembers(step.id, command, failure, this.#buildDeadline, activate))
    )
      return { type: 'skipped' } as const;
    if (failure?.exitCode === noTestsExitCode && command.noTestsCheck !== undefined)
      return { type: 'no-tests', tests } as const;
    if (failure !== null && !step.mayFail) return { type: 'failed', failure, tests } as const;
    return toPassed(step, tests, await findRewrittenPaths());
  }

  /** Asks the command's own shell, because the workflow, `passEnv` and the sandbox each set variables. */
  async #checkVariables({ name, folder, neededVariables = [] }: TestSuite, activation: string, deadline: Deadline) {
    for (const missingVariable of neededVariables) {
      const line = `${activation}[ -n "\${${missingVariable}+set}" ]`;
      const probe = createCommand({ folder }, `test -v ${missingVariable}`, line);
      const failure = await this.#checkout.shell.run('prepare', probe, deadline);
      if (failure === null) continue;
      const exitDescription = `needs the variable ${missingVariable}, which is not set`;
      return failure.exitCode === 1 ? { ...failure, command: name, exitDescription, missingVariable } : failure;
    }
    return null;
  }

  async #runScript(written: ScriptStep, deadline: Deadline, keepsSources: boolean) {
    const checkout = this.#checkout;
    const { afterInstall } = written;
    const rest = afterInstall?.projectIds.every((id) => checkout.isFullyInstalled(id)) ? afterInstall : written;
    const step = { ...written, script: rest.script ?? '' };
    const { texts, isSkipped, ...evaluated } = await this.#evaluate(step);
    const { script, dir } = texts;
    const report = (outcome: string, outputs: Variables): void => {
      const conclusion = outcome === 'failure' && step.mayFail ? 'success' : outcome;
      if (step.key !== null) this.#outcomes[step.key] = { outcome, conclusion, outputs };
    };
    if (isSkipped || script === undefined || dir === undefined) {
      report('skipped', {});
      return { type: 'skipped' } as const;
    }
    for (const id of step.installIds ?? []) {
      const failure = await checkout.ensureInstalled(id, this.#buildDeadline);
      if (failure === null) continue;
      report('failure', {});
      return step.mayFail ? ({ type: 'skipped' } as const) : ({ type: 'failed', failure } as const);
    }
    const asBuild = { folder: step.folder, line: script.trim() };
    if (rest.script === null || (this.#endsJobAfterBuild(step) && checkout.hasBuilt(asBuild))) {
      report('success', {});
      return { type: 'passed' } as const;
    }
    // An earlier step may have installed Playwright.
    if (step.usesBrowser) await checkout.browsers.provide(this.#job.projectIds, this.#buildDeadline);
    const activate = prefixWith(toActivationScript(await this.shellOf(step)));
    await checkout.build(step, this.#buildDeadline, activate);
    const folder = posix.join(runnerFolder, randomUUID());
    const stepDir = posix.join(checkout.commandsCloneDir, folder);
    const plainLine = this.#toLine({ ...step, script, dir }, stepDir, evaluated);
    // CI's settings lead to its services, and the person's own would not.
    const lentPaths = checkout.services.areOwn && this.#job.services.length > 0 ? [] : checkout.lentPaths;
    const line = keepsSources ? guardLine(plainLine, stepDir, lentPaths) : plainLine;
    const command = { name: step.name, line, folder: '', program: null };
    const { failure, tests, outputs } = await checkout.shell.runCheck(stages[step.role], command, deadline, true);
    const read = async (name: string) => (await readWholeFile(checkout.tree.clone, join(folder, name))) ?? '';
    const readForLaterSteps = async (name: string): Promise<string> => {
      const text = await read(name);
      enforceLimit('stepValue', Buffer.byteLength(text), `GITHUB_${name} of ${step.name}`);
      return text;
    };
    this.#env = { ...this.#env, ...parseVariables(await readForLaterSteps('ENV')) };
    this.#pathDirs = [
      ...(await readForLaterSteps('PATH')).split(/\r?\n/).filter(Boolean).toReversed(),
      ...this.#pathDirs,
    ];
    report(failure === null ? 'success' : 'failure', { ...outputs, ...parseVariables(await read('OUTPUT')) });
    const changed = (await read('changed')).split('\0').filter(Boolean);
    const restored = changed.filter(decidesTests);
    this.#restoreLines = [...listRestoreLines(stepDir, restored), ...this.#restoreLines];
    const isPlain = !step.isBackground && Object.keys(step.env).length === 0 && this.#restoreLines.length === 0;
    if (!step.isOnlyLint) checkout.noteLastStep(failure === null && isPlain ? asBuild : null);
    if (failure !== null && !step.mayFail)
      await checkout.buildMembers(step.id, asBuild, failure, this.#buildDeadline, activate);
    // The tests of this very step have not seen what it has overwritten.
    const overwrittenPaths = changed.filter((path) => step.role === 'test' || !decidesTests(path));
    if (failure !== null && step.mayFail && failure.exitCode !== null) this.#toleratedFailure = failure;
    // A step that only fails the job for an earlier one has nothing to say itself.
    else if (failure !== null)
      return {
        type: 'failed',
        failure: (step.isGate && this.#toleratedFailure) || failure,
        tests,
        overwrittenPaths,
      } as const;
    return {
      ...toPassed(
        step,
        tests,
        restored.filter((path) => this.#changedPaths.includes(path)),
      ),
      overwrittenPaths,
    };
  }

  /** Whether nothing but the tests lies between their build and this step, and no later step needs what it builds. */
  #endsJobAfterBuild({ id, env }: ScriptStep): boolean {
    const previous = this.#previousStep;
    const isAfterBuild = previous?.type === 'command' && isDeepStrictEqual(previous.env, env);
    return isAfterBuild && this.#job.steps.at(-1)?.id === id;
  }

  /** Runs a script from a file. The line starts at the top of the clone. */
  #toLine(
    step: ScriptStep,
    stepDir: string,
    { env, runnerEnv, event }: { env: Variables; runnerEnv: Variables; event: string },
  ): string {
    const { workspace, temp } = this.#values;
    const [checkoutDir, dir] = [posix.join(workspace, this.#job.checkoutPath), posix.resolve(workspace, step.dir)];
    const scriptFile = posix.join(stepDir, 'script');
    const files = ['ENV', 'PATH', 'OUTPUT', 'STEP_SUMMARY'].map((name) => [
      `GITHUB_${name}`,
      posix.join(stepDir, name),
    ]);
    const words = [
      ...Object.entries({ ...runnerEnv, ...Object.fromEntries(files), ...env }).map(
        ([name, value]) => `${name}=${value}`,
      ),
      ...step.shell.map((word) => word.replace('{0}', () => scriptFile)),
    ];
    return [
      `mkdir -p ${quoteAll(stepDir, temp, posix.dirname(checkoutDir))}`,
      `[ -e ${shellQuote(checkoutDir)} ] || ln -s "$PWD" ${shellQuote(checkoutDir)}`,
      ...files.map(([, path = '']) => `: > ${shellQuote(path)}`),
      `printf '%s\\n' ${shellQuote(step.script)} > ${shellQuote(scriptFile)}`,
      `printf '%s\\n' ${shellQuote(event)} > ${shellQuote(runnerEnv.GITHUB_EVENT_PATH ?? '/dev/null')}`,
      // CI has no lent files, so a step may write its own `.env`.
      ...this.#checkout.lentPaths.map((path) => `chmod -f u+w ${shellQuote(`./${path}`)}`),
      `venv="$PWD"/${shellQuote(posix.join(step.venvFolder ?? '', '.venv'))}`,
      // A script that makes its own `.venv` expects none to be there. uv 0.8 refuses the variable beside this option.
      ...(step.script.includes('--allow-existing') ? [] : ['export UV_VENV_CLEAR=1']),
      ...(step.hasPython ? [pythonSetup] : []),
      // If the `.venv` has got no pip, the system's would install into the owner's home.
      ...(this.#checkout.shell.isConfined ? [] : ['export PIP_REQUIRE_VIRTUALENV=1']),
      // CI may get a program such as `biome` from a setup action. If this PC lacks it, the project's own copy will do.
      `PATH=${this.#pathDirs.map((one) => `${shellQuote(one)}:`).join('')}${shellQuote(dir)}/.venv/bin:"$venv/bin:$PWD/.venv/bin:$HOME/.local/bin:$HOME/go/bin:$PATH:$HOME/.cargo/bin":${shellQuote(dir)}/node_modules/.bin:"$PWD/node_modules/.bin"`,
      `cd ${shellQuote(dir)} || exit`,
      `exec env -- ${quoteAll(...words)}${step.isBackground ? ' &' : ''}`,
    ].join('\n');
  }
}

/** The step fails, and not the attempt: a new attempt would meet the same limit. */
function toLimitFailure({ name, role }: Step, error: LimitError) {
  const failure: CommandFailure = {
    stage: stages[role],
    command: name,
    exitDescription: 'exceeds a limit of the peer',
    exitCode: null,
    exceededLimit: toLimitCause(error),
    tail: error.message,
    summary: {
      failureLines: new Map(),
      errors: [error.message],
      digest: '',
      hasLocation: false,
      hasFailedDownload: false,
    },
    obstacle: null,
    missingRoute: null,
  };
  return { type: 'failed', failure } as const;
}

function toPassed({ role }: Step, tests: CommandResult['tests'], paths: readonly string[]) {
  if (role === 'test' && tests?.passed === 0) return { type: 'no-tests', tests } as const;
  return paths.length === 0 ? ({ type: 'passed', tests } as const) : ({ type: 'rewrote', paths, tests } as const);
}

const withNoTestsCheck = (suite: TestSuite): TestSuite =>
  suite.noTestsCheck === undefined
    ? suite
    : {
        ...suite,
        line: `(${suite.line}\n)\ncode=$?\nif ${suite.noTestsCheck}; then exit ${noTestsExitCode}; fi\nexit $code`,
      };

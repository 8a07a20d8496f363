/** Runs what a test job does before its tests, and learns the shell that the tests then have. */
import { shellQuote } from '../../base/console-text.ts';
import { oneLine } from '../../base/lines.ts';
import type { ProjectCommand } from '../../ecosystems/ecosystem.ts';
import { ecosystems, isTestFile } from '../../ecosystems/table.ts';
import { findRole } from '../read/commands.ts';
import { type ScriptCommand, withoutCommands } from '../read/script.ts';
import type { RunStep, StepResult } from '../read/workflows/workflow.ts';
import type { CommandFailure, Deadline } from '../run/shell/shell.ts';
import type { TestShell, Variables } from '../run/variables.ts';
import type { Findings } from './environment.ts';
import {
  plainInstallPattern,
  readCommandFiles,
  readStepFile,
  runnerDirsOf,
  type StepHost,
  stepDirOf,
  toShellLine,
} from './step-runner.ts';
import { listCommandsBefore, namesService, prepares, type TestJob } from './test-job.ts';

export type PreparingRun = {
  readonly id: string;
  readonly command: ProjectCommand;
  readonly declaredIn: string;
  /** If not, a part of it may have worked before a failure. */
  readonly isOneCommand: boolean;
  /** The tracked files of settings that it has changed. */
  readonly overwrittenPaths?: readonly string[];
} & (
  | { readonly type: 'passed' }
  | { readonly type: 'dropped'; readonly why: Findings['droppedSteps'][string] }
  | { readonly type: 'failed'; readonly failure: CommandFailure }
  /** The files are restored. */
  | { readonly type: 'rewrote'; readonly paths: readonly string[] }
);

export interface Preparation extends TestShell {
  /** Runs CI's own test commands, from the top of the clone. */
  readonly ciLine: string;
}

export interface PreparationRequest {
  readonly testJob: TestJob;
  /** The test commands of CI, if they take the place of the project's own. */
  readonly ciCommands: readonly TestJob[];
  /** Whether the peer provides the job's services. CI's settings for them then win over the person's. */
  readonly hasServices: boolean;
  readonly findings: Findings;
  readonly deadline: Deadline;
}

type StepOutcome = StepResult & { readonly exported: Variables };

/** The peer's own script sets these, or the shell does. */
const shellNamePattern = /^(?:_|SHLVL|(?:OLD)?PWD|PS1)$/;

/** A step may overwrite settings, and a migration dumps its schema. With other code, the tests would not see the commit. */
const decidesTests = (path: string): boolean =>
  !/(?:^|\/)db\/\w*schema\.rb$/.test(path) &&
  (isTestFile(path) || ecosystems.some(({ sources, inputs }) => sources.test(path) || inputs.test(path)));

/** Prepares one view. A step that several projects need runs once. */
export class Preparer {
  readonly runs: PreparingRun[] = [];
  readonly #checkout: StepHost;
  readonly #outcomes = new Map<string, StepOutcome | null>();

  constructor(checkout: StepHost) {
    this.#checkout = checkout;
  }

  /** Goes on after a step that fails: the tests may not need it. */
  async prepare(request: PreparationRequest): Promise<Preparation> {
    const { testJob, ciCommands } = request;
    const countsBefore = new Map(listCommandsBefore(testJob).map(({ step, commands }) => [step.id, commands.length]));
    const evaluated = new Map<string, RunStep>();
    let exported: Variables = {};
    await testJob.job.run({
      ...runnerDirsOf(this.#checkout),
      commits: { head: 'HEAD', base: 'HEAD' },
      run: async (step) => {
        evaluated.set(step.id, step);
        if (!countsBefore.has(step.id)) return null;
        const testCommand = step.id === testJob.step.id ? step.commands[countsBefore.get(step.id) ?? 0] : undefined;
        const outcome = await this.#runStep(step, testCommand, request);
        if (testCommand !== undefined) exported = outcome?.exported ?? {};
        return outcome;
      },
    });
    const withoutShards = (variables: Variables) =>
      Object.fromEntries(Object.entries(variables).filter(([name]) => !testJob.shardVariables.includes(name)));
    const { PATH: addedPath = '', ...others } = exported;
    const addedDirs = addedPath.split(':').filter(Boolean);
    const toCiLine = ({ step: planned, command }: TestJob): string => {
      const step = evaluated.get(planned.id);
      const { text, folder } = step?.commands[planned.commands.indexOf(command)] ?? command;
      if (step === undefined) return 'false';
      const [env, pathDirs] = [withoutShards({ ...step.env, ...others }), [...addedDirs, ...step.pathDirs]];
      const dir = `${step.checkoutDir}/${folder}`;
      return `(${toShellLine({ ...step, script: `set -o pipefail\n${text}`, shell: ['bash', '-e', '{0}'], dir, env, pathDirs }, this.#checkout)})`;
    };
    const {
      runnerEnv = {},
      env,
      pathDirs,
    } = evaluated.get(testJob.step.id) ?? { ...testJob.step, runnerEnv: undefined };
    // Settings look for these to find out that they run in CI. The others would describe a run that does not exist.
    const { GITHUB_ACTIONS = 'true', GITHUB_WORKFLOW = '', GITHUB_WORKSPACE = '' } = runnerEnv;
    const signsOfCi = testJob.job.services.length > 0 && {
      CI: 'true',
      SHELL: '/bin/bash',
      GITHUB_ACTIONS,
      GITHUB_WORKFLOW,
      GITHUB_WORKSPACE,
    };
    return {
      variables: withoutShards({ ...signsOfCi, ...env, ...others }),
      serviceNames: Object.entries({ ...env, ...others })
        .filter(
          ([, value]) =>
            request.hasServices && (namesService(value, testJob.job) || /localhost|127\.0\.0\.1/.test(value)),
        )
        .map(([name]) => name),
      pathDirs: [...addedDirs, ...pathDirs],
      ciLine: ciCommands.map(toCiLine).join(' &&\n'),
    };
  }

  /** In the step of the tests, the script ends at `testCommand`. */
  async #runStep(
    step: RunStep,
    testCommand: ScriptCommand | undefined,
    request: PreparationRequest,
  ): Promise<StepOutcome | null> {
    const { testJob, ciCommands, findings, deadline } = request;
    const { job, isShard } = testJob;
    const before = step.commands.filter(({ start }) => start < (testCommand?.start ?? Infinity));
    const kept = before.filter((command) =>
      command.words[0] === 'sleep'
        ? this.#checkout.shell.hasServers
        : prepares(command, job, ciCommands.length > 0) && !plainInstallPattern.test(command.text),
    );
    const exports = (isShard ? [] : (testCommand?.assignments ?? [])).map((text) => `export ${text}`);
    const texts = [...kept.map(({ text }) => text), ...exports];
    if (texts.length === 0) return null;
    const name = oneLine(texts.length > 2 && testCommand === undefined ? step.name : texts.join(' && '), 200);
    const id = `${job.id} ${step.id} prepares ${texts.length}`;
    if (this.#outcomes.has(id)) return this.#outcomes.get(id) ?? null;
    const leftOut = before.filter((command) => !kept.includes(command) && findRole(command) !== 'shell');
    const rest = withoutCommands(step.script.slice(0, testCommand?.start), leftOut);
    const dump = (file: string): string => `env -0 > ${shellQuote(`${stepDirOf(this.#checkout, step)}/${file}`)}`;
    const script =
      testCommand === undefined
        ? rest
        : `${dump('before')}; trap ${shellQuote([...exports, dump('after')].join('; '))} EXIT\n${rest} :`;
    const command = {
      name,
      line: this.#toGuardedLine({ ...step, script }, request.hasServices ? [] : this.#checkout.lentPaths),
      folder: '',
      program: null,
    };
    const run = {
      id,
      command: { ...command, folder: step.folder },
      declaredIn: job.path,
      isOneCommand: texts.length === 1,
    };
    const why = findings.droppedSteps[id];
    this.#outcomes.set(id, null);
    if (why !== undefined) {
      this.runs.push({ ...run, type: 'dropped', why });
      return null;
    }
    const failure = await this.#checkout.shell.run('prepare', command, deadline, true);
    const overwrittenPaths = (await readStepFile(this.#checkout, step, 'changed')).split('\0').filter(Boolean);
    const paths = overwrittenPaths.filter(decidesTests);
    if (paths.length > 0) await this.#restoreFiles(step, deadline);
    if (paths.length > 0) this.runs.push({ ...run, type: 'rewrote', paths });
    else if (failure === null) this.runs.push({ ...run, type: 'passed', overwrittenPaths });
    else if (!step.mayFail) this.runs.push({ ...run, type: 'failed', failure, overwrittenPaths });
    const files = await readCommandFiles(this.#checkout, step);
    const outcome = { ...files, hasPassed: failure === null, exported: await this.#readExported(step) };
    this.#outcomes.set(id, outcome);
    return outcome;
  }

  /** Runs git with an index of the files as they were before the step. A copied view has other inodes and ctimes. */
  #gitFor(step: RunStep): string {
    const index = shellQuote(`${stepDirOf(this.#checkout, step)}/index`);
    return `GIT_INDEX_FILE=${index} git -c core.checkStat=minimal -c core.trustCtime=false`;
  }

  /** Lists the tracked files that the step changes, and gives the person's lent files their content back. */
  #toGuardedLine(step: RunStep, lentPaths: readonly string[]): string {
    const dir = shellQuote(stepDirOf(this.#checkout, step));
    const lentFiles = lentPaths.map((path) => shellQuote(`./${path}`));
    return [
      `rm -rf ${dir}; mkdir -p ${dir}`,
      `{ cp -p .git/index ${dir}/index && ${this.#gitFor(step)} add --update; } 2> /dev/null`,
      ...lentFiles.map((file, index) => `cp -p ${file} ${dir}/lent-${index}`),
      `(${toShellLine(step, this.#checkout)}\n)`,
      'code=$?',
      ...lentFiles.map((file, index) => `mv -f ${dir}/lent-${index} ${file}`),
      `${this.#gitFor(step)} -c core.fileMode=false diff --name-only --ignore-submodules -z 2> /dev/null | head -c 100000 > ${dir}/changed`,
      'exit $code',
    ].join('\n');
  }

  async #restoreFiles(step: RunStep, deadline: Deadline): Promise<void> {
    const git = this.#gitFor(step);
    const line = `${git} diff --name-only --ignore-submodules -z | ${git} checkout-index --force -z --stdin`;
    await this.#checkout.shell.run('prepare', { name: 'git restore', line, folder: '', program: null }, deadline);
  }

  /** Returns what the step has exported. `PATH` has only the new folders. */
  async #readExported(step: RunStep): Promise<Variables> {
    const read = async (name: string): Promise<Variables> => {
      const entries = (await readStepFile(this.#checkout, step, name)).split('\0').filter(Boolean);
      return Object.fromEntries(entries.map((entry) => entry.split(/=(.*)/s, 2)));
    };
    const [before, after] = [await read('before'), await read('after')];
    const added = Object.entries(after).filter(
      ([name, value]) => before[name] !== value && !shellNamePattern.test(name),
    );
    const newDirs = after.PATH?.split(':').filter((dir) => !before.PATH?.split(':').includes(dir)) ?? [];
    return { ...Object.fromEntries(added), PATH: newDirs.join(':') };
  }
}

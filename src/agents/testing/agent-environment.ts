/** The agent gets the same pipeline as the checks: its services and preparing steps, its shell, and its commands. */
import { watch } from 'node:fs';
import { unlink } from 'node:fs/promises';
import { join, relative } from 'node:path';
import { quoteIfNeeded } from '../../base/console-text.ts';
import { exists } from '../../base/files/inspect.ts';
import { clip, inlineCode } from '../../base/lines.ts';
import { spawnJob } from '../../base/supervisor.ts';
import { readCloneFile, type Tree } from '../../ecosystems/tree.ts';
import { nameBrowsers } from '../../project/browser-kinds.ts';
import { describeEnvironment, listEnvironment } from '../../project/judge/environment.ts';
import type { FailureReport } from '../../project/judge/verdict.ts';
import {
  isChecking,
  type Job,
  jobsOf,
  laterRunner,
  type Step,
  stepIdsOf,
  stepsThrough,
  type TestRun,
  usualWayOf,
} from '../../project/pipeline.ts';
import { type JobResult, listSteps, type ProvidedBrowsers, type StepResult } from '../../project/results.ts';
import type { Checkout } from '../../project/run/checkout.ts';
import { describeJob, openJob } from '../../project/run/job.ts';
import { collide } from '../../project/run/services/services.ts';
import type { Deadline } from '../../project/run/shell/shell.ts';
import type { StartingCommit } from '../../project/run/starting-commit.ts';
import { withToolchain } from '../../project/run/tools/toolchain.ts';
import { joinShells, type TestShell, toActivationScript, withTestShell } from '../../project/run/variables.ts';
import type { Sandbox } from '../../sandbox/sandbox.ts';
import { meshLogEvent } from '../executors/cli/output.ts';
import type { TestContext } from './verifier.ts';

const maxPromptLines = 15;
/** Bounds the wait for the agent in a repository with many applications. */
const maxPreparedJobs = 4;
const stopFileName = 'stop-servers';

const linesOf = (text: string | null): readonly string[] =>
  (text ?? '').split(/\r?\n/).filter((line) => /\w/.test(line));

const describeBrowsers = ({ builds, missingBuilds }: ProvidedBrowsers): string =>
  missingBuilds.length > 0
    ? `The download of Playwright's ${nameBrowsers(missingBuilds)} has failed, so the tests that need it cannot run here. Leave them as they are.`
    : `Playwright has ${nameBrowsers(builds)} here. You cannot download another build. If you update Playwright, the checks get the new one.`;

export class AgentEnvironment {
  /** After `handOver`, it has the shell of the tests. */
  sandbox: Sandbox;
  /** The jobs whose services and variables the agent gets. */
  readonly jobs: readonly Job[];
  readonly #context: TestContext;
  readonly #checkout: Checkout;
  readonly #way: readonly TestRun[];
  /** The second ways, until one way is known to work. */
  readonly #spareWay: readonly TestRun[];
  readonly #results: Record<string, JobResult> = {};
  readonly #shells: TestShell[] = [];
  /** By path, the lines that preparing steps have written into tracked files. */
  readonly #foreignLines = new Map<string, readonly string[]>();
  #shellFile: string | null = null;
  #stopServers: (() => Promise<void>) | null = null;
  readonly #closed = new AbortController();

  constructor(context: TestContext, checkout: Checkout, start: StartingCommit | null) {
    const { pipeline } = checkout;
    this.#context = context;
    this.#checkout = checkout;
    this.sandbox = checkout.sandbox;
    const chosen = pipeline.suites.map((suite) => ({ suite, way: start?.recallWay(pipeline, suite) }));
    this.#way = chosen.flatMap(({ suite, way }) => way ?? usualWayOf(suite));
    this.#spareWay = chosen.flatMap(({ suite, way }) => (way || suite.firstWay.length === 0 ? [] : suite.secondWay));
    const declared = jobsOf(pipeline, this.#way)
      .filter(({ declaredIn }) => declaredIn !== '')
      .slice(0, maxPreparedJobs);
    const preparationOf = (job: Job): string =>
      JSON.stringify([job.services, job.env, this.#preparingStepsOf(job).map(({ name, folder }) => [name, folder])]);
    const excludes = (earlier: Job, job: Job): boolean =>
      preparationOf(earlier) === preparationOf(job) ||
      earlier.services.some((a) => job.services.some((b) => collide(a, b)));
    this.jobs = declared.filter((job, index) => !declared.slice(0, index).some((earlier) => excludes(earlier, job)));
  }

  #stepsOf(way: readonly TestRun[]): readonly Step[] {
    return this.#checkout.pipeline.jobs
      .flatMap(({ steps }) => steps)
      .filter((step) => stepIdsOf(way).includes(step.id) && isChecking(step));
  }

  get testSteps(): readonly Step[] {
    return this.#stepsOf(this.#way);
  }

  #preparingStepsOf(job: Job): readonly Step[] {
    const steps = stepsThrough(
      job,
      this.testSteps.filter(({ role }) => role === 'test').map(({ id }) => id),
    );
    return steps.filter((step) => step.role === 'prepare' && !(step.type === 'script' && step.usesGit));
  }

  async prepare(start: Tree, deadline: Deadline): Promise<void> {
    const checkout = this.#checkout;
    const stopServers = checkout.shell.markServers();
    const hadServers = checkout.shell.hasServers;
    for (const job of this.jobs) {
      const runner = await openJob(checkout, job, [], { head: 'HEAD', base: 'HEAD' }, deadline);
      const steps: StepResult[] = [];
      for (const step of this.#preparingStepsOf(job))
        steps.push(await checkout.prepareForAgent(step, () => runner.run(step, deadline, true)));
      await runner.restoreSources(deadline);
      this.#results[job.id] = {
        ...(await describeJob(checkout, runner, job, stepIdsOf(this.#way))),
        steps,
        cause: null,
      };
      const test = this.testSteps.find((step) => job.steps.includes(step));
      if (test !== undefined)
        this.#shells.push(
          await runner.shellOf({ ...test, env: { ...test.env, ...(test.type === 'script' && test.inlineEnv) } }),
        );
    }
    if (checkout.shell.hasServers && !hadServers) this.#stopServers = stopServers;
    for (const path of listSteps(this.#results).flatMap(({ overwrittenPaths = [] }) => overwrittenPaths)) {
      const own = new Set(linesOf(await start.read(path)));
      this.#foreignLines.set(
        path,
        linesOf(await readCloneFile(checkout.tree.clone, path)).filter((line) => !own.has(line)),
      );
    }
  }

  /** An agent that edits a file which a step has overwritten would publish what that step wrote. */
  async findForeignLines(change: Tree, changedPaths: readonly string[]): Promise<readonly FailureReport[]> {
    const failures: FailureReport[] = [];
    for (const path of changedPaths.filter((one) => this.#foreignLines.has(one))) {
      const output = linesOf(await change.read(path))
        .filter((line) => this.#foreignLines.get(path)?.includes(line))
        .join('\n');
      const exitDescription =
        'has lines that a step of CI wrote for the tests: take the file from the base branch, and make only your own change';
      if (output !== '') failures.push({ command: path, folder: '', exitDescription, output });
    }
    return failures;
  }

  /** Gives the agent the shell of the tests, and returns notes for its prompt. */
  async handOver(): Promise<readonly string[]> {
    const { services, toolchain, tree, commandsCloneDir, pipeline } = this.#checkout;
    const venvDirs: string[] = [];
    for (const path of [...this.testSteps.map(({ folder }) => folder), ''].map((folder) => join(folder, '.venv/bin')))
      if (await exists(join(tree.clone, path))) venvDirs.push(join(commandsCloneDir, path));
    const needsUtc = pipeline.suites.length > 0 && Intl.DateTimeFormat().resolvedOptions().timeZone !== 'UTC';
    const shell = joinShells([
      ...this.#shells,
      { variables: needsUtc ? { TZ: 'UTC' } : {}, serviceNames: [], pathDirs: venvDirs },
    ]);
    if (toActivationScript(shell) !== '') {
      this.#shellFile = join(this.#context.workspace.sandboxPaths.stateDir, 'env.sh');
      this.sandbox = withToolchain(await withTestShell(services.sandbox, shell, this.#shellFile), toolchain);
    }
    const line = describeEnvironment(this.logFaults());
    if (line !== null) this.#context.onEvent(meshLogEvent(line));
    const hasServers = Object.values(this.#results).some((job) => job.services.some(({ type }) => type === 'running'));
    const advice = hasServers
      ? ' The servers are yours alone. The checks get empty ones, so put changes of the schema into a migration.'
      : '';
    const list = (steps: readonly Step[]): string =>
      this.#toLines(steps)
        .map((one) => `\`${one.replaceAll('\n', '\n  ')}\``)
        .join(', then ');
    const preparing = list(this.jobs.flatMap((job) => this.#preparingStepsOf(job)));
    // The task that writes the checks file is judged by that file alone.
    const keepsChecks = !this.#context.task.body.writesChecks;
    const spare = keepsChecks && list(this.#stepsOf(this.#spareWay));
    const testJobs = jobsOf(pipeline, this.#way);
    const others = pipeline.jobs.filter(
      (job) => keepsChecks && job.declaredIn !== '' && job.steps.length > 0 && !testJobs.includes(job),
    );
    const names = others
      .slice(0, maxPromptLines)
      .map(({ name }) => inlineCode(name, 60))
      .join(', ');
    return [
      line && line + advice,
      ...new Set(this.#checkout.browsers.provided.map(describeBrowsers)),
      preparing &&
        `These steps have run here, and run before the checks: ${preparing}. Repeat them after a migration or a merge.${this.#offerRestart()}`,
      spare && `If the test command below fails without your change too, the tests of CI count: ${spare}.`,
      names &&
        `These jobs of the repository's CI also run on your commit: ${names}. If the repository has a formatter, run it.`,
    ].flatMap((note) => note || []);
  }

  /** The agent cannot see the processes of another command, so it asks for their end with a file. */
  #offerRestart(): string {
    const stopServers = this.#stopServers;
    if (stopServers === null) return '';
    const { executorDir } = this.#context.workspace;
    const file = join(executorDir, stopFileName);
    watch(executorDir, { signal: this.#closed.signal }, (_, name) => {
      if (name === stopFileName)
        spawnJob('stopping servers', () => stopServers().then(() => unlink(file).catch(() => {})));
    }).on('error', () => {});
    const stop = `touch ${quoteIfNeeded(file)}; while [ -e ${quoteIfNeeded(file)} ]; do sleep 0.1; done`;
    return ` They have started a server, which keeps the old code. To restart it after a change, run \`${stop}\`, and repeat them.`;
  }

  /** Returns the environment, and logs what is broken. A step's output is in the log already. */
  logFaults() {
    const { services, toolchain } = this.#checkout;
    const ofJob = (job: Job): JobResult => ({
      tools: [],
      variables: [],
      steps: [],
      cause: null,
      services: services.statusesOf(job.services, false),
    });
    const results = Object.fromEntries(this.jobs.map((job) => [job.id, this.#results[job.id] ?? ofJob(job)]));
    const rows = listEnvironment(this.jobs, results, toolchain.tools);
    for (const { text, tail } of rows.filter(({ kind, state }) => state === 'broken' && kind !== 'step')) {
      this.#context.reportProgress(`not available: ${text}`);
      for (const line of linesOf(tail ?? '')) this.#context.onEvent({ type: 'output', line });
    }
    return rows;
  }

  /** The commands that must pass. The tests come last. */
  get commandLines(): readonly string[] {
    const lints = this.#checkout.pipeline.jobs
      .flatMap(({ steps }) => steps)
      .filter(({ type, role }) => type === 'command' && role === 'check');
    return this.#toLines([...lints, ...this.testSteps]);
  }

  /** Returns lines that work as typed in the agent's shell. */
  #toLines(steps: readonly Step[]): readonly string[] {
    const { clone, cwd } = this.#context.workspace;
    const { variables } = joinShells(this.#shells);
    const toLine = (step: Step): string => {
      const text = step.type === 'script' ? step.script.trim() : (step.command.promptLine ?? step.name);
      const line = clip(text.replaceAll(laterRunner.workspace, this.#checkout.commandsCloneDir), 1_000);
      const path = relative(cwd, join(clone, step.folder));
      const exports = Object.entries(step.env).filter(
        ([name, value]) => variables[name] !== value && !value.includes('${{'),
      );
      const first = [
        ...(this.#shellFile === null ? [] : [`. ${quoteIfNeeded(this.#shellFile)}`]),
        ...exports.map(([name, value]) => `export ${name}=${quoteIfNeeded(value)}`),
        ...(path === '' ? [] : [`cd ${quoteIfNeeded(path)}`]),
      ];
      if (first.length === 0) return line;
      return line.includes('\n') ? [...first, line].join('\n') : `(${[...first, line].join(' && ')})`;
    };
    return [...new Set(steps.map(toLine))].slice(-maxPromptLines);
  }

  close(): void {
    this.#closed.abort();
  }
}

import { join, relative } from 'node:path';
import { shellQuote } from '../../base/console-text.ts';
import { exists } from '../../base/files/inspect.ts';
import { readRegularFile } from '../../base/files/regular-file.ts';
import { clip, inlineCode } from '../../base/lines.ts';
import { createCommand } from '../../ecosystems/ecosystem.ts';
import { Tree } from '../../ecosystems/tree.ts';
import { describeEnvironment, listEnvironment, nameService } from '../../project/environment/report.ts';
import { declaresAnything, isSameCommand } from '../../project/environment/test-job.ts';
import type { Verdict } from '../../project/judge/verdict.ts';
import type { WorkflowJob } from '../../project/read/workflows/workflow.ts';
import { Checkout } from '../../project/run/checkout.ts';
import { collide } from '../../project/run/services/services.ts';
import type { Deadline } from '../../project/run/shell/shell.ts';
import { withToolchain } from '../../project/run/tools/toolchain.ts';
import { toActivationScript, withTestShell } from '../../project/run/variables.ts';
import type { Check } from '../../project/testing/check.ts';
import { commandNotFoundCode } from '../../project/testing/judge.ts';
import { toCheck } from '../../project/testing/plan.ts';
import { canRunCi } from '../../project/testing/plan-jobs.ts';
import { isPlanning } from '../../protocol/record.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import { HostFaultError } from '../../sandbox/host-fault-error.ts';
import { composeProjectName, removeComposeProject } from '../../sandbox/processes/containers.ts';
import type { Sandbox } from '../../sandbox/sandbox.ts';
import { cannotTestCause } from '../attempt-result.ts';
import { meshLogEvent } from '../executors/cli/output.ts';
import { projectSettingsFor } from './project-settings.ts';
import { formatSetupLogLines, formatSetupNotes } from './setup-text.ts';
import { type ChangeUnderTest, type RestOfRehearsal, type TestContext, Verifier } from './verifier.ts';
import { toCheckoutOptions, withSetupDeadline } from './views.ts';
import { WorkflowReader } from './workflow-reader.ts';

const maxPromptLines = 15;
/** Bounds the wait for the agent in a repository with many applications. */
const maxPreparedJobs = 4;
const findHookScript = 'hook=$(git rev-parse --git-path hooks/pre-commit); [ -x "$hook" ] || exit 0';

/** Sets up the project in an attempt's clone before the agent starts, and checks the agent's changes. */
export class AttemptTests {
  readonly checkout: Checkout;
  /** After the setup, it has the shell of the tests. */
  agentSandbox: Sandbox;
  setupNotes: readonly string[] = [];
  readonly #context: TestContext;
  readonly #verifier: Verifier;
  readonly #workflows: WorkflowReader;
  /** The script that sets up the shell of the tests, if they have one of their own. */
  #shellFile: string | null = null;
  /** The checks for the task's folder, as it was before the agent started. */
  #initialChecks: readonly Check[] = [];
  #initialJobs: readonly WorkflowJob[] = [];
  #hasHookFailed = false;

  private constructor(context: TestContext, checkout: Checkout, workflows: WorkflowReader) {
    this.#context = context;
    this.checkout = checkout;
    this.agentSandbox = checkout.sandbox;
    this.#workflows = workflows;
    this.#verifier = new Verifier(context, checkout, workflows);
  }

  static async open(context: TestContext): Promise<AttemptTests> {
    const { workspace, sandbox } = context;
    const folder = relative(workspace.clone, workspace.cwd);
    const workflows = new WorkflowReader(context);
    const options = {
      ...toCheckoutOptions(context, { folder, logPrefix: '', readEnvironment: workflows.readEnvironment }),
      sandbox,
      paths: workspace.sandboxPaths,
    };
    const baseline = await workspace.getBaseline(context.signal);
    const checkout = await Checkout.open({ ...options, view: workspace.view, baselineFiles: baseline.files });
    const tests = new AttemptTests(context, checkout, workflows);
    const workflowJobs = checkout.detectsChecks ? (await workflows.readStart()).jobs : [];
    const runsCi = canRunCi({ workflowJobs, isConfined: checkout.shell.isConfined });
    const plan = await checkout.planChecks({
      changedPaths: checkout.taskPaths,
      findings: await tests.#verifier.recallFindings(),
    });
    tests.#initialChecks = plan?.checks.filter(({ kind }) => kind === 'test' || !runsCi) ?? [];
    tests.#initialJobs = workflowJobs;
    return tests;
  }

  /** The projects' own checks as shell lines, for the agent's prompt. */
  get commandLines(): readonly string[] {
    const lines = this.#initialChecks.map(({ command: { name, folder, promptLine = name } }) =>
      this.#toPromptLine(promptLine, folder),
    );
    // The project's tests come last.
    return [...new Set(lines)].slice(-maxPromptLines);
  }

  /** Returns a line that works as typed in the agent's shell. */
  #toPromptLine(command: string, folder: string): string {
    const cwd = relative(this.#context.workspace.clone, this.#context.workspace.cwd);
    const [line, path] = [clip(command, 1_000), relative(cwd, folder)];
    const first = [
      ...(this.#shellFile === null ? [] : [`. ${quotePath(this.#shellFile)}`]),
      ...(path === '' ? [] : [`cd ${quotePath(path)}`]),
    ];
    if (first.length === 0) return line;
    return line.includes('\n') ? [...first, line].join('\n') : `(${[...first, line].join(' && ')})`;
  }

  /** Checks that this PC has the programs and servers that the project's tests need. Throws if any is missing. */
  async requireExecutables(): Promise<void> {
    for (const { command, isRequired } of this.#initialChecks) {
      if (!isRequired || (await this.checkout.canRun(command))) continue;
      const { name } = command;
      throw new HostFaultError(cannotTestCause(name), `this PC lacks a program that \`${name}\` needs`);
    }
    for (const { testJob, command } of this.#preparedChecks) {
      const { services } = this.checkout.environment;
      await services.start(testJob.job.services, this.#context.signal);
      const failed = services.statusesOf().find((status) => status.type === 'failed');
      if (failed === undefined) continue;
      this.#logFaults();
      const cause = cannotTestCause(`${command.name} with ${nameService(failed)}`);
      throw new HostFaultError(cause, `this PC cannot run ${nameService(failed)}: ${failed.problem.message}`);
    }
  }

  /** One suite for each test job whose environment the agent gets. */
  get #preparedChecks() {
    const checks = this.#initialChecks.flatMap(({ testJob, ...check }) =>
      testJob && (declaresAnything(testJob) || check.ciCommand === 'used') ? [{ ...check, testJob }] : [],
    );
    const unique = [...new Map(checks.map((check) => [check.testJob, check])).values()].slice(0, maxPreparedJobs);
    return unique.filter(({ testJob: { job } }, index) => {
      const earlier = unique.slice(0, index).flatMap(({ testJob }) => testJob.job.services);
      return !job.services.some((service) => earlier.some((other) => collide(service, other)));
    });
  }

  /** Runs the project's setup. If a step fails, the agent still starts, and its prompt mentions the failure. */
  async setUp(): Promise<void> {
    const { workspace, signal, reportProgress } = this.#context;
    const { lendResult, steps, builds } = await withSetupDeadline(this.#context, async (deadline) => {
      const setUp = async () => {
        // Checking out a few files again in the next task costs less than saving a large base.
        const result = await this.checkout.setUp(deadline, { maxUnsavedFiles: 100 });
        await this.#prepare(deadline);
        return result;
      };
      return this.checkout.needsSetup || this.#preparedChecks.length > 0 ? workspace.runSetup(setUp, signal) : setUp();
    });
    for (const line of formatSetupLogLines(lendResult, [...steps, ...builds])) reportProgress(line);
    this.setupNotes = [
      ...formatSetupNotes(workspace.clone, lendResult, [...steps, ...builds]),
      ...(await this.#handOverEnvironment()),
      ...(await this.#startRehearsal()),
    ];
  }

  async #prepare(deadline: Deadline): Promise<void> {
    const findings = await this.#verifier.recallFindings();
    for (const { project, testJob, ciCommand } of this.#preparedChecks) {
      if (project !== null) await this.checkout.ensureInstalled(project, deadline);
      await this.checkout.environment.prepare(testJob, ciCommand === 'used', findings, deadline);
    }
  }

  /** Gives the agent the shell of the tests, and returns notes on it. */
  async #handOverEnvironment(): Promise<readonly string[]> {
    const { environment, toolchain } = this.checkout;
    const shell = environment.toTestShell(this.#initialChecks.map(({ command }) => command.folder));
    if (toActivationScript(shell) !== '') {
      this.#shellFile = join(this.#context.workspace.sandboxPaths.stateDir, 'env.sh');
      this.agentSandbox = withToolchain(
        await withTestShell(environment.services.sandbox, shell, this.#shellFile),
        toolchain,
      );
    }
    this.#logFaults();
    const { report } = environment;
    const line = describeEnvironment(report);
    if (line !== null) this.#context.onEvent(meshLogEvent(line));
    const hasServers = report.services.some(({ type }) => type === 'running');
    const advice = hasServers
      ? ' The servers are yours alone. The checks get empty ones, so put changes of the schema into a migration.'
      : '';
    const spareNotes = this.#preparedChecks
      .filter(({ ciCommand, testJob, command }) => ciCommand === 'spare' && !isSameCommand(testJob.command, command))
      .map(
        ({ testJob: { command } }) =>
          `If the test command below does not work here, use that of CI: ${inlineCode(this.#toPromptLine(command.text, command.folder), 1_500)}.`,
      );
    return [...(line === null ? [] : [line + advice]), ...spareNotes];
  }

  /** A step's output is in the log already. */
  #logFaults(): void {
    for (const { kind, state, text, tail } of listEnvironment(this.checkout.environment.report)) {
      if (state !== 'broken' || kind === 'step') continue;
      this.#context.reportProgress(`not available: ${text}`);
      for (const line of tail?.split('\n').filter(Boolean) ?? []) this.#context.onEvent({ type: 'output', line });
    }
  }

  /** Returns a note for the agent with the names of CI's jobs. It never gets their steps, which may do anything. */
  async #startRehearsal(): Promise<readonly string[]> {
    const { task, sandbox, workspace } = this.#context;
    // Beside the agent, the checks need ports of their own. The user's own commands may also share its database.
    const hasOwnCommands =
      task.body.verify !== null || typeof projectSettingsFor(task.body.repository, this.#context).setup === 'string';
    const names = await this.#verifier.startRehearsal(
      { checks: this.#initialChecks, workflowJobs: this.#initialJobs },
      {
        canRun: !sandbox.isInPlace && !hasOwnCommands && !isPlanning(task.body),
        isCold: workspace.view.built === null && this.checkout.canBecomeBase,
      },
    );
    const list = names.slice(0, maxPromptLines).map((name) => inlineCode(name, 60));
    return list.length === 0
      ? []
      : [
          `These jobs of the repository's CI also run on your commit: ${list.join(', ')}. If the repository has a formatter, run it.`,
        ];
  }

  get restOfRehearsal(): RestOfRehearsal | null {
    return this.#context.signal.aborted ? null : this.#verifier.restOfRehearsal;
  }

  async hasCommitHook(): Promise<boolean> {
    const gitDir = join(this.#context.workspace.clone, '.git');
    const config = (await readRegularFile(join(gitDir, 'config'), 1024 * 1024)) ?? '';
    return /hooksPath/i.test(config) || exists(join(gitDir, 'hooks', 'pre-commit'));
  }

  /**
   * Runs the repository's pre-commit hook on what the agent has left uncommitted, as `git commit --all` would, so that its
   * formatter applies. A hook that fails becomes one of the checks.
   */
  async runCommitHook(deadline: Deadline): Promise<void> {
    const stage = 'export GIT_INDEX_FILE="$TMPDIR/hook-index"; git read-tree HEAD && git add --all';
    const line = `${findHookScript}\n${stage} && { git diff --cached --quiet || "$hook"; }`;
    const failure = await this.checkout.shell.run('check', toHookCommand(line), deadline);
    this.#hasHookFailed = failure !== null && failure.obstacle === null && failure.exitCode !== commandNotFoundCode;
    await this.#context.workspace.makeReadable();
  }

  /** The clone must currently contain the files of `commit`. The checks run on `merge`, which may be the same commit. */
  async readChange(commit: CommitId, merge: CommitId, signal: AbortSignal): Promise<ChangeUnderTest> {
    const { workspace } = this.#context;
    const target = await workspace.toViewTarget(merge, signal);
    const tree = Tree.of(workspace.clone, target.files);
    const changedPaths = tree.changedSince(Tree.of(workspace.clone, (await workspace.getBaseline(signal)).files));
    const workflowJobs = this.checkout.detectsChecks ? await this.#workflows.readJobs(target, changedPaths) : [];
    const { files } = merge === commit ? target : await workspace.toViewTarget(commit, signal);
    const plan = await this.checkout.planChecks({ changedPaths }, Tree.of(workspace.clone, files));
    const hasChecks = (plan?.checks.length ?? 0) + workflowJobs.length > 0;
    return { target, contentHash: tree.hash(), changedPaths, plan, workflowJobs, hasChecks };
  }

  async verify(change: ChangeUnderTest, deadline: Deadline): Promise<Verdict> {
    const { commit } = await this.#context.workspace.getBaseline(deadline.signal);
    const line = `${findHookScript}\ntrap "git reset --quiet --soft $(git rev-parse HEAD)" EXIT\ngit reset --quiet --soft ${commit} && "$hook"`;
    const hookChecks = this.#hasHookFailed ? [toCheck('lint', toHookCommand(line))] : [];
    return this.checkout.withFreePorts(() => this.#verifier.verify(change, hookChecks, deadline), deadline);
  }

  /**
   * Stops the processes and containers that the setup left running. Call this after all of the agent's processes have
   * exited.
   */
  async close(): Promise<void> {
    await this.#verifier.stopRehearsal();
    await this.checkout.close();
    const removedCount = await removeComposeProject(composeProjectName(this.#context.processTagPrefix));
    if (removedCount > 0)
      this.#context.reportProgress(
        `removed what Docker Compose had started: ${removedCount} containers, networks and volumes`,
      );
  }
}

const quotePath = (path: string): string => (/^[\w./-]+$/.test(path) ? path : shellQuote(path));

const toHookCommand = (line: string) => createCommand({ folder: '' }, 'git hook run pre-commit', line);

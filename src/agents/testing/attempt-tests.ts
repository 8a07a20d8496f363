import { join } from 'node:path';
import { exists } from '../../base/files/inspect.ts';
import { readRegularFile } from '../../base/files/regular-file.ts';
import { createCommand } from '../../ecosystems/ecosystem.ts';
import { commandNotFoundCode } from '../../project/judge/step.ts';
import { createVerdict, type Verdict } from '../../project/judge/verdict.ts';
import { stepIdsOf } from '../../project/pipeline.ts';
import { addOtherRepositories } from '../../project/read/needed-repositories.ts';
import { toLintJob } from '../../project/read/ways.ts';
import { nameService } from '../../project/results.ts';
import { Checkout } from '../../project/run/checkout.ts';
import type { Deadline } from '../../project/run/shell/shell.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import { HostFaultError } from '../../sandbox/host-fault-error.ts';
import { composeProjectName, removeComposeProject } from '../../sandbox/processes/containers.ts';
import type { Sandbox } from '../../sandbox/sandbox.ts';
import { cannotTestCause } from '../attempt-result.ts';
import { AgentEnvironment } from './agent-environment.ts';
import { CommitReader } from './commit-reader.ts';
import { formatSetupLogLines, formatSetupNotes } from './setup-text.ts';
import { type ChangeUnderTest, type RestOfRehearsal, type TestContext, Verifier } from './verifier.ts';
import { toCheckoutOptions, withSetupDeadline } from './views.ts';

const findHookScript = 'hook=$(git rev-parse --git-path hooks/pre-commit); [ -x "$hook" ] || exit 0';

/** Sets up the project in an attempt's clone before the agent starts, and checks the agent's changes. */
export class AttemptTests {
  readonly checkout: Checkout;
  setupNotes: readonly string[] = [];
  readonly #context: TestContext;
  readonly #reader: CommitReader;
  readonly #verifier: Verifier;
  readonly #environment: AgentEnvironment;
  #hasHookFailed = false;

  private constructor(
    context: TestContext,
    checkout: Checkout,
    reader: CommitReader,
    verifier: Verifier,
    environment: AgentEnvironment,
  ) {
    this.#context = context;
    this.checkout = checkout;
    this.#reader = reader;
    this.#verifier = verifier;
    this.#environment = environment;
  }

  static async open(context: TestContext): Promise<AttemptTests> {
    const { workspace, sandbox } = context;
    const reader = new CommitReader(context);
    const readPipeline = (tree: Checkout['tree']) => reader.readPipeline(tree, null);
    const checkout = await Checkout.open({
      ...toCheckoutOptions(context, { folder: reader.folder, logPrefix: '', changedPaths: [], readPipeline }),
      sandbox,
      paths: workspace.sandboxPaths,
      view: workspace.view,
      baselineFiles: (await reader.readStart()).files,
    });
    const verifier = new Verifier(context, checkout, reader);
    const hasTwoWays = checkout.pipeline.suites.some(({ secondWay }) => secondWay.length > 0);
    const environment = new AgentEnvironment(context, checkout, hasTwoWays ? await verifier.getStart() : null);
    return new AttemptTests(context, checkout, reader, verifier, environment);
  }

  /** After the setup, it has the shell of the tests. */
  get agentSandbox(): Sandbox {
    return this.#environment.sandbox;
  }

  /** The checks as shell lines, for the agent's prompt. */
  get commandLines(): readonly string[] {
    return this.#environment.commandLines;
  }

  /** Checks that this PC has the programs and servers that the project's tests need. Throws if any is missing. */
  async requireExecutables(): Promise<void> {
    const { pipeline, services } = this.checkout;
    const { testSteps, jobs } = this.#environment;
    const requiredIds = stepIdsOf(pipeline.suites.flatMap((suite) => (suite.isRequired ? suite.firstWay : [])));
    for (const step of testSteps.filter(({ id }) => requiredIds.includes(id))) {
      if (step.type === 'command' && !(await this.checkout.canRun(step.command)))
        throw new HostFaultError(cannotTestCause(step.name), `this PC lacks a program that \`${step.name}\` needs`);
    }
    for (const job of jobs) {
      await services.start(job.services, this.#context.signal);
      const failed = services.statusesOf(job.services, false).find((status) => status.type === 'failed');
      if (failed === undefined) continue;
      this.#environment.logFaults();
      const cause = cannotTestCause(
        `${testSteps.find((step) => job.steps.includes(step))?.name} with ${nameService(failed)}`,
      );
      throw new HostFaultError(cause, `this PC cannot run ${nameService(failed)}: ${failed.problem.message}`);
    }
  }

  /** Runs the project's setup. If a step fails, the agent still starts, and its prompt mentions the failure. */
  async setUp(): Promise<void> {
    const { workspace, signal, reportProgress } = this.#context;
    const { lendResult, steps, builds } = await withSetupDeadline(this.#context, async (deadline) => {
      const setUp = async () => {
        // Checking out a few files again in the next task costs less than saving a large base.
        const result = await this.checkout.setUpForAgent(deadline, { maxUnsavedFiles: 100 });
        await this.#environment.prepare((await this.#reader.readStart()).tree, deadline);
        return result;
      };
      const writesFiles = this.checkout.needsSetup || this.#environment.jobs.length > 0;
      return writesFiles ? workspace.tree.runSetup(setUp, signal) : setUp();
    });
    for (const line of formatSetupLogLines(lendResult, [...steps, ...builds])) reportProgress(line);
    const setupNotes = formatSetupNotes(workspace.clone, lendResult, [...steps, ...builds]);
    this.setupNotes = [...setupNotes, ...(await this.#environment.handOver())];
    await this.#verifier.startRehearsal();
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
    await this.#context.workspace.tree.makeReadable();
  }

  /** The checks run on `merge`, a commit in the workspace's `publishDir`. */
  async readChange(merge: CommitId, signal: AbortSignal): Promise<ChangeUnderTest> {
    const target = await this.#context.workspace.target.toViewTarget(merge, signal);
    const tree = this.#reader.toTree(target);
    const changedPaths = tree.changedSince((await this.#reader.readStart()).tree);
    const pipeline = await this.#reader.readPipeline(tree, changedPaths);
    return { target, tree, contentHash: tree.hash(), changedPaths, pipeline, hasChecks: pipeline.jobs.length > 0 };
  }

  async verify(change: ChangeUnderTest, deadline: Deadline): Promise<Verdict> {
    const failures = await this.#environment.findForeignLines(change.tree, change.changedPaths);
    if (failures.length > 0) return createVerdict('failed', { failures });
    const { commit } = await this.#reader.readStart();
    const line = `${findHookScript}\ntrap "git reset --quiet --soft $(git rev-parse HEAD)" EXIT\ngit reset --quiet --soft ${commit} && "$hook"`;
    const hookJobs = this.#hasHookFailed ? [toLintJob({ command: toHookCommand(line), project: null })] : [];
    const verdict = await this.checkout.withFreePorts(
      () => this.#verifier.verify(change, hookJobs, deadline),
      deadline,
    );
    const { task, others, workspace, isUnfit } = this.#context;
    return addOtherRepositories(isUnfit ? { ...verdict, isFromUnfitPc: true } : verdict, {
      ...change,
      repository: task.body.repository,
      url: workspace.remoteUrl,
      others,
    });
  }

  /**
   * Stops the processes and containers that the setup left running. Call this after all of the agent's processes have
   * exited.
   */
  async close(): Promise<void> {
    this.#environment.close();
    await this.#verifier.stopRehearsal();
    await this.checkout.close();
    const removedCount = await removeComposeProject(composeProjectName(this.#context.processTagPrefix));
    if (removedCount > 0)
      this.#context.reportProgress(
        `removed what Docker Compose had started: ${removedCount} containers, networks and volumes`,
      );
  }
}

const toHookCommand = (line: string) => createCommand({ folder: '' }, 'git hook run pre-commit', line);

import { relative } from 'node:path';
import { listTreeFiles } from '../../git/commit/staging/index-files.ts';
import { Checkout, type SuiteResult } from '../../project/checkout.ts';
import type { CommandFailure, Deadline } from '../../project/shell/shell.ts';
import { commandNotFoundCode, computeVerdict } from '../../project/testing/compute-verdict.ts';
import type { TestPlan } from '../../project/testing/plan.ts';
import type { Verdict } from '../../project/testing/verdict.ts';
import { Tree } from '../../project/tree.ts';
import { formatRepository } from '../../protocol/record.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import { HostFaultError } from '../../sandbox/host-fault-error.ts';
import { composeProjectName, removeComposeProject } from '../../sandbox/processes/containers.ts';
import type { JobDeps, StepDeps } from '../attempt/job-deps.ts';
import { cannotTestCause } from '../attempt-result.ts';
import { formatSetupLogLines, formatSetupNotes } from './setup-text.ts';
import { unpublishedFilesVerdict } from './verdict-text.ts';
import { toCheckoutOptions, type ViewContext, withCheckout, withSetupDeadline } from './views.ts';

export interface TestContext extends ViewContext, StepDeps, Pick<JobDeps, 'baseResultCache'> {}

/** A commit by the agent, and the tests to run for it. */
export interface ChangeUnderTest {
  readonly commit: CommitId;
  /** Null if tests are disabled. */
  readonly plan: TestPlan | null;
  /** Hash of the commit's files. Two commits with identical files have the same hash. */
  readonly contentHash: string;
  readonly changedPaths: readonly string[];
}

/** Sets up the project in an attempt's clone before the agent starts, and runs the tests on the agent's changes. */
export class AttemptTests {
  readonly checkout: Checkout;
  setupNotes: readonly string[] = [];
  readonly #context: TestContext;
  /** The test plan for the task's folder, as it was before the agent started. */
  readonly #initialPlan: TestPlan | null;

  private constructor(context: TestContext, checkout: Checkout, initialPlan: TestPlan | null) {
    this.#context = context;
    this.checkout = checkout;
    this.#initialPlan = initialPlan;
  }

  static async open(context: TestContext): Promise<AttemptTests> {
    const { workspace, sandbox } = context;
    const folder = relative(workspace.clone, workspace.cwd);
    const options = toCheckoutOptions(context, sandbox, workspace, { folder, logPrefix: '' });
    const checkout = await Checkout.open({
      ...options,
      baselineFiles: (await workspace.getBaseline(context.signal)).files,
    });
    return new AttemptTests(context, checkout, await checkout.planTests([`${options.folder}/`]));
  }

  /**
   * The test commands as one shell line, for the agent's prompt. Null if the project had no tests when the attempt
   * began.
   */
  get commandLine(): string | null {
    const cwd = relative(this.#context.workspace.clone, this.#context.workspace.cwd);
    const lines = (this.#initialPlan?.suites ?? [])
      .slice(0, 5)
      .map(({ suite: { name, folder, promptLine = name } }) =>
        folder === cwd ? promptLine : `(cd ${relative(cwd, folder)} && ${promptLine})`,
      );
    return lines.length === 0 ? null : lines.join(' && ');
  }

  /** Checks that this PC has the executables that the initial test plan needs. Throws if any is missing. */
  async requireExecutables(): Promise<void> {
    for (const { suite } of this.#initialPlan?.suites ?? []) {
      if (await this.checkout.canRun(suite)) continue;
      throw new HostFaultError(cannotTestCause(suite.name), `this PC lacks a program that \`${suite.name}\` needs`);
    }
  }

  /** Runs the project's setup. If a step fails, the agent still starts, and its prompt mentions the failure. */
  async setUp(): Promise<void> {
    const { workspace, signal, reportProgress } = this.#context;
    const { missingVersion } = this.checkout.toolchain;
    if (missingVersion !== null)
      reportProgress(`the repository asks for ${missingVersion.subject}, which is not on this PC`);
    const { lendResult, steps, builds } = await withSetupDeadline(this.#context, async (deadline) => {
      // Checking out a few files again in the next task costs less than saving a large base.
      const setUp = () => this.checkout.setUp(deadline, { maxUnsavedFiles: 100 });
      return this.checkout.needsSetup ? workspace.runSetup(setUp, signal) : setUp();
    });
    for (const line of formatSetupLogLines(lendResult, [...steps, ...builds])) reportProgress(line);
    this.setupNotes = formatSetupNotes(workspace.clone, lendResult, [...steps, ...builds]);
  }

  /**
   * Finds the paths that `commit` changes and plans their tests. The clone must currently contain the commit's files.
   */
  async planTestsForCommit(commit: CommitId, signal: AbortSignal): Promise<ChangeUnderTest> {
    const { workspace } = this.#context;
    const tree = Tree.of(workspace.clone, await listTreeFiles(commit, { gitDir: workspace.publishDir, signal }));
    const paths = tree.changedSince(Tree.of(workspace.clone, (await workspace.getBaseline(signal)).files));
    const plan = await this.checkout.planTests(paths, tree);
    return { commit, contentHash: tree.hash(), changedPaths: paths, plan };
  }

  /**
   * Runs the tests for a change. If the change seems to depend on files that will not be published, such as git-ignored
   * files, the tests must also pass without them.
   */
  async verify(change: ChangeUnderTest, deadline: Deadline): Promise<Verdict> {
    const { workspace, reportProgress } = this.#context;
    const { plan, commit } = change;
    if (plan === null) return { type: 'not-run', reason: 'it is switched off for this repository' };
    const verdictFor = (results: readonly SuiteResult[], baseFailures = new Map<string, CommandFailure>()): Verdict =>
      computeVerdict({ plan, results, baseFailures, suspectedObstacle: this.checkout.suspectedObstacle });
    if (plan.suites.length === 0) return verdictFor([]);
    const runTests = () => this.checkout.runTests(plan, deadline).finally(() => workspace.makeReadable());
    const unpublishedFiles = await workspace.findUnpublishedFiles(commit, deadline.signal);
    const results = await runTests();
    const verdict = verdictFor(results, await this.#findFailuresOnBase(change, results, deadline));
    if (verdict.type !== 'passed' || unpublishedFiles.length === 0) return verdict;
    reportProgress(`once more without files that are not published, such as ${unpublishedFiles[0]}`);
    const verdictWithoutFiles = verdictFor(await workspace.withoutFiles(unpublishedFiles, runTests));
    return verdictWithoutFiles.type === 'passed'
      ? verdictWithoutFiles
      : unpublishedFilesVerdict(verdict.command, unpublishedFiles, verdictWithoutFiles);
  }

  /**
   * Reruns the failed suites on the base commit, without the agent's change. Returns the failures by suite id. Results
   * are cached.
   */
  async #findFailuresOnBase(
    { changedPaths }: ChangeUnderTest,
    results: readonly SuiteResult[],
    deadline: Deadline,
  ): Promise<Map<string, CommandFailure>> {
    const { task, workspace, baseResultCache } = this.#context;
    const resultsToCompare = results.filter(
      (result) => result.type === 'failed' && this.#shouldCompareWithBase(result.failure),
    );
    const { commit } = await workspace.getBaseline(deadline.signal);
    const cacheKeyOf = (id: string): string =>
      `${formatRepository(task.body.repository)} ${commit} ${task.body.path} ${id}`;
    const uncachedIds = resultsToCompare
      .map(({ id }) => id)
      .filter((id) => baseResultCache.get(cacheKeyOf(id)) === undefined);
    const freshResults =
      uncachedIds.length === 0
        ? []
        : await this.checkout.withFreePorts(() => this.#testBase(changedPaths, uncachedIds, deadline), deadline);
    // If the attempt has run out of time, a timeout on the base commit does not count as a failure.
    const hadTimeLeft = deadline.remainingLimits().wallMs > 1;
    const failures = new Map<string, CommandFailure>();
    for (const { id } of resultsToCompare) {
      const result = freshResults.find((candidate) => candidate.id === id);
      const failure = uncachedIds.includes(id)
        ? result?.type === 'failed'
          ? result.failure
          : null
        : baseResultCache.get(cacheKeyOf(id));
      // Do not cache a timeout (`exitCode` is null): the next attempt may have more time.
      if (uncachedIds.includes(id) && failure?.exitCode !== null) baseResultCache.set(cacheKeyOf(id), failure ?? null);
      if (failure && (failure.exitCode !== null || hadTimeLeft)) failures.set(id, failure);
    }
    return failures;
  }

  /**
   * Whether to rerun a failed suite on the base commit. Usually false if the task has its own `verify` command, because
   * that command is expected to fail before the change.
   */
  #shouldCompareWithBase({ stage, exitCode, obstacle }: CommandFailure): boolean {
    if (stage === 'install' && obstacle?.code === 'blocked-host') return false;
    return this.#context.task.body.verify === null || obstacle !== null || exitCode === commandNotFoundCode;
  }

  /** Runs suites on the base commit, in a separate view and sandbox that the agent has never accessed. */
  async #testBase(
    paths: readonly string[],
    suiteIds: readonly string[],
    deadline: Deadline,
  ): Promise<readonly SuiteResult[]> {
    const { workspace } = this.#context;
    const { signal } = deadline;
    const folder = relative(workspace.clone, workspace.cwd);
    const at = { ...(await workspace.getBaseline(signal)), folder, logPrefix: 'without the change, ', signal };
    return withCheckout(this.#context, workspace.withView, at, async (checkout) => {
      const planSuites = async () => {
        const plan = await checkout.planTests(paths);
        return { projects: plan?.projects ?? [], suites: plan?.suites.filter(({ id }) => suiteIds.includes(id)) ?? [] };
      };
      if ((await planSuites()).suites.length === 0) return [];
      const { steps } = await checkout.setUp(deadline);
      // Plan again, because the setup has built what the first plan would build.
      const { projects, suites } = await planSuites();
      // If an install command that all suites need has failed, report its failure. Running the suites would only
      // repeat it.
      const failedSteps = steps.filter((step) => step.type === 'failed');
      const failure = failedSteps.find(({ command }) =>
        suites.every(({ project }) => project?.install === command),
      )?.failure;
      if (failure !== undefined) return suites.map((suite): SuiteResult => ({ ...suite, type: 'failed', failure }));
      return checkout.runTests({ projects, suites }, deadline);
    });
  }

  /**
   * Stops the processes and containers that the setup left running. Call this after all of the agent's processes have
   * exited.
   */
  async close(): Promise<void> {
    await this.checkout.close();
    const removedCount = await removeComposeProject(composeProjectName(this.#context.processTagPrefix));
    if (removedCount > 0)
      this.#context.reportProgress(
        `removed what Docker Compose had started: ${removedCount} containers, networks and volumes`,
      );
  }
}

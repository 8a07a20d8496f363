import { relative } from 'node:path';
import { type IndexFile, listTreeFiles } from '../../git/commit/staging/index-files.ts';
import { DiskSpaceMonitor } from '../../git/disk-space.ts';
import { Checkout, type CheckoutOptions, type SuiteResult } from '../../project/checkout.ts';
import { type CommandFailure, createSetupDeadline, type Deadline } from '../../project/shell/shell.ts';
import { commandNotFoundCode, computeVerdict } from '../../project/testing/judge.ts';
import type { TestPlan } from '../../project/testing/plan.ts';
import type { Verdict } from '../../project/testing/verdict.ts';
import { Tree } from '../../project/tree.ts';
import { formatRepository, type Task } from '../../protocol/record.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import { HostFaultError } from '../../sandbox/host-fault-error.ts';
import { composeProjectName, removeComposeProject } from '../../sandbox/processes/containers.ts';
import type { JobDeps, StepDeps } from '../attempt/job-deps.ts';
import { cannotTestCause } from '../attempt-result.ts';
import { projectSettingsFor } from './project-settings.ts';
import { createShellLogger, setupLogLines, setupNotes } from './setup-text.ts';
import { unpublishedFilesVerdict } from './verdict-text.ts';

export interface TestContext extends StepDeps, Pick<JobDeps, 'setup' | 'verify' | 'warm' | 'baseResults'> {
  readonly task: Task;
}

/** A commit by the agent, and the tests to run for it. */
export interface ChangeUnderTest {
  readonly commit: CommitId;
  /** Null if tests are disabled. */
  readonly plan: TestPlan | null;
  /** Hash of the commit's files. Two commits with identical files have the same hash. */
  readonly content: string;
  readonly paths: readonly string[];
}

/** Sets up an attempt's clone before the agent starts, and tests the agent's changes. */
export class AttemptTests {
  readonly checkout: Checkout;
  /** Notes about the setup for the agent's prompt. */
  notes: readonly string[] = [];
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
    const options = toCheckoutOptions(context, {
      sandbox,
      places: workspace.places,
      files: await workspace.listInitialFiles(context.signal),
    });
    const checkout = await Checkout.open({ ...options, baseline: (await workspace.baseline(context.signal)).files });
    return new AttemptTests(context, checkout, await checkout.planTests([`${options.folder}/`]));
  }

  /** The test commands as one shell line, for the agent's prompt. Null if there are no tests yet. */
  get commandLine(): string | null {
    const cwd = relative(this.#context.workspace.clone, this.#context.workspace.cwd);
    const lines = (this.#initialPlan?.suites ?? [])
      .slice(0, 5)
      .map(({ suite: { name, folder } }) => (folder === cwd ? name : `(cd ${relative(cwd, folder)} && ${name})`));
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
    const { task, workspace, freeBytes, warm, signal, reportProgress } = this.#context;
    const { missing } = this.checkout.toolchain;
    if (missing !== null) reportProgress(`the repository asks for ${missing.subject}, which is not on this PC`);
    if (!this.checkout.needsSetup) return;
    const spaceWatch = new DiskSpaceMonitor(workspace.folder, freeBytes);
    const deadline = createSetupDeadline(task.body.limits, AbortSignal.any([signal, spaceWatch.signal]));
    // The setup is untrusted if a pull request, an earlier attempt or the agent that wrote the base branch may have
    // changed its commands.
    const isTrusted =
      task.body.source.type !== 'pull' && !workspace.isContinued && !workspace.base.branch.startsWith('peer/');
    try {
      const { lent, steps } = await workspace.prepare(() => this.checkout.setUp(isTrusted, deadline), signal);
      await workspace.recordSetup(lent.files, signal);
      for (const line of setupLogLines(lent, steps)) reportProgress(line);
      this.notes = setupNotes(workspace.clone, lent, steps);
    } catch (error) {
      if (spaceWatch.reason === null || signal.aborted) throw error;
      throw new HostFaultError({ code: 'disk-full', said: spaceWatch.reason }, spaceWatch.reason);
    } finally {
      spaceWatch.close();
    }
    warm.refillInBackground(task.body.repository);
  }

  /**
   * Finds the paths that `commit` changes and plans their tests. The clone must currently contain the commit's files.
   */
  async planChange(commit: CommitId, signal: AbortSignal): Promise<ChangeUnderTest> {
    const { workspace } = this.#context;
    const tree = Tree.of(workspace.clone, await listTreeFiles(commit, { gitDir: workspace.publishDir, signal }));
    const paths = tree.changedSince(Tree.of(workspace.clone, (await workspace.baseline(signal)).files));
    const plan = await this.checkout.planTests(paths, tree);
    return { commit, content: tree.hash(), paths, plan };
  }

  /**
   * Runs the tests for a change. If the change seems to depend on unpublished files, the tests must also pass without
   * those files.
   */
  async verify(change: ChangeUnderTest, deadline: Deadline): Promise<Verdict> {
    const { workspace, reportProgress } = this.#context;
    const { plan, commit } = change;
    if (plan === null) return { type: 'not-run', reason: 'it is switched off for this repository' };
    const verdictFor = (results: readonly SuiteResult[], base = new Map<string, CommandFailure>()): Verdict =>
      computeVerdict({ plan, results, base, suspect: this.checkout.suspectedObstacle });
    if (plan.suites.length === 0) return verdictFor([]);
    const test = () => this.checkout.runTests(plan, deadline).finally(() => workspace.makeReadable());
    const unpublished = await workspace.findUnpublishedFiles(commit, deadline.signal);
    const results = await test();
    const verdict = verdictFor(results, await this.#failuresOnBase(change, results, deadline));
    if (verdict.type !== 'passed' || unpublished.length === 0) return verdict;
    reportProgress(`once more without files that are not published, such as ${unpublished[0]}`);
    const cleanVerdict = verdictFor(await workspace.withoutFiles(unpublished, test));
    return cleanVerdict.type === 'passed'
      ? cleanVerdict
      : unpublishedFilesVerdict(verdict.command, unpublished, cleanVerdict);
  }

  /** Runs the failed suites on the base commit, and returns their failures there by suite id. Results are cached. */
  async #failuresOnBase(
    { paths }: ChangeUnderTest,
    results: readonly SuiteResult[],
    deadline: Deadline,
  ): Promise<Map<string, CommandFailure>> {
    const { task, workspace, baseResults } = this.#context;
    const resultsToCompare = results.filter(
      (result) => result.type === 'failed' && this.#shouldCompareWithBase(result.failure),
    );
    const { commit } = await workspace.baseline(deadline.signal);
    const keyOf = (id: string): string => `${formatRepository(task.body.repository)} ${commit} ${task.body.path} ${id}`;
    const uncachedIds = resultsToCompare.map(({ id }) => id).filter((id) => baseResults.get(keyOf(id)) === undefined);
    const freshResults =
      uncachedIds.length === 0
        ? []
        : await this.checkout.withFreePorts(() => this.#testBase(paths, uncachedIds, deadline), deadline);
    // A timeout on the base is not a failure if the attempt had already run out of time.
    const hadTimeLeft = deadline.limits().wallMs > 1;
    const failures = new Map<string, CommandFailure>();
    for (const { id } of resultsToCompare) {
      const result = freshResults.find((candidate) => candidate.id === id);
      const failure = uncachedIds.includes(id)
        ? result?.type === 'failed'
          ? result.failure
          : null
        : baseResults.get(keyOf(id));
      // Do not cache a run that hit this attempt's time limit: it says nothing about the next attempt.
      if (uncachedIds.includes(id) && failure?.code !== null) baseResults.set(keyOf(id), failure ?? null);
      if (failure && (failure.code !== null || hadTimeLeft)) failures.set(id, failure);
    }
    return failures;
  }

  /**
   * Whether a failure must be compared with the base. The task's own `verify` command usually need not be: it is the
   * goal, so it is expected to fail before the change.
   */
  #shouldCompareWithBase({ stage, code, obstacle }: CommandFailure): boolean {
    if (stage === 'install' && obstacle?.code === 'blocked-host') return false;
    return this.#context.task.body.verify === null || obstacle !== null || code === commandNotFoundCode;
  }

  /** Runs suites on the base commit, in a separate clone and sandbox that the agent never had access to. */
  async #testBase(
    paths: readonly string[],
    ids: readonly string[],
    deadline: Deadline,
  ): Promise<readonly SuiteResult[]> {
    const { task, workspace, warm, openSandbox } = this.#context;
    const sandbox = openSandbox();
    try {
      return await workspace.withBaseline(async ({ places, files }) => {
        const options = toCheckoutOptions(this.#context, { sandbox, places, files });
        const base = await Checkout.open({
          ...options,
          onEvent: createShellLogger(this.#context, 'without the change, '),
        });
        const plan = await base.planTests(paths);
        const suites = plan?.suites.filter(({ id }) => ids.includes(id)) ?? [];
        if (plan === null || suites.length === 0) return [];
        try {
          const { steps } = await base.setUp(false, deadline);
          warm.refillInBackground(task.body.repository);
          // If the install that all suites need has failed, report that failure: a second install would fail too.
          const failed = steps.filter((step) => step.type === 'failed');
          const failure = failed.find(({ command }) =>
            suites.every(({ project }) => project?.install === command),
          )?.failure;
          if (failure !== undefined) return suites.map((suite): SuiteResult => ({ ...suite, type: 'failed', failure }));
          return await base.runTests({ projects: plan.projects, suites }, deadline);
        } finally {
          await base.close();
        }
      }, deadline.signal);
    } finally {
      await sandbox.close();
    }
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

function toCheckoutOptions(
  context: TestContext,
  overrides: Pick<CheckoutOptions, 'sandbox' | 'places'> & { readonly files: readonly IndexFile[] },
): CheckoutOptions {
  const { task, workspace, warm, processTagPrefix } = context;
  const { repository, verify } = task.body;
  const settings = projectSettingsFor(repository, context);
  return {
    ...overrides,
    repository,
    folder: relative(workspace.clone, workspace.cwd),
    settings: { ...settings, verify: verify ?? settings.verify },
    warm,
    tagPrefix: processTagPrefix,
    onEvent: createShellLogger(context),
  };
}

import { relative } from 'node:path';
import { filesInTree, type IndexFile } from '../../git/commit/staging/index-files.ts';
import { SpaceWatch } from '../../git/space.ts';
import { Checkout, type CheckoutOptions, type SuiteResult } from '../../project/checkout.ts';
import { type Deadline, type Failure, setupDeadline } from '../../project/shell/shell.ts';
import { judge, notFound } from '../../project/testing/judge.ts';
import type { TestPlan } from '../../project/testing/plan.ts';
import type { Verdict } from '../../project/testing/verdict.ts';
import { Tree } from '../../project/tree.ts';
import { repositoryText, type Task } from '../../protocol/record.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import { PcTrouble } from '../../sandbox/pc-trouble.ts';
import { projectOf, removeProject } from '../../sandbox/processes/containers.ts';
import type { JobParts, StepParts } from '../attempt/job-parts.ts';
import { cannotTest } from '../ending.ts';
import { projectSettingsFor } from './settings-for.ts';
import { logShell, setupLines, setupNotes } from './setup-text.ts';
import { needsUnpublished } from './verdict-text.ts';

export interface TestContext extends StepParts, Pick<JobParts, 'setup' | 'verify' | 'warm' | 'baseResults'> {
  readonly task: Task;
}

/** A commit of the agent, and the tests that it needs. */
export interface ChangeUnderTest {
  readonly commit: CommitId;
  /** Null if tests are switched off. */
  readonly plan: TestPlan | null;
  /** The same for two commits with the same files. */
  readonly content: string;
  readonly paths: readonly string[];
}

/** Sets up an attempt's clone before its agent starts, and tests what the agent makes of it. */
export class AttemptTests {
  readonly checkout: Checkout;
  /** What the agent must know about the setup, for its prompt. */
  notes: readonly string[] = [];
  readonly #context: TestContext;
  /** The tests of the task's folder before the agent has started. */
  readonly #original: TestPlan | null;

  private constructor(context: TestContext, checkout: Checkout, original: TestPlan | null) {
    this.#context = context;
    this.checkout = checkout;
    this.#original = original;
  }

  static async open(context: TestContext): Promise<AttemptTests> {
    const { workspace, sandbox } = context;
    const options = optionsFor(context, {
      sandbox,
      places: workspace.places,
      files: await workspace.startFiles(context.signal),
    });
    const checkout = await Checkout.open({ ...options, baseline: (await workspace.baseline(context.signal)).files });
    return new AttemptTests(context, checkout, await checkout.plan([`${options.folder}/`]));
  }

  /** The test commands as one line, for the agent. Null if there are none yet. */
  get line(): string | null {
    const cwd = relative(this.#context.workspace.clone, this.#context.workspace.cwd);
    const lines = (this.#original?.suites ?? [])
      .slice(0, 5)
      .map(({ suite: { name, folder } }) => (folder === cwd ? name : `(cd ${relative(cwd, folder)} && ${name})`));
    return lines.length === 0 ? null : lines.join(' && ');
  }

  /** @throws PcTrouble if this PC lacks a program for the tests that are known before the agent starts. */
  async requirePrograms(): Promise<void> {
    for (const { suite } of this.#original?.suites ?? []) {
      if (await this.checkout.canRun(suite)) continue;
      throw new PcTrouble(cannotTest(suite.name), `this PC lacks a program that \`${suite.name}\` needs`);
    }
  }

  /** If something fails, the agent starts anyway and is told. */
  async setUp(): Promise<void> {
    const { task, workspace, freeBytes, warm, signal, say } = this.#context;
    const { missing } = this.checkout.toolchain;
    if (missing !== null) say(`the repository asks for ${missing.subject}, which is not on this PC`);
    if (!this.checkout.needsSetup) return;
    const space = new SpaceWatch(workspace.folder, freeBytes);
    const deadline = setupDeadline(task.body.limits, AbortSignal.any([signal, space.signal]));
    // A pull request, an earlier attempt or the agent of the base may have changed what the setup runs.
    const isTrusted =
      task.body.source.type !== 'pull' && !workspace.isContinued && !workspace.base.branch.startsWith('peer/');
    try {
      const { lent, steps } = await workspace.prepare(() => this.checkout.setUp(isTrusted, deadline), signal);
      await workspace.noteSetUp(lent.files, signal);
      for (const line of setupLines(lent, steps)) say(line);
      this.notes = setupNotes(workspace.clone, lent, steps);
    } catch (error) {
      if (space.reason === null || signal.aborted) throw error;
      throw new PcTrouble({ code: 'disk-full', said: space.reason }, space.reason);
    } finally {
      space.close();
    }
    warm.refillLater(task.body.repository);
  }

  /** Call it while the clone has the commit's files. */
  async changeOf(commit: CommitId, signal: AbortSignal): Promise<ChangeUnderTest> {
    const { workspace } = this.#context;
    const tree = Tree.of(workspace.clone, await filesInTree(commit, { gitDir: workspace.publishDir, signal }));
    const paths = tree.changedSince(Tree.of(workspace.clone, (await workspace.baseline(signal)).files));
    const plan = await this.checkout.plan(paths, tree);
    return { commit, content: tree.hash(), paths, plan };
  }

  /** If the work seems to need files that are not published, its tests must also pass without them. */
  async verify(change: ChangeUnderTest, deadline: Deadline): Promise<Verdict> {
    const { workspace, say } = this.#context;
    const { plan, commit } = change;
    if (plan === null) return { type: 'not-run', reason: 'it is switched off for this repository' };
    const verdictFor = (results: readonly SuiteResult[], base = new Map<string, Failure>()): Verdict =>
      judge({ plan, results, base, suspect: this.checkout.suspect });
    if (plan.suites.length === 0) return verdictFor([]);
    const test = () => this.checkout.test(plan, deadline).finally(() => workspace.makeReadable());
    const unpublished = await workspace.unpublished(commit, deadline.signal);
    const results = await test();
    const verdict = verdictFor(results, await this.#failuresOnBase(change, results, deadline));
    if (verdict.type !== 'passed' || unpublished.length === 0) return verdict;
    say(`once more without files that are not published, such as ${unpublished[0]}`);
    const without = verdictFor(await workspace.without(unpublished, test));
    return without.type === 'passed' ? without : needsUnpublished(verdict.command, unpublished, without);
  }

  /** How the failed suites end without the change. */
  async #failuresOnBase(
    { paths }: ChangeUnderTest,
    results: readonly SuiteResult[],
    deadline: Deadline,
  ): Promise<Map<string, Failure>> {
    const { task, workspace, baseResults } = this.#context;
    const doubtful = results.filter((result) => result.type === 'failed' && this.#needsBase(result.failure));
    const { commit } = await workspace.baseline(deadline.signal);
    const keyOf = (id: string): string => `${repositoryText(task.body.repository)} ${commit} ${task.body.path} ${id}`;
    const unknown = doubtful.map(({ id }) => id).filter((id) => baseResults.get(keyOf(id)) === undefined);
    const found =
      unknown.length === 0
        ? []
        : await this.checkout.withFreePorts(() => this.#testBase(paths, unknown, deadline), deadline);
    // A base that had no time left has not failed.
    const hadTime = deadline.limits().wallMs > 1;
    const failures = new Map<string, Failure>();
    for (const { id } of doubtful) {
      const result = found.find((one) => one.id === id);
      const failure = unknown.includes(id)
        ? result?.type === 'failed'
          ? result.failure
          : null
        : baseResults.get(keyOf(id));
      // A run that has reached this attempt's time limit says nothing about the next.
      if (unknown.includes(id) && failure?.code !== null) baseResults.set(keyOf(id), failure ?? null);
      if (failure && (failure.code !== null || hadTime)) failures.set(id, failure);
    }
    return failures;
  }

  /** A task's own command is its goal, so it is expected to fail before the change. */
  #needsBase({ stage, code, obstacle }: Failure): boolean {
    if (stage === 'install' && obstacle?.code === 'blocked-host') return false;
    return this.#context.task.body.verify === null || obstacle !== null || code === notFound;
  }

  /** In a clone and a sandbox of its own, which the agent has never seen. */
  async #testBase(
    paths: readonly string[],
    ids: readonly string[],
    deadline: Deadline,
  ): Promise<readonly SuiteResult[]> {
    const { task, workspace, warm, openSandbox } = this.#context;
    const sandbox = openSandbox();
    try {
      return await workspace.withBaseline(async ({ places, files }) => {
        const options = optionsFor(this.#context, { sandbox, places, files });
        const base = await Checkout.open({ ...options, onEvent: logShell(this.#context, 'without the change, ') });
        const plan = await base.plan(paths);
        const suites = plan?.suites.filter(({ id }) => ids.includes(id)) ?? [];
        if (plan === null || suites.length === 0) return [];
        try {
          const { steps } = await base.setUp(false, deadline);
          warm.refillLater(task.body.repository);
          // A second install would fail like the first.
          const failed = steps.filter((step) => step.type === 'failed');
          const failure = failed.find(({ command }) =>
            suites.every(({ project }) => project?.install === command),
          )?.failure;
          if (failure !== undefined) return suites.map((suite): SuiteResult => ({ ...suite, type: 'failed', failure }));
          return await base.test({ projects: plan.projects, suites }, deadline);
        } finally {
          await base.close();
        }
      }, deadline.signal);
    } finally {
      await sandbox.close();
    }
  }

  /** Ends what the setup has left, also containers. Call it when no process of the agent is left. */
  async close(): Promise<void> {
    await this.checkout.close();
    const left = await removeProject(projectOf(this.#context.markPrefix));
    if (left > 0)
      this.#context.say(`removed what Docker Compose had started: ${left} containers, networks and volumes`);
  }
}

function optionsFor(
  context: TestContext,
  own: Pick<CheckoutOptions, 'sandbox' | 'places'> & { readonly files: readonly IndexFile[] },
): CheckoutOptions {
  const { task, workspace, warm, markPrefix } = context;
  const { repository, verify } = task.body;
  const settings = projectSettingsFor(repository, context);
  return {
    ...own,
    repository,
    folder: relative(workspace.clone, workspace.cwd),
    settings: { ...settings, verify: verify ?? settings.verify },
    warm,
    markPrefix,
    onEvent: logShell(context),
  };
}

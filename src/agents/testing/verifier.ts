import { setImmediate as nextTurn } from 'node:timers/promises';
import { messageOf } from '../../base/exit.ts';
import { createIdleCoresSampler } from '../../base/systems/idle-cores.ts';
import { isInSideFolder } from '../../ecosystems/folders.ts';
import { mayHoldTests } from '../../ecosystems/table.ts';
import type { Tree } from '../../ecosystems/tree.ts';
import type { ViewTarget } from '../../git/workspace/baseline.ts';
import { noResult } from '../../project/judge/old-tests.ts';
import { createVerdict, type Verdict } from '../../project/judge/verdict.ts';
import type { Job, Pipeline } from '../../project/pipeline.ts';
import { findCheckEdits, listEditedPaths } from '../../project/read/test-edits.ts';
import type { Checkout } from '../../project/run/checkout.ts';
import { createDownloader } from '../../project/run/downloads.ts';
import type { Target } from '../../project/run/job.ts';
import { listUnknownJobs, rehearse } from '../../project/run/rehearse.ts';
import type { FindInstallCommand } from '../../project/run/setup/installer.ts';
import { createTestDeadline, type Deadline } from '../../project/run/shell/shell.ts';
import { openStartingCommit, type StartingCommit } from '../../project/run/starting-commit.ts';
import { verifyChange } from '../../project/run/verify.ts';
import { isPlanning } from '../../protocol/task/source.ts';
import { isRecheck } from '../../protocol/values/task-key.ts';
import type { StepDeps } from '../attempt/deps.ts';
import { meshLogEvent } from '../executors/cli/output.ts';
import { changesOnlyChecksFile, verifyChecksFile } from './checks-file.ts';
import type { CommitReader } from './commit-reader.ts';
import { settingsOf, type ViewContext, withCheckout } from './views.ts';

export interface TestContext extends ViewContext, StepDeps {}

/** A commit by the agent. */
export interface ChangeUnderTest {
  readonly target: ViewTarget;
  readonly tree: Tree;
  /** Hash of the commit's files. Two commits with identical files have the same hash. */
  readonly contentHash: string;
  readonly changedPaths: readonly string[];
  readonly pipeline: Pipeline;
  readonly hasChecks: boolean;
}

/**
 * Judges the commits of one attempt. What is checked is what is published: the commit, in fresh views of the warm
 * checkout, in sandboxes that the agent has never used.
 */
export class Verifier {
  readonly #context: TestContext;
  readonly #agentCheckout: Checkout;
  readonly #reader: CommitReader;
  /** The commands that install the projects on the base commit, by commit and project id. */
  readonly #baselineCommands = new Map<string, string | undefined>();
  readonly #rehearsalAbort = new AbortController();
  #rehearsal = Promise.resolve();
  #start: StartingCommit | null = null;

  constructor(context: TestContext, agentCheckout: Checkout, reader: CommitReader) {
    this.#reader = reader;
    this.#context = context;
    this.#agentCheckout = agentCheckout;
  }

  /** Beside anything else, a job needs ports of its own. The user's own setup may also share its database. */
  get #canRunBeside(): boolean {
    return !this.#context.sandbox.isInPlace && typeof settingsOf(this.#context).setup !== 'string';
  }

  /** Runs on the starting commit what is not known yet, in the background. */
  async startRehearsal(): Promise<void> {
    const { task, workspace, onEvent } = this.#context;
    const { pipeline: expected, canBecomeBase } = this.#agentCheckout;
    if (!this.#canRunBeside || task.body.verify !== null || isPlanning(task.body) || expected.jobs.length === 0) return;
    const [start, baseline] = [await this.getStart(), await this.#reader.readStart()];
    const offline = this.#toTarget(baseline, await this.#reader.readPipeline(baseline.tree, null), [], '');
    const target = { ...offline, download: createDownloader(offline, settingsOf(this.#context)) };
    // A new warm checkout lacks the caches of earlier rehearsals.
    if (workspace.view.built === null && canBecomeBase)
      for (const job of target.pipeline.jobs) start.remember(job, { isGreen: undefined });
    const jobs = listUnknownJobs(target.pipeline, start);
    if (jobs.length === 0) return;
    const signal = AbortSignal.any([this.#context.signal, this.#rehearsalAbort.signal]);
    const log = (line: string): void => onEvent(meshLogEvent(`the baseline run ${line}`));
    const rehearseBesideAgent = async (): Promise<void> => {
      // The attempt first prepares the view that the checks will use. The rehearsal uses the same one.
      await nextTurn();
      log('has started');
      await rehearse(target, start, jobs, createTestDeadline(task.body.limits.idleMs, signal));
      log('has ended');
    };
    this.#rehearsal = rehearseBesideAgent().catch((error: unknown) => {
      log(signal.aborted ? 'was stopped' : `has failed: ${messageOf(error)}`);
    });
  }

  /** No verdict waits for the rehearsal's checks. What it has learned so far stays. */
  stopRehearsal(): Promise<void> {
    this.#rehearsalAbort.abort();
    return this.#rehearsal;
  }

  /** Adds the suites that fail to `failedSuiteIds`. */
  async verify(
    change: ChangeUnderTest,
    extraJobs: readonly Job[],
    failedSuiteIds: Set<string>,
    deadline: Deadline,
  ): Promise<Verdict> {
    await this.stopRehearsal();
    const { target, tree, changedPaths } = change;
    const { task, workspace, reportProgress } = this.#context;
    const baseline = await this.#reader.readStart();
    const edits = await findCheckEdits(baseline.tree, tree, changedPaths);
    if (settingsOf(this.#context).verify === false) {
      const paths = listEditedPaths(edits).filter(mayHoldTests);
      const unchecked = {
        lintSettings: edits.lintSettings,
        ...(paths.length > 0 && { oldTests: { ...noResult, paths } }),
      };
      return createVerdict('not-run', { ...unchecked, reason: 'it is switched off for this repository' });
    }
    if (task.body.writesChecks || changesOnlyChecksFile(changedPaths)) {
      const pipeline = await this.#reader.readPipeline(
        tree,
        tree.paths.filter((path) => !isInSideFolder(path)),
        tree,
      );
      return verifyChecksFile(
        this.#toTarget(target, pipeline, changedPaths, ''),
        this.#agentCheckout.shell.isConfined,
        deadline,
      );
    }
    const open = async (at: ViewTarget, logPrefix: string, known?: Pipeline): Promise<Target> => {
      const pipeline = known ?? (await this.#reader.readPipeline(this.#reader.toTree(at), changedPaths));
      return this.#toTarget(at, { ...pipeline, jobs: [...pipeline.jobs, ...extraJobs] }, changedPaths, logPrefix);
    };
    const before = await open(baseline, 'without the change, ');
    const download = createDownloader(before, settingsOf(this.#context));
    return verifyChange({
      change: { ...(await open(target, '', change.pipeline)), download },
      before: { ...before, download },
      start: await this.getStart(),
      edits,
      // A recheck must not blame the change for a base branch that has turned red.
      mustPass: task.body.verify !== null && !isRecheck(task.body),
      failedSuiteIds,
      withOnlyPaths: async (paths) =>
        open(await workspace.target.withOnlyPaths(target, paths, deadline.signal), 'with only the tests, '),
      withoutEdits: async (undone) =>
        open(await this.#reader.commitWithoutEdits(target, changedPaths, undone), 'with the old tests, '),
      idleMeter: this.#canRunBeside ? createIdleCoresSampler : null,
      onNotice: reportProgress,
      deadline,
    });
  }

  async getStart(): Promise<StartingCommit> {
    const { task, home, sandboxes, others } = this.#context;
    const baseline = await this.#reader.readStart();
    if (this.#start?.commit === baseline.commit) return this.#start;
    const pc = { home, sandboxName: sandboxes.name, tools: this.#agentCheckout.toolchain.tools, others };
    this.#start = await openStartingCommit(baseline, task.body.repository, pc);
    return this.#start;
  }

  /** The agent's clone knows the command, unless it lacks the project or has started with earlier work. */
  async #findBaselineCommand(projectId: string, changedPaths: readonly string[], deadline: Deadline) {
    const baseline = await this.#reader.readStart();
    const hasStartedOnBaseline =
      this.#context.workspace.view.isTrusted && this.#agentCheckout.tree.changedSince(baseline.tree).length === 0;
    const key = `${baseline.commit} ${projectId}`;
    const known = hasStartedOnBaseline ? this.#agentCheckout.findInstallCommand(projectId) : undefined;
    if (known !== undefined || this.#baselineCommands.has(key)) return known ?? this.#baselineCommands.get(key);
    const pipeline = await this.#reader.readPipeline(baseline.tree, changedPaths);
    const target = this.#toTarget(baseline, pipeline, changedPaths, 'without the change, ');
    const command = await target.withCheckout({ signal: deadline.signal }, async (checkout) => {
      // The user's own setup may reset the database of the job that asks.
      if (typeof settingsOf(this.#context).setup !== 'string')
        await checkout.installPackages(deadline, { projectIds: [projectId] });
      await checkout.ensureInstalled(projectId, deadline);
      return checkout.findInstallCommand(projectId);
    });
    this.#baselineCommands.set(key, command);
    return command;
  }

  #toTarget(
    { commit, files, source }: ViewTarget,
    pipeline: Pipeline,
    changedPaths: readonly string[],
    logPrefix: string,
  ): Target {
    const { workspace, onEvent } = this.#context;
    const view = { commit, files, ...(source && { source }) };
    const findBaselineCommand: FindInstallCommand = (projectId, deadline) =>
      this.#findBaselineCommand(projectId, changedPaths, deadline);
    const at = {
      ...view,
      ...(source && { before: { ...this.#agentCheckout.initialState, findBaselineCommand } }),
      folder: this.#reader.folder,
      changedPaths,
      readPipeline: async () => pipeline,
    };
    // People watch the agent meanwhile, and its output fills the log. So the rehearsal only logs its commands.
    const quiet = {
      ...this.#context,
      processTagPrefix: this.#context.rehearsalTagPrefix,
      openSandbox: () => this.#context.sandboxes.open((line) => onEvent(meshLogEvent(line))),
      onEvent: () => {},
      reportProgress: (line: string) => onEvent(meshLogEvent(line)),
    };
    return {
      commit,
      tree: this.#reader.toTree(view),
      pipeline,
      changedPaths,
      withCheckout: ({ signal, isRehearsal, label }, action) =>
        isRehearsal
          ? withCheckout(
              quiet,
              workspace.withView,
              { ...at, signal, logPrefix: 'in the baseline run, ', hasLowPriority: true },
              action,
            )
          : withCheckout(this.#context, workspace.withView, { ...at, signal, logPrefix, label }, action),
    };
  }
}

import { createIdleCoresSampler } from '../../base/systems/idle-cores.ts';
import { isInSideFolder } from '../../ecosystems/folders.ts';
import { mayHoldTests } from '../../ecosystems/table.ts';
import type { Tree } from '../../ecosystems/tree.ts';
import type { ChangeTarget } from '../../git/workspace/merging/target-branch.ts';
import type { WorkingCopyTarget } from '../../git/workspace/working-copies.ts';
import { noResult } from '../../project/judge/old-tests.ts';
import { createVerdict, type Verdict } from '../../project/judge/verdict.ts';
import type { Job, Pipeline } from '../../project/pipeline.ts';
import { findCheckEdits, listEditedPaths } from '../../project/read/test-edits.ts';
import type { AgentCheckout } from '../../project/run/checkouts/agent-checkout.ts';
import type { Target } from '../../project/run/checkouts/target.ts';
import { Rehearsal } from '../../project/run/rehearse.ts';
import { createTestDeadline, type Deadline } from '../../project/run/shell/shell.ts';
import { openStartingCommit, type StartingCommit } from '../../project/run/starting-commit.ts';
import { verifyChange } from '../../project/run/verify.ts';
import { isPlanning } from '../../protocol/task/source.ts';
import { isRecheck } from '../../protocol/values/task-key.ts';
import type { StepDeps } from '../context/deps.ts';
import { meshLogEvent } from '../executors/cli/output.ts';
import { changesOnlyChecksFile, verifyChecksFile } from './checks-file.ts';
import type { CommitReader } from './commit-reader.ts';
import { needsTurns, takeTurn } from './device-turns.ts';
import { settingsOf, testCommandsFor, type WorkingCopyContext } from './working-copies.ts';

export interface TestContext extends WorkingCopyContext, StepDeps {}

/** A commit by the agent. */
export interface ChangeUnderTest {
  readonly target: ChangeTarget;
  readonly tree: Tree;
  /** Hash of the commit's files. Two commits with identical files have the same hash. */
  readonly contentHash: string;
  readonly changedPaths: readonly string[];
  readonly pipeline: Pipeline;
  readonly hasChecks: boolean;
}

/**
 * Judges the commits of one attempt. What is checked is what is published: the commit, in fresh working copies of the
 * warm checkout, in sandboxes that the agent has never used.
 */
export class Verifier {
  readonly #context: TestContext;
  readonly #agentCheckout: AgentCheckout;
  readonly #reader: CommitReader;
  #rehearsal: Rehearsal | null = null;
  #start: StartingCommit | null = null;

  constructor(context: TestContext, agentCheckout: AgentCheckout, reader: CommitReader) {
    this.#reader = reader;
    this.#context = context;
    this.#agentCheckout = agentCheckout;
  }

  /** Beside anything else, a job needs ports of its own. The user's own setup may share its database, and tests a GPU. */
  get #canRunBeside(): boolean {
    const { sandbox, sandboxes } = this.#context;
    return !sandbox.isInPlace && typeof settingsOf(this.#context).setup !== 'string' && !needsTurns(sandboxes);
  }

  /** Runs on the starting commit what is not known yet, in the background. */
  async startRehearsal(): Promise<void> {
    const { task, workspace, checkouts, signal, onEvent } = this.#context;
    const { pipeline: expected } = this.#agentCheckout;
    if (!this.#canRunBeside || task.body.verify !== null || isPlanning(task.body) || expected.jobs.length === 0) return;
    const [start, baseline] = [await this.getStart(), await this.#reader.readStart()];
    const pipeline = await this.#reader.readPipeline(baseline.tree, null);
    const target = {
      ...this.#toTarget(baseline, pipeline, [], 'in the baseline run, '),
      isBackground: true,
      hasLowPriority: true,
    };
    // A new warm checkout lacks the caches of earlier rehearsals.
    if (workspace.atStart.workingCopy.built === null && workspace.atStart.workingCopy.save !== null)
      for (const job of target.pipeline.jobs) start.remember(job, { isGreen: undefined });
    const request = { checkouts, deadline: createTestDeadline(task.body.limits.idleMs, signal) };
    this.#rehearsal = new Rehearsal(target, start, request, (line) =>
      onEvent(meshLogEvent(`the baseline run ${line}`)),
    );
  }

  async stopRehearsal(): Promise<void> {
    await this.#rehearsal?.stop();
  }

  /** Adds the suites that fail to `failedSuiteIds`. */
  async verify(
    change: ChangeUnderTest,
    extraJobs: readonly Job[],
    failedSuiteIds: Set<string>,
    deadline: Deadline,
  ): Promise<Verdict> {
    const { target, tree, changedPaths } = change;
    const { task, workspace, checkouts, sandboxes, reportProgress } = this.#context;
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
    using _turn = needsTurns(sandboxes) ? await takeTurn(deadline.signal, reportProgress) : null;
    const open = async (at: WorkingCopyTarget, logPrefix: string, base?: Target, known?: Pipeline): Promise<Target> => {
      const pipeline = known ?? (await this.#reader.readPipeline(this.#reader.toTree(at), changedPaths));
      const jobs = [...pipeline.jobs, ...extraJobs];
      return { ...this.#toTarget(at, { ...pipeline, jobs }, changedPaths, logPrefix), base };
    };
    const before = await open(baseline, 'without the change, ');
    if (task.body.writesChecks || changesOnlyChecksFile(changedPaths)) {
      await this.stopRehearsal();
      const paths = tree.paths.filter((path) => !isInSideFolder(path));
      const withFile = this.#toTarget(target, await this.#reader.readPipeline(tree, paths, tree), changedPaths, '');
      const { isConfined } = this.#agentCheckout.shell;
      return await verifyChecksFile({ ...withFile, base: before }, isConfined, { checkouts, deadline });
    }
    return await verifyChange({
      taskId: task.body.source.type === 'pull' ? null : task.id,
      checkouts,
      change: await open(target, '', before, change.pipeline),
      before,
      start: await this.getStart(),
      rehearsal: this.#rehearsal,
      edits,
      // A recheck must not blame the change for a base branch that has turned red.
      mustPass: task.body.verify !== null && !isRecheck(task.body),
      failedSuiteIds,
      withOnlyPaths: async (paths) =>
        open(await workspace.target.withOnlyPaths(target, paths, deadline.signal), 'on the old code, ', before),
      withoutEdits: async (undone) =>
        open(await this.#reader.commitWithoutEdits(target, changedPaths, undone), 'with the old tests, ', before),
      idleMeter: this.#canRunBeside ? createIdleCoresSampler : null,
      onNotice: reportProgress,
      deadline,
    });
  }

  async getStart(): Promise<StartingCommit> {
    const { task, home, sandboxes, others } = this.#context;
    const baseline = await this.#reader.readStart();
    if (this.#start?.commit === baseline.commit) return this.#start;
    const { tools } = this.#agentCheckout.toolchain;
    const pc = {
      home,
      sandboxName: sandboxes.name,
      allowDevices: sandboxes.allowDevices,
      tools,
      others,
      testCommands: testCommandsFor(this.#context),
    };
    this.#start = await openStartingCommit(baseline, task.body.repository, pc);
    return this.#start;
  }

  #toTarget(at: WorkingCopyTarget, pipeline: Pipeline, changedPaths: readonly string[], logPrefix: string): Target {
    return { ...at, tree: this.#reader.toTree(at), pipeline, changedPaths, folder: this.#reader.folder, logPrefix };
  }
}

import { createHash } from 'node:crypto';
import { join, relative } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { messageOf } from '../../base/exit.ts';
import { Tree } from '../../ecosystems/tree.ts';
import type { ViewTarget } from '../../git/workspace/baseline.ts';
import type { Findings } from '../../project/environment/environment.ts';
import { createVerdict, type Verdict } from '../../project/judge/verdict.ts';
import type { WorkflowJob } from '../../project/read/workflows/workflow.ts';
import type { Checkout } from '../../project/run/checkout.ts';
import { CheckMemory } from '../../project/run/memory.ts';
import { fingerprintTools } from '../../project/run/setup/fingerprint.ts';
import { type Deadline, testTimeoutMs } from '../../project/run/shell/shell.ts';
import type { Check } from '../../project/testing/check.ts';
import { computeVerdict } from '../../project/testing/compute-verdict.ts';
import { describeUncheckedEdits } from '../../project/testing/old-tests/old-tests.ts';
import type { CheckPlan } from '../../project/testing/plan.ts';
import { isRehearsed, planRehearsal, rehearseJobs, rehearseTests } from '../../project/testing/rehearse.ts';
import { type Revision, StartingCommit } from '../../project/testing/starting-commit.ts';
import { type Change, verifyChange } from '../../project/testing/verify-change.ts';
import { formatRepository } from '../../protocol/record.ts';
import { isRecheck } from '../../protocol/values/task-key.ts';
import type { StepDeps } from '../attempt/job-deps.ts';
import { meshLogEvent } from '../executors/cli/output.ts';
import { changesOnlyChecksFile, verifyChecksFile } from './checks-file.ts';
import { commitWithoutEdits, readCheckEdits } from './edited-tests.ts';
import { toEnvironment, type ViewContext, withCheckout } from './views.ts';
import type { WorkflowReader } from './workflow-reader.ts';

export interface TestContext extends ViewContext, StepDeps {}

export type RestOfRehearsal = (signal: AbortSignal) => Promise<void>;

/** A commit by the agent. */
export interface ChangeUnderTest {
  readonly target: ViewTarget;
  /** Hash of the commit's files. Two commits with identical files have the same hash. */
  readonly contentHash: string;
  readonly changedPaths: readonly string[];
  /** Null if checks are disabled. */
  readonly plan: CheckPlan | null;
  readonly workflowJobs: readonly WorkflowJob[];
  readonly hasChecks: boolean;
}

/**
 * Judges the commits of one attempt. What is checked is what is published: the commit, in fresh views of the warm
 * checkout, in sandboxes that the agent has never used. `verify-change.ts` has the rules.
 */
export class Verifier {
  /** Set if the rehearsal was stopped before its end. It needs nothing of the attempt's own folder. */
  restOfRehearsal: RestOfRehearsal | null = null;
  readonly #context: TestContext;
  readonly #agentCheckout: Checkout;
  readonly #workflows: WorkflowReader;
  readonly #blamedIds = new Set<string>();
  readonly #failedSuiteIds = new Set<string>();
  readonly #rehearsalAbort = new AbortController();
  #rehearsal = Promise.resolve();
  #start: StartingCommit | null = null;

  constructor(context: TestContext, agentCheckout: Checkout, workflows: WorkflowReader) {
    this.#workflows = workflows;
    this.#context = context;
    this.#agentCheckout = agentCheckout;
  }

  async recallFindings(): Promise<Findings> {
    return (await this.#getStart()).findings;
  }

  /**
   * Runs on the starting commit what is not known yet, in the background. With `isCold`, the warm checkout is new, and
   * lacks the caches of earlier rehearsals. Returns the names of the jobs that are expected to run on the change.
   */
  async startRehearsal(
    { checks, workflowJobs }: { readonly checks: readonly Check[]; readonly workflowJobs: readonly WorkflowJob[] },
    { canRun, isCold }: { readonly canRun: boolean; readonly isCold: boolean },
  ): Promise<readonly string[]> {
    const { task, onEvent } = this.#context;
    const start = await this.#getStart();
    const { isConfined } = this.#agentCheckout.shell;
    const request = { start, workflowJobs, isConfined, changedPaths: this.#agentCheckout.taskPaths };
    const listJobs = () => planRehearsal(request, checks).jobs;
    if (isCold && canRun) for (const job of listJobs()) start.rememberJob(job, { rehearsedFor: undefined });
    const findUnknownIds = () =>
      checks.flatMap(({ id, kind }) => (kind === 'test' && !start.recall(id)?.isCurrent ? [id] : []));
    const findUnknownJobs = () => listJobs().filter((job) => !isRehearsed(job, start));
    const rehearse: RestOfRehearsal = async (signal) => {
      const remainingLimits = () => ({ wallMs: testTimeoutMs, idleMs: task.body.limits.idleMs });
      const rehearsal = { ...request, deadline: { remainingLimits, signal } };
      const ids = findUnknownIds();
      const view = ids.length === 0 ? null : await rehearseTests(rehearsal, ids);
      await rehearseJobs(rehearsal, findUnknownJobs(), view?.durationMs ?? 0);
    };
    const signal = AbortSignal.any([this.#context.signal, this.#rehearsalAbort.signal]);
    const log = (line: string): void => onEvent(meshLogEvent(`the rehearsal ${line}`));
    const rehearseBesideAgent = async (): Promise<void> => {
      // The attempt first prepares the view that the checks will use. The rehearsal uses the same one.
      await nextTurn();
      log('has started');
      await rehearse(signal);
      log('has ended');
    };
    if (canRun && findUnknownIds().length + findUnknownJobs().length > 0)
      this.#rehearsal = rehearseBesideAgent().catch((error: unknown) => {
        if (signal.aborted) this.restOfRehearsal = rehearse;
        log(signal.aborted ? 'was stopped' : `has failed: ${messageOf(error)}`);
      });
    const jobs = listJobs().filter(({ id }) => workflowJobs.some((job) => job.id === id));
    return [...new Set(jobs.map(({ group }) => group))];
  }

  /** No verdict waits for the rehearsal. What it has learned so far stays. */
  stopRehearsal(): Promise<void> {
    this.#rehearsalAbort.abort();
    return this.#rehearsal;
  }

  async verify(change: ChangeUnderTest, extraLints: readonly Check[], deadline: Deadline): Promise<Verdict> {
    await this.stopRehearsal();
    const { plan, target } = change;
    const { workspace } = this.#context;
    const edits = await readCheckEdits(workspace, change, deadline.signal);
    const unchecked = describeUncheckedEdits(edits);
    if (plan === null)
      return createVerdict('not-run', { ...unchecked, reason: 'it is switched off for this repository' });
    if (this.#context.task.body.writesChecks || changesOnlyChecksFile(change.changedPaths))
      return this.#verifyChecksFile(change, deadline);
    if (!change.hasChecks && extraLints.length === 0)
      return { ...computeVerdict({ plan, runs: [], jobRuns: [], baseRuns: new Map() }), ...unchecked };
    const revision = this.#toRevision(target, '');
    const start = await this.#getStart();
    const request: Change = {
      ...change,
      ...revision,
      extraLints,
      isConfined: this.#agentCheckout.shell.isConfined,
      // A recheck must not blame the change for a base branch that has turned red.
      mustPass: this.#context.task.body.verify !== null && !isRecheck(this.#context.task.body),
      blamedIds: this.#blamedIds,
      failedSuiteIds: this.#failedSuiteIds,
      edits,
      withOnlyPaths: async (paths) =>
        this.#toRevision(await workspace.withOnlyPaths(target, paths, deadline.signal), 'with only the tests, '),
      withoutEdits: async (undone) =>
        this.#toRevision(await commitWithoutEdits(workspace, change, undone, deadline.signal), 'with the old tests, '),
    };
    return verifyChange(request, start, deadline);
  }

  #verifyChecksFile(change: ChangeUnderTest, deadline: Deadline): Promise<Verdict> {
    const environment = toEnvironment(this.#context, change.workflowJobs);
    const revision = this.#toRevision(change.target, '', async () => environment);
    const withCheckout: Revision['withCheckout'] = ({ signal }, action) => revision.withCheckout({ signal }, action);
    const { isConfined } = this.#agentCheckout.shell;
    return verifyChecksFile({ ...revision, withCheckout }, environment, { ...change, isConfined, deadline });
  }

  async #getStart(): Promise<StartingCommit> {
    const { task, workspace, home, sandboxes, signal } = this.#context;
    const baseline = await workspace.getBaseline(signal);
    if (this.#start?.revision.commit === baseline.commit) return this.#start;
    const name = createHash('sha256').update(formatRepository(task.body.repository)).digest('hex').slice(0, 16);
    const memory = new CheckMemory(join(home, 'checks', `${name}.json`));
    // What fails for lack of a tool may work once its install has.
    const installed = this.#agentCheckout.toolchain.tools.filter(({ source }) => source === 'installed');
    const versions = installed.map(({ request, version }) => ` ${request.name} ${version}`).join('');
    const tools = `${sandboxes.name} ${await fingerprintTools(join(home, 'config.json'))}${versions}`;
    const environment = await this.#workflows.readEnvironment();
    this.#start = new StartingCommit(this.#toRevision(baseline, 'without the change, '), environment, memory, tools);
    return this.#start;
  }

  get #folder(): string {
    return relative(this.#context.workspace.clone, this.#context.workspace.cwd);
  }

  #toRevision(target: ViewTarget, logPrefix: string, readEnvironment = this.#workflows.readEnvironment): Revision {
    const { workspace, onEvent } = this.#context;
    const at = {
      ...target,
      folder: this.#folder,
      logPrefix,
      readEnvironment,
      ...(target.source && { before: this.#agentCheckout.initialState }),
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
      commit: target.commit,
      tree: Tree.of(workspace.clone, target.files),
      withCheckout: ({ signal, isRehearsal }, action) =>
        isRehearsal
          ? withCheckout(
              quiet,
              workspace.withView,
              { ...at, signal, logPrefix: 'in the rehearsal, ', hasLowPriority: true },
              action,
            )
          : withCheckout(this.#context, workspace.withView, { ...at, signal }, action),
    };
  }
}

import { relative } from 'node:path';
import { readCommitFile, readPatch } from '../../git/git-queries.ts';
import type { ViewTarget } from '../../git/workspace/baseline.ts';
import type { Checkout } from '../../project/checkout.ts';
import type { Deadline } from '../../project/shell/shell.ts';
import type { Check, CheckRun } from '../../project/testing/check.ts';
import { commandNotFoundCode, computeVerdict, isSameFailure } from '../../project/testing/compute-verdict.ts';
import type { CheckPlan } from '../../project/testing/plan.ts';
import { type CheckedView, type CheckRequest, checkView } from '../../project/testing/run-checks.ts';
import { createVerdict, type Verdict } from '../../project/testing/verdict.ts';
import { findWeakenings } from '../../project/testing/weakened-checks.ts';
import type { WorkflowJob } from '../../project/workflows/workflow.ts';
import { formatRepository } from '../../protocol/record.ts';
import type { JobDeps, StepDeps } from '../attempt/job-deps.ts';
import { type ViewContext, withCheckout } from './views.ts';

export interface TestContext extends ViewContext, StepDeps, Pick<JobDeps, 'baseResultCache'> {}

/** A commit by the agent. */
export interface ChangeUnderTest {
  readonly target: ViewTarget;
  /** Hash of the commit's files. Two commits with identical files have the same hash. */
  readonly contentHash: string;
  readonly changedPaths: readonly string[];
  /** Null if checks are disabled. */
  readonly plan: CheckPlan | null;
}

const isTimeout = (run: CheckRun): boolean => run.type === 'failed' && run.failure.exitCode === null;

/**
 * Judges the commits of one attempt. What is checked is what is published: the commit, in a fresh view of the base, in a
 * sandbox that the agent has never used. The base itself is checked only as far as the verdict depends on it.
 */
export class Verifier {
  readonly #context: TestContext;
  readonly #agentCheckout: Checkout;
  readonly #baseFiles = new Map<string, Promise<string | null>>();
  /** The runs on the base that this attempt has needed. A check that has failed once must later run as many tests. */
  readonly #baseRuns = new Map<string, CheckRun>();
  #hasFailed = false;

  constructor(context: TestContext, agentCheckout: Checkout) {
    this.#context = context;
    this.#agentCheckout = agentCheckout;
  }

  /** Reads the workflows as the base has them, so that a change cannot edit its own checks. */
  async planJobs(checkout: Checkout, changedPaths: readonly string[] | null): Promise<readonly WorkflowJob[]> {
    const { workspace, signal } = this.#context;
    const files = (await workspace.getBaseline(signal)).files.map(({ path }) => path);
    if (!files.some((path) => path.includes('/workflows/'))) return [];
    const baseBranch = await workspace.findTargetBranch(signal).catch(() => workspace.base.branch);
    return checkout.planJobs({ files, changedPaths, baseBranch, readFile: (path) => this.#readBaseFile(path) });
  }

  /** Leaves out the checks that are known not to work on the base, unless they run a project's tests. */
  async withoutBrokenChecks(checks: readonly Check[]): Promise<readonly Check[]> {
    const keyOf = await this.#getCacheKeyOf();
    return checks.filter(
      ({ id, isRequired }) => isRequired || this.#context.baseResultCache.get(keyOf(id))?.type !== 'failed',
    );
  }

  async verify(change: ChangeUnderTest, extraChecks: readonly Check[], deadline: Deadline): Promise<Verdict> {
    const { plan: expectedPlan, target, changedPaths } = change;
    if (expectedPlan === null) return createVerdict('not-run', { reason: 'it is switched off for this repository' });
    if (expectedPlan.checks.length + extraChecks.length === 0)
      return computeVerdict({ plan: expectedPlan, runs: [], baseRuns: new Map(), suspectedObstacle: null });
    const keyOf = await this.#getCacheKeyOf();
    const getKnownRun = (id: string) => this.#baseRuns.get(id) ?? this.#context.baseResultCache.get(keyOf(id));
    const hangingRuns: CheckRun[] = [];
    const checked = await this.#checkAt(target, '', {
      changedPaths,
      deadline,
      selectChecks: (checks) =>
        [...extraChecks, ...checks].filter(({ id, kind }) => {
          const known = getKnownRun(id);
          if (kind === 'test' || known === undefined || !isTimeout(known)) return true;
          hangingRuns.push(known);
          return false;
        }),
      isKnownFailure: (run) => isSameFailure(run, getKnownRun(run.check.id)),
    });
    const runs = [...checked.runs, ...hangingRuns];
    const weakenings = await this.#findWeakenings(change, runs, deadline.signal);
    const neededIds = runs
      .filter((run) => (weakenings.get(run.check.id) ?? 'script') !== 'script' || this.#needsComparison(run))
      .map(({ check }) => check.id);
    const unknownIds = neededIds.filter((id) => getKnownRun(id) === undefined);
    const freshRuns =
      unknownIds.length === 0 ? [] : await this.#checkBase(change, extraChecks, runs, unknownIds, deadline);
    // If the attempt has run out of time, a timeout on the base does not count as a failure.
    const hadTimeLeft = deadline.remainingLimits().wallMs > 1;
    const knownRuns = neededIds.flatMap((id) => getKnownRun(id) ?? []);
    const finishedRuns = freshRuns.filter((run) => hadTimeLeft || !isTimeout(run));
    for (const run of finishedRuns) this.#context.baseResultCache.set(keyOf(run.check.id), run);
    for (const run of [...knownRuns, ...finishedRuns]) this.#baseRuns.set(run.check.id, run);
    const verdict = computeVerdict({ ...checked, runs, baseRuns: this.#baseRuns, weakenings });
    // A failure that was seen does not go away with its test.
    const hidesFailure = this.#hasFailed && verdict.problem?.code === 'removed';
    this.#hasFailed ||= verdict.type === 'failed';
    return hidesFailure ? { ...verdict, type: 'failed' } : verdict;
  }

  /** Usually false if the task has its own `verify` command, because that is expected to fail before the change. */
  #needsComparison(run: CheckRun): boolean {
    if (run.type !== 'failed') return run.type === 'rewrote';
    const { stage, exitCode, obstacle } = run.failure;
    if (stage === 'install') return !(run.check.isRequired && obstacle?.code === 'blocked-host');
    return this.#context.task.body.verify === null || obstacle !== null || exitCode === commandNotFoundCode;
  }

  async #findWeakenings({ target, changedPaths }: ChangeUnderTest, runs: readonly CheckRun[], signal: AbortSignal) {
    const { workspace } = this.#context;
    const options = { gitDir: workspace.publishDir, signal };
    return findWeakenings(runs, {
      changedPaths,
      patch: await readPatch((await workspace.getBaseline(signal)).commit, target.commit, options),
      readBefore: (path) => this.#readBaseFile(path),
      readAfter: (path) => readCommitFile(target.commit, path, options),
    });
  }

  /** Runs the checks with these ids on the base, after all that came before them and may have prepared the view. */
  async #checkBase(
    { changedPaths }: ChangeUnderTest,
    extraChecks: readonly Check[],
    runs: readonly CheckRun[],
    ids: readonly string[],
    deadline: Deadline,
  ): Promise<readonly CheckRun[]> {
    const baseline = await this.#context.workspace.getBaseline(deadline.signal);
    const checked = await this.#checkAt(baseline, 'without the change, ', {
      changedPaths,
      deadline,
      selectChecks: (checks) => {
        const candidates = [...extraChecks, ...checks].filter(({ id, kind }) => kind !== 'test' || ids.includes(id));
        return candidates.slice(0, candidates.findLastIndex(({ id }) => ids.includes(id)) + 1);
      },
      isKnownFailure: (run) => runs.some((other) => other.check.id === run.check.id && isSameFailure(run, other)),
    });
    return checked.runs;
  }

  #checkAt(target: ViewTarget, logPrefix: string, request: Omit<CheckRequest, 'jobs'>): Promise<CheckedView> {
    const { workspace } = this.#context;
    const place = { folder: relative(workspace.clone, workspace.cwd), logPrefix, signal: request.deadline.signal };
    const at = { ...target, ...place, ...(target.source && { before: this.#agentCheckout.initialState }) };
    return withCheckout(this.#context, workspace.withView, at, async (checkout) =>
      checkView(checkout, { ...request, jobs: await this.planJobs(checkout, request.changedPaths) }),
    );
  }

  #readBaseFile(path: string): Promise<string | null> {
    const { workspace, signal } = this.#context;
    const read = async () =>
      readCommitFile((await workspace.getBaseline(signal)).commit, path, { gitDir: workspace.mirror.dir, signal });
    const text = this.#baseFiles.get(path) ?? read();
    this.#baseFiles.set(path, text);
    return text;
  }

  async #getCacheKeyOf(): Promise<(id: string) => string> {
    const { task, workspace, signal } = this.#context;
    const { commit } = await workspace.getBaseline(signal);
    return (id) => `${formatRepository(task.body.repository)} ${commit} ${task.body.path} ${id}`;
  }
}

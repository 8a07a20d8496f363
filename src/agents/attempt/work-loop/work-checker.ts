import type { SnapshotCommit } from '../../../git/commit/snapshot.ts';
import { describeWorkProblem, type WorkProblem } from '../../../git/commit/work-problem.ts';
import { createWorkflowsOnlyError } from '../../../git/commit/workflows.ts';
import type { Base } from '../../../git/mirror.ts';
import type { FetchResult } from '../../../git/workspace/workspace-context.ts';
import type { Verdict } from '../../../project/judge/verdict.ts';
import { createTestDeadline, type Deadline } from '../../../project/run/shell/shell.ts';
import type { CommitId } from '../../../protocol/values/ids.ts';
import { hasNothingToDo } from '../../prompt/last-message.ts';
import { createConflictVerdict } from '../../testing/base-branch.ts';
import { type CheckHistory, checkChange, noCheckHistory, readChange } from '../../testing/check-change.ts';
import { hasCommitHook, runCommitHook } from '../../testing/commit-hook.ts';
import { listLogLines } from '../../testing/verdict-text.ts';
import type { ChangeUnderTest } from '../../testing/verifier.ts';
import type { Clarifier } from '../clarifier.ts';
import type { WorkLoopDeps } from './deps.ts';
import type { CheckedWork, Repair, UnclearWork } from './outcome.ts';

interface WorkCheckerDeps extends WorkLoopDeps {
  readonly findLeftOutWork: Clarifier['findLeftOutWork'];
}

/** Checks what a run of the agent has left: commits the work, merges it with the base branch, saves it and tests it. */
export class WorkChecker {
  /** Whether the last checkpoint contains all work that is worth saving. */
  isCheckpointCurrent = false;
  /** The git fetch after the agent has finished. Publishing uses it too, if no tests or review come first. */
  earlyFetch: Promise<FetchResult> | null = null;
  /** True if the agent's last run changed nothing. Another run would cost money and probably change nothing either. */
  isStuck = false;
  readonly #deps: WorkCheckerDeps;
  /** The verdict of the last test run. `content` is the content hash of the tested change. */
  #lastTested: { readonly content: string; readonly verdict: Verdict } | null = null;
  /** Set once. Chasing a busy branch could starve the task, so later moves are for the follow-ups. */
  #base: Base | null = null;
  #history: CheckHistory;

  constructor(deps: WorkCheckerDeps) {
    this.#deps = deps;
    this.#history = { ...noCheckHistory, foreignLines: deps.agentSetup.foreignLines };
  }

  /** Takes over a verdict, so that the same files do not get a second chance to pass. */
  remember({ contentHash, work }: Repair): void {
    this.#lastTested = { content: contentHash, verdict: work.verdict };
  }

  async commitAndTest(summary: string | null): Promise<CheckedWork | UnclearWork> {
    const { workspace, project, checkpointer, isNewWork, reportProgress } = this.#deps;
    if (hasNothingToDo(summary)) return { type: 'unchanged', summary };
    reportProgress('the agent has finished; committing its work');
    if (await hasCommitHook(workspace.clone)) {
      // A hook may put changes aside, and be stopped before it brings them back.
      await checkpointer.save();
      this.isCheckpointCurrent = true;
      this.#history = { ...this.#history, hasHookFailed: (await runCommitHook(project, this.deadline)).hasFailed };
    }
    const fetching = workspace.refreshMirror(this.#deps.signal);
    this.earlyFetch = fetching;
    const snapshot = await workspace.commits.takeSnapshot(this.#deps.signal);
    if (snapshot.type === 'unchanged') return this.#checkUnchangedWork(summary);
    if (snapshot.type === 'complaint') {
      reportProgress(describeWorkProblem(snapshot.complaint));
      return snapshot;
    }
    const discrepancies = this.#deps.findLeftOutWork(snapshot);
    if (discrepancies.length > 0) return { type: 'unclear', discrepancies };
    const { commit, strandedWork } = snapshot;
    const publishable = await this.#excludeWorkflows(commit);
    this.#base ??= await workspace.target.advanceBaseline(await fetching, this.#deps.signal);
    const base = this.#base;
    const merge = await workspace.target.mergeWithBaseline(publishable, this.#deps.signal);
    const change = merge.type === 'conflict' ? null : await readChange(project, merge.commit, this.#deps.signal);
    // Somebody has made the same change on the base branch meanwhile.
    if (isNewWork && base.commit !== workspace.remoteBase && change?.changedPaths.length === 0)
      return { type: 'unchanged', summary };
    if (merge.type === 'clean') reportProgress(`checking the merge with ${base.branch} at ${base.commit.slice(0, 10)}`);
    if (change === null) await checkpointer.save(commit);
    const verdict =
      change === null ? createConflictVerdict(base, merge) : { ...(await this.#runTests(commit, change)), base };
    for (const line of listLogLines(verdict, this.#deps.job.task.body.repository)) reportProgress(line);
    return { type: 'finished', summary, commit, base, merge, verdict, strandedWork };
  }

  /** Saves the commit before a review, during which this PC may die and someone may push. */
  async prepareForReview(commit: SnapshotCommit): Promise<void> {
    if (!this.isCheckpointCurrent) await this.#deps.checkpointer.save(commit);
    this.isCheckpointCurrent = true;
    await this.#discardEarlyFetch();
  }

  /** Forgets what another run of the agent makes stale. */
  async prepareForAgent(): Promise<void> {
    await this.#discardEarlyFetch();
    this.isCheckpointCurrent = false;
  }

  /** The repository's commands have their own time, however little the agent has left. */
  get deadline(): Deadline {
    const { idleMs } = this.#deps.job.task.body.limits;
    return createTestDeadline(idleMs, this.#deps.signal);
  }

  async #checkUnchangedWork(summary: string | null): Promise<CheckedWork> {
    const { isNewWork, workspace, reportProgress } = this.#deps;
    const files = isNewWork ? await workspace.tree.findNeededIgnoredFiles(this.#deps.signal) : [];
    if (files.length === 0) return { type: 'unchanged', summary };
    const problem: WorkProblem = { code: 'only-ignored', files };
    reportProgress(describeWorkProblem(problem));
    return { type: 'complaint', complaint: problem };
  }

  /** Returns the commit as it will be published, which is what the checks must see. */
  async #excludeWorkflows(agentCommit: SnapshotCommit): Promise<CommitId> {
    const { job, workspace, checkpointer, reportProgress, onEvent } = this.#deps;
    const { commit, excludedChanges } = await workspace.commits.removeWorkflowChanges(agentCommit, this.#deps.signal);
    if (excludedChanges === null) return agentCommit;
    reportProgress(
      `changes to workflows are not published without --allow-workflows: ${excludedChanges.files.join(', ')}`,
    );
    for (const line of excludedChanges.patch.split('\n')) onEvent({ type: 'output', line });
    if (commit !== null) return commit;
    // The agent changed only workflows. Save the work, so that a retry with `--allow-workflows` can publish it.
    await checkpointer.save(agentCommit, true);
    throw createWorkflowsOnlyError(job.task.id);
  }

  /** Runs the tests. Reuses the previous verdict if the content has not changed since. */
  async #runTests(agentCommit: SnapshotCommit, change: ChangeUnderTest): Promise<Verdict> {
    const { project, checkpointer } = this.#deps;
    const lastTested = this.#lastTested;
    this.isStuck = lastTested?.content === change.contentHash;
    if (change.hasChecks) {
      await checkpointer.save(agentCommit);
      this.isCheckpointCurrent = true;
      await this.#discardEarlyFetch();
    }
    if (lastTested !== null && this.isStuck) return lastTested.verdict;
    const { verdict, history } = await checkChange(project, change, this.#history, this.deadline);
    this.#history = history;
    this.#lastTested = { content: change.contentHash, verdict };
    return verdict;
  }

  /** Discards the early fetch, which would be stale: someone may push while the agent or the tests run. */
  async #discardEarlyFetch(): Promise<void> {
    await this.earlyFetch;
    this.earlyFetch = null;
  }
}

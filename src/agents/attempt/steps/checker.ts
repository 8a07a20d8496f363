import type { Snapshot } from '../../../git/commit/work.ts';
import { createWorkflowsOnlyError } from '../../../git/commit/workflows.ts';
import { readCommitField } from '../../../git/git-queries.ts';
import type { Verdict } from '../../../project/judge/verdict.ts';
import { existingBranchOf } from '../../../protocol/task/source.ts';
import type { CommitId } from '../../../protocol/values/ids.ts';
import type { Checkpointer } from '../../checkpoint/checkpointer.ts';
import { toFiles } from '../../checkpoint/restore-progress.ts';
import type { Change, Files, Progress } from '../../progress/progress.ts';
import { createConflictVerdict, mergeBaseIntoFiles } from '../../testing/base-branch.ts';
import { checkChange, readChange } from '../../testing/check-change.ts';
import { listLogLines } from '../../testing/verdict-text.ts';
import type { AttemptPorts, SaveFirst } from '../driver.ts';
import { routineMergeText } from './routine-merge.ts';
import type { Workbench } from './workbench.ts';

/** Merges a change with the base branch, and runs the repository's checks on that merge. */
export class Checker {
  readonly #ownVerdicts: Verdict[] = [];
  #baseCommit: CommitId | undefined;
  #hasMerged = false;
  readonly #bench: Workbench;
  readonly #checkpointer: Checkpointer;

  constructor(bench: Workbench, checkpointer: Checkpointer) {
    this.#bench = bench;
    this.#checkpointer = checkpointer;
  }

  /** Returns what this PC has found about the published work. If it has not made that verdict, returns its last one. */
  findOwnVerdict(published: Verdict): Verdict | null {
    return this.#ownVerdicts.includes(published) ? published : (this.#ownVerdicts.at(-1) ?? null);
  }

  async check(progress: Progress, change: Change, saveFirst: SaveFirst): ReturnType<AttemptPorts['check']> {
    const bench = this.#bench;
    const { task, workspace, reportProgress } = bench.context;
    const { signal } = bench;
    const { checkHistory } = progress;
    const isRetest = progress.stage === 'unjudged';
    const earlier = isRetest ? undefined : progress.work?.check;
    const project = await bench.getProject();
    if (project.checkout.pipeline.jobs.length > 0) await saveFirst();
    const snapshot = await this.#excludeWorkflows(progress, change);

    // Chasing a busy branch could starve the task, so one attempt's repairs keep the tip of its first checks.
    const base = await workspace.target.advanceBaseline(await bench.fetch(), signal, this.#baseCommit);
    this.#baseCommit = base.commit;
    const merge = await workspace.target.mergeWithBaseline(snapshot, signal);
    if (merge.type === 'conflict') {
      const mergedFiles = isRetest ? null : await this.#mergeRoutinely(snapshot, merge.paths);
      if (mergedFiles !== null) return { mergedFiles };
      const verdict = createConflictVerdict(base, merge.paths);
      this.#log(verdict);
      return {
        check: { verdict, base, merge: merge.type, conflicts: merge.paths, content: null, isFutileMerge: false },
        checkHistory,
      };
    }

    const merged = await readChange(project, { ...snapshot, commit: merge.commit }, signal);
    const isAlreadyOnBase = base.commit !== workspace.atStart.point.remoteBase && merged.changedPaths.length === 0;
    if (isAlreadyOnBase && existingBranchOf(task.body) === null && !isRetest) return { check: null, checkHistory };
    if (merge.type === 'clean' || isRetest)
      reportProgress(`checking the merge with ${base.branch} at ${base.commit.slice(0, 10)}`);
    // The same files get no second chance to pass.
    if (earlier?.content === merged.contentHash) {
      this.#log(earlier.verdict);
      return { check: { ...earlier, merge: merge.type }, checkHistory };
    }

    if (merged.hasChecks) await saveFirst().then(() => bench.forgetFetch());
    const result = await checkChange(project, merged, checkHistory, bench.createDeadline());
    signal.throwIfAborted();
    const verdict = { ...result.verdict, base };
    this.#ownVerdicts.push(verdict);
    this.#log(verdict);
    const isFutileMerge = verdict.type === 'failed' && (await this.#onlyMergesBase(change));
    return {
      check: { verdict, base, merge: merge.type, conflicts: [], content: merged.contentHash, isFutileMerge },
      checkHistory: result.history,
    };
  }

  /** Commits the merge with the base branch, if its conflicts need no judgement. Returns null if they need the agent. */
  async #mergeRoutinely(snapshot: Snapshot, conflicts: readonly string[]): Promise<Files | null> {
    const bench = this.#bench;
    const { workspace, reportProgress } = bench.context;
    const resolved = this.#hasMerged
      ? null
      : await workspace.target.resolveRoutinely(snapshot, conflicts, bench.signal);
    if (resolved === null) return null;
    this.#hasMerged = true;
    // A later setup would take the merged files for its own changes, and leave them out of the commit.
    await bench.getAgentSetup();
    if (!(await mergeBaseIntoFiles(await bench.getProject(), snapshot, bench.createDeadline(), resolved))) return null;
    reportProgress(routineMergeText);
    return toFiles(await workspace.commits.takeSnapshot(bench.signal));
  }

  #log(verdict: Verdict): void {
    const { task, reportProgress } = this.#bench.context;
    for (const line of listLogLines(verdict, task.body.repository)) reportProgress(line);
  }

  /** Returns the commit as it will be published, which is what the checks must see. */
  async #excludeWorkflows(progress: Progress, change: Change): Promise<Snapshot> {
    const { task, workspace, reportProgress, onEvent } = this.#bench.context;
    const { signal } = this.#bench;
    const whole = workspace.commits.find(change);
    const { snapshot, excludedChanges } = await workspace.commits.removeWorkflowChanges(whole, signal);
    if (excludedChanges === null) return whole;
    reportProgress(
      `changes to workflows are not published without --allow-workflows: ${excludedChanges.files.join(', ')}`,
    );
    for (const line of excludedChanges.patch.split('\n')) onEvent({ type: 'output', line });
    if (snapshot !== null) return snapshot;
    // The agent changed only workflows. A retry with `--allow-workflows` can publish them.
    await this.#checkpointer.save({ progress, change, finished: true, awaits: 'checks' });
    throw createWorkflowsOnlyError(task.id);
  }

  /** The repair of somebody else's pull request starts from a merge. Returns whether the agent has added nothing. */
  async #onlyMergesBase(change: Change): Promise<boolean> {
    const { task, workspace } = this.#bench.context;
    const target = existingBranchOf(task.body);
    if (!target?.isAdopted || target.followUp?.why !== 'checks') return false;
    // A merge commit contains only the merge (B3 in docs/internals/glossary.md).
    const parents = (
      await readCommitField(change.commit, '%P', { gitDir: workspace.commits.find(change).gitDir })
    ).split(' ');
    return parents.length === 2 && parents[0] === workspace.atStart.point.remoteBase;
  }
}

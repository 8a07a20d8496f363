import { mkdtemp, rename } from 'node:fs/promises';
import { join } from 'node:path';
import { removeFolder } from '../../base/files/remove.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import { type LaterChanges, readLaterChanges } from '../commit/later-changes.ts';
import { type MergeContext, rebaseWork } from '../commit/merge.ts';
import {
  copyCommit,
  recreateCommit,
  type SnapshotCommit,
  takeSnapshot,
  type WorkSnapshot,
} from '../commit/snapshot.ts';
import type { CommittedWork } from '../commit/work.ts';
import { excludeWorkflowChanges, type PublishableCommit } from '../commit/workflows.ts';
import { WorkspaceError } from '../errors.ts';
import { attemptPaths, withTempDir } from '../folders.ts';
import { hasCommit } from '../git-queries.ts';
import { type Base, findForcePushedTip } from '../mirror.ts';
import { createOutdatedHandoverError } from './start-point.ts';
import type { WorkingTree } from './working-tree.ts';
import type { CommitProvenance, FetchResult, WorkspaceContext } from './workspace-context.ts';

/** Commits the agent's work to the bare repository in `publishDir`, and rewrites those commits until they can be pushed. */
export class WorkCommits {
  readonly #context: WorkspaceContext;
  readonly #tree: WorkingTree;
  readonly #publishDir: string;
  /** The base commit, and any remote commits that were merged into the work. */
  #parents: readonly CommitId[];
  /** The name of the base branch if its history was rewritten while the agent worked. Null otherwise. */
  #rewrittenBranch: string | null = null;
  /** Paths that were kept out of the commits because they look like the agent's scratch files. */
  #excludedLeftovers: readonly string[] = [];
  #notices: readonly string[] = [];
  /** The latest commit that is known to change no CI workflow. */
  #workflowFreeCommit: CommitId | null = null;
  /** The snapshot that `publishDir` holds. */
  #current: CommitId | null = null;
  /** The repository of each snapshot of this attempt. An earlier snapshot is published if its repair fails. */
  readonly #gitDirs = new Map<CommitId, string>();

  constructor(context: WorkspaceContext, tree: WorkingTree) {
    this.#context = context;
    this.#tree = tree;
    this.#publishDir = attemptPaths(context.root).publishDir;
    this.#parents = [context.point.base];
  }

  get excludedLeftovers(): readonly string[] {
    return this.#excludedLeftovers;
  }

  /** Whether the work has this commit as its base, or has merged it. */
  buildsOn(commit: CommitId): boolean {
    return this.#parents.includes(commit);
  }

  /** Commits the agent's work to `publishDir`. Leaves `publishDir` unchanged if there is nothing to commit. */
  async takeSnapshot(signal: AbortSignal): Promise<WorkSnapshot> {
    const isMirrorCurrent = await this.#tree.syncMirror(signal);
    return withTempDir(this.#context.root, 'snapshot-', async (scratch) => {
      const request = this.#tree.snapshotRequest(scratch, signal);
      const snapshot = await takeSnapshot(request, isMirrorCurrent);
      if (snapshot.type !== 'commit') return snapshot;
      await this.#replacePublishDir(request.publishDir, snapshot.commit);
      this.#gitDirs.set(snapshot.commit, this.#publishDir);
      this.#parents = snapshot.parents;
      this.#workflowFreeCommit = snapshot.changesWorkflows ? null : snapshot.commit;
      this.#excludedLeftovers = snapshot.excludedPaths;
      for (const notice of snapshot.notices) if (!this.#notices.includes(notice)) this.#context.onNotice?.(notice);
      this.#notices = snapshot.notices;
      return snapshot;
    });
  }

  /** Makes sure that `publishDir` holds a snapshot, which may be an earlier one, or one from the restored checkpoint. */
  async select(
    work: CommittedWork & { readonly excludedPaths: readonly string[] },
    signal: AbortSignal,
  ): Promise<SnapshotCommit> {
    if (work.commit !== this.#current) {
      await withTempDir(this.#context.root, 'snapshot-', async (scratch) => {
        const request = this.#tree.snapshotRequest(scratch, signal);
        await copyCommit(request, work, this.gitDirOf(work.commit));
        await this.#replacePublishDir(request.publishDir, work.commit);
      });
    }
    this.#parents = work.parents;
    this.#excludedLeftovers = work.excludedPaths;
    return work.commit as SnapshotCommit;
  }

  readChangesSince(snapshot: CommitId, signal: AbortSignal): Promise<LaterChanges> {
    return withTempDir(this.#context.root, 'snapshot-', (scratch) =>
      readLaterChanges(this.#tree.snapshotRequest(scratch, signal), snapshot, this.gitDirOf(snapshot)),
    );
  }

  isOfThisAttempt(commit: CommitId): boolean {
    return this.#gitDirs.has(commit);
  }

  async has(commit: CommitId, signal: AbortSignal): Promise<boolean> {
    return this.isOfThisAttempt(commit) || hasCommit(commit, { gitDir: this.gitDirOf(commit), signal });
  }

  gitDirOf(commit: CommitId): string {
    return this.#gitDirs.get(commit) ?? attemptPaths(this.#context.root).savedWorkDir;
  }

  /** Never reuses `publishDir`: the agent could have planted a repository there whose config runs a command. */
  async #replacePublishDir(gitDir: string, commit: CommitId): Promise<void> {
    if (this.#current !== null && this.gitDirOf(this.#current) === this.#publishDir) {
      const earlierDir = await mkdtemp(join(this.#context.root, 'earlier-'));
      // Without a sandbox, the agent can have removed the folder. That must not cost its new work.
      await rename(this.#publishDir, earlierDir).catch(() => {});
      this.#gitDirs.set(this.#current, earlierDir);
    }
    await removeFolder(this.#publishDir);
    await rename(gitDir, this.#publishDir);
    this.#current = commit;
  }

  /**
   * Moves the work onto the new history of the branch that it aims at, if that branch was force-pushed. Publishing the
   * work as it is would bring back the removed commits. Then calls `removeWorkflowChanges`.
   *
   * @throws WorkspaceError `base-rewritten` or `handover-outdated`.
   */
  async prepareToPublish(commit: SnapshotCommit, _: FetchResult, signal: AbortSignal): Promise<PublishableCommit> {
    let moved = commit;
    for (const target of [this.#context.point.target, this.#tree.mergedTarget])
      if (target !== null) moved = await this.#followForcePush(moved, target, signal);
    return this.removeWorkflowChanges(moved, signal);
  }

  async #followForcePush(commit: SnapshotCommit, target: Base, signal: AbortSignal): Promise<SnapshotCommit> {
    const { task, point, mirror } = this.#context;
    const { branch, commit: oldTip } = target;
    const newTip = await findForcePushedTip(oldTip, branch, mirror, signal);
    if (newTip === null) return commit;
    if (point.base !== point.remoteBase) throw createOutdatedHandoverError(task, branch);
    const movedWork = await this.withMergeContext(signal, (context) =>
      rebaseWork(context, this.toCommittedWork(commit), oldTip, newTip),
    );
    if (movedWork === null) {
      const message = `\`${branch}\` was rewritten meanwhile, and the work conflicts with it: the next attempt resolves that`;
      throw new WorkspaceError('base-rewritten', message);
    }
    this.#parents = movedWork.parents;
    if (oldTip === point.base) {
      this.#tree.base = { branch, commit: newTip };
      this.#tree.remoteBase = newTip;
    }
    this.#rewrittenBranch = branch;
    return movedWork.commit as SnapshotCommit;
  }

  /** Returns the commit without its CI workflow changes, unless the task allows them. */
  async removeWorkflowChanges(commit: SnapshotCommit, signal: AbortSignal): Promise<PublishableCommit> {
    if (this.#context.task.body.allowWorkflows || commit === this.#workflowFreeCommit)
      return { commit, excludedChanges: null };
    const result = await withTempDir(this.#context.root, 'workflows-', (scratch) =>
      excludeWorkflowChanges(
        { ...this.#tree.snapshotRequest(scratch, signal), publishDir: this.#publishDir },
        this.toCommittedWork(commit),
        this.#context.task.body.writesChecks,
      ),
    );
    if (result.excludedChanges === null) this.#workflowFreeCommit = result.commit;
    return result;
  }

  /**
   * Recreates the commit with trailers for the test and review results. Uses a fresh `publishDir`, because the tests or
   * the reviewer may have tampered with the old one.
   */
  async recreateCommit(
    commit: SnapshotCommit,
    testsPassed: boolean | null,
    signal: AbortSignal,
  ): Promise<SnapshotCommit> {
    return withTempDir(this.#context.root, 'retake-', async (scratch) => {
      const request = { ...this.#tree.snapshotRequest(scratch, signal), verified: testsPassed };
      const recreated = await recreateCommit(request, this.toCommittedWork(commit), this.#publishDir);
      await this.#replacePublishDir(request.publishDir, recreated);
      this.#gitDirs.set(recreated, this.#publishDir);
      return recreated;
    });
  }

  /** Describes how the work was produced. */
  describeCommit(commit: CommitId): CommitProvenance {
    const { commitConventions, title } = this.#context;
    const rewrittenBranch = this.#rewrittenBranch;
    const excludedLeftovers = this.#excludedLeftovers;
    return {
      ...this.toCommittedWork(commit),
      remoteBase: this.#tree.remoteBase,
      commitConventions,
      title,
      rewrittenBranch,
      excludedLeftovers,
    };
  }

  toCommittedWork(commit: CommitId): CommittedWork {
    return { commit, parents: this.#parents };
  }

  /** Runs `action` with what it needs to merge commits in `publishDir`. */
  withMergeContext<T>(signal: AbortSignal, action: (context: MergeContext) => Promise<T>): Promise<T> {
    const { identity } = this.#context;
    return withTempDir(this.#context.root, 'merge-', (scratch) =>
      action({ publishDir: this.#publishDir, scratch, identity, signal }),
    );
  }
}

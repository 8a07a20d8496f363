import { randomUUID } from 'node:crypto';
import { rename } from 'node:fs/promises';
import { join } from 'node:path';
import type { CommitId } from '../../protocol/values/ids.ts';
import type { CommitChecks } from '../commit/commit.ts';
import { initPublishRepository } from '../commit/import.ts';
import { type LaterChanges, readLaterChanges } from '../commit/later-changes.ts';
import { type MergeContext, rebaseWork } from '../commit/merge.ts';
import { recreateCommit, takeSnapshot, type WorkSnapshot } from '../commit/snapshot.ts';
import type { SealedSnapshot, Snapshot } from '../commit/work.ts';
import { excludeWorkflowChanges } from '../commit/workflows.ts';
import { WorkspaceError } from '../errors.ts';
import { attemptPaths, withTempDir } from '../folders.ts';
import { hasCommit } from '../git-queries.ts';
import type { Base } from '../remote/branches.ts';
import { findForcePushedTip } from '../remote/mirror.ts';
import { createOutdatedHandoverError } from './start-point.ts';
import type { WorkingTree } from './working-tree.ts';
import type { FetchResult, WorkspaceContext } from './workspace-context.ts';

/** Runs `action` with what it needs to merge commits in a snapshot's repository. */
export const withMergeContext = <T>(
  { root, identity }: WorkspaceContext,
  publishDir: string,
  signal: AbortSignal,
  action: (context: MergeContext) => Promise<T>,
): Promise<T> => withTempDir(root, 'merge-', (scratch) => action({ publishDir, scratch, identity, signal }));

/** See `TargetBranch.listOwnTips`. */
type ListOwnTips = (signal: AbortSignal) => Promise<readonly CommitId[]>;

/** Makes snapshots of the agent's work: `takeSnapshot`, then `seal`, then `prepareToPublish`. Each returns a new value. */
export class WorkCommits {
  readonly #context: WorkspaceContext;
  readonly #tree: WorkingTree;
  readonly #listOwnTips: ListOwnTips;
  /** An earlier snapshot is published if its repair fails. */
  readonly #snapshots = new Map<CommitId, Snapshot>();
  readonly #requestedFolders: string[] = [];
  #latest: Extract<WorkSnapshot, { type: 'commit' }> | null = null;
  #sealed: SealedSnapshot | null = null;

  constructor(context: WorkspaceContext, tree: WorkingTree, listOwnTips: ListOwnTips) {
    this.#listOwnTips = listOwnTips;
    this.#context = context;
    this.#tree = tree;
  }

  async takeSnapshot(signal: AbortSignal): Promise<WorkSnapshot> {
    const isMirrorCurrent = await this.#tree.syncMirror(signal);
    return withTempDir(this.#context.root, 'snapshot-', async (scratch) => {
      const request = { ...this.#tree.snapshotRequest(scratch, signal), requestedFolders: this.#requestedFolders };
      const taken = await takeSnapshot(request, isMirrorCurrent);
      if (taken.type === 'complaint' && taken.complaint.code === 'nested-repositories')
        this.#requestedFolders.push(...taken.complaint.folders);
      if (taken.type === 'complaint') return taken;
      for (const notice of taken.notices ?? [])
        if (!this.#latest?.notices.includes(notice)) this.#context.onNotice?.(notice);
      if (taken.type === 'unchanged') return taken;
      const snapshot = await this.#keep(taken);
      this.#latest = snapshot;
      return snapshot;
    });
  }

  /** Moves a snapshot out of its temporary folder. */
  async #keep<T extends Snapshot>(snapshot: T): Promise<T> {
    const kept = { ...snapshot, gitDir: this.#createPath() };
    await rename(snapshot.gitDir, kept.gitDir);
    this.#snapshots.set(kept.commit, kept);
    return kept;
  }

  /** At a path that the agent can guess, it could have planted a repository whose config runs a command. */
  #createPath(): string {
    return join(this.#context.root, `snapshot-${randomUUID()}.git`);
  }

  /** Returns the snapshot of a commit that this attempt has made, or that has come with the restored checkpoint. */
  find(work: Pick<Snapshot, 'commit'> & Partial<Pick<Snapshot, 'parents' | 'excludedPaths'>>): Snapshot {
    const { root, point } = this.#context;
    const { commit, parents = [point.base], excludedPaths } = work;
    const place = { gitDir: attemptPaths(root).savedWorkDir, remoteBase: point.remoteBase };
    const found = this.#snapshots.get(commit) ?? { ...place, commit, parents, mayChangeWorkflows: true };
    // A resumed attempt has committed a clone that lacks the excluded files. Only its progress knows them.
    return { excludedPaths: [], ...found, ...(excludedPaths && { excludedPaths }) };
  }

  async has(commit: CommitId, signal: AbortSignal): Promise<boolean> {
    return this.#snapshots.has(commit) || hasCommit(commit, { gitDir: this.find({ commit }).gitDir, signal });
  }

  /** Returns a commit of the remote as a snapshot, so that it can be merged on trial. */
  async fromRemote(commit: CommitId): Promise<Snapshot> {
    const gitDir = this.#createPath();
    await initPublishRepository({ base: commit, mirrorDir: this.#context.mirror.dir, publishDir: gitDir });
    return { commit, parents: [commit], gitDir, remoteBase: commit, excludedPaths: [], mayChangeWorkflows: true };
  }

  readChangesSince({ commit, gitDir }: Snapshot, signal: AbortSignal): Promise<LaterChanges> {
    return withTempDir(this.#context.root, 'snapshot-', (scratch) =>
      readLaterChanges(this.#tree.snapshotRequest(scratch, signal), commit, gitDir),
    );
  }

  /**
   * Recreates a snapshot in a fresh repository, with trailers for the test and review results. The latest snapshot stays as
   * it is if no check and no reviewer has run.
   */
  async seal(
    snapshot: Snapshot,
    { verified, review, hasRun }: CommitChecks & { readonly hasRun: boolean },
    signal: AbortSignal,
  ): Promise<SealedSnapshot> {
    const recreate = async (scratch: string): Promise<Snapshot> => {
      const request = { ...this.#tree.snapshotRequest(scratch, signal), verified, review };
      const commit = await recreateCommit(request, snapshot);
      return this.#keep({ ...snapshot, commit, gitDir: request.publishDir, mayChangeWorkflows: true });
    };
    const isUntouched = snapshot.gitDir === this.#latest?.gitDir && snapshot.commit === this.#latest.commit && !hasRun;
    const sealed = isUntouched ? snapshot : await withTempDir(this.#context.root, 'retake-', recreate);
    this.#sealed = sealed as SealedSnapshot;
    return this.#sealed;
  }

  findSealed(commit: CommitId): SealedSnapshot {
    if (this.#sealed?.commit !== commit) throw new Error(`bug: ${commit} is not sealed`);
    return this.#sealed;
  }

  /**
   * Moves the work onto the new history of the branch that it aims at, if that branch was force-pushed. Publishing the
   * work as it is would bring back the removed commits. Then calls `removeWorkflowChanges`.
   *
   * @throws WorkspaceError `base-rewritten` or `handover-outdated`.
   */
  async prepareToPublish(snapshot: SealedSnapshot, _: FetchResult, signal: AbortSignal) {
    let moved = snapshot;
    for (const target of [this.#context.point.target, this.#tree.mergedTarget])
      if (target !== null) moved = await this.#followForcePush(moved, target, signal);
    return this.removeWorkflowChanges(moved, signal);
  }

  async #followForcePush(snapshot: SealedSnapshot, target: Base, signal: AbortSignal): Promise<SealedSnapshot> {
    const { task, point, mirror } = this.#context;
    const { branch, commit: oldTip } = target;
    const newTip = await findForcePushedTip(oldTip, branch, mirror, signal);
    if (newTip === null) return snapshot;
    if (point.base !== point.remoteBase) throw createOutdatedHandoverError(task, branch);
    const movedWork = await withMergeContext(this.#context, snapshot.gitDir, signal, (context) =>
      rebaseWork(context, snapshot, oldTip, newTip),
    );
    if (movedWork === null) {
      const message = `\`${branch}\` was rewritten meanwhile, and the work conflicts with it: the next attempt resolves that`;
      throw new WorkspaceError('base-rewritten', message);
    }
    const remoteBase = oldTip === point.base ? newTip : snapshot.remoteBase;
    return { ...snapshot, ...movedWork, remoteBase, mayChangeWorkflows: true, rewrittenBranch: branch };
  }

  /** Returns the snapshot without its CI workflow changes, unless the task allows them. It is null if nothing is left. */
  async removeWorkflowChanges<T extends Snapshot>(snapshot: T, signal: AbortSignal) {
    const { root, task } = this.#context;
    if (task.body.allowWorkflows || !snapshot.mayChangeWorkflows) return { snapshot, excludedChanges: null };
    const { gitDir: publishDir, remoteBase } = snapshot;
    const { commit, excludedChanges } = await withTempDir(root, 'workflows-', (scratch) => {
      const request = { ...this.#tree.snapshotRequest(scratch, signal), publishDir, remoteBase };
      const exemptions = {
        listOwnTips: () => this.#listOwnTips(signal),
        writesChecks: task.body.writesChecks === true,
      };
      return excludeWorkflowChanges(request, snapshot, exemptions);
    });
    return { snapshot: commit && { ...snapshot, commit }, excludedChanges };
  }
}

import { chmod, mkdtemp, rename } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import type { CommitId } from '../../protocol/values/ids.ts';
import type { AttemptPaths } from '../../sandbox/sandbox.ts';
import { cloneFolderName, cloneGitOptions } from '../clone.ts';
import { cloneNotes } from '../clone-notes.ts';
import type { LentFile } from '../commit/checks/leaks.ts';
import { findUnpublishedFiles, listUntrackedFiles } from '../commit/checks/unpublished.ts';
import { hasFetched, readHead } from '../commit/clone-refs.ts';
import type { ReviewTrailer } from '../commit/commit.ts';
import { findForcePushedTip, moveToNewHistory } from '../commit/rewritten.ts';
import { changesSince, readWork, recreateCommit, takeSnapshot, type WorkSnapshot } from '../commit/snapshot.ts';
import { noArtifacts } from '../commit/staging/artifacts.ts';
import { type IndexFile, listIndexFiles } from '../commit/staging/index-files.ts';
import type { CommittedWork, SnapshotRequest } from '../commit/work.ts';
import { excludeWorkflowChanges, type PublishableCommit } from '../commit/workflows.ts';
import { attemptPaths, makeReadable, removeFolder, sizeOnDisk, withFilesMovedAside } from '../folders.ts';
import { type Base, hasBranch, type MirrorHandle } from '../mirror.ts';
import { writeArtifacts, writeAttemptRecord } from './attempt-record.ts';
import { type Baseline, findBaseline, type PristineClone, withPristineClone } from './baseline.ts';
import { createDisposableClone, type DisposableClone } from './disposable-clone.ts';
import { packProgress } from './pack-progress.ts';
import { removeIfEmpty } from './running-folder.ts';
import { hasUnsavedWork } from './unsaved.ts';
import {
  type CommitOrigin,
  commitMetadataOf,
  type PackedWork,
  type RestoredWork,
  type SaveOptions,
  type WorkspaceContext,
} from './workspace-context.ts';

/**
 * The folder of one attempt. Contains the agent's clone, the executor's files and, after the agent has exited, the bare
 * repository from which the work is pushed.
 */
export class Workspace {
  /** The branch and commit that the work builds on. Changes if someone rewrites the branch: see `prepareToPublish`. */
  base: Base;
  readonly start: CommitId;
  /** The root of the agent's clone. `cwd` may be a subfolder. */
  readonly clone: string;
  readonly cwd: string;
  readonly folder: string;
  readonly sessionDir: string;
  readonly publishDir: string;
  readonly isContinued: boolean;
  /**
   * The files that changed on the branch since the agent last worked on this pull request. Null unless the agent
   * resumes that earlier session.
   */
  readonly changedSince: readonly string[] | null;
  readonly saved: RestoredWork | null;
  /** The review trailer to add to later commits and checkpoints. */
  reviewTrailer: ReviewTrailer | null;
  readonly #context: WorkspaceContext;
  #artifacts = noArtifacts;
  #lentFiles: readonly LentFile[] = [];
  /** Untracked files that existed before the agent started. */
  #preexistingFiles: ReadonlySet<string> = new Set();
  /** The remote commits that the commit in `publishDir` builds on. See `CommittedWork`. */
  #parents: readonly CommitId[];
  /** The base branch, if its history was rewritten while the agent worked. */
  #rewrittenBranch: string | null = null;
  /** Leftover files that snapshots excluded. See `leftovers.ts`. */
  #excludedLeftovers: readonly string[] = [];
  #savedTree: string | null;
  #baseline: Baseline | null = null;
  /** The latest commit that is known to change no CI workflow. */
  #workflowFreeCommit: CommitId | null = null;

  constructor(context: WorkspaceContext) {
    const { clone, folder, sessionDir, publishDir } = attemptPaths(context.root);
    this.#context = context;
    this.base = context.base;
    this.start = context.start;
    this.clone = clone;
    this.cwd = context.cwd;
    this.folder = folder;
    this.sessionDir = sessionDir;
    this.publishDir = publishDir;
    this.isContinued = context.isContinued;
    this.changedSince = context.changedSince;
    this.saved = context.saved;
    this.reviewTrailer = context.saved?.review ?? null;
    this.#savedTree = context.saved?.tree ?? null;
    this.#parents = [context.base.commit];
  }

  /** Returns the clone's HEAD commit, or null if it cannot be read. */
  async head(): Promise<CommitId | null> {
    return (await readHead(this.clone)).commit;
  }

  /** The folders that the sandbox must expose to the agent. */
  get places(): AttemptPaths {
    const mirrors = [this.#context.mirror, ...this.#context.submodules.mirrors];
    return {
      clone: this.clone,
      name: cloneFolderName(this.#context.task.body.repository),
      writable: [this.folder, this.sessionDir],
      readable: mirrors.map(({ dir }) => dir),
      stateDir: join(this.#context.root, 'sandbox'),
    };
  }

  /** Hints for the agent about submodules and Git LFS in this clone. */
  get notes(): readonly string[] {
    return cloneNotes(this.#context.submodules, this.#context.usesLfs);
  }

  get mirror(): MirrorHandle {
    return this.#context.mirror;
  }

  /**
   * Makes the clone and the session readable for the peer. Call this after a command has run in the clone and all its
   * processes have exited.
   */
  async makeReadable(): Promise<void> {
    // Ignore errors: if the agent removed the folder, the next read reports it.
    await chmod(this.#context.root, 0o700).catch(() => {});
    await makeReadable(this.clone, this.sessionDir);
  }

  /** Returns the workspace's disk usage in bytes. */
  size(): Promise<number> {
    return sizeOnDisk([this.#context.root]);
  }

  /**
   * Commits the agent's work to `publishDir`, with `verified` as a trailer. Leaves `publishDir` unchanged if there is
   * nothing to commit. Call this only when no agent process is running.
   */
  async snapshot(signal: AbortSignal, verified: boolean | null = null): Promise<WorkSnapshot> {
    // The agent may have fetched and merged commits that are newer than the mirror. Refresh the mirror to tell these
    // commits from the agent's own.
    const isMirrorCurrent = !(await hasFetched(this.clone)) || (await this.#context.refresh(signal));
    return this.#withTempDir('snapshot-', async (scratch) => {
      const request = { ...this.#snapshotRequest(scratch, signal), verified };
      const snapshot = await takeSnapshot(request, isMirrorCurrent);
      if (snapshot.type !== 'commit') return snapshot;
      // Replace the folder: the agent knew this path, and could have planted a repository whose config runs a command.
      await removeFolder(this.publishDir);
      await rename(request.publishDir, this.publishDir);
      this.#parents = snapshot.parents;
      this.#workflowFreeCommit = snapshot.changesWorkflows ? null : snapshot.commit;
      this.#excludedLeftovers = [...new Set([...this.#excludedLeftovers, ...snapshot.leftOut])];
      return snapshot;
    });
  }

  /** Refreshes the mirror. Returns false if the fetch failed. Never throws. */
  fetch(signal: AbortSignal): Promise<boolean> {
    return this.#context.refresh(signal);
  }

  /** Whether the branch was missing at the last fetch. */
  async isBranchMissing(branch: string, signal: AbortSignal): Promise<boolean> {
    return !(await hasBranch(this.#context.mirror, branch, signal));
  }

  /**
   * Like `toPublishable`, but first moves the work onto the base branch's new history if that branch was rewritten.
   * Call this after a successful `fetch`, just before publishing.
   *
   * @throws WorkspaceError `base-rewritten`.
   */
  async prepareToPublish(commit: CommitId, signal: AbortSignal): Promise<PublishableCommit> {
    return this.toPublishable(await this.#moveToCurrentBase(commit, signal), signal);
  }

  async #moveToCurrentBase(commit: CommitId, signal: AbortSignal): Promise<CommitId> {
    const { task, merged, mirror } = this.#context;
    // For a pull request, check only the branch that was merged in. The push itself detects a rewrite of the pull
    // request's own branch.
    const isPull = task.body.source.type === 'pull';
    const [branch, from] = isPull ? [task.body.base, merged] : [this.base.branch, this.base.commit];
    const to = branch === null || from === null ? null : await findForcePushedTip(from, branch, mirror, signal);
    if (branch === null || from === null || to === null) return commit;
    const moved = await this.#withTempDir('moved-', (scratch) => {
      const request = { ...this.#snapshotRequest(scratch, signal), publishDir: this.publishDir };
      return moveToNewHistory(request, this.#toCommittedWork(commit), { branch, from, to });
    });
    this.#parents = moved.parents;
    if (!isPull) this.base = { branch, commit: to };
    this.#rewrittenBranch = branch;
    return moved.commit;
  }

  /**
   * Returns the part of a commit that may be published. Excluded workflow changes are also reverted in the clone, so
   * that the tests run on what is published.
   */
  async toPublishable(commit: CommitId, signal: AbortSignal): Promise<PublishableCommit> {
    if (this.#context.task.body.allowWorkflows || commit === this.#workflowFreeCommit) return { commit, leftOut: null };
    const result = await this.#withTempDir('workflows-', (scratch) =>
      excludeWorkflowChanges(
        { ...this.#snapshotRequest(scratch, signal), publishDir: this.publishDir },
        this.#toCommittedWork(commit),
      ),
    );
    if (result.leftOut === null) this.#workflowFreeCommit = result.commit;
    return result;
  }

  /**
   * Returns the files in the clone that the commit seems to need but does not contain. `commit` is the agent's work, or
   * the base if the agent changed nothing.
   */
  async findUnpublishedFiles(commit: CommitId, signal: AbortSignal): Promise<readonly string[]> {
    const { clone, base } = this;
    const gitDir = commit === base.commit ? this.#context.mirror.dir : this.publishDir;
    return this.#withTempDir('unpublished-', (scratch) =>
      findUnpublishedFiles({
        clone,
        gitDir,
        scratch,
        base: base.commit,
        commit,
        prepared: this.#preexistingFiles,
        signal,
      }),
    );
  }

  /** Runs `action` with these files temporarily moved out of the clone. */
  async withoutFiles<T>(paths: readonly string[], action: () => Promise<T>): Promise<T> {
    return this.#withTempDir('aside-', (folder) => withFilesMovedAside(this.clone, paths, folder, action));
  }

  /**
   * Runs a setup step, such as installing dependencies, before the agent starts. Files that the step changes are not
   * published, unless the agent changes them later. `action` must terminate all its processes.
   */
  async prepare<T>(action: () => Promise<T>, signal: AbortSignal): Promise<T> {
    return this.#withTempDir('before-', async (folder) => {
      const request = this.#snapshotRequest(folder, signal);
      const { tree } = await readWork(request);
      const result = await action();
      await this.makeReadable();
      await this.#markArtifacts(tree, request.publishDir, signal);
      return result;
    });
  }

  /**
   * Marks every change in the clone since the snapshot `commit` as a test artifact. Later snapshots exclude these
   * changes.
   */
  markArtifactsSince(commit: CommitId, signal: AbortSignal): Promise<void> {
    return this.#markArtifacts(commit, this.publishDir, signal);
  }

  /** `sourceGitDir` is the repository that contains `since`, a commit or tree. */
  async #markArtifacts(since: string, sourceGitDir: string, signal: AbortSignal): Promise<void> {
    this.#artifacts = await this.#withTempDir('new-', (scratch) =>
      changesSince(
        this.#snapshotRequest(scratch, signal),
        since,
        sourceGitDir,
        attemptPaths(this.#context.root).before,
      ),
    );
  }

  /**
   * Recreates the commit with the test and review results. Uses a new `publishDir`, because tests and the reviewer
   * could write to the old one.
   */
  async recreateCommit(commit: CommitId, verified: boolean | null, signal: AbortSignal): Promise<CommitId> {
    return this.#withTempDir('retake-', async (scratch) => {
      const oldGitDir = join(scratch, 'from.git');
      await rename(this.publishDir, oldGitDir);
      const request = { ...this.#snapshotRequest(scratch, signal), publishDir: this.publishDir, verified };
      return recreateCommit(request, this.#toCommittedWork(commit), oldGitDir);
    });
  }

  /**
   * Packs the work and the session into a bundle. The work is either a commit from `snapshot` or the clone's current
   * state, while the agent may still be running. Returns null if there is nothing to save.
   */
  async pack(options: SaveOptions, signal: AbortSignal): Promise<PackedWork | null> {
    const folder = await mkdtemp(join(this.#context.root, 'checkpoint-'));
    const request = this.#snapshotRequest(join(folder, 'scratch'), signal);
    const committed = options.commit && { ...this.#toCommittedWork(options.commit), gitDir: this.publishDir };
    return packProgress({ folder, request, committed, sessionDir: this.sessionDir }, options);
  }

  /** Returns the metadata of a commit from `snapshot`. */
  originOf(commit: CommitId): CommitOrigin {
    const { custom, title } = this.#context;
    const movedFrom = this.#rewrittenBranch;
    const leftBehind = this.#excludedLeftovers;
    return { ...this.#toCommittedWork(commit), base: this.base.commit, custom, title, movedFrom, leftBehind };
  }

  /** Returns the tracked files that the agent starts with. Call this before anything has run in the clone. */
  async listInitialFiles(signal: AbortSignal): Promise<readonly IndexFile[]> {
    const startsAtBase = !this.isContinued && this.#context.merged === null;
    return startsAtBase ? this.#context.files : listIndexFiles(cloneGitOptions(this.clone, signal));
  }

  async baseline(signal: AbortSignal): Promise<Baseline> {
    this.#baseline ??= await findBaseline(this.#context, signal);
    return this.#baseline;
  }

  /** Runs `action` with a new clone of the baseline. */
  async withBaseline<T>(action: (clone: PristineClone) => Promise<T>, signal: AbortSignal): Promise<T> {
    const { mirror, mirrors, remote } = this.#context;
    const request = {
      ...(await this.baseline(signal)),
      name: this.places.name,
      mirrorDir: mirror.dir,
      mirrors,
      remote,
      signal,
    };
    return this.#withTempDir('base-', (root) => withPristineClone({ ...request, root }, action));
  }

  /**
   * Runs `action` with a disposable clone of a commit from `snapshot`. Changes in that clone do not affect the work.
   */
  async withDisposableClone<T>(
    commit: CommitId,
    action: (copy: DisposableClone) => Promise<T>,
    signal: AbortSignal,
  ): Promise<T> {
    const mirrorDir = this.#context.mirror.dir;
    const from = this.publishDir;
    return this.#withTempDir('copy-', async (root) =>
      action(await createDisposableClone({ root, name: this.places.name, mirrorDir, from, commit, signal })),
    );
  }

  #toCommittedWork(commit: CommitId): CommittedWork {
    return { commit, parents: this.#parents };
  }

  /** Builds a snapshot request whose `publishDir` is inside `scratch`. Some callers override that path. */
  #snapshotRequest(scratch: string, signal: AbortSignal): SnapshotRequest {
    const { mirror, base, files, start, merged, submodules } = this.#context;
    return {
      ...commitMetadataOf(this.#context),
      clone: this.clone,
      mirrorDir: mirror.dir,
      publishDir: join(scratch, 'repository.git'),
      scratch,
      base: this.base.commit,
      files: this.base === base ? files : undefined,
      start,
      merged,
      submodules: submodules.present,
      review: this.reviewTrailer,
      artifacts: this.#artifacts,
      lent: this.#lentFiles,
      signal,
    };
  }

  /** Runs `action` with a temporary folder whose name the agent cannot guess. */
  async #withTempDir<T>(name: string, action: (scratch: string) => Promise<T>): Promise<T> {
    const scratch = await mkdtemp(join(this.#context.root, name));
    try {
      return await action(scratch);
    } finally {
      await removeFolder(scratch);
    }
  }

  /**
   * Records the clone's state before the agent starts. The `lent` files are never published. Untracked files that exist
   * now are not reported by `findUnpublishedFiles`.
   */
  async recordSetup(lent: readonly LentFile[], signal: AbortSignal): Promise<void> {
    const { clone, base } = this;
    const gitDir = this.#context.mirror.dir;
    this.#lentFiles = lent;
    this.#preexistingFiles = await this.#withTempDir('others-', async (scratch) =>
      listUntrackedFiles({ clone, gitDir, scratch, commit: base.commit, signal }),
    );
    await writeArtifacts(this.#context.root, this.#artifacts);
  }

  /** Records the tree of a checkpoint that was just saved. */
  async recordCheckpoint({ tree }: Pick<PackedWork, 'tree'>): Promise<void> {
    this.#savedTree = tree;
    await this.writeRecord();
  }

  /** Writes the attempt record, so that a later peer process can recover this folder. */
  async writeRecord(): Promise<void> {
    const { root, task, base, start, merged, session, mirror } = this.#context;
    const record = { task: task.id, base: base.commit, start, merged, session };
    await writeAttemptRecord(root, { ...record, mirror: basename(mirror.dir), saved: this.#savedTree });
  }

  /**
   * Removes the folder and returns null. If the folder holds unsaved work and `discardWork` is false, retains the
   * folder instead and returns its new path.
   */
  async close(discardWork: boolean): Promise<string | null> {
    const { root, retain, mirror, submodules } = this.#context;
    try {
      if (!discardWork && (await this.#hasUnsavedWork())) return await retain();
      await removeFolder(root);
      return null;
    } finally {
      for (const { release } of [mirror, ...submodules.mirrors]) release();
      await removeIfEmpty(dirname(root));
    }
  }

  #hasUnsavedWork(): Promise<boolean> {
    const { root, base, mirror, submodules } = this.#context;
    const work = { root, base: base.commit, mirrorDir: mirror.dir, submodules: submodules.present };
    return hasUnsavedWork({ ...work, saved: this.#savedTree, artifacts: this.#artifacts });
  }
}

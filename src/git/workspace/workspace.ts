import { chmod, mkdtemp, rename } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import type { CommitId } from '../../protocol/values/ids.ts';
import type { AttemptPaths } from '../../sandbox/sandbox.ts';
import { cloneFolderName, cloneGitOptions } from '../clone.ts';
import { describeCloneLimitations } from '../clone-notes.ts';
import type { LentFile } from '../commit/checks/leaks.ts';
import { findUnpublishedFiles, listUntrackedFiles } from '../commit/checks/unpublished.ts';
import { hasFetched, readHead } from '../commit/clone-refs.ts';
import type { ReviewTrailer } from '../commit/commit.ts';
import { findForcePushedTip, rebaseAfterForcePush } from '../commit/rewritten.ts';
import { findArtifactsSince, readWork, recreateCommit, takeSnapshot, type WorkSnapshot } from '../commit/snapshot.ts';
import { noArtifacts } from '../commit/staging/artifacts.ts';
import { type GitFileEntry, listIndexFiles } from '../commit/staging/index-files.ts';
import type { CommittedWork, SnapshotRequest } from '../commit/work.ts';
import { excludeWorkflowChanges, type PublishableCommit } from '../commit/workflows.ts';
import { attemptPaths, makeReadableForGit, removeFolder, sizeOnDisk, withFilesMovedAside } from '../folders.ts';
import { type Base, hasBranch, type MirrorHandle } from '../mirror.ts';
import { writeArtifacts, writeAttemptRecord } from './attempt-record.ts';
import { type Baseline, findBaseline, type PristineClone, withPristineClone } from './baseline.ts';
import { bundleWork } from './bundle-work.ts';
import { createDisposableClone, type DisposableClone } from './disposable-clone.ts';
import { hasUnsavedWork } from './unsaved.ts';
import { removeVisibleFolderIfEmpty } from './visible-folder.ts';
import {
  type CommitProvenance,
  commitMetadataOf,
  type PackedWork,
  type RestoredWork,
  type SaveOptions,
  type WorkspaceContext,
} from './workspace-context.ts';

/**
 * The folder of one attempt. Contains the agent's clone and the files of the executor (the program that runs the
 * agent). After the agent has exited, also contains the bare repository from which the work is pushed.
 */
export class Workspace {
  /**
   * The branch and commit that the work builds on. `prepareToPublish` updates the commit if someone force-pushed the
   * branch.
   */
  base: Base;
  /** The commit that the agent starts from: the base, or the saved work of an earlier attempt. */
  readonly startCommit: CommitId;
  /** The root of the agent's clone. `cwd` may be a subfolder. */
  readonly clone: string;
  readonly cwd: string;
  readonly executorDir: string;
  /** The folder with the agent's session (its saved conversation). */
  readonly sessionDir: string;
  /** The bare repository from which the work is pushed. */
  readonly publishDir: string;
  readonly hasEarlierWork: boolean;
  /**
   * The files that changed on the pull request's branch since the agent's previous session. Null unless the agent
   * resumes that session.
   */
  readonly filesChangedSinceSession: readonly string[] | null;
  readonly restoredWork: RestoredWork | null;
  /** The result of the review. Later commits carry it as a git trailer. */
  reviewTrailer: ReviewTrailer | null;
  readonly #context: WorkspaceContext;
  /** Files that setup or tests changed. Commits exclude these files, because they are not the agent's work. */
  #artifacts = noArtifacts;
  /**
   * The user's private files, such as `.env`, that were copied into the clone for the agent to use. Never published.
   */
  #lentFiles: readonly LentFile[] = [];
  /** Untracked files that existed before the agent started. */
  #preexistingFiles: ReadonlySet<string> = new Set();
  /** The base commit, and any remote commits that were merged into the work. */
  #parents: readonly CommitId[];
  /** The name of the base branch if its history was rewritten while the agent worked. Null otherwise. */
  #rewrittenBranch: string | null = null;
  /** Paths that were kept out of the commits because they look like the agent's scratch files. */
  #excludedLeftovers: readonly string[] = [];
  #savedTree: string | null;
  #baseline: Baseline | null = null;
  /** The latest commit that is known to change no CI workflow. */
  #workflowFreeCommit: CommitId | null = null;

  constructor(context: WorkspaceContext) {
    const { clone, executorDir, sessionDir, publishDir } = attemptPaths(context.root);
    this.#context = context;
    this.base = context.base;
    this.startCommit = context.startCommit;
    this.clone = clone;
    this.cwd = context.cwd;
    this.executorDir = executorDir;
    this.sessionDir = sessionDir;
    this.publishDir = publishDir;
    this.hasEarlierWork = context.hasEarlierWork;
    this.filesChangedSinceSession = context.filesChangedSinceSession;
    this.restoredWork = context.restoredWork;
    this.reviewTrailer = context.restoredWork?.review ?? null;
    this.#savedTree = context.restoredWork?.tree ?? null;
    this.#parents = [context.base.commit];
  }

  /** Returns the clone's HEAD commit, or null if it cannot be read. */
  async readHeadCommit(): Promise<CommitId | null> {
    return (await readHead(this.clone)).commit;
  }

  /** The folders that the sandbox must expose to the agent. */
  get sandboxPaths(): AttemptPaths {
    const mirrors = [this.#context.mirror, ...this.#context.submodules.mirrors];
    return {
      clone: this.clone,
      repositoryName: cloneFolderName(this.#context.task.body.repository),
      writableDirs: [this.executorDir, this.sessionDir],
      readableDirs: mirrors.map(({ dir }) => dir),
      stateDir: join(this.#context.root, 'sandbox'),
    };
  }

  /** Hints for the agent about submodules and Git LFS in this clone. */
  get agentHints(): readonly string[] {
    return describeCloneLimitations(this.#context.submodules, this.#context.usesLfs);
  }

  get mirror(): MirrorHandle {
    return this.#context.mirror;
  }

  /**
   * Makes the clone and the session readable for the peer. Call this after a command has run in the clone and all its
   * processes have exited.
   */
  async makeReadable(): Promise<void> {
    // Ignore errors: if the agent removed the folder, the next read reports the error.
    await chmod(this.#context.root, 0o700).catch(() => {});
    await makeReadableForGit(this.clone, this.sessionDir);
  }

  /** Returns the workspace's disk usage in bytes. */
  measureSizeBytes(): Promise<number> {
    return sizeOnDisk([this.#context.root]);
  }

  /**
   * Commits the agent's work to `publishDir`. Leaves `publishDir` unchanged if there is nothing to commit. Call this
   * only when no agent process is running. `testsPassed` is recorded in a commit trailer, and is null if no tests ran.
   */
  async takeSnapshot(signal: AbortSignal, testsPassed: boolean | null = null): Promise<WorkSnapshot> {
    // The agent may have fetched and merged commits that the mirror (this PC's cached copy of the remote) lacks.
    // Refresh the mirror, so that those commits are not mistaken for the agent's own.
    const isMirrorCurrent = !(await hasFetched(this.clone)) || (await this.#context.refreshMirror(signal));
    return this.#withTempDir('snapshot-', async (scratch) => {
      const request = { ...this.#snapshotRequest(scratch, signal), verified: testsPassed };
      const snapshot = await takeSnapshot(request, isMirrorCurrent);
      if (snapshot.type !== 'commit') return snapshot;
      // Replace `publishDir` instead of reusing it. The agent could have planted a repository there whose config runs a
      // command.
      await removeFolder(this.publishDir);
      await rename(request.publishDir, this.publishDir);
      this.#parents = snapshot.parents;
      this.#workflowFreeCommit = snapshot.changesWorkflows ? null : snapshot.commit;
      this.#excludedLeftovers = [...new Set([...this.#excludedLeftovers, ...snapshot.excludedPaths])];
      return snapshot;
    });
  }

  /** Fetches the remote into the mirror. Returns false if the fetch failed. Never throws. */
  refreshMirror(signal: AbortSignal): Promise<boolean> {
    return this.#context.refreshMirror(signal);
  }

  /** Whether the branch was missing at the last fetch. */
  async isBranchMissing(branch: string, signal: AbortSignal): Promise<boolean> {
    return !(await hasBranch(this.#context.mirror, branch, signal));
  }

  /**
   * Moves the work onto the base branch's new history if that branch was force-pushed. Then calls
   * `removeWorkflowChanges`. Call this after a successful `refreshMirror`, just before publishing.
   *
   * @throws WorkspaceError `base-rewritten`.
   */
  async prepareToPublish(commit: CommitId, signal: AbortSignal): Promise<PublishableCommit> {
    return this.removeWorkflowChanges(await this.#moveToCurrentBase(commit, signal), signal);
  }

  async #moveToCurrentBase(commit: CommitId, signal: AbortSignal): Promise<CommitId> {
    const { task, mergedCommit, mirror } = this.#context;
    // For a pull request, check only its base branch. The push itself detects a rewrite of the pull request's own
    // branch.
    const isPull = task.body.source.type === 'pull';
    const [branch, oldTip] = isPull ? [task.body.base, mergedCommit] : [this.base.branch, this.base.commit];
    const newTip = branch === null || oldTip === null ? null : await findForcePushedTip(oldTip, branch, mirror, signal);
    if (branch === null || oldTip === null || newTip === null) return commit;
    const movedWork = await this.#withTempDir('moved-', (scratch) => {
      const request = { ...this.#snapshotRequest(scratch, signal), publishDir: this.publishDir };
      return rebaseAfterForcePush(request, this.#toCommittedWork(commit), { branch, from: oldTip, to: newTip });
    });
    this.#parents = movedWork.parents;
    if (!isPull) this.base = { branch, commit: newTip };
    this.#rewrittenBranch = branch;
    return movedWork.commit;
  }

  /**
   * Returns the commit without its CI workflow changes, unless the task allows them. Also reverts those changes in the
   * clone, so that the tests run on what is published.
   */
  async removeWorkflowChanges(commit: CommitId, signal: AbortSignal): Promise<PublishableCommit> {
    if (this.#context.task.body.allowWorkflows || commit === this.#workflowFreeCommit)
      return { commit, excludedChanges: null };
    const result = await this.#withTempDir('workflows-', (scratch) =>
      excludeWorkflowChanges(
        { ...this.#snapshotRequest(scratch, signal), publishDir: this.publishDir },
        this.#toCommittedWork(commit),
      ),
    );
    if (result.excludedChanges === null) this.#workflowFreeCommit = result.commit;
    return result;
  }

  /**
   * Returns the untracked files that the commit seems to need but does not contain. `commit` is the agent's work, or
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
        preexistingFiles: this.#preexistingFiles,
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
   * published, unless the agent changes them later. `action` must terminate all processes that it starts.
   */
  async runSetupStep<T>(action: () => Promise<T>, signal: AbortSignal): Promise<T> {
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
   * Marks every change in the clone since `commit` as a test artifact, which later commits exclude. `commit` must come
   * from `takeSnapshot`.
   */
  markArtifactsSince(commit: CommitId, signal: AbortSignal): Promise<void> {
    return this.#markArtifacts(commit, this.publishDir, signal);
  }

  /** Marks every change since `treeish`, a commit or tree in `sourceGitDir`, as an artifact. */
  async #markArtifacts(treeish: string, sourceGitDir: string, signal: AbortSignal): Promise<void> {
    this.#artifacts = await this.#withTempDir('new-', (scratch) =>
      findArtifactsSince(
        this.#snapshotRequest(scratch, signal),
        treeish,
        sourceGitDir,
        attemptPaths(this.#context.root).originalsPackPrefix,
      ),
    );
  }

  /**
   * Recreates the commit with trailers for the test and review results. Uses a fresh `publishDir`, because the tests or
   * the reviewer may have tampered with the old one.
   */
  async recreateCommit(commit: CommitId, testsPassed: boolean | null, signal: AbortSignal): Promise<CommitId> {
    return this.#withTempDir('retake-', async (scratch) => {
      const oldGitDir = join(scratch, 'from.git');
      await rename(this.publishDir, oldGitDir);
      const request = { ...this.#snapshotRequest(scratch, signal), publishDir: this.publishDir, verified: testsPassed };
      return recreateCommit(request, this.#toCommittedWork(commit), oldGitDir);
    });
  }

  /**
   * Packs the work and the session into a git bundle. Packs `options.commit` if set, and otherwise the clone's current
   * files, even while the agent runs. Returns null if there is nothing to save.
   */
  async packWork(options: SaveOptions, signal: AbortSignal): Promise<PackedWork | null> {
    const folder = await mkdtemp(join(this.#context.root, 'checkpoint-'));
    const request = this.#snapshotRequest(join(folder, 'scratch'), signal);
    const existingCommit = options.commit && { ...this.#toCommittedWork(options.commit), gitDir: this.publishDir };
    return bundleWork(
      { outputDir: folder, snapshotRequest: request, existingCommit, sessionDir: this.sessionDir },
      options,
    );
  }

  /** Describes how a commit from `takeSnapshot` was produced. */
  describeCommit(commit: CommitId): CommitProvenance {
    const { commitConventions, title } = this.#context;
    const rewrittenBranch = this.#rewrittenBranch;
    const excludedLeftovers = this.#excludedLeftovers;
    return {
      ...this.#toCommittedWork(commit),
      base: this.base.commit,
      commitConventions,
      title,
      rewrittenBranch,
      excludedLeftovers,
    };
  }

  /** Returns the tracked files that the agent starts with. Call this before anything has run in the clone. */
  async listInitialFiles(signal: AbortSignal): Promise<readonly GitFileEntry[]> {
    const startsAtBase = !this.hasEarlierWork && this.#context.mergedCommit === null;
    return startsAtBase ? this.#context.files : listIndexFiles(cloneGitOptions(this.clone, signal));
  }

  /** Returns the commit before the agent's change, for comparing test results. */
  async getBaseline(signal: AbortSignal): Promise<Baseline> {
    this.#baseline ??= await findBaseline(this.#context, signal);
    return this.#baseline;
  }

  /** Runs `action` with a new clone of the baseline. */
  async withBaselineClone<T>(action: (clone: PristineClone) => Promise<T>, signal: AbortSignal): Promise<T> {
    const { mirror, mirrors, remote } = this.#context;
    const request = {
      ...(await this.getBaseline(signal)),
      repositoryName: this.sandboxPaths.repositoryName,
      mirrorDir: mirror.dir,
      mirrors,
      remote,
      signal,
    };
    return this.#withTempDir('base-', (root) => withPristineClone({ ...request, root }, action));
  }

  /**
   * Runs `action` with a disposable clone of a commit from `takeSnapshot`. Changes in that clone do not affect the
   * work.
   */
  async withDisposableClone<T>(
    commit: CommitId,
    action: (copy: DisposableClone) => Promise<T>,
    signal: AbortSignal,
  ): Promise<T> {
    const mirrorDir = this.#context.mirror.dir;
    const sourceGitDir = this.publishDir;
    return this.#withTempDir('copy-', async (root) =>
      action(
        await createDisposableClone({
          root,
          repositoryName: this.sandboxPaths.repositoryName,
          mirrorDir,
          sourceGitDir: sourceGitDir,
          commit,
          signal,
        }),
      ),
    );
  }

  #toCommittedWork(commit: CommitId): CommittedWork {
    return { commit, parents: this.#parents };
  }

  /** Builds a snapshot request whose `publishDir` is inside `scratch`. Some callers override that path. */
  #snapshotRequest(scratch: string, signal: AbortSignal): SnapshotRequest {
    const { mirror, base, files, startCommit, mergedCommit, submodules } = this.#context;
    return {
      ...commitMetadataOf(this.#context),
      clone: this.clone,
      mirrorDir: mirror.dir,
      publishDir: join(scratch, 'repository.git'),
      scratch,
      base: this.base.commit,
      baseFiles: this.base === base ? files : undefined,
      start: startCommit,
      merged: mergedCommit,
      submodules: submodules.mirrorDirsByPath,
      review: this.reviewTrailer,
      artifacts: this.#artifacts,
      lentFiles: this.#lentFiles,
      signal,
    };
  }

  /** Runs `action` with a temporary folder whose name the agent cannot guess. */
  async #withTempDir<T>(prefix: string, action: (scratch: string) => Promise<T>): Promise<T> {
    const scratch = await mkdtemp(join(this.#context.root, prefix));
    try {
      return await action(scratch);
    } finally {
      await removeFolder(scratch);
    }
  }

  /**
   * Records the clone's state before the agent starts. `lentFiles` are never published. `findUnpublishedFiles` ignores
   * the untracked files that exist now.
   */
  async recordSetup(lentFiles: readonly LentFile[], signal: AbortSignal): Promise<void> {
    const { clone, base } = this;
    const gitDir = this.#context.mirror.dir;
    this.#lentFiles = lentFiles;
    this.#preexistingFiles = await this.#withTempDir('others-', async (scratch) =>
      listUntrackedFiles({ clone, gitDir, scratch, commit: base.commit, signal }),
    );
    await writeArtifacts(this.#context.root, this.#artifacts);
  }

  /** Records the git tree of the work that was just saved (a checkpoint). */
  async recordCheckpoint({ tree }: Pick<PackedWork, 'tree'>): Promise<void> {
    this.#savedTree = tree;
    await this.writeMetadataFile();
  }

  /** Writes the workspace's metadata file, so that the peer can recover this folder after a restart. */
  async writeMetadataFile(): Promise<void> {
    const { root, task, base, startCommit, mergedCommit, sessionFormat, mirror } = this.#context;
    const record = {
      task: task.id,
      base: base.commit,
      start: startCommit,
      merged: mergedCommit,
      session: sessionFormat,
    };
    await writeAttemptRecord(root, { ...record, mirror: basename(mirror.dir), saved: this.#savedTree });
  }

  /**
   * Removes the folder and returns null. If the folder holds unsaved work and `shouldDiscardWork` is false, keeps the
   * folder under a new name and returns that path. With `inBackground`, returns before the files are deleted.
   */
  async close(shouldDiscardWork: boolean, { inBackground = false } = {}): Promise<string | null> {
    const { root, retainFolder, trashFolder, mirror, submodules } = this.#context;
    try {
      if (!shouldDiscardWork && (await this.#hasUnsavedWork())) return await retainFolder();
      await (inBackground ? trashFolder() : removeFolder(root));
      return null;
    } finally {
      for (const { release } of [mirror, ...submodules.mirrors]) release();
      await removeVisibleFolderIfEmpty(dirname(root));
    }
  }

  #hasUnsavedWork(): Promise<boolean> {
    const { root, base, mirror, submodules } = this.#context;
    const request = { root, base: base.commit, mirrorDir: mirror.dir, submodules: submodules.mirrorDirsByPath };
    return hasUnsavedWork({ ...request, saved: this.#savedTree, artifacts: this.#artifacts });
  }
}

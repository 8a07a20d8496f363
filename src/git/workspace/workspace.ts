import { chmod, mkdtemp, rename } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { awaitAll } from '../../base/await-all.ts';
import { cleanUp, removeFolder } from '../../base/files/remove.ts';
import { isPlanning } from '../../protocol/task/source.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import type { AttemptPaths } from '../../sandbox/sandbox.ts';
import type { View } from '../base/view.ts';
import { cloneFolderName } from '../clone.ts';
import { describeCloneLimitations } from '../clone-notes.ts';
import type { LentFile } from '../commit/checks/leaks.ts';
import { findUnpublishedFiles, listUntrackedFiles } from '../commit/checks/unpublished.ts';
import { hasFetched, readHead } from '../commit/clone-refs.ts';
import type { ReviewTrailer } from '../commit/commit.ts';
import { type MergeContext, rebaseWork } from '../commit/merge.ts';
import {
  findArtifactsSince,
  readNewTextFiles,
  readWork,
  recreateCommit,
  type SnapshotCommit,
  type TextFile,
  takeSnapshot,
  type WorkSnapshot,
} from '../commit/snapshot.ts';
import { noArtifacts } from '../commit/staging/artifacts.ts';
import { type GitFileEntry, isGitlink, listTreeFiles } from '../commit/staging/index-files.ts';
import { watchClone } from '../commit/staging/stage.ts';
import type { CommittedWork, SnapshotRequest } from '../commit/work.ts';
import { excludeWorkflowChanges, type PublishableCommit } from '../commit/workflows.ts';
import { WorkspaceError } from '../errors.ts';
import { attemptPaths, findSkippableFolders, makeReadableForGit, sizeOnDisk } from '../folders.ts';
import { hasCommit, isAncestor } from '../git-queries.ts';
import { type Base, findForcePushedTip, type MirrorHandle, readBranchTip, readDefaultBase } from '../mirror.ts';
import { type OtherRepository, otherFoldersOf } from '../other-repositories.ts';
import { writeArtifacts, writeAttemptRecord } from './attempt-record.ts';
import { type Baseline, findBaseline, type ViewTarget } from './baseline.ts';
import { bundleWork } from './bundle-work.ts';
import { createDisposableClone, type DisposableClone } from './disposable-clone.ts';
import { createOutdatedHandoverError, hasMerge, type StartPoint } from './start-point.ts';
import { buildMergeScript, commitOnlyPaths, createTrialMerge, listNewCommits, type TrialMerge } from './trial-merge.ts';
import { hasUnsavedWork } from './unsaved.ts';
import {
  type CommitProvenance,
  commitMetadataOf,
  type PackedWork,
  type RestoredWork,
  type SaveOptions,
  type WorkspaceContext,
} from './workspace-context.ts';

/** The result of `refreshMirror`. Steps that need a recent fetch take it as proof. */
export interface FetchResult {
  /** False if the fetch failed. */
  readonly isCurrent: boolean;
}

export interface PendingMerge extends Base {
  readonly conflicts: readonly string[];
  /** The id and subject of each commit that came in. */
  readonly newCommits: readonly string[];
}

/**
 * The folder of one attempt. Contains the agent's clone and the files of the executor (the program that runs the
 * agent). After the agent has exited, also contains the bare repository from which the work is pushed.
 */
export class Workspace {
  /**
   * The branch that the attempt starts from, and the commit that the agent's commits build on. `prepareToPublish` updates
   * the commit if someone force-pushed the branch.
   */
  base: Base;
  /** The last commit below the work that the remote has. Equals the base, unless a person has handed over commits. */
  remoteBase: CommitId;
  /** The tip of the base branch when the attempt began. */
  readonly tipAtStart: CommitId;
  /** HEAD when the agent starts: the base, or the last commit of an earlier attempt. */
  readonly startCommit: CommitId;
  /** The clone, as the agent gets it. */
  readonly view: View;
  readonly withView: WorkspaceContext['withView'];
  readonly prepareView: WorkspaceContext['prepareView'];
  /** The root of the agent's clone. `cwd` may be a subfolder. */
  readonly clone: string;
  readonly cwd: string;
  readonly executorDir: string;
  /** The folder with the agent's session (its saved conversation). */
  readonly sessionDir: string;
  readonly outputDir: string;
  /** The bare repository from which the work is pushed. */
  readonly publishDir: string;
  readonly hasEarlierWork: boolean;
  readonly filesChangedSinceSession: WorkspaceContext['filesChangedSinceSession'];
  readonly restoredWork: RestoredWork | null;
  /** The result of the review. Later commits carry it as a git trailer. */
  reviewTrailer: ReviewTrailer | null;
  readonly #context: WorkspaceContext;
  /** Files that the setup has changed. Commits exclude these files, because they are not the agent's work. */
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
  /** Set once `mergeIntoFiles` has made the work contain a newer commit of the base branch. */
  #mergedTarget: Base | null = null;
  /** As in the start point, until `mergeIntoFiles`. */
  #pending: Pick<StartPoint, 'start' | 'merged'>;
  /** The latest commit that is known to change no CI workflow. */
  #workflowFreeCommit: CommitId | null = null;

  constructor(context: WorkspaceContext) {
    const { clone, executorDir, sessionDir, outputDir, publishDir } = attemptPaths(context.root);
    this.#context = context;
    const { point, mirror } = context;
    this.base = { branch: mirror.base.branch, commit: point.base };
    this.remoteBase = point.remoteBase;
    this.tipAtStart = mirror.base.commit;
    this.startCommit = point.start;
    this.view = context.view;
    this.withView = context.withView;
    this.prepareView = context.prepareView;
    this.clone = clone;
    this.cwd = context.cwd;
    this.executorDir = executorDir;
    this.sessionDir = sessionDir;
    this.outputDir = outputDir;
    this.publishDir = publishDir;
    this.hasEarlierWork = context.hasEarlierWork;
    this.filesChangedSinceSession = context.filesChangedSinceSession;
    this.restoredWork = context.restoredWork;
    this.reviewTrailer = context.restoredWork?.review ?? null;
    this.#savedTree = context.restoredWork?.tree ?? null;
    this.#parents = [point.base];
    this.#pending = { start: point.start, merged: point.merged };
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
      writableDirs: [this.executorDir, this.sessionDir, this.outputDir],
      readableDirs: mirrors.map(({ dir }) => dir),
      others: otherFoldersOf(this.#context.root, this.others),
      stateDir: attemptPaths(this.#context.root).sandboxDir,
    };
  }

  /** Hints for the agent about submodules and Git LFS in this clone. */
  get agentHints(): readonly string[] {
    return describeCloneLimitations(this.#context.submodules, this.#context.usesLfs);
  }

  /** Describes what the peer has merged into the files before the agent's start, without a commit. Null if nothing. */
  async describeMerge(signal: AbortSignal): Promise<PendingMerge | null> {
    const { point, conflicts, mirror } = this.#context;
    const { conflicting } = point;
    const commit = conflicting === null ? point.merged : this.tipAtStart;
    if (commit === null) return null;
    const branch = commit === this.tipAtStart ? this.base.branch : await this.findTargetBranch(signal);
    const since = conflicting?.base ?? point.base;
    const newCommits = await listNewCommits({ publishDir: mirror.dir, signal }, since, commit, conflicts).catch(
      () => [],
    );
    return { branch, commit, conflicts, newCommits };
  }

  get others(): readonly OtherRepository[] {
    return this.#context.others ?? [];
  }

  get remoteUrl(): string {
    return this.#context.remote.url;
  }

  get missingSubmodules(): WorkspaceContext['submodules']['missing'] {
    return this.#context.submodules.missing;
  }

  get hasLentFiles(): boolean {
    return this.#lentFiles.length > 0;
  }

  get mirror(): MirrorHandle {
    return this.#context.mirror;
  }

  /** Makes the clone and the session readable for the peer again: a command in the clone can change their modes. */
  async makeReadable(): Promise<void> {
    // Ignore errors: if the agent removed the folder, the next read reports the error.
    await chmod(this.#context.root, 0o700).catch(() => {});
    await makeReadableForGit([this.clone, this.sessionDir, this.outputDir], findSkippableFolders(this.view.files));
  }

  /** Returns the workspace's disk usage in bytes. */
  measureSizeBytes(): Promise<number> {
    return sizeOnDisk([this.#context.root]);
  }

  /** Commits the agent's work to `publishDir`. Leaves `publishDir` unchanged if there is nothing to commit. */
  async takeSnapshot(signal: AbortSignal): Promise<WorkSnapshot> {
    const isMirrorCurrent = await this.#syncMirror(signal);
    return this.#withTempDir('snapshot-', async (scratch) => {
      const request = this.#snapshotRequest(scratch, signal);
      const snapshot = await takeSnapshot(request, isMirrorCurrent);
      if (snapshot.type !== 'commit') return snapshot;
      // Replace `publishDir` instead of reusing it. The agent could have planted a repository there whose config runs a
      // command.
      await removeFolder(this.publishDir);
      await rename(request.publishDir, this.publishDir);
      this.#parents = snapshot.parents;
      this.#workflowFreeCommit = snapshot.changesWorkflows ? null : snapshot.commit;
      this.#excludedLeftovers = snapshot.excludedPaths;
      return snapshot;
    });
  }

  /** Returns the text files that the agent has created. A plan publishes none of them. */
  readNewTextFiles(signal: AbortSignal): Promise<readonly TextFile[]> {
    return this.#withTempDir('new-files-', (scratch) => readNewTextFiles(this.#snapshotRequest(scratch, signal)));
  }

  /**
   * Fetches what the agent may have fetched and merged, so that those commits are not mistaken for its own. Returns false
   * if the fetch failed.
   */
  async #syncMirror(signal: AbortSignal): Promise<boolean> {
    return !(await hasFetched(this.clone)) || this.#context.refreshMirror(signal);
  }

  /** Fetches the remote into the mirror. Never throws. */
  async refreshMirror(signal: AbortSignal): Promise<FetchResult> {
    return { isCurrent: await this.#context.refreshMirror(signal) };
  }

  /** Known only on a forge. */
  get defaultBranch(): string | undefined {
    return this.#context.remote.defaultBranch;
  }

  /** Returns the name of the branch that the work aims at. */
  async findTargetBranch(signal: AbortSignal): Promise<string> {
    const { task, point, remote } = this.#context;
    return (
      point.target?.branch ?? task.body.base ?? remote.defaultBranch ?? (await readDefaultBase(remote, signal)).branch
    );
  }

  /**
   * Moves the work onto the new history of the branch that it aims at, if that branch was force-pushed. Publishing the
   * work as it is would bring back the removed commits. Then calls `removeWorkflowChanges`.
   *
   * @throws WorkspaceError `base-rewritten` or `handover-outdated`.
   */
  async prepareToPublish(commit: SnapshotCommit, _: FetchResult, signal: AbortSignal): Promise<PublishableCommit> {
    let moved = commit;
    for (const target of [this.#context.point.target, this.#mergedTarget])
      if (target !== null) moved = await this.#followForcePush(moved, target, signal);
    return this.removeWorkflowChanges(moved, signal);
  }

  async #followForcePush(commit: SnapshotCommit, target: Base, signal: AbortSignal): Promise<SnapshotCommit> {
    const { task, point, mirror } = this.#context;
    const { branch, commit: oldTip } = target;
    const newTip = await findForcePushedTip(oldTip, branch, mirror, signal);
    if (newTip === null) return commit;
    if (point.base !== point.remoteBase) throw createOutdatedHandoverError(task, branch);
    const movedWork = await this.#withMergeContext(signal, (context) =>
      rebaseWork(context, this.#toCommittedWork(commit), oldTip, newTip),
    );
    if (movedWork === null) {
      const message = `\`${branch}\` was rewritten meanwhile, and the work conflicts with it: the next attempt resolves that`;
      throw new WorkspaceError('base-rewritten', message);
    }
    this.#parents = movedWork.parents;
    if (oldTip === point.base) {
      this.base = { branch, commit: newTip };
      this.remoteBase = newTip;
    }
    this.#rewrittenBranch = branch;
    return movedWork.commit as SnapshotCommit;
  }

  /** Returns the commit without its CI workflow changes, unless the task allows them. */
  async removeWorkflowChanges(commit: SnapshotCommit, signal: AbortSignal): Promise<PublishableCommit> {
    if (this.#context.task.body.allowWorkflows || commit === this.#workflowFreeCommit)
      return { commit, excludedChanges: null };
    const result = await this.#withTempDir('workflows-', (scratch) =>
      excludeWorkflowChanges(
        { ...this.#snapshotRequest(scratch, signal), publishDir: this.publishDir },
        this.#toCommittedWork(commit),
        this.#context.task.body.writesChecks,
      ),
    );
    if (result.excludedChanges === null) this.#workflowFreeCommit = result.commit;
    return result;
  }

  /** Returns the new files that git ignores, but that the base seems to need. For an agent that changed nothing else. */
  findNeededIgnoredFiles(signal: AbortSignal): Promise<readonly string[]> {
    const { commit } = this.base;
    const options = { clone: this.clone, gitDir: this.mirror.dir, base: commit, commit, signal };
    const preexistingFiles = this.#preexistingFiles;
    return this.#withTempDir('ignored-', (scratch) => findUnpublishedFiles({ ...options, scratch, preexistingFiles }));
  }

  /**
   * Runs the setup, before the agent starts. Its lent files are never published. Nor are files that it or the base's
   * setup has changed, unless the agent changes them later. `action` must terminate all processes that it starts.
   */
  runSetup<T extends { readonly lendResult: { readonly files: readonly LentFile[] } }>(
    action: () => Promise<T>,
    signal: AbortSignal,
  ): Promise<T> {
    return this.#withTempDir('setup-', async (scratch) => {
      const request = this.#snapshotRequest(scratch, signal);
      const { point, root, mirror } = this.#context;
      // Only the result of a merge is in no commit.
      const merged = hasMerge(point) ? await readWork(request) : null;
      const isUntouched = merged ? async () => false : await watchClone(request, this.view.files);
      const result = await action();
      await this.makeReadable();
      this.#lentFiles = result.lendResult.files;
      const savedWorkDir = point.saved === point.base ? null : attemptPaths(root).savedWorkDir;
      const markArtifacts = async () => {
        if (await isUntouched()) return;
        const [since, gitDir] = merged ? [merged.tree, request.publishDir] : [point.saved, savedWorkDir];
        const afterSetup = this.#snapshotRequest(await mkdtemp(join(scratch, 'after-')), signal);
        this.#artifacts = await findArtifactsSince(afterSetup, since, gitDir, attemptPaths(root).originalsPackPrefix);
        await writeArtifacts(root, this.#artifacts);
      };
      [this.#preexistingFiles] = await awaitAll([
        listUntrackedFiles({ ...request, gitDir: mirror.dir, commit: point.base }),
        markArtifacts(),
      ]);
      return result;
    });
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
    const syncMirror = () => this.#syncMirror(signal);
    // Whatever an agent changes before its plan is approved must reach no later attempt.
    const isSessionOnly = isPlanning(this.#context.task.body);
    return bundleWork(
      {
        bundleDir: folder,
        snapshotRequest: request,
        existingCommit,
        sessionDir: this.sessionDir,
        outputDir: this.outputDir,
        isSessionOnly,
        syncMirror,
      },
      options,
    );
  }

  /** Describes how the work was produced. */
  describeCommit(commit: CommitId): CommitProvenance {
    const { commitConventions, title } = this.#context;
    const rewrittenBranch = this.#rewrittenBranch;
    const excludedLeftovers = this.#excludedLeftovers;
    return {
      ...this.#toCommittedWork(commit),
      remoteBase: this.remoteBase,
      commitConventions,
      title,
      rewrittenBranch,
      excludedLeftovers,
    };
  }

  /** Returns the commit before the agent's change, for comparing test results. */
  async getBaseline(signal: AbortSignal): Promise<Baseline> {
    this.#baseline ??= await findBaseline(this.#context, () => this.findTargetBranch(signal), signal);
    return this.#baseline;
  }

  /**
   * Makes the tip of the base branch the commit that the work is compared with, and returns it. After a force push the
   * old commit stays, and `prepareToPublish` moves the work.
   */
  async advanceBaseline(_: FetchResult, signal: AbortSignal): Promise<Base> {
    const { commit } = await this.getBaseline(signal);
    const branch = await this.findTargetBranch(signal);
    const tip = await readBranchTip(this.mirror, branch, signal);
    const options = { gitDir: this.mirror.dir, signal };
    if (tip === null || tip === commit || !(await isAncestor(commit, tip, options))) return { branch, commit };
    this.#baseline = { commit: tip, files: await listTreeFiles(tip, options) };
    return { branch, commit: tip };
  }

  /** Merges a commit in `publishDir` with the baseline. */
  async mergeWithBaseline(commit: CommitId, signal: AbortSignal): Promise<TrialMerge> {
    const { commit: tip } = await this.getBaseline(signal);
    if (this.#parents.includes(tip)) return { type: 'needless', commit };
    return this.#withMergeContext(signal, (context) => createTrialMerge(context, commit, tip));
  }

  /**
   * Merges the baseline into the clone's files, so that the work's next commit contains it. `runInSandbox` says whether
   * its script has succeeded. Returns false if the files are as before.
   */
  async mergeIntoFiles(runInSandbox: (script: string) => Promise<boolean>, signal: AbortSignal): Promise<boolean> {
    const { merged } = this.#pending;
    // The clone can hold only one merge, and the baseline does not contain a colleague's push.
    if (merged !== null && merged !== this.#context.point.target?.commit) return false;
    const { commit: tip } = await this.getBaseline(signal);
    const head = await this.readHeadCommit();
    const isMerged = head !== null && (await runInSandbox(buildMergeScript(tip, merged, this.#excludedLeftovers)));
    await this.makeReadable();
    if (!isMerged) return false;
    // `start` marks the agent's commits so far. If it has only fast-forwarded, HEAD is somebody else's.
    const isOwnHead = !(await hasCommit(head, { gitDir: this.mirror.dir, signal }));
    this.#pending = { start: isOwnHead ? head : this.#pending.start, merged: tip };
    this.#mergedTarget = { branch: await this.findTargetBranch(signal), commit: tip };
    await this.writeMetadataFile();
    return true;
  }

  /** Returns the baseline with only some paths of a change. */
  async withOnlyPaths(change: ViewTarget, paths: readonly string[], signal: AbortSignal): Promise<ViewTarget> {
    const { commit: start } = await this.getBaseline(signal);
    const commit = await this.#withMergeContext(signal, (context) => commitOnlyPaths(context, start, change, paths));
    return this.toViewTarget(commit, signal);
  }

  #withMergeContext<T>(signal: AbortSignal, action: (context: MergeContext) => Promise<T>): Promise<T> {
    const { identity } = this.#context;
    return this.#withTempDir('merge-', (scratch) => action({ publishDir: this.publishDir, scratch, identity, signal }));
  }

  /** Describes a commit in `publishDir` for `withView`. Its view never becomes the base. */
  async toViewTarget(commit: CommitId, signal: AbortSignal): Promise<ViewTarget> {
    const gitDir = this.publishDir;
    const [files, baseline] = await awaitAll([listTreeFiles(commit, { gitDir, signal }), this.getBaseline(signal)]);
    // A view gets the submodules of this commit.
    const base = describeSubmodules(files) === describeSubmodules(baseline.files) ? baseline.commit : this.base.commit;
    return { commit, files, source: { gitDir, base } };
  }

  /** Runs `action` with a disposable clone of the commit. Changes in that clone do not affect the work. */
  async withDisposableClone<T>(
    commit: SnapshotCommit,
    action: (copy: DisposableClone) => Promise<T>,
    signal: AbortSignal,
  ): Promise<T> {
    const { repositoryName } = this.sandboxPaths;
    const request = { repositoryName, mirrorDir: this.mirror.dir, sourceGitDir: this.publishDir, commit, signal };
    return this.#withTempDir('copy-', async (root) => action(await createDisposableClone({ ...request, root })));
  }

  #toCommittedWork(commit: CommitId): CommittedWork {
    return { commit, parents: this.#parents };
  }

  /** Builds a snapshot request whose `publishDir` is inside `scratch`. Some callers override that path. */
  #snapshotRequest(scratch: string, signal: AbortSignal): SnapshotRequest {
    const { mirror, point, files, submodules } = this.#context;
    return {
      ...commitMetadataOf(this.#context),
      clone: this.clone,
      mirrorDir: mirror.dir,
      publishDir: join(scratch, 'repository.git'),
      scratch,
      base: this.base.commit,
      remoteBase: this.remoteBase,
      baseFiles: this.base.commit === point.base ? files : undefined,
      ...this.#pending,
      submodules: submodules.mirrorDirsByPath,
      review: this.reviewTrailer,
      trustsCommits: this.#context.trustsCommits === true,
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
      await cleanUp(scratch);
    }
  }

  /** Records the git tree of the work that was just saved (a checkpoint). */
  async recordCheckpoint({ tree }: Pick<PackedWork, 'tree'>): Promise<void> {
    this.#savedTree = tree;
    await this.writeMetadataFile();
  }

  /** Writes the workspace's metadata file, so that the peer can recover this folder after a restart. */
  async writeMetadataFile(): Promise<void> {
    const { root, task, point, sessionFormat, mirror } = this.#context;
    const { base, remoteBase } = point;
    const grant = this.others.map(({ id }) => id);
    const record = { task: task.id, base, remoteBase, ...this.#pending, session: sessionFormat, with: grant };
    await writeAttemptRecord(root, { ...record, mirror: basename(mirror.dir), saved: this.#savedTree });
  }

  /**
   * Removes the folder and returns null. If the folder holds unsaved work and `shouldDiscardWork` is false, keeps the
   * folder under a new name and returns that path. With `inBackground`, returns before the files are deleted,
   * and keeps the view for the next attempt.
   */
  async close(shouldDiscardWork: boolean, { inBackground = false } = {}): Promise<string | null> {
    const { closeFolder, mirror, submodules } = this.#context;
    const shouldRetain = !shouldDiscardWork && (await this.#hasUnsavedWork());
    return closeFolder(shouldRetain ? 'retain' : inBackground ? 'reuse' : 'remove').finally(() => {
      for (const { release } of [mirror, ...submodules.mirrors]) release();
    });
  }

  #hasUnsavedWork(): Promise<boolean> {
    const { root, point, mirror, submodules } = this.#context;
    const request = { root, base: point.base, mirrorDir: mirror.dir, submodules: submodules.mirrorDirsByPath };
    return hasUnsavedWork({ ...request, saved: this.#savedTree, artifacts: this.#artifacts });
  }
}

const describeSubmodules = (files: readonly GitFileEntry[]): string =>
  JSON.stringify(files.filter(({ path, modeAndId }) => path === '.gitmodules' || isGitlink(modeAndId)));

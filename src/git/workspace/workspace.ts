import { mkdtemp } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { isPlanning } from '../../protocol/task/source.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import type { AttemptPaths } from '../../sandbox/sandbox.ts';
import type { View } from '../base/view.ts';
import { cloneFolderName } from '../clone.ts';
import { describeCloneLimitations } from '../clone-notes.ts';
import type { CommitConventions } from '../commit/sign-off.ts';
import type { Snapshot } from '../commit/work.ts';
import { attemptPaths, sizeOnDisk, withTempDir } from '../folders.ts';
import type { Base, MirrorHandle } from '../mirror.ts';
import { type OtherRepository, otherFoldersOf } from '../other-repositories.ts';
import { writeAttemptRecord } from './attempt-record.ts';
import { bundleWork } from './bundle-work.ts';
import { createDisposableClone, type DisposableClone } from './disposable-clone.ts';
import { TargetBranch } from './merging/target-branch.ts';
import { hasUnsavedWork } from './retained/unsaved.ts';
import { WorkCommits } from './work-commits.ts';
import { WorkingTree } from './working-tree.ts';
import type { FetchResult, PackedWork, RestoredWork, SaveOptions, WorkspaceContext } from './workspace-context.ts';

/**
 * The folder of one attempt. Contains the agent's clone and the files of the executor (the program that runs the
 * agent). Each snapshot of the work adds a bare repository.
 *
 * The workspace saves and closes the folder. `tree` reads the clone, `commits` makes commits from it, and `target`
 * merges them with the branch that they aim at.
 */
export class Workspace {
  readonly tree: WorkingTree;
  readonly commits: WorkCommits;
  readonly target: TargetBranch;
  /** The tip of the base branch when the attempt began. */
  readonly tipAtStart: CommitId;
  /** HEAD when the agent starts: the base, or the last commit of an earlier attempt. */
  readonly startCommit: CommitId;
  /** The clone, as the agent gets it. */
  readonly view: View;
  /** The root of the agent's clone. `cwd` may be a subfolder. */
  readonly clone: string;
  readonly cwd: string;
  readonly executorDir: string;
  /** The folder with the agent's session (its saved conversation). */
  readonly sessionDir: string;
  readonly outputDir: string;
  /** The last commit below the work that the remote has. Equals the base, unless a person has handed over commits. */
  readonly remoteBase: CommitId;
  readonly commitConventions: CommitConventions;
  /** The subject of commits that the agent gave no message. */
  readonly title: string;
  readonly hasEarlierWork: boolean;
  readonly filesChangedSinceSession: WorkspaceContext['filesChangedSinceSession'];
  readonly restoredWork: RestoredWork | null;
  readonly savedProgress: string | null;
  readonly #context: WorkspaceContext;
  #savedTree: string | null;

  constructor(context: WorkspaceContext) {
    const { clone, executorDir, sessionDir, outputDir } = attemptPaths(context.root);
    this.#context = context;
    const { point, mirror } = context;
    const tree = new WorkingTree(context);
    this.tree = tree;
    this.commits = new WorkCommits(context, tree);
    this.target = new TargetBranch(context, { tree, onMerged: () => this.writeMetadataFile() });
    this.tipAtStart = mirror.base.commit;
    this.startCommit = point.start;
    this.view = context.view;
    this.clone = clone;
    this.cwd = context.cwd;
    this.executorDir = executorDir;
    this.sessionDir = sessionDir;
    this.outputDir = outputDir;
    this.remoteBase = point.remoteBase;
    this.commitConventions = context.commitConventions;
    this.title = context.title;
    this.hasEarlierWork = context.hasEarlierWork;
    this.filesChangedSinceSession = context.filesChangedSinceSession;
    this.restoredWork = context.restoredWork;
    this.savedProgress = context.savedProgress;
    this.#savedTree = context.restoredWork?.tree ?? null;
  }

  get base(): Base {
    return this.tree.base;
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

  /** Hints for the agent about submodules, Git LFS and encrypted files in this clone. */
  get agentHints(): readonly string[] {
    return describeCloneLimitations(this.#context.submodules, this.#context.filters);
  }

  get others(): readonly OtherRepository[] {
    return this.#context.others ?? [];
  }

  get remoteUrl(): string {
    return this.#context.remote.url;
  }

  /** Known only on a forge. */
  get defaultBranch(): string | undefined {
    return this.#context.remote.defaultBranch;
  }

  get missingSubmodules(): WorkspaceContext['submodules']['missing'] {
    return this.#context.submodules.missing;
  }

  get mirror(): MirrorHandle {
    return this.#context.mirror;
  }

  /** Fetches the remote into the mirror. Never throws. */
  async refreshMirror(signal: AbortSignal): Promise<FetchResult> {
    return { isCurrent: await this.#context.refreshMirror(signal) };
  }

  /** Returns the workspace's disk usage in bytes. */
  measureSizeBytes(): Promise<number> {
    return sizeOnDisk([this.#context.root]);
  }

  /** Runs `action` with a disposable clone of the commit. Changes in that clone do not affect the work. */
  async withDisposableClone<T>(
    { commit, gitDir: sourceGitDir }: Snapshot,
    action: (copy: DisposableClone) => Promise<T>,
    signal: AbortSignal,
  ): Promise<T> {
    const { repositoryName } = this.sandboxPaths;
    const request = { repositoryName, mirrorDir: this.mirror.dir, sourceGitDir, commit, signal };
    return withTempDir(this.#context.root, 'copy-', async (root) =>
      action(await createDisposableClone({ ...request, root })),
    );
  }

  /**
   * Packs the work and the session into a git bundle. Packs `options.commit` if set, and otherwise the clone's current
   * files, even while the agent runs. Returns null if there is nothing to save.
   */
  async packWork(options: SaveOptions, signal: AbortSignal): Promise<PackedWork | null> {
    const folder = await mkdtemp(join(this.#context.root, 'checkpoint-'));
    const request = this.tree.snapshotRequest(join(folder, 'scratch'), signal);
    const existingCommit = options.commit && this.commits.find({ commit: options.commit });
    const checked = options.progress?.checkedWork;
    const earlierWork = checked && checked.commit !== options.commit ? this.commits.find(checked) : undefined;
    const syncMirror = () => this.tree.syncMirror(signal);
    // Whatever an agent changes before its plan is approved must reach no later attempt.
    const isSessionOnly = isPlanning(this.#context.task.body);
    return bundleWork(
      {
        bundleDir: folder,
        snapshotRequest: request,
        existingCommit,
        earlierWork,
        sessionDir: this.sessionDir,
        outputDir: this.outputDir,
        isSessionOnly,
        syncMirror,
      },
      options,
    );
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
    const record = { task: task.id, base, remoteBase, ...this.tree.pending, session: sessionFormat, with: grant };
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
    return hasUnsavedWork({
      ...request,
      saved: this.#savedTree,
      artifacts: this.tree.artifacts,
      setUpAtMs: this.tree.setUpAtMs,
    });
  }
}

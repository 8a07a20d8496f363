import { mkdtemp } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { moveResources } from '../../base/files/dispose-stack.ts';
import { cleanUp } from '../../base/files/remove.ts';
import { isPlanning } from '../../protocol/task/source.ts';
import type { AttemptPaths } from '../../sandbox/sandbox.ts';
import { cloneFolderName } from '../clone/clone.ts';
import { describeCloneLimitations } from '../clone/clone-notes.ts';
import { type OtherRepository, otherFoldersOf } from '../clone/other-repositories.ts';
import type { Snapshot } from '../commit/work.ts';
import { attemptPaths } from '../folders.ts';
import type { Base } from '../remote/branches.ts';
import type { MirrorHandle } from '../remote/mirror.ts';
import { writeAttemptRecord } from './attempt-record.ts';
import { bundleWork } from './bundle-work.ts';
import { DiskUsage } from './disk-usage.ts';
import { createDisposableClone, type FileReplacement } from './disposable-clone.ts';
import { TargetBranch } from './merging/target-branch.ts';
import { hasUnsavedWork } from './retained/unsaved.ts';
import { WorkCommits } from './work-commits.ts';
import { WorkingTree } from './working-tree.ts';
import type { FetchResult, PackedWork, SaveOptions, WorkspaceContext } from './workspace-context.ts';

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
  readonly diskUsage: DiskUsage;
  /** What the attempt has started from. */
  readonly atStart: WorkspaceContext;
  /** The root of the agent's clone. `cwd` may be a subfolder. */
  readonly clone: string;
  readonly cwd: string;
  readonly executorDir: string;
  /** The folder with the agent's session (its saved conversation). */
  readonly sessionDir: string;
  readonly outputDir: string;
  #savedTree: string | null;

  constructor(context: WorkspaceContext) {
    const { clone, executorDir, sessionDir, outputDir } = attemptPaths(context.root);
    this.atStart = context;
    this.tree = new WorkingTree(context);
    this.commits = new WorkCommits(context, this.tree, (signal) => this.target.listOwnTips(signal));
    this.target = new TargetBranch(context, this.tree, () => this.writeMetadataFile());
    this.diskUsage = new DiskUsage(context);
    this.clone = clone;
    this.cwd = context.cwd;
    this.executorDir = executorDir;
    this.sessionDir = sessionDir;
    this.outputDir = outputDir;
    this.#savedTree = context.restoredWork?.tree ?? null;
  }

  /** The tip of the base branch when the attempt began. */
  get tipAtStart(): Base['commit'] {
    return this.atStart.mirror.base.commit;
  }

  get base(): Base {
    return this.tree.base;
  }

  /** The folders that the sandbox must expose to the agent. */
  get sandboxPaths(): AttemptPaths {
    const mirrors = [this.atStart.mirror, ...this.atStart.submodules.mirrors];
    return {
      clone: this.clone,
      repositoryName: cloneFolderName(this.atStart.task.body.repository),
      writableDirs: [this.executorDir, this.sessionDir, this.outputDir],
      readableDirs: mirrors.map(({ dir }) => dir),
      others: otherFoldersOf(this.atStart.root, this.others),
      stateDir: attemptPaths(this.atStart.root).sandboxDir,
    };
  }

  /** Hints for the agent about submodules, Git LFS and encrypted files in this clone. */
  get agentHints(): readonly string[] {
    return describeCloneLimitations(this.atStart.submodules, this.atStart.filters);
  }

  get others(): readonly OtherRepository[] {
    return this.atStart.others ?? [];
  }

  get mirror(): MirrorHandle {
    return this.atStart.mirror;
  }

  /** Fetches the remote into the mirror. Never throws. */
  async refreshMirror(signal: AbortSignal): Promise<FetchResult> {
    return { isCurrent: await this.atStart.refreshMirror(signal) };
  }

  /** Returns a clone of the commit. Changes in that clone do not affect the work. */
  async openDisposableClone({ commit, gitDir }: Snapshot, replacement: FileReplacement, signal: AbortSignal) {
    await using resources = new AsyncDisposableStack();
    const root = resources.adopt(await mkdtemp(join(this.atStart.root, 'copy-')), cleanUp);
    const place = { root, repositoryName: this.sandboxPaths.repositoryName, mirrorDir: this.mirror.dir };
    return {
      copy: await createDisposableClone({ ...place, sourceGitDir: gitDir, commit, replacement, signal }),
      ...moveResources(resources),
    };
  }

  /**
   * Packs the work and the session into a git bundle. Packs `options.commit` if set, and otherwise the clone's current
   * files, even while the agent runs. Returns null if there is nothing to save.
   */
  async packWork(options: SaveOptions, signal: AbortSignal): Promise<PackedWork | null> {
    const { root, task } = this.atStart;
    const checked = options.progress?.checkedWork;
    const request = {
      ...this.tree.snapshotRequest(await mkdtemp(join(root, 'checkpoint-')), signal),
      root,
      existingCommit: options.commit && this.commits.find({ commit: options.commit }),
      earlierWork: checked && checked.commit !== options.commit ? this.commits.find(checked) : undefined,
      // Whatever an agent changes before its plan is approved must reach no later attempt.
      isSessionOnly: isPlanning(task.body),
      syncMirror: () => this.tree.syncMirror(signal),
    };
    return bundleWork(request, options);
  }

  /** Records the git tree of the work that was just saved (a checkpoint). */
  async recordCheckpoint({ tree }: Pick<PackedWork, 'tree'>): Promise<void> {
    this.#savedTree = tree;
    await this.writeMetadataFile();
  }

  /** Writes the workspace's metadata file, so that the peer can recover this folder after a restart. */
  async writeMetadataFile(): Promise<void> {
    const { root, task, point, sessionFormat, mirror } = this.atStart;
    const { base, remoteBase } = point;
    const grant = this.others.map(({ id }) => id);
    const record = { task: task.id, base, remoteBase, ...this.tree.pending, session: sessionFormat, with: grant };
    await writeAttemptRecord(root, { ...record, mirror: basename(mirror.dir), saved: this.#savedTree });
  }

  /**
   * Removes the folder and returns null. If the folder holds unsaved work and `shouldDiscardWork` is false, keeps the
   * folder under a new name and returns that path. With `inBackground`, returns before the files are deleted,
   * and keeps the working copy for the next attempt. With `withoutIgnoredFiles`, a kept folder loses what git ignores.
   */
  async close(
    shouldDiscardWork: boolean,
    { inBackground = false, withoutIgnoredFiles = false } = {},
  ): Promise<string | null> {
    const { closeFolder, mirror, submodules } = this.atStart;
    const shouldRetain = !shouldDiscardWork && (await this.#hasUnsavedWork());
    // The work must be kept even if git cannot list the ignored files.
    if (shouldRetain && withoutIgnoredFiles) await this.diskUsage.freeIgnoredFiles(0).catch(() => {});
    return closeFolder(shouldRetain ? 'retain' : inBackground ? 'reuse' : 'remove').finally(() => {
      for (const { release } of [mirror, ...submodules.mirrors]) release();
    });
  }

  #hasUnsavedWork(): Promise<boolean> {
    const { root, point, mirror, submodules } = this.atStart;
    const request = { root, base: point.base, mirrorDir: mirror.dir, submodules: submodules.mirrorDirsByPath };
    return hasUnsavedWork({
      ...request,
      saved: this.#savedTree,
      artifacts: this.tree.artifacts,
      setUpAtMs: this.tree.setUpAtMs,
    });
  }
}

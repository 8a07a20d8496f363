import { chmod, mkdtemp } from 'node:fs/promises';
import { join } from 'node:path';
import { awaitAll } from '../../base/await-all.ts';
import { moveResources } from '../../base/files/dispose-stack.ts';
import { cleanUp } from '../../base/files/remove.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import { hasFetched, readHead } from '../clone-refs.ts';
import { keepIgnored, mayBeSource } from '../commit/checks/ignored-sources.ts';
import type { LentFile } from '../commit/checks/leaks.ts';
import { findUnpublishedFiles, listUntrackedFiles } from '../commit/checks/unpublished.ts';
import { findArtifactsSince, readNewTextFiles, readWork, type TextFile } from '../commit/snapshot.ts';
import { noArtifacts } from '../commit/staging/artifacts.ts';
import { watchClone } from '../commit/staging/stage.ts';
import type { Snapshot, SnapshotRequest } from '../commit/work.ts';
import { attemptPaths, findSkippableFolders, makeReadableForGit, withTempDir } from '../folders.ts';
import type { Base } from '../remote/branches.ts';
import { writeArtifacts } from './attempt-record.ts';
import { hasMerge, type StartPoint } from './start-point.ts';
import { commitMetadataOf, type WorkspaceContext } from './workspace-context.ts';

/**
 * The files in the agent's clone. Knows which commit they build on, and which of them are not the agent's work. Every
 * snapshot of the clone starts from `snapshotRequest`.
 */
export class WorkingTree {
  /** The branch that the attempt starts from, and the commit that the agent's commits build on. */
  readonly base: Base;
  #pending: Pick<StartPoint, 'start' | 'merged'>;
  #mergedTarget: Base | null = null;
  #setUpAtMs = Date.now();
  readonly #context: WorkspaceContext;
  readonly #clone: string;
  /** Files that the setup has changed. Commits exclude these files, because they are not the agent's work. */
  #artifacts = noArtifacts;
  /**
   * The user's private files, such as `.env`, that were copied into the clone for the agent to use. Never published.
   */
  #lentFiles: readonly LentFile[] = [];
  /** Untracked files that existed before the agent started. */
  #preexistingFiles: ReadonlySet<string> = new Set();

  constructor(context: WorkspaceContext) {
    const { point, mirror } = context;
    this.#context = context;
    this.#clone = attemptPaths(context.root).clone;
    this.base = { branch: mirror.base.branch, commit: point.base };
    this.#pending = { start: point.start, merged: point.merged };
  }

  /** As in the start point, until `recordMerge`. */
  get pending(): Pick<StartPoint, 'start' | 'merged'> {
    return this.#pending;
  }

  /** The newer commit of the base branch that has been merged into the files during this attempt. */
  get mergedTarget(): Base | null {
    return this.#mergedTarget;
  }

  /** When the clone was ready for the agent, by the wall clock. */
  get setUpAtMs(): number {
    return this.#setUpAtMs;
  }

  /** `start` marks the agent's commits so far. */
  recordMerge(target: Base, start = this.#pending.start): void {
    this.#pending = { start, merged: target.commit };
    this.#mergedTarget = target;
  }

  get hasLentFiles(): boolean {
    return this.#lentFiles.length > 0;
  }

  get artifacts(): SnapshotRequest['artifacts'] {
    return this.#artifacts;
  }

  /** Returns the clone's HEAD commit, or null if it cannot be read. */
  async readHeadCommit(): Promise<CommitId | null> {
    return (await readHead(this.#clone)).commit;
  }

  /** Makes the clone and the session readable for the peer again: a command in the clone can change their modes. */
  async makeReadable(): Promise<void> {
    const { root, workingCopy } = this.#context;
    const { clone, sessionDir, outputDir } = attemptPaths(root);
    // Ignore errors: if the agent removed the folder, the next read reports the error.
    await chmod(root, 0o700).catch(() => {});
    await makeReadableForGit([clone, sessionDir, outputDir], findSkippableFolders(workingCopy.files));
  }

  /**
   * Remembers the clone's files. `excludeChanges` then keeps the lent files out of every commit, and also what the setup
   * or the base's setup has changed, unless the agent changes that later.
   */
  async recordBeforeSetup(signal: AbortSignal) {
    const { point, root, mirror, workingCopy } = this.#context;
    await using resources = new AsyncDisposableStack();
    const scratch = resources.adopt(await mkdtemp(join(root, 'setup-')), cleanUp);
    const request = this.snapshotRequest(scratch, signal);
    // Only the result of a merge is in no commit.
    const merged = hasMerge(point) ? await readWork(request) : null;
    const isUntouched = merged ? async () => false : await watchClone(request, workingCopy.files);
    const markArtifacts = async () => {
      if (await isUntouched()) return;
      const savedWorkDir = point.saved === point.base ? null : attemptPaths(root).savedWorkDir;
      const [since, gitDir] = merged ? [merged.tree, request.publishDir] : [point.saved, savedWorkDir];
      const afterSetup = this.snapshotRequest(await mkdtemp(join(scratch, 'after-')), signal);
      this.#artifacts = await findArtifactsSince(afterSetup, since, gitDir, attemptPaths(root).originalsPackPrefix);
      await writeArtifacts(root, this.#artifacts);
    };
    const excludeChanges = async (lentFiles: readonly LentFile[]): Promise<void> => {
      await this.makeReadable();
      this.#setUpAtMs = Date.now();
      this.#lentFiles = lentFiles;
      [this.#preexistingFiles] = await awaitAll([
        listUntrackedFiles({ ...request, gitDir: mirror.dir, commit: point.base }),
        markArtifacts(),
      ]);
    };
    return { excludeChanges, ...moveResources(resources) };
  }

  /** Returns the text files that the agent has created. A plan publishes none of them. */
  readNewTextFiles(signal: AbortSignal): Promise<readonly TextFile[]> {
    return withTempDir(this.#context.root, 'new-files-', (scratch) =>
      readNewTextFiles(this.snapshotRequest(scratch, signal)),
    );
  }

  /** Returns the new files that git ignores, but that the base seems to need. For an agent that changed nothing else. */
  findNeededIgnoredFiles(signal: AbortSignal): Promise<readonly string[]> {
    const { commit } = this.base;
    const options = { clone: this.#clone, gitDir: this.#context.mirror.dir, base: commit, commit, signal };
    const preexistingFiles = this.#preexistingFiles;
    return withTempDir(this.#context.root, 'ignored-', (scratch) =>
      findUnpublishedFiles({ ...options, scratch, preexistingFiles }),
    );
  }

  /** Returns the new source files among `paths` that git ignores. `snapshot` is null for no change. */
  async findIgnoredSources(
    paths: readonly string[],
    snapshot: Snapshot | null,
    signal: AbortSignal,
  ): Promise<readonly string[]> {
    const { root, mirror } = this.#context;
    const isNew = (path: string) =>
      !this.#preexistingFiles.has(path) && !this.#lentFiles.some((file) => file.path === path);
    const candidates = [...new Set(paths)].filter((path) => isNew(path) && mayBeSource(path));
    if (candidates.length === 0) return [];
    const { gitDir, commit } = snapshot ?? { gitDir: mirror.dir, commit: this.base.commit };
    return withTempDir(root, 'ignored-', (scratch) =>
      keepIgnored(candidates, { clone: this.#clone, gitDir, commit, scratch, signal }),
    );
  }

  /**
   * Fetches what the agent may have fetched and merged, so that those commits are not mistaken for its own. Returns false
   * if the fetch failed.
   */
  async syncMirror(signal: AbortSignal): Promise<boolean> {
    return !(await hasFetched(this.#clone)) || this.#context.refreshMirror(signal);
  }

  /** Builds a snapshot request whose `publishDir` is inside `scratch`. Some callers override that path. */
  snapshotRequest(scratch: string, signal: AbortSignal): SnapshotRequest {
    const { mirror, point, files, submodules } = this.#context;
    return {
      ...commitMetadataOf(this.#context),
      clone: this.#clone,
      mirrorDir: mirror.dir,
      publishDir: join(scratch, 'repository.git'),
      scratch,
      base: this.base.commit,
      remoteBase: point.remoteBase,
      baseFiles: files,
      ...this.pending,
      submodules: submodules.mirrorDirsByPath,
      review: this.#context.restoredWork?.review ?? null,
      canAskAgent: this.#context.canAskAgent === true,
      artifacts: this.#artifacts,
      setUpAtMs: this.setUpAtMs,
      lentFiles: this.#lentFiles,
      signal,
    };
  }
}

import { mkdir, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { awaitAll } from '../../base/await-all.ts';
import type { RetentionStatus } from '../../protocol/agent.ts';
import { startBranchOf, type Task } from '../../protocol/record.ts';
import { shortTaskId, type TaskId } from '../../protocol/values/ids.ts';
import { type SavedCheckpoint, unpackCheckpoint } from '../bundle.ts';
import { checkOutBase, cloneGitOptions, createAgentClone, resolveTaskFolder } from '../clone.ts';
import { isAttributesFile, usesLfs } from '../commit/checks/lfs.ts';
import { readChecks } from '../commit/commit.ts';
import { rethrowAsBadResult } from '../commit/import.ts';
import { findForcePushedTip } from '../commit/rewritten.ts';
import { readCommitConventions } from '../commit/sign-off.ts';
import { writeDefaultExcludes } from '../commit/staging/default-excludes.ts';
import { changedPaths, listTreeFiles } from '../commit/staging/index-files.ts';
import { markUnmodified } from '../commit/staging/unmodified.ts';
import { cloneSubmodules } from '../commit/submodules.ts';
import { attemptPaths, removeFolder, tryRemoveFolder } from '../folders.ts';
import { GitError, type GitRemote } from '../git.ts';
import { fetchCommit, type Mirror, type Mirrors } from '../mirror.ts';
import { prepareWorkTree } from '../pull-branch.ts';
import { readArtifacts, readAttemptRecord } from './attempt-record.ts';
import { packRetainedWork } from './pack-retained.ts';
import { pruneRetainedWorkspaces, retainWorkspace } from './retained.ts';
import { createRunningFolder, removeIfEmpty, visibleFolder } from './running-folder.ts';
import { hasUnsavedWork } from './unsaved.ts';
import { Workspace } from './workspace.ts';
import type { Attempt, RestoredWork, WorkspaceContext } from './workspace-context.ts';

export interface OpenWorkspaceRequest extends Attempt {
  readonly remote: GitRemote;
  /** The checkpoint to continue from. Null starts from the repository alone. */
  readonly saved: SavedCheckpoint | null;
  /** If set, continue from the retained workspace of this task instead of `saved`. */
  readonly keptOf: TaskId | null;
  /** Earlier, already published work on the same pull request. Only its session is restored. */
  readonly published: SavedCheckpoint | null;
  /** Returns the default commit subject, in the style of the repository's recent `subjects`. */
  readonly subjectLike: (subjects: readonly string[]) => string;
  /** Called after the fetch and before the clone. Throw to skip the clone. */
  readonly onFetched?: (mirror: Mirror) => Promise<void>;
  readonly signal: AbortSignal;
}

const folderPurpose = 'attempts';

/**
 * Creates and cleans up the workspaces of this PC's attempts. They live in `work` in the state folder or, without a
 * sandbox, in `visibleFolder`.
 */
export class Workspaces {
  readonly #home: string;
  readonly #sandboxRemapsClones: boolean;
  readonly #folder: string;
  readonly #mirrors: Mirrors;
  readonly #fateOf: (task: TaskId) => RetentionStatus;

  constructor(home: string, mirrors: Mirrors, fateOf: (task: TaskId) => RetentionStatus, sandboxRemapsClones = true) {
    this.#home = home;
    this.#sandboxRemapsClones = sandboxRemapsClones;
    this.#folder = join(home, 'work');
    this.#mirrors = mirrors;
    this.#fateOf = fateOf;
  }

  /**
   * Removes the folders that a killed peer left behind, but retains those with unsaved work. Call this before the first
   * attempt starts.
   */
  async sweep(): Promise<void> {
    for (const folder of [this.#folder, await visibleFolder(this.#home, folderPurpose)].filter((dir) => dir !== null)) {
      for (const name of await readdir(folder).catch(() => [])) {
        if (name.startsWith('kept-')) continue;
        const root = join(folder, name);
        await ((await this.#shouldRetain(root)) ? retainWorkspace(this.#folder, root) : tryRemoveFolder(root));
      }
      await removeIfEmpty(folder);
    }
    await this.clean();
  }

  /** Removes retained workspaces that have expired or that no task needs. */
  clean(): Promise<void> {
    return pruneRetainedWorkspaces(this.#folder, (task) => this.#isSettled(task));
  }

  async #shouldRetain(root: string): Promise<boolean> {
    const record = await readAttemptRecord(root);
    if (record === null || this.#isSettled(record.task)) return false;
    const mirrorDir = this.#mirrors.pathOf(record.mirror);
    return hasUnsavedWork({ ...record, root, mirrorDir, submodules: new Map(), artifacts: await readArtifacts(root) });
  }

  #isSettled(task: TaskId): boolean {
    return this.#fateOf(task) === 'settled';
  }

  /**
   * Creates an attempt's workspace, from the saved work of an earlier attempt if there is any. Cleans up on failure.
   *
   * @throws GitError and WorkspaceError.
   */
  async open(request: OpenWorkspaceRequest): Promise<Workspace> {
    const { task, attempt, remote, signal } = request;
    const mirror = await this.#mirrors.refresh(remote, startBranchOf(task.body), signal);
    const name = `${shortTaskId(task.id)}-${attempt}`;
    const folder = this.#sandboxRemapsClones
      ? this.#folder
      : await createRunningFolder(this.#home, folderPurpose, this.#folder);
    const root = join(folder, name);
    await removeFolder(root);
    try {
      await request.onFetched?.(mirror);
      const workspace = await this.#populate(root, mirror, request, {
        retain: () => retainWorkspace(this.#folder, root),
      });
      await workspace.writeRecord();
      return workspace;
    } catch (error) {
      // Check the disk before removing the folder, which would free space.
      const cause = await this.#mirrors.checkDisk().then(
        () => error,
        (diskError: unknown) => diskError,
      );
      await removeFolder(root);
      mirror.release();
      if (cause instanceof GitError && cause.code === 'failed') await this.#mirrors.discard(remote.url);
      throw cause;
    }
  }

  async #populate(
    root: string,
    mirror: Mirror,
    request: OpenWorkspaceRequest,
    callbacks: Pick<WorkspaceContext, 'retain'>,
  ): Promise<Workspace> {
    const { task, attempt, event, identity, coAuthor, session, remote, signal } = request;
    const { clone, folder, sessionDir, savedDir } = attemptPaths(root);
    await mkdir(root, { recursive: true, mode: 0o700 });
    for (const dir of [folder, sessionDir]) await mkdir(dir);
    const [custom] = await awaitAll([
      readCommitConventions(mirror.base.commit, { gitDir: mirror.dir, signal }),
      createAgentClone(clone, mirror.dir, request),
    ]);
    const title = request.subjectLike(custom.subjects);
    const retainedScratch = join(root, 'kept');
    const earlierWork = await this.#findEarlierWork(retainedScratch, mirror, title, request);
    if (earlierWork !== null) await fetchCommit(mirror.dir, remote, earlierWork.base, signal);
    const { saved, hasMoved } = await selectSavedWork(task, earlierWork, mirror, signal);
    const base = saved === null || hasMoved ? mirror.base : { ...mirror.base, commit: saved.base };
    const restored = saved === null ? null : await restore(root, mirror.dir, saved, signal);
    const { published } = request;
    const changedSince = published === null ? null : await restoreSession(root, mirror, published, signal);
    await removeFolder(retainedScratch);
    const [files] = await awaitAll([
      listTreeFiles(base.commit, { gitDir: mirror.dir, signal }),
      checkOutBase(clone, base, request),
    ]);
    await markUnmodified(clone, cloneGitOptions(clone, signal), files);
    await writeDefaultExcludes(
      join(clone, '.git'),
      files.map(({ path }) => path),
    );
    const merged = await prepareWorkTree({ clone, savedDir, mirror, task, saved, hasMoved, signal });
    const cwd = await resolveTaskFolder(clone, task.body.path);
    const hasLfs = files.some(isAttributesFile) && (await usesLfs(mirror.dir, base.commit, signal));
    const submoduleRequest = {
      gitDir: mirror.dir,
      commit: base.commit,
      files,
      remote,
      mirrors: this.#mirrors,
      clone,
      signal,
    };
    const submodules = await cloneSubmodules(submoduleRequest);
    const start = hasMoved ? base.commit : (saved?.commit ?? base.commit);
    const isInCheckpoint = request.keptOf === null && !hasMoved;
    const work = {
      base,
      files,
      merged,
      start,
      cwd,
      isContinued: saved !== null,
      saved: isInCheckpoint ? restored : null,
    };
    const attemptInfo = { task, title, custom, attempt, event, identity, coAuthor, session, changedSince, ...work };
    const refresh = async (signal: AbortSignal): Promise<boolean> => {
      const handle = await this.#mirrors.acquire(remote, signal).catch(() => null);
      handle?.release();
      return handle !== null;
    };
    return new Workspace({
      root,
      ...callbacks,
      mirror,
      mirrors: this.#mirrors,
      remote,
      refresh,
      submodules,
      usesLfs: hasLfs,
      ...attemptInfo,
    });
  }

  /** Returns the saved work to continue from. A retained workspace is first packed into `scratch`. */
  async #findEarlierWork(
    scratch: string,
    { dir }: Mirror,
    title: string,
    request: OpenWorkspaceRequest,
  ): Promise<SavedCheckpoint | null> {
    const { keptOf, saved } = request;
    if (keptOf === null) return saved;
    const paths = { workFolder: this.#folder, mirrorDir: dir, scratch };
    // A git failure here means that the retained workspace is corrupt. Convert the GitError, or `open` would discard
    // the mirror.
    return packRetainedWork(keptOf, { ...request, ...paths, title }).catch(rethrowAsBadResult);
  }
}

/**
 * Decides whether to use the saved work. `hasMoved` means that the work must be reapplied to the branch's new tip,
 * because someone pushed to the pull request or rewrote the base. If so, a half-resolved merge is dropped, because the
 * merge must start over.
 */
async function selectSavedWork({ body }: Task, saved: SavedCheckpoint | null, mirror: Mirror, signal: AbortSignal) {
  const { branch, commit: tip } = mirror.base;
  const isPull = body.source.type === 'pull';
  const hasMoved =
    saved !== null &&
    (isPull ? saved.base !== tip : (await findForcePushedTip(saved.base, branch, mirror, signal)) !== null);
  const isMerge = body.source.type === 'pull' && body.source.why === 'conflict';
  return hasMoved && isMerge ? { saved: null, hasMoved: false } : { saved, hasMoved };
}

/** Restores the session of earlier, published work. Returns the files that changed on the branch since then. */
async function restoreSession(root: string, { dir, base }: Mirror, published: SavedCheckpoint, signal: AbortSignal) {
  await restore(root, dir, published, signal);
  const { savedDir: gitDir } = attemptPaths(root);
  return changedPaths(published.commit, base.commit, { gitDir, signal });
}

async function restore(
  root: string,
  mirrorDir: string,
  saved: SavedCheckpoint,
  signal: AbortSignal,
): Promise<RestoredWork> {
  const scratch = join(root, 'restored');
  await mkdir(scratch);
  const { savedDir: gitDir, sessionDir } = attemptPaths(root);
  const unpackRequest = {
    ...saved,
    gitDir,
    mirrorDir,
    sessionDir: saved.withSession ? sessionDir : null,
    scratch,
    signal,
  };
  const contents = await unpackCheckpoint(unpackRequest);
  return { ...contents, ...(await readChecks(saved.commit, { gitDir, signal })) };
}

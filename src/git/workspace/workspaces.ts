import { randomUUID } from 'node:crypto';
import { mkdirSync } from 'node:fs';
import { mkdir, readdir } from 'node:fs/promises';
import { isAbsolute, join } from 'node:path';
import { awaitAll } from '../../base/await-all.ts';
import { exists } from '../../base/files/inspect.ts';
import { cleanUp } from '../../base/files/remove.ts';
import type { RetentionStatus } from '../../protocol/agent.ts';
import { resultBranchOf, startBranchOf } from '../../protocol/task/branch-names.ts';
import { onlyResolvesConflict } from '../../protocol/task/conflict.ts';
import { type CommitId, shortTaskId, type TaskId } from '../../protocol/values/ids.ts';
import { type BaseKey, type BaseLease, Bases, withAccess } from '../base/bases.ts';
import { openView } from '../base/view.ts';
import { cloneFolderName, resolveTaskFolder } from '../clone.ts';
import { isAttributesFile, listFilters } from '../commit/checks/filters.ts';
import { withAttribution } from '../commit/commit.ts';
import { readCommitConventions } from '../commit/sign-off.ts';
import { freeBytesOf } from '../disk-space.ts';
import { type GitFileEntry, listTreeFiles } from '../file-entries.ts';
import { attemptPaths, removeFolderInBackground } from '../folders.ts';
import { GitError, type GitRemote } from '../git.ts';
import { findMergeBase, isAncestor, readCommitFile } from '../git-queries.ts';
import { type Mirror, type Mirrors, readRemoteBranches } from '../mirror.ts';
import { copiesKeyOf } from '../other-repositories.ts';
import { readArtifacts, readAttemptRecord } from './attempt-record.ts';
import { withPristineClone } from './baseline.ts';
import { restoreEarlierWork } from './earlier-work.ts';
import { noMerge, type StartingMerge } from './merging/routine-merge.ts';
import type { BasePurpose, OpenWorkspaceRequest } from './open-request.ts';
import { listRetainedWorkspaces, pruneRetainedWorkspaces, retainWorkspace } from './retained/retained.ts';
import { hasUnsavedWork } from './retained/unsaved.ts';
import { hasMerge, type StartPoint } from './start-point.ts';
import { createVisibleFolder, findVisibleFolder, removeVisibleFolderIfEmpty } from './visible-folder.ts';
import { Workspace } from './workspace.ts';
import type { WorkspaceContext } from './workspace-context.ts';

interface BaseUse extends Pick<WorkspaceContext, 'withView' | 'commitConventions'> {
  /** The files of the branch that the attempt starts from. */
  readonly tipFiles: readonly GitFileEntry[];
  readonly trusted: BaseKey | null;
}

interface CloneStart extends Pick<BaseUse, 'trusted'> {
  readonly point: StartPoint;
  /** The files of the start point's base commit. */
  readonly files: readonly GitFileEntry[];
  readonly checkOut: (clone: string) => Promise<StartingMerge>;
}

/** A folder in which a view can be opened. */
interface ViewFolder {
  readonly root: string;
  readonly lease: BaseLease | null;
  readonly close: WorkspaceContext['closeFolder'];
}

const visibleFolderPurpose = 'attempts';

/**
 * Creates and cleans up the workspaces of this PC's attempts. The state folder is usually hidden, and many tools ignore
 * files below a hidden folder. So workspaces are in a non-hidden folder, unless a sandbox mounts the clone at another
 * path. In that case they are in `<stateDir>/work`.
 */
export class Workspaces {
  readonly bases: Bases;
  readonly #stateDir: string;
  readonly #sandboxRemapsClones: boolean;
  readonly #workFolder: string;
  readonly #mirrors: Mirrors;
  readonly #retentionStatusOf: (task: TaskId) => RetentionStatus;

  constructor(
    stateDir: string,
    mirrors: Mirrors,
    retentionStatusOf: (task: TaskId) => RetentionStatus,
    sandboxRemapsClones = true,
    readFreeBytes = freeBytesOf,
  ) {
    this.bases = new Bases(stateDir, readFreeBytes, sandboxRemapsClones);
    this.#stateDir = stateDir;
    this.#sandboxRemapsClones = sandboxRemapsClones;
    this.#workFolder = join(stateDir, 'work');
    this.#mirrors = mirrors;
    this.#retentionStatusOf = retentionStatusOf;
  }

  /**
   * Removes the workspaces that a killed peer left behind. Retains (renames and keeps) those with unsaved work. Call
   * this before the first attempt starts.
   */
  async cleanUpAfterCrash(): Promise<void> {
    for (const folder of [this.#workFolder, await findVisibleFolder(this.#stateDir, visibleFolderPurpose)].filter(
      (dir) => dir !== null,
    )) {
      for (const name of await readdir(folder).catch(() => [])) {
        if (name.startsWith('kept-')) continue;
        const root = join(folder, name);
        await ((await this.#shouldRetain(root)) ? retainWorkspace(this.#workFolder, root) : cleanUp(root));
      }
      await removeVisibleFolderIfEmpty(folder);
    }
    await this.pruneRetained();
  }

  /** Removes retained workspaces that have expired or that no task needs. */
  pruneRetained(): Promise<void> {
    return pruneRetainedWorkspaces(this.#workFolder, (task) => this.#isDoneOrCancelled(task));
  }

  /** Returns the names of the mirrors that retained workspaces read. */
  async listMirrorsOfRetained(): Promise<readonly string[]> {
    const retained = await listRetainedWorkspaces(this.#workFolder);
    const records = await Promise.all(retained.map(({ path }) => readAttemptRecord(path)));
    return records.flatMap((record) => record?.mirror ?? []);
  }

  async #shouldRetain(root: string): Promise<boolean> {
    const record = await readAttemptRecord(root);
    if (record === null || this.#isDoneOrCancelled(record.task)) return false;
    const mirrorDir = this.#mirrors.pathOf(record.mirror);
    return hasUnsavedWork({ ...record, root, mirrorDir, submodules: new Map(), artifacts: await readArtifacts(root) });
  }

  #isDoneOrCancelled(task: TaskId): boolean {
    return this.#retentionStatusOf(task) === 'settled';
  }

  /**
   * Creates an attempt's workspace, from the saved work of an earlier attempt if there is any. Cleans up on failure.
   *
   * @throws GitError and WorkspaceError.
   */
  async open(request: OpenWorkspaceRequest): Promise<Workspace> {
    const { task, attempt, remote, signal } = request;
    const mirror = await this.#mirrors.refresh(remote, startBranchOf(task.body), signal);
    let folder: ViewFolder | null = null;
    try {
      await request.onFetched?.(mirror);
      const tipOptions = { gitDir: mirror.dir, isImmutable: true, signal };
      const [tipFiles, commitConventions] = await awaitAll([
        listTreeFiles(mirror.base.commit, tipOptions),
        readCommitConventions(mirror.base.commit, tipOptions),
      ]);
      const trusted = await findTrustedBranch(mirror, tipFiles, request);
      const withView = this.#createWithView(mirror, trusted, request);
      // New work on the trusted branch saves its own view. Other work needs the base where it left that branch.
      const { savedWork, retainedTaskId } = request;
      if (trusted && (mirror.base.commit !== trusted.tip || savedWork !== null || retainedTaskId !== null)) {
        const options = { gitDir: mirror.dir, signal };
        const startsFrom = savedWork && savedWork.commit !== savedWork.base ? savedWork.base : mirror.base.commit;
        const forkPoint = findMergeBase(startsFrom, trusted.tip, options).catch(() => null);
        await this.#advanceBase(await forkPoint, trusted, withView, request, 'agent');
      }
      folder = await this.#openFolder(`${shortTaskId(task.id)}-${attempt}`, trusted);
      const workspace = await this.#populate(folder, mirror, request, {
        tipFiles,
        commitConventions,
        trusted,
        withView,
      });
      await workspace.writeMetadataFile();
      return workspace;
    } catch (error) {
      // Check first whether a full disk caused the error. Removing the folder frees space and would hide that cause.
      const cause = await this.#mirrors.requireWritableDisk().then(
        () => error,
        (diskError: unknown) => diskError,
      );
      await folder?.close('remove').catch(() => {});
      mirror.release();
      if (cause instanceof GitError && cause.code === 'failed') await this.#mirrors.discard(remote.url);
      throw cause;
    }
  }

  /** Creates an empty folder. A view that commands see at its real path gets the same folder each time. */
  async #openFolder(name: string, trusted: BaseKey | null, change: CommitId | null = null): Promise<ViewFolder> {
    const parent = this.#sandboxRemapsClones
      ? this.#workFolder
      : await createVisibleFolder(this.#stateDir, visibleFolderPurpose, this.#workFolder);
    const lease = trusted && this.bases.lease(trusted, change);
    const root = join(parent, this.#sandboxRemapsClones ? name : (lease?.name ?? name));
    const close: ViewFolder['close'] = async (fate) => {
      try {
        if (fate === 'retain') return await retainWorkspace(this.#workFolder, root);
        if (fate === 'reuse') await lease?.giveBack(root);
        await (fate === 'reuse' ? this.#trash(root).catch(() => cleanUp(root)) : cleanUp(root));
        return null;
      } finally {
        await removeVisibleFolderIfEmpty(parent);
        lease?.release();
      }
    };
    try {
      // An earlier attempt may have left unsaved work, or files that cannot be deleted, such as Docker's.
      if (await exists(root))
        await ((await this.#shouldRetain(root)) ? retainWorkspace(this.#workFolder, root) : this.#trash(root));
      await mkdir(root, { recursive: true, mode: 0o700 });
    } catch (error) {
      lease?.release();
      throw error;
    }
    return { root, lease, close };
  }

  /** The peer empties `tmp` at every start, which completes an interrupted deletion. */
  #trash(root: string): Promise<void> {
    return removeFolderInBackground(root, join(this.#stateDir, 'tmp'));
  }

  #createWithView(
    mirror: Mirror,
    trusted: BaseKey | null,
    request: OpenWorkspaceRequest,
  ): WorkspaceContext['withView'] {
    const { task, remote, identity, others } = request;
    const repositoryName = cloneFolderName(task.body.repository);
    const source = { mirrorDir: mirror.dir, mirrors: this.#mirrors, remote, identity, repositoryName, others };
    const isInPlace = !this.#sandboxRemapsClones;
    const withView: WorkspaceContext['withView'] = async (at, action) => {
      if (trusted && at.source) await this.#catchUpBase(trusted, withView, request);
      const change = at.source ? at.commit : null;
      const { root, lease, close } = await this.#openFolder(`base-${randomUUID()}`, trusted, change);
      const viewRequest = { ...source, ...at, root, lease, trustedTip: trusted?.tip ?? null, isInPlace };
      return withPristineClone(viewRequest, action).finally(() => close('reuse'));
    };
    return withView;
  }

  /** Where each view has a base of its own, a view that only checks the agent's commits would never get one. */
  async #catchUpBase(trusted: BaseKey, withView: WorkspaceContext['withView'], request: OpenWorkspaceRequest) {
    if (this.#sandboxRemapsClones) return;
    await this.#advanceBase(await this.bases.readCommit(trusted, 1), trusted, withView, request, 'checks');
  }

  /** Builds the base of the next view up to a commit of the trusted branch, unless it has that commit. */
  async #advanceBase(
    commit: CommitId | null,
    trusted: BaseKey,
    withView: WorkspaceContext['withView'],
    { basePolicy, signal }: OpenWorkspaceRequest,
    purpose: BasePurpose,
  ): Promise<void> {
    if (!basePolicy?.build || commit === null) return;
    const options = { gitDir: trusted.mirrorDir, signal };
    const builtCommit = await this.bases.readCommit(trusted);
    if (builtCommit && (await isAncestor(commit, builtCommit, options).catch(() => false))) return;
    await basePolicy.build(withView, { commit, files: await listTreeFiles(commit, options) }, trusted.branch, purpose);
  }

  async #populate(
    folder: ViewFolder,
    mirror: Mirror,
    request: OpenWorkspaceRequest,
    baseUse: BaseUse,
  ): Promise<Workspace> {
    const { task, remote, signal } = request;
    const { tipFiles, commitConventions, trusted } = baseUse;
    const { root } = folder;
    const { executorDir, sessionDir, outputDir } = attemptPaths(root);
    for (const dir of [executorDir, sessionDir, outputDir]) mkdirSync(dir);
    const title = request.formatSubject(commitConventions.recentSubjects);
    const coAuthor = await resolveCoAuthor(request, mirror, tipFiles);
    const restoreRequest = { ...request, coAuthor, root, workFolder: this.#workFolder, mirror, title };
    const { checkOut, ...earlierWork } = await restoreEarlierWork(restoreRequest);
    const { point, hasEarlierWork } = earlierWork;
    const { base } = point;
    const files = base === mirror.base.commit ? tipFiles : await listTreeFiles(base, { gitDir: mirror.dir, signal });
    const filters = files.some(isAttributesFile) ? await listFilters([base], { gitDir: mirror.dir, signal }) : [];
    const { view, cwd, merge } = await this.#openClone(folder, mirror, request, { point, files, trusted, checkOut });
    const isResolvedByPeer = merge.isRoutine && !hasEarlierWork && onlyResolvesConflict(task.body);
    return new Workspace({
      ...request,
      ...earlierWork,
      ...this.#createViewPreparation(folder, request, baseUse),
      coAuthor: isResolvedByPeer ? null : coAuthor,
      root,
      mirror,
      refreshMirror: (refreshSignal) => this.#tryRefreshMirror(remote, refreshSignal),
      submodules: view.submodules,
      filters,
      title,
      commitConventions,
      conflicts: merge.conflicts,
      isResolvedByPeer,
      files,
      view,
      cwd,
    });
  }

  /** Opens the agent's view at the base commit, and applies the earlier work to it. */
  async #openClone(
    { root, lease }: ViewFolder,
    mirror: Mirror,
    { task, identity, remote, others, basePolicy, signal }: OpenWorkspaceRequest,
    { point, files, trusted, checkOut }: CloneStart,
  ) {
    const { clone } = attemptPaths(root);
    let merge = noMerge;
    const apply = async (): Promise<void> => {
      merge = await checkOut(clone);
    };
    const work = { hasMerge: hasMerge(point), apply };
    const view = await openView({
      root,
      lease,
      isCold: basePolicy?.isCold ?? false,
      trustedTip: trusted?.tip ?? null,
      mirrorDir: mirror.dir,
      mirrors: this.#mirrors,
      remote,
      identity,
      others,
      isInPlace: !this.#sandboxRemapsClones,
      branch: resultBranchOf(task),
      commit: point.base,
      files,
      work: point.saved !== point.base || work.hasMerge ? work : undefined,
      signal,
    });
    const cwd = await resolveTaskFolder(clone, task.body.path).catch((error: unknown) => {
      for (const { release } of view.submodules.mirrors) release();
      throw error;
    });
    return { view, cwd, merge };
  }

  /** The view for the checks is prepared while the agent works. Using a view or closing the folder waits for that. */
  #createViewPreparation(
    folder: ViewFolder,
    request: OpenWorkspaceRequest,
    { trusted, withView }: BaseUse,
  ): Pick<WorkspaceContext, 'prepareView' | 'withView' | 'closeFolder'> {
    let prepared = Promise.resolve();
    return {
      prepareView: () => {
        if (trusted === null) return;
        this.bases.prepare(trusted);
        // After a failure, `withView` tries again.
        if (request.basePolicy?.canBuildBesideAgent)
          prepared = this.#catchUpBase(trusted, withView, request).catch(() => {});
      },
      withView: (at, action) => prepared.then(() => withView(at, action)),
      closeFolder: (fate) => prepared.then(() => folder.close(fate)),
    };
  }

  async #tryRefreshMirror(remote: GitRemote, signal: AbortSignal): Promise<boolean> {
    const handle = await this.#mirrors.acquire(remote, signal).catch(() => null);
    handle?.release();
    return handle !== null;
  }
}

/** Applies the attribution settings of the branch that the attempt starts from. */
async function resolveCoAuthor(request: OpenWorkspaceRequest, mirror: Mirror, tipFiles: readonly GitFileEntry[]) {
  const readFile = async (path: string) =>
    tipFiles.some((file) => file.path === path)
      ? readCommitFile(mirror.base.commit, path, { gitDir: mirror.dir, signal: request.signal })
      : null;
  return withAttribution(request.coAuthor, (await request.readAttribution?.(readFile)) ?? true);
}

/** Names the base that the task uses. Returns null if it needs none, or if no branch can be trusted. */
async function findTrustedBranch(
  mirror: Mirror,
  files: readonly GitFileEntry[],
  request: OpenWorkspaceRequest,
): Promise<BaseKey | null> {
  const { basePolicy, remote, others = [] } = request;
  if (basePolicy === undefined || (others.length === 0 && !basePolicy.isNeededFor(files))) return null;
  const branch = basePolicy.watchedBranch ?? remote.defaultBranch ?? (await findDefaultBranch(mirror, request)) ?? '';
  const tip = mirror.branches.get(branch);
  // These names hold an agent's work.
  if (tip === undefined || /^(?:peer|task)\//.test(branch)) return null;
  const fingerprint = withAccess(basePolicy.fingerprint, { remote, others, files });
  return { mirrorDir: mirror.dir, branch, tip, fingerprint, copies: copiesKeyOf(others) };
}

/** A person's folder may have a contributor's branch checked out, so its `HEAD` is the last resort. */
async function findDefaultBranch({ base, branches }: Mirror, { task, remote, signal }: OpenWorkspaceRequest) {
  const isCheckout = isAbsolute(remote.url) && (await exists(join(remote.url, '.git')));
  if (!isCheckout && startBranchOf(task.body) === null) return base.branch;
  const found = await readRemoteBranches(remote, signal).catch(() => null);
  if (found === null || !isCheckout) return found?.defaultBranch;
  return found.originDefaultBranch ?? ['main', 'master'].find((name) => branches.has(name)) ?? found.defaultBranch;
}

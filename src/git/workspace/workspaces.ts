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
import { readSavedProgress, type SavedCheckpoint, unpackCheckpoint } from '../bundle.ts';
import { cloneFolderName, resolveTaskFolder } from '../clone.ts';
import { isAttributesFile, usesLfs } from '../commit/checks/lfs.ts';
import { readCheckTrailers, withAttribution } from '../commit/commit.ts';
import { rethrowAsBadResult } from '../commit/import.ts';
import { readCommitConventions } from '../commit/sign-off.ts';
import { changedPaths, type GitFileEntry, listTreeFiles } from '../commit/staging/index-files.ts';
import { freeBytesOf } from '../disk-space.ts';
import { attemptPaths, removeFolderInBackground } from '../folders.ts';
import { GitError, type GitOptions, type GitRemote } from '../git.ts';
import { findMergeBase, isAncestor, readCommitFile } from '../git-queries.ts';
import { fetchCommit, type Mirror, type Mirrors, readRemoteBranches } from '../mirror.ts';
import { copiesKeyOf } from '../other-repositories.ts';
import { readArtifacts, readAttemptRecord } from './attempt-record.ts';
import { type Baseline, withPristineClone } from './baseline.ts';
import { packRetainedWork } from './pack-retained.ts';
import { listRetainedWorkspaces, pruneRetainedWorkspaces, retainWorkspace } from './retained.ts';
import { noMerge } from './routine-merge.ts';
import { checkOutStartPoint, findStartPoint, hasMerge, type StartPoint } from './start-point.ts';
import { hasUnsavedWork } from './unsaved.ts';
import { createVisibleFolder, findVisibleFolder, removeVisibleFolderIfEmpty } from './visible-folder.ts';
import { Workspace } from './workspace.ts';
import type { Attempt, RestoredWork, WorkspaceContext } from './workspace-context.ts';

/** How a task uses its repository's base. */
export interface BasePolicy extends Pick<BaseKey, 'fingerprint'> {
  /** Whether a commit with these files needs a base. A few files without a setup are quicker to check out again. */
  readonly isNeededFor: (files: readonly GitFileEntry[]) => boolean;
  /** The task's base branch, if a watch names it. It is then trusted, in place of the default branch. */
  readonly watchedBranch: string | null;
  /** Whether to leave out what the base has installed and built. */
  readonly isCold: boolean;
  /** False for the user's own setup command, which may need the ports or the database that the agent uses. */
  readonly canBuildBesideAgent: boolean;
  /** Runs the setup in a view of the trusted branch. Null if no agent will run. */
  readonly build:
    | ((withView: WorkspaceContext['withView'], at: Baseline, branch: string, purpose: BasePurpose) => Promise<void>)
    | null;
}

/** An agent needs a base that is built. The checks need only its packages. */
type BasePurpose = 'agent' | 'checks';

export interface OpenWorkspaceRequest extends Attempt {
  readonly remote: GitRemote;
  /** The work that an earlier attempt saved. Null means a fresh start. */
  readonly savedWork: SavedCheckpoint | null;
  /**
   * An earlier task that left its workspace, with unsaved work, on this PC. If set, that workspace is used instead of
   * `savedWork`.
   */
  readonly retainedTaskId: TaskId | null;
  /**
   * Earlier, already published work on the same pull request. Only the agent's session and output are
   * restored from it.
   */
  readonly publishedWork: SavedCheckpoint | null;
  /** Returns the default commit subject, in the style of the repository's recent commit subjects. */
  readonly formatSubject: (subjects: readonly string[]) => string;
  /** Whether `coAuthor` is credited, or with which trailers. `readFile` reads the branch that the attempt starts from. */
  readonly readAttribution?: (
    readFile: (path: string) => Promise<string | null>,
  ) => Promise<boolean | readonly string[]>;
  /** Without it, the workspace gets a fresh clone. */
  readonly basePolicy?: BasePolicy;
  /** Called after the fetch and before the clone. Throw to skip the clone. */
  readonly onFetched?: (mirror: Mirror) => Promise<void>;
  readonly signal: AbortSignal;
}

interface BaseUse extends Pick<WorkspaceContext, 'withView' | 'commitConventions'> {
  /** The files of the branch that the attempt starts from. */
  readonly tipFiles: readonly GitFileEntry[];
  readonly trusted: BaseKey | null;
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
    { tipFiles, commitConventions, trusted, withView }: BaseUse,
  ): Promise<Workspace> {
    const { task, identity, remote, signal } = request;
    const { root, lease } = folder;
    const { clone, executorDir, sessionDir, outputDir, savedWorkDir } = attemptPaths(root);
    for (const dir of [executorDir, sessionDir, outputDir]) mkdirSync(dir);
    const title = request.formatSubject(commitConventions.recentSubjects);
    const readFile = async (path: string) =>
      tipFiles.some((file) => file.path === path)
        ? readCommitFile(mirror.base.commit, path, { gitDir: mirror.dir, signal })
        : null;
    const coAuthor = withAttribution(request.coAuthor, (await request.readAttribution?.(readFile)) ?? true);
    const retainedScratch = join(root, 'kept');
    const savedWork = await this.#findEarlierWork(retainedScratch, mirror, title, { ...request, coAuthor });
    if (savedWork !== null) await fetchCommit(mirror.dir, remote, savedWork.base, signal);
    const restoredWork = savedWork === null ? null : await restoreCheckpoint(root, mirror.dir, savedWork, signal);
    const startRequest = { task, mirror, savedWork, savedWorkDir, scratch: join(root, 'restored'), identity, signal };
    const point = await findStartPoint(startRequest);
    const { base } = point;
    const { publishedWork } = request;
    const filesChangedSinceSession =
      publishedWork === null
        ? await listChangesSinceSaved(savedWork, point, { gitDir: savedWorkDir, signal })
        : await restoreSession(root, mirror, publishedWork, signal);
    await cleanUp(retainedScratch);
    const files = base === mirror.base.commit ? tipFiles : await listTreeFiles(base, { gitDir: mirror.dir, signal });
    const hasLfs = files.some(isAttributesFile) && (await usesLfs(mirror.dir, base, signal));
    let merge = noMerge;
    const apply = async (): Promise<void> => {
      merge = await checkOutStartPoint(clone, point, startRequest);
    };
    const work = { hasMerge: hasMerge(point), apply };
    const view = await openView({
      root,
      lease,
      isCold: request.basePolicy?.isCold ?? false,
      trustedTip: trusted?.tip ?? null,
      mirrorDir: mirror.dir,
      mirrors: this.#mirrors,
      remote,
      identity,
      others: request.others,
      isInPlace: !this.#sandboxRemapsClones,
      branch: resultBranchOf(task),
      commit: base,
      files,
      work: point.saved !== base || work.hasMerge ? work : undefined,
      signal,
    });
    const { submodules } = view;
    const cwd = await resolveTaskFolder(clone, task.body.path).catch((error: unknown) => {
      for (const { release } of submodules.mirrors) release();
      throw error;
    });
    const refreshMirror = async (signal: AbortSignal): Promise<boolean> => {
      const handle = await this.#mirrors.acquire(remote, signal).catch(() => null);
      handle?.release();
      return handle !== null;
    };
    let prepared = Promise.resolve();
    const prepareView = (): void => {
      if (trusted === null) return;
      this.bases.prepare(trusted);
      // After a failure, `withView` tries again.
      if (request.basePolicy?.canBuildBesideAgent)
        prepared = this.#catchUpBase(trusted, withView, request).catch(() => {});
    };
    const isResolvedByPeer = merge.isRoutine && savedWork === null && onlyResolvesConflict(task.body);
    return new Workspace({
      ...request,
      coAuthor: isResolvedByPeer ? null : coAuthor,
      root,
      closeFolder: (fate) => prepared.then(() => folder.close(fate)),
      mirror,
      refreshMirror,
      submodules,
      usesLfs: hasLfs,
      title,
      commitConventions,
      filesChangedSinceSession,
      conflicts: merge.conflicts,
      isResolvedByPeer,
      point,
      files,
      view,
      withView: (at, action) => prepared.then(() => withView(at, action)),
      prepareView,
      cwd,
      hasEarlierWork: savedWork !== null,
      savedProgress: savedWork && (await readSavedProgress({ gitDir: savedWorkDir, signal })),
      restoredWork: request.retainedTaskId === null && point.isAsSaved ? restoredWork : null,
    });
  }

  /** Returns the saved work to continue from. A retained workspace is first packed into `scratch`. */
  async #findEarlierWork(
    scratch: string,
    { dir }: Mirror,
    title: string,
    request: OpenWorkspaceRequest,
  ): Promise<SavedCheckpoint | null> {
    const { retainedTaskId, savedWork } = request;
    if (retainedTaskId === null) return savedWork;
    const paths = { workFolder: this.#workFolder, mirrorDir: dir, scratch };
    // A git failure here means that the retained workspace is corrupt. Do not throw a GitError: `open` would blame the
    // mirror and delete it.
    return packRetainedWork(retainedTaskId, { ...request, ...paths, title }).catch(rethrowAsBadResult);
  }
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

/** Returns the files that differ from the saved work because it has moved to a newer commit. Null if it has not. */
const listChangesSinceSaved = async (savedWork: SavedCheckpoint | null, { saved }: StartPoint, options: GitOptions) =>
  savedWork === null || savedWork.commit === saved ? null : changedPaths(savedWork.commit, saved, options);

/** Restores the session and the output of published work. Returns the files that changed since that session. */
async function restoreSession(
  root: string,
  { dir, base }: Mirror,
  publishedWork: SavedCheckpoint,
  signal: AbortSignal,
) {
  await restoreCheckpoint(root, dir, publishedWork, signal);
  if (!publishedWork.hasSession) return null;
  const { savedWorkDir: gitDir } = attemptPaths(root);
  return changedPaths(publishedWork.commit, base.commit, { gitDir, signal });
}

async function restoreCheckpoint(
  root: string,
  mirrorDir: string,
  savedWork: SavedCheckpoint,
  signal: AbortSignal,
): Promise<RestoredWork> {
  const scratch = join(root, 'restored');
  await mkdir(scratch, { recursive: true });
  const { savedWorkDir: gitDir, sessionDir, outputDir } = attemptPaths(root);
  const unpackRequest = {
    ...savedWork,
    gitDir,
    mirrorDir,
    sessionDir: savedWork.hasSession ? sessionDir : null,
    outputDir,
    scratch,
    signal,
  };
  const contents = await unpackCheckpoint(unpackRequest);
  return { ...contents, ...(await readCheckTrailers(savedWork.commit, { gitDir, signal })) };
}

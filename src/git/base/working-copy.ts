import { lstat, mkdir, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { exists } from '../../base/files/inspect.ts';
import { copyRegularFile } from '../../base/files/regular-file.ts';
import { cleanUp, removeFolder } from '../../base/files/remove.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import { checkOutBranch, cloneGitOptions, cloneMirror } from '../clone/clone.ts';
import {
  copiesKeyOf,
  copyOtherRepositories,
  linkOtherRepositories,
  type OtherRepository,
} from '../clone/other-repositories.ts';
import { type ClonedSubmodules, cloneSubmodules } from '../clone/submodules.ts';
import { hasGitFolder } from '../clone-refs.ts';
import type { GitIdentity } from '../commit/commit.ts';
import { writeDefaultExcludes } from '../commit/staging/default-excludes.ts';
import { markUnmodified, untouchedMtime } from '../commit/staging/unmodified.ts';
import {
  type GitFileEntry,
  isAttributesFile,
  isGitlink,
  listIndexFiles,
  listModifiedFiles,
  listTreeFiles,
  refreshIndex,
  withWorkTree,
} from '../file-entries.ts';
import { attemptPaths } from '../folders.ts';
import { type GitRemote, git } from '../git.ts';
import { fetchById, gitOutput, isAncestor } from '../git-queries.ts';
import type { Mirrors } from '../remote/mirror.ts';
import type { BaseState, SaveRequest } from './base.ts';
import type { BaseLease } from './bases.ts';
import { cleanClone } from './clean.ts';

export interface WorkingCopyRequest {
  /** An attempt's folder that has no clone yet. */
  readonly root: string;
  /** Null gives a fresh clone. */
  readonly lease: BaseLease | null;
  /** Whether to take only the package managers' caches from the base. */
  readonly isCold: boolean;
  /** Whether to clone the submodules again, without what the setup has built in them. */
  readonly hasFreshSubmodules?: boolean;
  /** The tip of the trusted branch, if there is one. */
  readonly trustedTip: CommitId | null;
  readonly mirrorDir: string;
  readonly mirrors: Mirrors;
  readonly remote: GitRemote;
  readonly identity: GitIdentity | null;
  /** The other repositories that get a copy beside the clone. */
  readonly others?: readonly OtherRepository[] | undefined;
  /** Whether commands see the clone at its real path. */
  readonly isInPlace?: boolean;
  /** The name of the clone's branch. */
  readonly branch: string;
  /** A commit that the mirror or `source` has. */
  readonly commit: CommitId;
  /** Set for a commit of the agent: the repository that has it, and the mirror's commit that it builds on. */
  readonly source?: { readonly gitDir: string; readonly base: CommitId };
  /**
   * Another commit of `source`. The working copy starts from that commit's saved install, if there is one, and saves
   * none.
   */
  readonly installFrom?: CommitId | undefined;
  readonly files: readonly GitFileEntry[];
  /** Work that goes on top of `commit`. `apply` may run git in the clone. */
  readonly work?: { readonly hasMerge: boolean; readonly apply: () => Promise<void> } | undefined;
  readonly signal: AbortSignal;
}

type WorkingCopySaveRequest = Omit<SaveRequest, 'fingerprint' | 'commit' | 'copies' | 'editedPaths' | 'tracked'>;

/** A clone, with what the base has installed and built. */
export interface WorkingCopy {
  /** The tracked files. */
  readonly files: readonly GitFileEntry[];
  /** The tracked files that the base was built from, and the result of its setup. Null in a fresh clone. */
  readonly built: {
    readonly files: readonly GitFileEntry[];
    readonly setup: unknown;
    readonly isPristine: boolean;
  } | null;
  /**
   * Removes what the base's setup has made, except for `keptPaths`. Absent in a fresh clone, and in one with an agent's
   * unpublished work.
   */
  readonly clean?: ((keptPaths: readonly string[]) => Promise<void>) | undefined;
  /** Whether the working copy holds only code of the trusted branch. */
  readonly isTrusted: boolean;
  /**
   * Makes this working copy the base, or adds `onlyPaths` to the base. Null unless the working copy is trusted and at
   * least as new as the base.
   */
  readonly save: ((request: WorkingCopySaveRequest) => Promise<boolean>) | null;
  readonly isOutdated?: BaseLease['isOutdated'] | undefined;
  /**
   * Keeps the setup for the next working copy of this commit, and no other. Set in the working copies that check an
   * agent's commit.
   */
  readonly saveChange?: WorkingCopy['save'];
}

/**
 * Gets a working copy of the base at a commit, in `root`. Only the files that differ from the base are written, so the
 * others keep their times. Falls back to a fresh clone if the base's files are in the way. The caller releases the
 * submodules.
 */
export async function openWorkingCopy(
  request: WorkingCopyRequest,
): Promise<WorkingCopy & { readonly submodules: ClonedSubmodules }> {
  const { root, lease, trustedTip, mirrorDir, commit, source, work, others = [], signal } = request;
  const { clone, workingCopyIndex } = attemptPaths(root);
  const options = { gitDir: mirrorDir, signal };
  const base = (await lease?.take(root, signal)) ?? null;
  // Nothing tells which installs and builds depend on another repository, so all are repeated if one has moved.
  const copies = copiesKeyOf(others);
  const isReusable = base?.hasClone && base.copies === copies && !request.isCold;
  const warm = isReusable ? await checkOutOverBase(request, base).catch(() => null) : null;
  if (warm === null) {
    signal.throwIfAborted();
    await removeFolder(clone);
    await cloneMirror(clone, mirrorDir, signal, request.identity);
    if (others.length > 0) await copyOtherRepositories(root, others, signal);
  }
  if (request.isInPlace) await linkOtherRepositories(root, others);
  const files = warm?.files ?? (await checkOut(request));
  const isTrusted = !work && !source && trustedTip !== null && (await isAncestor(commit, trustedTip, options));
  const canSave = lease !== null && isTrusted && (base === null || (await isAncestor(base.commit, commit, options)));
  const indexOptions = withWorkTree({ gitDir: source?.gitDir ?? mirrorDir, signal }, clone, workingCopyIndex);
  const saveWith = (store: BaseLease['save']) => async (saveRequest: WorkingCopySaveRequest) => {
    if (saveRequest.onlyPaths) return store(root, { ...saveRequest, commit, copies });
    // Otherwise git would read, in every later working copy, each file that it wrote in the same second as the index.
    await refreshIndex(indexOptions);
    const isUntouched = warm === null && !saveRequest.hasRunCommands && saveRequest.lentFiles.length === 0;
    // A package manager makes the programs of its packages executable, which belongs to the install.
    const editedPaths = isUntouched
      ? []
      : await listModifiedFiles({ ...indexOptions, settings: [['core.fileMode', 'false']] });
    return store(root, {
      ...saveRequest,
      commit,
      copies,
      editedPaths,
      ...(!source && { tracked: { files, gitDir: mirrorDir } }),
    });
  };
  // The agent's `.gitmodules` could name any repository that the peer's token can read.
  const submodules = await cloneSubmodules({ ...request, clone, gitDir: mirrorDir, commit: source?.base ?? commit });
  const clean: WorkingCopy['clean'] = (keptPaths) => {
    const trackedPaths = new Set(files.map(({ path }) => path));
    const editedPaths = (base?.editedPaths ?? []).filter((path) => trackedPaths.has(path));
    const missingSubmodules = submodules.missing.map(({ path }) => path);
    return cleanClone({ clone, indexOptions, editedPaths, missingSubmodules }, keptPaths);
  };
  return {
    files,
    built: warm?.built ?? null,
    clean: warm && !work ? clean : undefined,
    isTrusted,
    save: canSave ? saveWith(lease.save) : null,
    isOutdated: lease?.isOutdated,
    saveChange: lease && source && !request.installFrom ? saveWith(lease.saveChange) : null,
    submodules,
  };
}

const ignoreInodes = Object.entries({ 'core.checkStat': 'minimal', 'core.trustCtime': 'false' });

/** Returns the tracked files. */
async function checkOut(request: WorkingCopyRequest, isWarm = false): Promise<readonly GitFileEntry[]> {
  const { root, lease, branch, commit, files, source, work, remote, signal } = request;
  const { clone, workingCopyIndex } = attemptPaths(root);
  const options = cloneGitOptions(clone, signal);
  if (source) await fetchById(source.gitDir, commit, options);
  // The index has the inodes of the working copy that was saved. Reading all files again pays off only for an agent's
  // working copy.
  await checkOutBranch(branch, commit, remote, source ? { ...options, settings: ignoreInodes } : options);
  await markUnmodified(clone, options, files);
  await writeDefaultExcludes(options.gitDir, files);
  // The base gets this index, and not the one that the setup can change.
  if (lease !== null) await copyRegularFile(join(options.gitDir, 'index'), workingCopyIndex, Infinity);
  if (work === undefined) return files;
  // In a merge, nothing tells the setup's changes from the work. git would also run in submodules, with their config.
  if (isWarm && work.hasMerge) {
    const hasSubmodules = files.some(({ modeAndId }) => isGitlink(modeAndId));
    if (hasSubmodules || (await gitOutput(['status', '--porcelain'], options)) !== '')
      throw new Error('a merge needs a clean clone');
  }
  await work.apply();
  return listIndexFiles(options);
}

/** What a setup may put into `.git` for later commands, as husky does. */
const gitSettings = ['config', 'hooks'];

/**
 * The base's `.git` could make git run the setup's code outside the sandbox. So git works with a new one, which gets
 * the setup's settings last.
 *
 * @throws if the base's files are in the way.
 */
async function checkOutOverBase(request: WorkingCopyRequest, base: BaseState) {
  const { root, mirrorDir, identity, branch, commit, signal } = request;
  const { clone, workingCopyIndex } = attemptPaths(root);
  const options = cloneGitOptions(clone, signal);
  const scratch = join(root, 'view');
  const baseGitDir = join(scratch, 'base.git');
  if (!(await hasGitFolder(clone))) throw new Error('the warm checkout has no .git');
  await mkdir(scratch);
  try {
    await cloneMirror(join(scratch, 'new'), mirrorDir, signal, identity);
    await rename(options.gitDir, baseGitDir);
    await rename(join(scratch, 'new', '.git'), options.gitDir);
    await rename(workingCopyIndex, join(options.gitDir, 'index'));
    const sourceDir = base.commit === (request.installFrom ?? commit) ? request.source?.gitDir : undefined;
    if (sourceDir) await fetchById(sourceDir, base.commit, options);
    await git(['update-ref', `refs/heads/${branch}`, base.commit], options);
    await git(['symbolic-ref', 'HEAD', `refs/heads/${branch}`], options);
    const files = await checkOut(request, true);
    const builtFiles =
      base.commit === commit
        ? request.files
        : await listTreeFiles(base.commit, { gitDir: sourceDir ?? mirrorDir, signal });
    if (await hasBackdatedChange(clone, builtFiles, files)) throw new Error('a build would miss a change');
    for (const name of gitSettings) {
      if (!(await exists(join(baseGitDir, name)))) continue;
      await rm(join(options.gitDir, name), { recursive: true, force: true });
      await rename(join(baseGitDir, name), join(options.gitDir, name));
    }
    return { files, built: { files: builtFiles, setup: base.setup, isPristine: base.isPristine } };
  } finally {
    await cleanUp(scratch);
  }
}

/** Whether `markUnmodified` has made a changed file look older than the build's outputs. */
async function hasBackdatedChange(clone: string, before: readonly GitFileEntry[], after: readonly GitFileEntry[]) {
  if (before === after || !after.some(isAttributesFile)) return false;
  const oldVersions = new Map(before.map(({ path, modeAndId }) => [path, modeAndId]));
  const changed = after.filter(({ path, modeAndId }) => oldVersions.get(path) !== modeAndId);
  const stats = await Promise.all(changed.map(({ path }) => lstat(join(clone, path)).catch(() => null)));
  return stats.some((one) => one?.mtimeMs === untouchedMtime.getTime());
}

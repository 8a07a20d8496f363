/**
 * The other repositories that a task may read. Each working copy has a writable copy of each, which commands find
 * beside the clone. The peer runs git in a copy only to create it, and never reads it afterwards.
 */

import { mkdir, symlink } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { awaitAll } from '../../base/await-all.ts';
import { readFileOrEmpty } from '../../base/files/inspect.ts';
import { removeFolder } from '../../base/files/remove.ts';
import type { CommitId } from '../../protocol/values/ids.ts';
import type { OtherFolder } from '../../sandbox/sandbox.ts';
import { WorkspaceError } from '../errors.ts';
import { attemptPaths } from '../folders.ts';
import { GitError, type GitRemote, git } from '../git.ts';
import type { Mirrors } from '../remote/mirror.ts';
import { changeMirrorRefs } from '../remote/mirror-refs.ts';
import { checkOutBranch, cloneGitOptions, cloneMirror } from './clone.ts';

export interface OtherRemote {
  /** The forge's id, which survives a rename. */
  readonly id: number;
  /** `owner/name`. */
  readonly slug: string;
  /** The name of its folder beside the clone. */
  readonly folder: string;
  readonly remote: GitRemote;
}

/** Another repository, at the one commit that all working copies of an attempt get. */
export interface OtherRepository extends Omit<OtherRemote, 'remote'> {
  readonly url: string;
  readonly mirrorDir: string;
  readonly branch: string;
  readonly commit: CommitId;
  /** Allows the mirror to be removed. */
  readonly release: () => void;
}

/**
 * Fetches the default branches into their mirrors. The caller releases them.
 * @throws GitError if the network fails, and WorkspaceError.
 */
export async function fetchOtherRepositories(
  remotes: readonly OtherRemote[],
  mirrors: Mirrors,
  signal: AbortSignal,
): Promise<readonly OtherRepository[]> {
  const fetches = remotes.map(async ({ remote, ...other }) => {
    const { dir, base, release } = await mirrors
      .refresh(remote, null, signal)
      .catch((error: unknown) => Promise.reject(nameRepositoryIn(error, other.slug)));
    await pointHeadAt(dir, base.branch, signal).catch((error: unknown) => {
      release();
      throw error;
    });
    return { ...other, url: remote.url, mirrorDir: dir, ...base, release };
  });
  return awaitAll(fetches).catch(async (error: unknown) => {
    for (const fetch of fetches) (await fetch.catch(() => null))?.release();
    throw error;
  });
}

/** npm and Cargo ask a remote for its `HEAD`, even if a lock file pins a commit. A new mirror has none. */
async function pointHeadAt(gitDir: string, branch: string, signal: AbortSignal): Promise<void> {
  const ref = `refs/heads/${branch}`;
  const isSet = (): boolean => readFileOrEmpty(join(gitDir, 'HEAD')) === `ref: ${ref}\n`;
  if (isSet()) return;
  // Another attempt may hold the lock, to do the same.
  await changeMirrorRefs(gitDir, () => git(['symbolic-ref', 'HEAD', ref], { gitDir, signal })).catch(
    (error) => isSet() || Promise.reject(error),
  );
}

/** Without the name, a lasting error would seem to be about the task's own repository. */
function nameRepositoryIn(error: unknown, slug: string): unknown {
  const isLasting =
    (error instanceof GitError && ['auth', 'forbidden', 'not-found'].includes(error.code)) ||
    (error instanceof WorkspaceError && ['empty-repository', 'no-default-branch'].includes(error.code));
  if (!isLasting) return error;
  const fix = "check that it has a commit, and that this PC's token may read its contents";
  return new WorkspaceError(
    'other-repository',
    `cannot fetch ${slug}, which was passed to --with (${error.message}): ${fix}`,
  );
}

/** Equal for two attempts exactly if they get the same copies. Empty if there are none. */
export const copiesKeyOf = (others: readonly OtherRepository[]): string =>
  others
    .map(({ folder, commit }) => `${folder}@${commit}`)
    .sort()
    .join(' ');

/** Whether work that was saved with the repositories `savedIds` may go on. It may quote any of them. */
export const isStillGranted = (savedIds: readonly number[] | undefined, granted: readonly { id: number }[]): boolean =>
  (savedIds ?? []).every((savedId) => granted.some(({ id }) => id === savedId));

/** Replaces the copies in an attempt's folder with fresh ones. */
export async function copyOtherRepositories(root: string, others: readonly OtherRepository[], signal: AbortSignal) {
  const { others: parent } = attemptPaths(root);
  await removeFolder(parent);
  await mkdir(parent);
  for (const { folder, mirrorDir, branch, commit, url } of others) {
    const copy = join(parent, folder);
    await cloneMirror(copy, mirrorDir, signal);
    await checkOutBranch(branch, commit, { url, authorization: null }, cloneGitOptions(copy, signal));
  }
}

/** The entries that the peer itself creates in an attempt's folder. */
const reservedNames = [...Object.values(attemptPaths('')).map((path) => basename(path)), 'view', 'kept', 'restored'];

/** Makes `../NAME` lead to each copy for commands that see the clone at its real path. Bubblewrap mounts the copies. */
export async function linkOtherRepositories(root: string, others: readonly OtherRepository[]): Promise<void> {
  for (const { slug, folder } of others) {
    if (reservedNames.includes(folder.toLowerCase())) {
      const problem = `${slug} cannot be put at ../${folder}, because the peer uses that folder itself`;
      throw new WorkspaceError('other-repository', `${problem}: use a PC with the bubblewrap sandbox`);
    }
    await symlink(join(attemptPaths(root).others, folder), join(root, folder));
  }
}

export const otherFoldersOf = (root: string, others: readonly OtherRepository[]): readonly OtherFolder[] =>
  others.map(({ slug, folder, url, mirrorDir }) => ({
    slug,
    url,
    mirrorDir,
    dir: join(attemptPaths(root).others, folder),
  }));

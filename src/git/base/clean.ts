import { dirname, join } from 'node:path';
import { isInsideClone, listEntries, lstatOrNull } from '../../base/files/inspect.ts';
import { removeFolder } from '../../base/files/remove.ts';
import { parentFoldersOf } from '../commit/staging/artifacts.ts';
import { type GitOptions, git } from '../git.ts';
import { gitList, joinNul } from '../git-queries.ts';

export interface CleanRequest {
  readonly clone: string;
  /** Runs git on the clone with a repository and an index of the peer. */
  readonly indexOptions: GitOptions;
  /** The tracked files that the setup has edited. */
  readonly editedPaths: readonly string[];
  /** The folders of the submodules that the peer could not clone. A fresh clone has nothing in them. */
  readonly missingSubmodules: readonly string[];
}

/** Leaves the clone as the commit has it, except for `keptPaths`. A kept folder also keeps the edits of its tracked files. */
export async function cleanClone(request: CleanRequest, keptPaths: readonly string[]): Promise<void> {
  const { clone, indexOptions, missingSubmodules } = request;
  const kept = new Set(keptPaths);
  const editedPaths = request.editedPaths.filter((path) => !parentFoldersOf(path).some((folder) => kept.has(folder)));
  if (editedPaths.length > 0)
    await git(['checkout-index', '--force', '-z', '--stdin'], { ...indexOptions, input: joinNul(editedPaths) });
  const untracked = await gitList(['ls-files', '--others', '--directory', '-z'], indexOptions);
  const paths = [
    ...untracked.map((path) => path.replace(/\/$/, '')),
    ...missingSubmodules.filter((path) => !keptPaths.includes(path)).flatMap((path) => childrenOf(clone, path)),
  ];
  await removePaths(clone, paths, keptPaths);
}

/** Frees an absolute path. */
export type Discard = (path: string) => Promise<void>;

/** Removes files and folders, except for `keptPaths` in them. Paths are relative to `root`. No symlink leads out of it. */
export async function removePaths(
  root: string,
  paths: readonly string[],
  keptPaths: readonly string[] = [],
  discard: Discard = removeFolder,
) {
  const kept = new Set(keptPaths);
  const parents = new Set(keptPaths.flatMap(parentFoldersOf));
  const remove = async (path: string): Promise<void> => {
    if (kept.has(path)) return;
    if (!parents.has(path) || !lstatOrNull(join(root, path))?.isDirectory()) return discard(join(root, path));
    for (const child of childrenOf(root, path)) await remove(child);
  };
  for (const path of paths) {
    const isInKeptFolder = parentFoldersOf(path).some((folder) => kept.has(folder));
    if (!isInKeptFolder && (await isInsideClone(root, dirname(join(root, path))))) await remove(path);
  }
}

const childrenOf = (root: string, folder: string): readonly string[] =>
  listEntries(join(root, folder)).map(({ name }) => `${folder}/${name}`);

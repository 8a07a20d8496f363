import { posix } from 'node:path';
import { listEntries, lstatOrNull } from '../../../base/files/inspect.ts';
import { isInFolder, type Tree } from '../../../ecosystems/tree.ts';
import { parentFoldersOf } from '../../../git/commit/staging/artifacts.ts';
import type { Project } from '../../read/projects.ts';

/** Runs `action`, and returns its result with what it has added to the tracked folders of the clone. */
export async function recordOutputs<T>(root: Tree, action: () => Promise<T>) {
  const before = new Set(listUntracked(root));
  const result = await action();
  return { result, outputs: listUntracked(root).filter((path) => !before.has(path)) };
}

/** Returns the untracked files and folders in which the project's install has put packages, relative to the clone. */
export function listPackagePaths({ tree, ecosystem: { installed = [] } }: Project): readonly string[] {
  if (installed.length === 0) return [];
  const untracked = listUntracked(tree.root).filter((path) => isInFolder(path, tree.folder));
  return installed.flatMap((name) => {
    if (name.startsWith('**/')) return untracked.filter((path) => posix.basename(path) === name.slice('**/'.length));
    const path = posix.join(tree.folder, name);
    // With a tracked `.yarn/releases`, the untracked paths are inside of `.yarn`.
    if (tree.has(name) || tree.subtree(name).paths.length > 0) return untracked.filter((one) => isInFolder(one, path));
    return lstatOrNull(posix.join(tree.clone, path)) === null ? [] : [path];
  });
}

/** Returns the folders that the projects' tools build in, relative to the clone. */
export const listBuildCaches = (projects: readonly Project[]): readonly string[] =>
  projects.flatMap(({ ecosystem, tree }) =>
    (ecosystem.caches ?? [])
      .filter((name) => tree.subtree(name).paths.length === 0)
      .map((name) => posix.join(tree.folder, name)),
  );

/** Never descends into an untracked folder, so it is quick. */
function listUntracked(root: Tree): readonly string[] {
  const folders = new Set(['', ...root.paths.flatMap(parentFoldersOf)]);
  return [...folders]
    .flatMap((folder) => listEntries(posix.join(root.clone, folder)).map(({ name }) => posix.join(folder, name)))
    .filter((path) => path !== '.git' && !folders.has(path) && !root.has(path));
}

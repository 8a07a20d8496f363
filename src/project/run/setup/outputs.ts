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

/** Returns the files and folders that hold the project's packages, relative to the clone. A folder may be committed. */
export function listPackagePaths({ tree, install, ecosystem: { installed = [] } }: Project): readonly string[] {
  if (installed.length === 0) return [];
  const { root, folder } = tree;
  const entries = [...listTrackedFolders(root), ...listUntracked(root)].filter((path) => isInFolder(path, folder));
  const paths = installed.flatMap((name) =>
    name.startsWith('**/')
      ? entries.filter((path) => posix.basename(path) === name.slice('**/'.length))
      : [folder, install?.environmentFolder ?? folder].map((one) => posix.join(one, name)),
  );
  const isOutermost = (path: string): boolean => !paths.some((other) => isInFolder(path, other));
  return [...new Set(paths)].filter(
    (path) => isOutermost(path) && !root.has(path) && lstatOrNull(posix.join(root.clone, path)) !== null,
  );
}

/** Narrows files and folders to what git does not track in them. */
export function toUntracked(root: Tree, paths: readonly string[]): readonly string[] {
  const [folders, untracked] = [listTrackedFolders(root), listUntracked(root)];
  return paths
    .filter((path) => !root.has(path))
    .flatMap((path) => (folders.has(path) ? untracked.filter((one) => isInFolder(one, path)) : path));
}

/** Returns the folders that the projects' tools build in, relative to the clone. */
export const listBuildCaches = (projects: readonly Project[]): readonly string[] =>
  projects.flatMap(({ ecosystem, tree }) =>
    (ecosystem.caches ?? [])
      .filter((name) => tree.subtree(name).paths.length === 0)
      .map((name) => posix.join(tree.folder, name)),
  );

const listTrackedFolders = (root: Tree): ReadonlySet<string> => new Set(['', ...root.paths.flatMap(parentFoldersOf)]);

/** Never descends into an untracked folder, so it is quick. */
function listUntracked(root: Tree): readonly string[] {
  const folders = listTrackedFolders(root);
  return [...folders]
    .flatMap((folder) => listEntries(posix.join(root.clone, folder)).map(({ name }) => posix.join(folder, name)))
    .filter((path) => path !== '.git' && !folders.has(path) && !root.has(path));
}

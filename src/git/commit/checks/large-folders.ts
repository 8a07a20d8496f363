import { posix } from 'node:path';
import { parentFoldersOf } from '../staging/artifacts.ts';

export const maxNewFolderFiles = 100;

/**
 * Returns the new folders with many files, such as `coverage/` after `git add -A`. A file does not count if a deleted file
 * has its name, because it has probably been moved. `changedPaths` includes the deleted files.
 */
export function findLargeNewFolders(
  oldPaths: readonly string[],
  changedPaths: readonly string[],
  exists: (path: string) => boolean,
): readonly string[] {
  if (changedPaths.length <= maxNewFolderFiles) return [];
  const oldFolders = new Set(oldPaths.flatMap(parentFoldersOf));
  const deletedNames = new Set(changedPaths.filter((path) => !exists(path)).map((path) => posix.basename(path)));
  const counts = new Map<string, number>();
  for (const path of changedPaths) {
    const folder = parentFoldersOf(path).find((parent) => !oldFolders.has(parent));
    if (folder !== undefined && !deletedNames.has(posix.basename(path)))
      counts.set(folder, (counts.get(folder) ?? 0) + 1);
  }
  return [...counts].flatMap(([folder, count]) => (count > maxNewFolderFiles ? `${folder}/` : []));
}

import { accessSync, constants, statSync } from 'node:fs';
import { delimiter, isAbsolute, resolve } from 'node:path';
import { isSnapFolder } from '../../base/systems/snap.ts';

/** Returns the folders of a PATH whose programs a task's commands can run. */
export const listUsableFolders = (searchPath: string | undefined, isConfined: boolean): readonly string[] =>
  (searchPath ?? '').split(delimiter).filter((folder) => !(isConfined && isSnapFolder(folder)));

/**
 * Returns the first executable with this name in the folders, or null. An absolute `name` is used as is. Relative
 * folders are skipped, because the executable may be started from another working directory.
 */
export async function findExecutable(folders: readonly string[], name: string): Promise<string | null> {
  for (const folder of folders.filter(isAbsolute)) {
    const file = resolve(folder, name);
    if (await isExecutable(file)) return file;
  }
  return null;
}

/** Looks at once. A task makes hundreds of such look-ups, and the way through the thread pool costs ten times as much. */
export async function isExecutable(file: string): Promise<boolean> {
  try {
    if (statSync(file, { throwIfNoEntry: false })?.isFile() !== true) return false;
    accessSync(file, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}

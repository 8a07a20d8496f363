import { access, constants, stat } from 'node:fs/promises';
import { isAbsolute, resolve } from 'node:path';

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

export async function isExecutable(file: string): Promise<boolean> {
  try {
    await access(file, constants.X_OK);
    return (await stat(file)).isFile();
  } catch {
    return false;
  }
}

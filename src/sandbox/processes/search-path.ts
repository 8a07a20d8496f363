import { access, constants, stat } from 'node:fs/promises';
import { isAbsolute, resolve } from 'node:path';

/**
 * Finds the first program with this name in the folders; null if there is none. An absolute path is used as it is.
 * Relative folders are skipped, because they are relative to wherever the program will be called.
 */
export async function programIn(folders: readonly string[], name: string): Promise<string | null> {
  for (const folder of folders.filter(isAbsolute)) {
    const file = resolve(folder, name);
    if (await isProgram(file)) return file;
  }
  return null;
}

export async function isProgram(file: string): Promise<boolean> {
  try {
    await access(file, constants.X_OK);
    return (await stat(file)).isFile();
  } catch {
    return false;
  }
}

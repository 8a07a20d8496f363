import { accessSync, constants } from 'node:fs';
import { delimiter, isAbsolute, join } from 'node:path';

/**
 * Returns the path of the Node executable that runs this process. A peer runs for months, and an upgrade (by Homebrew,
 * for example) may remove that file. The fallback is `node` on the PATH. If that is missing too, the returned path does
 * not exist.
 */
export function findNodeExecutable(): string {
  const folders = (process.env.PATH ?? '').split(delimiter).filter(isAbsolute);
  return [process.execPath, ...folders.map((folder) => join(folder, 'node'))].find(isExecutable) ?? process.execPath;
}

function isExecutable(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}

import { accessSync, constants } from 'node:fs';
import { delimiter, isAbsolute, join } from 'node:path';

/**
 * Returns the path of the Node executable that runs this process. Falls back to `node` on the PATH, because an upgrade
 * (by Homebrew, for example) can delete the executable of a long-running process. If neither exists, returns the
 * deleted path.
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

import { accessSync, constants } from 'node:fs';
import { delimiter } from 'node:path';

/**
 * Removes from a PATH the folders that this user may not enter, such as `/root/bin` after `su`. With one of them on the
 * PATH, `spawn`, `env` and dash report a missing program as "Permission denied", so nobody could tell that it is missing.
 */
export const withoutClosedFolders = (searchPath: string): string =>
  searchPath
    .split(delimiter)
    .filter((folder) => !isClosed(folder))
    .join(delimiter);

function isClosed(folder: string): boolean {
  try {
    accessSync(folder, constants.X_OK);
    return false;
  } catch (error) {
    // A folder that does not exist yet may get programs later.
    return (error as NodeJS.ErrnoException).code === 'EACCES';
  }
}

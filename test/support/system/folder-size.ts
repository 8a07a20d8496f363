import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';

/** The size of all files below a folder. Another process may delete files meanwhile. */
export const bytesIn = (folder: string): number =>
  readdirSync(folder, { withFileTypes: true, recursive: true })
    .filter((entry) => entry.isFile())
    .reduce(
      (sum, entry) => sum + (statSync(join(entry.parentPath, entry.name), { throwIfNoEntry: false })?.size ?? 0),
      0,
    );

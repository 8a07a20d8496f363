import { createHash } from 'node:crypto';
import { mkdir, realpath, rmdir, stat } from 'node:fs/promises';
import { dirname, join, sep } from 'node:path';

/**
 * Name of the folder for active clones. It is a sibling of the first dot-folder in the state folder's path: usually
 * `~/issue-mesh-work`.
 */
const visibleFolderName = 'issue-mesh-work';

/**
 * Returns a location for clones whose path has no dot-folder, because many tools ignore paths such as `~/.issue-mesh`.
 * Used when no sandbox remaps the path. Returns null if the state folder's path has no dot-folder, or if the location
 * is on another disk.
 */
export async function visibleFolder(home: string, purpose: string): Promise<string | null> {
  const realHome = await realpath(home).catch(() => null);
  const dotFolderIndex = realHome?.indexOf(`${sep}.`) ?? -1;
  if (realHome === null || dotFolderIndex <= 0) return null;
  const parent = realHome.slice(0, dotFolderIndex);
  // Both must be on the same disk: unsaved work is retained by renaming its folder into the state folder.
  if ((await stat(parent)).dev !== (await stat(realHome)).dev) return null;
  return join(
    parent,
    visibleFolderName,
    createHash('sha256').update(`${purpose} ${realHome}`).digest('hex').slice(0, 6),
  );
}

/** Creates and returns the visible folder. Returns `fallback`, inside the state folder, if that is not possible. */
export async function createRunningFolder(home: string, purpose: string, fallback: string): Promise<string> {
  const folder = await visibleFolder(home, purpose);
  if (folder === null) return fallback;
  return mkdir(folder, { recursive: true, mode: 0o700 }).then(
    () => folder,
    () => fallback,
  );
}

/** Removes the visible folder and its parent if they are empty, so that they exist only while in use. */
export async function removeIfEmpty(folder: string): Promise<void> {
  if (!dirname(folder).endsWith(`${sep}${visibleFolderName}`)) return;
  for (const dir of [folder, dirname(folder)]) await rmdir(dir).catch(() => {});
}

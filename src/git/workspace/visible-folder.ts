import { hash } from 'node:crypto';
import { mkdir, realpath, rmdir, stat } from 'node:fs/promises';
import { dirname, join, sep } from 'node:path';

/**
 * Name of a non-hidden folder for the clones that agents work in, usually `~/issue-mesh-work`. Many tools ignore files
 * below a hidden folder such as `~/.issue-mesh`, the peer's default state folder.
 */
const visibleFolderName = 'issue-mesh-work';

/**
 * Returns a non-hidden folder for clones, next to the first hidden folder in `stateDir`'s path. Needed only if no
 * sandbox mounts the clones elsewhere. Returns null if `stateDir`'s path has no hidden folder, or if the result would
 * be on another disk.
 */
export async function findVisibleFolder(stateDir: string, purpose: string): Promise<string | null> {
  const realStateDir = await realpath(stateDir).catch(() => null);
  const dotFolderIndex = realStateDir?.indexOf(`${sep}.`) ?? -1;
  if (realStateDir === null || dotFolderIndex <= 0) return null;
  const parent = realStateDir.slice(0, dotFolderIndex);
  // Require the same disk as `stateDir`: a clone with unsaved work is later moved there with `rename`.
  if ((await stat(parent)).dev !== (await stat(realStateDir)).dev) return null;
  return join(parent, visibleFolderName, hash('sha256', `${purpose} ${realStateDir}`).slice(0, 6));
}

/**
 * Creates and returns the non-hidden folder for clones. Returns `fallback` if there is no such location or it cannot be
 * created.
 */
export async function createVisibleFolder(stateDir: string, purpose: string, fallback: string): Promise<string> {
  const folder = await findVisibleFolder(stateDir, purpose);
  if (folder === null) return fallback;
  return mkdir(folder, { recursive: true, mode: 0o700 }).then(
    () => folder,
    () => fallback,
  );
}

/** Removes the visible folder and its parent if they are empty, so that they exist only while in use. */
export async function removeVisibleFolderIfEmpty(folder: string): Promise<void> {
  if (!dirname(folder).endsWith(`${sep}${visibleFolderName}`)) return;
  for (const dir of [folder, dirname(folder)]) await rmdir(dir).catch(() => {});
}

import { createHash } from 'node:crypto';
import { mkdir, realpath, rmdir, stat } from 'node:fs/promises';
import { dirname, join, sep } from 'node:path';

/** Beside the first dot-folder of the state folder's path: usually `~/issue-mesh-work`. */
const visibleName = 'issue-mesh-work';

/**
 * Where the clones of a state folder lie if no sandbox gives them another path. Many tools ignore every path with a
 * dot-folder, such as `~/.issue-mesh`. Null if the state folder has none, or is on another disk.
 */
export async function visibleFolder(home: string, purpose: string): Promise<string | null> {
  const real = await realpath(home).catch(() => null);
  const at = real?.indexOf(`${sep}.`) ?? -1;
  if (real === null || at <= 0) return null;
  const parent = real.slice(0, at);
  // Unsaved work is kept by renaming its folder into the state folder.
  if ((await stat(parent)).dev !== (await stat(real)).dev) return null;
  return join(parent, visibleName, createHash('sha256').update(`${purpose} ${real}`).digest('hex').slice(0, 6));
}

/** Creates the visible folder. Where that is not possible, returns `fallback` in the state folder. */
export async function runningFolder(home: string, purpose: string, fallback: string): Promise<string> {
  const folder = await visibleFolder(home, purpose);
  if (folder === null) return fallback;
  return mkdir(folder, { recursive: true, mode: 0o700 }).then(
    () => folder,
    () => fallback,
  );
}

/** The visible folder exists only while something runs in it. */
export async function removeIfEmpty(folder: string): Promise<void> {
  if (!dirname(folder).endsWith(`${sep}${visibleName}`)) return;
  for (const one of [folder, dirname(folder)]) await rmdir(one).catch(() => {});
}

/**
 * Deletes files and folders. A test that starts a container can leave files that belong to root, which the peer cannot
 * delete. What remains is moved into one folder, so that its path is free again and one command deletes it all.
 */
import { randomUUID } from 'node:crypto';
import { existsSync, lstatSync, readdirSync, rmdirSync, unlinkSync } from 'node:fs';
import { mkdir, rename, rm, rmdir } from 'node:fs/promises';
import { join } from 'node:path';
import { shellQuote } from '../console-text.ts';
import { launch } from '../processes/launcher.ts';

/** The longest time that a timer accepts: 24 days. */
const noTimeoutMs = 2 ** 31 - 1;
const maxPathsInAdvice = 5;

/**
 * Unlike `fs.rm`, `rm` goes on after an error. Read-only folders, such as Go's module cache, must be made writable
 * first. It is one script, so that the deletion finishes even if the peer exits.
 */
const removeScript = 'rm -rf -- "$1" || { find "$1" -type d ! -perm -700 -exec chmod u+rwx {} \\; ; rm -rf -- "$1"; }';

let undeletableFolder: string | null = null;
/** Paths that could be neither deleted nor moved. */
const stuckPaths = new Set<string>();

/** Sets where this process moves what it cannot delete. Until then, such files stay in place. */
export function setUndeletableFolder(folder: string | null): void {
  undeletableFolder = folder;
}

/** Returns the paths that only the user can delete. */
export function listUndeletable(folder = undeletableFolder): readonly string[] {
  for (const path of stuckPaths) if (!existsSync(path)) stuckPaths.delete(path);
  return [...(folder !== null && existsSync(folder) ? [folder] : []), ...stuckPaths];
}

export const describeUndeletable = (paths: readonly string[]): string =>
  `the peer cannot delete some files, which probably belong to a container that ran as root: to free their space, run \`sudo rm -rf ${paths.slice(0, maxPathsInAdvice).map(shellQuote).join(' ')}\``;

/** Deletes a file or folder that is no longer needed. Never throws: `listUndeletable` reports what remains. */
export async function cleanUp(path: string): Promise<void> {
  await tryToRemove(path);
}

/** Like `cleanUp`, but in a child process. A large folder would occupy the thread pool that the peer's store needs. */
export async function cleanUpInChildProcess(path: string): Promise<void> {
  await removeOrMoveAside(path);
}

/** Deletes a file or folder whose path must be free afterwards. @throws if it can be neither deleted nor moved. */
export async function removeFolder(path: string): Promise<void> {
  if (!(await tryToRemove(path))) throw new Error(describeUndeletable([path]));
}

async function tryToRemove(path: string): Promise<boolean> {
  try {
    if (!removeIfSmall(path)) await rm(path, { recursive: true, force: true });
    return true;
  } catch {
    return removeOrMoveAside(path);
  }
}

/** Removes a folder of a few files without the thread pool, which costs ten times as much. Returns whether it is gone. */
function removeIfSmall(path: string, budget = { entries: 20 }): boolean {
  const stats = lstatSync(path, { throwIfNoEntry: false });
  if (stats === undefined) return true;
  budget.entries -= 1;
  if (budget.entries < 0 || stats.size > 1024 ** 2) return false;
  if (!stats.isDirectory()) unlinkSync(path);
  else if (readdirSync(path).every((name) => removeIfSmall(join(path, name), budget))) rmdirSync(path);
  else return false;
  return true;
}

/** Returns whether the path is free. */
async function removeOrMoveAside(path: string): Promise<boolean> {
  const result = await launch('nice', ['sh', '-c', removeScript, 'sh', path], { timeoutMs: noTimeoutMs }).catch(
    () => null,
  );
  const isFree = result?.failed === false || (await moveAside(path));
  if (!isFree) stuckPaths.add(path);
  return isFree;
}

async function moveAside(path: string): Promise<boolean> {
  const folder = undeletableFolder;
  if (folder === null) return false;
  try {
    await mkdir(folder, { recursive: true, mode: 0o700 });
    await rename(path, join(folder, randomUUID()));
    return true;
  } catch {
    // The path itself belongs to another user, or is on another disk. An empty folder must not be reported.
    await rmdir(folder).catch(() => {});
    return false;
  }
}

import { randomUUID } from 'node:crypto';
import { lstatSync, readdirSync, rmdirSync, unlinkSync } from 'node:fs';
import { mkdir, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { launch } from '../base/processes/launcher.ts';
import { spawnJob } from '../base/supervisor.ts';
import { sandboxHomeOf } from '../sandbox/sandbox.ts';

/** Returns the paths inside an attempt's root folder, `work/<task>-<attempt>`. */
export const attemptPaths = (root: string) => ({
  clone: join(root, 'clone'),
  /** Has a copy of each other repository that the task may read. */
  others: join(root, 'others'),
  sandboxDir: join(root, 'sandbox'),
  home: sandboxHomeOf({ stateDir: join(root, 'sandbox') }),
  /** A copy of the clone's index from before the setup. */
  viewIndex: join(root, 'view-index'),
  /** The private folder of the executor, the program that runs the agent. */
  executorDir: join(root, 'agent'),
  /** The executor's saved conversation, which the next attempt can resume. */
  sessionDir: join(root, 'session'),
  /** The text and the pictures that the agent leaves for reviewers. */
  outputDir: join(root, 'output'),
  /** The bare repository from which the finished commit is pushed. */
  publishDir: join(root, 'publish.git'),
  /** Path prefix of the packfiles with the original versions of the files that the setup has changed. */
  originalsPackPrefix: join(root, 'before'),
  /** The bare repository into which an earlier attempt's saved work is unpacked. */
  savedWorkDir: join(root, 'saved.git'),
});

/** The longest time that a timer accepts: 24 days. */
const noTimeoutMs = 2 ** 31 - 1;
/** Timeout for `find` and `du`. Long enough for millions of files. */
const scanTimeoutMs = 10 * 60_000;

/** Folders with most of a clone's files. git does not enter them, because `defaultExcludes` names them. */
const installFolderNames = ['node_modules', '.venv'];

/** Returns the names of the folders that a scan for git's sake can skip, given the repository's files. */
export const findSkippableFolders = (files: readonly { readonly path: string }[]): readonly string[] =>
  installFolderNames.filter((name) => !files.some(({ path }) => path.includes(name)));

const pruneArgs = (names: readonly string[]): readonly string[] =>
  names.flatMap((name) => ['-name', name, '-type', 'd', '-perm', '-700', '-prune', '-o']);

/**
 * Makes everything in the folders readable for the peer. Also removes pipes and sockets, because git fails on them.
 * Call it only when no process of the agent is running. Does not enter folders with one of the `skippedNames`.
 */
export async function makeReadableForGit(
  folders: readonly string[],
  skippedNames: readonly string[] = [],
): Promise<void> {
  const fixFolderModes = ['-type', 'd', '!', '-perm', '-700', '-exec', 'chmod', 'u+rwx', '{}', ';'];
  const fixFileModes = ['-type', 'f', '!', '-perm', '-400', '-exec', 'chmod', 'u+r', '{}', '+'];
  const removeSpecialFiles = ['!', '-type', 'f', '!', '-type', 'd', '!', '-type', 'l', '-exec', 'rm', '-f', '{}', '+'];
  // `find` runs `chmod` on a folder before entering it, and does not follow symlinks.
  const args = [
    ...folders,
    ...pruneArgs(skippedNames),
    ...fixFolderModes,
    '-o',
    ...fixFileModes,
    '-o',
    ...removeSpecialFiles,
  ];
  await launch('find', args, { timeoutMs: scanTimeoutMs });
}

/**
 * Removes FIFOs that have the name of a git file, such as `.gitignore`, because git would block on them forever. Other
 * FIFOs stay: the agent may still be using them.
 */
export async function removeBlockingFifos(folders: readonly string[], skippedNames: readonly string[]): Promise<void> {
  const names = ['.gitignore', '.gitattributes', 'HEAD'].flatMap((name) => ['-o', '-name', name]).slice(1);
  // `-delete` would turn `-prune` off.
  const removeFifos = ['-type', 'p', '(', ...names, ')', '-exec', 'rm', '-f', '{}', '+'];
  await launch('find', [...folders, ...pruneArgs(skippedNames), ...removeFifos], { timeoutMs: scanTimeoutMs });
}

/** Returns the total disk usage of the paths, in bytes. */
export async function sizeOnDisk(paths: readonly string[]): Promise<number> {
  if (paths.length === 0) return 0;
  const { stdout } = await launch('du', ['-sk', '--', ...paths], { timeoutMs: scanTimeoutMs });
  return stdout.split('\n').reduce((sum, line) => sum + 1024 * (Number.parseInt(line, 10) || 0), 0);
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

export async function removeFolder(path: string): Promise<void> {
  try {
    if (!removeIfSmall(path)) await rm(path, { recursive: true, force: true });
  } catch {
    // Read-only folders, such as Go's module cache, must be made writable first.
    await makeReadableForGit([path]);
    await rm(path, { recursive: true, force: true });
  }
}

/**
 * Moves a folder into `trashDir` and starts a child process that deletes it. Deleting installed dependencies takes
 * seconds, and `fs.rm` would occupy the thread pool that the peer's database needs.
 */
export async function removeFolderInBackground(path: string, trashDir: string): Promise<void> {
  const deleteTrashed = await moveToTrash(path, trashDir);
  spawnJob('deleting the folder of an attempt', deleteTrashed);
}

/** Like `removeFolderInBackground`, but resolves only when the space is free. */
export async function removeFolderAtOnce(path: string, trashDir: string): Promise<void> {
  const deleteTrashed = await moveToTrash(path, trashDir);
  await deleteTrashed();
}

/** Returns the function that deletes the folder there. */
export async function moveToTrash(path: string, trashDir: string): Promise<() => Promise<unknown>> {
  const trashedPath = join(trashDir, randomUUID());
  try {
    await mkdir(trashDir, { recursive: true, mode: 0o700 });
    await rename(path, trashedPath);
  } catch {
    // The trash is on another file system, or the disk is full.
    await removeFolder(path);
    return async () => {};
  }
  // Use a single shell script, so that the deletion finishes even if the peer exits first.
  const script = 'rm -rf -- "$1" || { chmod -R u+rwX "$1"; rm -rf -- "$1"; }';
  return () => launch('nice', ['sh', '-c', script, 'sh', trashedPath], { timeoutMs: noTimeoutMs });
}

/**
 * Removes a folder and ignores errors. A container that ran as root may have left files that the peer cannot remove.
 * `peer doctor` reports such files.
 */
export const tryRemoveFolder = (path: string): Promise<void> => removeFolder(path).catch(() => {});

/** Returns the direct children of `folder` that contain files owned by another user. */
export async function findFoldersWithForeignFiles(folder: string): Promise<readonly string[]> {
  const uid = process.getuid?.() ?? 0;
  // Root may remove everything.
  if (uid === 0) return [];
  const { stdout } = await launch('find', [folder, '!', '-uid', String(uid), '-prune', '-print'], {
    timeoutMs: scanTimeoutMs,
  });
  const names = stdout.split('\n').map((path) => path.slice(folder.length + 1).split('/', 1)[0] ?? '');
  return [...new Set(names)].filter((name) => name !== '').map((name) => join(folder, name));
}

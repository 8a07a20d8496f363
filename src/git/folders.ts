import { randomUUID } from 'node:crypto';
import { mkdir, mkdtemp, rename } from 'node:fs/promises';
import { join } from 'node:path';
import { cleanUp, cleanUpInChildProcess, removeFolder } from '../base/files/remove.ts';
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
  workingCopyIndex: join(root, 'view-index'),
  /** A file from when the agent started. Newer files count as the attempt's growth. */
  growthMarker: join(root, 'growth-marker'),
  /** The private folder of the executor, the program that runs the agent. */
  executorDir: join(root, 'agent'),
  /** The executor's saved conversation, which the next attempt can resume. */
  sessionDir: join(root, 'session'),
  /** The text and the pictures that the agent leaves for reviewers. */
  outputDir: join(root, 'output'),
  /** Path prefix of the packfiles with the original versions of the files that the setup has changed. */
  originalsPackPrefix: join(root, 'before'),
  /** The bare repository into which an earlier attempt's saved work is unpacked. */
  savedWorkDir: join(root, 'saved.git'),
});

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
 * A running agent would lose its own. Does not enter folders with one of the `skippedNames`.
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
  return sumDiskUsage(stdout);
}

/** Returns the disk usage of the files in `folder` that were created or changed after the file `marker`, in bytes. */
export async function sizeOfNewerFiles(folder: string, marker: string): Promise<number> {
  // Unpacked archives keep their old modification times, so compare the change times.
  const args = [folder, '-type', 'f', '-cnewer', marker, '-exec', 'du', '-k', '--', '{}', '+'];
  return sumDiskUsage((await launch('find', args, { timeoutMs: scanTimeoutMs })).stdout);
}

const sumDiskUsage = (duOutput: string): number =>
  duOutput.split('\n').reduce((sum, line) => sum + 1024 * (Number.parseInt(line, 10) || 0), 0);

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
  return () => cleanUpInChildProcess(trashedPath);
}

/** Runs `action` with a temporary folder in `root`, whose name the agent cannot guess. */
export async function withTempDir<T>(
  root: string,
  prefix: string,
  action: (scratch: string) => Promise<T>,
): Promise<T> {
  const scratch = await mkdtemp(join(root, prefix));
  try {
    return await action(scratch);
  } finally {
    await cleanUp(scratch);
  }
}

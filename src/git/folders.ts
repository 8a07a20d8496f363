import { lstat, mkdir, realpath, rename, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { run } from '../base/run.ts';

/** The folders of an attempt, below `work/<task>-<attempt>`. */
export const foldersIn = (root: string) => ({
  clone: join(root, 'clone'),
  /** The executor's own files. */
  folder: join(root, 'agent'),
  /** The executor's session, which the next attempt can continue. */
  sessionDir: join(root, 'session'),
  /** The repository with the commit that `snapshot` made. */
  publishDir: join(root, 'publish.git'),
  /** Packs with files as they were before tests changed them. Their names begin with this path. */
  before: join(root, 'before'),
  /** The repository into which a checkpoint is unpacked. */
  savedDir: join(root, 'saved.git'),
});

/** Enough for millions of files. */
const longMs = 10 * 60_000;

/**
 * Makes everything in the folders readable for the peer. Also removes pipes and sockets, because git fails on them.
 * Call it only when no process of the agent is running.
 */
export async function makeReadable(...folders: readonly string[]): Promise<void> {
  const lacksRights = ['-type', 'd', '!', '-perm', '-700', '-exec', 'chmod', 'u+rwx', '{}', ';'];
  const isUnreadable = ['-type', 'f', '!', '-perm', '-400', '-exec', 'chmod', 'u+r', '{}', '+'];
  const isSpecial = ['!', '-type', 'f', '!', '-type', 'd', '!', '-type', 'l', '-exec', 'rm', '-f', '{}', '+'];
  // `find` enters a folder only after its command has run, and follows no links.
  const args = [...folders, ...lacksRights, '-o', ...isUnreadable, '-o', ...isSpecial];
  await run('find', args, { timeoutMs: longMs });
}

/**
 * Removes pipes that have the name of a file in which git looks for settings: git would wait for ever. Others may be in
 * use, because the agent may still be working.
 */
export async function removeBlockers(...folders: readonly string[]): Promise<void> {
  const names = ['.gitignore', '.gitattributes', 'HEAD'].flatMap((name) => ['-o', '-name', name]).slice(1);
  await run('find', [...folders, '-type', 'p', '(', ...names, ')', '-delete'], { timeoutMs: longMs });
}

/** In bytes. */
export async function sizeOnDisk(paths: readonly string[]): Promise<number> {
  if (paths.length === 0) return 0;
  const { stdout } = await run('du', ['-sk', '--', ...paths], { timeoutMs: longMs });
  return stdout.split('\n').reduce((sum, line) => sum + 1024 * (Number.parseInt(line, 10) || 0), 0);
}

export async function removeFolder(path: string): Promise<void> {
  try {
    await rm(path, { recursive: true, force: true });
  } catch {
    // Folders without write permission are common, such as Go's module cache, and cannot be removed as they are.
    await makeReadable(path);
    await rm(path, { recursive: true, force: true });
  }
}

/**
 * Runs `action` while these files of the clone are in another folder. Tests may have removed some of them. The agent or
 * its tests may also have put a link in the place of a folder, through which we would move a person's own files.
 */
export async function whileAside<T>(
  clone: string,
  paths: readonly string[],
  folder: string,
  action: () => Promise<T>,
): Promise<T> {
  const moved: (readonly [from: string, to: string])[] = [];
  try {
    for (const [i, path] of paths.entries()) {
      const [from, to] = [join(clone, path), join(folder, String(i))];
      if ((await lstat(from).catch(() => null)) === null || !(await isInside(clone, dirname(from)))) continue;
      await rename(from, to);
      moved.push([from, to]);
    }
    return await action();
  } finally {
    for (const [from, to] of moved) if (await isInside(clone, dirname(from))) await putBack(to, from);
  }
}

/** Whether the folder, or what exists of it, is in the clone. A repository can contain links to any place. */
export async function isInside(clone: string, folder: string): Promise<boolean> {
  const real = await realpath(folder).catch(() => null);
  if (real === null) return (await lstat(folder).catch(() => null)) === null && isInside(clone, dirname(folder));
  const root = await realpath(clone).catch(() => null);
  return root !== null && (real === root || real.startsWith(`${root}/`));
}

/**
 * Removes what it can. A container that ran as root may have left files in a clone that only root can remove. They must
 * not keep this PC from working; `peer doctor` names them.
 */
export const removeLeftover = (path: string): Promise<void> => removeFolder(path).catch(() => {});

/** The folders directly below this one that contain files of another user. */
export async function withForeignFiles(folder: string): Promise<readonly string[]> {
  const uid = process.getuid?.() ?? 0;
  // Root may remove everything.
  if (uid === 0) return [];
  const { stdout } = await run('find', [folder, '!', '-uid', String(uid), '-prune', '-print'], { timeoutMs: longMs });
  const names = stdout.split('\n').map((path) => path.slice(folder.length + 1).split('/', 1)[0] ?? '');
  return [...new Set(names)].filter((name) => name !== '').map((name) => join(folder, name));
}

/** Moves a file back to its place, unless there is a folder now. */
async function putBack(from: string, to: string): Promise<void> {
  await mkdir(dirname(to), { recursive: true }).catch(() => {});
  await rename(from, to).catch(() => {});
}

import { lstat, realpath } from 'node:fs/promises';
import { dirname, join, sep } from 'node:path';
import { readText } from '../../base/user-input/text-file.ts';

const maxGuidanceBytes = 64 * 1024;

interface Guidance {
  readonly path: string;
  readonly text: string;
}

/**
 * Reads a repository's instruction files for agents, from the clone's root down to `cwd`. In each folder, the first
 * existing file of `names` applies.
 */
export async function readRepositoryGuidance(cwd: string, names: readonly string[]): Promise<readonly Guidance[]> {
  const folders = await foldersFromRoot(await realpath(cwd));
  const [root = cwd] = folders;
  const perFolder = await Promise.all(
    folders.map(async (folder) => {
      const candidates = await Promise.all(names.map((name) => readInside(root, join(folder, name))));
      return candidates.find((guidance) => guidance !== null);
    }),
  );
  return perFolder.filter((guidance) => guidance !== undefined);
}

/** Returns the root of the repository that contains `cwd`, or `cwd` itself outside a repository. */
export async function findRepositoryRoot(cwd: string): Promise<string> {
  const [root = cwd] = await foldersFromRoot(await realpath(cwd));
  return root;
}

async function foldersFromRoot(cwd: string): Promise<readonly string[]> {
  const folders = [cwd];
  for (let folder = cwd; ; ) {
    if (await isRepositoryRoot(folder)) return folders;
    const parent = dirname(folder);
    // Outside a repository, parent folders hold no relevant guidance.
    if (parent === folder) return [cwd];
    folder = parent;
    folders.unshift(folder);
  }
}

/** In a linked worktree or a submodule, `.git` is a file. */
async function isRepositoryRoot(folder: string): Promise<boolean> {
  const gitStats = await lstat(join(folder, '.git')).catch(() => null);
  return gitStats?.isFile() === true || (await lstat(join(folder, '.git', 'HEAD')).catch(() => null)) !== null;
}

/**
 * Reads a guidance file. Ignores symlinks that point outside the clone: they would expose a file of this PC to the
 * model.
 */
async function readInside(root: string, path: string): Promise<Guidance | null> {
  try {
    const realPath = await realpath(path);
    if (!realPath.startsWith(root + sep)) return null;
    const text = (await readText(realPath, { limit: maxGuidanceBytes })).text.trim();
    return text === '' ? null : { path: path.slice(root.length + 1), text };
  } catch {
    return null;
  }
}

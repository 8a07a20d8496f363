import { lstat, realpath } from 'node:fs/promises';
import { dirname, join, sep } from 'node:path';
import { exists } from '../../base/files/inspect.ts';
import { readText } from '../../base/user-input/text-file.ts';

export const maxGuidanceBytes = 64 * 1024;

/** A repository's instruction file for agents, such as AGENTS.md. */
export interface Guidance {
  readonly path: string;
  readonly text: string;
}

/**
 * Reads a repository's instruction files for agents, from the repository root down to `cwd`. Takes at most one file per
 * folder: the first of `fileNames` that exists.
 */
export async function readRepositoryGuidance(cwd: string, fileNames: readonly string[]): Promise<readonly Guidance[]> {
  const folders = await listFoldersFromRoot(await realpath(cwd));
  const [root = cwd] = folders;
  const guidancePerFolder = await Promise.all(
    folders.map(async (folder) => {
      const candidates = await Promise.all(fileNames.map((name) => readGuidanceFile(root, join(folder, name))));
      return candidates.find((guidance) => guidance !== null);
    }),
  );
  return guidancePerFolder.filter((guidance) => guidance !== undefined);
}

/** Returns the root of the repository that contains `cwd`, or `cwd` itself outside a repository. */
export async function findRepositoryRoot(cwd: string): Promise<string> {
  const [root = cwd] = await listFoldersFromRoot(await realpath(cwd));
  return root;
}

export async function listFoldersFromRoot(cwd: string): Promise<readonly string[]> {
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

/** Whether the folder has a `.git` directory, or a `.git` file as in a linked worktree or a submodule. */
async function isRepositoryRoot(folder: string): Promise<boolean> {
  const gitStats = await lstat(join(folder, '.git')).catch(() => null);
  return gitStats?.isFile() === true || exists(join(folder, '.git', 'HEAD'));
}

/**
 * Reads a guidance file. Returns null for a symlink that points outside `root`, because following it would expose a
 * file of this PC to the model.
 */
export async function readGuidanceFile(root: string, path: string): Promise<Guidance | null> {
  try {
    const realPath = await realpath(path);
    if (!realPath.startsWith(root + sep)) return null;
    const text = (await readText(realPath, { maxBytes: maxGuidanceBytes })).text.trim();
    return text === '' ? null : { path: path.slice(root.length + 1), text };
  } catch {
    return null;
  }
}

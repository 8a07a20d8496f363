import { join } from 'node:path';
import { lstatOrNull } from '../../../base/files/inspect.ts';
import { readWorktreeName } from '../../clone-refs.ts';
import { parentFoldersOf } from './artifacts.ts';
import { isInAnyFolder } from './generated.ts';

/**
 * Returns the worktrees that git has taken for ordinary folders. It does so if their `.git` file names a path that exists
 * only in the sandbox.
 */
export async function findUnrecognizedWorktrees(
  clone: string,
  untrackedPaths: readonly string[],
  trackedPaths: readonly string[],
): Promise<readonly string[]> {
  const files = untrackedPaths.filter((path) => !path.endsWith('/'));
  const worktrees: string[] = [];
  for (const folder of new Set(files.flatMap(parentFoldersOf))) {
    if (isInAnyFolder(worktrees, folder) || !lstatOrNull(join(clone, folder, '.git'))?.isFile()) continue;
    const isTracked = trackedPaths.some((path) => path.startsWith(`${folder}/`));
    if (!isTracked && (await readWorktreeName(join(clone, folder))) !== null) worktrees.push(folder);
  }
  return worktrees;
}

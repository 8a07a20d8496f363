import { realpath } from 'node:fs/promises';
import { join } from 'node:path';
import { isPristineClone, readWorktrees } from '../../clone-refs.ts';
import { publishGitOptions, type ReadWorkRequest } from '../import.ts';
import type { Work } from '../work.ts';
import { readAddedWords } from './unpublished.ts';

/**
 * Returns the paths of the repositories inside the clone whose work would be lost. Ignores harmless ones, such as a
 * library's source that the agent only read. `stranded-work.ts` looks at the clone's own worktrees.
 */
export async function findNestedRepositories(request: ReadWorkRequest, work: Work): Promise<readonly string[]> {
  if (work.nestedRepoPaths.length === 0) return [];
  const clone = await realpath(request.clone);
  const worktreeFolders = await Promise.all(
    (await readWorktrees(request.clone)).map(({ folder }) => realpath(folder).catch(() => folder)),
  );
  const paths: string[] = [];
  for (const path of work.nestedRepoPaths)
    if (!worktreeFolders.includes(join(clone, path)) && (await isPartOfWork(path, request, work))) paths.push(path);
  return paths;
}

/**
 * Whether a nested repository may be part of the work: the agent created or committed to it, or the agent's change
 * mentions its folder.
 */
async function isPartOfWork(path: string, request: ReadWorkRequest, { baseTree, tree }: Work): Promise<boolean> {
  if (!(await isPristineClone(join(request.clone, path)))) return true;
  const words = await readAddedWords(baseTree, tree, publishGitOptions(request));
  return path.split('/').some((name) => words.has(name));
}

import { realpath } from 'node:fs/promises';
import { dirname, join, relative, sep } from 'node:path';
import { git } from '../git.ts';
import { isAncestor } from '../git-queries.ts';
import { readAddedWords } from './checks/unpublished.ts';
import { isPristineClone, readWorktrees, type Worktree } from './clone-refs.ts';
import { publishGitOptions, type ReadWorkRequest } from './import.ts';
import { changedPaths, listModifiedFiles, listNewFiles, refreshIndex, withWorkTree } from './staging/index-files.ts';
import type { Work } from './work.ts';

/** Nested repositories and extra worktrees that hold changes which the clone's working tree lacks. */
export interface UnmergedRepositories {
  /** Repositories and worktrees inside the clone, as relative paths. */
  readonly nested: readonly string[];
  /** Worktrees outside the clone, as absolute paths. */
  readonly externalWorktrees: readonly string[];
}

/**
 * Finds the worktrees and nested repositories whose work would be lost. Ignores harmless ones, such as a worktree that
 * was already merged, or a library's source that the agent only read.
 */
export async function findUnmergedRepositories(request: ReadWorkRequest, work: Work): Promise<UnmergedRepositories> {
  const clone = await realpath(request.clone);
  const worktrees = await Promise.all(
    (await readWorktrees(request.clone)).map(async (worktree) => {
      const folder = await realpath(worktree.folder).catch(() => worktree.folder);
      return { ...worktree, folder, path: folder.startsWith(clone + sep) ? relative(clone, folder) : null };
    }),
  );
  const unmergedWorktrees: typeof worktrees = [];
  for (const worktree of worktrees)
    if (await hasUnmergedWork(worktree, clone, request, work)) unmergedWorktrees.push(worktree);
  // Start with the worktrees inside the clone. `work.nestedRepoPaths` misses worktrees in folders that git ignores.
  const nestedPaths = unmergedWorktrees.flatMap(({ path }) => path ?? []);
  for (const path of work.nestedRepoPaths) {
    const isWorktree = worktrees.some((worktree) => worktree.path === path);
    if (!isWorktree && (await isPartOfWork(path, request, work))) nestedPaths.push(path);
  }
  return {
    nested: nestedPaths,
    externalWorktrees: unmergedWorktrees.flatMap(({ folder, path }) => (path === null ? [folder] : [])),
  };
}

/**
 * Whether a worktree has changes that the agent did not bring into the clone. If even one path is changed in both
 * places, the agent is assumed to have merged the work.
 */
async function hasUnmergedWork({ folder, commit }: Worktree, clone: string, request: ReadWorkRequest, work: Work) {
  // Treat a worktree outside the attempt's folder as unmerged, without reading it. The agent controls the path and
  // could point it at any folder of this PC.
  if (commit === null || !folder.startsWith(dirname(clone) + sep)) return true;
  const { baseTree, tree, cloneObjectsEnv, head } = work;
  const options = { ...publishGitOptions(request), env: cloneObjectsEnv };
  const indexOptions = withWorkTree(options, folder, join(request.scratch, 'worktree-index'));
  try {
    await git(['read-tree', '--reset', commit], indexOptions);
    await refreshIndex(indexOptions);
    const uncommittedPaths = [...(await listModifiedFiles(indexOptions)), ...(await listNewFiles(indexOptions))];
    const isInHistory = await isAncestor(commit, head.commit ?? request.base, options);
    const committedPaths = isInHistory ? [] : await changedPaths(baseTree, commit, options);
    const changedInWorktree = [...uncommittedPaths, ...committedPaths];
    const changedInClone = new Set(await changedPaths(baseTree, tree, options));
    return changedInWorktree.length > 0 && !changedInWorktree.some((path) => changedInClone.has(path));
  } catch {
    // If the worktree cannot be inspected, assume that it holds work.
    request.signal.throwIfAborted();
    return true;
  }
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

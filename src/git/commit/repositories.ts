import { realpath } from 'node:fs/promises';
import { dirname, join, relative, sep } from 'node:path';
import { type GitOptions, git } from '../git.ts';
import { gitSucceeds, splitNul } from '../git-queries.ts';
import { addedWords } from './checks/unpublished.ts';
import { isPristineClone, readWorktrees, type Worktree } from './clone-refs.ts';
import { publishGitOptions, type WorkRequest } from './import.ts';
import { changedPaths } from './staging/index-files.ts';
import type { Work } from './work.ts';

/** Other repositories that hold work which is missing from the clone's files. */
export interface UnmergedRepositories {
  /** Folders inside the clone. */
  readonly nested: readonly string[];
  /** Worktrees outside the clone. */
  readonly outside: readonly string[];
}

/**
 * Finds the worktrees and nested repositories whose work would be lost. Ignores harmless ones, such as a worktree that
 * was already merged, or a library's source that the agent only read.
 */
export async function findUnmergedRepositories(request: WorkRequest, work: Work): Promise<UnmergedRepositories> {
  const clone = await realpath(request.clone);
  const worktrees = await Promise.all(
    (await readWorktrees(request.clone)).map(async (worktree) => {
      const folder = await realpath(worktree.folder).catch(() => worktree.folder);
      return { ...worktree, folder, path: folder.startsWith(clone + sep) ? relative(clone, folder) : null };
    }),
  );
  const unmerged: typeof worktrees = [];
  for (const worktree of worktrees) if (await hasUnmergedWork(worktree, clone, request, work)) unmerged.push(worktree);
  // Worktrees may also be in a folder that git ignores.
  const nested = unmerged.flatMap(({ path }) => path ?? []);
  for (const path of work.nested) {
    const isWorktree = worktrees.some((worktree) => worktree.path === path);
    if (!isWorktree && (await isPartOfWork(path, request, work))) nested.push(path);
  }
  return { nested, outside: unmerged.flatMap(({ folder, path }) => (path === null ? [folder] : [])) };
}

/**
 * Whether a worktree has changes and none of them is in the clone's files. As with branches, one shared path is taken
 * to mean that the agent merged the work.
 */
async function hasUnmergedWork({ folder, commit }: Worktree, clone: string, request: WorkRequest, work: Work) {
  // The agent controls the worktree's path and could point it at any folder of this PC, so do not read outside the
  // attempt's folder.
  if (commit === null || !folder.startsWith(dirname(clone) + sep)) return true;
  const { baseTree, tree, cloneObjectsEnv, head } = work;
  const env = { ...cloneObjectsEnv, GIT_WORK_TREE: folder, GIT_INDEX_FILE: join(request.scratch, 'worktree-index') };
  const index: GitOptions = { ...publishGitOptions(request), cwd: folder, env };
  try {
    await git(['read-tree', '--reset', commit], index);
    // Ignore the exit code, which is 1 if a file has changed.
    await git(['update-index', '-q', '--ignore-submodules', '--refresh'], index).catch(() => {});
    const modified = await git(['diff-files', '--name-only', '--ignore-submodules=all', '-z'], index);
    const added = await git(['ls-files', '--others', '--exclude-standard', '-z'], index);
    const options = { ...publishGitOptions(request), env: cloneObjectsEnv };
    const isInHistory = await gitSucceeds(
      ['merge-base', '--is-ancestor', commit, head.commit ?? request.base],
      options,
    );
    const committed = isInHistory ? [] : await changedPaths(baseTree, commit, options);
    const changed = [...splitNul(modified.stdout), ...splitNul(added.stdout), ...committed];
    const changedInClone = new Set(await changedPaths(baseTree, tree, options));
    return changed.length > 0 && !changed.some((path) => changedInClone.has(path));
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
async function isPartOfWork(path: string, request: WorkRequest, { baseTree, tree }: Work): Promise<boolean> {
  if (!(await isPristineClone(join(request.clone, path)))) return true;
  const words = await addedWords(baseTree, tree, publishGitOptions(request));
  return path.split('/').some((name) => words.has(name));
}

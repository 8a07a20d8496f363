import { realpath } from 'node:fs/promises';
import { dirname, join, relative, sep } from 'node:path';
import { type GitOptions, git } from '../git.ts';
import { holds, separated } from '../git-answers.ts';
import { addedWords } from './checks/unpublished.ts';
import { isDownload, readWorktrees, type Worktree } from './clone-refs.ts';
import { inPublish, type WorkRequest } from './import.ts';
import { changedPaths } from './staging/index-files.ts';
import type { Work } from './work.ts';

/** Repositories besides the clone's own, with work that its files lack. */
export interface OpenRepositories {
  /** Folders in the clone. */
  readonly nested: readonly string[];
  /** Worktrees elsewhere. */
  readonly outside: readonly string[];
}

/**
 * Finds the worktrees and nested repositories whose work would be lost. Agents leave many others: a worktree from which
 * they have taken everything, or the source of a library that they have only read.
 */
export async function openRepositories(request: WorkRequest, work: Work): Promise<OpenRepositories> {
  const clone = await realpath(request.clone);
  const worktrees = await Promise.all(
    (await readWorktrees(request.clone)).map(async (one) => {
      const folder = await realpath(one.folder).catch(() => one.folder);
      return { ...one, folder, path: folder.startsWith(clone + sep) ? relative(clone, folder) : null };
    }),
  );
  const open: typeof worktrees = [];
  for (const one of worktrees) if (await hasOwnWork(one, clone, request, work)) open.push(one);
  // Worktrees may also be in a folder that git ignores.
  const nested = open.flatMap(({ path }) => path ?? []);
  for (const path of work.nested) {
    const isWorktree = worktrees.some((one) => one.path === path);
    if (!isWorktree && (await isPartOfWork(path, request, work))) nested.push(path);
  }
  return { nested, outside: open.flatMap(({ folder, path }) => (path === null ? [folder] : [])) };
}

/**
 * Whether a worktree has changes of which none is in the clone's files. As for branches, one common path means that the
 * agent has brought the work over.
 */
async function hasOwnWork({ folder, commit }: Worktree, clone: string, request: WorkRequest, work: Work) {
  // The agent wrote where the worktree is. It could name any folder of this PC.
  if (commit === null || !folder.startsWith(dirname(clone) + sep)) return true;
  const { baseTree, tree, borrowed, head } = work;
  const env = { ...borrowed, GIT_WORK_TREE: folder, GIT_INDEX_FILE: join(request.scratch, 'worktree-index') };
  const index: GitOptions = { ...inPublish(request), cwd: folder, env };
  try {
    await git(['read-tree', '--reset', commit], index);
    // The exit code is 1 if a file was changed.
    await git(['update-index', '-q', '--ignore-submodules', '--refresh'], index).catch(() => {});
    const modified = await git(['diff-files', '--name-only', '--ignore-submodules=all', '-z'], index);
    const added = await git(['ls-files', '--others', '--exclude-standard', '-z'], index);
    const options = { ...inPublish(request), env: borrowed };
    const isInHistory = await holds(['merge-base', '--is-ancestor', commit, head.commit ?? request.base], options);
    const committed = isInHistory ? [] : await changedPaths(baseTree, commit, options);
    const changed = [...separated(modified.stdout), ...separated(added.stdout), ...committed];
    const here = new Set(await changedPaths(baseTree, tree, options));
    return changed.length > 0 && !changed.some((path) => here.has(path));
  } catch {
    // Somebody should look at it.
    request.signal.throwIfAborted();
    return true;
  }
}

/** Whether a nested repository may be work: the agent has made it, or its change mentions the folder. */
async function isPartOfWork(path: string, request: WorkRequest, { baseTree, tree }: Work): Promise<boolean> {
  if (!(await isDownload(join(request.clone, path)))) return true;
  const words = await addedWords(baseTree, tree, inPublish(request));
  return path.split('/').some((name) => words.has(name));
}

/**
 * Finds work that an agent has left in a stash, on another branch, in another worktree or in a submodule. Only the
 * clone's own files are published, so such work would be lost.
 *
 * The comparison is by content and not by history, because an agent may bring its work over with `git stash apply`,
 * `git merge --squash`, `git cherry-pick` or `cp`.
 */
import { realpath } from 'node:fs/promises';
import { dirname, join, relative, sep } from 'node:path';
import { z } from 'zod';
import { limitList } from '../../base/console-text.ts';
import { inlineCode } from '../../base/lines.ts';
import { type CommitTip, readTips, readWorktrees, type Worktree } from '../clone-refs.ts';
import {
  changedPaths,
  diffTrees,
  listModifiedFiles,
  listNewFiles,
  refreshIndex,
  withWorkTree,
} from '../file-entries.ts';
import { GitError, type GitOptions, git } from '../git.ts';
import { findMergeBase, gitOutput, gitOutputOrNull, gitOutputStart, joinNul, readCommitFile } from '../git-queries.ts';
import { findSubmoduleEdits } from './checks/submodule-edits.ts';
import { publishGitOptions, type ReadWorkRequest } from './import.ts';
import type { Work } from './work.ts';

export const strandedPathsSchema = z.object({
  /** For people and for the agent, such as "the branch `fix`". */
  location: z.string(),
  /** The files whose changes the clone lacks. Empty if the place could not be read. */
  paths: z.array(z.string()).readonly(),
  /** The mode and id of each path in the commit that lacked its change. Once all differ, the work counts as brought in. */
  versions: z.array(z.string()).readonly().optional(),
  isSubmodule: z.literal(true).optional(),
});
export type StrandedPaths = z.infer<typeof strandedPathsSchema>;

export interface StrandedWork extends StrandedPaths {
  /** The changes to those files, for `git apply`. */
  readonly patch: string;
}

export function describeStrandedWork({ location, paths }: StrandedPaths): string {
  const names = paths.map((path) => inlineCode(path));
  return names.length === 0
    ? `${location}, which could not be read`
    : `${location}: ${limitList(names, 10).join(', ')}`;
}

/** Two commits or trees. */
type Change = readonly [from: string, to: string];

interface Comparison {
  readonly request: ReadWorkRequest;
  readonly work: Work;
  /** Can read the clone's objects. */
  readonly options: GitOptions;
}

const maxPatchFiles = 500;
const maxPatchBytes = 1024 ** 2;

export async function findStrandedWork(request: ReadWorkRequest, work: Work): Promise<readonly StrandedWork[]> {
  const comparison = { request, work, options: { ...publishGitOptions(request), env: work.cloneObjectsEnv } };
  const worktrees = await readWorktrees(request.clone);
  const detachedTips = worktrees.flatMap(({ branch, commit }) =>
    branch === null && commit !== null
      ? { description: `the commit ${commit.slice(0, 10)}`, commit, isStash: false }
      : [],
  );
  const found: (StrandedWork | null)[] = [];
  for (const tip of await keepAgentTips([...(await readTips(request.clone)), ...detachedTips], comparison)) {
    // Skip an unreadable commit: the agent could not restore it either.
    found.push(await compareTip(tip, comparison).catch(nullIfUnreadable));
  }
  for (const worktree of worktrees) if (worktree.exists) found.push(await compareWorktree(worktree, comparison));
  found.push(...(await compareSubmodules(comparison)));
  return found.filter((stranded) => stranded !== null);
}

function nullIfUnreadable(error: unknown): null {
  if (error instanceof GitError && error.code === 'failed') return null;
  throw error;
}

/** A tip is the agent's if the peer's own repository lacks its commit. */
async function keepAgentTips(allTips: readonly CommitTip[], { request, work }: Comparison) {
  const seen = new Set([request.base, work.head.commit]);
  const tips = allTips.filter(({ commit }) => !seen.has(commit) && seen.add(commit));
  if (tips.length === 0) return [];
  const input = tips.map(({ commit }) => `${commit}\n`).join('');
  const { stdout } = await git(['cat-file', '--batch-check'], { ...publishGitOptions(request), input });
  const outputLines = stdout.split('\n');
  return tips.filter((_, i) => outputLines[i]?.endsWith(' missing'));
}

async function compareTip({ description, commit, isStash }: CommitTip, comparison: Comparison) {
  const { request, work, options } = comparison;
  const fork = isStash ? `${commit}^1` : await findMergeBase(commit, work.head.commit ?? request.base, options);
  const changes: Change[] = [[fork ?? request.base, commit]];
  // git keeps the untracked files of a stash in its third parent.
  if (isStash && (await gitOutputOrNull(['rev-parse', '--verify', '--quiet', `${commit}^3`], options)) !== null)
    changes.push([await gitOutput(['mktree'], { ...options, input: '' }), `${commit}^3`]);
  return findMissing(description, changes, comparison);
}

/** Compares only the uncommitted changes. The worktree's commits have a tip. */
async function compareWorktree(worktree: Worktree, comparison: Comparison): Promise<StrandedWork | null> {
  const { request, options } = comparison;
  const clone = await realpath(request.clone);
  const folder = await realpath(worktree.folder).catch(() => worktree.folder);
  // A pull request may show the path, so it must not have the user's home folder.
  const location = `the worktree ${inlineCode(relative(clone, folder))}`;
  const unreadable = { location, paths: [], patch: '' };
  // Never read a worktree outside the attempt's folder. The agent controls the path, and could point it at any folder
  // of this PC.
  if (worktree.commit === null || !folder.startsWith(dirname(clone) + sep)) return unreadable;
  const indexOptions = withWorkTree(options, folder, join(request.scratch, 'worktree-index'));
  try {
    await git(['read-tree', '--reset', worktree.commit], indexOptions);
    await refreshIndex(indexOptions);
    const newPaths = (await listNewFiles(indexOptions)).filter((path) => !path.endsWith('/'));
    const input = joinNul([...(await listModifiedFiles(indexOptions)), ...newPaths]);
    if (input === '') return null;
    await git(['update-index', '--add', '--remove', '--replace', '-z', '--stdin'], { ...indexOptions, input });
    return await findMissing(location, [[worktree.commit, await gitOutput(['write-tree'], indexOptions)]], comparison);
  } catch {
    request.signal.throwIfAborted();
    return unreadable;
  }
}

async function compareSubmodules({ request, work }: Comparison): Promise<readonly StrandedWork[]> {
  const edits = await findSubmoduleEdits(request, work.staged.files).catch(nullIfUnreadable);
  if (edits === null) return [{ location: 'a submodule', paths: [], patch: '', isSubmodule: true }];
  const found: StrandedWork[] = [];
  for (const { submodule, paths, change, options } of edits) {
    const patch = await readPatchOf(change, paths, options);
    found.push({ location: `the submodule ${inlineCode(submodule)}`, paths, patch, isSubmodule: true });
  }
  return found;
}

export async function readPatchOf(change: Change, paths: readonly string[], options: GitOptions): Promise<string> {
  const diffArgs = ['--literal-pathspecs', 'diff-tree', '-r', '-p', '--binary', '--no-ext-diff', '--no-textconv'];
  const args = [...diffArgs, ...change, '--', ...paths.slice(0, maxPatchFiles)];
  return (await gitOutputStart(args, options, maxPatchBytes)).bytes.toString();
}

/** Returns the part of the changes that the clone lacks, or null if it has them all. */
async function findMissing(location: string, changes: readonly Change[], comparison: Comparison) {
  const paths: string[] = [];
  let patch = '';
  for (const change of changes) {
    const missingPaths = await findMissingPaths(change, comparison);
    if (missingPaths.length === 0) continue;
    paths.push(...missingPaths);
    patch += await readPatchOf(change, missingPaths, comparison.options);
  }
  return paths.length === 0 ? null : { location, paths, patch };
}

async function findMissingPaths([from, to]: Change, { request, work, options }: Comparison) {
  const differFromClone = new Set(await changedPaths(to, work.tree, options));
  // A stash also holds what the setup has changed, and with `--all` the user's private files.
  const setupVersions = new Map(request.artifacts.files.map(({ path, left }) => [path, left]));
  const candidates = (await diffTrees(from, to, options))
    .filter(({ path, after }) => differFromClone.has(path) && setupVersions.get(path) !== after)
    .filter(({ path }) => !request.lentFiles?.some((file) => file.path === path));
  if (candidates.length === 0) return [];
  const changedInClone = new Set(await changedPaths(from, work.tree, options));
  const paths: string[] = [];
  for (const { path } of candidates) {
    if (changedInClone.has(path)) {
      const read = async (tree: string) => countLines((await readCommitFile(tree, path, options)) ?? '');
      if (containsChange(await read(from), await read(to), await read(work.tree))) continue;
    }
    paths.push(path);
  }
  return paths;
}

type LineCounts = ReadonlyMap<string, number>;

/** Ignores indentation, and lines such as `}`, which any other change adds and removes too. */
function countLines(text: string): LineCounts {
  const counts = new Map<string, number>();
  for (const line of text.split('\n').map((source) => source.trim()))
    if (/[\p{L}\p{N}]/u.test(line)) counts.set(line, (counts.get(line) ?? 0) + 1);
  return counts;
}

/** Whether `result` has gained each line that the change adds, and lost each line that the change removes. */
function containsChange(before: LineCounts, after: LineCounts, result: LineCounts): boolean {
  const trendOf = (line: string, counts: LineCounts) => Math.sign((counts.get(line) ?? 0) - (before.get(line) ?? 0));
  const changedLines = [...before.keys(), ...after.keys()].filter((line) => trendOf(line, after) !== 0);
  return changedLines.length > 0 && changedLines.every((line) => trendOf(line, result) === trendOf(line, after));
}

import { lstat } from 'node:fs/promises';
import { join } from 'node:path';
import { awaitAll } from '../../../base/await-all.ts';
import { copyRegularFile, readWholeFile } from '../../../base/files/regular-file.ts';
import { FileList } from '../../../ecosystems/file-list.ts';
import { readHead } from '../../clone-refs.ts';
import {
  addToIndex,
  type GitFileEntry,
  isGitlink,
  listIndexFiles,
  listModifiedFiles,
  listNewFiles,
  listTreeFiles,
  removeFromIndex,
  type StagedFile,
  withWorkTree,
} from '../../file-entries.ts';
import { GitError, type GitOptions, git } from '../../git.ts';
import { gitOutput, gitSucceeds } from '../../git-queries.ts';
import { initPublishRepository, publishGitOptions, type ReadWorkRequest } from '../import.ts';
import type { BranchHistory, StagedWork } from '../work.ts';
import { clearSkipFlags, findStagedModeChanges, type IndexBase, importAgentIndex } from './agent-index.ts';
import { stageCaseRenames } from './case-renames.ts';
import { writeDefaultExcludes } from './default-excludes.ts';
import { storeUtf8Files } from './encodings.ts';
import { findGeneratedFolders, isInAnyFolder } from './generated.ts';
import { findIgnoredSymlinks } from './ignored-links.ts';
import { findUnrecognizedWorktrees } from './worktrees.ts';

/**
 * Stages what `git add --all` would stage in the clone, but in the peer's private index. That index starts as a copy of
 * the agent's index, so it includes the removals, mode changes and additions that the agent has staged.
 */
export async function stageClone(
  request: ReadWorkRequest,
  indexBase: IndexBase & { readonly history: BranchHistory },
  env: Record<string, string>,
): Promise<StagedWork> {
  const { clone, scratch, base } = request;
  const indexOptions = withWorkTree({ ...publishGitOptions(request), env }, clone, join(scratch, 'index'));
  const baseFiles = request.baseFiles ?? (await listTreeFiles(base, publishGitOptions(request)));
  const agentExcludes = await readWholeFile(clone, '.git/info/exclude');
  const { paths: trackedPaths, modeAndIdByPath: baseVersions } = FileList.of(baseFiles);
  await writeDefaultExcludes(request.publishDir, baseFiles, agentExcludes ?? '');
  const initialEntries = await stageCaseRenames(
    request,
    await importAgentIndex(request, indexBase, baseFiles, indexOptions),
    indexOptions,
  );
  const sparsePaths = await clearSkipFlags(clone, initialEntries, indexOptions);
  const stagedByAgent = initialEntries.filter(
    ({ path, modeAndId, stage }) => stage === 0 && modeAndId.startsWith('100') && modeAndId !== baseVersions.get(path),
  );
  const modeChanges = await findStagedModeChanges(stagedByAgent, baseVersions, indexOptions);
  // git compares times in whole seconds, and misses a second `cp -p` of the same size. A new entry has no times.
  await addToIndex(
    stagedByAgent.filter(({ path }) => !sparsePaths.includes(path)),
    indexOptions,
  );
  const submodules = await resolveSubmoduleCommits(baseFiles, indexBase.history, publishGitOptions(request));
  await applyCheckedOutCommits(submodules, baseFiles, request);
  const utf8Files = await storeUtf8Files(request, baseFiles, indexOptions);
  const utf8Paths = utf8Files.map(({ path }) => path);
  const { nestedRepos, generatedFolders } = await addAll(
    clone,
    initialEntries,
    submodules,
    trackedPaths,
    utf8Paths,
    indexOptions,
  );
  await addToIndex([...modeChanges, ...utf8Files], indexOptions);
  const stagedEntries = await listIndexFiles(indexOptions);
  const { files, nested } = await setGitlinks(stagedEntries, submodules, nestedRepos, request, indexOptions);
  const newSymlinks = files.filter(({ path, modeAndId }) => modeAndId.startsWith('120000 ') && !baseVersions.has(path));
  const ignoredSymlinks = await findIgnoredSymlinks(request, newSymlinks);
  const droppedPaths = new Set([...findRemovedFromIndex(initialEntries, files, baseVersions), ...ignoredSymlinks]);
  await removeFromIndex([...droppedPaths], indexOptions);
  return {
    indexOptions,
    baseFiles,
    files: droppedPaths.size === 0 ? files : files.filter(({ path }) => !droppedPaths.has(path)),
    nestedRepos: nested,
    generatedPaths: [...generatedFolders.map((folder) => `${folder}/`), ...ignoredSymlinks],
    unresolvedPaths: findUnresolvedConflicts(initialEntries, files),
  };
}

/**
 * Returns a test for whether a clone that git has just checked out still has nothing to stage. That takes a fifth of the
 * time that staging does.
 */
export async function watchClone(request: ReadWorkRequest, files: readonly GitFileEntry[]) {
  const [index, copy] = [join(request.clone, '.git', 'index'), join(request.scratch, 'index')];
  const { ctimeMs } = await lstat(index);
  await copyRegularFile(index, copy, Infinity);
  return async (): Promise<boolean> => {
    if (request.submodules.size > 0 || (await lstat(index).catch(() => null))?.ctimeMs !== ctimeMs) return false;
    await initPublishRepository(request);
    await writeDefaultExcludes(request.publishDir, files);
    const options = withWorkTree(publishGitOptions(request), request.clone, copy);
    return (await awaitAll([listModifiedFiles(options), listNewFiles(options)])).flat().length === 0;
  };
}

/** Streams large files straight into a pack. Otherwise git would compress them twice: now, and again when packing. */
const packLargeFilesArgs = ['-c', 'core.bigFileThreshold=1m', '-c', 'pack.compression=1'];

/**
 * Stages everything except submodules, generated folders, `skippedPaths`, and nested repositories that the agent
 * created. Returns the paths of those nested repositories and generated folders.
 */
async function addAll(
  clone: string,
  initialEntries: readonly GitFileEntry[],
  submodules: ReadonlyMap<string, string>,
  trackedPaths: readonly string[],
  skippedPaths: readonly string[],
  indexOptions: GitOptions,
) {
  const gitlinks = initialEntries.filter(({ modeAndId }) => isGitlink(modeAndId)).map(({ path }) => path);
  // Unstage the gitlinks that are not submodules. The agent may have staged a nested repository and then deleted its
  // `.git`.
  await removeFromIndex(
    gitlinks.filter((path) => !submodules.has(path)),
    indexOptions,
  );
  const untracked = await listNewFiles(indexOptions);
  const stagedPaths = initialEntries.map(({ path }) => path);
  const generatedFolders = findGeneratedFolders([...untracked, ...stagedPaths], trackedPaths);
  const worktrees = await findUnrecognizedWorktrees(clone, untracked, trackedPaths);
  await removeFromIndex(
    stagedPaths.filter((path) => isInAnyFolder([...generatedFolders, ...worktrees], path)),
    indexOptions,
  );
  // git lists a nested repository as its folder with a trailing slash, without its files.
  const repositories = untracked.flatMap((path) => (path.endsWith('/') ? [path.slice(0, -1)] : []));
  const nestedRepos = [...repositories, ...worktrees].filter(
    (path) => !isInAnyFolder(generatedFolders, `${path}/`) && !isInAnyFolder(worktrees, path),
  );
  // Exclude submodules too: `git add` would run git inside them, with a config that the agent could have modified.
  const excludedPaths = new Set([
    ...gitlinks.filter((path) => submodules.has(path)),
    ...nestedRepos,
    ...generatedFolders,
    ...skippedPaths,
  ]);
  const excludePathspecs = [...excludedPaths].map((path) => `:(exclude,top,literal)${path}`);
  await git([...packLargeFilesArgs, 'add', '--all', '--', '.', ...excludePathspecs], indexOptions).catch(
    rethrowUnlessIgnoredPath,
  );
  return { nestedRepos, generatedFolders };
}

/** git complains about a pathspec in an ignored folder even if the pathspec excludes it. It stages all the rest anyway. */
function rethrowUnlessIgnoredPath(error: unknown): void {
  const isComplaint = error instanceof GitError && error.exitCode === 1 && error.stderr.includes('paths are ignored');
  if (!isComplaint) throw error;
}

/**
 * Maps each submodule path to its gitlink (mode and commit id). Starts from the base's gitlinks, and takes a merged
 * branch's gitlink if only that branch changed it.
 */
async function resolveSubmoduleCommits(
  baseFiles: readonly GitFileEntry[],
  { parents }: BranchHistory,
  options: GitOptions,
) {
  const [base, ...mergedParents] = parents;
  const submodules = gitlinksIn(baseFiles);
  for (const mergedParent of mergedParents) {
    const mergedGitlinks = gitlinksIn(await listTreeFiles(mergedParent, options));
    const ancestor = await gitOutput(['merge-base', base, mergedParent], options).catch(() => mergedParent);
    const ancestorGitlinks = gitlinksIn(await listTreeFiles(ancestor, options));
    for (const path of new Set([...submodules.keys(), ...mergedGitlinks.keys()])) {
      if (submodules.get(path) !== ancestorGitlinks.get(path)) continue;
      const gitlink = mergedGitlinks.get(path);
      if (gitlink === undefined) submodules.delete(path);
      else submodules.set(path, gitlink);
    }
  }
  return submodules;
}

const gitlinksIn = (files: readonly GitFileEntry[]): Map<string, string> =>
  toModeAndIdMap(files.filter(({ modeAndId }) => isGitlink(modeAndId)));

/**
 * Updates `submodules` with the commits that the agent checked out. Ignores a commit that the submodule's mirror does
 * not have.
 */
async function applyCheckedOutCommits(
  submodules: Map<string, string>,
  baseFiles: readonly GitFileEntry[],
  request: ReadWorkRequest,
) {
  const baseGitlinks = gitlinksIn(baseFiles);
  for (const [path, gitDir] of request.submodules) {
    const { commit } = await readHead(join(request.clone, path));
    const gitlink = `160000 ${commit}`;
    if (commit === null || !submodules.has(path) || gitlink === baseGitlinks.get(path)) continue;
    if (await gitSucceeds(['cat-file', '-e', commit], { gitDir, signal: request.signal }))
      submodules.set(path, gitlink);
  }
}

/**
 * Writes the gitlinks to the index. A submodule gets its commit from `submodules`. A commit that the agent made in a
 * submodule is never used, because nobody could fetch it.
 *
 * Any other nested repository gets a placeholder commit. The placeholder makes the repository appear in tree diffs,
 * which show whether the agent or the tests created it.
 */
async function setGitlinks(
  stagedEntries: readonly GitFileEntry[],
  submodules: ReadonlyMap<string, string>,
  nestedRepos: readonly string[],
  { base }: ReadWorkRequest,
  indexOptions: GitOptions,
) {
  const stagedGitlinks = stagedEntries.filter(({ modeAndId }) => isGitlink(modeAndId));
  const paths = [...new Set([...stagedGitlinks.map(({ path }) => path), ...nestedRepos])];
  if (paths.length === 0) return { files: stagedEntries, nested: [] };
  const gitlinks = paths.map((path) => ({ path, modeAndId: submodules.get(path) ?? `160000 ${base}` }));
  await addToIndex(gitlinks, indexOptions);
  const files = [...stagedEntries.filter(({ modeAndId }) => !isGitlink(modeAndId)), ...gitlinks];
  return { files, nested: gitlinks.filter(({ path }) => !submodules.has(path)) };
}

/** Returns the files that the agent removed with `git rm --cached`: unchanged on disk, but missing from its index. */
function findRemovedFromIndex(
  initialEntries: readonly StagedFile[],
  files: readonly GitFileEntry[],
  baseVersions: ReadonlyMap<string, string>,
): readonly string[] {
  const keptCount = initialEntries.filter(({ path, stage }) => stage === 0 && baseVersions.has(path)).length;
  if (keptCount === baseVersions.size) return [];
  const indexedPaths = new Set(initialEntries.map(({ path }) => path));
  return files.flatMap(({ path, modeAndId }) =>
    !indexedPaths.has(path) && !isGitlink(modeAndId) && baseVersions.get(path) === modeAndId ? [path] : [],
  );
}

/** Returns the paths that have a merge conflict in the agent's index and whose file still equals "ours" or "theirs". */
function findUnresolvedConflicts(
  initialEntries: readonly StagedFile[],
  files: readonly GitFileEntry[],
): readonly string[] {
  const sides = initialEntries.filter(({ stage }) => stage > 1);
  const modeAndIdByPath = toModeAndIdMap(sides.length === 0 ? [] : files);
  return sides.flatMap(({ path, modeAndId }) => (modeAndIdByPath.get(path) === modeAndId ? [path] : []));
}

const toModeAndIdMap = (files: readonly GitFileEntry[]): Map<string, string> =>
  new Map(files.map(({ path, modeAndId }) => [path, modeAndId]));

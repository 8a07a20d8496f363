import { join } from 'node:path';
import { readRegularFile } from '../../../base/files/regular-file.ts';
import { type GitOptions, git } from '../../git.ts';
import { gitOutput, gitSucceeds, splitNul } from '../../git-queries.ts';
import { readHead } from '../clone-refs.ts';
import { publishGitOptions, type WorkRequest } from '../import.ts';
import type { BranchHistory, StagedWork } from '../work.ts';
import { clearSkipFlags, findStagedModeChanges, type IndexBase, importAgentIndex } from './agent-index.ts';
import { stageCaseRenames } from './case-renames.ts';
import { writeDefaultExcludes } from './default-excludes.ts';
import { storeUtf8Files } from './encodings.ts';
import { findGeneratedFolders, isInAnyFolder } from './generated.ts';
import { findIgnoredSymlinks } from './ignored-links.ts';
import {
  addToIndex,
  type IndexFile,
  isGitlink,
  listIndexFiles,
  listTreeFiles,
  removeFromIndex,
  type StagedFile,
} from './index-files.ts';
import { advanceIndexMtime, resolveRacyEntries } from './racy-index.ts';

/** Maximum size of the clone's `.git/info/exclude`. */
const maxExcludeBytes = 1024 ** 2;

/**
 * Stages what `git add --all` would stage in the clone, but in the peer's own index. This index starts as a copy of the
 * agent's, so it includes the removals, modes and additions that the agent has staged.
 */
export async function stage(
  request: WorkRequest,
  indexBase: IndexBase & { readonly history: BranchHistory },
  env: Record<string, string>,
): Promise<StagedWork> {
  const { clone, scratch, base } = request;
  const index: GitOptions = {
    ...publishGitOptions(request),
    cwd: clone,
    env: { ...env, GIT_WORK_TREE: clone, GIT_INDEX_FILE: join(scratch, 'index') },
  };
  const baseFiles = request.files ?? (await listTreeFiles(base, publishGitOptions(request)));
  const agentExcludes = await readRegularFile(join(clone, '.git', 'info', 'exclude'), maxExcludeBytes);
  const tracked = baseFiles.map(({ path }) => path);
  await writeDefaultExcludes(request.publishDir, tracked, agentExcludes ?? '');
  const initialEntries = await stageCaseRenames(
    request,
    await importAgentIndex(request, indexBase, baseFiles, index),
    index,
  );
  const sparsePaths = await clearSkipFlags(clone, initialEntries, index);
  const modeChanges = await findStagedModeChanges(initialEntries, baseFiles, index);
  const submodules = await resolveSubmoduleCommits(baseFiles, indexBase.history, publishGitOptions(request));
  await applyCheckedOutCommits(submodules, baseFiles, request);
  const utf8Files = await storeUtf8Files(request, baseFiles, index);
  const utf8Paths = utf8Files.map(({ path }) => path);
  const indexFile = join(scratch, 'index');
  await resolveRacyEntries(indexFile, clone, base.length / 2);
  const nestedRepos = await addAll(initialEntries, submodules, tracked, utf8Paths, index);
  await advanceIndexMtime(indexFile);
  await addToIndex([...modeChanges, ...utf8Files], index);
  const added = await listIndexFiles(index);
  const { files, nested } = await setGitlinks(added, submodules, nestedRepos, request, index);
  const droppedPaths = new Set([
    ...findUntrackedByAgent(initialEntries, files, baseFiles),
    ...(await findIgnoredSymlinks(request, findNewSymlinks(files, baseFiles))),
  ]);
  await removeFromIndex([...droppedPaths], index);
  return {
    index,
    baseFiles,
    files: files.filter(({ path }) => !droppedPaths.has(path)),
    nested,
    unresolved: findUnresolvedConflicts(initialEntries, files),
    differFromWorkTree: [...sparsePaths, ...modeChanges.map(({ path }) => path), ...utf8Paths],
  };
}

/** Streams large files straight into a pack. Otherwise git would compress them twice: now, and again when packing. */
const packLargeFilesArgs = ['-c', 'core.bigFileThreshold=1m', '-c', 'pack.compression=1'];

/**
 * Stages everything except submodules, generated folders, `skippedPaths`, and nested repositories that the agent
 * created. Returns the paths of those nested repositories.
 */
async function addAll(
  initialEntries: readonly IndexFile[],
  submodules: ReadonlyMap<string, string>,
  tracked: readonly string[],
  skippedPaths: readonly string[],
  index: GitOptions,
) {
  const gitlinks = initialEntries.filter(({ content }) => isGitlink(content)).map(({ path }) => path);
  // Unstage nested repositories that the agent added: they may be plain folders by now.
  await removeFromIndex(
    gitlinks.filter((path) => !submodules.has(path)),
    index,
  );
  const untracked = splitNul((await git(['ls-files', '--others', '--exclude-standard', '-z'], index)).stdout);
  const staged = initialEntries.map(({ path }) => path);
  const generated = findGeneratedFolders([...untracked, ...staged], tracked);
  await removeFromIndex(
    staged.filter((path) => isInAnyFolder(generated, path)),
    index,
  );
  // git lists a nested repository as its folder with a trailing slash, without its files.
  const nestedRepos = untracked.flatMap((path) =>
    path.endsWith('/') && !isInAnyFolder(generated, path) ? [path.slice(0, -1)] : [],
  );
  // Exclude submodules: git would run inside them, with a config that the agent can write.
  const excludedPaths = new Set([
    ...gitlinks.filter((path) => submodules.has(path)),
    ...nestedRepos,
    ...generated,
    ...skippedPaths,
  ]);
  const excludePathspecs = [...excludedPaths].map((path) => `:(exclude,top,literal)${path}`);
  await git([...packLargeFilesArgs, 'add', '--all', '--', '.', ...excludePathspecs], index);
  return nestedRepos;
}

/**
 * Maps each submodule path to its gitlink. After a merge, the merged side's gitlink wins if only that side changed it.
 */
async function resolveSubmoduleCommits(
  baseFiles: readonly IndexFile[],
  { parents }: BranchHistory,
  options: GitOptions,
) {
  const [base, ...mergedParents] = parents;
  const submodules = gitlinksIn(baseFiles);
  for (const merged of mergedParents) {
    const theirs = gitlinksIn(await listTreeFiles(merged, options));
    const ancestor = await gitOutput(['merge-base', base, merged], options).catch(() => merged);
    const ancestorGitlinks = gitlinksIn(await listTreeFiles(ancestor, options));
    for (const path of new Set([...submodules.keys(), ...theirs.keys()])) {
      if (submodules.get(path) !== ancestorGitlinks.get(path)) continue;
      const content = theirs.get(path);
      if (content === undefined) submodules.delete(path);
      else submodules.set(path, content);
    }
  }
  return submodules;
}

const gitlinksIn = (files: readonly IndexFile[]): Map<string, string> =>
  new Map(files.flatMap(({ path, content }) => (isGitlink(content) ? [[path, content]] : [])));

/** Updates `submodules` to the commits that the agent checked out, if the submodule's mirror has that commit. */
async function applyCheckedOutCommits(
  submodules: Map<string, string>,
  baseFiles: readonly IndexFile[],
  request: WorkRequest,
) {
  const baseGitlinks = gitlinksIn(baseFiles);
  for (const [path, gitDir] of request.submodules) {
    const { commit } = await readHead(join(request.clone, path));
    const content = `160000 ${commit}`;
    if (commit === null || !submodules.has(path) || content === baseGitlinks.get(path)) continue;
    if (await gitSucceeds(['cat-file', '-e', commit], { gitDir, signal: request.signal }))
      submodules.set(path, content);
  }
}

/**
 * Pins each submodule to its commit in `submodules`, because nobody could fetch a commit that the agent made. Any other
 * nested repository was created by the agent or by tests. It gets a gitlink with a placeholder commit, so that a
 * repository created by tests can be recognized as an artifact.
 */
async function setGitlinks(
  added: readonly IndexFile[],
  submodules: ReadonlyMap<string, string>,
  nestedRepos: readonly string[],
  { base }: WorkRequest,
  index: GitOptions,
) {
  const addedGitlinks = added.filter(({ content }) => isGitlink(content));
  const paths = [...new Set([...addedGitlinks.map(({ path }) => path), ...nestedRepos])];
  if (paths.length === 0) return { files: added, nested: [] };
  const gitlinks = paths.map((path) => ({ path, content: submodules.get(path) ?? `160000 ${base}` }));
  await addToIndex(gitlinks, index);
  const files = [...added.filter(({ content }) => !isGitlink(content)), ...gitlinks];
  return { files, nested: gitlinks.filter(({ path }) => !submodules.has(path)) };
}

/** Returns the files that the agent removed with `git rm --cached`: unchanged on disk, but missing from its index. */
function findUntrackedByAgent(
  initialEntries: readonly IndexFile[],
  files: readonly IndexFile[],
  baseFiles: readonly IndexFile[],
): readonly string[] {
  const indexedPaths = new Set(initialEntries.map(({ path }) => path));
  const currentContents = contentsByPath(files);
  return baseFiles.flatMap(({ path, content }) =>
    !indexedPaths.has(path) && !isGitlink(content) && currentContents.get(path) === content ? [path] : [],
  );
}

function findNewSymlinks(files: readonly IndexFile[], baseFiles: readonly IndexFile[]): readonly string[] {
  const basePaths = new Set(baseFiles.map(({ path }) => path));
  return files.flatMap(({ path, content }) => (content.startsWith('120000 ') && !basePaths.has(path) ? [path] : []));
}

function findUnresolvedConflicts(
  initialEntries: readonly StagedFile[],
  files: readonly IndexFile[],
): readonly string[] {
  const currentContents = contentsByPath(files);
  const untouchedSides = initialEntries.filter(
    ({ stage, path, content }) => stage > 1 && currentContents.get(path) === content,
  );
  return [...new Set(untouchedSides.map(({ path }) => path))];
}

const contentsByPath = (files: readonly IndexFile[]): ReadonlyMap<string, string> =>
  new Map(files.map(({ path, content }) => [path, content]));

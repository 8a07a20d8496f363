import { readlink } from 'node:fs/promises';
import { homedir, tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { FileList } from '../../../ecosystems/file-list.ts';
import { isTestFile } from '../../../ecosystems/table.ts';
import { commitIdSchema } from '../../../protocol/values/ids.ts';
import { addToIndex, changedPaths, type GitFileEntry, listTreeFiles, removeFromIndex } from '../../file-entries.ts';
import { gitOutput } from '../../git-queries.ts';
import { findUnpublishedFiles } from '../checks/unpublished.ts';
import { importTrees, publishGitOptions } from '../import.ts';
import type { SnapshotRequest, Work } from '../work.ts';
import { parentFoldersOf } from './artifacts.ts';
import { isForeignLockFile, isIncidentalLockChange, lockFileNames } from './lock-files.ts';

export interface CleanedWork {
  readonly work: Work;
  /** The files and new folders that were excluded. The pull request lists them. */
  readonly excludedPaths: readonly string[];
  /** Those of them that are new, and that the agent can be asked about. */
  readonly uncommittedPaths?: readonly string[];
}

/** Matches runtime output: logs, core dumps, and the side files of an open database. */
const runtimeOutputPattern = /\.log$|(?:^|\/)core\.\d+$|-(?:wal|shm|journal)$/;

/** Matches the usual names of build output, reports, databases and local settings. Some projects do commit these. */
const likelyGeneratedPattern =
  /(?:^|\/)(?:dist|build|out|tmp|coverage|test-results|[\w-]+-reports?)\/|\.(?:db|sqlite3?)$|(?:^|\/)\.env$/;

const isRequested = (path: string, { requestedFolders = [] }: SnapshotRequest): boolean =>
  !runtimeOutputPattern.test(path) &&
  requestedFolders.some(
    (folder) => path.startsWith(`${folder}/`) && !likelyGeneratedPattern.test(path.slice(folder.length)),
  );

/**
 * Removes files from the work that the agent left by accident. If the agent has committed, those are the new files
 * outside its commits. Unless a model's commits tell, these are probably such files too:
 *
 * - lock files that a package manager wrote as a side effect,
 * - runtime output such as logs,
 * - symlinks to this PC's home or temp folder.
 *
 * Such a file is kept if the task or the change mentions it, if the repository has similar files, or if the agent
 * committed it and changed nothing else. A lock file of the wrong package manager is kept only if the task names it.
 * `agentPaths` are the files that the agent changed.
 */
export async function excludeLeftovers(
  request: SnapshotRequest,
  work: Work,
  agentPaths: readonly string[],
): Promise<CleanedWork> {
  const unnamedPaths = agentPaths.filter(
    (path) => lockFileNames.has(basename(path)) && !request.taskText.includes(basename(path)),
  );
  const foreignPaths = await filterLockFiles(unnamedPaths, isForeignLockFile, request, work, agentPaths);
  if (foreignPaths.length === 0) return excludeStrays(request, work, agentPaths);
  const cleaned = await excludeStrays(
    request,
    { ...work, tree: await revertFiles(foreignPaths, request, work) },
    agentPaths.filter((path) => !foreignPaths.includes(path)),
  );
  return { ...cleaned, excludedPaths: [...foreignPaths, ...cleaned.excludedPaths] };
}

/** A model chooses what it commits. A program may run `git add -A`, so its commits can hold accidents too. */
async function excludeStrays(
  request: SnapshotRequest,
  work: Work,
  agentPaths: readonly string[],
): Promise<CleanedWork> {
  const hasCommits = work.history.agentCommits.length > 0;
  if (hasCommits && request.canAskAgent) return excludeUncommitted(request, work, agentPaths);
  const guessed = await excludeAccidents(request, work, agentPaths);
  // A program that never commits would lose its new files, so neither a merge counts, nor the peer's commit of an earlier attempt.
  const hasOwnCommit = work.history.agentCommits.some(({ parents }) => parents.length < 2);
  if (!hasOwnCommit || work.head.commit === request.start) return guessed;
  const rest = await excludeUncommitted(request, guessed.work, agentPaths);
  return { work: rest.work, excludedPaths: [...new Set([...guessed.excludedPaths, ...rest.excludedPaths])] };
}

/** Guesses the accidents, whatever the agent has committed. */
export async function excludeAccidents(
  request: SnapshotRequest,
  work: Work,
  agentPaths: readonly string[],
): Promise<CleanedWork> {
  const { baseTree, tree } = work;
  const unchangedResult = { work, excludedPaths: [] };
  if (tree === baseTree) return unchangedResult;
  const { baseFiles } = work.staged;
  const candidates = await findLeftoverCandidates(request, work, agentPaths);
  if (candidates.length === 0) return unchangedResult;
  const files = await listTreeFiles(tree, publishGitOptions(request));
  const reducedTree = await revertFiles(candidates, request, work);
  const { clone, publishDir: gitDir, scratch, base, signal } = request;
  const commit = commitIdSchema.parse(reducedTree);
  const referencedPaths = new Set(await findUnpublishedFiles({ clone, gitDir, scratch, base, commit, signal }));
  const pathsToExclude = candidates.filter((path) => !referencedPaths.has(path));
  const { indexOptions } = work.staged;
  await addToIndex(
    files.filter(({ path }) => referencedPaths.has(path)),
    indexOptions,
  );
  const finalTree =
    pathsToExclude.length === candidates.length ? reducedTree : await revertFiles(pathsToExclude, request, work);
  if (finalTree !== baseTree || work.head.tree === baseTree)
    return { work: { ...work, tree: finalTree }, excludedPaths: collapseNewFolders(pathsToExclude, baseFiles) };
  // The agent committed these files and changed nothing else, so they are intentional. Keep them.
  await addToIndex(files, indexOptions);
  return unchangedResult;
}

/** Removes the new files beside the agent's commits, and uncommitted side effects on lock files. */
async function excludeUncommitted(
  request: SnapshotRequest,
  work: Work,
  agentPaths: readonly string[],
): Promise<CleanedWork> {
  const options = { ...publishGitOptions(request), env: work.cloneObjectsEnv };
  if (work.tree === work.baseTree || work.tree === work.head.tree) return { work, excludedPaths: [] };
  const trees = [work.head.tree, ...work.history.parents];
  const knownFiles = (await Promise.all(trees.map((tree) => listTreeFiles(tree, options)))).flat();
  const knownPaths = new Set(knownFiles.map(({ path }) => path));
  const newPaths = agentPaths.filter((path) => !knownPaths.has(path) && !isRequested(path, request));
  const committedPaths = await changedPaths(work.baseTree, work.head.tree, options);
  const lockFiles = (await findIncidentalLockFiles(request, work, agentPaths)).filter(
    (path) => !committedPaths.includes(path),
  );
  const paths = [...new Set([...newPaths, ...lockFiles])];
  return {
    work: { ...work, tree: await revertFiles(paths, request, work) },
    excludedPaths: collapseNewFolders(paths, knownFiles),
    uncommittedPaths: collapseNewFolders(newPaths, knownFiles),
  };
}

/** Reverts the files to their state in the base. Returns the new tree. */
async function revertFiles(paths: readonly string[], request: SnapshotRequest, work: Work) {
  const { indexOptions, baseFiles } = work.staged;
  const revertedPaths = new Set(paths);
  await removeFromIndex(paths, indexOptions);
  await addToIndex(
    baseFiles.filter(({ path }) => revertedPaths.has(path)),
    indexOptions,
  );
  const tree = await gitOutput(['write-tree'], indexOptions);
  if (tree !== work.baseTree) await importTrees(request, [tree], work);
  return tree;
}

async function findIncidentalLockFiles(request: SnapshotRequest, work: Work, agentPaths: readonly string[]) {
  const taskMentionsLockFiles = /\block ?-?files?\b/i.test(request.taskText);
  const lockFiles = taskMentionsLockFiles ? [] : agentPaths.filter((path) => lockFileNames.has(basename(path)));
  return filterLockFiles(lockFiles, isIncidentalLockChange, request, work, agentPaths);
}

async function filterLockFiles(
  paths: readonly string[],
  matches: typeof isForeignLockFile,
  request: SnapshotRequest,
  { baseTree, tree, staged: { baseFiles } }: Work,
  changedPaths: readonly string[],
) {
  const options = publishGitOptions(request);
  const results = await Promise.all(
    paths.map((path) => matches({ path, changedPaths, baseFiles, baseTree, tree }, options)),
  );
  return paths.filter((_, i) => results[i]);
}

/** Returns the changed files that look like accidental leftovers. */
async function findLeftoverCandidates(request: SnapshotRequest, work: Work, agentPaths: readonly string[]) {
  const { baseFiles } = work.staged;
  const { taskText, clone } = request;
  const basePaths = FileList.of(baseFiles).modeAndIdByPath;
  const addedPaths = agentPaths.filter((path) => !basePaths.has(path));
  const newLogs = addedPaths.filter((path) => runtimeOutputPattern.test(path) && !isTestFile(path));
  const logs = newLogs.length > 0 && baseFiles.some(({ path }) => runtimeOutputPattern.test(path)) ? [] : newLogs;
  const symlinkTargets = await Promise.all(addedPaths.map((path) => readlink(join(clone, path)).catch(() => '')));
  const localSymlinks = addedPaths.filter((_, i) =>
    homeAndTempFolders.some((folder) => symlinkTargets[i]?.startsWith(`${folder}/`)),
  );
  const candidates = new Set([
    ...(await findIncidentalLockFiles(request, work, agentPaths)),
    ...logs,
    ...localSymlinks,
  ]);
  return [...candidates].filter((path) => !taskText.includes(basename(path)));
}

const homeAndTempFolders = [homedir(), tmpdir()];

/** Shortens a list of paths: all files in a folder that the base lacks become one entry, such as `dist/`. */
function collapseNewFolders(paths: readonly string[], baseFiles: readonly GitFileEntry[]): readonly string[] {
  const baseFolders = new Set(baseFiles.flatMap(({ path }) => parentFoldersOf(path)));
  const nameOf = (path: string): string => {
    const folder = parentFoldersOf(path).find((ancestor) => !baseFolders.has(ancestor));
    return folder === undefined ? path : `${folder}/`;
  };
  return [...new Set(paths.map(nameOf))];
}

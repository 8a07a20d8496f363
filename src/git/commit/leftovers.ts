import type { Stats } from 'node:fs';
import { lstat, readlink } from 'node:fs/promises';
import { homedir, tmpdir } from 'node:os';
import { basename, dirname, extname, join } from 'node:path';
import { commitIdSchema } from '../../protocol/values/ids.ts';
import { gitOutput } from '../git-queries.ts';
import { findUnpublishedFiles } from './checks/unpublished.ts';
import { isTestFile } from './checks/weakened-tests.ts';
import { importObjects, publishGitOptions } from './import.ts';
import { isIncidentalLockChange, lockFileNames } from './lock-files.ts';
import { parentFoldersOf } from './staging/artifacts.ts';
import { addToIndex, changedPaths, type IndexFile, listTreeFiles, removeFromIndex } from './staging/index-files.ts';
import type { SnapshotRequest, Work } from './work.ts';

export interface CleanedWork {
  readonly work: Work;
  /** The files and new folders that were excluded. */
  readonly leftOut: readonly string[];
}

/** Matches runtime output: logs, core dumps, and the side files of an open database. */
const runtimeOutputPattern = /\.log$|(?:^|\/)core\.\d+$|-(?:wal|shm|journal)$/;

/** Matches the usual names of build output, reports, databases and local settings. Some projects do commit these. */
const likelyGeneratedPattern =
  /(?:^|\/)(?:dist|build|out|tmp|coverage|test-results|[\w-]+-reports?)\/|\.(?:db|sqlite3?)$|(?:^|\/)\.env$/;

/**
 * Excludes files that are probably not part of the work:
 *
 * - lock files that a package manager wrote as a side effect,
 * - runtime output such as logs,
 * - symlinks to this PC's home or temp folder,
 * - new files that existed when the agent committed, and that it did not commit.
 *
 * When in doubt, a file is kept: if the task or the change mentions it, if the repository has similar files, or if
 * there is no other work. The pull request lists the excluded files. `agentPaths` are the files that the agent changed.
 */
export async function excludeLeftovers(
  request: SnapshotRequest,
  work: Work,
  agentPaths: readonly string[],
): Promise<CleanedWork> {
  const { baseTree, tree } = work;
  const unchanged = { work, leftOut: [] };
  if (tree === baseTree) return unchanged;
  const { baseFiles } = work.staged;
  const suspects = await findCandidates({ request, work, agentPaths, inBase: baseFiles });
  if (suspects.length === 0) return unchanged;
  const files = await listTreeFiles(tree, publishGitOptions(request));
  const reducedTree = await revertFiles(suspects, request, work, baseFiles);
  const { clone, publishDir: gitDir, scratch, base, signal } = request;
  const commit = commitIdSchema.parse(reducedTree);
  const needed = new Set(await findUnpublishedFiles({ clone, gitDir, scratch, base, commit, signal }));
  const leftOut = suspects.filter((path) => !needed.has(path));
  const { index } = work.staged;
  await addToIndex(
    files.filter(({ path }) => needed.has(path)),
    index,
  );
  const finalTree =
    leftOut.length === suspects.length ? reducedTree : await revertFiles(leftOut, request, work, baseFiles);
  if (finalTree !== baseTree || work.head.tree === baseTree)
    return { work: { ...work, tree: finalTree }, leftOut: collapseNewFolders(leftOut, baseFiles) };
  // These files are the agent's only work, so keep them.
  await addToIndex(files, index);
  return unchanged;
}

/** Reverts the files to their state in the base. Returns the new tree. */
async function revertFiles(
  paths: readonly string[],
  request: SnapshotRequest,
  work: Work,
  inBase: readonly IndexFile[],
) {
  const { index } = work.staged;
  const revertedPaths = new Set(paths);
  await removeFromIndex(paths, index);
  await addToIndex(
    inBase.filter(({ path }) => revertedPaths.has(path)),
    index,
  );
  const tree = await gitOutput(['write-tree'], index);
  const excludedTrees = work.history.parents.map((parent) => `^${parent}^{tree}`);
  if (tree !== work.baseTree) await importObjects(request, [tree, ...excludedTrees], work.cloneObjectsEnv);
  return tree;
}

interface Changes {
  readonly request: SnapshotRequest;
  readonly work: Work;
  /** The files that the agent changed. */
  readonly agentPaths: readonly string[];
  readonly inBase: readonly IndexFile[];
}

async function findCandidates(changes: Changes): Promise<readonly string[]> {
  const { request, work, agentPaths, inBase } = changes;
  const { about, clone } = request;
  const { baseTree, tree } = work;
  const isAboutLocks = /\block ?-?files?\b/i.test(about);
  const locks = isAboutLocks ? [] : agentPaths.filter((path) => lockFileNames.has(basename(path)));
  const isSideEffect = await Promise.all(
    locks.map((path) =>
      isIncidentalLockChange({ path, agentPaths, inBase, baseTree, tree }, publishGitOptions(request)),
    ),
  );
  const basePaths = new Set(inBase.map(({ path }) => path));
  const added = agentPaths.filter((path) => !basePaths.has(path));
  const hasLogs = inBase.some(({ path }) => runtimeOutputPattern.test(path));
  const logs = hasLogs ? [] : added.filter((path) => runtimeOutputPattern.test(path) && !isTestFile(path));
  const targets = await Promise.all(added.map((path) => readlink(join(clone, path)).catch(() => '')));
  const links = added.filter((_, i) => localFolders.some((folder) => targets[i]?.startsWith(`${folder}/`)));
  const suspects = new Set([
    ...locks.filter((_, i) => isSideEffect[i]),
    ...logs,
    ...links,
    ...(await findUncommittedFiles(changes)),
  ]);
  return [...suspects].filter((path) => !about.includes(basename(path)));
}

const localFolders = [homedir(), tmpdir()];

async function findUncommittedFiles({ request, work, agentPaths, inBase }: Changes): Promise<readonly string[]> {
  const { baseTree, head, history, cloneObjectsEnv } = work;
  // The agent made no commits: checkpoints of earlier attempts were committed by the peer.
  if (history.agentCommits.every(({ message }) => /^Mesh-Task:/m.test(message))) return [];
  const basePaths = new Set(inBase.map(({ path }) => path));
  const changed = await changedPaths(baseTree, head.tree, { ...publishGitOptions(request), env: cloneObjectsEnv });
  const committed = new Set(changed.filter((path) => !basePaths.has(path)));
  const kindOf = (path: string): string => `${dirname(path)} ${extname(path) || basename(path)}`;
  const kinds = new Set([...basePaths, ...committed].map(kindOf));
  const uncommittedPaths = agentPaths.filter((path) => !basePaths.has(path) && !committed.has(path));
  const unusualPaths = uncommittedPaths.filter((path) => !kinds.has(kindOf(path)) && !isTestFile(path));
  // `git commit -a` skips new files. If no new file was committed, judge by the file name alone.
  const suspects = committed.size > 0 ? unusualPaths : unusualPaths.filter((path) => likelyGeneratedPattern.test(path));
  // The reflog's mtime is the time of the agent's last commit.
  const reflogStats = await lstat(join(request.clone, '.git', 'logs', 'HEAD')).catch(() => null);
  const createdTimes = await Promise.all(
    suspects.map((path) => lstat(join(request.clone, path)).then(createdAtMs, () => Infinity)),
  );
  return suspects.filter((_, i) => (createdTimes[i] ?? Infinity) < (reflogStats?.mtimeMs ?? 0));
}

/** Falls back to the mtime, because not every file system records a creation time. */
const createdAtMs = ({ birthtimeMs, mtimeMs }: Stats): number => (birthtimeMs > 0 ? birthtimeMs : mtimeMs);

/** Replaces the files in a new folder with the folder itself, such as `dist/`. */
function collapseNewFolders(paths: readonly string[], inBase: readonly IndexFile[]): readonly string[] {
  const baseFolders = new Set(inBase.flatMap(({ path }) => parentFoldersOf(path)));
  const nameOf = (path: string): string => {
    const folder = parentFoldersOf(path).find((ancestor) => !baseFolders.has(ancestor));
    return folder === undefined ? path : `${folder}/`;
  };
  return [...new Set(paths.map(nameOf))];
}

import type { Stats } from 'node:fs';
import { lstat, readlink } from 'node:fs/promises';
import { homedir, tmpdir } from 'node:os';
import { basename, dirname, extname, join } from 'node:path';
import { commitIdSchema } from '../../protocol/values/ids.ts';
import { line } from '../git-answers.ts';
import { unpublishedFiles } from './checks/unpublished.ts';
import { isTest } from './checks/weakened-tests.ts';
import { importObjects, inPublish } from './import.ts';
import { isToolsLock, lockNames } from './lock-files.ts';
import { foldersOf } from './staging/artifacts.ts';
import { changedPaths, filesInTree, type IndexFile, removeFiles, writeFiles } from './staging/index-files.ts';
import type { SnapshotRequest, Work } from './work.ts';

export interface Cleaned {
  readonly work: Work;
  /** The files and new folders that are left out. */
  readonly leftOut: readonly string[];
}

/** What programs write while they run: logs, dumps, and the files beside an open database. */
const written = /\.log$|(?:^|\/)core\.\d+$|-(?:wal|shm|journal)$/;

/** The usual names of builds, reports, databases and local settings. Some projects commit these. */
const perhapsWritten =
  /(?:^|\/)(?:dist|build|out|tmp|coverage|test-results|[\w-]+-reports?)\/|\.(?:db|sqlite3?)$|(?:^|\/)\.env$/;

/**
 * Leaves out files that are probably no work:
 *
 * - lock files that a package manager has written by itself,
 * - what programs write while they run,
 * - links to this PC's own folders,
 * - new files that were there when the agent committed its work, and that it did not commit.
 *
 * In doubt a file stays: if the task or the change mentions it, if the repository has others of its kind, or if there is
 * no other work. The pull request names what is left out. `own` are the files that the agent has changed.
 */
export async function withoutLeftovers(request: SnapshotRequest, work: Work, own: readonly string[]): Promise<Cleaned> {
  const { baseTree, tree } = work;
  const all = { work, leftOut: [] };
  if (tree === baseTree) return all;
  const { inBase } = work.staged;
  const found = await candidates({ request, work, own, inBase });
  if (found.length === 0) return all;
  const files = await filesInTree(tree, inPublish(request));
  const reduced = await remove(found, request, work, inBase);
  const { clone, publishDir: gitDir, scratch, base, signal } = request;
  const commit = commitIdSchema.parse(reduced);
  const needed = new Set(await unpublishedFiles({ clone, gitDir, scratch, base, commit, signal }));
  const leftOut = found.filter((path) => !needed.has(path));
  const { index } = work.staged;
  await writeFiles(
    files.filter(({ path }) => needed.has(path)),
    index,
  );
  const left = leftOut.length === found.length ? reduced : await remove(leftOut, request, work, inBase);
  if (left !== baseTree || work.head.tree === baseTree)
    return { work: { ...work, tree: left }, leftOut: named(leftOut, inBase) };
  // The agent has committed nothing else, so it meant these files.
  await writeFiles(files, index);
  return all;
}

/** Restores the files as they are in the base. Returns the new tree. */
async function remove(paths: readonly string[], request: SnapshotRequest, work: Work, inBase: readonly IndexFile[]) {
  const { index } = work.staged;
  const gone = new Set(paths);
  await removeFiles(paths, index);
  await writeFiles(
    inBase.filter(({ path }) => gone.has(path)),
    index,
  );
  const tree = await line(['write-tree'], index);
  const known = work.history.parents.map((parent) => `^${parent}^{tree}`);
  if (tree !== work.baseTree) await importObjects(request, [tree, ...known], work.borrowed);
  return tree;
}

interface Changes {
  readonly request: SnapshotRequest;
  readonly work: Work;
  /** The files that the agent has changed. */
  readonly own: readonly string[];
  readonly inBase: readonly IndexFile[];
}

async function candidates(changes: Changes): Promise<readonly string[]> {
  const { request, work, own, inBase } = changes;
  const { about, clone } = request;
  const { baseTree, tree } = work;
  const isAboutLocks = /\block ?-?files?\b/i.test(about);
  const locks = isAboutLocks ? [] : own.filter((path) => lockNames.has(basename(path)));
  const byTools = await Promise.all(
    locks.map((path) => isToolsLock({ path, own, inBase, baseTree, tree }, inPublish(request))),
  );
  const known = new Set(inBase.map(({ path }) => path));
  const added = own.filter((path) => !known.has(path));
  const hasLogs = inBase.some(({ path }) => written.test(path));
  const logs = hasLogs ? [] : added.filter((path) => written.test(path) && !isTest(path));
  const targets = await Promise.all(added.map((path) => readlink(join(clone, path)).catch(() => '')));
  const links = added.filter((_, i) => ownFolders.some((folder) => targets[i]?.startsWith(`${folder}/`)));
  const found = new Set([...locks.filter((_, i) => byTools[i]), ...logs, ...links, ...(await uncommitted(changes))]);
  return [...found].filter((path) => !about.includes(basename(path)));
}

const ownFolders = [homedir(), tmpdir()];

async function uncommitted({ request, work, own, inBase }: Changes): Promise<readonly string[]> {
  const { baseTree, head, history, borrowed } = work;
  // Saved work of an earlier attempt was committed by the peer.
  if (history.own.every(({ message }) => /^Mesh-Task:/m.test(message))) return [];
  const known = new Set(inBase.map(({ path }) => path));
  const changed = await changedPaths(baseTree, head.tree, { ...inPublish(request), env: borrowed });
  const committed = new Set(changed.filter((path) => !known.has(path)));
  const kindOf = (path: string): string => `${dirname(path)} ${extname(path) || basename(path)}`;
  const kinds = new Set([...known, ...committed].map(kindOf));
  const others = own.filter((path) => !known.has(path) && !committed.has(path));
  const strange = others.filter((path) => !kinds.has(kindOf(path)) && !isTest(path));
  // `git commit -a` forgets new files. After it, only the name can tell.
  const left = committed.size > 0 ? strange : strange.filter((path) => perhapsWritten.test(path));
  // HEAD's log was written last when the agent committed.
  const log = await lstat(join(request.clone, '.git', 'logs', 'HEAD')).catch(() => null);
  const born = await Promise.all(left.map((path) => lstat(join(request.clone, path)).then(bornMs, () => Infinity)));
  return left.filter((_, i) => (born[i] ?? Infinity) < (log?.mtimeMs ?? 0));
}

/** Not every file system knows when a file was created. */
const bornMs = ({ birthtimeMs, mtimeMs }: Stats): number => (birthtimeMs > 0 ? birthtimeMs : mtimeMs);

/** Names a new folder once instead of its files: `dist/`. */
function named(paths: readonly string[], inBase: readonly IndexFile[]): readonly string[] {
  const known = new Set(inBase.flatMap(({ path }) => foldersOf(path)));
  const nameOf = (path: string): string => {
    const folder = foldersOf(path).find((one) => !known.has(one));
    return folder === undefined ? path : `${folder}/`;
  };
  return [...new Set(paths.map(nameOf))];
}

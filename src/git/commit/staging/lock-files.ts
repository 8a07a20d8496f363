import { basename, dirname } from 'node:path';
import { ecosystems } from '../../../ecosystems/table.ts';
import type { GitFileEntry } from '../../file-entries.ts';
import { type GitOptions, git } from '../../git.ts';

const manifestByLockFile: Readonly<Record<string, string>> = Object.fromEntries(
  ecosystems.flatMap(({ lockFiles = {} }) => Object.entries(lockFiles)),
);
export const lockFileNames: ReadonlySet<string> = new Set(Object.keys(manifestByLockFile));

interface LockFileChange {
  readonly path: string;
  /** All files that the agent changed. */
  readonly changedPaths: readonly string[];
  readonly baseFiles: readonly GitFileEntry[];
  readonly baseTree: string;
  readonly tree: string;
}

/**
 * Whether the lock file changed only as a side effect of running a package manager. For example, `npm install` adds a
 * lock file to a yarn repository, or converts an existing one to a newer format.
 */
export async function isIncidentalLockChange(change: LockFileChange, options: GitOptions): Promise<boolean> {
  const { path, changedPaths, baseFiles, baseTree, tree } = change;
  const manifest = manifestByLockFile[basename(path)];
  const folder = dirname(path);
  const isNew = !baseFiles.some((file) => file.path === path);
  const isCompetingLockFile = (file: GitFileEntry): boolean =>
    dirname(file.path) === folder && manifestByLockFile[basename(file.path)] === manifest;
  if (isNew && baseFiles.some(isCompetingLockFile)) return true;
  // In a monorepo, one lock file covers the manifests in all its subfolders.
  const isInFolder = (changedPath: string): boolean => folder === '.' || changedPath.startsWith(`${folder}/`);
  if (changedPaths.some((changedPath) => basename(changedPath) === manifest && isInFolder(changedPath))) return false;
  if (isNew) return true;
  // The change is incidental if the locked versions are the same. Deleting the lock file counts as deliberate.
  const [before, after] = await Promise.all([
    readLockedVersions(baseTree, path, options),
    readLockedVersions(tree, path, options),
  ]);
  return after !== null && before === after;
}

/** Returns the sorted package versions in a lock file, or null if the file does not exist. */
async function readLockedVersions(tree: string, path: string, options: GitOptions): Promise<string | null> {
  const blob = await git(['cat-file', 'blob', `${tree}:${path}`], options).catch(() => null);
  if (blob === null) return null;
  // In a JSON lock file, match only the resolved `version` fields. Ignore the requested version ranges, because npm
  // releases differ in which ones they write.
  const pattern = path.endsWith('.json') ? /"version": *"[^"]+"/g : /\d+(?:\.\d+)+[\w.+-]*/g;
  const text = blob.stdout.replaceAll(/^.*lockfile-?version.*$/gim, '');
  return [...new Set(text.match(pattern) ?? [])].toSorted().join(' ');
}

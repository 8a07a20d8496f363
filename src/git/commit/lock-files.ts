import { basename, dirname } from 'node:path';
import { type GitOptions, git } from '../git.ts';
import type { IndexFile } from './staging/index-files.ts';

/** Maps each package manager's lock file to the manifest that it is generated from. */
const manifestByLockFile: Readonly<Record<string, string>> = {
  'package-lock.json': 'package.json',
  'yarn.lock': 'package.json',
  'pnpm-lock.yaml': 'package.json',
  'bun.lock': 'package.json',
  'bun.lockb': 'package.json',
  'Cargo.lock': 'Cargo.toml',
  'poetry.lock': 'pyproject.toml',
  'uv.lock': 'pyproject.toml',
  'pdm.lock': 'pyproject.toml',
  'Pipfile.lock': 'Pipfile',
  'composer.lock': 'composer.json',
  'Gemfile.lock': 'Gemfile',
};
export const lockFileNames: ReadonlySet<string> = new Set(Object.keys(manifestByLockFile));

interface LockFileChange {
  readonly path: string;
  /** All files that the agent changed. */
  readonly agentPaths: readonly string[];
  readonly inBase: readonly IndexFile[];
  readonly baseTree: string;
  readonly tree: string;
}

/**
 * Whether the lock file changed only as a side effect of running a package manager. For example, `npm install` adds a
 * lock file to a yarn repository, or rewrites an existing one in its own version's format.
 */
export async function isIncidentalLockChange(lock: LockFileChange, options: GitOptions): Promise<boolean> {
  const { path, agentPaths, inBase, baseTree, tree } = lock;
  const manifest = manifestByLockFile[basename(path)];
  const folder = dirname(path);
  const isNew = !inBase.some((file) => file.path === path);
  const isCompetingLockFile = (file: IndexFile): boolean =>
    dirname(file.path) === folder && manifestByLockFile[basename(file.path)] === manifest;
  if (isNew && inBase.some(isCompetingLockFile)) return true;
  // A workspace's lock file covers the manifests in its subfolders.
  const isInFolder = (changedPath: string): boolean => folder === '.' || changedPath.startsWith(`${folder}/`);
  if (agentPaths.some((changedPath) => basename(changedPath) === manifest && isInFolder(changedPath))) return false;
  if (isNew) return true;
  // A deleted lock file counts as a deliberate change.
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
  // In JSON, match only resolved versions. The file also lists requested ranges, and newer versions of npm write more
  // of those.
  const pattern = path.endsWith('.json') ? /"version": *"[^"]+"/g : /\d+(?:\.\d+)+[\w.+-]*/g;
  const text = blob.stdout.replaceAll(/^.*lockfile-?version.*$/gim, '');
  return [...new Set(text.match(pattern) ?? [])].toSorted().join(' ');
}

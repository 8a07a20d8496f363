import { basename, dirname } from 'node:path';
import { type GitOptions, git } from '../git.ts';
import type { IndexFile } from './staging/index-files.ts';

/** Each package manager's lock file, with the manifest that it is made from. */
const manifests: Readonly<Record<string, string>> = {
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
export const lockNames: ReadonlySet<string> = new Set(Object.keys(manifests));

interface Lock {
  readonly path: string;
  /** All files that the agent has changed. */
  readonly own: readonly string[];
  readonly inBase: readonly IndexFile[];
  readonly baseTree: string;
  readonly tree: string;
}

/**
 * Whether a package manager has written the lock file only because the agent ran it. `npm install` adds one to a
 * repository that uses yarn, and writes an existing one in the format of its own version.
 */
export async function isToolsLock(lock: Lock, options: GitOptions): Promise<boolean> {
  const { path, own, inBase, baseTree, tree } = lock;
  const manifest = manifests[basename(path)];
  const folder = dirname(path);
  const isNew = !inBase.some((file) => file.path === path);
  const isOther = (file: IndexFile): boolean =>
    dirname(file.path) === folder && manifests[basename(file.path)] === manifest;
  if (isNew && inBase.some(isOther)) return true;
  // The lock file of a workspace is above its manifests.
  const isBelow = (one: string): boolean => folder === '.' || one.startsWith(`${folder}/`);
  if (own.some((one) => basename(one) === manifest && isBelow(one))) return false;
  if (isNew) return true;
  // A removed one is a decision.
  const [before, after] = await Promise.all([versionsIn(baseTree, path, options), versionsIn(tree, path, options)]);
  return after !== null && before === after;
}

/** The versions of all packages in a lock file; null if there is no such file. */
async function versionsIn(tree: string, path: string, options: GitOptions): Promise<string | null> {
  const found = await git(['cat-file', 'blob', `${tree}:${path}`], options).catch(() => null);
  if (found === null) return null;
  // JSON also has the versions that each package asks for, and newer versions of npm write more of these.
  const pattern = path.endsWith('.json') ? /"version": *"[^"]+"/g : /\d+(?:\.\d+)+[\w.+-]*/g;
  const text = found.stdout.replaceAll(/^.*lockfile-?version.*$/gim, '');
  return [...new Set(text.match(pattern) ?? [])].toSorted().join(' ');
}

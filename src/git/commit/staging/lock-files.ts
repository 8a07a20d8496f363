import { basename, dirname, join } from 'node:path';
import { z } from 'zod';
import { parseJsonAs } from '../../../base/parse-json.ts';
import { locksSameVersions } from '../../../ecosystems/locked-versions.ts';
import { ecosystems } from '../../../ecosystems/table.ts';
import type { GitFileEntry } from '../../file-entries.ts';
import { type GitOptions, git } from '../../git.ts';
import { readCommitFile } from '../../git-queries.ts';

const kindByName = new Map(ecosystems.flatMap(({ lockFiles = {} }) => Object.entries(lockFiles)));
export const lockFileNames: ReadonlySet<string> = new Set(kindByName.keys());

const declarationSchema = z.object({ packageManager: z.string() });

interface LockFileChange {
  readonly path: string;
  /** All files that the agent changed. */
  readonly changedPaths: readonly string[];
  readonly baseFiles: readonly GitFileEntry[];
  readonly baseTree: string;
  readonly tree: string;
}

/** Returns the base's lock files of other package managers, if `path` is a new one for the same manifest. */
function listRivals({ path, baseFiles }: LockFileChange): readonly string[] {
  const kind = kindByName.get(basename(path));
  const isInBase = (name: string): boolean => baseFiles.some((file) => file.path === join(dirname(path), name));
  if (kind === undefined || isInBase(basename(path))) return [];
  return [...kindByName]
    .filter(([name, { manifest, manager }]) => manifest === kind.manifest && manager !== kind.manager && isInBase(name))
    .map(([name]) => join(dirname(path), name));
}

/**
 * Whether the lock file comes from the wrong package manager, as after `npm install` in a pnpm project. The checks would
 * install from it, and pass although the project's own lock file is out of date.
 */
export async function isForeignLockFile(change: LockFileChange, options: GitOptions): Promise<boolean> {
  const { path, tree } = change;
  const [rivals, kind] = [listRivals(change), kindByName.get(basename(path))];
  if (kind === undefined || rivals.length === 0) return false;
  const listed = await git(['--literal-pathspecs', 'ls-tree', '-z', '--name-only', tree, '--', ...rivals], options);
  const hasDeletedRival = rivals.some((rival) => !listed.stdout.split('\0').includes(rival));
  const manifest = await readCommitFile(tree, join(dirname(path), kind.manifest), options);
  const declaredManager = parseJsonAs(declarationSchema, manifest ?? '')?.packageManager.split('@')[0];
  return !hasDeletedRival && declaredManager !== kind.manager;
}

/**
 * Whether the lock file changed only as a side effect of running a package manager. For example, `npm install` adds a
 * lock file to a repository that has none, or converts an existing one to a newer format.
 */
export async function isIncidentalLockChange(change: LockFileChange, options: GitOptions): Promise<boolean> {
  const { path, changedPaths, baseFiles, baseTree, tree } = change;
  const manifest = kindByName.get(basename(path))?.manifest;
  const folder = dirname(path);
  const isNew = !baseFiles.some((file) => file.path === path);
  // Unless it is foreign, such a file moves the project to another package manager.
  if (listRivals(change).length > 0) return false;
  // In a monorepo, one lock file covers the manifests in all its subfolders.
  const isInFolder = (changedPath: string): boolean => folder === '.' || changedPath.startsWith(`${folder}/`);
  if (changedPaths.some((changedPath) => basename(changedPath) === manifest && isInFolder(changedPath))) return false;
  if (isNew) return true;
  // These lock files also record catalogs and the checksums of patches, and a frozen install compares them.
  const isOtherInput = (changedPath: string): boolean => /(?:^|\/)pnpm-workspace\.yaml$|\.patch$/.test(changedPath);
  if (manifest === 'package.json' && changedPaths.filter(isInFolder).some(isOtherInput)) return false;
  const [before, after] = await Promise.all([baseTree, tree].map((one) => readCommitFile(one, path, options)));
  // Deleting the lock file counts as deliberate.
  return before != null && after != null && locksSameVersions(basename(path), before, after);
}

/**
 * Says which files of a repository an install can read. A file too many costs an install. A file too few would let the
 * checks pass with old packages, so a file that is in doubt counts.
 */
import { posix } from 'node:path';
import type { Ecosystem } from './ecosystem.ts';
import { isManifestOf } from './table.ts';
import type { Tree } from './tree.ts';

/** Returns the outermost folder of packages that contains this path, such as `web/node_modules`. */
export function findPackageFolder({ installed = [] }: Ecosystem, path: string): string | undefined {
  const ends = installed.flatMap((pattern) => {
    const name = pattern.replace('**/', '');
    const start = `/${path}`.indexOf(`/${name}/`);
    return start === -1 ? [] : [start + name.length];
  });
  return ends.length === 0 ? undefined : path.slice(0, Math.min(...ends));
}

/**
 * Returns a test for paths of the clone. It accepts the ecosystem's manifests, lock files and settings in any folder, the
 * files that those include, and committed packages.
 */
export async function findInstallInputs(ecosystem: Ecosystem, root: Tree): Promise<(path: string) => boolean> {
  const isPackaged = (path: string): boolean => findPackageFolder(ecosystem, path) !== undefined;
  const paths = root.paths.filter((path) => !isPackaged(path));
  const lookalikes = new Set<string>();
  const unread: string[] = [];
  for (const path of paths.filter((one) => isManifestOf(ecosystem, one))) {
    if (await ecosystem.isLookalike?.(root, path)) lookalikes.add(path);
    else unread.push(path);
  }
  const names = await findIncludedNames(ecosystem, root, paths, unread);
  return (path) =>
    isPackaged(path) || (isManifestOf(ecosystem, path) && !lookalikes.has(path)) || hasOneOfNames(path, names);
}

/** A manifest may be code that builds the path, as in `join('deps', 'base.txt')`. So only the file's name is compared. */
function hasOneOfNames(path: string, names: ReadonlySet<string>): boolean {
  if (names.size === 0) return false;
  const { base, name } = posix.parse(path);
  return names.has(base) || names.has(name);
}

async function findIncludedNames(
  { includePattern, lockFiles = {} }: Ecosystem,
  root: Tree,
  paths: readonly string[],
  manifests: readonly string[],
): Promise<ReadonlySet<string>> {
  const names = new Set<string>();
  if (includePattern === undefined) return names;
  const mayInclude = (path: string) => !(posix.basename(path) in lockFiles) && !/\.(?:whl|t?gz|tar|zip)$/.test(path);
  const seen = new Set<string>();
  let unread = manifests;
  while (unread.length > 0) {
    for (const path of unread) {
      seen.add(path);
      const text = mayInclude(path) ? await root.read(path) : '';
      for (const [, ...groups] of text.matchAll(includePattern)) names.add(posix.basename(groups.join('')));
    }
    unread = paths.filter((path) => !seen.has(path) && hasOneOfNames(path, names));
  }
  return names;
}

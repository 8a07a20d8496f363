/**
 * Finds the packages that use another one without listing it. That works in a workspace, where the package manager
 * links all members, and with a relative path.
 */
import { posix } from 'node:path';
import { folderOf, foldersAround, type Tree } from '../tree.ts';
import { readMembers, readPackage } from './package.ts';

export const sourcePattern = /\.(?:[cm]?[jt]sx?|vue|svelte)$/;

/** As in `from 'x'`, `import 'x'`, `import('x')` and `require('x')`. A match in a comment only costs a run of the tests. */
const importPattern = /\b(?:from|import|import\(|require\()\s*["'`]([^"'`\s]+)["'`]/g;

interface LinkedPackage {
  readonly tree: Tree;
  /** The folders of its workspace's members, by their names. */
  readonly members: ReadonlyMap<string, string>;
}

/** Returns the folders of the packages that import a package with a changed file, also through others. */
export async function findImportingFolders(projects: readonly Tree[], changedPaths: readonly string[]) {
  const packages = (await Promise.all(projects.map(listPackages))).flat();
  const folders = new Set(packages.map(({ tree }) => tree.folder));
  const ownerOf = (path: string) => foldersAround(path).find((folder) => folders.has(folder));
  const changed = new Set(changedPaths.flatMap((path) => ownerOf(path) ?? []));
  if (changed.size === 0) return changed;

  const usersByFolder = new Map<string | undefined, Set<string>>();
  for (const { tree, members } of packages.filter((one) => !changed.has(one.tree.folder))) {
    const paths = tree.pathsMatching(sourcePattern).map((path) => posix.join(tree.folder, path));
    for (const path of paths.filter((one) => ownerOf(one) === tree.folder))
      for (const [, specifier = ''] of (await tree.root.read(path)).matchAll(importPattern)) {
        const isPath = specifier.startsWith('.');
        const used = isPath ? ownerOf(posix.join(folderOf(path), specifier, '/')) : members.get(packageOf(specifier));
        usersByFolder.getOrInsert(used, new Set()).add(tree.folder);
      }
  }
  const found = new Set(changed);
  // A Set iterator also visits elements added during the loop.
  for (const folder of found) for (const user of usersByFolder.get(folder) ?? []) found.add(user);
  return found.difference(changed);
}

async function listPackages(project: Tree): Promise<readonly LinkedPackage[]> {
  const packages = await readMembers(await readPackage(project));
  const members = new Map(packages.map(({ manifest, tree }) => [manifest.name, tree.folder]));
  return [project, ...packages.map(({ tree }) => tree)].map((tree) => ({ tree, members }));
}

/** `@shop/price/tax.js` → `@shop/price` */
const packageOf = (specifier: string): string => specifier.split('/', specifier.startsWith('@') ? 2 : 1).join('/');

/** Finds out what the repository's own scripts and builds do among the third-party packages. */
import { lstatSync, readlinkSync } from 'node:fs';
import { join } from 'node:path';
import { listEntries } from '../../../base/files/inspect.ts';
import { folderOf } from '../../../ecosystems/tree.ts';
import { Walk } from '../../../git/base/file-sync.ts';
import type { Project } from '../../read/projects.ts';
import type { Install } from './record.ts';

/** By path: a text that changes with the file's content. It is empty for a folder. */
type Listing = ReadonlyMap<string, string>;

/** Remembers the packages of an install. Returns a function that adds to the install what has changed since. */
export async function watchPackages({ tree: { root }, ecosystem }: Project, install: Install, signal: AbortSignal) {
  const before = await listPackages(root.clone, install, signal);
  return async (): Promise<Pick<Install, 'ownPaths' | 'hasEditedPackages'>> => {
    const after = await listPackages(root.clone, install, signal);
    // patch-package applies tracked patches. Those are inputs of the install, so their result belongs to the packages.
    const patches = (await Promise.all(root.pathsMatching(/\.patch$/).map((path) => root.read(path)))).join('\n');
    const isPatched = (path: string): boolean => patches.includes(path.replace(/^.*?(?=node_modules\/)/, ' b/'));
    const added = [...after.keys()].filter((path) => !before.has(path) && before.has(folderOf(path)));
    const edited = [...before].filter(([path, version]) => after.get(path) !== version);
    return {
      ownPaths: [...install.ownPaths, ...added.filter((path) => !isPatched(path))],
      hasEditedPackages:
        install.hasEditedPackages || edited.some(([path]) => !isPatched(path) && !ecosystem.managerFiles?.test(path)),
    };
  };
}

async function listPackages(clone: string, { packagePaths, ownPaths }: Install, signal: AbortSignal): Promise<Listing> {
  const walk = new Walk(signal, false);
  const skippedPaths = new Set(ownPaths);
  const listing = new Map<string, string>();
  const visit = async (folder: string): Promise<void> => {
    if (walk.shouldPause) await walk.pause();
    listing.set(folder, '');
    for (const entry of listEntries(join(clone, folder))) {
      const path = `${folder}/${entry.name}`;
      if (skippedPaths.has(path)) continue;
      if (entry.isDirectory()) await visit(path);
      else listing.set(path, describeFile(`${clone}/${path}`));
    }
  };
  for (const path of packagePaths)
    if (lstatSync(join(clone, path), { throwIfNoEntry: false })?.isDirectory()) await visit(path);
  return listing;
}

/** Leaves out the ctime, which also changes when a package manager links the file or makes it executable. */
function describeFile(path: string): string {
  const stats = lstatSync(path, { throwIfNoEntry: false });
  return stats?.isSymbolicLink() ? `-> ${readlinkSync(path)}` : `${stats?.size} ${stats?.mtimeMs}`;
}

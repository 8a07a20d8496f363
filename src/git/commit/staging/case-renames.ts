import type { Dirent } from 'node:fs';
import { lstat, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { addToIndex, removeFromIndex, type StagedFile } from '../../file-entries.ts';
import type { GitOptions } from '../../git.ts';
import type { ReadWorkRequest } from '../import.ts';
import { parentFoldersOf } from './artifacts.ts';

/**
 * Renames index entries to match their case on disk, and returns all entries. On a case-insensitive file system
 * (macOS), git still finds `button.js` after `mv button.js Button.js` and sees no change.
 */
export async function stageCaseRenames(
  { clone, mirrorDir }: ReadWorkRequest,
  files: readonly StagedFile[],
  indexOptions: GitOptions,
): Promise<readonly StagedFile[]> {
  // Probe for a case-insensitive file system by looking up the mirror's `config` file in mixed case. git uses the same
  // probe to set `core.ignoreCase`.
  const ignoresCase = (await lstat(join(mirrorDir, 'CoNfIg')).catch(() => null)) !== null;
  if (!ignoresCase) return files;
  const conflictFreeFiles = files.filter(({ stage }) => stage === 0);
  const renames = await findCaseRenames(
    clone,
    conflictFreeFiles.map(({ path }) => path),
  );
  const applyRename = (file: StagedFile): StagedFile => ({ ...file, path: renames.get(file.path) ?? file.path });
  await removeFromIndex([...renames.keys()], indexOptions);
  await addToIndex(conflictFreeFiles.filter(({ path }) => renames.has(path)).map(applyRename), indexOptions);
  return files.map(applyRename);
}

/** Finds the paths that are spelled with different letter case on disk. Maps each one to its spelling on disk. */
export async function findCaseRenames(clone: string, paths: readonly string[]): Promise<ReadonlyMap<string, string>> {
  const tracked = new Set([...paths, ...paths.flatMap(parentFoldersOf)]);
  const renames = new Map<string, string>();
  const visit = async (folder: string, folderOnDisk: string, descendants: readonly string[]): Promise<void> => {
    const entries = await readdir(join(clone, folderOnDisk), { withFileTypes: true }).catch((): Dirent[] => []);
    const byExactName = new Map(entries.map((entry) => [entry.name.normalize(), entry]));
    const byLowercaseName = new Map([...byExactName].map(([name, entry]) => [name.toLowerCase(), entry]));
    for (const [name, group] of Map.groupBy(descendants, (path) => path.slice(folder.length).split('/', 1)[0] ?? '')) {
      const entry = byExactName.get(name) ?? byLowercaseName.get(name.toLowerCase());
      if (entry === undefined) continue;
      const path = folder + name;
      const nameOnDisk = entry.name.normalize();
      // A repository from Linux may track both `Docs` and `docs`. A case-insensitive disk stores both under one name,
      // so do not report that as a rename.
      const pathOnDisk = folderOnDisk + (tracked.has(folder + nameOnDisk) ? name : nameOnDisk);
      const children = group.filter((childPath) => childPath !== path);
      if (children.length < group.length && pathOnDisk !== path) renames.set(path, pathOnDisk);
      if (children.length > 0 && entry.isDirectory()) await visit(`${path}/`, `${pathOnDisk}/`, children);
    }
  };
  await visit('', '', paths);
  return renames;
}

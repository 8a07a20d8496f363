import type { Dirent } from 'node:fs';
import { lstat, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { GitOptions } from '../../git.ts';
import type { WorkRequest } from '../import.ts';
import { addToIndex, removeFromIndex, type StagedFile } from './index-files.ts';

/**
 * Renames index entries to match their case on disk, and returns all entries. On a case-insensitive file system
 * (macOS), git still finds `button.js` after `mv button.js Button.js` and sees no change.
 */
export async function stageCaseRenames(
  { clone, mirrorDir }: WorkRequest,
  files: readonly StagedFile[],
  index: GitOptions,
): Promise<readonly StagedFile[]> {
  // Probe for a case-insensitive file system. git used the same probe to set the mirror's `core.ignoreCase`, which
  // applies here.
  const ignoresCase = (await lstat(join(mirrorDir, 'CoNfIg')).catch(() => null)) !== null;
  if (!ignoresCase) return files;
  const conflictFree = files.filter(({ stage }) => stage === 0);
  const renames = await findCaseRenames(
    clone,
    conflictFree.map(({ path }) => path),
  );
  const applyRename = (file: StagedFile): StagedFile => ({ ...file, path: renames.get(file.path) ?? file.path });
  await removeFromIndex([...renames.keys()], index);
  await addToIndex(conflictFree.filter(({ path }) => renames.has(path)).map(applyRename), index);
  return files.map(applyRename);
}

/** Maps each path whose case differs on disk to its spelling on disk. */
export async function findCaseRenames(clone: string, paths: readonly string[]): Promise<ReadonlyMap<string, string>> {
  const tracked = new Set(paths.flatMap(withParents));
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
      // A repository from Linux may track both `Docs` and `docs`. They share one name on this disk, which is not a
      // rename.
      const pathOnDisk = folderOnDisk + (tracked.has(folder + nameOnDisk) ? name : nameOnDisk);
      const children = group.filter((childPath) => childPath !== path);
      if (children.length < group.length && pathOnDisk !== path) renames.set(path, pathOnDisk);
      if (children.length > 0 && entry.isDirectory()) await visit(`${path}/`, `${pathOnDisk}/`, children);
    }
  };
  await visit('', '', paths);
  return renames;
}

const withParents = (path: string): readonly string[] =>
  path.split('/').map((_, index, parts) => parts.slice(0, index + 1).join('/'));

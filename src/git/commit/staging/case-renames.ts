import type { Dirent } from 'node:fs';
import { lstat, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { GitOptions } from '../../git.ts';
import type { WorkRequest } from '../import.ts';
import { removeFiles, type StagedFile, writeFiles } from './index-files.ts';

/**
 * On a disk that ignores case, as a Mac's does, git still finds `button.js` after `mv button.js Button.js`, and sees no
 * change. This gives the entries of the index the names that they have on the disk. Returns all entries.
 */
export async function takeCaseRenames(
  { clone, mirrorDir }: WorkRequest,
  files: readonly StagedFile[],
  index: GitOptions,
): Promise<readonly StagedFile[]> {
  // The peer's git has the mirror's `core.ignoreCase`, which it has found in the same way.
  const ignoresCase = (await lstat(join(mirrorDir, 'CoNfIg')).catch(() => null)) !== null;
  if (!ignoresCase) return files;
  const merged = files.filter(({ stage }) => stage === 0);
  const renames = await caseRenames(
    clone,
    merged.map(({ path }) => path),
  );
  const renamed = (file: StagedFile): StagedFile => ({ ...file, path: renames.get(file.path) ?? file.path });
  await removeFiles([...renames.keys()], index);
  await writeFiles(merged.filter(({ path }) => renames.has(path)).map(renamed), index);
  return files.map(renamed);
}

/** Maps each path that the disk spells in another case to that spelling. */
export async function caseRenames(clone: string, paths: readonly string[]): Promise<ReadonlyMap<string, string>> {
  const tracked = new Set(paths.flatMap(withParents));
  const renames = new Map<string, string>();
  const visit = async (folder: string, onDisk: string, below: readonly string[]): Promise<void> => {
    const entries = await readdir(join(clone, onDisk), { withFileTypes: true }).catch((): Dirent[] => []);
    const exact = new Map(entries.map((entry) => [entry.name.normalize(), entry]));
    const folded = new Map([...exact].map(([name, entry]) => [name.toLowerCase(), entry]));
    for (const [name, group] of Map.groupBy(below, (path) => path.slice(folder.length).split('/', 1)[0] ?? '')) {
      const entry = exact.get(name) ?? folded.get(name.toLowerCase());
      if (entry === undefined) continue;
      const [path, found] = [folder + name, entry.name.normalize()];
      // A repository from Linux may have both `Docs` and `docs`. They share one name here, and nobody has renamed them.
      const spelled = onDisk + (tracked.has(folder + found) ? name : found);
      const inside = group.filter((one) => one !== path);
      if (inside.length < group.length && spelled !== path) renames.set(path, spelled);
      if (inside.length > 0 && entry.isDirectory()) await visit(`${path}/`, `${spelled}/`, inside);
    }
  };
  await visit('', '', paths);
  return renames;
}

const withParents = (path: string): readonly string[] =>
  path.split('/').map((_, index, parts) => parts.slice(0, index + 1).join('/'));

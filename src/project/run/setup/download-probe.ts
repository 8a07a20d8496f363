/**
 * A command that downloads into an unknown cache folder may also build the repository's code there. Whatever it can make
 * again without the setup's network is not a download, so a check must not keep it.
 *
 * All paths are relative to the sandbox's home.
 */
import { constants } from 'node:fs';
import { cp, mkdtemp } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { isInsideClone, listEntries, lstatOrNull } from '../../../base/files/inspect.ts';
import { removeFolder } from '../../../base/files/remove.ts';
import { removePaths } from '../../../git/base/clean.ts';
import { listUnknownCaches } from './clean.ts';

/** Each probe runs the command once. */
const maxProbes = 8;
/** A deeper folder counts as one entry, so that the record does not list every file of a toolchain. */
const maxDepth = 2;

function listLeaves(home: string, path: string, depth: number): readonly string[] {
  const children = depth > 0 && lstatOrNull(join(home, path))?.isDirectory() ? listEntries(join(home, path)) : [];
  return children.length === 0
    ? [path]
    : children.flatMap(({ name }) => listLeaves(home, `${path}/${name}`, depth - 1));
}

export const listCacheEntries = (home: string): readonly string[] =>
  listUnknownCaches(home).flatMap((path) => listLeaves(home, path, maxDepth));

/** A download whose failure is ignored may leave an empty file, which does not count. */
const countFiles = (home: string, path: string): number =>
  listLeaves(home, path, Infinity).filter((leaf) => {
    const stats = lstatOrNull(join(home, leaf));
    return stats?.isFile() && stats.size > 0;
  }).length;

/** Groups the entries by folder, from the outermost folders down to single entries. */
function planProbes(entries: readonly string[]): readonly (readonly string[])[] {
  const groups = Array.from({ length: maxDepth + 1 }, (_, depth) => [
    ...Map.groupBy(entries, (path) => path.split('/', depth + 2).join('/')).values(),
  ]).flat();
  return [...new Map(groups.map((group) => [group.join('\0'), group])).values()].slice(0, maxProbes);
}

async function copyCaches(from: string, to: string): Promise<void> {
  await removePaths(to, listUnknownCaches(to));
  const options = {
    recursive: true,
    verbatimSymlinks: true,
    preserveTimestamps: true,
    mode: constants.COPYFILE_FICLONE,
  };
  const filter = (path: string): boolean => !lstatOrNull(path)?.isSocket() && !lstatOrNull(path)?.isFIFO();
  for (const path of listUnknownCaches(from)) {
    // A command may have replaced a parent folder with a link to the user's own files.
    const areInside = await Promise.all([from, to].map((root) => isInsideClone(root, dirname(join(root, path)))));
    if (areInside.every(Boolean)) await cp(join(from, path), join(to, path), { ...options, filter });
  }
}

/** Returns the downloads among a command's new `entries`. `runOffline` returns whether the command has succeeded. */
export async function findDownloads(home: string, entries: readonly string[], runOffline: () => Promise<boolean>) {
  const downloads = new Set(entries);
  const backup = await mkdtemp(`${home}-probe-`);
  try {
    await copyCaches(home, backup);
    for (const hidden of planProbes(entries)) {
      if (!hidden.some((path) => downloads.has(path))) continue;
      const others = listCacheEntries(home).filter((path) => !hidden.includes(path));
      await removePaths(home, listUnknownCaches(home), others);
      if (await runOffline())
        for (const path of hidden)
          if (countFiles(home, path) >= (countFiles(backup, path) || 1)) downloads.delete(path);
      // A failed download may have damaged the entries that were not hidden.
      await copyCaches(backup, home);
    }
    // Later steps need what the command leaves in the clone.
    await runOffline();
    await copyCaches(backup, home);
    return [...downloads];
  } finally {
    await removeFolder(backup);
  }
}

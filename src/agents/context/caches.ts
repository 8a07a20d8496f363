import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import type { FreeSpaceReader } from '../../git/disk-space.ts';
import { removeFolderAtOnce } from '../../git/folders.ts';
import type { Mirrors } from '../../git/remote/mirror.ts';
import type { Workspaces } from '../../git/workspace/workspaces.ts';

/** Each use of a tool touches its folder. One that was used within this time may still run. */
const toolInUseMs = 24 * 3_600_000;

/** Removes one thing that can be made again. */
type Eviction = () => Promise<void>;

interface Caches {
  readonly home: string;
  readonly workspaces: Workspaces;
  readonly mirrors: Mirrors;
}

/**
 * Caches give way before work does. Returns a reader that first removes unused caches until the wanted space is free:
 * warm checkouts, then tools, then mirrors, each from the least recently used on.
 */
export function freeingCaches(readFreeBytes: FreeSpaceReader, getCaches: () => Caches): FreeSpaceReader {
  return async (folder, wantedBytes = 0) => {
    let freeBytes = await readFreeBytes(folder);
    if (freeBytes >= wantedBytes) return freeBytes;
    for (const evict of await listEvictions(getCaches())) {
      // The caller names the lack of space, which is what a person can change.
      await evict().catch(() => {});
      freeBytes = await readFreeBytes(folder);
      if (freeBytes >= wantedBytes) break;
    }
    return freeBytes;
  };
}

async function listEvictions({ home, workspaces, mirrors }: Caches): Promise<readonly Eviction[]> {
  // Work that is nowhere else reads its history from a mirror.
  const neededMirrors = await workspaces.listMirrorsOfRetained();
  const [bases, tools, mirrorDirs] = await Promise.all([
    listByLastUse(join(home, 'downloads')),
    listByLastUse(join(home, 'tools')),
    listByLastUse(join(home, 'mirrors')),
  ]);
  return [
    ...bases.map(
      ({ name }) =>
        () =>
          workspaces.bases.evict(name),
    ),
    ...tools
      .filter(({ usedAtMs }) => Date.now() - usedAtMs > toolInUseMs)
      .map(
        ({ path }) =>
          () =>
            removeFolderAtOnce(path, join(home, 'tmp')),
      ),
    ...mirrorDirs
      .filter(({ name }) => !neededMirrors.includes(name))
      .map(
        ({ name }) =>
          () =>
            mirrors.evict(name),
      ),
  ];
}

async function listByLastUse(folder: string) {
  const names = await readdir(folder).catch(() => []);
  const entries = await Promise.all(
    names.map(async (name) => {
      const path = join(folder, name);
      return { name, path, usedAtMs: (await stat(path).catch(() => null))?.mtimeMs ?? Date.now() };
    }),
  );
  return entries.sort((a, b) => a.usedAtMs - b.usedAtMs);
}

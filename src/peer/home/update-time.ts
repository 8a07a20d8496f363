/** Remembers when this PC was updated from a version before 0.3.0, whose merge rules counted more CI checks. */
import { readFile } from 'node:fs/promises';
import { type WallMs, wallMs } from '../../protocol/values/ids.ts';
import { writeAtomically } from './files.ts';
import type { Home } from './home.ts';

/**
 * Returns the time of the update, or 0 if no older version can have polled from this state folder. The first call
 * decides: `hasWatches` then says whether an older version has left watches.
 */
export async function loadUpdateTime({ updateTime: path }: Home, hasWatches: boolean): Promise<WallMs> {
  const saved = Number.parseInt(await readFile(path, 'utf8').catch(() => ''), 10);
  if (saved >= 0) return wallMs(saved);
  const time = wallMs(hasWatches ? Date.now() : 0);
  // If the disk is full, the next start saves a later time. That can only ask for one more approval.
  await writeAtomically(path, `${time}\n`).catch(() => {});
  return time;
}

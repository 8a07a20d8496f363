/** Remembers when this PC was updated from a version before 0.3.0, whose merge rules counted more CI checks. */
import { readFile } from 'node:fs/promises';
import { type WallMs, wallMs } from '../../protocol/values/ids.ts';
import { writeAtomically } from './files.ts';
import type { Home } from './home.ts';

/**
 * Returns the time of the update, or 0 if no older version can have polled from this state folder. Call it at each start.
 * Every version counts its starts in `incarnation`, but an older one does not write this file. A gap therefore shows
 * that an older version has run, also after a rollback.
 */
export async function recordStart(
  { updateTime: path }: Pick<Home, 'updateTime'>,
  { incarnation, hasWatches }: { readonly incarnation: number; readonly hasWatches: boolean },
): Promise<WallMs> {
  const [lastIncarnation, saved] = (await readFile(path, 'utf8').catch(() => '')).split(' ').map(Number);
  const hasGap = lastIncarnation !== incarnation - 1;
  const time = wallMs(hasGap && hasWatches ? Date.now() : saved || 0);
  // If the disk is full, the next start sees a gap. That can only ask for one more approval.
  await writeAtomically(path, `${incarnation} ${time}\n`).catch(() => {});
  return time;
}

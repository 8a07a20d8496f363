/** Remembers when this PC was updated, so that a new rule does not act on what people did under an older one. */
import { readFile } from 'node:fs/promises';
import { type WallMs, wallMs } from '../../protocol/values/ids.ts';
import { writeAtomically } from './files.ts';
import type { Home } from './home.ts';

export interface UpdateTimes {
  /** The update from a version before 0.3.0, whose merge rules counted more CI checks. 0 if none can have polled here. */
  readonly updatedAt: WallMs;
  /** The first start of 0.7.0 or later. A new PC has one too, because it may have joined a mesh of older PCs. */
  readonly replyRulesSince: WallMs;
}

/**
 * Call it at each start. Every version counts its starts in `incarnation`, but one before 0.3.0 does not write this
 * file, and one before 0.7.0 drops its last field. Either shows that an older version has run, also after a rollback.
 */
export async function recordStart(
  { updateTime: path }: Pick<Home, 'updateTime'>,
  { incarnation, hasWatches }: { readonly incarnation: number; readonly hasWatches: boolean },
): Promise<UpdateTimes> {
  const [lastIncarnation, saved, savedSince] = (await readFile(path, 'utf8').catch(() => '')).split(' ').map(Number);
  const hasGap = lastIncarnation !== incarnation - 1;
  const updatedAt = wallMs(hasGap && hasWatches ? Date.now() : saved || 0);
  // A forge dates comments in whole seconds. The saved time lies ahead if the clock has been corrected since.
  const now = Date.now() - (Date.now() % 1_000);
  const replyRulesSince = wallMs(Math.min(now, (!hasGap && savedSince) || now));
  // If the disk is full, the next start sees a gap. That can only ask for one more approval.
  await writeAtomically(path, `${incarnation} ${updatedAt} ${replyRulesSince}\n`).catch(() => {});
  return { updatedAt, replyRulesSince };
}

/** Remembers when this PC was updated, so that a new rule does not act on what people did under an older one. */
import { readFile } from 'node:fs/promises';
import { type WallMs, wallMs } from '../../protocol/values/ids.ts';
import { writeAtomically } from './files.ts';
import type { Home } from './home.ts';

/**
 * Returns the first start of 0.7.0 or later. A new PC has one too, because its mesh may have earlier comments. Call it at
 * each start: a gap in `incarnation`, or a missing last field, shows that an earlier version has run since.
 */
export async function recordStart(
  { updateTime: path }: Pick<Home, 'updateTime'>,
  incarnation: number,
): Promise<WallMs> {
  const [lastIncarnation, updatedAt, saved] = (await readFile(path, 'utf8').catch(() => '')).split(' ').map(Number);
  // A forge dates comments in whole seconds. The saved time lies ahead if the clock has been corrected since.
  const now = Date.now() - (Date.now() % 1_000);
  const replyRulesSince = wallMs(Math.min(now, (lastIncarnation === incarnation - 1 && saved) || now));
  // `updatedAt` only holds its place: the previous release reads the third number. If the disk is full, the next start sees a gap.
  await writeAtomically(path, `${incarnation} ${updatedAt || 0} ${replyRulesSince}\n`).catch(() => {});
  return replyRulesSince;
}

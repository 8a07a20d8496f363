import { z } from 'zod';
import { nullIfInaccessible } from '../../errors.ts';
import type { Pull, Push } from '../../reviews.ts';
import type { RepositoryClient } from '../client.ts';
import type { Checks } from './checks.ts';

/** GitHub's default. Only an administrator can read another setting. */
const retentionMs = 90 * 24 * 3_600_000;

/** GitHub deletes old checks without a trace. So a head that is old enough counts, if the repository has CI. */
export async function haveChecksExpired(
  client: RepositoryClient,
  checks: Checks,
  { base, head, openedAt }: Pick<Pull, 'base' | 'head' | 'openedAt'>,
  listPushes: () => Promise<readonly Push[] | null>,
): Promise<boolean> {
  const isOld = (at: number): boolean => client.now() - at >= retentionMs;
  if (!isOld(openedAt)) return false;
  const pushedAt = (await listPushes())?.findLast(({ commit }) => commit === head)?.at ?? openedAt;
  if (!isOld(pushedAt)) return false;
  const workflows = client.findOftenAbsent(z.unknown(), `/contents/${encodeURIComponent('.github/workflows')}`, {
    ref: head,
  });
  if ((await nullIfInaccessible(workflows)) !== null) return true;
  const baseChecks = await nullIfInaccessible(checks.list(encodeURIComponent(base)));
  return baseChecks?.checks.some(({ isAuxiliary }) => !isAuxiliary) === true;
}

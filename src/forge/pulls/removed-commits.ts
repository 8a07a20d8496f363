/**
 * A pull request contains the commits of the base branch that it was built on. If a force push has removed one of them,
 * perhaps because it has a password, the merge would bring it back.
 */

import type { CommitId } from '../../protocol/values/ids.ts';
import { findMergeBaseWithBranch } from '../code-host.ts';
import type { EarlierBase, Pull } from '../reviews.ts';
import type { ForgeRepository } from '../server.ts';

/**
 * Returns the newest commit of the head that the base branch has had, and has no longer. `bases` are oldest first.
 * @throws ForgeError
 */
export async function findRemovedCommit(
  { host, reviews }: ForgeRepository,
  { number, head, base: branch }: Pick<Pull, 'number' | 'head' | 'base'>,
  baseTip: CommitId | null,
  bases: readonly EarlierBase[],
): Promise<CommitId | null> {
  if (baseTip === null) return null;
  const known = new Set<string>([baseTip]);
  for (const { base, at = Infinity } of bases.toReversed()) {
    if ([...known].some((commit) => commit.startsWith(base))) continue;
    const shared = await host.findMergeBase(base, head);
    const isNew = shared !== null && !known.has(shared);
    known.add(base).add(shared ?? base);
    if (!isNew || (await findMergeBaseWithBranch(host, branch, shared)) === shared) continue;
    // An earlier result is about another branch, such as the parent of a stack, which may have been squashed.
    if (at >= ((await reviews.findLastReset(number, 'retargeted'))?.at ?? 0)) return shared;
    known.delete(shared);
  }
  return null;
}

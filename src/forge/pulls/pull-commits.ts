/** Answers questions about the commits of a pull request. All functions throw ForgeError, and some also GitError. */
import type { CommitId } from '../../protocol/values/ids.ts';
import type { Revision } from '../git/undone-change.ts';
import { PullRequestForge } from '../pull-request-forge.ts';
import type { Pull } from '../reviews.ts';
import type { ForgeRepository } from '../server.ts';

/** What an agent's repairs have done to an approved change. */
export type RepairEffect = 'kept' | 'not-comparable' | { readonly undonePath: string };

export async function changesFile(
  { host }: ForgeRepository,
  { base, head }: Pick<Pull, 'base' | 'head'>,
  baseTip: CommitId | null,
  path: string,
): Promise<boolean> {
  const start = (await host.findMergeBase(base, head)) ?? baseTip;
  return (start && (await host.findBlobId(path, start))) !== (await host.findBlobId(path, head));
}

/** `heads` are the approved commit, followed by the commits of the repairs. */
export async function compareRepairs(
  forge: ForgeRepository,
  base: string,
  baseTip: CommitId | null,
  heads: readonly CommitId[],
): Promise<RepairEffect> {
  const revisions: Revision[] = [];
  for (const head of heads) {
    const mergeBase = await forge.host.findMergeBase(base, head);
    if (mergeBase === null) return 'not-comparable';
    revisions.push({ head, mergeBase });
  }
  const [approved, ...repairs] = revisions;
  if (approved === undefined || baseTip === null) return 'not-comparable';
  const path = await new PullRequestForge(forge).findUndoneFile({ approved, repairs, baseTip });
  return path === null ? 'kept' : { undonePath: path };
}

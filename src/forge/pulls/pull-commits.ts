/** Answers questions about the commits of a pull request. All functions throw ForgeError, and some also GitError. */

import type { CommitId } from '../../protocol/values/ids.ts';
import { findMergeBaseWithBranch } from '../code-host.ts';
import { findLostBaseFile, findLostFile, type RepairKind } from '../git/lost-change.ts';
import type { RepairDiffs } from '../git/repair-diffs.ts';
import type { Revision } from '../git/undone-change.ts';
import { PullRequestForge } from '../pull-request-forge.ts';
import type { Pull } from '../reviews.ts';
import type { ForgeRepository } from '../server.ts';

/** What an agent's repairs have done to an approved change. */
export type RepairEffect = 'kept' | 'not-comparable' | { readonly undonePath: string; readonly isOfBase?: true };

function toEffectOnBase(diffs: RepairDiffs, kind: RepairKind): RepairEffect {
  const path = findLostBaseFile(diffs, kind);
  return path === null ? 'kept' : { undonePath: path, isOfBase: true };
}

export async function changesFile(
  { host }: ForgeRepository,
  { base, head }: Pick<Pull, 'base' | 'head'>,
  baseTip: CommitId | null,
  path: string,
): Promise<boolean> {
  const start = (await findMergeBaseWithBranch(host, base, head)) ?? baseTip;
  return (start && (await host.findBlobId(path, start))) !== (await host.findBlobId(path, head));
}

/** For somebody else's pull request. `heads` are the approved commit, followed by the commits of the repairs, the newest first. */
export async function compareRepairs(
  forge: ForgeRepository,
  base: string,
  baseTip: CommitId | null,
  heads: readonly CommitId[],
  kind: RepairKind,
): Promise<RepairEffect> {
  const [approved, ...repairs] = await findRevisions(forge, base, heads);
  if (approved === undefined || baseTip === null) return 'not-comparable';
  const pulls = new PullRequestForge(forge);
  const path = await pulls.findUndoneFile({ approved, repairs, baseTip });
  if (path !== null) return { undonePath: path };
  const [newest = approved] = repairs;
  if (newest.mergeBase === approved.mergeBase) return 'kept';
  return toEffectOnBase(await pulls.fetchRepairDiffs(approved, newest), kind);
}

/** The heads of a pull request before and after a repair. */
export interface Repair {
  readonly kind: RepairKind;
  readonly from: CommitId;
  readonly to: CommitId;
}

/** For a pull request that the mesh has opened. */
export async function compareOwnRepair(
  forge: ForgeRepository,
  base: string,
  { kind, from, to }: Repair,
): Promise<RepairEffect> {
  const [before, after] = await findRevisions(forge, base, [from, to]);
  if (before === undefined || after === undefined) return 'not-comparable';
  const diffs = await new PullRequestForge(forge).fetchRepairDiffs(before, after);
  const path = findLostFile(diffs, kind);
  return path === null ? toEffectOnBase(diffs, kind) : { undonePath: path };
}

export async function findEditedSettings(
  forge: ForgeRepository,
  base: string,
  heads: readonly CommitId[],
): Promise<readonly string[] | 'not-comparable'> {
  const [before, after] = await findRevisions(forge, base, heads);
  if (before === undefined || after === undefined) return 'not-comparable';
  return new PullRequestForge(forge).fetchEditedSettings(before, after);
}

export async function hasRoutineConflict(forge: ForgeRepository, head: CommitId, baseTip: CommitId | null) {
  if (baseTip === null) return false;
  const mergeBase = await forge.host.findMergeBase(baseTip, head);
  return mergeBase !== null && new PullRequestForge(forge).isConflictRoutine({ head, mergeBase }, baseTip);
}

/** Returns none if any head shares no commit with the base branch. */
async function findRevisions(
  { host }: ForgeRepository,
  base: string,
  heads: readonly CommitId[],
): Promise<readonly Revision[]> {
  const revisions: Revision[] = [];
  const tip = await host.findBranch(base);
  for (const head of heads) {
    const mergeBase = tip && (await host.findMergeBase(tip.commit, head));
    if (mergeBase === null) return [];
    revisions.push({ head, mergeBase });
  }
  return revisions;
}

/**
 * The pull requests into one base branch form a line, because each merge outdates the test results and the conflict
 * repairs of all others. `arrangeMergeLine` says which one is merged next, and which conflict is repaired now.
 * See docs/internals/modules/merging.md#the-order-of-merges.
 */

/** No wait in the line is longer, except for the wait behind an approved pull request that makes progress. */
export const maxMergeLineWaitMs = 3_600_000;
/** A base branch that has moved more recently is likely to move again, because somebody is merging by hand. */
export const quietBaseMs = 10 * 60_000;

/** The stages in which a pull request wants the turn. The one that has most to lose by another merge comes first. */
const turnStages = ['repaired', 'retested', 'ready'] as const;

export type MergeProgress =
  /** `repaired` and `retested` include work that is still running. From `stallsAt`, others may pass. */
  | { readonly stage: (typeof turnStages)[number]; readonly stallsAt?: number | undefined }
  /** It waits for something that no other merge can spoil, such as its first run of CI. */
  | { readonly stage: 'preparing' }
  | { readonly stage: 'in-queue'; readonly since: number };

export interface NeededRepair {
  readonly stage: 'needed';
  readonly since: number;
  /** Whether no agent has repaired a conflict since a person was last active on the pull request. */
  readonly isFirst?: boolean;
  /** Whether a person has been active on the pull request since the conflict appeared. */
  readonly isAwaited?: boolean;
  /** Whether the repair needs no agent. Without an approval, it must also be the first since a person was last active. */
  readonly isRoutine?: boolean;
}

export type RepairProgress =
  | NeededRepair
  /** `awaitsAgent`: an attempt has found that the repair needs an agent, and no PC has one free. */
  | { readonly stage: 'started'; readonly since: number; readonly awaitsAgent?: true }
  /** The conflict is repaired, or the forge is still looking for one. The pull request only keeps its place. */
  | { readonly stage: 'none' };

export interface MergeLineEntry {
  readonly number: number;
  readonly approval?: { readonly by: 'person' | 'automation'; readonly at: number } | undefined;
  /** Absent if the merge needs a person. */
  readonly merge?: MergeProgress | undefined;
  readonly repair?: RepairProgress | undefined;
}

/** What the line allows one pull request to do. */
export interface Clearance {
  /** Whether the pull request may be updated, rechecked and merged. */
  readonly hasTurn: boolean;
  /** `later` is set only if the merge needs a person, who must then be told about the wait. */
  readonly repair?: 'now' | 'later';
}

export interface Position extends Clearance {
  /** Counts from 1, among the pull requests that are merged without a person. */
  readonly place?: number;
}

interface MergeLine {
  readonly entries: readonly MergeLineEntry[];
  readonly baseMovedAt: number;
  readonly now: number;
}

/** Returns the position of each entry, by its number. The order of `entries` does not matter. */
export function arrangeMergeLine(unordered: MergeLine): ReadonlyMap<number, Position> {
  const line = { ...unordered, entries: unordered.entries.toSorted(inLineOrder) };
  const holder = findTurnHolder(line);
  const repaired = holder?.repair?.stage === 'needed' ? holder : findUnapprovedRepair(line, holder);
  const rankOf = (entry: MergeLineEntry): number =>
    [entry.merge?.stage === 'in-queue', entry === holder, !hasStalled(entry, line), true].indexOf(true);
  const merging = line.entries.filter(({ merge }) => merge).sort((a, b) => rankOf(a) - rankOf(b));
  const positionOf = (entry: MergeLineEntry): Position => ({
    hasTurn: entry === holder,
    ...(entry.repair?.stage === 'needed' && !entry.merge && { repair: 'later' }),
    ...(entry === repaired && { repair: 'now' }),
    ...(entry.merge && { place: merging.indexOf(entry) + 1 }),
  });
  return new Map(line.entries.map((entry) => [entry.number, positionOf(entry)]));
}

const approvalRankOf = ({ approval }: MergeLineEntry): number =>
  approval ? { person: 0, automation: 1 }[approval.by] : 2;

/** A forge numbers its pull requests by age. */
const inLineOrder = (a: MergeLineEntry, b: MergeLineEntry): number =>
  approvalRankOf(a) - approvalRankOf(b) || (a.approval?.at ?? 0) - (b.approval?.at ?? 0) || a.number - b.number;

const hasStalled = ({ merge }: MergeLineEntry, { now }: MergeLine): boolean =>
  merge !== undefined && 'stallsAt' in merge && now >= (merge.stallsAt ?? Infinity);

function findTurnHolder(line: MergeLine): MergeLineEntry | undefined {
  const candidates = turnStages
    .flatMap((stage) => line.entries.filter(({ merge }) => merge?.stage === stage))
    .filter((entry) => entry.repair?.stage !== 'needed' || !isRepairBlocked(entry, entry.repair, line));
  return candidates.find((entry) => !hasStalled(entry, line)) ?? candidates[0];
}

/** Whether another repair or a pull request in the merge queue could make this repair useless. */
function isRepairBlocked(
  entry: MergeLineEntry,
  { since, isRoutine }: NeededRepair,
  { entries, now }: MergeLine,
): boolean {
  const isRecent = (at: number): boolean => now - at < maxMergeLineWaitMs;
  return entries.some((other) => {
    // An agent may be busy for an hour, and a routine repair costs nothing.
    if (other.repair?.stage === 'started' && other.repair.awaitsAgent && entry.merge && isRoutine) return false;
    if (other.repair?.stage === 'started') return !entry.merge || isRecent(other.repair.since);
    if (other.merge?.stage !== 'in-queue' || !isRecent(other.merge.since)) return false;
    // Pull requests that pass this one must not prolong its wait.
    return isRecent(since) || (entry.merge !== undefined && inLineOrder(other, entry) < 0);
  });
}

/** Chooses among the conflicts of the pull requests that need a person. */
function findUnapprovedRepair(line: MergeLine, holder: MergeLineEntry | undefined): MergeLineEntry | undefined {
  const { entries, baseMovedAt, now } = line;
  const isMergeComing = holder !== undefined && !hasStalled(holder, line);
  const find = (isDue: (repair: NeededRepair, entry: MergeLineEntry) => boolean | undefined) =>
    entries.find((entry) => {
      const { merge, repair } = entry;
      return !merge && repair?.stage === 'needed' && isDue(repair, entry) && !isRepairBlocked(entry, repair, line);
    });
  return (
    find(({ isAwaited }) => isAwaited) ??
    find(({ since }) => now - since >= maxMergeLineWaitMs) ??
    (isMergeComing
      ? undefined
      : find(
          ({ isFirst, isRoutine, since }, entry) =>
            isRoutine || (isFirst && entry === entries[0]) || now - Math.max(since, baseMovedAt) >= quietBaseMs,
        ))
  );
}

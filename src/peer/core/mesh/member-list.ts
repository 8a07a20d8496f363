import { sha256 } from '@noble/hashes/sha2.js';
import { bytesToHex } from '@noble/hashes/utils.js';
import type { MemberListEntry, MeshKey } from '../../../protocol/mesh/member.ts';
import { encodeCbor } from '../../../protocol/values/cbor.ts';
import { compareStrings } from '../../../protocol/values/compare-strings.ts';
import { compareEdits } from '../../../protocol/values/edits.ts';
import type { PeerId } from '../../../protocol/values/ids.ts';
import { Limits } from '../../../protocol/values/limits.ts';

/**
 * The mesh key and the members, as a remove-wins set of signed admissions and removals. Two lists merge by these rules:
 *
 * R1: A removal applies until an admission names it in `overrides`. A removal therefore wins over every concurrent
 * admission.
 *
 * R2: An admission survives a merge only if the other list trusts its author. A list trusts its members, and any peer
 * that a trusted peer admitted. A removal therefore also excludes the PCs that the removed PC admitted, unless they
 * were already on the remover's list.
 *
 * R3: A removal is void if its author had already been removed, according to the timestamps of the two removals.
 */
export interface MemberList {
  readonly key: MeshKey;
  /**
   * All admissions and removals. The entries that are in effect come last.
   */
  readonly entries: readonly MemberListEntry[];
  /** The entry that is in effect for each peer: an admission or a removal. */
  readonly entryByPeer: ReadonlyMap<PeerId, MemberListEntry>;
}

export function createMemberList(key: MeshKey, inputEntries: readonly MemberListEntry[]): MemberList {
  const sortedEntries = [...new Map(inputEntries.map((entry) => [hashOf(entry), entry])).values()].sort(compareEntries);
  const entryByPeer = new Map<PeerId, MemberListEntry>();
  for (const entry of sortedEntries) if (entry.body.isMember) entryByPeer.set(entry.body.peer, entry);
  for (const entry of sortedEntries)
    if (!entry.body.isMember && !sortedEntries.some((other) => overridesRemoval(other, entry)))
      entryByPeer.set(entry.body.peer, entry);
  // When truncating to the limit, drop an overridden removal before the admission that overrides it.
  const retentionRank = (entry: MemberListEntry): number =>
    entryByPeer.get(entry.body.peer) === entry ? 2 : Number(entry.body.isMember);
  const entries = sortedEntries.sort((a, b) => retentionRank(a) - retentionRank(b)).slice(-Limits.members);
  return entries.length < sortedEntries.length ? createMemberList(key, entries) : { key, entries, entryByPeer };
}

/** Returns the short hashes of a peer's removals, for the `overrides` field of its new admission. */
export const removalHashesOf = ({ entries }: MemberList, peer: PeerId): readonly string[] =>
  entries
    .filter(({ body }) => body.peer === peer && !body.isMember)
    .slice(-Limits.overriddenRemovals)
    .map(shortHashOf);

/**
 * Whether the entry is an admission that overrides the removal (R1). An admission written by an older release has no
 * `overrides` field, and overrides every removal with a lower edit counter.
 */
function overridesRemoval({ body }: MemberListEntry, removal: MemberListEntry): boolean {
  if (!body.isMember || body.peer !== removal.body.peer) return false;
  return body.overrides?.includes(shortHashOf(removal)) ?? body.edit.count > removal.body.edit.count;
}

/** Merges a remote member list into the local list. Returns `local` itself if nothing changed. */
export function mergeMemberLists(local: MemberList, remote: MemberList): MemberList {
  const voidEntries = findVoidEntries(local, remote);
  const validLocal = dropVoidRemovals(local, voidEntries);
  const validRemote = dropVoidRemovals(remote, voidEntries);
  const entries = [
    ...acceptedEntries(validLocal, validRemote, orphanedAdmissions(validLocal, validRemote)),
    ...acceptedEntries(validRemote, validLocal, []),
  ];
  const mergedList = createMemberList(local.key, entries);
  const key = isBetterKey(remote.key, local.key, mergedList) ? remote.key : local.key;
  return key === local.key && hasSameEntries(mergedList, local) ? local : { ...mergedList, key };
}

/**
 * Merges removals that arrived without their author's list. Only R1 and R3 apply: R2 needs to know which admissions the
 * author had seen, so all local admissions stay.
 */
export function mergeRemovals(local: MemberList, removals: readonly MemberListEntry[]): MemberList {
  const activeRemovals = removals.filter((removal) => !local.entries.some((entry) => overridesRemoval(entry, removal)));
  const voidEntries = findVoidEntries(local, createMemberList(local.key, activeRemovals));
  const entries = [
    ...dropVoidRemovals(local, voidEntries).entries,
    ...activeRemovals.filter((entry) => !voidEntries.has(entry)),
  ];
  const mergedList = createMemberList(local.key, entries);
  return hasSameEntries(mergedList, local) ? local : mergedList;
}

const hasSameEntries = (a: MemberList, b: MemberList): boolean =>
  a.entries.map(hashOf).join() === b.entries.map(hashOf).join();

/**
 * Returns the entries whose author had already been removed (R3). Finds them by replaying, in time order, the entries
 * that only one of the lists has.
 */
function findVoidEntries(local: MemberList, remote: MemberList): ReadonlySet<MemberListEntry> {
  const removedAuthors = new Map([local, remote].map((list) => [list, new Set<PeerId>()]));
  const unsharedEntries = [...entriesOnlyIn(local, remote), ...entriesOnlyIn(remote, local)];
  const voidEntries = new Set<MemberListEntry>();
  for (const entry of unsharedEntries.sort((a, b) => a.body.at - b.body.at || compareEntries(a, b))) {
    const [list, otherList] = local.entries.includes(entry) ? [local, remote] : [remote, local];
    const { peer, isMember, edit } = entry.body;
    if (removedAuthors.get(list)?.has(edit.by)) {
      voidEntries.add(entry);
      if (isMember && !otherList.entryByPeer.has(peer)) removedAuthors.get(list)?.add(peer);
    } else if (!isMember && list.entryByPeer.get(peer)?.body.isMember === false)
      removedAuthors.get(otherList)?.add(peer);
  }
  return voidEntries;
}

/**
 * Drops a list's void removals. If an already removed PC rotated the list's key, the rotation is void too. The list
 * then trusts unlisted peers, as before any rotation, so R2 cannot exclude the other list's members.
 */
function dropVoidRemovals(list: MemberList, voidEntries: ReadonlySet<MemberListEntry>): MemberList {
  const voidEntriesInList = list.entries.filter((entry) => voidEntries.has(entry));
  if (voidEntriesInList.length === 0) return list;
  const hasVoidKey = voidEntriesInList.some(({ body }) => body.edit.by === list.key.change?.edit.by);
  // Drop only void removals. R3 relies on timestamps, which an attacker can forge, so the trust check (R2) decides
  // which admissions stay.
  const entries = list.entries.filter((entry) => entry.body.isMember || !voidEntries.has(entry));
  return createMemberList(hasVoidKey ? { ...list.key, change: null } : list.key, entries);
}

/** Returns the entries of `list` that `otherList` accepts (R2). `exemptAdmissions` need no trusted author. */
function acceptedEntries(
  list: MemberList,
  otherList: MemberList,
  exemptAdmissions: readonly MemberListEntry[],
): readonly MemberListEntry[] {
  const admittedPeers = new Set<PeerId>();
  const isTrusted = (peer: PeerId): boolean =>
    admittedPeers.has(peer) || (otherList.entryByPeer.get(peer)?.body.isMember ?? otherList.key.change === null);
  const grantsAccess = (entry: MemberListEntry): boolean => {
    const existingEntry = otherList.entryByPeer.get(entry.body.peer);
    return (
      entry.body.isMember &&
      (existingEntry === undefined || (!existingEntry.body.isMember && overridesRemoval(entry, existingEntry)))
    );
  };
  const untrustedAdmissions = new Set(entriesOnlyIn(list, otherList).filter(grantsAccess));
  for (let previousSize = -1; previousSize !== untrustedAdmissions.size;) {
    previousSize = untrustedAdmissions.size;
    for (const entry of untrustedAdmissions) {
      if (!isTrusted(entry.body.edit.by) && !exemptAdmissions.includes(entry)) continue;
      admittedPeers.add(entry.body.peer);
      untrustedAdmissions.delete(entry);
    }
  }
  return list.entries.filter((entry) => !untrustedAdmissions.has(entry));
}

/**
 * Returns the local admissions whose author was later removed by a PC that ran an older release. Older releases keep
 * only the last entry per peer, so the removal erased the author's own admission. R2 would then exclude the author's
 * invitees.
 */
function orphanedAdmissions(local: MemberList, remote: MemberList): readonly MemberListEntry[] {
  const admittedPeers = new Set([...admissionsOf(local), ...admissionsOf(remote)].map(({ body }) => body.peer));
  return admissionsOf(local).filter(
    ({ body: { overrides, edit } }) =>
      overrides === undefined && local.entryByPeer.has(edit.by) && !admittedPeers.has(edit.by),
  );
}

const admissionsOf = ({ entries }: MemberList): readonly MemberListEntry[] =>
  entries.filter(({ body }) => body.isMember);

function entriesOnlyIn(list: MemberList, otherList: MemberList): readonly MemberListEntry[] {
  const otherHashes = new Set(otherList.entries.map(hashOf));
  return list.entries.filter((entry) => !otherHashes.has(hashOf(entry)));
}

/**
 * Whether the given key should replace `currentKey`. A rotated key always wins over the initial key, whose `change` is
 * null. Between two rotated keys, a member's key wins over a removed PC's key. If that is a tie, the later key wins.
 */
function isBetterKey({ change }: MeshKey, currentKey: MeshKey, { entryByPeer }: MemberList): boolean {
  if (change === null || currentKey.change === null) return change !== null;
  const authorRank = (author: PeerId): number => Number(entryByPeer.get(author)?.body.isMember === true);
  return (
    (authorRank(change.edit.by) - authorRank(currentKey.change.edit.by) ||
      compareEdits(change.edit, currentKey.change.edit)) > 0
  );
}

/**
 * Returns a hash of the last key rotation and the entries that are in effect. Returns an empty string if the list is
 * empty and the key was never rotated.
 */
export function digestOf({ key: { change }, entryByPeer }: MemberList): string {
  if (entryByPeer.size === 0 && change === null) return '';
  return bytesToHex(
    sha256(encodeCbor([change?.edit ?? null, [...entryByPeer.values()].map(hashOf).sort(compareStrings)])),
  );
}

const compareEntries = (a: MemberListEntry, b: MemberListEntry): number =>
  compareEdits(a.body.edit, b.body.edit) || compareStrings(hashOf(a), hashOf(b));

const hashCache = new WeakMap<MemberListEntry, string>();

function hashOf(entry: MemberListEntry): string {
  return hashCache.getOrInsertComputed(entry, () => bytesToHex(sha256(entry.signed.bytes)));
}

const shortHashOf = (entry: MemberListEntry): string => hashOf(entry).slice(0, 12);

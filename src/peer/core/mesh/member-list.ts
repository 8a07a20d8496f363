import { sha256 } from '@noble/hashes/sha2.js';
import { bytesToHex } from '@noble/hashes/utils.js';
import type { Member, MeshKey } from '../../../protocol/mesh/member.ts';
import { encodeCbor } from '../../../protocol/values/cbor.ts';
import { compareEdits } from '../../../protocol/values/edits.ts';
import { compareStrings, type PeerId } from '../../../protocol/values/ids.ts';
import { Limits } from '../../../protocol/values/limits.ts';

/**
 * The mesh key, and the members as a remove-wins set. Two lists merge by these rules:
 *
 * M1: A removal applies until an admission names it in `overrides`. It therefore wins over every concurrent admission.
 *
 * M2: An admission that only one side has needs an author that the other side trusts: one of its members, or a peer
 * that such a member admitted. Removing a PC therefore also excludes the peers that it admitted without the remover's
 * knowledge.
 *
 * M3: A removal is void if its author had already been removed, according to the timestamps of the two removals.
 */
export interface MemberList {
  readonly key: MeshKey;
  /**
   * All admissions and removals. The effective entries come last, because older versions keep only the last entry per
   * peer.
   */
  readonly entries: readonly Member[];
  /** The effective entry of each peer. */
  readonly members: ReadonlyMap<PeerId, Member>;
}

export function createMemberList(key: MeshKey, inputEntries: readonly Member[]): MemberList {
  const sorted = [...new Map(inputEntries.map((entry) => [hashOf(entry), entry])).values()].sort(compareEntries);
  const members = new Map<PeerId, Member>();
  for (const entry of sorted) if (entry.body.isMember) members.set(entry.body.peer, entry);
  for (const entry of sorted)
    if (!entry.body.isMember && !sorted.some((other) => overridesRemoval(other, entry)))
      members.set(entry.body.peer, entry);
  // When truncating to the limit, drop an overridden removal before the admission that overrides it.
  const rank = (entry: Member): number => (members.get(entry.body.peer) === entry ? 2 : Number(entry.body.isMember));
  const entries = sorted.sort((a, b) => rank(a) - rank(b)).slice(-Limits.members);
  return entries.length < sorted.length ? createMemberList(key, entries) : { key, entries, members };
}

/** Returns the short hashes of a peer's removals, for the `overrides` field of its new admission. */
export const removalHashesOf = ({ entries }: MemberList, peer: PeerId): readonly string[] =>
  entries
    .filter(({ body }) => body.peer === peer && !body.isMember)
    .slice(-Limits.overrides)
    .map(shortHashOf);

/**
 * Whether the entry is an admission that overrides the removal (M1). Admissions from older versions have no `overrides`
 * field, and override every removal with a lower count.
 */
function overridesRemoval({ body }: Member, removal: Member): boolean {
  if (!body.isMember || body.peer !== removal.body.peer) return false;
  return body.overrides?.includes(shortHashOf(removal)) ?? body.edit.count > removal.body.edit.count;
}

/** Merges two members' lists. Returns `local` itself if nothing changed. */
export function mergeMemberLists(local: MemberList, remote: MemberList): MemberList {
  const voided = findVoidEntries(local, remote);
  const validLocal = dropVoidRemovals(local, voided);
  const validRemote = dropVoidRemovals(remote, voided);
  const entries = [
    ...acceptedEntries(validLocal, validRemote, peersWithoutAdmission(validLocal, validRemote)),
    ...acceptedEntries(validRemote, validLocal, []),
  ];
  const combined = createMemberList(local.key, entries);
  const key = isBetterKey(remote.key, local.key, combined) ? remote.key : local.key;
  const isUnchanged = key === local.key && combined.entries.map(hashOf).join() === local.entries.map(hashOf).join();
  return isUnchanged ? local : { ...combined, key };
}

/**
 * M3: replays the entries that only one side has in time order, and returns those whose author had already been
 * removed.
 */
function findVoidEntries(local: MemberList, remote: MemberList): ReadonlySet<Member> {
  const removedAuthors = new Map([local, remote].map((side) => [side, new Set<PeerId>()]));
  const unsharedEntries = [...onlyIn(local, remote), ...onlyIn(remote, local)];
  const voided = new Set<Member>();
  for (const entry of unsharedEntries.sort((a, b) => a.body.at - b.body.at || compareEntries(a, b))) {
    const [side, other] = local.entries.includes(entry) ? [local, remote] : [remote, local];
    const { peer, isMember, edit } = entry.body;
    if (removedAuthors.get(side)?.has(edit.by)) {
      voided.add(entry);
      if (isMember && !other.members.has(peer)) removedAuthors.get(side)?.add(peer);
    } else if (!isMember && side.members.get(peer)?.body.isMember === false) removedAuthors.get(other)?.add(peer);
  }
  return voided;
}

/**
 * Drops a side's void removals. If its key came from an already removed PC, treats the side as an open mesh, so that it
 * cannot reject the other side's admissions.
 */
function dropVoidRemovals(side: MemberList, voided: ReadonlySet<Member>): MemberList {
  const voidedHere = side.entries.filter((entry) => voided.has(entry));
  if (voidedHere.length === 0) return side;
  const hasVoidKey = voidedHere.some(({ body }) => body.edit.by === side.key.change?.edit.by);
  // Keep void admissions and let M2 decide on them, because an attacker can forge a timestamp.
  const entries = side.entries.filter((entry) => entry.body.isMember || !voided.has(entry));
  return createMemberList(hasVoidKey ? { ...side.key, change: null } : side.key, entries);
}

/** M2: returns the entries of `side` that `other` accepts. The peers in `alsoTrusted` count as members of `other`. */
function acceptedEntries(side: MemberList, other: MemberList, alsoTrusted: readonly PeerId[]): readonly Member[] {
  const admitted = new Set(alsoTrusted);
  const isTrusted = (peer: PeerId): boolean =>
    admitted.has(peer) || (other.members.get(peer)?.body.isMember ?? other.key.change === null);
  const grantsAccess = (entry: Member): boolean => {
    const existing = other.members.get(entry.body.peer);
    return (
      entry.body.isMember && (existing === undefined || (!existing.body.isMember && overridesRemoval(entry, existing)))
    );
  };
  const unproven = new Set(onlyIn(side, other).filter(grantsAccess));
  for (let previousSize = -1; previousSize !== unproven.size; ) {
    previousSize = unproven.size;
    for (const entry of unproven) {
      if (!isTrusted(entry.body.edit.by)) continue;
      admitted.add(entry.body.peer);
      unproven.delete(entry);
    }
  }
  return side.entries.filter((entry) => !unproven.has(entry));
}

/**
 * Returns the removed peers of `side` that have no admission on either side, because an older version dropped it.
 * Trusting them keeps the members that they admitted.
 */
const peersWithoutAdmission = (side: MemberList, other: MemberList): readonly PeerId[] =>
  [...side.members.keys()].filter(
    (peer) => ![...side.entries, ...other.entries].some(({ body }) => body.peer === peer && body.isMember),
  );

function onlyIn(side: MemberList, other: MemberList): readonly Member[] {
  const otherHashes = new Set(other.entries.map(hashOf));
  return side.entries.filter((entry) => !otherHashes.has(hashOf(entry)));
}

/**
 * A closed mesh never reopens. Between two changed keys, a member's key wins over a removed PC's key, and otherwise the
 * later key wins.
 */
function isBetterKey({ change }: MeshKey, current: MeshKey, { members }: MemberList): boolean {
  if (change === null || current.change === null) return change !== null;
  const authorRank = (author: PeerId): number => Number(members.get(author)?.body.isMember === true);
  return (
    (authorRank(change.edit.by) - authorRank(current.change.edit.by) ||
      compareEdits(change.edit, current.change.edit)) > 0
  );
}

/**
 * Hashes the key change and the effective entries. Returns an empty string for a mesh with its initial key and an empty
 * list.
 */
export function digestOf({ key: { change }, members }: MemberList): string {
  if (members.size === 0 && change === null) return '';
  return bytesToHex(sha256(encodeCbor([change?.edit ?? null, [...members.values()].map(hashOf).sort(compareStrings)])));
}

const compareEntries = (a: Member, b: Member): number =>
  compareEdits(a.body.edit, b.body.edit) || compareStrings(hashOf(a), hashOf(b));

const hashCache = new WeakMap<Member, string>();

function hashOf(entry: Member): string {
  const hash = hashCache.get(entry) ?? bytesToHex(sha256(entry.signed.bytes));
  hashCache.set(entry, hash);
  return hash;
}

const shortHashOf = (entry: Member): string => hashOf(entry).slice(0, 12);

import { sha256 } from '@noble/hashes/sha2.js';
import { bytesToHex } from '@noble/hashes/utils.js';
import type { Member, MeshKey } from '../../../protocol/mesh/member.ts';
import { toBytes } from '../../../protocol/values/cbor.ts';
import { compareEdits } from '../../../protocol/values/edits.ts';
import { byText, type PeerId } from '../../../protocol/values/ids.ts';
import { Limits } from '../../../protocol/values/limits.ts';

/**
 * The key of the mesh, and a remove-wins set of its members.
 *
 * M1 A removal applies until an admission names it in `overrides`. So it wins over all that did not know of it.
 * M2 An admission that only one side has needs an author that the other side trusts: a member there, or one whom such a
 *    member has admitted. So whoever removes a PC also shuts out all that came through it and that it did not know.
 * M3 A removal is void if its author had been removed before, by the clocks of both.
 */
export interface MemberList {
  readonly key: MeshKey;
  /** All admissions and removals. Those that decide come last, because older versions keep the last one of each peer. */
  readonly entries: readonly Member[];
  /** The entry that decides about each peer. */
  readonly members: ReadonlyMap<PeerId, Member>;
}

export function listOf(key: MeshKey, given: readonly Member[]): MemberList {
  const all = [...new Map(given.map((one) => [hashOf(one), one])).values()].sort(compareEntries);
  const members = new Map<PeerId, Member>();
  for (const one of all) if (one.body.isMember) members.set(one.body.peer, one);
  for (const one of all)
    if (!one.body.isMember && !all.some((other) => overrides(other, one))) members.set(one.body.peer, one);
  // Above the limit, an overridden removal must go before the admission that overrides it.
  const rank = (one: Member): number => (members.get(one.body.peer) === one ? 2 : Number(one.body.isMember));
  const entries = all.sort((a, b) => rank(a) - rank(b)).slice(-Limits.members);
  return entries.length < all.length ? listOf(key, entries) : { key, entries, members };
}

/** What an admission of this peer writes into `overrides`. */
export const removalsOf = ({ entries }: MemberList, peer: PeerId): readonly string[] =>
  entries
    .filter(({ body }) => body.peer === peer && !body.isMember)
    .slice(-Limits.overrides)
    .map(shortHashOf);

/** M1. Admissions of older versions have no `overrides`, and override all removals with a lower count. */
function overrides({ body }: Member, removal: Member): boolean {
  if (!body.isMember || body.peer !== removal.body.peer) return false;
  return body.overrides?.includes(shortHashOf(removal)) ?? body.edit.count > removal.body.edit.count;
}

/** What two members know together. Returns `mine` if that is all. */
export function merged(mine: MemberList, theirs: MemberList): MemberList {
  const voided = voidEntries(mine, theirs);
  const [ours, others] = [withoutVoid(mine, voided), withoutVoid(theirs, voided)];
  const entries = [...accepted(ours, others, predecessorsIn(ours, others)), ...accepted(others, ours, [])];
  const both = listOf(mine.key, entries);
  const key = isBetterKey(theirs.key, mine.key, both) ? theirs.key : mine.key;
  const isSame = key === mine.key && both.entries.map(hashOf).join() === mine.entries.map(hashOf).join();
  return isSame ? mine : { ...both, key };
}

/** M3: replays what only one side knows in the order of time, and finds what PCs have said after their removal. */
function voidEntries(mine: MemberList, theirs: MemberList): ReadonlySet<Member> {
  const outAt = new Map([mine, theirs].map((side) => [side, new Set<PeerId>()]));
  const news = [...onlyIn(mine, theirs), ...onlyIn(theirs, mine)];
  const voided = new Set<Member>();
  for (const one of news.sort((a, b) => a.body.at - b.body.at || compareEntries(a, b))) {
    const [side, other] = mine.entries.includes(one) ? [mine, theirs] : [theirs, mine];
    const { peer, isMember, edit } = one.body;
    if (outAt.get(side)?.has(edit.by)) {
      voided.add(one);
      if (isMember && !other.members.has(peer)) outAt.get(side)?.add(peer);
    } else if (!isMember && side.members.get(peer)?.body.isMember === false) outAt.get(other)?.add(peer);
  }
  return voided;
}

/** A side whose key comes from a PC that was removed by then has no say in who else is a member. */
function withoutVoid(side: MemberList, voided: ReadonlySet<Member>): MemberList {
  const own = side.entries.filter((one) => voided.has(one));
  if (own.length === 0) return side;
  const isMisled = own.some(({ body }) => body.edit.by === side.key.change?.edit.by);
  // M2 decides about admissions, because a thief can forge a time.
  const entries = side.entries.filter((one) => one.body.isMember || !voided.has(one));
  return listOf(isMisled ? { ...side.key, change: null } : side.key, entries);
}

/** M2: the entries of `side` that `other` accepts. `alsoTrusted` count as members there. */
function accepted(side: MemberList, other: MemberList, alsoTrusted: readonly PeerId[]): readonly Member[] {
  const admitted = new Set(alsoTrusted);
  const isTrusted = (peer: PeerId): boolean =>
    admitted.has(peer) || (other.members.get(peer)?.body.isMember ?? other.key.change === null);
  const grantsAccess = (one: Member): boolean => {
    const known = other.members.get(one.body.peer);
    return one.body.isMember && (known === undefined || (!known.body.isMember && overrides(one, known)));
  };
  const unproven = new Set(onlyIn(side, other).filter(grantsAccess));
  for (let before = -1; before !== unproven.size; ) {
    before = unproven.size;
    for (const one of unproven) {
      if (!isTrusted(one.body.edit.by)) continue;
      admitted.add(one.body.peer);
      unproven.delete(one);
    }
  }
  return side.entries.filter((one) => !unproven.has(one));
}

/**
 * PCs that came and went unknown to the other side, and whose admission an older version has dropped. This peer keeps
 * those that they have admitted.
 */
const predecessorsIn = (side: MemberList, other: MemberList): readonly PeerId[] =>
  [...side.members.keys()].filter(
    (peer) => ![...side.entries, ...other.entries].some(({ body }) => body.peer === peer && body.isMember),
  );

function onlyIn(side: MemberList, other: MemberList): readonly Member[] {
  const known = new Set(other.entries.map(hashOf));
  return side.entries.filter((one) => !known.has(hashOf(one)));
}

/** A mesh never opens again. The key of a member wins over that of a removed PC, and then the later one. */
function isBetterKey({ change }: MeshKey, than: MeshKey, { members }: MemberList): boolean {
  if (change === null || than.change === null) return change !== null;
  const standing = (author: PeerId): number => Number(members.get(author)?.body.isMember === true);
  return (standing(change.edit.by) - standing(than.change.edit.by) || compareEdits(change.edit, than.change.edit)) > 0;
}

/** One hash of the key and the entries that decide. Empty for a mesh with its first key, and nobody on the list. */
export function digestOf({ key: { change }, members }: MemberList): string {
  if (members.size === 0 && change === null) return '';
  return bytesToHex(sha256(toBytes([change?.edit ?? null, [...members.values()].map(hashOf).sort(byText)])));
}

const compareEntries = (a: Member, b: Member): number =>
  compareEdits(a.body.edit, b.body.edit) || byText(hashOf(a), hashOf(b));

const hashes = new WeakMap<Member, string>();

function hashOf(one: Member): string {
  const hash = hashes.get(one) ?? bytesToHex(sha256(one.signed.bytes));
  hashes.set(one, hash);
  return hash;
}

const shortHashOf = (one: Member): string => hashOf(one).slice(0, 12);

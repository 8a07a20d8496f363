import { expect, it } from 'vitest';
import {
  createMemberList,
  type MemberList,
  mergeMemberLists,
  mergeRemovals,
  removalHashesOf,
} from '../../../../src/peer/core/mesh/member-list.ts';
import { type MemberListEntry, signKey, signMember } from '../../../../src/protocol/mesh/member.ts';
import { type PeerId, wallMs } from '../../../../src/protocol/values/ids.ts';

const peers = ['ada', 'bea', 'cid', 'dan', 'eva'] as unknown as readonly PeerId[];
const [ada, bea, cid, dan, eva] = peers as readonly [PeerId, PeerId, PeerId, PeerId, PeerId];
const sign = () => new Uint8Array(64);
const open = createMemberList({ key: new Uint8Array(32), change: null }, []);

/** Said at the time `count`. */
const entry = (peer: PeerId, isMember: boolean, by: PeerId, count: number, known = open): MemberListEntry =>
  signMember(
    { peer, name: peer, isMember, edit: { count, by }, at: wallMs(count), overrides: removalHashesOf(known, peer) },
    sign,
  );

/** With the key that `by` has made. */
const roll = (by: PeerId, count: number, ...entries: readonly MemberListEntry[]): MemberList =>
  createMemberList(signKey(new Uint8Array(32).fill(count), { count, by }, sign), entries);

const bothWays = (a: MemberList, b: MemberList): readonly string[] => [
  ...new Set([mergeMemberLists(a, b), mergeMemberLists(b, a)].map(textOf)),
];

function textOf({ key: { change }, entryByPeer }: MemberList): string {
  const listed = [...entryByPeer.values()].map(({ body }) => `${body.isMember ? '+' : '-'}${body.peer}`);
  return [...listed.sort(), `${change?.edit.count ?? 0}${change?.edit.by ?? ''}`].join(' ');
}

const all = [ada, bea, cid, dan].map((peer) => entry(peer, true, ada, 1));
const withoutDan = roll(ada, 2, ...all, entry(dan, false, ada, 2));

it('a removed PC cannot come back by what it has said to a member that was off', () => {
  const misled = roll(ada, 1, ...all, entry(eva, true, dan, 8), entry(dan, true, eva, 9, withoutDan));
  for (const both of [mergeMemberLists(misled, withoutDan), mergeMemberLists(withoutDan, misled)])
    expect(textOf(both)).toBe('+ada +bea +cid -dan 2ada');
});

it('a member that has stayed with a removed PC brings along neither its key nor its removals', () => {
  const misled = roll(eva, 9, ...all, entry(eva, true, dan, 8), entry(ada, false, dan, 8), entry(bea, false, eva, 9));
  expect(bothWays(withoutDan, misled)).toEqual(['+ada +bea +cid -dan 2ada']);
  // Somebody new was invited meanwhile, and has changed the key.
  const since = roll(eva, 9, ...all, entry(eva, true, bea, 8));
  expect(mergeMemberLists(withoutDan, since).key).toBe(since.key);
});

it('a removal wins over a later key, and over an admission that did not know of it', () => {
  expect(bothWays(withoutDan, roll(bea, 9, ...all, entry(dan, true, bea, 8)))).toEqual(['+ada +bea +cid -dan 9bea']);
  const removed = roll(bea, 3, ...all, entry(dan, false, bea, 3));
  const invited = roll(bea, 3, ...removed.entries, entry(dan, true, bea, 4, removed));
  expect(bothWays(removed, invited)).toEqual(['+ada +bea +cid +dan 3bea']);
  expect(bothWays(withoutDan, invited)).toEqual(['+ada +bea +cid -dan 3bea']);
});

it('a removal lasts if its author is removed later', () => {
  expect(bothWays(withoutDan, roll(bea, 9, ...all, entry(ada, false, bea, 9)))).toEqual(['+bea +cid -ada -dan 9bea']);
});

it('an invitation by an older version brings a removed PC back', () => {
  const body = { peer: dan, name: dan, isMember: true, edit: { count: 3, by: bea }, at: wallMs(3) };
  const invited = roll(ada, 2, ...all.slice(0, 3), signMember(body, sign));
  expect(bothWays(withoutDan, invited)).toEqual(['+ada +bea +cid +dan 2ada']);
});

it('a PC stays whose inviter an older version has removed, also once the other side knows of that removal', () => {
  const known = [ada, bea].map((peer) => entry(peer, true, ada, 1));
  // That version kept one entry for each PC, so the admission of dan is gone.
  // Its admissions have no `overrides`.
  const byOlderVersion = signMember(
    { peer: eva, name: eva, isMember: true, edit: { count: 2, by: dan }, at: wallMs(2) },
    sign,
  );
  const older = roll(ada, 3, ...known, byOlderVersion, entry(dan, false, ada, 3));
  const wasOff = mergeMemberLists(roll(ada, 1, ...known), older);
  expect(textOf(mergeMemberLists(older, wasOff))).toContain('+eva');
});

it('a removed founder that once invited with an older version brings no later invitee along', () => {
  const byOlderVersion = signMember(
    { peer: bea, name: bea, isMember: true, edit: { count: 1, by: dan }, at: wallMs(1) },
    sign,
  );
  const removal = entry(dan, false, ada, 2);
  const remover = roll(ada, 2, byOlderVersion, entry(ada, true, ada, 2), removal);
  const misled = createMemberList(open.key, [byOlderVersion, entry(eva, true, dan, 3), removal]);
  expect(bothWays(remover, misled)).toEqual(['+ada +bea -dan 2ada']);
});

it('a PC that hears of its own removal drops the removals by the PCs that it has invited since', () => {
  const cutOff = roll(ada, 1, ...all, entry(eva, true, dan, 3), entry(cid, false, eva, 4));
  expect(textOf(mergeRemovals(cutOff, [entry(dan, false, ada, 2)]))).toContain('+cid');
});

it('a PC that was invited again keeps its removals when it hears of its earlier removal', () => {
  const body = { peer: dan, name: dan, isMember: true, edit: { count: 3, by: bea }, at: wallMs(3) };
  const invitedAgain = roll(dan, 4, ...all.slice(0, 3), signMember(body, sign), entry(cid, false, dan, 4));
  expect(mergeRemovals(invitedAgain, [entry(dan, false, ada, 2)])).toBe(invitedAgain);
});

it('of two removals at the same time, both count, and one key remains', () => {
  const withoutCid = roll(bea, 2, ...all.filter(({ body }) => body.peer !== cid), entry(cid, false, bea, 2));
  for (const both of [mergeMemberLists(withoutCid, withoutDan), mergeMemberLists(withoutDan, withoutCid)])
    expect(textOf(both)).toBe('+ada +bea -cid -dan 2bea');
});

it('nothing new changes nothing', () => {
  expect(mergeMemberLists(withoutDan, roll(ada, 1, ...all))).toBe(withoutDan);
  expect(mergeMemberLists(open, open)).toBe(open);
});

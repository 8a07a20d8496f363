import {
  type Member,
  type MembershipStatus,
  type MeshKey,
  type SignedMember,
  signKey,
  signMember,
} from '../../../protocol/mesh/member.ts';
import type { Edit } from '../../../protocol/values/edits.ts';
import type { CommandId, PeerId, WallMs } from '../../../protocol/values/ids.ts';
import type { CoreConfig, MembersMessage, MemberView } from '../step/io.ts';
import type { Step } from '../step/step.ts';
import { createMemberList, digestOf, type MemberList, mergeMemberLists, removalHashesOf } from './member-list.ts';
import type { Membership } from './membership.ts';

interface NamedPeer {
  readonly peer: PeerId;
  readonly name: string;
}

const initialKey: MeshKey = { key: new Uint8Array(32), change: null };

/**
 * Manages the member list and the mesh key.
 *
 * With its initial key, a mesh is open: any peer with the key is a member. The first removal closes the mesh: it admits
 * every peer that this PC has met, and rotates the key. From then on, the key alone grants no access.
 *
 * The list and the key are sent together, only over direct links between members and never by gossip. A PC that was
 * offline receives them in the join handshake: see `src/peer/network/handshake/`.
 */
export class Members {
  readonly #config: CoreConfig;
  readonly #membership: Membership;
  #list: MemberList;
  /** Computed lazily, and reset to null on every change. */
  #digest: string | null = null;

  constructor(config: CoreConfig, membership: Membership) {
    this.#config = config;
    this.#membership = membership;
    const { key, members } = config.mesh ?? { key: initialKey, members: [] };
    this.#list = createMemberList(key, members);
  }

  get digest(): string {
    this.#digest ??= digestOf(this.#list);
    return this.#digest;
  }

  get isClosed(): boolean {
    return this.#list.key.change !== null;
  }

  standing(peer: PeerId): MembershipStatus {
    const entry = this.#list.members.get(peer)?.body;
    if (entry !== undefined) return entry.isMember ? 'member' : 'removed';
    return this.isClosed && peer !== this.#config.self ? 'unknown' : 'member';
  }

  /** Returns all listed peers, unsorted. In an open mesh, also returns the unlisted peers seen in the last year. */
  views(now: WallMs): readonly MemberView[] {
    const listed = [...this.#list.members.values()].map(({ body: { peer, name, isMember, edit, at } }) => ({
      // Prefer the current name: the PC may have been renamed since its admission.
      peer,
      name: this.#membership.findName(peer) ?? name,
      isMember,
      at,
      by: this.#membership.nameOf(edit.by),
    }));
    return [
      ...listed,
      ...this.#unlistedPeers(now).map((member) => ({ ...member, isMember: true, by: null, at: null })),
    ];
  }

  /**
   * Returns what a peer is allowed to receive. Only a member gets the list and the key. A removed peer gets only its
   * own removal.
   */
  payloadFor(peer: PeerId): Pick<MembersMessage, 'members' | 'key'> {
    const { key, members } = this.#list;
    if (this.standing(peer) === 'member') return { members: signedEntriesOf(this.#list), key };
    const entry = members.get(peer);
    return { members: entry === undefined ? [] : [entry.signed], key: null };
  }

  admit(id: CommandId, { peer, name }: NamedPeer, step: Step): void {
    // Idempotent: a peer repeats its join request if the reply was lost.
    if (this.#list.members.get(peer)?.body.isMember !== true) {
      const { key, entries } = this.#list;
      this.#applyList(createMemberList(key, [...entries, this.#createEntry({ peer, name }, true, step)]), step);
      step.emit({ type: 'member-added', peer, name });
    }
    step.reply(id, { type: 'admitted' });
  }

  /** Removes a peer and rotates the key. If `peer` is null, only rotates the key. */
  remove(id: CommandId, peer: PeerId | null, key: Uint8Array, step: Step): void {
    if (peer === this.#config.self) return step.reply(id, { type: 'is-self' });
    const target = this.views(step.wallMs).find((member) => member.peer === peer);
    if (peer !== null && target === undefined) return step.reply(id, { type: 'unknown-member' });
    const outdated = this.#outdatedNeighbours().filter((member) => member !== peer);
    const unlistedPeers = this.#unlistedPeers(step.wallMs).filter((member) => member.peer !== peer);
    const entries = [...this.#list.entries, ...unlistedPeers.map((member) => this.#createEntry(member, true, step))];
    if (target !== undefined) entries.push(this.#createEntry(target, false, step));
    this.#applyList(createMemberList(signKey(key, this.#nextEdit(), this.#config.sign), entries), step);
    step.reply(id, { type: 'member-removed', outdated });
  }

  /**
   * Sends the member list if the other peer's `digest` differs. `digest` is absent from the first version, which has no
   * list.
   */
  onRoot(from: PeerId, digest: string | undefined, step: Step): void {
    if (digest === undefined || digest === this.digest || !this.#membership.areBothPeers(from)) return;
    step.send(from, { type: 'members', ...this.payloadFor(from), reply: true });
  }

  onMembers(
    from: PeerId,
    members: readonly Member[],
    { key, reply }: Omit<MembersMessage, 'members'>,
    step: Step,
  ): void {
    if (this.standing(from) !== 'member') return;
    if (key === null) return this.#onRemovalClaim(members, step);
    const remoteList = createMemberList(key, members);
    this.#applyList(mergeMemberLists(this.#list, remoteList), step);
    const isRemoteBehind = digestOf(remoteList) !== this.digest;
    if (reply && isRemoteBehind && this.standing(from) === 'member')
      step.send(from, { type: 'members', ...this.payloadFor(from), reply: false });
  }

  /**
   * Handles a claim that this peer was removed. The claim is merged rather than trusted: the sender may have missed a
   * later invitation, or may follow an attacker's list.
   */
  #onRemovalClaim(members: readonly Member[], step: Step): void {
    const ownRemovals = members.filter(({ body }) => body.peer === this.#config.self && !body.isMember);
    if (ownRemovals.length > 0)
      this.#applyList(mergeMemberLists(this.#list, createMemberList(initialKey, ownRemovals)), step);
  }

  #applyList(list: MemberList, step: Step): void {
    const previous = this.#list;
    if (list === previous) return;
    this.#list = list;
    this.#digest = null;
    // Every member forwards the change, because its author may not be connected to all members.
    for (const peer of this.#membership.neighbours())
      step.send(peer, { type: 'members', ...this.payloadFor(peer), reply: false });
    step.saveMesh({ key: list.key, members: signedEntriesOf(list) });
    for (const { body } of list.members.values()) {
      if (body.isMember || previous.members.get(body.peer)?.body.isMember === false) continue;
      const { peer, name, edit } = body;
      step.emit({ type: 'member-removed', peer, name, by: this.#membership.nameOf(edit.by) });
    }
    this.#disconnectExcluded(list.key !== previous.key, step);
  }

  /**
   * Disconnects non-members, and after a key rotation also first-version peers and clients. The first version cannot
   * switch keys and could forward messages to a removed PC. A client has only the old key, and its command can be
   * rerun.
   */
  #disconnectExcluded(isNewKey: boolean, step: Step): void {
    const clients = this.#membership.clients();
    const unableToRekey = isNewKey ? [...this.#outdatedNeighbours(), ...clients] : [];
    const nonMembers = [
      ...this.#membership.neighbours().filter((peer) => this.standing(peer) !== 'member'),
      ...clients.filter((peer) => this.standing(peer) === 'removed'),
    ];
    for (const peer of new Set([...nonMembers, ...unableToRekey])) step.disconnect(peer);
  }

  /** Returns the neighbours that run the first version. */
  #outdatedNeighbours(): readonly PeerId[] {
    return this.#membership.neighbours().filter((peer) => !this.#membership.allSupportNotes([peer]));
  }

  #createEntry({ peer, name }: NamedPeer, isMember: boolean, step: Step): Member {
    const body = { peer, name, isMember, edit: this.#nextEdit(), at: step.wallMs };
    return signMember(isMember ? { ...body, overrides: removalHashesOf(this.#list, peer) } : body, this.#config.sign);
  }

  #nextEdit(): Edit {
    const { key, entries } = this.#list;
    const counts = entries.map(({ body }) => body.edit.count);
    return { count: Math.max(key.change?.edit.count ?? 0, ...counts) + 1, by: this.#config.self };
  }

  #unlistedPeers(now: WallMs): readonly NamedPeer[] {
    if (this.isClosed) return [];
    return this.#membership.recentlySeen(now).filter(({ peer }) => !this.#list.members.has(peer));
  }
}

const signedEntriesOf = ({ entries }: MemberList): SignedMember[] => entries.map((member) => member.signed);

import {
  type Member,
  type MeshKey,
  type SignedMember,
  type Standing,
  signKey,
  signMember,
} from '../../../protocol/mesh/member.ts';
import type { Edit } from '../../../protocol/values/edits.ts';
import type { CommandId, PeerId, WallMs } from '../../../protocol/values/ids.ts';
import type { CoreConfig, MembersMessage, MemberView } from '../step/io.ts';
import type { Step } from '../step/step.ts';
import { digestOf, listOf, type MemberList, merged, removalsOf } from './member-list.ts';
import type { Membership } from './membership.ts';

interface Named {
  readonly peer: PeerId;
  readonly name: string;
}

const firstKey: MeshKey = { key: new Uint8Array(32), change: null };

/**
 * Who belongs to the mesh, and its key.
 *
 * With its first key, a mesh is open: whoever has the key belongs to it. The first removal closes it: it lists everybody
 * whom this PC has met, and changes the key. From then on, a key alone opens nothing.
 *
 * The list and the key travel together, only over the links between members, and never by gossip. A PC that was off gets
 * them at the door: see `src/peer/network/door/`.
 */
export class Members {
  readonly #config: CoreConfig;
  readonly #membership: Membership;
  #list: MemberList;
  /** Computed when needed. Null after a change. */
  #digest: string | null = null;

  constructor(config: CoreConfig, membership: Membership) {
    this.#config = config;
    this.#membership = membership;
    const { key, members } = config.mesh ?? { key: firstKey, members: [] };
    this.#list = listOf(key, members);
  }

  get digest(): string {
    this.#digest ??= digestOf(this.#list);
    return this.#digest;
  }

  get isClosed(): boolean {
    return this.#list.key.change !== null;
  }

  standing(peer: PeerId): Standing {
    const entry = this.#list.members.get(peer)?.body;
    if (entry !== undefined) return entry.isMember ? 'member' : 'removed';
    return this.isClosed && peer !== this.#config.self ? 'unknown' : 'member';
  }

  /** Everybody on the list, and in an open mesh also everybody else who was met in the last year. Unsorted. */
  views(now: WallMs): readonly MemberView[] {
    const listed = [...this.#list.members.values()].map(({ body: { peer, name, isMember, edit, at } }) => ({
      // A PC may have another name by now.
      peer,
      name: this.#membership.givenName(peer) ?? name,
      isMember,
      at,
      by: this.#membership.nameOf(edit.by),
    }));
    return [...listed, ...this.#unlisted(now).map((one) => ({ ...one, isMember: true, by: null, at: null }))];
  }

  /** What this peer may know: only a member gets the key. A removed one learns who has removed it. */
  forPeer(peer: PeerId): Pick<MembersMessage, 'members' | 'key'> {
    const { key, members } = this.#list;
    if (this.standing(peer) === 'member') return { members: signed(this.#list), key };
    const entry = members.get(peer);
    return { members: entry === undefined ? [] : [entry.signed], key: null };
  }

  admit(id: CommandId, { peer, name }: Named, step: Step): void {
    // It may ask again, if it did not get the answer.
    if (this.#list.members.get(peer)?.body.isMember !== true) {
      const { key, entries } = this.#list;
      this.#change(listOf(key, [...entries, this.#entry({ peer, name }, true, step)]), step);
      step.emit({ type: 'member-added', peer, name });
    }
    step.reply(id, { type: 'admitted' });
  }

  /** Shuts a peer out, or nobody if it is null, and replaces the key. */
  remove(id: CommandId, peer: PeerId | null, key: Uint8Array, step: Step): void {
    if (peer === this.#config.self) return step.reply(id, { type: 'is-self' });
    const gone = this.views(step.wallMs).find((one) => one.peer === peer);
    if (peer !== null && gone === undefined) return step.reply(id, { type: 'unknown-member' });
    const outdated = this.#outdated().filter((one) => one !== peer);
    const met = this.#unlisted(step.wallMs).filter((one) => one.peer !== peer);
    const entries = [...this.#list.entries, ...met.map((one) => this.#entry(one, true, step))];
    if (gone !== undefined) entries.push(this.#entry(gone, false, step));
    this.#change(listOf(signKey(key, this.#nextEdit(), this.#config.sign), entries), step);
    step.reply(id, { type: 'member-removed', outdated });
  }

  /** `digest` is the other peer's. Absent: the first version, which has no list. */
  onRoot(from: PeerId, digest: string | undefined, step: Step): void {
    if (digest === undefined || digest === this.digest || !this.#membership.areBothPeers(from)) return;
    step.send(from, { type: 'members', ...this.forPeer(from), reply: true });
  }

  onMembers(
    from: PeerId,
    members: readonly Member[],
    { key, reply }: Omit<MembersMessage, 'members'>,
    step: Step,
  ): void {
    if (this.standing(from) !== 'member') return;
    if (key === null) return this.#onShutOut(members, step);
    const theirs = listOf(key, members);
    this.#change(merged(this.#list, theirs), step);
    const isMore = digestOf(theirs) !== this.digest;
    if (reply && isMore && this.standing(from) === 'member')
      step.send(from, { type: 'members', ...this.forPeer(from), reply: false });
  }

  /** Another peer says that this one was removed. It may not know of a later invitation, or may have followed a thief. */
  #onShutOut(members: readonly Member[], step: Step): void {
    const own = members.filter(({ body }) => body.peer === this.#config.self && !body.isMember);
    if (own.length > 0) this.#change(merged(this.#list, listOf(firstKey, own)), step);
  }

  #change(list: MemberList, step: Step): void {
    const before = this.#list;
    if (list === before) return;
    this.#list = list;
    this.#digest = null;
    // Each member passes news on, because the one that made them may not be linked to all.
    for (const peer of this.#membership.neighbours())
      step.send(peer, { type: 'members', ...this.forPeer(peer), reply: false });
    step.keepMesh({ key: list.key, members: signed(list) });
    for (const { body } of list.members.values()) {
      if (body.isMember || before.members.get(body.peer)?.body.isMember === false) continue;
      const { peer, name, edit } = body;
      step.emit({ type: 'member-removed', peer, name, by: this.#membership.nameOf(edit.by) });
    }
    this.#dismissOthers(list.key !== before.key, step);
  }

  /**
   * A PC with the first version cannot follow to a new key. It could pass on to a removed one what it hears. A client
   * has nothing but the old key, and its command can be repeated.
   */
  #dismissOthers(isNewKey: boolean, step: Step): void {
    const clients = this.#membership.clients();
    const lost = isNewKey ? [...this.#outdated(), ...clients] : [];
    const out = [
      ...this.#membership.neighbours().filter((peer) => this.standing(peer) !== 'member'),
      ...clients.filter((peer) => this.standing(peer) === 'removed'),
    ];
    for (const peer of new Set([...out, ...lost])) step.dismiss(peer);
  }

  /** The neighbours with the first version. */
  #outdated(): readonly PeerId[] {
    return this.#membership.neighbours().filter((peer) => !this.#membership.takeNotes([peer]));
  }

  #entry({ peer, name }: Named, isMember: boolean, step: Step): Member {
    const body = { peer, name, isMember, edit: this.#nextEdit(), at: step.wallMs };
    return signMember(isMember ? { ...body, overrides: removalsOf(this.#list, peer) } : body, this.#config.sign);
  }

  #nextEdit(): Edit {
    const { key, entries } = this.#list;
    const counts = entries.map(({ body }) => body.edit.count);
    return { count: Math.max(key.change?.edit.count ?? 0, ...counts) + 1, by: this.#config.self };
  }

  #unlisted(now: WallMs): readonly Named[] {
    if (this.isClosed) return [];
    return this.#membership.met(now).filter(({ peer }) => !this.#list.members.has(peer));
  }
}

const signed = ({ entries }: MemberList): SignedMember[] => entries.map((one) => one.signed);

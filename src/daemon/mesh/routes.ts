import { randomBytes } from 'node:crypto';
import { z } from 'zod';
import { type Extras, failure } from '../../peer/control/app.ts';
import type { MemberView } from '../../peer/core/step/io.ts';
import { invitationCode } from '../../peer/network/door/invitation.ts';
import type { PeerService } from '../../peer/service.ts';
import { byText } from '../../protocol/values/ids.ts';
import type { Rollout } from '../program/rollout.ts';
import type { MeshKeeper } from './mesh-keeper.ts';

export const membersPath = '/api/members';
export const invitationsPath = '/api/invitations';
export const removePath = '/api/members/remove';

const invitationMs = 15 * 60_000;

export const invitationSchema = z.object({ mesh: z.string(), code: z.string(), until: z.iso.datetime() });

export const membersSchema = z.object({
  mesh: z.string(),
  /** Whether the key alone is enough to join. */
  isOpen: z.boolean(),
  members: z.array(
    z.object({
      peer: z.string(),
      name: z.string(),
      /** `removed`: it stays out until it is invited again. */
      state: z.enum(['here', 'on', 'off', 'removed']),
      /** Who has invited or removed it, and when. Null if it joined with the key. */
      by: z.string().nullable(),
      at: z.iso.datetime().nullable(),
    }),
  ),
});
export type MembersJson = z.infer<typeof membersSchema>;

/** `name` is null to remove nobody: then only the key changes, and with it all join codes. */
const removalSchema = z.strictObject({ name: z.string().nullable() });

export const removedSchema = z.object({
  removed: z.string().nullable(),
  /** PCs with the first version, which are out until they are updated. */
  outdated: z.array(z.string()),
  /** The others that belong to the mesh now, and who has invited them, if anybody did. */
  members: z.array(z.object({ name: z.string(), by: z.string().nullable() })),
  /** Why this PC could not save the change. Null if it could. */
  unsaved: z.string().nullable(),
  /** The repositories whose watch the removed PC has added or last changed. They are still watched. */
  watches: z.array(z.string()).default([]),
  /** The version that runs on this PC, if the removed PC has ordered it. */
  program: z.string().nullable().default(null),
});

/** Returns a join code that works once and for 15 minutes. */
export function invite(service: PeerService): string {
  const secret = randomBytes(16);
  service.invite(secret, invitationMs);
  const all = service.addresses();
  const outside = all.filter((address) => !/^\/ip(4\/127\.|6\/::1\/)/.test(address));
  return invitationCode({ secret, inviter: service.self, addresses: outside.length > 0 ? outside : all });
}

/** Only for this PC's own commands: a token of the HTTP API must not be enough to let others in. */
export const memberRoutes =
  (service: PeerService, keeper: MeshKeeper, rollout: Pick<Rollout, 'orderedBy'> | null): Extras['extend'] =>
  (app) => {
    app.post(invitationsPath, (c) => {
      const code = invite(service);
      const until = new Date(Date.now() + invitationMs).toISOString();
      return c.json({ mesh: service.mesh, code, until } satisfies z.infer<typeof invitationSchema>);
    });
    app.get(membersPath, (c) => c.json(membersJson(service)));
    app.post(removePath, async (c) => {
      const asked = removalSchema.safeParse(await c.req.json().catch(() => undefined));
      if (!asked.success) return failure(c, 'bad-request', 'malformed removal');
      const { name } = asked.data;
      const found = name === null ? [] : membersCalled(name, service);
      if (name !== null && found.length === 0) {
        const all = service.view().members();
        if (all.some((one) => one.name === name)) return failure(c, 'not-found', `${name} was removed before`);
        const fix = '`peer members` lists them, and `peer remove --codes` shuts out all others';
        return failure(c, 'not-found', `no PC of the mesh is called ${name}: ${fix}`);
      }
      if (found.length > 1) return failure(c, 'ambiguous', severalText(name ?? '', found, service));
      const [one = null] = found;
      const key = randomBytes(32);
      const reply = await service.command({ type: 'remove-member', peer: one?.peer ?? null, key });
      if (reply.type === 'is-self')
        return failure(c, 'bad-request', 'this PC cannot remove itself: run `peer remove` on another one');
      const unsaved = await keeper.whyNotSaved();
      const names = new Map(service.view().names());
      const outdated = reply.type === 'member-removed' ? reply.outdated.map((peer) => names.get(peer) ?? peer) : [];
      const members = service
        .view()
        .members()
        .filter(({ isMember, peer }) => isMember && peer !== service.self)
        .map(({ name: other, by }) => ({ name: other, by: by === service.name ? null : by }));
      const removed = one?.name ?? null;
      const watches = one === null ? [] : service.view().watchesBy(one.peer);
      const program = one && (rollout?.orderedBy(one.peer) ?? null);
      return c.json({ removed, outdated, members, unsaved, watches, program } satisfies z.infer<typeof removedSchema>);
    });
  };

/** By name, or by the end of the id if several PCs have had the same name. */
const membersCalled = (name: string, service: PeerService): readonly MemberView[] =>
  service
    .view()
    .members()
    .filter((one) => one.isMember && (one.name === name || (name.length >= 6 && one.peer.endsWith(name))));

function severalText(name: string, found: readonly MemberView[], service: PeerService): string {
  const same = membersJson(service).members.filter(({ peer }) => found.some((one) => one.peer === peer));
  const ids = same.map(({ peer, state }) => `${peer.slice(-8)} (${state === 'here' ? 'this PC' : state})`);
  return `several PCs are called ${name}: name one by its id, ${ids.join(' or ')}`;
}

function membersJson(service: PeerService): MembersJson {
  const view = service.view();
  const here = new Set(view.peers().map(({ advert }) => advert.peer));
  const members = view.members().map(({ peer, name, isMember, by, at }) => ({
    peer,
    name,
    by,
    state: stateOf(isMember, peer === service.self, here.has(peer)),
    at: at === null ? null : new Date(at).toISOString(),
  }));
  const sorted = members.toSorted((a, b) => byText(a.name, b.name) || byText(a.peer, b.peer));
  return { mesh: service.mesh, isOpen: view.isOpen(), members: sorted };
}

function stateOf(isMember: boolean, isSelf: boolean, isOn: boolean): MembersJson['members'][number]['state'] {
  if (!isMember) return 'removed';
  return isSelf ? 'here' : isOn ? 'on' : 'off';
}

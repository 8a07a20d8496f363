import { randomBytes } from 'node:crypto';
import { z } from 'zod';
import { type ControlAppDeps, errorResponse } from '../../peer/control/app.ts';
import type { MemberView } from '../../peer/core/step/io.ts';
import { encodeInvitation } from '../../peer/network/handshake/invitation.ts';
import type { PeerService } from '../../peer/service.ts';
import { compareStrings } from '../../protocol/values/ids.ts';
import type { Rollout } from '../updater/rollout.ts';
import type { MeshFileWriter } from './mesh-file-writer.ts';

export const membersPath = '/api/members';
export const invitationsPath = '/api/invitations';
export const removeMemberPath = '/api/members/remove';

const invitationTtlMs = 15 * 60_000;

export const invitationSchema = z.object({ mesh: z.string(), code: z.string(), until: z.iso.datetime() });

export const membersSchema = z.object({
  mesh: z.string(),
  /** True if the mesh key alone is enough to join, without an invitation. */
  isOpen: z.boolean(),
  members: z.array(
    z.object({
      peer: z.string(),
      name: z.string(),
      /** `here` is this PC, `on` is online and `off` is offline. A `removed` PC needs a new invitation to rejoin. */
      state: z.enum(['here', 'on', 'off', 'removed']),
      /** Name of the PC that invited or removed this member. Null if the member joined with the mesh key. */
      by: z.string().nullable(),
      /** When the member was invited or removed. */
      at: z.iso.datetime().nullable(),
    }),
  ),
});
export type MembersJson = z.infer<typeof membersSchema>;

/**
 * Names the member to remove. If `name` is null, the request only rotates the mesh key, which invalidates all join
 * codes.
 */
const removalRequestSchema = z.strictObject({ name: z.string().nullable() });

export const removalResultSchema = z.object({
  /** Name of the removed PC. Null if only the mesh key was rotated. */
  removed: z.string().nullable(),
  /** Names of PCs whose release is too old to receive the new mesh key. They are locked out until they are updated. */
  outdated: z.array(z.string()),
  /**
   * The remaining members, except this PC. `by` names the member's inviter. It is null if this PC invited the member,
   * or nobody did.
   */
  members: z.array(z.object({ name: z.string(), by: z.string().nullable() })),
  /** The error message from saving the change on this PC, or null if the change was saved. */
  unsaved: z.string().nullable(),
  /** Watched repositories that the removed PC added or last configured. The mesh keeps watching them. */
  watches: z.array(z.string()).default([]),
  /** A version string: the issue-mesh version that this PC runs. Null unless the removed PC rolled that version out. */
  program: z.string().nullable().default(null),
});

/** Creates a single-use join code that is valid for 15 minutes. */
export function createInvitation(service: PeerService): string {
  const secret = randomBytes(16);
  service.invite(secret, invitationTtlMs);
  const allAddresses = service.addresses();
  const externalAddresses = allAddresses.filter((address) => !/^\/ip(4\/127\.|6\/::1\/)/.test(address));
  return encodeInvitation({
    secret,
    inviter: service.self,
    addresses: externalAddresses.length > 0 ? externalAddresses : allAddresses,
  });
}

/**
 * Adds the membership routes. They are served only on the control socket: an HTTP API token must not be enough to admit
 * new members.
 */
export const memberRoutes =
  (
    service: PeerService,
    meshFile: MeshFileWriter,
    rollout: Pick<Rollout, 'versionIssuedBy'> | null,
  ): ControlAppDeps['addExtraRoutes'] =>
  (app) => {
    app.post(invitationsPath, (c) => {
      const code = createInvitation(service);
      const expiresAt = new Date(Date.now() + invitationTtlMs).toISOString();
      return c.json({ mesh: service.mesh, code, until: expiresAt } satisfies z.infer<typeof invitationSchema>);
    });
    app.get(membersPath, (c) => c.json(membersJson(service)));
    app.post(removeMemberPath, async (c) => {
      const request = removalRequestSchema.safeParse(await c.req.json().catch(() => undefined));
      if (!request.success) return errorResponse(c, 'bad-request', 'malformed removal');
      const { name } = request.data;
      const matches = name === null ? [] : findMembers(name, service);
      if (name !== null && matches.length === 0) {
        const allMembers = service.view().members();
        if (allMembers.some((member) => member.name === name))
          return errorResponse(c, 'not-found', `${name} was removed before`);
        const hint = '`peer members` lists them, and `peer remove --codes` shuts out PCs that are not listed';
        return errorResponse(c, 'not-found', `no PC of the mesh is called ${name}: ${hint}`);
      }
      if (matches.length > 1) return errorResponse(c, 'ambiguous', formatAmbiguousName(name ?? '', matches, service));
      const [member = null] = matches;
      const key = randomBytes(32);
      const reply = await service.sendCommand({ type: 'remove-member', peer: member?.peer ?? null, key });
      if (reply.type === 'is-self')
        return errorResponse(c, 'bad-request', 'this PC cannot remove itself: run `peer remove` on another one');
      const saveError = await meshFile.waitForSave();
      const names = new Map(service.view().names());
      const outdated = reply.type === 'member-removed' ? reply.outdated.map((peer) => names.get(peer) ?? peer) : [];
      const members = service
        .view()
        .members()
        .filter(({ isMember, peer }) => isMember && peer !== service.self)
        .map(({ name: memberName, by }) => ({ name: memberName, by: by === service.name ? null : by }));
      const removed = member?.name ?? null;
      const watches = member === null ? [] : service.view().watchesBy(member.peer);
      const rolledOutVersion = member && (rollout?.versionIssuedBy(member.peer) ?? null);
      return c.json({
        removed,
        outdated,
        members,
        unsaved: saveError,
        watches,
        program: rolledOutVersion,
      } satisfies z.infer<typeof removalResultSchema>);
    });
  };

/** Finds members by name or by peer id suffix. The suffix distinguishes PCs with the same name. */
const findMembers = (name: string, service: PeerService): readonly MemberView[] =>
  service
    .view()
    .members()
    .filter((member) => member.isMember && (member.name === name || (name.length >= 6 && member.peer.endsWith(name))));

function formatAmbiguousName(name: string, matches: readonly MemberView[], service: PeerService): string {
  const matchingMembers = membersJson(service).members.filter(({ peer }) =>
    matches.some((member) => member.peer === peer),
  );
  const ids = matchingMembers.map(({ peer, state }) => `${peer.slice(-8)} (${state === 'here' ? 'this PC' : state})`);
  return `several PCs are called ${name}: name one by its id, ${ids.join(' or ')}`;
}

function membersJson(service: PeerService): MembersJson {
  const view = service.view();
  const onlinePeers = new Set(view.peers().map(({ advert }) => advert.peer));
  const members = view.members().map(({ peer, name, isMember, by, at }) => ({
    peer,
    name,
    by,
    state: stateOf(isMember, peer === service.self, onlinePeers.has(peer)),
    at: at === null ? null : new Date(at).toISOString(),
  }));
  const sorted = members.toSorted((a, b) => compareStrings(a.name, b.name) || compareStrings(a.peer, b.peer));
  return { mesh: service.mesh, isOpen: view.isOpen(), members: sorted };
}

function stateOf(isMember: boolean, isSelf: boolean, isOnline: boolean): MembersJson['members'][number]['state'] {
  if (!isMember) return 'removed';
  return isSelf ? 'here' : isOnline ? 'on' : 'off';
}

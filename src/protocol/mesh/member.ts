import { z } from 'zod';
import { bytesSchema, type Sign, type Verify } from '../record.ts';
import { extensible, isBounded } from '../values/bounds.ts';
import { decodeCbor, encodeCbor } from '../values/cbor.ts';
import { type Edit, editSchema } from '../values/edits.ts';
import { type PeerId, peerIdSchema, type WallMs, wallMsSchema } from '../values/ids.ts';
import { Limits, maxAcceptedNumber } from '../values/limits.ts';
import { nameSchema } from '../values/schemas.ts';

const signatureSchema = bytesSchema.refine((bytes) => bytes.length === 64, 'not an Ed25519 signature');

export const namedPeerSchema = z.object({ peer: peerIdSchema, name: nameSchema });
export type NamedPeer = Readonly<z.infer<typeof namedPeerSchema>>;

/** An entry of the member list: the admission of one peer to the mesh, or its removal. */
const memberSchema = extensible({
  peer: peerIdSchema,
  name: nameSchema,
  isMember: z.boolean(),
  /** The entry's logical timestamp and its author (`edit.by`). */
  edit: editSchema,
  /** When the author made this edit. */
  at: wallMsSchema,
  /**
   * Only in an admission: short hashes of the earlier removals of this peer that the admission cancels. Older
   * issue-mesh versions omit the field.
   */
  overrides: z.array(z.string().max(12)).max(Limits.overriddenRemovals).readonly().optional(),
  /**
   * Only in an admission to an open mesh: a PC that the author has met, and the guest perhaps never will. It grants
   * nothing, but the PC that closes the mesh treats it as one that it has met itself. An entry names only one PC.
   */
  met: namedPeerSchema.optional(),
});
export type MemberBody = Readonly<z.infer<typeof memberSchema>>;

/** A member entry as sent and stored: its canonical bytes, signed by the entry's author. */
export const signedMemberSchema = z.object({
  bytes: bytesSchema.refine((bytes) => bytes.length <= Limits.memberEntry, 'entry too large'),
  signature: signatureSchema,
});
export type SignedMember = Readonly<z.infer<typeof signedMemberSchema>>;

/** A decoded entry of the member list: an admission or a removal. */
export interface MemberListEntry {
  readonly body: MemberBody;
  readonly signed: SignedMember;
}

export function signMember(body: MemberBody, sign: Sign): MemberListEntry {
  const bytes = encodeCbor(memberSchema.parse(body));
  return { body, signed: { bytes, signature: sign(bytes) } };
}

/** Decodes and verifies a member entry. Returns null if it is corrupt or forged. */
export function verifyMember(signed: SignedMember, verify: Verify, now: WallMs): MemberListEntry | null {
  const value = decodeCbor(signed.bytes);
  const body = isBounded(value, maxAcceptedNumber(now)) ? memberSchema.safeParse(value).data : undefined;
  return body !== undefined && verify(body.edit.by, signed.bytes, signed.signature) ? { body, signed } : null;
}

/**
 * A peer's membership status. `unknown` means that the peer is not on the member list. Such a peer can still connect as
 * a member's client by presenting a voucher.
 */
export type MembershipStatus = 'member' | 'removed' | 'unknown';

/**
 * The signed record of a mesh key rotation. Peers ignore a rotation with an invalid signature, so a faulty member
 * cannot replace the key by accident.
 */
const keyRotationSchema = z.object({ edit: editSchema, signature: signatureSchema });

/**
 * The mesh's shared secret key. With the first key, every peer that has the key is a member unless it was removed.
 * After a rotation, only peers on the member list are members.
 */
export const meshKeySchema = z.object({
  key: bytesSchema.refine((key) => key.length === 32, 'not 32 bytes'),
  /** The last key rotation. Null for the mesh's first key. */
  change: keyRotationSchema.nullable(),
});
export type MeshKey = Readonly<z.infer<typeof meshKeySchema>>;

const keyRotationPayload = (key: Uint8Array, edit: Edit): Uint8Array => encodeCbor(['issue-mesh key', key, edit]);

export const signKey = (key: Uint8Array, edit: Edit, sign: Sign): MeshKey => ({
  key,
  change: { edit, signature: sign(keyRotationPayload(key, edit)) },
});

export const isValidMeshKey = ({ key, change }: MeshKey, verify: Verify): boolean =>
  change === null || verify(change.edit.by, keyRotationPayload(key, change.edit), change.signature);

/**
 * A member's signature over a client's peer id, which proves that the client belongs to that member. A client is a CLI
 * command that connects under its own identity because no peer runs on its PC.
 */
export const voucherSchema = z.object({
  by: peerIdSchema,
  signature: signatureSchema,
});
export type Voucher = Readonly<z.infer<typeof voucherSchema>>;

const voucherPayload = (client: PeerId): Uint8Array => encodeCbor(['issue-mesh client', client]);

export const createVoucher = (client: PeerId, member: PeerId, sign: Sign): Voucher => ({
  by: member,
  signature: sign(voucherPayload(client)),
});

export const isValidVoucher = (client: PeerId, { by, signature }: Voucher, verify: Verify): boolean =>
  verify(by, voucherPayload(client), signature);

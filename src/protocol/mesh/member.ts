import { z } from 'zod';
import { bytesSchema, type Sign, type Verify } from '../record.ts';
import { extensible, isBounded } from '../values/bounds.ts';
import { decodeCbor, encodeCbor } from '../values/cbor.ts';
import { type Edit, editSchema } from '../values/edits.ts';
import { type PeerId, peerIdSchema, type WallMs, wallMsSchema } from '../values/ids.ts';
import { Limits, maxAcceptedNumber } from '../values/limits.ts';
import { nameSchema } from '../values/schemas.ts';

const signatureSchema = bytesSchema.refine((bytes) => bytes.length === 64, 'not an Ed25519 signature');

/** An admission of one peer to the mesh, or its removal. */
const memberSchema = extensible({
  peer: peerIdSchema,
  name: nameSchema,
  isMember: z.boolean(),
  edit: editSchema,
  /** When `edit.by` made this edit. */
  at: wallMsSchema,
  /**
   * For an admission: short hashes of the peer's removals that the author knew of and overrides. Older versions omit
   * it.
   */
  overrides: z.array(z.string().max(12)).max(Limits.overrides).readonly().optional(),
});
export type MemberBody = Readonly<z.infer<typeof memberSchema>>;

/** A member entry as sent and stored: canonical bytes, and the signature of `edit.by`. */
export const signedMemberSchema = z.object({
  bytes: bytesSchema.refine((bytes) => bytes.length <= Limits.member, 'entry too large'),
  signature: signatureSchema,
});
export type SignedMember = Readonly<z.infer<typeof signedMemberSchema>>;

/** A decoded entry of the member list. */
export interface Member {
  readonly body: MemberBody;
  readonly signed: SignedMember;
}

export function signMember(body: MemberBody, sign: Sign): Member {
  const bytes = encodeCbor(memberSchema.parse(body));
  return { body, signed: { bytes, signature: sign(bytes) } };
}

/** Decodes and verifies a member entry. Returns null if it is corrupt or forged. */
export function verifyMember(signed: SignedMember, verify: Verify, now: WallMs): Member | null {
  const value = decodeCbor(signed.bytes);
  const body = isBounded(value, maxAcceptedNumber(now)) ? memberSchema.safeParse(value).data : undefined;
  return body !== undefined && verify(body.edit.by, signed.bytes, signed.signature) ? { body, signed } : null;
}

/**
 * A peer's membership status. An `unknown` peer is not on the member list; it may be a member's client, but must prove
 * that with a voucher.
 */
export type MembershipStatus = 'member' | 'removed' | 'unknown';

/** The edit that rotated the key, signed by its author so that a faulty member cannot rotate the key by accident. */
const keyChangeSchema = z.object({ edit: editSchema, signature: signatureSchema });

/**
 * A mesh key. `change` is null for the initial key. Under the initial key, every key holder is a member unless the
 * member list says otherwise. After a rotation, only listed peers are members.
 */
export const meshKeySchema = z.object({
  key: bytesSchema.refine((key) => key.length === 32, 'not 32 bytes'),
  change: keyChangeSchema.nullable(),
});
export type MeshKey = Readonly<z.infer<typeof meshKeySchema>>;

const keyChangePayload = (key: Uint8Array, edit: Edit): Uint8Array => encodeCbor(['issue-mesh key', key, edit]);

export const signKey = (key: Uint8Array, edit: Edit, sign: Sign): MeshKey => ({
  key,
  change: { edit, signature: sign(keyChangePayload(key, edit)) },
});

export const isValidMeshKey = ({ key, change }: MeshKey, verify: Verify): boolean =>
  change === null || verify(change.edit.by, keyChangePayload(key, change.edit), change.signature);

/**
 * Proves that a client belongs to a member. A CLI command on a PC without a running peer has its own identity, which
 * the PC's identity signs.
 */
export const voucherSchema = z.object({
  by: peerIdSchema,
  signature: signatureSchema,
});
export type Voucher = Readonly<z.infer<typeof voucherSchema>>;

const voucherPayload = (client: PeerId): Uint8Array => encodeCbor(['issue-mesh client', client]);

export const createVoucher = (client: PeerId, by: PeerId, sign: Sign): Voucher => ({
  by,
  signature: sign(voucherPayload(client)),
});

export const isValidVoucher = (client: PeerId, { by, signature }: Voucher, verify: Verify): boolean =>
  verify(by, voucherPayload(client), signature);

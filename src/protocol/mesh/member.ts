import { z } from 'zod';
import { bytesSchema, type Sign, type Verify } from '../record.ts';
import { extensible, isBounded } from '../values/bounds.ts';
import { fromBytes, toBytes } from '../values/cbor.ts';
import { type Edit, editSchema } from '../values/edits.ts';
import { type PeerId, peerIdSchema, type WallMs, wallMsSchema } from '../values/ids.ts';
import { greatestNumber, Limits } from '../values/limits.ts';
import { nameSchema } from '../values/schemas.ts';

const signatureSchema = bytesSchema.refine((bytes) => bytes.length === 64, 'not an Ed25519 signature');

/** An admission of one peer to the mesh, or its removal. */
const memberSchema = extensible({
  peer: peerIdSchema,
  name: nameSchema,
  isMember: z.boolean(),
  edit: editSchema,
  /** When `edit.by` said so. */
  at: wallMsSchema,
  /** Of an admission: short hashes of the removals of this peer that its author knew. Older versions leave it out. */
  overrides: z.array(z.string().max(12)).max(Limits.overrides).readonly().optional(),
});
export type MemberBody = Readonly<z.infer<typeof memberSchema>>;

/** As it is sent and stored: canonical bytes, and the signature of `edit.by`. */
export const signedMemberSchema = z.object({
  bytes: bytesSchema.refine((bytes) => bytes.length <= Limits.member, 'entry too large'),
  signature: signatureSchema,
});
export type SignedMember = Readonly<z.infer<typeof signedMemberSchema>>;

/** An entry of the list of members, decoded. */
export interface Member {
  readonly body: MemberBody;
  readonly signed: SignedMember;
}

export function signMember(body: MemberBody, sign: Sign): Member {
  const bytes = toBytes(memberSchema.parse(body));
  return { body, signed: { bytes, signature: sign(bytes) } };
}

/** Null if the entry is damaged or forged. */
export function openMember(signed: SignedMember, verify: Verify, now: WallMs): Member | null {
  const value = fromBytes(signed.bytes);
  const body = isBounded(value, greatestNumber(now)) ? memberSchema.safeParse(value).data : undefined;
  return body !== undefined && verify(body.edit.by, signed.bytes, signed.signature) ? { body, signed } : null;
}

/**
 * What a peer may do. An `unknown` one is not on the list. It may be a client of a member, and has to show that first.
 */
export type Standing = 'member' | 'removed' | 'unknown';

/** When a key replaced the one before, and the signature of who did it: a member with a fault must not do it by chance. */
const keyChangeSchema = z.object({ edit: editSchema, signature: signatureSchema });

/**
 * A key of the mesh. `change` is null for the first one. With the first key, everybody who has it is a member, unless the
 * list says otherwise. With a later one, only those on the list are.
 */
export const meshKeySchema = z.object({
  key: bytesSchema.refine((key) => key.length === 32, 'not 32 bytes'),
  change: keyChangeSchema.nullable(),
});
export type MeshKey = Readonly<z.infer<typeof meshKeySchema>>;

const changeBytes = (key: Uint8Array, edit: Edit): Uint8Array => toBytes(['issue-mesh key', key, edit]);

export const signKey = (key: Uint8Array, edit: Edit, sign: Sign): MeshKey => ({
  key,
  change: { edit, signature: sign(changeBytes(key, edit)) },
});

export const isGenuine = ({ key, change }: MeshKey, verify: Verify): boolean =>
  change === null || verify(change.edit.by, changeBytes(key, change.edit), change.signature);

/**
 * Shows that a client belongs to a member: a command on a PC without a running peer has an identity of its own, which
 * the PC's identity signs.
 */
export const voucherSchema = z.object({
  by: peerIdSchema,
  signature: signatureSchema,
});
export type Voucher = Readonly<z.infer<typeof voucherSchema>>;

const vouchedBytes = (client: PeerId): Uint8Array => toBytes(['issue-mesh client', client]);

export const vouchFor = (client: PeerId, by: PeerId, sign: Sign): Voucher => ({
  by,
  signature: sign(vouchedBytes(client)),
});

export const isVouchedFor = (client: PeerId, { by, signature }: Voucher, verify: Verify): boolean =>
  verify(by, vouchedBytes(client), signature);

import { createHash } from 'node:crypto';
import { z } from 'zod';
import type { MeshKey, SignedMember } from '../../protocol/mesh/member.ts';
import { bytesSchema } from '../../protocol/record.ts';
import { fromBytes, toBytes } from '../../protocol/values/cbor.ts';
import { nameSchema } from '../../protocol/values/schemas.ts';
import { HomeError } from './errors.ts';

/** What a PC of a mesh knows of it. The keys are secret, the name is for people. */
export interface MeshCredentials {
  readonly name: string;
  /** 32 bytes. */
  readonly key: Uint8Array;
  /** Multiaddrs of peers at the time of the invitation, for networks without multicast. */
  readonly addresses: readonly string[];
  /** How the key replaced the one before. Null or absent for the first one. */
  readonly change?: MeshKey['change'];
  readonly members?: readonly SignedMember[];
  /** Newest first. */
  readonly formerKeys?: readonly Uint8Array[];
  /** It stays what identifies the mesh. Absent: the key never changed. */
  readonly firstKey?: Uint8Array;
}

const meshKeySchema = bytesSchema.refine((key) => key.length === 32, 'not 32 bytes');
/** A few addresses are enough, and they keep the code short. */
export const maxAddresses = 16;
export const addressesSchema = z.array(z.string().min(1).max(300)).max(maxAddresses);

/** The first kind contains the key, the second one is an invitation: see `network/door/invitation.ts`. */
export type CodeKind = 'im1' | 'im2';
const checksumBytes = 4;
const keyPayloadSchema = z.tuple([meshKeySchema, nameSchema, addressesSchema]);

/**
 * `im1-` and base64url of: CBOR [key, name, addresses], checksum. It contains the key, so anyone who has it can join
 * until the key changes.
 */
export const inviteCode = (mesh: MeshCredentials, addresses: readonly string[] = mesh.addresses): string =>
  codeOf('im1', [mesh.key, mesh.name, addresses.slice(0, maxAddresses)]);

/** @throws HomeError `bad-join-code`. */
export function meshIn(payload: Uint8Array): MeshCredentials {
  const parsed = keyPayloadSchema.safeParse(fromBytes(payload));
  if (!parsed.success) throw mistyped();
  const [key, name, addresses] = parsed.data;
  return { name, key, addresses };
}

/**
 * Ignores white space, since a terminal or a mail may have broken the line.
 * @throws HomeError `bad-join-code`.
 */
export function readJoinCode(text: string): { readonly kind: CodeKind; readonly payload: Uint8Array } {
  const code = text.replace(/\s+/g, '');
  const kind = /^(im\d+)-/.exec(code)?.[1];
  if (kind === undefined)
    throw bad('a join code begins with im2- or im1-: run `peer invite` on a PC of the mesh and copy all of it');
  if (kind !== 'im1' && kind !== 'im2')
    throw bad(`it is from another version (${kind.slice(2)}) of this program: use the same version on both PCs`);
  if (!/^[\w-]*$/.test(code)) throw mistyped();
  const bytes = Buffer.from(code.slice(kind.length + 1), 'base64url');
  const payload = bytes.subarray(0, -checksumBytes);
  if (!bytes.subarray(-checksumBytes).equals(checksumOf(payload))) throw mistyped();
  return { kind, payload };
}

export function codeOf(kind: CodeKind, content: unknown): string {
  const payload = toBytes(content);
  return `${kind}-${Buffer.concat([payload, checksumOf(payload)]).toString('base64url')}`;
}

const checksumOf = (payload: Uint8Array): Buffer =>
  createHash('sha256').update('issue-mesh join code\n').update(payload).digest().subarray(0, checksumBytes);

export const mistyped = (): HomeError => bad('it was mistyped or cut short: copy everything that `peer invite` prints');
const bad = (reason: string): HomeError =>
  new HomeError('bad-join-code', 'the join code', `the join code is not valid: ${reason}`);

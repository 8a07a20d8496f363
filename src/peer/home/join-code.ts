import { createHash } from 'node:crypto';
import { z } from 'zod';
import type { MeshKey, SignedMember } from '../../protocol/mesh/member.ts';
import { bytesSchema } from '../../protocol/record.ts';
import { decodeCbor, encodeCbor } from '../../protocol/values/cbor.ts';
import { nameSchema } from '../../protocol/values/schemas.ts';
import { HomeError } from './errors.ts';

/** The data that a PC holds about its mesh. The keys are secret. The name is for display. */
export interface MeshCredentials {
  readonly name: string;
  /** The current mesh key, 32 bytes long. */
  readonly key: Uint8Array;
  /** Multiaddrs of peers at the time of the invitation, for networks without multicast. */
  readonly addresses: readonly string[];
  /** The signed record of the key change (rotation) that introduced `key`. Null or absent if the key never changed. */
  readonly change?: MeshKey['change'];
  readonly members?: readonly SignedMember[];
  /** The keys that the mesh used before `key`, newest first. */
  readonly formerKeys?: readonly Uint8Array[];
  /** The original key, which still identifies the mesh after a rotation. Absent if the key never changed. */
  readonly firstKey?: Uint8Array;
}

const meshKeySchema = bytesSchema.refine((key) => key.length === 32, 'not 32 bytes');
/** Maximum number of addresses in a join code. The limit keeps the code short. */
export const maxAddresses = 16;
export const addressesSchema = z.array(z.string().min(1).max(300)).max(maxAddresses);

/**
 * The prefix of a join code. An `im1` code contains the mesh key itself. An `im2` code contains a single-use
 * invitation.
 */
export type JoinCodeKind = 'im1' | 'im2';
const checksumBytes = 4;
const keyPayloadSchema = z.tuple([meshKeySchema, nameSchema, addressesSchema]);

/**
 * Builds an `im1` join code: `im1-` followed by base64url of CBOR [key, name, addresses] and a checksum. The code
 * contains the mesh key, so anyone who has it can join until the key changes.
 */
export const encodeKeyJoinCode = (mesh: MeshCredentials, addresses: readonly string[] = mesh.addresses): string =>
  encodeJoinCode('im1', [mesh.key, mesh.name, addresses.slice(0, maxAddresses)]);

/**
 * Parses the payload of an `im1` code.
 * @throws HomeError `bad-join-code`.
 */
export function parseKeyPayload(payload: Uint8Array): MeshCredentials {
  const parsed = keyPayloadSchema.safeParse(decodeCbor(payload));
  if (!parsed.success) throw mistypedCodeError();
  const [key, name, addresses] = parsed.data;
  return { name, key, addresses };
}

/**
 * Splits a join code into kind and payload, and verifies its checksum. Ignores whitespace, because a terminal or an
 * email may have wrapped the line.
 * @throws HomeError `bad-join-code`.
 */
export function decodeJoinCode(text: string): { readonly kind: JoinCodeKind; readonly payload: Uint8Array } {
  const code = text.replace(/\s+/g, '');
  const kind = /^(im\d+)-/.exec(code)?.[1];
  if (kind === undefined)
    throw invalidCodeError(
      'a join code begins with im2- or im1-: run `peer invite` on a PC of the mesh and copy all of it',
    );
  if (kind !== 'im1' && kind !== 'im2')
    throw invalidCodeError(
      `it is from another version (${kind.slice(2)}) of this program: use the same version on both PCs`,
    );
  if (!/^[\w-]*$/.test(code)) throw mistypedCodeError();
  const bytes = Buffer.from(code.slice(kind.length + 1), 'base64url');
  const payload = bytes.subarray(0, -checksumBytes);
  if (!bytes.subarray(-checksumBytes).equals(checksumOf(payload))) throw mistypedCodeError();
  return { kind, payload };
}

export function encodeJoinCode(kind: JoinCodeKind, content: unknown): string {
  const payload = encodeCbor(content);
  return `${kind}-${Buffer.concat([payload, checksumOf(payload)]).toString('base64url')}`;
}

const checksumOf = (payload: Uint8Array): Buffer =>
  createHash('sha256').update('issue-mesh join code\n').update(payload).digest().subarray(0, checksumBytes);

export const mistypedCodeError = (): HomeError =>
  invalidCodeError('it was mistyped or cut short: copy everything that `peer invite` prints');
const invalidCodeError = (reason: string): HomeError =>
  new HomeError('bad-join-code', 'the join code', `the join code is not valid: ${reason}`);

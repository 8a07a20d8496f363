import { publicKeyFromRaw } from '@libp2p/crypto/keys';
import { peerIdFromPublicKey, peerIdFromString } from '@libp2p/peer-id';
import { multiaddr } from '@multiformats/multiaddr';
import { z } from 'zod';
import { bytesSchema } from '../../../protocol/record.ts';
import { decodeCbor } from '../../../protocol/values/cbor.ts';
import type { PeerId } from '../../../protocol/values/ids.ts';
import { encodeJoinCode, maxAddresses, mistypedCodeError } from '../../home/join-code.ts';

/** A single-use invitation. The invited PC presents the secret to the inviter and receives the mesh key. */
export interface Invitation {
  readonly secret: Uint8Array;
  readonly inviter: PeerId;
  readonly addresses: readonly string[];
}

const payloadSchema = z.tuple([bytesSchema, bytesSchema, z.array(bytesSchema).max(maxAddresses)]);

/** Encodes an invitation as a join code: the secret, the inviter's public key, and its addresses in binary form. */
export function encodeInvitation({ secret, inviter, addresses }: Invitation): string {
  const addressBytes = addresses.map((address) => multiaddr(address.replace(/\/p2p\/[^/]+$/, '')).bytes);
  return encodeJoinCode('im2', [secret, peerIdFromString(inviter).publicKey?.raw, addressBytes.slice(0, maxAddresses)]);
}

/**
 * Parses the payload of an `im2` join code.
 * @throws HomeError `bad-join-code`.
 */
export function parseInvitation(payload: Uint8Array): Invitation {
  try {
    const [secret, publicKey, addresses] = payloadSchema.parse(decodeCbor(payload));
    const inviter = peerIdFromPublicKey(publicKeyFromRaw(publicKey)).toString() as PeerId;
    return { secret, inviter, addresses: addresses.map((bytes) => multiaddr(bytes).toString()) };
  } catch {
    throw mistypedCodeError();
  }
}

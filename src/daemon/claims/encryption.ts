/** Encrypts and authenticates claims with the mesh key. Everybody who can read the repository can fetch them. */
import { createCipheriv, createDecipheriv, hkdfSync, randomBytes } from 'node:crypto';
import type { Claim } from '../../protocol/coordination/claim.ts';
import { encodeCbor } from '../../protocol/values/cbor.ts';

const algorithm = 'aes-256-gcm';
const nonceBytes = 12;
const tagBytes = 16;

const deriveKey = (meshKey: Uint8Array): Buffer =>
  Buffer.from(hkdfSync('sha256', meshKey, '', 'issue-mesh claims 1', 32));

/** Returns Base64. The claim's name is authenticated too, so the text is invalid under any other name. */
export function encryptClaim(claim: Claim, name: string, meshKey: Uint8Array): string {
  const nonce = randomBytes(nonceBytes);
  const cipher = createCipheriv(algorithm, deriveKey(meshKey), nonce).setAAD(Buffer.from(name));
  const ciphertext = Buffer.concat([cipher.update(encodeCbor(claim)), cipher.final()]);
  return Buffer.concat([nonce, cipher.getAuthTag(), ciphertext]).toString('base64');
}

/** Returns null if the text was changed, or was written with another key or name. */
export function decryptClaim(text: string, name: string, meshKey: Uint8Array): Uint8Array | null {
  const bytes = Buffer.from(text, 'base64');
  const ciphertextStart = nonceBytes + tagBytes;
  if (bytes.length < ciphertextStart) return null;
  const decipher = createDecipheriv(algorithm, deriveKey(meshKey), bytes.subarray(0, nonceBytes));
  decipher.setAAD(Buffer.from(name)).setAuthTag(bytes.subarray(nonceBytes, ciphertextStart));
  try {
    return new Uint8Array(Buffer.concat([decipher.update(bytes.subarray(ciphertextStart)), decipher.final()]));
  } catch {
    return null;
  }
}

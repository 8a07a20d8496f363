import { sha256 } from '@noble/hashes/sha2.js';
import { bytesToHex, utf8ToBytes } from '@noble/hashes/utils.js';
import { z } from 'zod';

/** Identifies one version of a passage of a conversation, however much of its text a prompt has. */
export const passageVersionSchema = z.object({
  /** Such as `description` or `comment-17`. */
  id: z.string().max(60),
  digest: z.string().max(16),
});
export type PassageVersion = Readonly<z.infer<typeof passageVersionSchema>>;

const checkboxPattern = /^([ \t>]*(?:[-*+]|\d{1,9}[.)]) +\\?\[)x(?=\\?\])/gim;

/** Ticking a checkbox does not change the digest. */
export const digestOf = (text: string): string =>
  bytesToHex(sha256(utf8ToBytes(text.replaceAll(checkboxPattern, '$1 ')))).slice(0, 16);

import { z } from 'zod';
import { meshKeySchema, signedMemberSchema } from '../../../protocol/mesh/member.ts';
import { bytesSchema } from '../../../protocol/record.ts';
import { decodeCbor, encodeCbor } from '../../../protocol/values/cbor.ts';
import { Limits } from '../../../protocol/values/limits.ts';
import { nameSchema } from '../../../protocol/values/schemas.ts';

/**
 * The member list and mesh key that both handshake messages carry. If the recipient is not a member, `key` is null. If
 * the recipient was removed from the mesh, `members` holds the entry that removed it.
 */
const memberListShape = {
  members: z.array(signedMemberSchema).max(Limits.members),
  key: meshKeySchema.nullable(),
};

/** The request of the join handshake: see `join-handshake.ts`. */
const requestSchema = z.object({ name: nameSchema, ...memberListShape });
type JoinRequestMessage = z.infer<typeof requestSchema>;

/**
 * The answer of the join handshake. `mesh` holds the extra data that a new member needs: the mesh's name, and the key
 * that the mesh was created with (`firstKey`).
 */
const answerSchema = z.object({
  ...memberListShape,
  mesh: z.object({ name: nameSchema, firstKey: bytesSchema }).optional(),
});
export type JoinAnswerMessage = z.infer<typeof answerSchema>;

export const encodeJoinRequest = (request: JoinRequestMessage): Uint8Array => encodeCbor(request);
export const parseJoinRequest = (bytes: Uint8Array): JoinRequestMessage | null =>
  requestSchema.safeParse(decodeCbor(bytes)).data ?? null;
export const encodeJoinAnswer = (answer: JoinAnswerMessage): Uint8Array => encodeCbor(answer);
export const parseJoinAnswer = (bytes: Uint8Array): JoinAnswerMessage | null =>
  answerSchema.safeParse(decodeCbor(bytes)).data ?? null;

import { z } from 'zod';
import { meshKeySchema, signedMemberSchema } from '../../../protocol/mesh/member.ts';
import { bytesSchema } from '../../../protocol/record.ts';
import { fromBytes, toBytes } from '../../../protocol/values/cbor.ts';
import { Limits } from '../../../protocol/values/limits.ts';
import { nameSchema } from '../../../protocol/values/schemas.ts';

/**
 * What the other one may know: see `Members.forPeer`. `key` is null for a PC that does not belong to the mesh. If it was
 * removed, `members` says by whom.
 */
const rollShape = {
  members: z.array(signedMemberSchema).max(Limits.members),
  key: meshKeySchema.nullable(),
};

/** What a PC says at the door of another one: see `door.ts`. */
const requestSchema = z.object({ name: nameSchema, ...rollShape });
type Request = z.infer<typeof requestSchema>;

/** `mesh`: what else a new member needs. */
const answerSchema = z.object({
  ...rollShape,
  mesh: z.object({ name: nameSchema, firstKey: bytesSchema }).optional(),
});
export type DoorResponse = z.infer<typeof answerSchema>;

export const requestBytes = (request: Request): Uint8Array => toBytes(request);
export const parseRequest = (bytes: Uint8Array): Request | null =>
  requestSchema.safeParse(fromBytes(bytes)).data ?? null;
export const answerBytes = (answer: DoorResponse): Uint8Array => toBytes(answer);
export const parseAnswer = (bytes: Uint8Array): DoorResponse | null =>
  answerSchema.safeParse(fromBytes(bytes)).data ?? null;

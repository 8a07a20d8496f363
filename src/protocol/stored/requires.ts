/** A new top-level field of a record must fit in `Limits.unknownFields`, so two large ones are nested under `requires`. */
import { z } from 'zod';
import { type Conversation, conversationSchema } from '../conversation/conversation.ts';
import { encodeCbor } from '../values/cbor.ts';
import { Limits } from '../values/limits.ts';
import { modelSchema, specialtySchema, utf8StringSchema } from '../values/schemas.ts';

/** The definition file of the submitter's custom specialist, for PCs that lack the file. */
const specialistSchema = z.object({
  name: specialtySchema,
  /** Empty if the file is too large. */
  file: utf8StringSchema(Limits.specialist),
  /** See `wantedModelOf`. Absent for a guessed specialist, and for a small model, which any agent may replace. */
  model: modelSchema.optional(),
});
type SentSpecialist = z.infer<typeof specialistSchema>;

const boundedConversationSchema = conversationSchema.refine((value) => encodeCbor(value).length <= Limits.record);

export const nestedShape = {
  specialist: specialistSchema.optional(),
  conversation: boundedConversationSchema.optional().catch(undefined),
};
type Nested = z.infer<z.ZodObject<typeof nestedShape>>;
type HasNested = { readonly requires: Nested };

export const specialistOf = ({ requires }: HasNested): SentSpecialist | undefined => requires.specialist;

export const embedSpecialist = <T extends Nested>(into: T, specialist: SentSpecialist): T => ({ ...into, specialist });

export const hasConversation = ({ requires }: HasNested): boolean => requires.conversation !== undefined;

/** It is empty if an older peer has made the task. */
export const conversationOf = ({ requires }: HasNested): Conversation => requires.conversation ?? {};

export const setConversation = <T extends HasNested>(draft: T, conversation: Conversation): T => ({
  ...draft,
  requires: { ...draft.requires, conversation },
});

export const withConversation = <T extends HasNested>(draft: T, changes: Conversation): T =>
  setConversation(draft, { ...conversationOf(draft), ...changes });

export function without<T extends HasNested>(name: keyof Nested, draft: T): T {
  const { [name]: _, ...requires } = draft.requires;
  return { ...draft, requires };
}

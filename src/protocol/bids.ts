import { z } from 'zod';
import { causeSchema } from './causes.ts';
import { extensible } from './values/bounds.ts';
import { wallMsSchema } from './values/ids.ts';
import { openUnion } from './values/newer.ts';

/** A refusal to bid. `until` is when the cause expires, if known. */
export const declineSchema = extensible({
  type: z.literal('decline'),
  why: causeSchema,
  until: wallMsSchema.nullable(),
});
export type Decline = z.infer<typeof declineSchema>;

const fractionSchema = z.number().min(0).max(1);
/** The components of a bid's score, each from 0 to 1 before weighting. */
export const scorePartsSchema = z.object({
  specialty: fractionSchema,
  freeSlots: fractionSchema,
  warm: fractionSchema,
  success: fractionSchema,
});
export type ScoreParts = z.infer<typeof scorePartsSchema>;

export const bidSchema = extensible({ type: z.literal('bid'), score: fractionSchema, parts: scorePartsSchema });
export type Bid = z.infer<typeof bidSchema>;

const knownAnswerSchema = z.discriminatedUnion('type', [bidSchema, declineSchema]);
/** A peer's response to a call for bids: a bid or a decline. */
export type BidAnswer = z.infer<typeof knownAnswerSchema>;
export const bidAnswerSchema = openUnion<BidAnswer>(knownAnswerSchema, 'type', {
  type: 'decline',
  why: { code: 'newer' },
  until: null,
});

import { z } from 'zod';
import { causeSchema } from '../causes.ts';
import { extensible } from '../values/bounds.ts';
import { wallMsSchema } from '../values/ids.ts';
import { openUnion } from '../values/newer.ts';

/** A peer's refusal to bid for a task. `why` is the cause, and `until` is when that cause expires, if known. */
export const declineSchema = extensible({
  type: z.literal('decline'),
  why: causeSchema,
  until: wallMsSchema.nullable(),
  /** Set if the peer only remembers the cause: when an attempt found it. */
  foundAt: wallMsSchema.exactOptional(),
});
export type Decline = z.infer<typeof declineSchema>;

const fractionSchema = z.number().min(0).max(1);
/** The criteria behind a bid's score, each from 0 to 1. Stored bids may lack `fit` and `idleCores`. */
export const scorePartsSchema = z.object({
  /** 0 if the peer is unfit for the repository, otherwise 1. */
  fit: fractionSchema.exactOptional(),
  /** How well the peer's specialties match the task. */
  specialty: fractionSchema,
  freeSlots: fractionSchema,
  idleCores: fractionSchema.exactOptional(),
  /** 1 if the peer already has a clone of the repository (a warm start), otherwise 0. */
  warm: fractionSchema,
});
export type ScoreParts = z.infer<typeof scorePartsSchema>;

/** A peer's offer to work on a task. The highest `score` wins, and `parts` explains it. */
export const bidSchema = extensible({ type: z.literal('bid'), score: fractionSchema, parts: scorePartsSchema });
export type Bid = z.infer<typeof bidSchema>;

const knownAnswerSchema = z.discriminatedUnion('type', [bidSchema, declineSchema]);
/** A peer's response to a call for bids: a bid or a decline. */
export type BidAnswer = z.infer<typeof knownAnswerSchema>;
/** Forward-compatible schema: an answer type that only newer issue-mesh versions know is parsed as a decline. */
export const bidAnswerSchema = openUnion<BidAnswer>(knownAnswerSchema, 'type', {
  type: 'decline',
  why: { code: 'newer' },
  until: null,
});

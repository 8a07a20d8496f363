import { z } from 'zod';
import { wallMsSchema } from '../values/ids.ts';
import { modelSchema } from '../values/schemas.ts';

/** One usage window of a subscription, as an agent's CLI has reported it. */
export const quotaWindowSchema = z.object({
  /** The model family that the window covers. Null if it covers the account. */
  family: modelSchema.nullable(),
  /** The window's length, if known. */
  minutes: z.int().positive().max(1_000_000).nullable(),
  usedPercent: z.number().min(0).max(100),
  resetsAt: wallMsSchema,
});
export type QuotaWindow = z.infer<typeof quotaWindowSchema>;

/** A reading comes from the sandbox, where any process can forge it. So it is only shown, and decides no bid. */
export const quotaReadingSchema = quotaWindowSchema.extend({ agent: z.string().max(100), readAt: wallMsSchema });
export type QuotaReading = z.infer<typeof quotaReadingSchema>;

export const maxQuotaReadings = 12;

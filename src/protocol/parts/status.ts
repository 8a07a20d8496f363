import { z } from 'zod';
import { wallMsSchema } from '../values/ids.ts';
import { Limits } from '../values/limits.ts';
import { watchKeySchema } from '../watching/watch.ts';

/**
 * - `unmade`: it has no issue yet.
 * - `waiting`: for other parts, or for the end of a stop.
 * - `started`: its agent works, its pull request is open, or its task asks or has failed.
 * - `ended`: it is over without a merge, and a person must decide.
 * - `skipped`: a person has decided to go on without it.
 */
export const PartStates = ['unmade', 'waiting', 'started', 'ended', 'skipped', 'done'] as const;
export type PartState = (typeof PartStates)[number];

/** How far an issue that is built in parts has got, as of the last poll. */
export const partsStatusSchema = z.object({
  repository: watchKeySchema,
  parent: z.int().positive(),
  state: z.enum(['running', 'stopped', 'closed']),
  parts: z.array(z.object({ issue: z.int().positive().nullable(), state: z.enum(PartStates) })).max(Limits.parts),
  at: wallMsSchema,
});
export type PartsStatus = Readonly<z.infer<typeof partsStatusSchema>>;

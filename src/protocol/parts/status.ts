import { z } from 'zod';
import { Limits } from '../values/limits.ts';

/**
 * - `unmade`: it has no issue yet.
 * - `waiting`: for other parts, or for the end of a stop.
 * - `started`: its agent works, its pull request is open, or its task asks or has failed.
 * - `ended`: it is over without a merge, and a person must decide.
 * - `skipped`: a person has decided to go on without it.
 */
export const PartStates = ['unmade', 'waiting', 'started', 'ended', 'skipped', 'done'] as const;
export type PartState = (typeof PartStates)[number];

/** The issue and the state of each part, as the poller tells every PC. */
export const partsStatusSchema = z
  .array(z.tuple([z.int().positive().nullable(), z.enum(PartStates)]))
  .max(Limits.parts);

import { utf8ToBytes } from '@noble/hashes/utils.js';
import { z } from 'zod';
import { Limits } from './limits.ts';
import { modelNameHint, modelPattern, namePattern, specialtyPattern } from './names.ts';

/**
 * A specialty name, such as `backend`. This file's regular expressions are defined in `names.ts`, so that shell
 * completion can use them without loading zod.
 */

export const specialtySchema = z.string().regex(specialtyPattern);

export const nameSchema = z.string().max(100).regex(namePattern, 'a name without control characters expected');

export const modelSchema = z.string().regex(modelPattern, `${modelNameHint} expected`);

/** The address of a forge. Where it is optional, it is absent for GitHub. */
export const serverSchema = z.string().min(1).max(Limits.serverUrl);

export const costSchema = z.number().min(0).max(Limits.attemptUsd);

/** The total cost of several attempts, in US dollars. */
export const totalCostSchema = z.number().min(0).max(Limits.sumUsd);

/** A cost limit for several attempts together, in US dollars. */
export const budgetSchema = z.number().positive().max(Limits.sumUsd);

/** The forge's ids of the other repositories that a task may read. Unlike a name, an id never passes to another repository. */
export const otherRepositoryIdsSchema = z.array(z.int().positive()).max(Limits.otherRepositories).readonly();

/** The added and the deleted lines of a change. */
export const lineCountsSchema = z.tuple([z.int().nonnegative(), z.int().nonnegative()]);
export type LineCounts = z.infer<typeof lineCountsSchema>;

/**
 * Creates a string schema with a limit on the UTF-8 size, because records are limited in bytes rather than characters.
 */
export const utf8StringSchema = (maxBytes: number) =>
  z
    .string()
    .max(maxBytes)
    .refine((text) => utf8ToBytes(text).length <= maxBytes, `longer than ${maxBytes / 1024} KiB`);

import { z } from 'zod';
import { Limits } from './limits.ts';
import { expectedModel, modelPattern, namePattern, specialtyPattern } from './names.ts';

/**
 * Schemas of simple values. The functions and patterns for these values are in other files: shell completion needs them
 * and must not wait for zod to load.
 */

export const specialtySchema = z.string().regex(specialtyPattern);

export const nameSchema = z.string().max(100).regex(namePattern, 'a name without control characters expected');

export const modelSchema = z.string().regex(modelPattern, `${expectedModel} expected`);

/** The cost of one attempt, in US dollars. */
export const costSchema = z.number().min(0).max(Limits.attemptUsd);

/** The total cost of several attempts. */
export const sumSchema = z.number().min(0).max(Limits.sumUsd);

/** What several attempts may cost together. */
export const budgetSchema = z.number().positive().max(Limits.sumUsd);

import { z } from 'zod';
import { Limits } from './limits.ts';
import { expectedModel, modelPattern, namePattern, specialtyPattern } from './names.ts';

/**
 * Schemas of simple values. Their patterns and helper functions live in other files, because shell completion needs
 * those without the cost of loading zod.
 */

export const specialtySchema = z.string().regex(specialtyPattern);

export const nameSchema = z.string().max(100).regex(namePattern, 'a name without control characters expected');

export const modelSchema = z.string().regex(modelPattern, `${expectedModel} expected`);

/** The cost of one attempt, in US dollars. */
export const costSchema = z.number().min(0).max(Limits.attemptUsd);

/** The total cost of several attempts, in US dollars. */
export const totalCostSchema = z.number().min(0).max(Limits.sumUsd);

/** A cost limit for several attempts together, in US dollars. */
export const budgetSchema = z.number().positive().max(Limits.sumUsd);

import { z } from 'zod';
import { Limits } from '../../protocol/values/limits.ts';

/** Validates a token count that an API or CLI reports. */
export const tokenCountSchema = z.int().min(0).max(Limits.tokens);
/** Validates a timestamp in seconds since the epoch, up to the year 2100. */
export const epochSecondsSchema = z.number().min(0).max(4_102_444_800);

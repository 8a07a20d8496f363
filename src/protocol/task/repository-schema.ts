import { z } from 'zod';
import { hostIdSchema } from '../values/ids.ts';
import { openUnion } from '../values/newer.ts';
import { serverSchema } from '../values/schemas.ts';

/**
 * The repository to work on. A `path` repository exists only on the PC `host`, so other PCs decline the task. The field
 * `folder` is an id, not a path: other peers on that PC use it to recognize the same folder.
 */
export const knownRepositorySchema = z.discriminatedUnion('type', [
  z.object({
    type: z.literal('github'),
    owner: z.string().min(1).max(100),
    name: z.string().min(1).max(100),
    /** The address of the forge, unless that is GitHub. Only a PC that names the same one takes the task. */
    server: serverSchema.optional(),
  }),
  z.object({ type: z.literal('git'), url: z.string().min(1).max(1_000) }),
  z.object({
    type: z.literal('path'),
    path: z.string().min(1).max(1_000),
    host: hostIdSchema,
    folder: z.string().max(64).optional(),
  }),
]);
export type Repository = z.infer<typeof knownRepositorySchema>;

/** Tasks that were signed before 0.13.0 may have these types for a repository on a forge. */
const formerTypes = ['github-adopted', 'other-forge', 'forge-with'];
export const repositorySchema = z.preprocess(
  (value) => (hasType(value) && formerTypes.includes(value.type) ? { ...value, type: 'github' } : value),
  openUnion<Repository>(knownRepositorySchema, 'type', { type: 'git', url: 'newer' }),
);

export function hasType(value: unknown): value is { readonly type: string } {
  return typeof value === 'object' && value !== null && 'type' in value && typeof value.type === 'string';
}

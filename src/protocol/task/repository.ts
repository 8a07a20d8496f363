import { z } from 'zod';
import { serverSchema } from '../causes.ts';
import { hostIdSchema } from '../values/ids.ts';
import { openUnion } from '../values/newer.ts';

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

/** Formats a repository for display: `owner/name`, a URL or a path. */
export function formatRepository(repository: Repository): string {
  switch (repository.type) {
    case 'github':
      return `${repository.owner}/${repository.name}`;
    case 'git':
      return repository.url;
    case 'path':
      return repository.path;
  }
}

/** Says why a repository does not count as one on the forge. */
export const describeOffForge = (repository: Repository): string =>
  `${formatRepository(repository)} is ${repository.type === 'path' ? 'a local folder' : 'not there'}`;

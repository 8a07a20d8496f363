/** Apart from the schema, because `peer submit` must start without loading zod. */
import type { Repository } from './repository-schema.ts';

export type { Repository };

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

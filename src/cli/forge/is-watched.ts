import type { WatchJson } from '../../peer/control/watch-schemas.ts';

/**
 * Whether the mesh watches the repository `slug` (`owner/name`). Also matches a renamed repository's former name, which
 * a clone may still use.
 */
export const isWatched = (slug: string, watches: readonly WatchJson[]): boolean =>
  watches.some(({ repository, formerly }) => [repository.toLowerCase(), formerly].includes(slug.toLowerCase()));

import type { WatchJson } from '../../peer/control/watch-schemas.ts';

/**
 * Returns the watch of the repository `slug` (`owner/name`). Also matches a renamed repository's former name, which a
 * clone may still use.
 */
export const findWatch = (slug: string, watches: readonly WatchJson[]): WatchJson | undefined =>
  watches.find(({ repository, formerly }) => [repository.toLowerCase(), formerly].includes(slug.toLowerCase()));

export const isWatched = (slug: string, watches: readonly WatchJson[]): boolean =>
  findWatch(slug, watches) !== undefined;

import type { WatchJson } from '../../peer/control/schemas/watch.ts';

/**
 * Returns the watch of the repository `slug` (`owner/name`). Also matches a renamed repository's former names, which a
 * clone may still use.
 */
export function findWatch(slug: string, watches: readonly WatchJson[]): WatchJson | undefined {
  const key = slug.toLowerCase();
  return (
    watches.find(({ repository }) => repository.toLowerCase() === key) ??
    watches.find(({ formerly, earlier = [] }) => [formerly, ...earlier].includes(key))
  );
}

export const isWatched = (slug: string, watches: readonly WatchJson[]): boolean =>
  findWatch(slug, watches) !== undefined;

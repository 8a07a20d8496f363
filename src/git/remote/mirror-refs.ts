import { setBounded } from '../../protocol/values/set-bounded.ts';
import { git } from '../git.ts';

/**
 * By the mirror's folder. Only this process writes to a mirror, and each of a task's working copies needs the same
 * list.
 */
const listings = new Map<string, Promise<string>>();
const maxListings = 8;

/** Returns a line for each branch and tag, such as `*<id> refs/heads/main`. Only HEAD's line starts with `*`. */
export function listMirrorRefs(dir: string): Promise<string> {
  const known = listings.get(dir);
  if (known !== undefined) return known;
  const args = ['for-each-ref', '--format=%(HEAD)%(objectname) %(refname)', 'refs/heads/', 'refs/tags/'];
  const listing = git(args, { gitDir: dir }).then(({ stdout }) => stdout);
  listing.catch(() => listings.delete(dir));
  setBounded(listings, dir, listing, maxListings);
  return listing;
}

/** Runs an action that may change a mirror's refs. Even one that fails may have changed some. */
export const changeMirrorRefs = <T>(dir: string, action: () => Promise<T>): Promise<T> =>
  action().finally(() => listings.delete(dir));

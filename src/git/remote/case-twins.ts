/**
 * Git keeps each ref in a file. A disk that ignores case, as a Mac's does, therefore cannot hold both `Fix` and `fix`, or
 * `Team/a` and `team/b`: the fetch fails, or one branch gets the other's commit or spelling.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { type GitRemote, git } from '../git.ts';

export const ignoresCase = (gitDir: string): boolean => existsSync(join(gitDir, 'head'));

/** Returns the refs that clash in case with an earlier ref of the list. */
export function findCaseTwins(refs: Iterable<string>): ReadonlySet<string> {
  const spellings = new Map<string, string>();
  const twins = new Set<string>();
  for (const ref of refs) {
    const paths = ref.split('/').map((_, index, names) => names.slice(0, index + 1).join('/'));
    if (paths.some((path) => (spellings.get(path.toLowerCase()) ?? path) !== path)) twins.add(ref);
    else for (const path of paths) spellings.set(path.toLowerCase(), path);
  }
  return twins;
}

/**
 * Chooses one of each set of twins: a needed branch, or else the one that the mirror has. Deletes the others from the
 * mirror, and returns the refspecs that keep them out of a fetch.
 */
export async function excludeCaseTwins(
  gitDir: string,
  remote: GitRemote,
  neededBranches: readonly string[],
  signal: AbortSignal,
): Promise<readonly string[]> {
  const listRefs = (stdout: string): ReadonlySet<string> => new Set(stdout.match(/refs\/[^\s^]+$/gm));
  const remoteRefs = listRefs(
    (await git(['ls-remote', '--heads', '--tags', '--', remote.url], { remote, signal })).stdout,
  );
  const localRefs = listRefs((await git(['for-each-ref', '--format=%(refname)'], { gitDir, signal })).stdout);
  const preferred = [...neededBranches.map((branch) => `refs/heads/${branch}`), ...localRefs];
  const twins = findCaseTwins([...preferred.filter((ref) => remoteRefs.has(ref)), ...remoteRefs]);
  // One at a time, because the locks of twins would clash too.
  for (const ref of localRefs) if (twins.has(ref)) await git(['update-ref', '-d', ref], { gitDir, signal });
  return [...twins].map((ref) => `^${ref}`);
}

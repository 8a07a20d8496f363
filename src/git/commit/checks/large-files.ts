import { type GitOptions, git } from '../../git.ts';
import type { CommittedWork } from '../work.ts';

/** GitHub's size limit for a file outside Git LFS. It holds for every git server, because each later clone would carry the file. */
export const maxFileBytes = 100 * 1024 ** 2;

/** Returns the files that are too large, including any that a later commit deletes. */
export async function findLargeFiles({ commit, parents }: CommittedWork, options: GitOptions) {
  const range = [commit, ...parents.map((parent) => `^${parent}`)];
  const filterArgs = [`--filter=blob:limit=${maxFileBytes + 1}`, '--filter-print-omitted'];
  // git prints an omitted object as `~<id>`, without its name.
  const { stdout: revListOutput } = await git(['rev-list', '--objects', ...filterArgs, ...range], options);
  if (!/^~/m.test(revListOutput)) return [];
  const { stdout: input } = await git(['rev-list', '--objects', ...range], options);
  const { stdout } = await git(['cat-file', '--batch-check=%(objectsize) %(rest)'], { ...options, input });
  const sizes = [...stdout.matchAll(/^(\d+) (.*)$/gm)];
  return sizes.flatMap(([, size, path = '']) => (Number(size) > maxFileBytes ? [path] : []));
}

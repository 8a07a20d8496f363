import type { GitOptions } from '../../git.ts';
import { gitSucceeds } from '../../git-queries.ts';
import type { Work } from '../work.ts';

/**
 * Maximum number of paths to pass to git. More could exceed the command-line length limit, so a larger change skips the
 * search and is assumed to match.
 */
const maxPaths = 500;

/**
 * Whether any of the files may contain a carriage return or a conflict marker, before or after the change. Most changes
 * have neither, so this single search lets callers skip the slower line-ending and conflict checks.
 */
export async function mayHaveCrOrConflicts(
  paths: readonly string[],
  { baseTree, tree }: Pick<Work, 'baseTree' | 'tree'>,
  options: GitOptions,
): Promise<boolean> {
  if (paths.length === 0 || paths.length > maxPaths) return paths.length > 0;
  const pathspecs = paths.map((path) => `:(top,literal)${path}`);
  return gitSucceeds(['grep', '--quiet', '-e', '\r', '-e', '^<<<<<<< ', baseTree, tree, '--', ...pathspecs], options);
}

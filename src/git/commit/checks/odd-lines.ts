import type { GitOptions } from '../../git.ts';
import { holds } from '../../git-answers.ts';
import type { Work } from '../work.ts';

/** More names may not fit on a command line. */
const mostFiles = 500;

/**
 * Whether one of these files has a carriage return or the beginning of a conflict, before or after the change. Most
 * changes have neither, so one search saves the closer looks at line ends and conflicts.
 */
export async function hasOddLines(
  paths: readonly string[],
  { baseTree, tree }: Pick<Work, 'baseTree' | 'tree'>,
  options: GitOptions,
): Promise<boolean> {
  if (paths.length === 0 || paths.length > mostFiles) return paths.length > 0;
  const files = paths.map((path) => `:(top,literal)${path}`);
  return holds(['grep', '--quiet', '-e', '\r', '-e', '^<<<<<<< ', baseTree, tree, '--', ...files], options);
}
